/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_erasures.c - plans, starts and cancels erasures, and gives a worker the filter.
 * manage_erasure_report.c has the routes that only read.
 */
#include "server/api/manage/manage_erasure_scope.h"
#include "server/api/manage/manage_internal.h"
#include "state/catalog/ident.h"
#include "state/catalog/removal/holdings.h"
#include "state/catalog/rows.h"
#include "state/catalog/standby/standby_objects.h"
#include "state/command/erasure_steps.h"
#include "state/kv/cluster_version.h"
#include "table/scan/where.h"

#include <inttypes.h>

#define SEALED_AS "the filter of an erasure"
enum { NAMES_MAX = 1000 };

/* --- a plan --- */

static status read_names(struct manage_call *call, struct erasure_scope *scope)
{
    struct arena *arena = call->exchange->arena;
    const struct json *names = NULL;
    const struct json *each = NULL;
    struct catalog_ident *all = NULL;
    TRY(json_need_array(call->body, "names", "an erasure", &call->diag, &names));
    if (json_size(names) == 0 || json_size(names) > NAMES_MAX)
        return FAIL(&call->diag, ILLEGAL_ARGUMENT, "An erasure names 1 to %d tables or namespaces",
                    NAMES_MAX);
    TRY(ALLOCATE(arena, all, json_size(names), &call->diag));
    scope->names = all;
    for (struct json_iter iter = json_iter(names); json_next(&iter, NULL, &each); all++) {
        TRY(json_get(each, "table") != NULL
                ? catalog_ident_read(each, "table", "a name", arena, &call->diag, all)
                : catalog_levels_read(json_get(each, "namespace"), "a namespace", arena,
                                      &call->diag, all));
        scope->name_count++;
    }
    return OK;
}

static status need_names(struct manage_call *call, const struct erasure_scope *scope)
{
    for (size_t i = 0; i < scope->name_count; i++) {
        const struct catalog_ident *name = &scope->names[i];
        TRY(manage__need(call, name->name.size > 0 ? ACCESS_TABLE : ACCESS_NAMESPACE, name,
                         PRIVILEGE_OWN));
    }
    return OK;
}

/* A name that does not exist is a typing error, and must not pass as a table without the rows. */
static status find_names(struct catalog_context *context, const struct erasure_scope *scope)
{
    for (size_t i = 0; i < scope->name_count; i++) {
        struct catalog_table_place place;
        uint64_t id = 0;
        TRY(scope->names[i].name.size > 0
                ? catalog_table_place(context, scope->warehouse.name, &scope->names[i], &place)
                : catalog__namespace_find(context, scope->warehouse.id, &scope->names[i], &id));
    }
    return OK;
}

static status find_tables(struct manage_call *call)
{
    struct erasure_scope *scope = call->flow;
    struct kv_snapshot *snapshot = NULL;
    call->fetch = NULL;
    TRY(node_read(call->api->node, &call->diag, &snapshot));
    struct catalog_context context = {.view = &snapshot->reader,
                                      .arena = call->exchange->arena,
                                      .stamp = snapshot->meta.stamp,
                                      .options = call->api->options,
                                      .diag = &call->diag};
    status result = find_names(&context, scope);
    if (is_ok(result))
        result = erasure_scope_find(&context, scope);
    kv_snapshot_close(snapshot);
    return result;
}

