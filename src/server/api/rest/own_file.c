/* SPDX-License-Identifier: Apache-2.0 */
/*
 * own_file.c - keeps the server from reading the files of one table for the writers of another.
 *
 * A commit may name any manifest list, and the server reads it with the keys of the warehouse.
 */
#include "server/api/rest/call.h"

status call__check_own_file(const struct api_call *call, const struct catalog_warehouse *warehouse,
                            uint64_t table, struct str file, struct arena *arena, struct diag *diag)
{
    struct kv_snapshot *snapshot = NULL;
    bool is_foreign = false;
    if (call->request.user.size == 0) /* access control is off */
        return OK;
    TRY(node_read(call->api->node, diag, &snapshot));
    struct catalog_context context = {.view = &snapshot->reader, .arena = arena, .diag = diag};
    status result = catalog_file_is_foreign(&context, warehouse, table, 0, file, &is_foreign);
    kv_snapshot_close(snapshot);
    if (is_ok(result) && is_foreign)
        return FAIL(diag, DENIED,
                    "a manifest of this table is outside the folders that belong to it alone");
    return result;
}
