/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * writer.h - what all columns that are being written share: counted memory and a codec.
 *
 * Callers need not check each step. After a failed allocation `failed` stays set, and whatever was
 * written with this writer can only be freed.
 */
#include "base/buf.h"

/* Values as in the format. */
enum parquet_codec { PARQUET_UNCOMPRESSED = 0, PARQUET_GZIP = 2, PARQUET_ZSTD = 6 };

/* A growing buffer that, unlike a buf, gives its old memory back. It begins as zeros. */
struct parquet_bytes {
    char *data;
    size_t size, capacity;
};

struct parquet_writer {
    struct allocator allocator; /* counts; also for the caller's arenas */
    struct allocator *heap;
    uint64_t memory_bytes;
    uint64_t memory_bytes_max; /* the caller may lower it */
    bool failed;
    enum parquet_codec codec;
    int level;                      /* of zstd */
    uint64_t page_bytes, page_rows; /* a page ends when it has so many; the caller may lower them */
    void *zstd;
    struct parquet_bytes gzip, plain, packed, numbers; /* for one page at a time */
};

/* The writer must not move afterwards. */
void parquet_writer_init(struct parquet_writer *writer, struct allocator *heap,
                         enum parquet_codec codec, int level);
void parquet_writer_deinit(struct parquet_writer *writer);
/* Zeroed memory. NULL: the writer has failed. */
void *parquet_alloc(struct parquet_writer *writer, size_t size);
void parquet_free(struct parquet_writer *writer, void *memory, size_t size);

bool parquet_bytes_grow(struct parquet_writer *writer, struct parquet_bytes *bytes, size_t more);
/* Makes room for `more` bytes after `size`. False: the writer has failed. */
static inline bool parquet_bytes_room(struct parquet_writer *writer, struct parquet_bytes *bytes,
                                      size_t more)
{
    return LIKELY(bytes->capacity - bytes->size >= more) || parquet_bytes_grow(writer, bytes, more);
}
static inline struct str parquet_bytes_view(const struct parquet_bytes *bytes)
{
    return (struct str){bytes->data == NULL ? "" : bytes->data, bytes->size};
}
static inline void parquet_bytes_add(struct parquet_writer *writer, struct parquet_bytes *bytes,
                                     const void *data, size_t size)
{
    if (size == 0 || !parquet_bytes_room(writer, bytes, size))
        return;
    memcpy(bytes->data + bytes->size, data, size);
    bytes->size += size;
}
void parquet_bytes_free(struct parquet_writer *writer, struct parquet_bytes *bytes);

/* Compresses. The result is valid until the next call, and as long as `plain`. */
struct str parquet_pack(struct parquet_writer *writer, struct str plain);
/* The reverse, only for bytes that this writer has packed. False: the writer has failed. */
bool parquet_unpack(struct parquet_writer *writer, struct str packed, char *out, size_t size);
