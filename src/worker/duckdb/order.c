/* SPDX-License-Identifier: Apache-2.0 */
/*
 * order.c - writes Iceberg's sort orders, and a Hilbert curve over any columns.
 *
 * Sort orders: https://iceberg.apache.org/spec/#sorting. The library compares values as Iceberg
 * requires: text and bytes bytewise, NaN above all numbers.
 *
 * A curve needs integers of similar range. So the values of a column are divided into cells with
 * equally many rows, and each value is replaced by the number of its cell. This also works for
 * texts with a long common prefix and for a few extreme values. Interleaving the first bytes of
 * values does not.
 */
#include "worker/duckdb/order.h"

#include "table/iceberg/transform.h"

#include <stdlib.h>
#include <string.h>

enum { SQL_BYTES_MAX = 64 << 20, SAMPLE_ROWS = 20000 };

/* --- a column by its id --- */

/* Finds the field with this id below `parent`. `value` is the expression of `parent` (data ==
 * NULL: the root). Returns data == NULL if there is none. A bare o1 could mean a column of the
 * table with that name, since ORDER BY searches the names of the result first. */
static struct str find_field(struct arena *arena, const struct column *parent, struct str value,
                             int32_t id, const struct column **out)
{
    struct str found = {0};
    for (size_t i = 0; i < parent->child_count && found.data == NULL; i++) {
        const struct column *child = &parent->children[i];
        if (child->id != id && child->kind != COLUMN_STRUCT)
            continue;
        struct str part = value.data == NULL ? arena_printf(arena, "scan.o%zu", i)
                                             : arena_printf(arena, "struct_extract_at(%.*s, %zu)",
                                                            STR_ARG(value), i + 1);
        *out = child;
        found = child->id == id ? part : find_field(arena, child, part, id, out);
    }
    return found;
}

/* --- a sort order --- */

static bool is_any(struct str type, const char *const *types, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (str_is(type, types[i]))
            return true;
    }
    return false;
}

/* The library would restore a column from its sort key, which turns -0.0 into 0.0. Another
 * expression as the key prevents that. */
static void write_identity(struct buf *sql, struct str type, struct str value)
{
    static const char *const reals[] = {"FLOAT", "DOUBLE"};
    buf_printf(sql, is_any(type, reals, COUNTOF(reals)) ? "(%.*s + 0)" : "%.*s", STR_ARG(value));
}

static bool write_bucket(struct buf *sql, uint32_t count, struct str type, struct str value)
{
    static const char *const never[] = {"FLOAT", "DOUBLE", "BOOLEAN"};
    ASSERT(count > 0); /* tarn_bucket divides by it */
    buf_printf(sql, "CASE WHEN %.*s IS NOT NULL THEN tarn_bucket(%.*s, '%.*s', %u) END",
               STR_ARG(value), STR_ARG(value), STR_ARG(type), count);
    return !is_any(type, never, COUNTOF(never));
}

/* Writes the highest multiple of `width` that is not above an integer. `before` and `behind` are
 * the expression's text on both sides of the value, which make it an integer. */
static void write_multiple(struct buf *sql, uint32_t width, const char *before, struct str value,
                           const char *behind)
{
    ASSERT(width > 0);
    buf_printf(sql, "(%s%.*s%s - (%s%.*s%s %% %u + %u) %% %u)", before, STR_ARG(value), behind,
               before, STR_ARG(value), behind, width, width, width);
}

static bool write_truncate(struct buf *sql, uint32_t width, struct str type, struct str value)
{
    if (str_is(type, "VARCHAR"))
        buf_printf(sql, "left(%.*s, %u)", STR_ARG(value), width);
    else if (str_is(type, "BLOB"))
        buf_printf(sql, "(%.*s)[1:%u]", STR_ARG(value), width);
    else if (str_is(type, "INTEGER") || str_is(type, "BIGINT"))
        write_multiple(sql, width, "", value, "::HUGEINT");
    else if (str_starts(type, STR("DECIMAL("))) /* the width counts units of the last digit */
        write_multiple(sql, width, "replace(", value, "::VARCHAR, '.', '')::HUGEINT");
    else
        return false;
    return true;
}

/* Writes a transform's value, or a value with the same order. False: the transform does not
 * accept the type. */
static bool write_transform(struct buf *sql, struct str text, struct str type, struct str value)
{
    struct lake_transform transform = lake_transform_parse(text);
    bool has_days = str_is(type, "DATE"), has_hours = str_starts(type, STR("TIMESTAMP"));
    switch (transform.kind) {
    case LAKE_IDENTITY: write_identity(sql, type, value); return true;
    case LAKE_BUCKET: return write_bucket(sql, transform.width, type, value);
    case LAKE_TRUNCATE: return write_truncate(sql, transform.width, type, value);
    case LAKE_YEAR:
    case LAKE_MONTH:
    case LAKE_DAY:
    case LAKE_HOUR:
        buf_printf(sql, "date_trunc('%.*s', %.*s)", STR_ARG(text), STR_ARG(value));
        return has_hours || (has_days && transform.kind != LAKE_HOUR);
    case LAKE_VOID:
    case LAKE_OTHER: return false;
    }
    return false;
}

