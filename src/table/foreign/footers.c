/* SPDX-License-Identifier: Apache-2.0 */
/*
 * footers.c - checks by a Parquet footer that Delta and Iceberg read the same values.
 *
 * Iceberg's readers use the name mapping only for a file without any id. Delta's use ids only in
 * the mode `id`, and DuckDB not even then.
 */
#include "table/foreign/footers.h"

#include "table/foreign/by_name.h"
#include "table/foreign/calendar.h"
#include "table/foreign/mapping.h"

struct check {
    struct foreign_store *store;
    const struct foreign_columns *columns;
    struct foreign_footer *footer;
    struct parquet_column *leaves;
    bool has_ids;
    struct diag *diag;
    struct arena *arena;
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

static bool is_logical_name(const struct foreign_column *parent, struct str name)
{
    for (size_t i = 0; i < parent->child_count; i++)
        if (str_eq_nocase(parent->children[i].name, name))
            return true;
    return false;
}

/* *out is NULL for a column that the table does not have. */
static status find_field(const struct check *check, const struct foreign_column *parent,
                         const struct parquet_node *node, size_t at,
                         const struct foreign_column **out)
{
    const struct foreign_column *by_name = foreign_child_named(parent, node->name, at);
    /* The name mapping learns the spellings in the files of Hive and Hudi. */
    bool is_exact =
        by_name != NULL && (check->columns->is_hive_style || str_eq(by_name->physical, node->name));
    int32_t mapped = is_exact ? by_name->id : foreign_mapped_id(parent->names, node->name);
    if (check->footer->is_new && by_name != NULL && !is_exact)
        mapped = 0; /* A former spelling is only for old files. */
    *out = foreign_child_with_id(parent, check->has_ids ? node->field_id : mapped, at);
    if (check->columns->is_mapped_by_id && node->field_id >= 0) {
        check->footer->has_other_names |= *out != by_name;
        if (check->footer->is_new && by_name != NULL && *out != by_name)
            return refuse(check, node,
                          "has the physical name of another column, so Spark's filters would lose "
                          "rows. Give the column another name");
        return OK;
    }
    if (check->columns->is_mapped_by_id && check->has_ids && !check->footer->is_new)
        return OK;
    if (check->footer->is_new && by_name == NULL && mapped == 0 &&
        is_logical_name(parent, node->name))
        return refuse(check, node,
                      "has its logical name, but the table has column mapping: Delta's readers "
                      "would show NULL. Write with another client");
    if (*out == by_name)
        return OK;
    if (check->columns->is_hive_style && check->has_ids)
        return refuse(check, node, "has another field id in the table. Rewrite the file");
    if (by_name == NULL)
        return refuse(check, node,
                      "has another name in the table, so Delta's readers would show NULL. A "
                      "compaction mends old files. New ones need current names, of letters, "
                      "digits and _ only");
    return refuse(check, node,
                  check->has_ids ? "has another field id in the table, so Iceberg and Delta would "
                                   "read different values. Rewrite the file"
                                 : "differs from the table's in its letter case. Rewrite the file");
}

/* Whether Iceberg's readers take the values as the column's type. */
static bool has_type(const struct parquet_column *leaf, enum schema_type type)
{
    enum parquet_physical physical = leaf->physical;
    /* Iceberg's reader for Spark fails on unsigned numbers, or its filters miss large ones. */
    bool is_plain = leaf->logical == PARQUET_PLAIN;
    if (leaf->logical == PARQUET_OTHER && physical == PARQUET_INT32)
        return true; /* Arrow's column of nulls */
    switch ((int)type) {
    case SCHEMA_BOOLEAN: return physical == PARQUET_BOOLEAN;
    case SCHEMA_INT: return physical == PARQUET_INT32 && is_plain;
    case SCHEMA_LONG: return (physical == PARQUET_INT32 || physical == PARQUET_INT64) && is_plain;
    case SCHEMA_FLOAT: return physical == PARQUET_FLOAT;
    case SCHEMA_DOUBLE: return physical == PARQUET_FLOAT || physical == PARQUET_DOUBLE;
    case SCHEMA_DECIMAL: return leaf->logical == PARQUET_DECIMAL;
    case SCHEMA_DATE: return leaf->logical == PARQUET_DATE;
    case SCHEMA_TIMESTAMP:
    case SCHEMA_TIMESTAMPTZ: /* Spark's filters take the bounds of any unit for microseconds. */
        return physical == PARQUET_INT96 ||
               (leaf->logical == PARQUET_TIMESTAMP && leaf->units_per_second == 1000000);
    case SCHEMA_STRING:
    case SCHEMA_BINARY: return physical >= PARQUET_BYTE_ARRAY && leaf->logical != PARQUET_DECIMAL;
    default: return false;
    }
}

/* Further changes of a type, which a cast makes without loss. */
static bool is_widening(const struct parquet_column *leaf, struct lake_type to)
{
    if (leaf->logical == PARQUET_UNSIGNED)
        return to.kind == SCHEMA_INT || to.kind == SCHEMA_LONG || to.kind == SCHEMA_DECIMAL;
    if (leaf->logical == PARQUET_TIMESTAMP && leaf->units_per_second == 1000)
        return to.kind == SCHEMA_TIMESTAMP || to.kind == SCHEMA_TIMESTAMPTZ;
    if (to.kind == SCHEMA_DECIMAL)
        return has_type(leaf, SCHEMA_LONG) ||
               (leaf->logical == PARQUET_DECIMAL && leaf->scale <= (int32_t)to.scale);
    return (to.kind == SCHEMA_DOUBLE && has_type(leaf, SCHEMA_INT)) ||
           (to.kind == SCHEMA_TIMESTAMP && has_type(leaf, SCHEMA_DATE));
}

static bool lacks_blanks(const void *column, union parquet_value value)
{
    return foreign_missing_blanks(column, value.text) > 0;
}

/* Refuses values that the format's readers change while they read them. */
static status check_values(const struct check *check, const struct foreign_column *column,
                           const struct parquet_node *node)
{
    const struct foreign_footer *footer = check->footer;
    const struct parquet_column *leaf = &check->leaves[node->first_column];
    struct foreign_source source =
        foreign_source_of(check->store, footer->location, footer->size_bytes);
    const struct parquet_search search = {&footer->file, node, &source.base, lacks_blanks, column};
    bool is_shifted = false, is_short = false;
    /* https://github.com/apache/hudi/pull/14161 */
    if (column->is_in_millis && leaf->logical == PARQUET_TIMESTAMP &&
        leaf->units_per_second != 1000)
        return refuse(check, node,
                      "has milliseconds by the table's schema, and another unit by the file's. "
                      "Copy the rows into a table with microseconds");
    TRY(foreign_has_shifted_dates(&footer->file, node, &source.base, check->store->allocator,
                                  check->diag, &is_shifted));
    if (is_shifted)
        return refuse(check, node,
                      "has old dates in Spark's legacy calendar, which other readers shift by "
                      "days. Rewrite the file with the rebase mode CORRECTED");
    if (check->columns->is_hive_style && column->is_padded && leaf->physical >= PARQUET_BYTE_ARRAY)
        TRY(parquet_has_value(&search, check->store->allocator, check->diag, &is_short));
    if (is_short)
        return refuse(check, node,
                      "is a CHAR with a shorter value, which Spark pads with blanks and Iceberg's "
                      "readers do not. Change its type to STRING, or rewrite the file with Spark");
    return OK;
}

static const char *why_other_type(const struct check *check, const struct parquet_column *leaf)
{
    bool can_rewrite = !check->columns->is_hive_style && !check->footer->is_new;
    if (leaf->logical == PARQUET_TIMESTAMP && leaf->units_per_second != 1000000)
        return can_rewrite && leaf->units_per_second == 1000
                   ? "has times that are not in microseconds, so Spark's filters would lose rows "
                     "in Iceberg. The files must be rewritten: " FOREIGN_REWRITE_HINT
                   : "has times that are not in microseconds, so Spark's filters would lose rows "
                     "in Iceberg. Write the file with microseconds";
    if (check->columns->is_hive_style)
        return "has a type that Iceberg cannot read as the table's. Rewrite the file";
    return can_rewrite
               ? "has a type that Iceberg cannot read as the table's. If the column was "
                 "widened, rewrite the files with Delta's REORG, or with " FOREIGN_REWRITE_HINT
               : "has a type that Iceberg cannot read as the table's. To widen a column in "
                 "this way, see docs/reference/delta-columns.md";
}

static status check_leaf(const struct check *check, const struct foreign_column *column,
                         const struct parquet_node *node)
{
    struct parquet_column *leaf = &check->leaves[node->first_column];
    /* Some of Iceberg's readers take the digits of a decimal as they are, without an error. */
    bool has_other_type =
        !has_type(leaf, column->type.kind) ||
        (leaf->logical == PARQUET_DECIMAL && leaf->scale != (int32_t)column->type.scale);
    if (has_other_type && !(check->columns->will_be_rewritten && is_widening(leaf, column->type)))
        return refuse(check, node, why_other_type(check, leaf));
    /* Spark or PyIceberg fails on such a column, and an adoption leaves them no other reader. */
    if (check->columns->is_hive_style && leaf->physical >= PARQUET_BYTE_ARRAY &&
        column->type.kind != SCHEMA_DECIMAL &&
        (leaf->physical == PARQUET_FIXED ||
         (column->type.kind == SCHEMA_STRING) != (leaf->logical == PARQUET_STRING)))
        return refuse(check, node,
                      "differs from the table in whether it is text or bytes, or has a fixed "
                      "length. Rewrite the file with Spark");
    TRY(foreign_blame(check_values(check, column, node), check->footer->location, check->diag));
    leaf->field_id = has_other_type ? -1 : column->id;
    return OK;
}

static bool has_only(struct parquet_chunk chunk, const struct avro_datum *value)
{
    /* Both are little-endian, so a 32-bit number is the beginning of its 64 bits. */
    struct str wanted = value->kind == AVRO_DATUM_BYTES
                            ? value->bytes
                            : (struct str){(const char *)&value->i64, u64_min(chunk.lower.size, 8)};
    if (value->kind == AVRO_DATUM_NULL || chunk.values == 0)
        return chunk.nulls == chunk.values;
    return value->kind != AVRO_DATUM_F64 && chunk.nulls == 0 && wanted.size > 0 &&
           str_eq(chunk.lower, wanted) && str_eq(chunk.upper, wanted);
}

/* Hive's readers take the partition's value, and some of Iceberg's that of the file. */
static status check_partition(const struct check *check, const struct foreign_column *column,
                              const struct parquet_node *node)
{
    const struct parquet_file *file = &check->footer->file;
    size_t at = 0;
    while (check->columns->partitions[at] != column)
        at++;
    bool is_same = node->kind == PARQUET_LEAF &&
                   has_type(&check->leaves[node->first_column], column->type.kind);
    for (size_t i = 0; i < file->row_group_count && is_same; i++)
        is_same =
            has_only(parquet_chunk(file, i, node->first_column), &check->footer->partition[at]);
    return is_same ? OK
                   : refuse(check, node,
                            "is a partition column, and may have other values than its partition. "
                            "Rewrite the file");
}

static status check_node(const struct check *check, const struct foreign_column *column,
                         const struct parquet_node *node);

static bool lacks_inner_id(const struct parquet_node *node)
{
    if (node->kind == PARQUET_LIST)
        return parquet_element(node)->field_id < 0;
    return node->kind == PARQUET_MAP && node->children[0].children[0].field_id < 0;
}

/* DuckDB reads NULL for a list's element whose name the name mapping lacks (mapping.c). */
static bool has_mapped_element(const struct parquet_node *list)
{
    struct str group = list->is_repeated ? list->name : list->children[0].name;
    struct str name = parquet_element(list)->name;
    return str_is(group, "array") || str_is(group, "bag") ||
           (str_is(group, "list") && (str_is(name, "element") || str_is(name, "item")));
}

static status check_fields(const struct check *check, const struct foreign_column *column,
                           const struct parquet_node *node)
{
    struct foreign_mismatch mismatch = {.why = NULL};
    if (node->is_repeated && node->child_count == 1)
        return refuse(check, &node->children[0],
                      "is the only field in a list of the old form, so DuckDB would read NULL. "
                      "Rewrite the file with lists of three levels");
    if (check->columns->is_hive_style)
        TRY(foreign_match_fields(check->columns, column, node, check->arena, check->diag,
                                 &mismatch));
    if (mismatch.why != NULL)
        return refuse(check, &(struct parquet_node){.name = mismatch.field}, mismatch.why);
    for (size_t i = 0; i < node->child_count; i++) {
        const struct foreign_column *child = NULL;
        TRY(find_field(check, column, &node->children[i], i, &child));
        if (child != NULL)
            TRY(check_node(check, child, &node->children[i]));
    }
    return OK;
}

static status check_inner(const struct check *check, const struct foreign_column *column,
                          const struct parquet_node *node)
{
    if (node->field_id >= 0 && node->field_id != column->id)
        return refuse(check, node, "has another field id in the table. Rewrite the file");
    return check_node(check, column, node);
}

static status check_node(const struct check *check, const struct foreign_column *column,
                         const struct parquet_node *node)
{
    if (check->has_ids && lacks_inner_id(node) && !check->columns->allows_missing_ids &&
        !check->columns->will_be_rewritten)
        return refuse(
            check, node,
            check->footer->is_new
                ? "is a list or map without field ids inside, which Iceberg's readers "
                  "get wrong. Write as Iceberg, or see docs/reference/delta-columns.md for Spark"
                : "is a list or map without field ids inside, which Iceberg's readers "
                  "get wrong. The files must be rewritten: " FOREIGN_REWRITE_HINT);
    check->footer->partition_columns += column->is_partition;
    check->footer->has_shredded_variants |=
        column->type.kind == SCHEMA_VARIANT && parquet_child(node, STR("typed_value")) != NULL;
    if (check->columns->is_hive_style && column->type.kind == SCHEMA_LIST &&
        !(node->kind == PARQUET_LIST && has_mapped_element(node)))
        return refuse(check, node, "is no list in a form that all readers know. Rewrite the file");
    if (column->type.kind == SCHEMA_LIST && node->kind == PARQUET_LIST)
        return check_inner(check, &column->children[0], parquet_element(node));
    if (column->type.kind == SCHEMA_MAP && node->kind == PARQUET_MAP) {
        TRY(check_inner(check, &column->children[0], &node->children[0].children[0]));
        return check_inner(check, &column->children[1], &node->children[0].children[1]);
    }
    if (column->type.kind == SCHEMA_STRUCT)
        TRY(check_fields(check, column, node));
    if (column->is_partition && check->columns->is_hive_style)
        return check_partition(check, column, node);
    /* The element of a list in two levels is repeated itself, and Hudi writes all lists so. */
    if (column->is_partition || (node->is_repeated && !check->columns->is_hive_style) ||
        column->type.kind == SCHEMA_VARIANT ||
        (column->type.kind == SCHEMA_STRUCT && node->kind == PARQUET_STRUCT))
        return OK;
    return node->kind == PARQUET_LEAF
               ? check_leaf(check, column, node)
               : refuse(check, node, "has another type in the table. Rewrite the file");
}

static status open_file(struct foreign_store *store, struct foreign_footer *footer,
                        struct arena *arena, struct diag *diag)
{
    struct foreign_source source = foreign_source_of(store, footer->location, footer->size_bytes);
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

status foreign_footer_read(struct foreign_store *store, const struct foreign_columns *columns,
                           struct foreign_footer *footer, struct arena *arena, struct diag *diag)
{
    struct parquet_file *file = &footer->file;
    TRY(foreign_blame(open_file(store, footer, arena, diag), footer->location, diag));
    TRY(parquet_tree(file, arena, diag, &footer->root));
    struct check check = {store,
                          columns,
                          footer,
                          ARENA_ARRAY(arena, struct parquet_column, file->column_count + 1),
                          has_ids(&footer->root),
                          diag,
                          arena};
    if (check.leaves == NULL)
        return NO_MEMORY(diag);
    for (size_t i = 0; i < file->column_count; i++) {
        check.leaves[i] = file->columns[i];
        check.leaves[i].field_id = -1;
    }
    file->columns = check.leaves;
    footer->has_ids = check.has_ids;
    return check_node(&check, &columns->root, &footer->root);
}
