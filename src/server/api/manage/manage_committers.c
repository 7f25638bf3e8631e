/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_committers.c - who has committed a table's snapshots. Iceberg's metadata has only what a
 * writer says about itself.
 */
#include "server/api/manage/manage_internal.h"
#include "state/catalog/lookup.h"
#include "state/catalog/table/lineage.h"

enum { SNAPSHOTS_MAX = 1000 };

status manage__committers(struct manage_call *call)
{
    struct catalog_context context = {.view = &call->snapshot->reader,
                                      .arena = call->exchange->arena,
                                      .options = call->api->options,
                                      .diag = &call->diag};
    uint64_t ids[CATALOG_NAMESPACE_LEVELS_MAX + 1];
    const struct json *wanted, *item;
    struct catalog_warehouse warehouse;
    struct json_writer w;
    size_t count = 0;

    TRY(manage__warehouse(call, context.view, context.arena, &warehouse));
    TRY(catalog_lookup(&context, warehouse.id, CATALOG_OBJECT_TABLE, &call->ident, ids, &count));
    if (count <= call->ident.level_count)
        return catalog_missing(&context, CATALOG_OBJECT_TABLE, &call->ident);
    TRY(json_need_array(call->body, "snapshot-ids", "the request", &call->diag, &wanted));
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_array(&w, "committers");
    for (struct json_iter iter = json_iter(wanted); json_next(&iter, NULL, &item);) {
        struct catalog_committers who;
        int64_t id = 0;
        if (!json_as_i64(item, &id) || json_size(wanted) > SNAPSHOTS_MAX)
            return FAIL(&call->diag, INVALID, "\"snapshot-ids\" is an array of at most %d integers",
                        SNAPSHOTS_MAX);
        TRY(catalog_committers_get(&context, warehouse.id, ids[count - 1], id, &who));
        jw_object(&w);
        jw_put_i64(&w, "snapshot-id", id);
        jw_put_nonempty(&w, "user", who.user);
        jw_put_nonempty(&w, "restored-by", who.restored_by);
        jw_put_nonempty(&w, "client", who.client);
        jw_end(&w);
    }
    jw_end(&w);
    jw_end(&w);
    return OK;
}