status manage__erasure_prepare(struct manage_call *call)
{
    struct arena *arena = call->exchange->arena;
    struct erasure_scope *scope = NULL;
    struct str where;
    TRY(ALLOCATE(arena, scope, 1, &call->diag));
    call->flow = scope;
    TRY(read_names(call, scope));
    /* The change repeats the check, so that its refusal gets an audit record. */
    if (!is_ok(need_names(call, scope))) {
        diag_reset(&call->diag);
        return OK;
    }
    TRY(manage__warehouse(call, &call->snapshot->reader, arena, &scope->warehouse));
    TRY(standby_need_writable(&scope->warehouse, &call->diag));
    TRY(json_need_str(call->body, "where", "an erasure", &call->diag, &where));
    if (where.size > ERASURE_FILTER_BYTES_MAX)
        return FAIL(&call->diag, ILLEGAL_ARGUMENT, "The filter of an erasure has at most %d bytes",
                    ERASURE_FILTER_BYTES_MAX);
    TRY(scan_where_parse(arena, where, &call->diag, &scope->filter));
    if (call->api->keys->count == 0)
        return FAIL(&call->diag, ILLEGAL_ARGUMENT,
                    "An erasure stores its filter encrypted, and this cluster has no key. Start "
                    "every node with the same --secrets-key-file");
    call->fetch = find_tables;
    return seal_text(call->api->keys, call->api->env, arena, STR(SEALED_AS), where, &call->diag,
                     &call->sealed);
}

/* The owner of a dropped table is judged by the grants above it. */
static status may_erase(struct manage_call *call, struct catalog_context *context,
                        const struct erasure_item *item, bool *out)
{
    struct catalog_warehouse warehouse;
    struct catalog_ident ident;
    struct access_object object;
    struct access_held held;
    *out = true;
    if (!call->access->is_enforced)
        return OK;
    TRY(catalog_warehouse_by_id(context, item->place.warehouse, &warehouse));
    TRY(erasure_item_name(context, item, &ident));
    const struct access_object above = access_warehouse_of(&warehouse);
    if (item->is_dropped)
        ident.name = STR("");
    TRY(access_find(call->access, &above, item->is_dropped ? ACCESS_NAMESPACE : ACCESS_TABLE,
                    &ident, &object));
    TRY(access_held(call->access, &object, &held));
    *out = (held.privileges & PRIVILEGE_OWN) != 0;
    return OK;
}

static status write_texts(struct catalog_context *context, const struct buf *texts, struct str last,
                          struct str *out)
{
    struct buf json = rows__buf(context);
    struct json_writer w;
    json_writer_init(&w, &json);
    jw_array(&w);
    for (size_t i = 0; i < BUF_COUNT(*texts, struct str); i++)
        jw_str(&w, BUF_ITEMS(*texts, struct str)[i]);
    if (last.size > 0)
        jw_str(&w, last);
    jw_end(&w);
    *out = buf_view(&json);
    return buf_finish(&json, "an erasure", context->diag);
}

static status keep_owned(struct manage_call *call, struct catalog_context *context,
                         const struct erasure_scope *scope, struct buf *out, struct str *out_note)
{
    const size_t count = BUF_COUNT(scope->items, struct erasure_item);
    for (size_t i = 0; i < count; i++) {
        const struct erasure_item *item = &BUF_ITEMS(scope->items, struct erasure_item)[i];
        bool may = false;
        TRY(may_erase(call, context, item, &may));
        if (may)
            buf_append(out, item, sizeof(*item));
    }
    TRY(buf_finish(out, "the tables of an erasure", context->diag));
    const size_t others = count - BUF_COUNT(*out, struct erasure_item);
    if (others == count)
        return FAIL(context->diag, DENIED, "You own none of the tables that have these columns");
    *out_note = STR("");
    return others == 0
               ? OK
               : TEXT_PRINTF(context->arena, *out_note, context->diag,
                             "Tables that may have the rows are left out, because you do not own "
                             "them: %zu in all. Ask an administrator to run the same command.",
                             others);
}

static status answer_with(struct manage_call *call, const struct erasure *erasure)
{
    struct json_writer w;
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    manage__write_erasure(erasure, &w);
    jw_end(&w);
    return TEXT_PRINTF(call->access->catalog.arena, call->access->detail, &call->diag,
                       "erasure %" PRIu64, erasure->id);
}

