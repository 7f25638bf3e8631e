/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erasure_rows.c - the rows of erasures and of their items (state/kv/keys.h, X).
 */
#include "state/catalog/erasure/erasure_internal.h"
#include "state/catalog/ident.h"
#include "state/catalog/removal/holdings.h"
#include "state/catalog/table/table.h"

enum { STUCK_TRIES = 3, JSON_BYTES_MAX = 16 << 20 };

static const char *const states[] = {"plan", "running", "complete", "cancelled"};
static const char *const roles[] = {"table", "copy", "rejected"};
static const char *const steps[] = {"survey", "planned", "erase", "wait", "purge",
                                    "cut",    "sweep",   "check", "done", "given-up"};

const char *erasure_state_name(uint64_t state)
{
    return states[state];
}

const char *erasure_role_name(uint64_t role)
{
    return roles[role];
}

const char *erasure_step_name(uint64_t step)
{
    return steps[step];
}

#define OF_ERASURE(name, kind, member) FIELD(struct erasure, name, FIELD_##kind, member, 0)
static const struct field erasure_members[] = {
    OF_ERASURE("id", U64, id),
    OF_ERASURE("warehouse", U32, warehouse),
    FIELD_CHOICE_OF(struct erasure, "state", state, FIELD_NEEDED, states),
    OF_ERASURE("is-foreign", BOOL, is_foreign),
    OF_ERASURE("by", TEXT, by),
    OF_ERASURE("filter", TEXT, filter),
    OF_ERASURE("columns", JSON, columns),
    OF_ERASURE("notes", JSON, notes),
    OF_ERASURE("started-ms", U64, started_ms),
    OF_ERASURE("due-ms", U64, due_ms),
    OF_ERASURE("deadline-ms", U64, deadline_ms),
    OF_ERASURE("ended-ms", U64, ended_ms),
    OF_ERASURE("open-items", U64, open_items)};
static const struct fields erasure_fields = {erasure_members, COUNTOF(erasure_members),
                                             "an erasure", JSON_BYTES_MAX, STATUS_CORRUPT};

#define OF_ITEM(name, kind, member) FIELD(struct erasure_item, name, FIELD_##kind, member, 0)
static const struct field item_members[] = {
    OF_ITEM("erasure", U64, erasure),
    OF_ITEM("warehouse", U32, place.warehouse),
    OF_ITEM("table", U64, place.table),
    OF_ITEM("name", JSON, name),
    OF_ITEM("uuid", TEXT, uuid),
    OF_ITEM("location", TEXT, location),
    FIELD_CHOICE_OF(struct erasure_item, "role", role, FIELD_NEEDED, roles),
    FIELD_CHOICE_OF(struct erasure_item, "step", step, FIELD_NEEDED, steps),
    OF_ITEM("is-blind", BOOL, is_blind),
    OF_ITEM("is-unmarked", BOOL, is_unmarked),
    OF_ITEM("is-dropped", BOOL, is_dropped),
    OF_ITEM("may-purge", BOOL, may_purge),
    OF_ITEM("was-kept", BOOL, was_kept),
    OF_ITEM("fields", JSON, fields),
    OF_ITEM("task", U64, task),
    OF_ITEM("next-ms", U64, next_ms),
    OF_ITEM("tries", U64, tries),
    OF_ITEM("problem", TEXT, problem),
    OF_ITEM("ranges", TEXT, ranges),
    OF_ITEM("found", JSON, found),
    OF_ITEM("since-ms", U64, since_ms),
    OF_ITEM("marked-due-ms", U64, marked_due_ms),
    OF_ITEM("delta-versions", U64, delta_versions),
    OF_ITEM("free-ms", U64, free_ms),
    OF_ITEM("purged-through", U64, purged_through),
    OF_ITEM("erased-rows", U64, erased_rows),
    OF_ITEM("rewritten-files", U64, rewritten_files),
    OF_ITEM("rewritten-bytes", U64, rewritten_bytes),
    OF_ITEM("outside-files", U64, outside_files),
    OF_ITEM("ended-ms", U64, ended_ms)};
static const struct fields item_fields = {item_members, COUNTOF(item_members),
                                          "a table of an erasure", JSON_BYTES_MAX, STATUS_CORRUPT};

