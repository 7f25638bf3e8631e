/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unity_newest.c - keeps Delta's readers from an older version of a table (../published.h).
 */
#include "server/api/unity/unity_call.h"

status unity__find_newest(struct api_call *call)
{
    struct unity_call *self = unity_of(call);
    struct catalog_context context = unity__context(self);
    struct published_delta *newest = &self->newest;

    TRY(published_find_delta(&context, call->response.warehouse, call->response.object_id, newest));
    /* The readers of a shared table get its unwritten commits in the answer. */
    if (newest->file.size > 0 && !(newest->is_shared && newest->is_in_outbox))
        call->door_check = newest->is_in_outbox ? DOOR_AWAITS_PUBLISHER : DOOR_ASKS_STORE;
    return OK;
}

status unity__check_newest(struct api_call *call)
{
    struct arena *arena = call->exchange->arena;
    struct catalog_warehouse warehouse;

    TRY(catalog_warehouse_get(&call->snapshot->reader, arena, call->request.warehouse,
                              call->api->options, &call->diag, &warehouse));
    return published_check_delta(call->api, &warehouse, &call->request.ident,
                                 &unity_of(call)->newest, call->job.queued_ns, arena, &call->diag);
}