status manage__erasure_plan(struct manage_call *call, struct catalog_context *context)
{
    const struct erasure_scope *scope = call->flow;
    struct buf items = rows__buf(context);
    struct str last_note = STR("");
    bool is_known = false;
    context->view = kv_batch_reader(context->batch);
    if (scope != NULL)
        TRY(need_names(call, scope));
    if (scope == NULL || scope->items.size == 0)
        return FAIL(context->diag, UNAVAILABLE, "Your privileges have just changed. Try again");
    TRY(cluster_version_reached(context->view, CLUSTER_VERSION_0_5_1, context->diag, &is_known));
    if (!is_known)
        return FAIL(context->diag, UNSUPPORTED,
                    "Erasures need release 0.5.1 on every node. Finish the upgrade first");
    struct erasure erasure = {
        .warehouse = scope->warehouse.id, .by = context->caller, .filter = call->sealed};
    TRY(keep_owned(call, context, scope, &items, &last_note));
    TRY(write_texts(context, &scope->notes, last_note, &erasure.notes));
    TRY(write_texts(context, &scope->columns, STR(""), &erasure.columns));
    TRY(erasure_plan(context, &erasure, BUF_ITEMS(items, struct erasure_item),
                     BUF_COUNT(items, struct erasure_item)));
    call->http = 201;
    return answer_with(call, &erasure);
}

/* --- starting and cancelling --- */

static status find_open(struct manage_call *call, struct catalog_context *context,
                        struct erasure *out)
{
    TRY(manage__find_erasure(call, context, out));
    if (out->is_foreign)
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "This erasure was begun in another cluster, and only that one can change it");
    if (out->state > ERASURE_RUNNING)
        return FAIL(context->diag, COMMIT_FAILED, "The erasure is already %s",
                    erasure_state_name(out->state));
    return OK;
}

static status check_start(struct manage_call *call, struct catalog_context *context,
                          const struct erasure *erasure)
{
    struct buf items = rows__buf(context);
    struct buf warnings = rows__buf(context);
    TRY(erasure_items(context, erasure->id, &items));
    for (size_t i = 0; i < BUF_COUNT(items, struct erasure_item); i++) {
        const struct erasure_item *item = &BUF_ITEMS(items, struct erasure_item)[i];
        bool may = true;
        if (erasure_item_is_open(item))
            TRY(may_erase(call, context, item, &may));
        if (!may)
            return FAIL(context->diag, DENIED,
                        "You need the privilege own on every table of the erasure");
    }
    if (erasure->state != ERASURE_PLAN || json_bool_or(call->body, "force", false))
        return OK;
    TRY(manage__erasure_warnings(context, &items, &warnings));
    if (warnings.size == 0)
        return OK;
    return FAIL(context->diag, ILLEGAL_ARGUMENT,
                "%.*s Nothing was changed. Check the filter, or add --force (in the API: force)",
                STR_ARG(BUF_ITEMS(warnings, struct str)[0]));
}

status manage__erasure_start(struct manage_call *call, struct catalog_context *context)
{
    const struct json *within = json_get(call->body, "within-seconds");
    uint64_t seconds = ERASURE_WITHIN_DEFAULT_MS / 1000;
    struct erasure erasure;
    context->view = kv_batch_reader(context->batch);
    TRY(find_open(call, context, &erasure));
    if (within != NULL &&
        (!json_as_u64(within, &seconds) || seconds > ERASURE_WITHIN_MS_MAX / 1000))
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "The deadline of an erasure is a number of seconds, and at most 90 days");
    TRY(check_start(call, context, &erasure));
    TRY(erasure_start(context, &erasure, seconds * 1000));
    call->access->effect = STR("remove-rows");
    return answer_with(call, &erasure);
}

static struct catalog_context catalog_of(const struct manage_call *call,
                                         const struct jobs_context *jobs)
{
    return (struct catalog_context){.batch = jobs->batch,
                                    .view = jobs->view,
                                    .arena = jobs->arena,
                                    .stamp = jobs->stamp,
                                    .options = call->api->options,
                                    .diag = jobs->diag};
}

