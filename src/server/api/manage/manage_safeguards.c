/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_safeguards.c - what protects a warehouse's files from its clients, for `tarn doctor`. Only
 * a node has the warehouse's stored profile and its secret. Pool thread.
 */
#include "io/object_store/safeguards.h"
#include "server/api/manage/manage_internal.h"
#include "server/background/stores.h"

static void write_safeguard(struct json_writer *w, const char *name, struct safeguard safeguard)
{
    jw_put_object(w, name);
    jw_put_cstr(w, "status", safeguard_status_name(safeguard.status_of));
    jw_put_str(w, "detail", safeguard.detail);
    jw_put_nonempty(w, "fix", safeguard.fix);
    jw_end(w);
}

status manage__safeguards(struct manage_call *call)
{
    struct arena *arena = call->exchange->arena;
    struct catalog_warehouse warehouse;
    struct storage_profile profile;
    struct json_writer w;
    TRY(manage__warehouse(call, &call->snapshot->reader, arena, &warehouse));
    TRY(stores_profile(call->api->stores, &warehouse, arena, &call->diag, &profile));
    struct safeguard versions = safeguard_of_versions(warehouse.location, &profile, arena);
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    write_safeguard(&w, "bypass", safeguard_against_bypass(&profile, warehouse.engines_delete));
    write_safeguard(&w, "versions", versions);
    jw_end(&w);
    return OK;
}
