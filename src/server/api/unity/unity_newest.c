/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unity_newest.c - keeps the readers of a published table from an older version.
 *
 * They list the table's log, and take its last file for the newest version. So that file must exist
 * before they get the table. The readers of a shared table get the newest version in the answer.
 */
#include "server/api/published.h"
#include "server/api/unity/unity_call.h"
#include "server/background/damage.h"
#include "table/delta/paths.h"

status unity__find_newest(struct api_call *call)
{
    struct unity_call *self = unity_of(call);
    struct catalog_context context = unity__context(self);
    struct catalog_delta_log log;

    TRY(catalog_delta_get(&context, call->response.warehouse, call->response.object_id, &log));
    if (log.mode != DELTA_BY_CATALOG && log.commit_count > 0) {
        const struct catalog_delta_commit *last = &log.commits[log.commit_count - 1];
        call->door_check = DOOR_AWAITS_PUBLISHER;
        self->newest = delta_log_file(last->table, last->version, ".json", context.arena);
    } else if (log.mode == DELTA_CLOSED && log.state.version >= 0) {
        call->door_check = DOOR_ASKS_STORE;
        while (str_ends(log.location, STR("/")))
            log.location.size--;
        self->newest = delta_log_file(log.location, log.state.version, ".json", context.arena);
    } else {
        return OK;
    }
    return self->newest.data == NULL ? delta_exhausted(&call->diag) : OK;
}

status unity__check_newest(struct api_call *call)
{
    static const char what[] = "The table's newest Delta version";
    struct arena *arena = call->exchange->arena;
    struct str file = unity_of(call)->newest;
    struct catalog_warehouse warehouse;
    struct object_store *store;
    uint64_t size = 0;

    TRY(catalog_warehouse_get(&call->snapshot->reader, arena, call->request.warehouse,
                              call->api->options, &call->diag, &warehouse));
    if (call->door_check == DOOR_AWAITS_PUBLISHER)
        return published_await(call->api, &warehouse, file, what, call->job.queued_ns, arena,
                               &call->diag);
    TRY(catalog_file_check(arena, &warehouse, file, what, &call->diag, &file));
    TRY(stores_get(call->api->stores, &warehouse, &call->diag, &store));
    /* Another failure says nothing about the file, and the client may still reach the store. */
    if (store->ops->size(store, file, NULL, &size).code != STATUS_NOT_FOUND)
        return OK;
    damage_report(call->api->log, warehouse.name, &call->request.ident,
                  STR("its Delta log lacks the newest commit\n" DAMAGE_NEW_DELTA_LOG));
    return FAIL(&call->diag, UNPROCESSABLE,
                "The Delta log lacks its newest commit %.*s; " DAMAGE_NEW_DELTA_LOG,
                STR_ARG(str_from_pos(file, file.size - strlen("00000000000000000000.json"))));
}
