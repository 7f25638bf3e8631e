/* SPDX-License-Identifier: Apache-2.0 */
/*
 * transaction.c - commits to several tables as one batch: all of them or none.
 *
 * X1  Names and requirements are checked against one state. The changes of one table are applied in
 *     the order of the request. Each is checked against the result of the one before it, and
 *     together they make one metadata version.
 * X2  A change with assert-create creates its table in the same batch. The changes after it see
 *     this table, and its name row is written once.
 * X3  The message of a failure names the table. The caller rewinds the whole batch.
 * X4  A client that has missed the answer may send the transaction again. It has already happened
 *     if all tables to which it adds snapshots have these snapshots (table_replay.c). The other
 *     tables are not checked then, since they were changed in the same entry.
 *
 * Tables are independent of each other, so the changes are sorted by table (stable). This costs n
 * log n for a request of any size.
 */
#include "state/catalog/operations.h"

#include <stdlib.h>

status transaction__place(struct catalog_context *context,
                          const struct catalog_warehouse *warehouse,
                          const struct catalog_ident *ident, const struct json *requirements,
                          struct catalog__place *out_place, uint64_t *out_id)
{
    if (!table__asserts_create(requirements))
        return names__object_find(context, warehouse, ident, CATALOG_OBJECT_TABLE, out_place,
                                  out_id);
    struct catalog__place place;
    uint64_t id = 0;
    bool found = false;
    TRY(catalog__place_find(context, warehouse, ident, &place));
    TRY(catalog__name_find(context, &place, CATALOG_OBJECT_TABLE, &id, &found));
    if (!found)
        TRY(catalog__name_must_be_free(context, &place, CATALOG_OBJECT_TABLE));
    *out_place = place;
    *out_id = found ? id : 0;
    return OK;
}

struct table_change {
    size_t position; /* in the request */
    struct catalog__place place;
    uint64_t id;  /* 0: this change, or one before it, creates the table */
    bool missing; /* there is no such table, unless a change before this one creates it */
    struct table__commit_request change;
};

static int by_table(const void *a, const void *b)
{
    const struct table_change *x = a;
    const struct table_change *y = b;
    if (x->place.namespace_id != y->place.namespace_id)
        return x->place.namespace_id < y->place.namespace_id ? -1 : 1;
    int order = str_cmp(x->place.ident.name, y->place.ident.name);
    if (order != 0)
        return order;
    return x->position < y->position ? -1 : x->position > y->position;
}

static bool same_table(const struct table_change *a, const struct table_change *b)
{
    return a->place.namespace_id == b->place.namespace_id &&
           str_eq(a->place.ident.name, b->place.ident.name);
}

/* Finds the table of a change. An earlier change may create this table, so a missing table is not
 * yet a 404. */
static status change_place(struct catalog_context *context,
                           const struct catalog_warehouse *warehouse,
                           const struct catalog_ident *ident, struct table_change *change)
{
    status placed = transaction__place(context, warehouse, ident, change->change.requirements,
                                       &change->place, &change->id);
    if (placed.code != STATUS_NO_SUCH_TABLE)
        return placed;
    diag_reset(context->diag);
    placed = catalog__place_find(context, warehouse, ident, &change->place);
    if (placed.code == STATUS_NO_SUCH_NAMESPACE) {
        struct str dotted = {"", 0};
        diag_reset(context->diag);
        TRY(catalog__dotted(context, ident, &dotted));
        return names__missing(context, CATALOG_OBJECT_TABLE, dotted);
    }
    change->id = 0;
    change->missing = true;
    return placed;
}

static status changes_read(struct catalog_context *context,
                           const struct catalog_warehouse *warehouse, const struct json *array,
                           struct table_change *changes)
{
    static const char what[] = "a table change";
    struct json_iter iter = json_iter(array);
    const struct json *item = NULL;
    for (size_t i = 0; json_next(&iter, NULL, &item); i++) {
        const struct json *identifier = NULL;
        struct catalog_ident ident;
        TRY(json_need_object(item, "identifier", what, context->diag, &identifier));
        TRY(catalog__ident_parse(context, identifier, what, &ident));
        changes[i] = (struct table_change){.position = i};
        TRY(operation__changes(context, item, what, &changes[i].change));
        TRY(change_place(context, warehouse, &ident, &changes[i]));
    }
    return OK;
}

/* X3. The beginning of the message stays as it is, since clients compare it. */
static status name_table(struct catalog_context *context, status failed, struct str dotted)
{
    char message[DIAG_TEXT];
    struct str text = str_from(diag_message(context->diag, failed.code));
    memcpy(message, text.data, u64_min(text.size, sizeof(message) - 1));
    message[u64_min(text.size, sizeof(message) - 1)] = '\0';
    if (status_class_of(failed.code) == CLASS_RETRY ||
        status_class_of(failed.code) == CLASS_FATAL ||
        memmem(text.data, text.size, dotted.data, dotted.size) != NULL)
        return failed;
    diag_reset(context->diag);
    return diag_fail(context->diag, failed.code, __FILE__, __LINE__, "%s (table %.*s)", message,
                     STR_ARG(dotted));
}

