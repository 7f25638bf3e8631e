/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * footer.h - makes a file of closed column chunks (pages.h): puts them in order, and writes the
 * footer.
 */
#include "table/parquet/pages.h"

/* A field of an Iceberg schema. Fields are given in pre-order. */
struct parquet_field {
    struct str name;
    int32_t id;
    struct lake_type type; /* a struct, list or map, or one that parquet_shape_of takes */
    bool is_required;
    uint32_t child_count; /* at least 1 for a struct, 1 for a list, 2 for a map */
};
struct parquet_group {
    int64_t rows;
    struct parquet_pages *const *chunks; /* one for each leaf */
};
struct parquet_content {
    const struct parquet_field *fields; /* the first is the root, a struct */
    size_t field_count;
    const struct parquet_group *groups;
    size_t group_count;
    enum parquet_codec codec;
    const struct parquet_file *like; /* in place of the fields: a file whose schema is kept */
};
struct parquet_made {
    struct str *pieces; /* the file's bytes; the last piece is the tail for parquet_open */
    size_t piece_count;
    int64_t size_bytes;
};

/* The pieces are in the arena and in the chunks. NOMEM. */
status parquet_make(struct arena *arena, const struct parquet_content *content, struct diag *diag,
                    struct parquet_made *out);
