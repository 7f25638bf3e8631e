/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * codec.h - turns structs into bytes and back, with one function for both directions.
 *
 * It is for messages between two processes of the same release, and never for stored data.
 *
 *   static void code_file(struct codec *codec, struct file *file)
 *   {
 *       codec_text(codec, &file->name);
 *       CODEC_NUMBER(codec, file->bytes);
 *   }
 *
 * After a failure a reader gets zeros and empty texts, and codec_finish reports the failure.
 */
#include "base/json.h"

struct codec {
    struct buf *out; /* NULL: it reads */
    struct cursor in;
    struct arena *arena; /* for all that is read */
    int32_t failed;
};
struct codec codec_writer(struct buf *out);
struct codec codec_reader(struct str bytes, struct arena *arena);
/* A reader must have reached the end. CORRUPT, NOMEM, TOO_LARGE. */
status codec_finish(const struct codec *codec, struct diag *diag);

/* Writes `value` and returns it, or returns the next number. */
uint64_t codec_number(struct codec *codec, uint64_t value);
/* For a variable of any integer type. */
#define CODEC_NUMBER(codec, at)                                                                    \
    do {                                                                                           \
        uint64_t number_ = codec_number((codec), (uint64_t)(at));                                  \
        (at) = (__typeof__(at))number_;                                                            \
    } while (0)
/* For a struct or an array that consists of 64-bit integers. */
void codec_numbers(struct codec *codec, void *at, size_t bytes);
void codec_text(struct codec *codec, struct str *at);
void codec_json(struct codec *codec, const struct json **at); /* The value may be NULL. */
/* Returns the number of items in `list`, for which a reader gets zeros. The caller then codes each
 * item, with at least one byte. */
size_t codec_list(struct codec *codec, struct buf *list, size_t item_bytes);
#define CODEC_EACH(codec, list, type, item)                                                        \
    for (size_t count_ = codec_list((codec), &(list), sizeof(type)); count_ > 0; count_ = 0)       \
        for (type *item = BUF_ITEMS(list, type); item < BUF_ITEMS(list, type) + count_; item++)
void codec_texts(struct codec *codec, struct buf *list); /* of struct str */
void codec_ids(struct codec *codec, struct buf *list);   /* of uint64_t */