static status add_sort_key(struct arena *arena, const struct json *field,
                           const struct column *table, struct diag *diag, struct order_key *keys,
                           size_t *count)
{
    struct buf sql;
    struct str transform, direction, nulls;
    int32_t id;
    const struct column *column = NULL;
    TRY(json_need_str(field, "transform", "a sort field", diag, &transform));
    TRY(json_need_i32(field, "source-id", "a sort field", diag, &id));
    TRY(json_need_str(field, "direction", "a sort field", diag, &direction));
    TRY(json_need_str(field, "null-order", "a sort field", diag, &nulls));
    if (str_is(transform, "void"))
        return OK;
    struct str value = find_field(arena, table, (struct str){0}, id, &column);
    if (value.data == NULL)
        return FAIL(diag, UNSUPPORTED,
                    "the sort order references the field %d, which is not a column", id);
    buf_init(&sql, arena, SQL_BYTES_MAX);
    if (column->kind != COLUMN_LEAF || !write_transform(&sql, transform, column->type, value))
        return FAIL(diag, UNSUPPORTED, "rows cannot be sorted by %.*s of %.*s", STR_ARG(transform),
                    STR_ARG(column->name));
    keys[(*count)++] = (struct order_key){
        buf_view(&sql), str_is(transform, "identity") ? project_place(table, id) : -1,
        str_is(direction, "desc"), str_is(nulls, "nulls-last")};
    return buf_finish(&sql, "a sort order", diag);
}

static status find_sort_keys(struct arena *arena, struct str order, const struct column *table,
                             struct diag *diag, const struct order_key **out, size_t *out_count)
{
    const struct json *json, *fields, *field;
    TRY(json_parse_document(arena, order, diag, &json));
    TRY(json_need_array(json, "fields", "a sort order", diag, &fields));
    struct order_key *keys = ARENA_ARRAY(arena, struct order_key, json_size(fields) + 1);
    if (keys == NULL)
        return NO_MEMORY(diag);
    struct json_iter iter = json_iter(fields);
    while (json_next(&iter, NULL, &field))
        TRY(add_sort_key(arena, field, table, diag, keys, out_count));
    *out = keys;
    return OK;
}

/* --- a curve --- */

/* Writes the keys of the curve's columns: bytes that sort like the values, nulls first. The
 * library converts short keys to numbers. The constant at the end keeps all keys long. */
static status write_keys(struct arena *arena, const struct engine_rewrite *rewrite,
                         const struct column *table, struct diag *diag, struct buf *sql)
{
    for (size_t i = 0; i < rewrite->curve_count; i++) {
        const struct column *column = NULL;
        struct str value =
            find_field(arena, table, (struct str){0}, rewrite->curve_ids[i], &column);
        if (value.data == NULL || column->kind != COLUMN_LEAF)
            return FAIL(diag, UNSUPPORTED, "rows cannot be clustered by the field %d",
                        rewrite->curve_ids[i]);
        buf_printf(sql, "%screate_sort_key(%.*s, 'ASC NULLS FIRST', 0::BIGINT, 'ASC NULLS FIRST')",
                   i == 0 ? "" : ",", STR_ARG(value));
    }
    return OK;
}