/* --- keys --- */

enum { HEAD = 2, PLACE_SIZE = 4 + 8 };

struct key erasure__key(enum key_erasure_kind kind)
{
    struct key key = key_top(KEY_ERASURE);
    key_byte(&key, (unsigned char)kind);
    return key;
}

static struct key key_with(enum key_erasure_kind kind, uint64_t number)
{
    struct key key = erasure__key(kind);
    key_u64(&key, number);
    return key;
}

static struct key with_place(struct key key, struct erasure_place place)
{
    key_u32(&key, place.warehouse);
    key_u64(&key, place.table);
    return key;
}

static struct key due_key(const struct erasure_item *item)
{
    struct key key = key_with(KEY_ERASURE_DUE, item->next_ms);
    key_u64(&key, item->erasure);
    return with_place(key, item->place);
}

static struct key open_key(const struct erasure_item *item)
{
    struct key key = with_place(erasure__key(KEY_ERASURE_OPEN), item->place);
    key_u64(&key, item->erasure);
    return key;
}

status erasure__each(struct catalog_context *context, const struct key *prefix,
                     const struct key *from, erasure_visit *visit, void *user)
{
    struct key end = *prefix;
    struct kv_cursor *cursor = NULL;
    status result = OK;
    bool goes_on = true;
    key_u64(&end, UINT64_MAX);
    TRY(kv_scan(context->view, context->arena, key_str(from), key_str(&end), context->diag,
                &cursor));
    while (is_ok(result) && goes_on) {
        struct erasure_row row;
        result = kv_next(cursor, context->diag, &row.key, &row.value, &goes_on);
        if (is_ok(result) && goes_on)
            result = visit(context, row, user, &goes_on);
    }
    kv_close(cursor);
    return result;
}

/* --- erasures --- */

status erasure_get(struct catalog_context *context, uint64_t id, struct erasure *out)
{
    const struct key key = key_with(KEY_ERASURE_RECORD, id);
    const struct json *row = NULL;
    *out = (struct erasure){.id = 0};
    TRY(rows__get(context, &key, &row));
    return row == NULL ? OK : rows__read_struct(context, row, &erasure_fields, out);
}

status erasure_put(struct catalog_context *context, const struct erasure *erasure)
{
    const struct key key = key_with(KEY_ERASURE_RECORD, erasure->id);
    ASSERT(erasure->id != 0 && (erasure->state <= ERASURE_RUNNING || erasure->filter.size == 0));
    return rows__put_struct(context, &key, &erasure_fields, erasure);
}

struct listing {
    struct buf *out;
    uint64_t limit;
};

static status take_erasure(struct catalog_context *context, struct erasure_row row, void *user,
                           bool *ret_goes_on)
{
    const struct listing *listing = user;
    struct erasure erasure = {.id = 0};
    const struct json *json = NULL;
    TRY(rows__parse(context, row.value, &json));
    TRY(rows__read_struct(context, json, &erasure_fields, &erasure));
    buf_append(listing->out, &erasure, sizeof(erasure));
    *ret_goes_on = BUF_COUNT(*listing->out, struct erasure) < listing->limit;
    return OK;
}

status erasure_list(struct catalog_context *context, uint64_t after, size_t max, struct buf *out)
{
    const struct key prefix = erasure__key(KEY_ERASURE_RECORD);
    const struct key from = key_with(KEY_ERASURE_RECORD, u64_min(after, UINT64_MAX - 1) + 1);
    TRY(erasure__each(context, &prefix, &from, take_erasure, &(struct listing){out, max}));
    return buf_finish(out, "the list of erasures", context->diag);
}

/* --- items --- */

status erasure_item_get(struct catalog_context *context, uint64_t erasure,
                        struct erasure_place place, struct erasure_item *out)
{
    const struct key key = with_place(key_with(KEY_ERASURE_ITEM, erasure), place);
    const struct json *row = NULL;
    *out = (struct erasure_item){.erasure = 0};
    TRY(rows__get(context, &key, &row));
    return row == NULL ? OK : rows__read_struct(context, row, &item_fields, out);
}

