/* SPDX-License-Identifier: Apache-2.0 */
/*
 * follow.c - takes an erasure to the tables that appear after its plan: copies, moved tables, and
 * the tables of a standby.
 */
#include "state/catalog/erasure/erasure_internal.h"
#include "state/catalog/standby/standby_objects.h"
#include "state/catalog/table/table.h"

enum { DROPPED_AT_ONCE = 1000, TOLD_HEAD = 2 + 4 };

static status follow_one(struct catalog_context *context, const struct erasure_item *source,
                         struct erasure_place to, const struct catalog_ident *name)
{
    struct erasure erasure;
    struct erasure_item item;
    TRY(erasure_get(context, source->erasure, &erasure));
    if (erasure.filter.size == 0 || source->is_blind)
        return OK;
    TRY(erasure_item_get(context, erasure.id, to, &item));
    const bool is_new = item.erasure == 0 || item.is_blind;
    if (is_new)
        item.role = source->role == ERASURE_OF_REJECTED ? source->role : ERASURE_OF_COPY;
    item.erasure = erasure.id;
    item.place = to;
    item.fields = source->fields;
    item.is_blind = false;
    item.step = erasure.state == ERASURE_PLAN ? ERASURE_PLANNED : ERASURE_ERASE;
    /* The result of a task that still runs would be about the version before. */
    item.task = item.next_ms = item.marked_due_ms = 0;
    item.ranges = STR("");
    TRY(erasure_item_describe(context, name, &item));
    TRY(erasure_item_put(context, &erasure, &item));
    return erasure_put(context, &erasure);
}

status erasure_follow_copy(struct catalog_context *context, struct erasure_place from,
                           struct erasure_place to, const struct catalog_ident *name)
{
    struct buf ids = rows__buf(context);
    TRY(erasure_ids_of(context, from, &ids));
    for (size_t i = 0; i < BUF_COUNT(ids, uint64_t); i++) {
        struct erasure_item source;
        TRY(erasure_item_get(context, BUF_ITEMS(ids, uint64_t)[i], from, &source));
        TRY(follow_one(context, &source, to, name));
    }
    return erasure_wake(context, from);
}

/* --- dropped tables and standbys --- */

static struct key told_prefix(uint32_t warehouse)
{
    struct key key = erasure__key(KEY_ERASURE_TOLD);
    key_u32(&key, warehouse);
    return key;
}

/* *out_is_news is false if the row is there already. */
static status put_told(struct catalog_context *context, uint32_t warehouse,
                       const struct erased_entry *entry, struct str uuid, bool *out_is_news)
{
    struct key key = told_prefix(warehouse);
    struct buf value = rows__buf(context);
    struct str before = STR("");
    bool found = false;
    key_u64(&key, entry->id);
    key_name(&key, uuid);
    buf_u64le(&value, entry->due_ms);
    TRY(kv_get(context->view, key_str(&key), context->diag, &before, &found));
    *out_is_news = !found || !str_eq(before, buf_view(&value));
    return *out_is_news ? rows__put(context, &key, &value) : OK;
}

/* A time of 0 says that the erasure was cancelled. */
status erasure_tell_standbys(struct catalog_context *context, const struct erasure *erasure,
                             const struct erasure_item *item)
{
    const struct erased_entry entry = {erasure->id,
                                       erasure->state == ERASURE_CANCELLED ? 0 : erasure->due_ms};
    bool is_news = false;
    return put_told(context, item->place.warehouse, &entry, item->uuid, &is_news);
}

static status write_told(struct catalog_context *context, struct erasure_row row, void *user,
                         bool *ret_goes_on)
{
    struct cursor value = cursor_of(row.value);
    (void)context;
    *ret_goes_on = true;
    jw_object(user);
    jw_put_u64(user, "id", key_read_u64(row.key, TOLD_HEAD));
    jw_put_str(user, "uuid", str_from_pos(row.key, TOLD_HEAD + 8));
    jw_put_u64(user, "due-ms", cursor_u64le(&value));
    jw_end(user);
    return OK;
}

status erasure_describe_dropped(struct catalog_context *context, uint32_t warehouse,
                                struct json_writer *w)
{
    const uint64_t now_ms = (uint64_t)catalog_now_ms(context);
    const struct key prefix = told_prefix(warehouse);
    struct key from = prefix;
    key_u64(&from, now_ms - u64_min(now_ms, ERASURE_WITHIN_MS_MAX + ERASURE_MEMORY_MS));
    jw_array(w);
    TRY(erasure__each(context, &prefix, &from, write_told, w));
    jw_end(w);
    return OK;
}

static status join_if_same(struct catalog_context *context, const struct catalog_dropped *dropped,
                           const struct erased_entry *entry, struct str uuid)
{
    struct erasure_item item = {
        .place = {dropped->warehouse, dropped->id}, .is_unmarked = true, .may_purge = true};
    struct standby_origin origin;
    if (dropped->kind != CATALOG_OBJECT_TABLE || dropped->is_hive || dropped->is_snapshots)
        return OK;
    TRY(standby_origin(context, dropped->warehouse, dropped->id, &origin));
    if (!str_eq(origin.uuid, uuid))
        return OK;
    TRY(erasure_item_describe(context, &dropped->ident, &item));
    return erasure__join(context, entry, &item);
}

static status join_dropped(struct catalog_context *context, uint32_t warehouse,
                           const struct erased_entry *entry, struct str uuid)
{
    struct catalog_dropped *page = NULL;
    size_t count = 0;
    do {
        TRY(catalog_dropped_list(context->view, context->arena, warehouse,
                                 count == 0 ? 0 : page[count - 1].id, DROPPED_AT_ONCE,
                                 context->diag, &page, &count));
        for (size_t i = 0; i < count; i++)
            TRY(join_if_same(context, &page[i], entry, uuid));
    } while (count == DROPPED_AT_ONCE);
    return OK;
}

status erasure_follow_dropped(struct catalog_context *context, uint32_t warehouse,
                              const struct json *told)
{
    const struct json *each = NULL;
    for (struct json_iter iter = json_iter(told); json_next(&iter, NULL, &each);) {
        const uint64_t due_ms = u64_min(json_u64_or(each, "due-ms", 0), INT64_MAX);
        const struct erased_entry entry = {json_u64_or(each, "id", 0), due_ms,
                                           due_ms == 0 ? STR("") : STR(ERASED_NO_SNAPSHOT)};
        const struct str uuid = json_text(each, "uuid");
        bool is_news = false;
        if (entry.id != 0 && uuid.size > 0)
            TRY(put_told(context, warehouse, &entry, uuid, &is_news));
        if (is_news)
            TRY(join_dropped(context, warehouse, &entry, uuid));
    }
    return OK;
}