status manage__erasure_cancel(struct manage_call *call, struct jobs_context *context)
{
    struct catalog_context catalog = catalog_of(call, context);
    struct erasure erasure;
    TRY(find_open(call, &catalog, &erasure));
    TRY(erasure_cancel(&catalog, context, &erasure));
    return answer_with(call, &erasure);
}

/* --- for a worker --- */

static status write_folders(struct catalog_context *context, const struct erasure_item *item,
                            struct json_writer *w)
{
    struct buf folders = rows__buf(context);
    struct buf shared = rows__buf(context);
    struct catalog_warehouse warehouse;
    bool is_alone = false;
    bool has_shared = false;
    TRY(catalog_warehouse_by_id(context, item->place.warehouse, &warehouse));
    TRY(catalog_own_folders(context, &warehouse, item->place.table, &folders, &shared, &is_alone));
    jw_put_bool(w, "is-alone", is_alone);
    jw_put_array(w, "folders");
    for (size_t i = 0; i < BUF_COUNT(folders, struct str); i++)
        jw_str(w, BUF_ITEMS(folders, struct str)[i]);
    jw_end(w);
    jw_put_array(w, "guest-folders");
    for (size_t i = 0; i < BUF_COUNT(shared, struct str); i++) {
        const struct str folder = BUF_ITEMS(shared, struct str)[i];
        struct str inside;
        bool is_foreign = true;
        TRY(TEXT_PRINTF(context->arena, inside, context->diag, "%.*s/file", STR_ARG(folder)));
        TRY(catalog_file_is_foreign(context, &warehouse, item->place.table, 0, inside,
                                    &is_foreign));
        if (!is_foreign)
            jw_str(w, folder);
        has_shared |= is_foreign;
    }
    jw_end(w);
    jw_put_bool(w, "shares-folders", has_shared || !is_alone);
    return OK;
}

status manage__task_erasure(struct manage_call *call, struct jobs_context *context)
{
    struct catalog_context catalog = catalog_of(call, context);
    struct catalog_holding table;
    struct erasure erasure;
    struct erasure_item item;
    struct jobs_task task;
    struct json_writer w;
    struct str where;
    struct str ranges;
    uint64_t id = 0;
    if (!str_to_u64(call->ident.name, &id))
        return FAIL(context->diag, NOT_FOUND, "A task is named by its number");
    TRY(jobs_get_own_task(context, id, &task));
    TRY(jobs_check(context, id, json_u64_or(call->body, "fence", 0)));
    TRY(erasure_of_task(&catalog, &task, &erasure, &item));
    TRY(catalog_holding_get(&catalog, item.place.warehouse, item.place.table, &table));
    if (item.is_blind || table.standing != CATALOG_NAMED)
        return FAIL(context->diag, NO_SUCH_TABLE, "The table was dropped meanwhile");
    TRY(seal_open(call->api->keys, context->arena, STR(SEALED_AS), erasure.filter, context->diag,
                  &where));
    TRY(erasure_ranges_of(&catalog, &item, &ranges));
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_str(&w, "where", where);
    jw_put_raw(&w, "fields", item.fields);
    jw_put_str(&w, "table-uuid", item.uuid);
    jw_put_str(&w, "ranges", ranges);
    jw_put_bool(&w, "removes", item.step == ERASURE_ERASE);
    jw_put_bool(&w, "has-messages", item.role == ERASURE_OF_REJECTED);
    jw_put_bool(&w, "has-delta-log", table.has_delta_log);
    jw_put_u64(&w, "since-ms",
               item.step == ERASURE_CHECK ? item.since_ms : (uint64_t)catalog_now_ms(&catalog));
    TRY(write_folders(&catalog, &item, &w));
    jw_end(&w);
    return OK;
}
