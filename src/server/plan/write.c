/* SPDX-License-Identifier: Apache-2.0 */
/*
 * write.c - writes the statistics of the columns that were asked for: REST OpenAPI, "DataFile".
 *
 * Counts and bounds are written as two lists.
 */
#include "server/plan/scan_internal.h"

static const struct plan_stat *find_stat(const struct plan_stats *stats, int64_t id)
{
    size_t from = 0;
    size_t to = stats->count;
    while (from < to) {
        size_t middle = from + (to - from) / 2;
        if (stats->items[middle].id == id)
            return &stats->items[middle];
        if (stats->items[middle].id < id)
            from = middle + 1;
        else
            to = middle;
    }
    return NULL;
}

/* Writes one list of a map: its ids or its values. False: the list is empty. */
static bool write_list(const struct avro_value *map, const struct plan_stats *stats, bool keys,
                       bool bounds, struct buf *out)
{
    struct avro_flat flat;
    struct avro_datum pair[2];
    size_t width = 0;
    bool any = false;
    avro_flat_open(&flat, map);
    while (avro_flat_next(&flat, pair, 2, &width)) {
        const struct plan_stat *stat = width == 2 ? find_stat(stats, pair[0].i64) : NULL;
        struct lake_value value;
        if (stat == NULL || (bounds && !lake_value_from_bound(stat->type, pair[1].bytes, &value)))
            continue;
        if (any)
            buf_byte(out, ',');
        any = true;
        if (keys)
            buf_i64(out, pair[0].i64);
        else if (bounds)
            lake_value_write(stat->type, &value, out);
        else
            buf_i64(out, pair[1].i64);
    }
    return any;
}

static void write_map(const char *name, const struct avro_value *map,
                      const struct plan_stats *stats, bool bounds, struct buf *out)
{
    size_t start = out->size;
    buf_printf(out, ",\"%s\":{\"keys\":[", name);
    bool any = write_list(map, stats, true, bounds, out);
    buf_str(out, STR("],\"values\":["));
    (void)write_list(map, stats, false, bounds, out);
    buf_str(out, STR("]}"));
    if (!any && out->failed == STATUS_OK)
        out->size = start;
}

void plan_stats_write(const struct manifest_entry *entry, const struct plan_stats *stats,
                      struct buf *out)
{
    if (stats->count == 0)
        return;
    write_map("column-sizes", &entry->column_sizes, stats, false, out);
    write_map("value-counts", &entry->value_counts, stats, false, out);
    write_map("null-value-counts", &entry->null_counts, stats, false, out);
    write_map("nan-value-counts", &entry->nan_counts, stats, false, out);
    write_map("lower-bounds", &entry->lower_bounds, stats, true, out);
    write_map("upper-bounds", &entry->upper_bounds, stats, true, out);
}
