/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_erasure_report.c - lists erasures, and says of one what still has its rows, what was
 * checked, and what tarn cannot reach.
 */
#include "server/api/manage/manage_internal.h"
#include "state/catalog/erasure/erasure.h"
#include "state/catalog/history/points.h"
#include "state/catalog/ident.h"
#include "state/catalog/removal/holdings.h"
#include "state/catalog/rows.h"

#include <inttypes.h>

enum { PAGE = 1000, LARGE_PERCENT = 10, LARGE_ROWS = 100, NAMES_SHOWN = 100, ONE_BYTES = 1 << 30 };

static status sees_all(struct manage_call *call, const struct catalog_warehouse *warehouse,
                       bool *out)
{
    const struct access_object object = access_warehouse_of(warehouse);
    struct access_held held = {.privileges = PRIVILEGE_OWN};
    if (call->access->is_enforced)
        TRY(access_held(call->access, &object, &held));
    *out = (held.privileges & PRIVILEGE_OWN) != 0;
    return OK;
}

status manage__find_erasure(struct manage_call *call, struct catalog_context *context,
                            struct erasure *out)
{
    struct catalog_warehouse warehouse;
    uint64_t id = 0;
    bool is_owner = false;
    TRY(manage__warehouse(call, context->view, context->arena, &warehouse));
    TRY(sees_all(call, &warehouse, &is_owner));
    (void)str_to_u64(call->ident.name, &id);
    TRY(erasure_get(context, id, out));
    if (out->id != 0 && out->warehouse == warehouse.id &&
        (is_owner || str_eq(out->by, call->access->user)))
        return OK;
    return FAIL(context->diag, NOT_FOUND,
                "The warehouse has no erasure %.*s. `tarn erase status` lists its erasures",
                STR_ARG(str_cut(call->ident.name, 40)));
}

static void put_if_set(struct json_writer *w, const char *key, uint64_t value)
{
    if (value != 0)
        jw_put_u64(w, key, value);
}

void manage__write_erasure(const struct erasure *erasure, struct json_writer *w)
{
    jw_put_u64(w, "id", erasure->id);
    jw_put_cstr(w, "state", erasure_state_name(erasure->state));
    jw_put_bool(w, "is-foreign", erasure->is_foreign);
    jw_put_nonempty(w, "by", erasure->by);
    jw_put_raw(w, "columns", erasure->columns.size > 0 ? erasure->columns : STR("[]"));
    jw_put_u64(w, "open-tables", erasure->open_items);
    put_if_set(w, "started-ms", erasure->started_ms);
    put_if_set(w, "due-ms", erasure->due_ms);
    put_if_set(w, "deadline-ms", erasure->deadline_ms);
    put_if_set(w, "ended-ms", erasure->ended_ms);
}

static struct catalog_context context_of(struct manage_call *call)
{
    return (struct catalog_context){.view = &call->snapshot->reader,
                                    .arena = call->exchange->arena,
                                    .stamp = call->snapshot->meta.stamp,
                                    .options = call->api->options,
                                    .diag = &call->diag};
}

status manage__erasures(struct manage_call *call)
{
    struct catalog_context context = context_of(call);
    struct buf page = rows__buf(&context);
    struct catalog_warehouse warehouse;
    struct json_writer w;
    uint64_t after = 0;
    bool is_owner = false;
    TRY(manage__warehouse(call, context.view, context.arena, &warehouse));
    TRY(sees_all(call, &warehouse, &is_owner));
    if (call->page_token.size > 0 && !str_to_u64(call->page_token, &after))
        return FAIL(context.diag, INVALID, "The page token is not one of this list");
    TRY(erasure_list(&context, after, PAGE, &page));
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_array(&w, "erasures");
    for (size_t i = 0; i < BUF_COUNT(page, struct erasure); i++) {
        const struct erasure *erasure = &BUF_ITEMS(page, struct erasure)[i];
        after = erasure->id;
        if (erasure->warehouse != warehouse.id ||
            (!is_owner && !str_eq(erasure->by, call->access->user)))
            continue;
        jw_object(&w);
        manage__write_erasure(erasure, &w);
        jw_end(&w);
    }
    jw_end(&w);
    if (BUF_COUNT(page, struct erasure) == PAGE)
        jw_put_str(&w, "next-page-token", arena_printf(context.arena, "%" PRIu64, after));
    jw_end(&w);
    return OK;
}

/* --- sentences --- */

static status found_of(struct catalog_context *context, const struct erasure_item *item,
                       const struct json **out)
{
    *out = NULL;
    return item->found.size == 0 ? OK : rows__parse(context, item->found, out);
}

static status add_sentence(struct catalog_context *context, const struct erasure_item *item,
                           struct str rest, struct buf *out)
{
    struct catalog_ident ident;
    struct str text;
    TRY(erasure_item_name(context, item, &ident));
    TRY(catalog__dotted(context, &ident, &text));
    TRY(TEXT_PRINTF(context->arena, text, context->diag, "%.*s %.*s.", STR_ARG(text),
                    STR_ARG(rest)));
    buf_append(out, &text, sizeof(text));
    return buf_finish(out, "the report of an erasure", context->diag);
}

