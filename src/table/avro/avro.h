/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * avro.h - reads selected values of each record in an Avro object container file, and skips the
 * rest.
 *
 * The file's own schema describes its layout. The caller selects values by Iceberg's field-ids, so
 * writers may add, rename and reorder fields. Codecs: null, deflate, snappy, zstandard. Logical
 * types, defaults and aliases do not change the layout and are ignored.
 *
 * The file is untrusted input: any error in it is INVALID. Memory use is that of the largest block.
 * A block has at most AVRO_BLOCK_BYTES_MAX bytes and at most AVRO_RATIO_MAX times its compressed
 * size.
 *
 * Format: https://avro.apache.org/docs/1.11.1/specification/
 */
#include "base/buf.h"

enum {
    AVRO_BLOCK_BYTES_MAX = 512 << 20,
    AVRO_RATIO_MAX = 4096,
    AVRO_DEPTH_MAX = 64,     /* of nested values and of the schema */
    AVRO_NODES_MAX = 100000, /* types, fields and branches of a schema */
    AVRO_PATH_MAX = 4,
    AVRO_WANTS_MAX = 32
};

enum avro_want_kind {
    AVRO_WANT_I64,   /* an int or a long */
    AVRO_WANT_BYTES, /* a string or bytes */
    AVRO_WANT_ANY    /* any type: read it with avro_flat_open */
};
struct avro_type;
/* Selects one value of each record by its path: the field-ids that lead from the record to it. */
struct avro_want {
    int32_t path[AVRO_PATH_MAX];
    size_t depth;
    enum avro_want_kind kind;
    bool required; /* opening fails when the schema lacks it, reading when the value is null */
};
struct avro_value {
    bool found; /* false: the schema lacks the value, or it is null */
    int64_t i64;
    struct str bytes;             /* borrowed until the next call of avro_next */
    const struct avro_type *type; /* of ANY; `bytes` are then the value as stored in the file */
};

/* The type of a schema, given as JSON. It lives in the arena. INVALID, NOMEM. */
status avro_schema_parse(struct arena *arena, struct str json, struct diag *diag,
                         const struct avro_type **out);

struct avro_reader;
/*
 * Reads the header. `file` (the whole file) and `wants` must outlive the reader. Blocks have memory
 * of their own; everything else lives in `arena`. INVALID, NOMEM.
 */
status avro_open(struct arena *arena, struct str file, const struct avro_want *wants,
                 size_t want_count, struct diag *diag, struct avro_reader **out);
/* An entry of the file's metadata ("schema", "format-version"), borrowed from the file. */
bool avro_metadata(const struct avro_reader *reader, struct str key, struct str *out);
/* Reads the next record, one value for each want. After INVALID the reader can only be closed. */
status avro_next(struct avro_reader *reader, struct diag *diag, struct avro_value *values,
                 bool *out_found);
/* Where the next record begins: its block in the file and its number in the block. For
 * avro_seek. */
struct avro_position {
    uint64_t block_offset;
    uint64_t record;
};
struct avro_position avro_tell(const struct avro_reader *reader);
/* Whether the last record was read. */
bool avro_at_end(const struct avro_reader *reader);
/* Continues from a position, which may come from another reader of the same bytes. Call it
 * before the first avro_next. INVALID: no block begins there. */
status avro_seek(struct avro_reader *reader, struct avro_position position, struct diag *diag);
/* `reader` may be NULL. */
void avro_close(struct avro_reader *reader);

/* Writes the first record of a file as JSON, for files whose fields have names and no ids. Fields
 * that are null are left out. An enum is its number. Reals and bytes are null. INVALID, NOMEM. */
status avro_write_as_json(struct arena *arena, struct str file, struct diag *diag, struct buf *out);

/*
 * Reads a value of kind ANY as rows, one level deep. A record is one row of its fields. An array
 * has a row for each element. A map with keys of any type, which Iceberg stores as an array of keys
 * and values, has a row for each pair.
 */
enum avro_datum_kind { AVRO_DATUM_NULL, AVRO_DATUM_I64, AVRO_DATUM_F64, AVRO_DATUM_BYTES };
struct avro_datum {
    enum avro_datum_kind kind; /* a boolean is an I64 */
    int32_t id;                /* field-id; 0 when it has none */
    int64_t i64;
    double f64;
    struct str bytes;
    bool is_fixed; /* bytes of a fixed size: also a decimal or a uuid */
};
struct avro_flat {
    const struct avro_type *type;
    struct cursor at;
    uint64_t left;  /* elements of the run; 1 for a record */
    uint64_t steps; /* remaining steps of the value: one for each element and each of its fields */
    bool is_record;
};
/* The number of values in each row of an open record. */
size_t avro_flat_width(const struct avro_flat *flat);
/* A value that was not found has no rows. */
void avro_flat_open(struct avro_flat *flat, const struct avro_value *value);
/* Reads the first `capacity` values of the next row. False at the end, and when the value is
 * nested deeper than one level (flat->at.failed). */
bool avro_flat_next(struct avro_flat *flat, struct avro_datum *out, size_t capacity,
                    size_t *out_count);
