/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_left_files.c - lists the tables that were dropped without a purge, and purges one.
 */
#include "base/timefmt.h"
#include "server/api/manage/manage_internal.h"
#include "server/api/rest/call.h"
#include "server/background/stores.h"
#include "state/catalog/ident.h"
#include "state/catalog/removal/left_files.h"

enum { PAGE_MAX = 1000 };

static void write_time(struct json_writer *w, const char *key, uint64_t ms)
{
    char text[TIMEFMT_SIZE];
    timefmt_iso_ms(ms, text);
    jw_put_cstr(w, key, text);
}

static void write_left(struct json_writer *w, const struct left_files *left)
{
    jw_object(w);
    jw_put_str(w, "table-uuid", left->uuid);
    catalog_ident_write(w, &left->ident, "name");
    jw_put_str(w, "location", left->location);
    jw_put_u64(w, "bytes", left->bytes);
    write_time(w, "deleted-at", left->dropped_ms);
    if (left->expires_ms != 0)
        write_time(w, "expiration-date", left->expires_ms);
    jw_end(w);
}

status manage__left_files(struct manage_call *call)
{
    struct catalog_context context = {
        .view = &call->snapshot->reader, .arena = call->exchange->arena, .diag = &call->diag};
    size_t max = call->page_size == 0 ? PAGE_MAX : (size_t)u64_min(call->page_size, PAGE_MAX);
    struct catalog_warehouse warehouse;
    struct str after = STR("");
    struct json_writer w;
    struct buf all;
    buf_init(&all, context.arena, SIZE_MAX);
    TRY(manage__warehouse(call, context.view, context.arena, &warehouse));
    TRY(left_files_list(&context, &warehouse, call->page_token, max, &all, &after));
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_array(&w, "tables");
    for (size_t i = 0; i < BUF_COUNT(all, struct left_files); i++)
        write_left(&w, &BUF_ITEMS(all, struct left_files)[i]);
    jw_end(&w);
    jw_key(&w, "next-page-token");
    if (after.size > 0)
        jw_str(&w, after);
    else
        jw_null(&w);
    jw_end(&w);
    return OK;
}

/* --- the purge --- */

struct late_purge {
    struct catalog_warehouse warehouse;
    struct left_files left;
    struct str metadata_file; /* empty: it is not needed, or somebody has deleted it */
};

static status read_metadata(struct manage_call *call)
{
    struct late_purge *purge = call->flow;
    struct object_store *store = NULL;
    TRY(stores_get(call->api->stores, &purge->warehouse, &call->diag, &store));
    status read = call_read_metadata(store, &purge->warehouse, purge->left.metadata_location,
                                     call->exchange->arena, &call->diag, &purge->metadata_file);
    if (read.code != STATUS_NOT_FOUND)
        return read;
    diag_reset(&call->diag);
    return OK;
}

status manage__left_files_prepare(struct manage_call *call)
{
    struct catalog_context context = {
        .view = &call->snapshot->reader, .arena = call->exchange->arena, .diag = &call->diag};
    struct late_purge *purge = NULL;
    struct str uuid;
    TRY(json_need_str(call->body, "table-uuid", "the request", context.diag, &uuid));
    TRY(ALLOCATE(context.arena, purge, 1, context.diag));
    TRY(manage__warehouse(call, context.view, context.arena, &purge->warehouse));
    TRY(left_files_get(&context, purge->warehouse.id, uuid, &purge->left));
    call->flow = purge;
    call->fetch = purge->left.expires_ms == 0 ? read_metadata : NULL;
    return OK;
}

status manage__left_files_purge(struct manage_call *call, struct catalog_context *context)
{
    const struct late_purge *purge = call->flow;
    struct catalog_warehouse warehouse;
    if (call->is_unprepared)
        return FAIL(context->diag, COMMIT_FAILED, "Your privileges have just changed; try again");
    context->view = kv_batch_reader(context->batch);
    call->access->effect = STR("delete-files");
    TRY(manage__warehouse(call, context->view, context->arena, &warehouse));
    return left_files_purge(context, &warehouse, &purge->left, purge->metadata_file);
}