status manage__erasure_warnings(struct catalog_context *context, const struct buf *items,
                                struct buf *out)
{
    const struct str nothing = STR("The filter matches no stored row.");
    bool has_any = false;
    for (size_t i = 0; i < BUF_COUNT(*items, struct erasure_item); i++) {
        const struct erasure_item *item = &BUF_ITEMS(*items, struct erasure_item)[i];
        const struct json *found = NULL;
        TRY(found_of(context, item, &found));
        const uint64_t rows = json_u64_or(found, "rows", 0);
        const uint64_t all = u64_max(json_u64_or(found, "table-rows", 0), rows);
        has_any |= item->step == ERASURE_SURVEY || item->ranges.size > 0 ||
                   json_u64_or(found, "stray-files", 0) > 0;
        if (found == NULL && item->problem.size > 0)
            TRY(add_sentence(
                context, item,
                arena_printf(context->arena, "could not be searched: %.*s", STR_ARG(item->problem)),
                out));
        if (json_text(found, "refusal").size > 0)
            TRY(add_sentence(context, item,
                             arena_printf(context->arena, "cannot be rewritten: %.*s",
                                          STR_ARG(json_text(found, "refusal"))),
                             out));
        /* A rejected table is small, and may well have the messages of only one person. */
        const bool is_large = rows * 100 > all * LARGE_PERCENT && rows > LARGE_ROWS;
        if (item->role != ERASURE_OF_REJECTED && (is_large || (rows > 1 && rows == all)))
            TRY(add_sentence(context, item,
                             arena_printf(context->arena,
                                          "would lose %" PRIu64 " of its %" PRIu64
                                          " rows, which is %" PRIu64 "%%",
                                          rows, all, rows * 100 / all),
                             out));
    }
    if (!has_any && out->size == 0)
        buf_append(out, &nothing, sizeof(nothing));
    return buf_finish(out, "the report of an erasure", context->diag);
}

static status add_limits(struct catalog_context *context, const struct erasure_item *item,
                         struct buf *out)
{
    const struct json *found = NULL;
    TRY(found_of(context, item, &found));
    for (size_t i = 0; i < ERASURE_LIMIT_COUNT; i++)
        if (erasure_limit_applies(item, found, i))
            TRY(add_sentence(context, item, str_from(erasure_limit_text(i)), out));
    if (item->role != ERASURE_OF_REJECTED)
        return OK;
    return add_sentence(context, item,
                        STR("has messages of a pipeline. They stay in its topics until their "
                            "retention ends, and a rewind would bring the rows back"),
                        out);
}

static void write_sentences(const struct buf *sentences, struct json_writer *w)
{
    for (size_t i = 0; i < BUF_COUNT(*sentences, struct str); i++)
        jw_str(w, BUF_ITEMS(*sentences, struct str)[i]);
}

static status write_unreached(struct catalog_context *context, const struct erasure *erasure,
                              const struct buf *items, struct json_writer *w)
{
    static const char *const always[] = {
        "Old versions of objects, if the bucket keeps versions or is replicated.",
        ("Tables and files that an engine has derived from these tables, and the topics and "
         "databases that feed them."),
        "A standby, until it has followed. Run `tarn erase status` there."};
    struct buf limits = rows__buf(context);
    const struct json *notes = NULL;
    const struct json *each = NULL;
    for (size_t i = 0; i < BUF_COUNT(*items, struct erasure_item); i++)
        TRY(add_limits(context, &BUF_ITEMS(*items, struct erasure_item)[i], &limits));
    if (erasure->notes.size > 0)
        TRY(rows__parse(context, erasure->notes, &notes));
    jw_put_u64(w, "exceptions", json_size(notes) + BUF_COUNT(limits, struct str));
    jw_put_array(w, "not-reached");
    for (struct json_iter iter = json_iter(notes); json_next(&iter, NULL, &each);)
        jw_value(w, each);
    write_sentences(&limits, w);
    for (size_t i = 0; i < COUNTOF(always); i++)
        jw_cstr(w, always[i]);
    jw_end(w);
    return OK;
}

/* --- one table --- */

static void write_refs(const char *key, const struct buf *refs, struct json_writer *w)
{
    jw_put_array(w, key);
    for (size_t i = 0; i < u64_min(BUF_COUNT(*refs, struct catalog_expired_ref), NAMES_SHOWN); i++)
        jw_str(w, BUF_ITEMS(*refs, struct catalog_expired_ref)[i].name);
    jw_end(w);
}

