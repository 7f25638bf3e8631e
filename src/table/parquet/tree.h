/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * tree.h - the schema of a Parquet file as a tree, with the levels of each field.
 */
#include "table/parquet/parquet.h"

enum parquet_node_kind { PARQUET_LEAF, PARQUET_STRUCT, PARQUET_LIST, PARQUET_MAP };
struct parquet_node {
    struct str name;
    int32_t field_id; /* -1: none */
    enum parquet_node_kind kind;
    bool is_repeated;
    uint8_t definition, repetition; /* the levels of a cell in which this field is present */
    /* A list or map has one child, which is repeated. That of a map has two children. */
    struct parquet_node *children;
    size_t child_count;
    size_t first_column, column_end; /* its leaves in the file's `columns` */
};

/* Returns the root. NOMEM. */
status parquet_tree(const struct parquet_file *file, struct arena *arena, struct diag *diag,
                    struct parquet_node *out);
/* NULL: the struct has no such field. */
const struct parquet_node *parquet_child(const struct parquet_node *parent, struct str name);
/* Also of a list in one of the older forms. */
const struct parquet_node *parquet_element(const struct parquet_node *list);
/* Whether a field below this one has an id. Readers use the name mapping only if none has. */
bool parquet_has_ids(const struct parquet_node *node);
