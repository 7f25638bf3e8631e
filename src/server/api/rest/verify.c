/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verify.c - checks that the metadata file of a loaded object exists.
 *
 * tarn answers loads from its own state. So if a file was deleted, nobody would notice until an
 * engine without a catalog needs it. With verify-metadata-files such a load is answered 404
 * NotFoundException, as by catalogs that read the file. With publish=async a version in the outbox
 * is accepted, since its file will be written. With publish=sync no client gets a version before
 * its file exists.
 */
#include "server/api/rest/call.h"

status call__verify(struct api_call *call)
{
    struct arena *arena = call->exchange->arena;
    struct kv_reader *view = &call->snapshot->reader;
    struct catalog_warehouse warehouse;
    struct object_store *store;
    struct str location;
    uint64_t size = 0;
    bool pending = false;
    TRY(catalog_warehouse_get(view, arena, call->request.warehouse, call->api->options, &call->diag,
                              &warehouse));
    if (warehouse.publish == PUBLISH_ASYNC)
        TRY(catalog_outbox_pending(view, arena, call->response.warehouse, call->response.object_id,
                                   &call->diag, &pending));
    if (pending)
        return OK;
    TRY(catalog_location_check(arena, &warehouse, call->response.metadata_location,
                               "metadata-location", &call->diag, &location));
    TRY(stores_get(call->api->stores, &warehouse, &call->diag, &store));
    if (is_ok(store->ops->size(store, location, NULL, &size)))
        return OK;
    /* The location is written as in the table, since clients compare it. */
    return FAIL(&call->diag, NOT_FOUND, "Failed to open input stream for file: %.*s",
                STR_ARG(call->response.metadata_location));
}
