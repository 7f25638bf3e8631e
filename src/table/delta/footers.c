/* SPDX-License-Identifier: Apache-2.0 */
/*
 * footers.c - see footers.h.
 *
 * Iceberg's readers use the name mapping only for a file without any id. Delta's use ids only in
 * the mode `id`, and DuckDB not even then.
 */
#include "table/delta/footers.h"

struct check {
    const struct delta_columns *columns;
    const struct delta_footer *footer;
    struct parquet_column *leaves;
    bool has_ids;
    struct diag *diag;
};

static status refuse(const struct check *check, const struct parquet_node *node, const char *why)
{
    struct str location = check->footer->location;
    return FAIL(
        check->diag, ILLEGAL_ARGUMENT, "the column %.*s of the file %.*s %s",
        STR_ARG(str_cut(node->name, 100)),
        STR_ARG(str_cut(str_from_pos(location, (size_t)(str_rfind(location, '/') + 1)), 150)), why);
}

static bool has_ids(const struct parquet_node *node)
{
    for (size_t i = 0; i < node->child_count; i++)
        if (node->children[i].field_id >= 0 || has_ids(&node->children[i]))
            return true;
    return false;
}

static bool is_logical_name(const struct delta_column *parent, struct str name)
{
    for (size_t i = 0; i < parent->child_count; i++)
        if (str_eq_nocase(parent->children[i].name, name))
            return true;
    return false;
}

/* *out is NULL for a column that the table does not have. */
static status find_field(const struct check *check, const struct delta_column *parent,
                         const struct parquet_node *node, size_t at,
                         const struct delta_column **out)
{
    const struct delta_column *by_name = delta_child_named(parent, node->name, at);
    bool is_exact = by_name != NULL && str_eq(by_name->physical, node->name);
    int32_t mapped = is_exact ? by_name->id : delta_mapped_id(parent->names, node->name);
    *out = delta_child_with_id(parent, check->has_ids ? node->field_id : mapped, at);
    if (check->columns->is_mapped_by_id && check->has_ids && !check->footer->is_new)
        return OK;
    if (check->footer->is_new && by_name == NULL && mapped == 0 &&
        is_logical_name(parent, node->name))
        return refuse(check, node,
                      "has its logical name, but the table has column mapping: Delta's readers "
                      "would show NULL. Write with Spark as Delta");
    if (*out == by_name)
        return OK;
    if (by_name == NULL)
        return refuse(check, node,
                      "has another name in the table, so Delta's readers would show NULL. Rewrite "
                      "the file");
    return refuse(check, node,
                  check->has_ids ? "has another field id in the table, so Iceberg and Delta would "
                                   "read different values. Rewrite the file"
                                 : "differs from the table's in its letter case. Rewrite the file");
}

static status check_node(const struct check *check, const struct delta_column *column,
                         const struct parquet_node *node);

static status check_inner(const struct check *check, const struct delta_column *column,
                          const struct parquet_node *node)
{
    if (node->field_id >= 0 && node->field_id != column->id)
        return refuse(check, node, "has another field id in the table. Rewrite the file");
    return check_node(check, column, node);
}

static status check_node(const struct check *check, const struct delta_column *column,
                         const struct parquet_node *node)
{
    if (column->type.kind == SCHEMA_LIST && node->kind == PARQUET_LIST)
        return check_inner(check, &column->children[0], parquet_element(node));
    if (column->type.kind == SCHEMA_MAP && node->kind == PARQUET_MAP) {
        if (check->has_ids && node->children[0].children[0].field_id < 0 &&
            !check->columns->allows_bare_maps)
            return refuse(check, node,
                          "is a map whose keys have no field id, and some of Iceberg's readers "
                          "fail on it until a compaction. To go on all the same, give the Delta "
                          "table the property " DELTA_BARE_MAPS "=true");
        TRY(check_inner(check, &column->children[0], &node->children[0].children[0]));
        return check_inner(check, &column->children[1], &node->children[0].children[1]);
    }
    for (size_t i = 0; column->type.kind == SCHEMA_STRUCT && i < node->child_count; i++) {
        const struct delta_column *child = NULL;
        TRY(find_field(check, column, &node->children[i], i, &child));
        if (child != NULL)
            TRY(check_node(check, child, &node->children[i]));
    }
    if (node->kind != PARQUET_LEAF || column->child_count > 0 || column->is_partition)
        return OK;
    struct parquet_column *leaf = &check->leaves[node->first_column];
    /* Some of Iceberg's readers take the digits as they are, without an error. */
    if (column->type.kind == SCHEMA_DECIMAL && leaf->scale != (int32_t)column->type.scale)
        return refuse(check, node,
                      "has another scale than the table's decimal, which Iceberg cannot express. "
                      "Rewrite the table's files with Delta's REORG or OPTIMIZE");
    leaf->field_id = column->id;
    return OK;
}

static status open_file(struct delta_store *store, struct delta_footer *footer, struct arena *arena,
                        struct diag *diag)
{
    struct delta_source source = delta_source_of(store, footer->location, footer->size_bytes);
    status opened = parquet_open_source(&source.base, arena, diag, &footer->file);
    if (opened.code != STATUS_INVALID && opened.code != STATUS_CORRUPT)
        return opened;
    diag_reset(diag);
    TRY(store->size(store, footer->location, diag, &source.base.size_bytes));
    if (footer->is_new && source.base.size_bytes != footer->size_bytes)
        return FAIL(diag, INVALID, "it has %llu bytes, and the commit says %llu",
                    (unsigned long long)source.base.size_bytes,
                    (unsigned long long)footer->size_bytes);
    footer->size_bytes = source.base.size_bytes;
    return parquet_open_source(&source.base, arena, diag, &footer->file);
}

status delta_footer_read(struct delta_store *store, const struct delta_columns *columns,
                         struct delta_footer *footer, struct arena *arena, struct diag *diag)
{
    struct parquet_file *file = &footer->file;
    TRY(delta_blame(open_file(store, footer, arena, diag), footer->location, diag));
    TRY(parquet_tree(file, arena, diag, &footer->root));
    struct check check = {columns, footer,
                          ARENA_ARRAY(arena, struct parquet_column, file->column_count + 1),
                          has_ids(&footer->root), diag};
    if (check.leaves == NULL)
        return delta_exhausted(diag);
    for (size_t i = 0; i < file->column_count; i++) {
        check.leaves[i] = file->columns[i];
        check.leaves[i].field_id = -1;
    }
    file->columns = check.leaves;
    return check_node(&check, &columns->root, &footer->root);
}