static int by_bytes(const void *a, const void *b)
{
    return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

/* Reads a sample of `rows` keys for each column. */
static status read_sample(struct engine *engine, struct buf *sql, struct arena *arena,
                          struct diag *diag, size_t columns, struct str **keys, size_t *out_rows)
{
    struct engine_rows rows;
    TRY(engine__query(engine, sql, diag, &rows));
    status result = OK;
    bool found = true;
    size_t count = 0;
    while (is_ok(result) && count < SAMPLE_ROWS) {
        result = engine__next(&rows, diag, &found);
        if (!is_ok(result) || !found)
            break;
        for (size_t i = 0; i < columns && is_ok(result); i++) {
            keys[i][count] = arena_copy(arena, engine__str(&rows, i));
            if (keys[i][count].data == NULL)
                result = NO_MEMORY(diag);
        }
        count++;
    }
    engine__close(&rows);
    *out_rows = count;
    return result;
}

/* Divides each column's sample into cells with equally many rows. */
static status make_cells(struct arena *arena, struct diag *diag, struct str **keys, size_t rows,
                         struct order_curve *curve)
{
    ASSERT(curve->cells > 1 && rows <= SAMPLE_ROWS);
    size_t bounds = curve->cells - 1;
    TRY(ALLOCATE(arena, curve->bounds, curve->columns * bounds, diag));
    TRY(ALLOCATE(arena, curve->middles, curve->columns * curve->cells, diag));
    for (size_t i = 0; i < curve->columns; i++) {
        qsort(keys[i], rows, sizeof *keys[i], by_bytes);
        for (size_t k = 0; k < bounds && rows > 0; k++)
            curve->bounds[i * bounds + k] = keys[i][(k + 1) * rows / curve->cells];
        const struct str *own = &curve->bounds[i * bounds];
        for (size_t k = 0, first = 0; k < bounds; k++) {
            first = str_eq(own[first], own[k]) ? first : k;
            curve->middles[i * curve->cells + k + 1] = (uint16_t)((first + k) / 2 + 1);
        }
    }
    return OK;
}

static status prepare_curve(struct engine *engine, const struct engine_rewrite *rewrite,
                            const struct scan *scan, struct arena *arena, struct diag *diag)
{
    size_t columns = rewrite->curve_count, rows;
    if (columns == 0 || columns > CURVE_COLUMNS_MAX)
        return FAIL(diag, INVALID, "rows are clustered by one to %d columns, not %zu",
                    CURVE_COLUMNS_MAX, columns);
    struct order_curve *curve = ARENA_NEW(arena, struct order_curve);
    struct str *keys[CURVE_COLUMNS_MAX];
    for (size_t i = 0; i < columns; i++) {
        keys[i] = ARENA_ARRAY(arena, struct str, SAMPLE_ROWS);
        if (keys[i] == NULL || curve == NULL)
            return NO_MEMORY(diag);
    }
    curve->columns = columns;
    curve->cell_bits = (unsigned)u64_min(CLUSTERING_CELL_BITS, 64 / columns);
    curve->stretches = rewrite->curve_stretches;
    ASSERT(curve->stretches == NULL || columns <= CLUSTERING_KEYS_MAX);
    curve->cells = (size_t)1 << curve->cell_bits;
    struct buf sql;
    buf_init(&sql, arena, SQL_BYTES_MAX);
    buf_str(&sql, STR("SELECT "));
    TRY(write_keys(arena, rewrite, scan->table, diag, &sql));
    buf_str(&sql, STR(" FROM ("));
    TRY(scan_write(scan, arena, diag, &sql));
    buf_printf(&sql, ") AS scan USING SAMPLE reservoir(%d ROWS) REPEATABLE (1)", SAMPLE_ROWS);
    TRY(read_sample(engine, &sql, arena, diag, columns, keys, &rows));
    TRY(make_cells(arena, diag, keys, rows, curve));
    engine->curve = curve;
    return OK;
}

uint32_t order_cell(const struct order_curve *curve, size_t column, struct str key)
{
    ASSERT(column < curve->columns);
    const struct str *bounds = &curve->bounds[column * (curve->cells - 1)];
    uint32_t low = 0, high = (uint32_t)curve->cells - 1;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (str_cmp(bounds[middle], key) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return curve->middles[column * curve->cells + low];
}

status order_keys(struct engine *engine, const struct engine_rewrite *rewrite,
                  const struct scan *scan, struct arena *arena, struct diag *diag,
                  const struct order_key **out, size_t *out_count)
{
    struct buf sql;
    *out = NULL;
    *out_count = 0;
    if (rewrite->order == ENGINE_ORDER_KEPT)
        return OK;
    if (rewrite->order == ENGINE_ORDER_SORT)
        return find_sort_keys(arena, rewrite->sort_order, scan->table, diag, out, out_count);
    struct order_key *key = ARENA_NEW(arena, struct order_key);
    if (key == NULL)
        return NO_MEMORY(diag);
    TRY(prepare_curve(engine, rewrite, scan, arena, diag));
    buf_init(&sql, arena, SQL_BYTES_MAX);
    buf_str(&sql, STR("tarn_curve("));
    TRY(write_keys(arena, rewrite, scan->table, diag, &sql));
    buf_byte(&sql, ')');
    *key = (struct order_key){.value = buf_view(&sql), .column = -1};
    *out = key;
    *out_count = 1;
    return buf_finish(&sql, "a curve", diag);
}

static void write_direction(const struct order_key *key, struct buf *sql)
{
    buf_printf(sql, "%s NULLS %s", key->is_descending ? "DESC" : "ASC",
               key->has_nulls_last ? "LAST" : "FIRST");
}

void order_write_bytes(const struct order_key *keys, size_t count, struct buf *sql)
{
    buf_str(sql, STR("create_sort_key("));
    for (size_t i = 0; i < count; i++) {
        buf_printf(sql, "%.*s, '", STR_ARG(keys[i].value));
        write_direction(&keys[i], sql);
        buf_str(sql, STR("', "));
    }
    buf_str(sql, STR("0::BIGINT, 'ASC NULLS FIRST')")); /* as in write_keys */
}

status order_write(struct engine *engine, const struct engine_rewrite *rewrite,
                   const struct scan *scan, struct arena *arena, struct diag *diag, struct buf *sql)
{
    const struct order_key *keys;
    size_t count;
    if (rewrite->order == ENGINE_ORDER_KEPT)
        return OK;
    TRY(order_keys(engine, rewrite, scan, arena, diag, &keys, &count));
    buf_str(sql, STR(" ORDER BY "));
    for (size_t i = 0; i < count; i++) {
        buf_printf(sql, "%.*s ", STR_ARG(keys[i].value));
        write_direction(&keys[i], sql);
        buf_byte(sql, ',');
    }
    buf_printf(sql, "scan.o%zu", scan_identity(scan));
    return OK;
}
