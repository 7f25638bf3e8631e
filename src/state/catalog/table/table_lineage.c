/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_lineage.c - reads a table's main branch, one snapshot at a time (see lineage.h).
 */
#include "state/catalog/table/lineage.h"
#include "state/catalog/table/table.h"

status catalog_main_branch(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                           int64_t *out_snapshot, const struct json **out_ref)
{
    struct key key = key_part(warehouse, KEY_TABLE, table, PART_REF);
    const struct json *ref = NULL;
    struct str row;
    bool found = false;
    key_name(&key, STR("main"));
    TRY(kv_get(context->view, key_str(&key), context->diag, &row, &found));
    if (found)
        TRY(table__fragment(context, row, &ref));
    *out_snapshot = CATALOG_NO_SNAPSHOT;
    (void)json_as_i64(json_get(ref, "snapshot-id"), out_snapshot);
    if (out_ref != NULL)
        *out_ref = ref;
    return OK;
}

status catalog_snapshot_get(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                            int64_t id, struct pack_cache *cache, struct catalog_snapshot *out,
                            bool *out_found)
{
    struct key key = key_part(warehouse, KEY_TABLE, table, PART_SNAPSHOT_ID);
    struct catalog_snapshot snapshot = {.parent = CATALOG_NO_SNAPSHOT};
    const struct json *json = NULL;
    struct str row;
    key_i64(&key, id);
    TRY(kv_get(context->view, key_str(&key), context->diag, &row, out_found));
    if (!*out_found)
        return OK;
    snapshot.ordinal = table__index_decode(row).ordinal;
    key = key_part(warehouse, KEY_TABLE, table, PART_SNAPSHOT);
    TRY(packs_get(context->view, context->arena, cache, &key, snapshot.ordinal, context->diag, &row,
                  out_found));
    if (!*out_found)
        return FAIL(context->diag, CORRUPT, "the row of a snapshot is missing");
    TRY(table__fragment(context, row, &json));
    (void)json_as_i64(json_get(json, "parent-snapshot-id"), &snapshot.parent);
    struct str operation = json_text(json_get(json, "summary"), "operation");
    snapshot.is_replace = str_is(operation, "replace");
    *out = snapshot;
    return OK;
}