static status delete_indexes(struct catalog_context *context, const struct erasure_item *item)
{
    const struct key due = due_key(item);
    const struct key open = open_key(item);
    TRY(kv_delete(context->batch, key_str(&due), context->diag));
    return kv_delete(context->batch, key_str(&open), context->diag);
}

static status put_indexes(struct catalog_context *context, const struct erasure_item *item)
{
    const struct key due = due_key(item);
    const struct key open = open_key(item);
    struct buf value = rows__buf(context);
    buf_u64le(&value, item->task);
    buf_byte(&value, (char)(item->problem.size > 0 && item->tries >= STUCK_TRIES));
    TRY(rows__put(context, &due, &value));
    return kv_put(context->batch, key_str(&open), STR(""), context->diag);
}

status erasure_item_put(struct catalog_context *context, struct erasure *erasure,
                        const struct erasure_item *item)
{
    const struct key key = with_place(key_with(KEY_ERASURE_ITEM, erasure->id), item->place);
    struct erasure_item before;
    ASSERT(item->erasure == erasure->id && (item->task == 0 || item->next_ms == 0));
    TRY(erasure_item_get(context, erasure->id, item->place, &before));
    if (before.erasure != 0 && erasure_item_is_open(&before)) {
        erasure->open_items--;
        TRY(delete_indexes(context, &before));
    }
    if (erasure_item_is_open(item)) {
        erasure->open_items++;
        TRY(put_indexes(context, item));
    }
    return rows__put_struct(context, &key, &item_fields, item);
}

static status take_item(struct catalog_context *context, struct erasure_row row, void *user,
                        bool *ret_goes_on)
{
    struct erasure_item item = {.erasure = 0};
    const struct json *json = NULL;
    *ret_goes_on = true;
    TRY(rows__parse(context, row.value, &json));
    TRY(rows__read_struct(context, json, &item_fields, &item));
    buf_append(user, &item, sizeof(item));
    return OK;
}

status erasure_items(struct catalog_context *context, uint64_t erasure, struct buf *out)
{
    const struct key prefix = key_with(KEY_ERASURE_ITEM, erasure);
    TRY(erasure__each(context, &prefix, &prefix, take_item, out));
    return buf_finish(out, "the tables of an erasure", context->diag);
}

status erasure_forget(struct catalog_context *context, uint64_t id)
{
    const struct key record = key_with(KEY_ERASURE_RECORD, id);
    struct buf items = rows__buf(context);
    TRY(erasure_items(context, id, &items));
    for (size_t i = 0; i < BUF_COUNT(items, struct erasure_item); i++) {
        const struct erasure_item *item = &BUF_ITEMS(items, struct erasure_item)[i];
        const struct key key = with_place(key_with(KEY_ERASURE_ITEM, id), item->place);
        TRY(delete_indexes(context, item));
        TRY(kv_delete(context->batch, key_str(&key), context->diag));
    }
    return kv_delete(context->batch, key_str(&record), context->diag);
}

status erasure__write_name(struct catalog_context *context, const struct catalog_ident *ident,
                           struct str *out)
{
    struct buf text = rows__buf(context);
    struct json_writer w;
    json_writer_init(&w, &text);
    jw_object(&w);
    jw_key(&w, "namespace");
    catalog_levels_write(&w, ident->levels, ident->level_count);
    jw_put_str(&w, "table", ident->name);
    jw_end(&w);
    *out = buf_view(&text);
    return buf_finish(&text, "the name of a table", context->diag);
}

status erasure_item_describe(struct catalog_context *context, const struct catalog_ident *ident,
                             struct erasure_item *item)
{
    struct table_header header;
    TRY(table__header_get(context->view, context->arena, item->place.warehouse, item->place.table,
                          context->diag, &header));
    item->uuid = header.uuid;
    item->location = header.location;
    return erasure__write_name(context, ident, &item->name);
}

status erasure_item_name(struct catalog_context *context, const struct erasure_item *item,
                         struct catalog_ident *out)
{
    const struct json *json = NULL;
    TRY(rows__parse(context, item->name, &json));
    return catalog_ident_read(json, "table", "a table of an erasure", context->arena, context->diag,
                              out);
}

/* --- the indexes of open items --- */

