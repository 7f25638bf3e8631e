/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_copy.c - the routes of a worker that copies a table.
 *
 * A copy gets its files before it exists as a table, so no table's grants can say who may write
 * them. These routes need `maintain` on the whole warehouse instead. Such a worker could already
 * change any file of the warehouse's tables.
 */
#include "base/base64.h"
#include "io/offload/message.h"
#include "server/api/manage/manage_internal.h"
#include "server/api/rest/vend.h"
#include "state/catalog/copy/copy.h"
#include "state/catalog/hive/hive.h"
#include "state/catalog/ident.h"
#include "state/command/copy.h"

static const char what[] = "the target of a copy";

struct target {
    struct catalog_warehouse warehouse;
    struct catalog_ident ident;
    struct catalog_copy_target found;
};

static status find_target(struct manage_call *call, struct catalog_context *context,
                          struct target *out)
{
    struct str uuid;
    TRY(manage__warehouse(call, context->view, context->arena, &out->warehouse));
    TRY(catalog_ident_read(call->body, "table", what, context->arena, &call->diag, &out->ident));
    TRY(json_need_str(call->body, "source-uuid", what, &call->diag, &uuid));
    context->guard.is_on = call->access->is_initialized;
    TRY(catalog_copy_find_target(context, &out->warehouse, &out->ident, uuid,
                                 json_text(call->body, "location"), &out->found));
    /* A forbid may keep one table from a maintainer of its warehouse. */
    return out->found.id == 0 ? OK
                              : manage__need(call, ACCESS_TABLE, &out->ident, PRIVILEGE_MAINTAIN);
}

status manage__copy_reserve(struct manage_call *call, struct catalog_context *context)
{
    struct target target;
    return find_target(call, context, &target);
}

/* --- keys --- */

static bool shares_keys(const struct storage_profile *a, const struct storage_profile *b)
{
    return a->kind == STORAGE_S3 && b->kind == STORAGE_S3 &&
           a->credentials == STORAGE_CREDENTIALS_STS && b->credentials == a->credentials &&
           str_eq(a->endpoint, b->endpoint) && str_eq(a->access_key_id, b->access_key_id) &&
           str_eq(a->identity, b->identity) && str_eq(a->role_arn, b->role_arn);
}

/* The storage can copy by itself only with keys that may also read the source. */
static status find_source(struct manage_call *call, struct catalog_context *context,
                          const struct storage_profile *profile, struct str *out)
{
    const struct json *named = json_get(call->body, "source");
    struct access_object warehouse, table;
    struct catalog_copy_source source;
    struct storage_profile other;
    struct catalog_ident ident;
    struct access_held held = {PRIVILEGE_MAINTAIN};
    bool is_shared = false;
    struct buf tables;
    TRY(access_warehouse(call->access, json_text(named, "warehouse"), &warehouse));
    TRY(catalog_ident_read(named, "table", what, context->arena, &call->diag, &ident));
    TRY(catalog_copy_find_source(context, warehouse.warehouse, &ident, &source));
    TRY(access_find(call->access, &warehouse, ACCESS_TABLE, &ident, &table));
    if (call->access->is_enforced)
        TRY(access_held(call->access, &table, &held));
    TRY(stores_profile(call->api->stores, warehouse.warehouse, context->arena, &call->diag,
                       &other));
    TRY(catalog_location_check(context->arena, warehouse.warehouse, source.location, "",
                               &call->diag, &source.location));
    buf_init(&tables, context->arena, SIZE_MAX);
    TRY(catalog_location_is_shared(context, warehouse.warehouse, source.location, &tables,
                                   &is_shared));
    if (str_eq(source.uuid, json_text(call->body, "source-uuid")) && shares_keys(profile, &other) &&
        (held.privileges & PRIVILEGE_MAINTAIN) != 0 && !is_shared &&
        BUF_COUNT(tables, uint64_t) == 1)
        *out = source.location;
    return OK;
}