/* The end of the changes of one table, which begin at `from`. */
static size_t table_end(const struct table_change *changes, size_t count, size_t from)
{
    size_t to = from + 1;
    while (to < count && same_table(&changes[from], &changes[to]))
        to++;
    return to;
}

/* X4. */
static status has_happened(struct catalog_context *context, const struct table_change *changes,
                           const struct table__commit_request *list, size_t count, bool *out)
{
    bool any = false;
    enum table__replay replay = TABLE_REPLAY_SILENT;
    for (size_t from = 0, to = 0; from < count && replay != TABLE_REPLAY_NEW; from = to) {
        to = table_end(changes, count, from);
        TRY(table__replay(context, &changes[from].place, changes[from].id, list + from, to - from,
                          &replay));
        any |= replay == TABLE_REPLAY_DONE;
    }
    *out = any && replay != TABLE_REPLAY_NEW;
    return OK;
}

/* What all tables together add to the response. */
struct effects {
    struct catalog_version *await;
    size_t await_count;
    struct catalog_commit *commits;
    size_t commit_count;
    bool had_happened; /* The request repeats a transaction that was already committed (X4). */
};

/* Applies all changes of one table, which are next to each other and in order. */
static status table_commit(struct catalog_context *context, const struct table_change *changes,
                           const struct table__commit_request *list, size_t count,
                           struct effects *effects)
{
    if (changes[0].missing)
        return names__missing(context, CATALOG_OBJECT_TABLE, changes[0].place.dotted);
    struct catalog_response made = {0};
    size_t mark = kv_batch_mark(context->batch);
    uint64_t id = 0;
    status committed =
        table__commit(context, &changes[0].place, changes[0].id, list, count, &made, &id);
    if (!is_ok(committed))
        return name_table(context, committed, changes[0].place.dotted);
    if (changes[0].id == 0)
        TRY(catalog__name_put(context, &changes[0].place, CATALOG_OBJECT_TABLE, id));
    ASSERT(made.await_count <= count);
    if (made.await_count > 0)
        memcpy(effects->await + effects->await_count, made.await,
               made.await_count * sizeof(*made.await));
    effects->await_count += made.await_count;
    if (kv_batch_mark(context->batch) != mark)
        effects->commits[effects->commit_count++] = (struct catalog_commit){
            changes[0].place.warehouse.name, changes[0].place.ident, id, made.needs_checkpoint};
    return OK;
}

static status tables_commit(struct catalog_context *context, const struct table_change *changes,
                            size_t count, struct effects *effects)
{
    struct table__commit_request *list =
        ARENA_ARRAY(context->arena, struct table__commit_request, count + 1);
    bool happened = false;
    if (list == NULL)
        return NO_MEMORY(context->diag);
    for (size_t i = 0; i < count; i++)
        list[i] = changes[i].change;
    TRY(has_happened(context, changes, list, count, &happened));
    effects->had_happened = happened;
    for (size_t from = 0, to = 0; from < count && !happened; from = to) {
        to = table_end(changes, count, from);
        ASSERT(to > from && changes[to - 1].id == changes[from].id); /* one state (X1) */
        TRY(table_commit(context, changes + from, list + from, to - from, effects));
    }
    return OK;
}

OPERATION(operation__transaction_commit)
{
    const struct json *body = NULL;
    const struct json *array = NULL;
    TRY(operation__body(context, request, &body));
    TRY(json_need_array(body, "table-changes", "a transaction", context->diag, &array));
    size_t count = json_size(array);
    struct table_change *changes = ARENA_ARRAY(context->arena, struct table_change, count + 1);
    struct effects effects = {
        .await = ARENA_ARRAY(context->arena, struct catalog_version, count + 1),
        .commits = ARENA_ARRAY(context->arena, struct catalog_commit, count + 1)};
    if (changes == NULL || effects.await == NULL || effects.commits == NULL)
        return NO_MEMORY(context->diag);
    TRY(changes_read(context, warehouse, array, changes));
    if (count > 1)
        qsort(changes, count, sizeof(*changes), by_table);
    TRY(tables_commit(context, changes, count, &effects));
    ASSERT(effects.await_count <= count && effects.commit_count <= count);
    out->http = 204;
    out->had_happened = effects.had_happened;
    out->await = effects.await;
    out->await_count = effects.await_count;
    out->commits = effects.commits;
    out->commit_count = effects.commit_count;
    return OK;
}
