/* SPDX-License-Identifier: Apache-2.0 */
/*
 * published.c - asks a warehouse's store for a file, with growing pauses, until the file exists.
 */
#include "server/api/published.h"

#include "io/net/http/http_client.h"

status published_await(struct api *api, const struct catalog_warehouse *warehouse,
                       struct str location, const char *what, uint64_t since_ns,
                       struct arena *arena, struct diag *diag)
{
    struct env *env = api->env;
    uint64_t end_ns = since_ns + PUBLISHER_WAIT_SECONDS * UINT64_C(1000000000);
    struct object_store *store;
    uint64_t size = 0;

    TRY(catalog_file_check(arena, warehouse, location, what, diag, &location));
    TRY(stores_get(api->stores, warehouse, diag, &store));
    for (uint32_t pause_ms = 1; !is_ok(store->ops->size(store, location, NULL, &size));
         pause_ms += pause_ms < 100 ? pause_ms : 0) {
        if (env->ops->monotonic_ns(env) > end_ns)
            return FAIL(diag, UNAVAILABLE,
                        "%s is not written yet. The warehouse's storage may be slow or failing. "
                        "Try again, and run tarn doctor if this lasts",
                        what);
        http_client_pause(pause_ms);
    }
    return OK;
}
