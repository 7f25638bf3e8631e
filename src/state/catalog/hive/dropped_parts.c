/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dropped_parts.c - dropped partitions and truncations that can be restored.
 *
 * What one call has removed becomes one dropped object with an id of its own. It has the rows of a
 * Hive table without a name: the table's definition as it was, and the affected partitions and
 * statistics. So it is read like a table, and its drop job deletes it like one.
 */
#include "state/catalog/hive/hive_internal.h"
#include "state/catalog/removal/dropped_rows.h"

static bool is_loss(const struct catalog_hive_change *change)
{
    return change->heir.size == 0 && (change->partition.type == HIVE_ABSENT || change->loses_files);
}

status hive__begin_loss(struct catalog_context *context, const struct catalog__place *place,
                        const struct catalog_hive_table *table, struct catalog_dropped *out)
{
    const struct catalog_hive *hive = context->hive;
    bool is_whole = hive->table.type != HIVE_ABSENT && hive->left != NULL && !hive->moves;
    bool is_wanted = false;

    *out = (struct catalog_dropped){table->warehouse, .is_hive = true, .ident = place->ident,
                                    .hive = {table->id, is_whole}};
    for (size_t i = 0; i < hive->change_count; i++) {
        if (!is_loss(&hive->changes[i]) || out->hive.partitions++ > 0)
            continue;
        out->hive.is_truncation = hive->changes[i].partition.type != HIVE_ABSENT;
        if (str_is_utf8(hive->changes[i].name))
            out->hive.partition = hive->changes[i].name;
    }
    if (!is_whole && out->hive.partitions == 0)
        return OK;
    TRY(protect__drop(context, table->warehouse, table->id, "Table", place->dotted, false));
    TRY(kept__is_wanted(context, &place->warehouse, &is_wanted));
    if (!is_wanted)
        return OK;
    TRY(catalog__next_id(context, table->warehouse, &out->id));
    struct key key = key_part(table->warehouse, KEY_TABLE, out->id, PART_HIVE_TABLE);
    return kv_put(context->batch, key_str(&key), table->table.bytes, context->diag);
}

status hive__end_loss(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                      struct catalog_dropped *loss)
{
    return loss->id != 0 ? dropped__put(context, loss, catalog_undrop_ms(warehouse)) : OK;
}