static status take_due(struct catalog_context *context, struct erasure_row row, void *user,
                       bool *ret_goes_on)
{
    const struct listing *listing = user;
    struct cursor value = cursor_of(row.value);
    struct erasure_due due = {
        .erasure = key_read_u64(row.key, HEAD + 8),
        .task = cursor_u64le(&value),
        .place = {key_read_u32(row.key, HEAD + 16), key_read_u64(row.key, HEAD + 20)}};
    (void)context;
    due.is_stuck = cursor_u8(&value) != 0;
    *ret_goes_on = key_read_u64(row.key, HEAD) <= listing->limit;
    if (*ret_goes_on)
        buf_append(listing->out, &due, sizeof(due));
    return OK;
}

status erasure_due_items(struct catalog_context *context, uint64_t until_ms, struct buf *out)
{
    const struct key prefix = erasure__key(KEY_ERASURE_DUE);
    TRY(erasure__each(context, &prefix, &prefix, take_due, &(struct listing){out, until_ms}));
    return buf_finish(out, "the open erasures", context->diag);
}

static status take_id(struct catalog_context *context, struct erasure_row row, void *user,
                      bool *ret_goes_on)
{
    const uint64_t id = key_read_u64(row.key, HEAD + PLACE_SIZE);
    (void)context;
    *ret_goes_on = true;
    buf_append(user, &id, sizeof(id));
    return OK;
}

status erasure_ids_of(struct catalog_context *context, struct erasure_place place, struct buf *out)
{
    const struct key prefix = with_place(erasure__key(KEY_ERASURE_OPEN), place);
    TRY(erasure__each(context, &prefix, &prefix, take_id, out));
    return buf_finish(out, "the erasures of a table", context->diag);
}

static status wake(struct catalog_context *context, struct erasure_place place, bool repeats)
{
    struct buf ids = rows__buf(context);
    TRY(erasure_ids_of(context, place, &ids));
    for (size_t i = 0; i < BUF_COUNT(ids, uint64_t); i++) {
        struct erasure counted = {.id = BUF_ITEMS(ids, uint64_t)[i], .open_items = 1};
        struct erasure_item item;
        TRY(erasure_item_get(context, counted.id, place, &item));
        item.next_ms = 0;
        if (repeats && item.step >= ERASURE_ERASE && !item.is_blind) {
            item.step = ERASURE_ERASE;
            item.task = 0; /* Its result would be about the version before. */
        }
        TRY(erasure_item_put(context, &counted, &item));
    }
    return OK;
}

status erasure_wake(struct catalog_context *context, struct erasure_place place)
{
    return wake(context, place, false);
}

status erasure_repeat(struct catalog_context *context, struct erasure_place place)
{
    return wake(context, place, true);
}

status erasure__join(struct catalog_context *context, const struct erased_entry *entry,
                     const struct erasure_item *item)
{
    const uint64_t now_ms = (uint64_t)catalog_now_ms(context);
    struct erasure erasure;
    struct erasure_item known;
    TRY(erasure_get(context, entry->id, &erasure));
    TRY(erasure_item_get(context, entry->id, item->place, &known));
    const bool is_open = known.erasure != 0 && erasure_item_is_open(&known);
    if (entry->ranges.size == 0 && !is_open)
        return OK;
    if (erasure.id == 0)
        erasure = (struct erasure){.id = entry->id,
                                   .warehouse = item->place.warehouse,
                                   .is_foreign = true,
                                   .started_ms = now_ms};
    if (!erasure.is_foreign && (erasure.state != ERASURE_RUNNING || known.erasure != 0))
        return OK;
    if (erasure.is_foreign) {
        erasure.state = entry->ranges.size > 0 ? ERASURE_RUNNING : ERASURE_CANCELLED;
        erasure.due_ms = entry->due_ms;
        erasure.deadline_ms = entry->due_ms + ERASURE_DAY_MS;
        erasure.ended_ms = 0;
    }
    if (!is_open) {
        known = *item;
        known.erasure = entry->id;
        known.step = ERASURE_WAIT;
        known.is_blind = true;
        known.since_ms = now_ms;
    }
    known.next_ms = 0;
    TRY(erasure_item_put(context, &erasure, &known));
    return erasure_put(context, &erasure);
}
