/* SPDX-License-Identifier: Apache-2.0 */
/*
 * partitions_read.c - finds the partitions of a Hive table.
 *
 * The rows are in the order of their names, so those with the same first values stand together.
 * When these values already fail the filter, the scan jumps behind them. So a filter costs what it
 * finds, and a step for each distinct value before that.
 */
#include "state/catalog/hive/hive_internal.h"

enum { SCRATCH_BYTES = 16 << 20, KEPT_BYTES = 64 << 10 };
static const uint64_t steps_max = UINT64_C(1) << 30; /* some seconds */

struct key hive__partition_key(const struct catalog_hive_table *table, struct str name)
{
    struct key key = key_part(table->warehouse, KEY_TABLE, table->id, PART_HIVE_PARTITION);

    key_name(&key, name);
    return key;
}

struct key hive__storage_key(const struct catalog_hive_table *table, enum key_part part,
                             uint64_t id)
{
    struct key key = key_part(table->warehouse, KEY_TABLE, table->id, part);

    key_u64(&key, id);
    return key;
}

static status read_row(struct catalog_context *context, struct catalog_hive_table *table,
                       struct str name, struct str row, struct catalog_hive_partition *out)
{
    struct cursor in = cursor_of(row);
    uint64_t id = cursor_u64le(&in);
    bool found = true;

    (void)cursor_text(&in);
    out->name = name;
    out->path = cursor_text(&in);
    out->fields = cursor_bytes(&in, cursor_left(&in));
    if (table->storage.data == NULL || table->storage_id != id) {
        struct key key = hive__storage_key(table, PART_HIVE_STORAGE, id);
        TRY(kv_get(context->view, key_str(&key), context->diag, &table->storage, &found));
        table->storage_id = id;
    }
    if (in.failed || !found)
        return FAIL(context->diag, CORRUPT, "the row of a partition is damaged");
    in = cursor_of(table->storage);
    out->base = cursor_text(&in);
    out->storage = cursor_bytes(&in, cursor_left(&in));
    return OK;
}

static struct str whole_name(struct str key, struct str row)
{
    struct cursor in = cursor_of(str_from_pos(row, 8));

    return key.size > KEY_PART_SIZE + KEY_NAME_MAX ? cursor_text(&in)
                                                   : str_from_pos(key, KEY_PART_SIZE);
}

status catalog_hive_partition(struct catalog_context *context, struct catalog_hive_table *table,
                              struct str name, struct catalog_hive_partition *out, bool *out_found)
{
    struct key key = hive__partition_key(table, name);
    struct str row;

    TRY(kv_get(context->view, key_str(&key), context->diag, &row, out_found));
    if (*out_found && !str_eq(whole_name(key_str(&key), row), name))
        return FAIL(context->diag, INVALID, "This long name of a partition collides with another");
    return *out_found ? read_row(context, table, name, row, out) : OK;
}

void catalog_hive_write_location(struct buf *out, const struct catalog_hive_partition *partition)
{
    buf_str(out, partition->base);
    if (partition->base.size > 0)
        buf_byte(out, '/');
    buf_str(out, partition->base.size > 0 && partition->path.size == 0 ? partition->name
                                                                       : partition->path);
}

void catalog_hive_write_partition(struct buf *out, const struct catalog_hive_table *table,
                                  const struct catalog_hive_partition *partition)
{
    buf_str(out, partition->fields);
    hive_put_text(out, PARTITION_DATABASE, table->database);
    hive_put_text(out, PARTITION_TABLE, table->name);
    hive_put_text(out, PARTITION_CATALOG, table->catalog);
    if (partition->storage.size > 0) {
        hive_put_head(out, HIVE_STRUCT, PARTITION_STORAGE);
        buf_str(out, partition->storage);
        if (partition->base.size + partition->path.size > 0) {
            hive_put_text(out, STORAGE_LOCATION, STR(""));
            size_t at = out->size;
            catalog_hive_write_location(out, partition);
            hive_items_end(out, (struct hive_items){at, (uint32_t)(out->size - at)});
        }
        hive_put_end(out);
    }
    hive_put_end(out);
}

/* --- scans --- */

