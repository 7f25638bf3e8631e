/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * parquet.h - reads the footer of a Parquet file: rows, row groups, columns.
 *
 * A file ends with the footer (a Thrift struct), its size in four bytes, and "PAR1". The caller
 * reads the last PARQUET_END_BYTES, calls parquet_tail_size for the number of bytes needed, and
 * passes those to parquet_open. Reading some 64 KiB at first nearly always saves the second
 * request.
 *
 * Format: https://github.com/apache/parquet-format (README.md, parquet.thrift)
 */
#include "base/hash.h"
#include "table/parquet/thrift.h"

enum {
    PARQUET_END_BYTES = 8,
    PARQUET_FOOTER_BYTES_MAX = 256 << 20,
    PARQUET_DEPTH_MAX = 32, /* of nested columns */
    PARQUET_SCHEMA_MAX = 100000
};
/* Field-ids of the lineage columns in Iceberg's format version 3. */
enum { PARQUET_LAST_UPDATED_ID = 2147483539, PARQUET_ROW_ID_ID = 2147483540 };

/* Values as in the format. */
enum parquet_physical {
    PARQUET_BOOLEAN,
    PARQUET_INT32,
    PARQUET_INT64,
    PARQUET_INT96,
    PARQUET_FLOAT,
    PARQUET_DOUBLE,
    PARQUET_BYTE_ARRAY,
    PARQUET_FIXED
};
enum parquet_logical {
    PARQUET_PLAIN, /* no logical type */
    PARQUET_STRING,
    PARQUET_DECIMAL,
    PARQUET_DATE,
    PARQUET_TIME,
    PARQUET_TIMESTAMP,
    PARQUET_UNSIGNED,
    PARQUET_UUID,
    PARQUET_OTHER /* a type without an order that Iceberg's bounds could use */
};
/* A leaf column of the schema. */
struct parquet_column {
    struct str path;   /* names joined with '.' */
    int32_t field_id;  /* -1: none */
    bool is_repeated;  /* below a list or a map */
    bool is_top_level; /* a direct child of the root */
    bool is_optional;  /* the column itself; its parents may be optional, too */
    bool is_utc;       /* of a timestamp */
    bool has_order;    /* the footer says that the bounds follow the type's order */
    enum parquet_physical physical;
    enum parquet_logical logical;
    int32_t size_bytes;       /* of a PARQUET_FIXED */
    int32_t units_per_second; /* of a time or timestamp */
    int32_t precision, scale; /* of a decimal */
};
struct parquet_row_group {
    int64_t rows;
    int64_t first_row;
    int64_t offset;     /* of the first page; 0: the row group has no bytes */
    int64_t size_bytes; /* of its columns, as stored in the file */
    int64_t unpacked_bytes;
};
struct parquet_file {
    struct str tail; /* the file's last bytes, as passed to parquet_open */
    int64_t size_bytes;
    int64_t footer_offset; /* everything in [4, footer_offset) is pages, indexes and filters */
    int64_t rows;
    const struct parquet_column *columns;
    size_t column_count;
    const struct parquet_row_group *row_groups;
    size_t row_group_count;
    /* Equal for files whose row groups can share one footer. It depends on the columns' names,
     * but not on the root's name or on lineage columns. */
    struct hash128 fingerprint;
    bool has_row_id, has_last_updated; /* whether the schema ends with these lineage columns */
    struct str created_by;
    struct thrift_value footer; /* FileMetaData */
};

/* The footer's data about one column of a row group. */
struct parquet_chunk {
    int64_t values;     /* including nulls */
    int64_t nulls;      /* -1: unknown */
    int64_t nans;       /* the footer's count; -1: it has none */
    int64_t size_bytes; /* as stored in the file */
    int64_t offset;     /* of its first page */
    int64_t codec;
    struct str lower, upper; /* in the physical type's plain encoding; data == NULL: unknown */
};

/* Returns how many of the file's last bytes parquet_open needs. `end` has the last
 * PARQUET_END_BYTES. INVALID, TOO_LARGE. UNSUPPORTED: the footer is encrypted. */
status parquet_tail_size(struct str end, int64_t file_size_bytes, struct diag *diag, int64_t *out);
/* `tail` has at least the number of last bytes that parquet_tail_size returned, and must outlive
 * the file. INVALID, UNSUPPORTED, NOMEM. */
status parquet_open(struct arena *arena, struct str tail, int64_t file_size_bytes,
                    struct diag *diag, struct parquet_file *out);
struct parquet_chunk parquet_chunk(const struct parquet_file *file, size_t row_group,
                                   size_t column);
/* Whether Java's library before 1.10 wrote the file. Its bounds are wrong for text, and for
 * floats if there are NaNs. Readers recognise these files by `created_by`. */
bool parquet_is_by_old_java(struct str created_by);
