/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_folder.c - makes the folder of a new table. The table exists without it, so a failure is
 * only logged.
 */
#include "server/api/rest/call.h"

void call__make_folder(struct api_call *call)
{
    struct arena *arena = call->exchange->arena;
    struct kv_snapshot *snapshot = NULL;
    struct catalog_warehouse warehouse;
    struct object_store *store;
    struct str folder;
    struct diag diag = {0};
    status result = node_read(call->api->node, &diag, &snapshot);
    if (is_ok(result))
        result = catalog_warehouse_get(&snapshot->reader, arena, call->request.warehouse,
                                       call->api->options, &diag, &warehouse);
    if (is_ok(result))
        result = stores_get(call->api->stores, &warehouse, &diag, &store);
    if (is_ok(result))
        result = catalog_location_check(arena, &warehouse, call->response.metadata_folder,
                                        "metadata folder", &diag, &folder);
    if (is_ok(result))
        result = store->ops->prepare(store, folder, &diag);
    kv_snapshot_close(snapshot);
    if (!is_ok(result))
        LOG(call->api->log, WARN, "table.folder.failed",
            "the folder of a new table could not be created; engines may fail to write to it",
            TEXT("folder", call->response.metadata_folder),
            CSTR("why", diag_message(&diag, result.code)));
}
