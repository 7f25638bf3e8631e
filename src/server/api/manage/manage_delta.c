/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_delta.c - how far a table's Delta log must reach. A log that has lost its last commits
 * looks whole, so its readers can learn that only from the catalog.
 */
#include "server/api/manage/manage_internal.h"
#include "state/catalog/delta/delta.h"
#include "state/catalog/lookup.h"

status manage__delta_log(struct manage_call *call)
{
    struct catalog_context context = {.view = &call->snapshot->reader,
                                      .arena = call->exchange->arena,
                                      .options = call->api->options,
                                      .diag = &call->diag};
    uint64_t ids[CATALOG_NAMESPACE_LEVELS_MAX + 1];
    struct catalog_warehouse warehouse;
    struct catalog_delta_log log;
    struct json_writer w;
    size_t count = 0;

    TRY(manage__warehouse(call, context.view, context.arena, &warehouse));
    TRY(catalog_lookup(&context, warehouse.id, CATALOG_OBJECT_TABLE, &call->ident, ids, &count));
    if (count <= call->ident.level_count)
        return catalog_missing(&context, CATALOG_OBJECT_TABLE, &call->ident);
    TRY(catalog_delta_get(&context, warehouse.id, ids[count - 1], &log));
    int64_t written = log.state.version;
    for (size_t i = 0; i < log.commit_count; i++)
        written = i64_min(written, log.commits[i].version - 1);
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_str(&w, "table-uuid", log.uuid);
    jw_put_i64(&w, "version", log.state.version);
    jw_put_i64(&w, "written-version", written);
    jw_put_i64(&w, "snapshot-id", log.snapshot_id);
    jw_end(&w);
    return OK;
}