static status write_keys(struct manage_call *call, struct catalog_context *context,
                         const struct target *target, struct codec *out)
{
    const struct catalog_warehouse *warehouse = &target->warehouse;
    struct api *api = call->api;
    struct storage_profile profile;
    struct vend_credentials made;
    TRY(stores_profile(api->stores, warehouse, context->arena, &call->diag, &profile));
    if (profile.read_only)
        return FAIL(&call->diag, DENIED,
                    "The warehouse %.*s gives out only read-only credentials, so no worker can "
                    "write a copy there",
                    STR_ARG(warehouse->name));
    struct offload_keys keys = {profile};
    if (warehouse->storage == NULL) /* The operator chose its location, for any identity. */
        keys.profile.identity = STR("node");
    struct vend_wanted wanted = {&profile,
                                 warehouse->name,
                                 warehouse->id,
                                 warehouse->storage_version,
                                 target->found.location,
                                 ACCESS_WRITE,
                                 call->access->is_enforced,
                                 api->env->ops->wall_ns(api->env) / 1000000,
                                 .user = call->access->user};
    if (!is_ok(find_source(call, context, &profile, &wanted.source)))
        diag_reset(&call->diag); /* It may belong to another cluster. The worker streams then. */
    if (vend_can(&profile) && !warehouse->shares_locations) {
        TRY(vend_get(api->vend, &wanted, context->arena, &call->diag, &made));
        keys = (struct offload_keys){vend_as_client(&profile, &made), made.expires_ms};
        if (call->access->is_enforced)
            LOG(api->log, INFO, "copy.credentials", "a worker gets credentials for a copy",
                TEXT("user", call->access->user), TEXT("location", target->found.location));
    }
    offload_code_keys(out, &keys);
    return codec_finish(out, &call->diag);
}

status manage__copy_target(struct manage_call *call)
{
    struct arena *arena = call->exchange->arena;
    struct catalog_context context = {.view = &call->snapshot->reader,
                                      .arena = arena,
                                      .stamp = hlc_at_ms(node_log_time_ms(call->api->node)),
                                      .options = call->api->options,
                                      .diag = &call->diag};
    struct json_writer w;
    struct target target;
    struct buf bytes;
    TRY(find_target(call, &context, &target));
    buf_init(&bytes, arena, SIZE_MAX);
    struct codec codec = codec_writer(&bytes);
    TRY(write_keys(call, &context, &target, &codec));
    struct str keys = base64_encode(arena, buf_view(&bytes).data, bytes.size);
    if (keys.data == NULL)
        return NO_MEMORY(&call->diag);
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_bool(&w, "exists", target.found.id != 0);
    jw_put_str(&w, "root", target.warehouse.location);
    jw_put_str(&w, "location", target.found.location);
    jw_put_str(&w, "table-uuid", target.found.uuid);
    jw_put_u64(&w, "deletions", target.found.deletions);
    jw_put_str(&w, "keys", keys);
    jw_end(&w);
    return OK;
}

/* --- the steps of a task --- */

status manage__task_copy(struct manage_call *call, struct jobs_context *jobs)
{
    static const char *const steps[] = {[COPY_CHECK] = "check",
                                        [COPY_HOLD] = "hold",
                                        [COPY_RELEASE] = "release",
                                        [COPY_COMMIT] = "commit"};
    struct copy_request request = {.fence = json_u64_or(call->body, "fence", 0),
                                   .commit = json_get(call->body, "commit")};
    const struct json *result = json_get(call->body, "result");
    size_t step = 0;
    struct buf text;
    if (!str_to_u64(call->ident.name, &request.task))
        return FAIL(&call->diag, NOT_FOUND, "a task is named by its number");
    while (step < COUNTOF(steps) && !str_is(json_text(call->body, "step"), steps[step]))
        step++;
    if (step == COUNTOF(steps))
        return FAIL(&call->diag, INVALID, "\"step\" must be check, hold, release or commit");
    buf_init(&text, jobs->arena, SIZE_MAX);
    if (result != NULL)
        json_write(&text, result);
    TRY(buf_finish(&text, "the result of a task", &call->diag));
    request.step = (enum copy_step)step;
    request.result = buf_view(&text);
    return command_copy(&call->proposal.command, CONTAINER_OF(jobs, struct command_context, jobs),
                        &request);
}