/* `item` gets the table's present standing. */
static status write_holders(struct catalog_context *context,
                            const struct catalog_warehouse *warehouse, struct erasure_item *item,
                            struct json_writer *w)
{
    struct erasure_holders holders;
    struct catalog_holding table;
    struct catalog_ident ident;
    uint64_t namespace_id = 0;
    bool found = false;
    TRY(catalog_holding_get(context, warehouse->id, item->place.table, &table));
    item->is_dropped = table.standing != CATALOG_NAMED;
    if (table.standing != CATALOG_NAMED && table.standing != CATALOG_DROPPED)
        return OK;
    TRY(erasure_item_name(context, item, &ident));
    if (!item->is_dropped)
        TRY(catalog_table_name(context, warehouse, table.id, &ident, &namespace_id, &found));
    TRY(erasure_holders_find(context, item, namespace_id, &holders));
    jw_put_object(w, "held-by");
    jw_put_u64(w, "snapshots", BUF_COUNT(holders.snapshots, int64_t));
    write_refs("branches", &holders.branches, w);
    write_refs("tags", &holders.tags, w);
    jw_put_array(w, "points");
    for (size_t i = 0; i < BUF_COUNT(holders.points, const struct point *); i++)
        jw_str(w, BUF_ITEMS(holders.points, const struct point *)[i]->name);
    jw_end(w);
    jw_put_bool(w, "delta-log", table.has_delta_log && item->step <= ERASURE_CUT);
    jw_end(w);
    return OK;
}

static status write_progress(struct catalog_context *context, uint64_t id, struct json_writer *w)
{
    struct jobs_context jobs = {
        .view = context->view, .arena = context->arena, .diag = context->diag};
    struct jobs_task task;
    if (!is_ok(jobs_get_task(&jobs, id, &task))) {
        diag_reset(context->diag);
        return OK;
    }
    jw_put_u64(w, "task", id);
    jw_put_cstr(w, "task-state", jobs_state_name(task.state));
    if (task.progress.size > 0)
        jw_put_raw(w, "progress", task.progress);
    return OK;
}

static status write_item(struct catalog_context *context, struct erasure_item *item,
                         struct json_writer *w)
{
    static const char *const internal[] = {
        "ranges", "strays", "through", "erased-rows", "rewritten-files", "rewritten-bytes", NULL};
    struct catalog_warehouse warehouse = {.name = STR("")};
    const struct json *json = NULL;
    const status known = catalog_warehouse_by_id(context, item->place.warehouse, &warehouse);
    if (known.code != STATUS_NO_SUCH_WAREHOUSE)
        TRY(known);
    diag_reset(context->diag);
    TRY(rows__parse(context, item->name, &json));
    jw_object(w);
    jw_put_str(w, "warehouse", warehouse.name);
    (void)jw_members(w, json, internal);
    jw_put_cstr(w, "role", erasure_role_name(item->role));
    jw_put_cstr(w, "step", erasure_step_name(item->step));
    if (is_ok(known) && erasure_item_is_open(item))
        TRY(write_holders(context, &warehouse, item, w));
    jw_put_bool(w, "is-dropped", item->is_dropped);
    jw_put_bool(w, "is-scanned", !item->is_blind && !item->is_dropped);
    jw_put_nonempty(w, "problem", item->problem);
    jw_put_u64(w, "tries", item->tries);
    jw_put_u64(w, "erased-rows", item->erased_rows);
    jw_put_u64(w, "rewritten-files", item->rewritten_files);
    jw_put_u64(w, "rewritten-bytes", item->rewritten_bytes);
    put_if_set(w, "ended-ms", item->ended_ms);
    if (item->task != 0)
        TRY(write_progress(context, item->task, w));
    TRY(found_of(context, item, &json));
    if (json != NULL) {
        jw_put_object(w, "found");
        (void)jw_members(w, json, internal);
        jw_end(w);
    }
    jw_end(w);
    return OK;
}

static status write_items(const struct catalog_context *context, const struct buf *items,
                          struct json_writer *w)
{
    struct catalog_context one = *context;
    struct arena arena;
    status result = OK;
    arena_init(&arena, allocator_heap(), ONE_BYTES);
    one.arena = &arena;
    jw_put_array(w, "tables");
    for (size_t i = 0; i < BUF_COUNT(*items, struct erasure_item) && is_ok(result); i++) {
        arena_reset(&arena);
        result = write_item(&one, &BUF_ITEMS(*items, struct erasure_item)[i], w);
    }
    arena_deinit(&arena);
    TRY(result);
    jw_end(w);
    return OK;
}

status manage__erasure(struct manage_call *call)
{
    struct catalog_context context = context_of(call);
    struct buf items = rows__buf(&context);
    struct buf warnings = rows__buf(&context);
    struct erasure erasure;
    struct json_writer w;
    TRY(manage__find_erasure(call, &context, &erasure));
    TRY(erasure_items(&context, erasure.id, &items));
    if (erasure.state == ERASURE_PLAN)
        TRY(manage__erasure_warnings(&context, &items, &warnings));
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    manage__write_erasure(&erasure, &w);
    TRY(write_items(&context, &items, &w));
    jw_put_array(&w, "warnings");
    write_sentences(&warnings, &w);
    jw_end(&w);
    TRY(write_unreached(&context, &erasure, &items, &w));
    jw_end(&w);
    return OK;
}
