/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * avro_internal.h - schema trees, plans that select values, and decompression of blocks.
 */
#include "base/json.h"
#include "table/avro/avro.h"
#include "table/avro/avro_write.h"

enum avro_kind {
    AVRO_NULL,
    AVRO_BOOLEAN,
    AVRO_INT,
    AVRO_LONG,
    AVRO_FLOAT,
    AVRO_DOUBLE,
    AVRO_BYTES,
    AVRO_STRING,
    AVRO_RECORD,
    AVRO_ENUM,
    AVRO_ARRAY,
    AVRO_MAP,
    AVRO_UNION,
    AVRO_FIXED
};

/* A part of a type: a field of a record, a branch of a union, or the element of an array or map.
 * A type may contain itself, by its name. */
struct avro_part {
    struct avro_type *type;
    struct str name; /* of a record's field */
    bool has_id;     /* it is a record's field with a field-id */
    int32_t id;
};
struct avro_type {
    enum avro_kind kind;
    size_t size; /* of a fixed */
    struct avro_part *parts;
    size_t part_count;
};

/* Whether to keep a value of a type (slot) or to read parts of it (parts). A value without a
 * plan is skipped. */
enum { AVRO_NO_SLOT = -1 };
struct avro_plan {
    const struct avro_type *type;
    int32_t slot;
    struct avro_plan **parts; /* one for each part of the type; NULL: the part is skipped */
};

/* The short path is for numbers of one byte, as most numbers of a manifest are. */
static inline int64_t avro__read_long(struct cursor *at)
{
    uint64_t raw;
    if (at->at < at->end && *at->at < 0x80 && !at->failed)
        raw = *at->at++;
    else
        raw = cursor_varint(at);
    return (int64_t)(raw >> 1) ^ -(int64_t)(raw & 1);
}

/* avro.c: the bytes from the first record on, which are not checked yet. */
status avro__first_record(struct avro_reader *reader, struct diag *diag,
                          const struct avro_type **out_type, struct cursor *out);

/* Where a value lies in its decompressed block. */
struct avro_span {
    const unsigned char *begin, *end;
    const unsigned char *branch;     /* where its union begins, or `begin` */
    const struct avro_type *choices; /* that union; NULL: it has none */
    enum avro_kind kind;
};
/* As avro_next. Each value that is found gets its span. */
status avro__next_spans(struct avro_reader *reader, struct diag *diag, struct avro_value *values,
                        struct avro_span *spans, struct avro_span *out_record, bool *out_found);
/* Begins a file with the reader's schema, metadata and sync marker. */
void avro__begin_like(const struct avro_reader *reader, struct arena *arena, size_t size_max,
                      struct avro_writer *writer);

/* avro_plan.c; *out is NULL when the schema has none of the wanted values */
status avro__plan_make(struct arena *arena, const struct avro_type *type,
                       const struct avro_want *wants, size_t want_count, struct diag *diag,
                       struct avro_plan **out);

/* avro_codec.c */
enum avro_codec { AVRO_CODEC_NULL, AVRO_CODEC_DEFLATE, AVRO_CODEC_SNAPPY, AVRO_CODEC_ZSTANDARD };
status avro__codec_parse(struct str name, struct diag *diag, enum avro_codec *out);
/* Returns the decompressed block: `packed` itself for the null codec, else bytes in `arena`. */
status avro__unpack(enum avro_codec codec, struct arena *arena, struct str packed,
                    struct diag *diag, struct str *out);
/* Writes a block as files store it: the compressed size, then the compressed bytes. */
status avro__pack_deflate(struct buf *out, struct str plain, struct diag *diag);