struct scan {
    struct catalog_context *context;
    struct catalog_hive_table *table;
    struct hive_filter *filter;
    catalog_hive_visit *visit;
    void *user;
    struct arena cursors, values;
    struct key from;
    struct str to;
    bool is_over;
};

/* *out_end: the size of the shortest beginning of the name that fails the filter; 0: it passes. */
static status judge(struct scan *scan, struct str name, size_t *out_end)
{
    struct hive_filter *filter = scan->filter;
    struct str values[HIVE_KEYS_MAX], rest = name, key;
    enum hive_truth truth = filter->root == NULL ? HIVE_TRUE : HIVE_OPEN;

    if (scan->values.used_bytes > 0)
        arena_rewind(&scan->values, KEPT_BYTES);
    for (size_t known = 0; truth == HIVE_OPEN; known++) {
        if (known == filter->key_count ||
            !hive_name_next(&rest, &scan->values, &key, &values[known]))
            return FAIL(scan->context->diag, NOMEM, "could not read the name of a partition");
        truth = hive_filter_test(filter, values, known + 1);
    }
    if (filter->steps > steps_max)
        return FAIL(scan->context->diag, INVALID,
                    "The filter has too many comparisons for a table with so many partitions");
    *out_end = truth == HIVE_TRUE ? 0 : name.size - rest.size;
    return OK;
}

/* Reads on until the end, or until scan->from is the place to jump to. */
static status read_run(struct scan *scan, struct kv_cursor *cursor)
{
    for (;;) {
        struct catalog_hive_partition partition;
        struct str key, row;
        size_t end = 0;
        bool found = false;
        TRY(kv_next(cursor, scan->context->diag, &key, &row, &found));
        scan->is_over = !found;
        if (!found)
            return OK;
        struct str name = whole_name(key, row);
        TRY(judge(scan, name, &end));
        if (end == 0) {
            TRY(read_row(scan->context, scan->table, name, row, &partition));
            TRY(scan->visit(scan->user, &partition));
        } else if (end < name.size && end <= KEY_NAME_MAX) {
            scan->from = hive__partition_key(scan->table, str_slice(name, 0, end));
            scan->from.data[scan->from.size - 1]++; /* the slash */
            return OK;
        }
    }
}

/* The beginning that the names of all results have. */
static status find_range(struct scan *scan)
{
    const struct hive_filter *filter = scan->filter;
    struct buf name = rows__buf(scan->context);
    size_t fixed = 0;

    for (; fixed < filter->key_count && hive_filter_fixed(filter, fixed).data != NULL; fixed++)
        hive_name_append(&name, filter->keys[fixed].name, hive_filter_fixed(filter, fixed));
    if (fixed > 0 && fixed < filter->key_count)
        buf_byte(&name, '/');
    TRY(buf_finish(&name, "the name of a partition", scan->context->diag));
    name.size = u64_min(name.size, KEY_NAME_MAX);
    scan->from = hive__partition_key(scan->table, buf_view(&name));
    return kv_prefix_end(scan->context->arena, key_str(&scan->from), scan->context->diag,
                         &scan->to);
}

status catalog_hive_scan(struct catalog_context *context, struct catalog_hive_table *table,
                         struct hive_filter *filter, catalog_hive_visit *visit, void *user)
{
    struct scan scan = {context, table, filter, visit, user};
    status result = find_range(&scan);

    arena_init(&scan.cursors, context->arena->allocator, SCRATCH_BYTES);
    arena_init(&scan.values, context->arena->allocator, SCRATCH_BYTES);
    while (is_ok(result) && !scan.is_over && str_cmp(key_str(&scan.from), scan.to) < 0) {
        struct kv_cursor *cursor = NULL;
        arena_rewind(&scan.cursors, KEPT_BYTES);
        result = kv_scan(context->view, &scan.cursors, key_str(&scan.from), scan.to, context->diag,
                         &cursor);
        if (is_ok(result))
            result = read_run(&scan, cursor);
        kv_close(cursor);
    }
    arena_deinit(&scan.values);
    arena_deinit(&scan.cursors);
    return result.code == STATUS_CANCELLED ? OK : result;
}
