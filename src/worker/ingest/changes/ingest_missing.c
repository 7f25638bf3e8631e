/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_missing.c - the rejected table of a pipeline with a key: the changes that its tables lack.
 *
 * M1  The commit that has a change of a row also deletes that row's earlier messages from the
 *     rejected table. So what is left there is newer than the table's row, and may be replayed.
 * M2  The number of messages that are left is what the pipeline tells as "missing-changes".
 *
 * The rejected table has an index like any table with a key. Its keys are the ids of rows, which
 * are computed from the messages. While it is empty, none of this costs more than one load of it
 * for each commit.
 */
#include "worker/ingest/ingest_internal.h"

enum { LOOK_MS = 60000, KEPT_BYTES = 1 << 20 };

static status key_of(void *context, const struct engine_cell *cells, struct diag *diag,
                     struct buf *out)
{
    struct ingest *ingest = context;
    struct ingest_message message;
    struct ingest_id id;
    if (!str_eq(ingest__stored_message(cells, &message), ingest->definition.name))
        return OK;
    arena_rewind(&ingest->missing.scrap, KEPT_BYTES);
    TRY(ingest__identify(ingest, &message, &ingest->missing.scrap, diag, &id));
    buf_str(out, ingest__id_key(&id));
    return OK;
}

static status open_index(struct ingest *ingest, struct diag *diag, struct ingest_sink **out)
{
    const struct json *columns;
    TRY(ingest__sink(ingest, ingest->definition.rejected_table, diag, out));
    if ((*out)->upsert != NULL)
        return OK;
    TRY(ingest__stored_names(&(*out)->names, diag, &columns));
    TRY(upsert_open(ingest->task, columns, ingest->task->memory_bytes / 16, diag, &(*out)->upsert));
    upsert_set_hooks((*out)->upsert, (struct upsert_hooks){key_of, ingest__stored_types,
                                                           ingest__tell_indexing, ingest});
    return OK;
}

/* --- looking at the table --- */

/* What is done with the table as it is now. `sink` has followed it. */
typedef status looker(void *context, struct ingest_sink *sink, const struct table_list *list,
                      struct diag *diag);

static status follow(struct ingest *ingest, const struct remote_table *table, looker *look,
                     void *context, struct diag *diag)
{
    struct ingest_sink *sink;
    struct table_list list;
    TRY(open_index(ingest, diag, &sink));
    TRY(upsert_follow(sink->upsert, table, diag, &list));
    ingest->missing.changes = upsert_count(sink->upsert);
    ingest->missing.snapshot = table->metadata->current->id;
    return look == NULL ? OK : look(context, sink, &list, diag);
}

/* `look` is not called if the table is missing or has no snapshot. It may be NULL. */
static status look_at(struct ingest *ingest, looker *look, void *context, struct diag *diag)
{
    const struct ingest_sink named = {.name = ingest->definition.rejected_table};
    struct remote_table table = {.store = NULL};
    struct ingest_missing *missing = &ingest->missing;
    struct arena arena;
    arena_init(&arena, allocator_heap(), ingest->task->memory_bytes);
    status result = ingest__load(ingest, &named, &arena, diag, &table);
    if (result.code == STATUS_NO_SUCH_TABLE || (is_ok(result) && table.metadata->current == NULL)) {
        diag_reset(diag);
        result = OK;
        missing->changes = 0;
        missing->snapshot = -1;
    } else if (is_ok(result)) {
        result = follow(ingest, &table, look, context, diag);
    }
    missing->is_counted = missing->is_checked = is_ok(result);
    missing->is_followed |= missing->changes > 0;
    missing->look_ms =
        ingest__now_ms(ingest) + (missing->changes > 0 ? INGEST_RECOUNT_MS : LOOK_MS);
    remote_table_close(&table);
    arena_deinit(&arena);
    return result;
}

status ingest__missing_check(struct ingest *ingest, struct diag *diag)
{
    return ingest->missing.is_checked ? OK : look_at(ingest, NULL, NULL, diag);
}

status ingest__missing_recount(struct ingest *ingest, struct diag *diag)
{
    if (!ingest__has_keys(ingest) || ingest__now_ms(ingest) < ingest->missing.look_ms)
        return OK;
    return look_at(ingest, NULL, NULL, diag);
}

/* --- changes --- */

status ingest__missing_add(struct ingest *ingest, const struct ingest_message *message,
                           const struct ingest_id *id, struct str reason, struct diag *diag)
{
    struct ingest_sink *sink;
    TRY(open_index(ingest, diag, &sink));
    TRY(ingest__reject(ingest, message, ingest->definition.name, reason, diag));
    ingest->missing.is_followed = true;
    return upsert_add(sink->upsert, ingest__id_key(id), (uint32_t)rows_sizes(sink->batch).rows - 1,
                      diag);
}

status ingest__missing_clear(struct ingest *ingest, const struct ingest_id *id, struct diag *diag)
{
    struct ingest_sink *sink;
    if (!ingest->missing.is_followed)
        return OK;
    TRY(open_index(ingest, diag, &sink));
    return upsert_delete(sink->upsert, ingest__id_key(id), diag);
}

static status find_deleted(void *context, struct ingest_sink *sink, const struct table_list *list,
                           struct diag *diag)
{
    (void)list;
    return upsert_deletes_any(sink->upsert, diag, context);
}

status ingest__missing_settle(struct ingest *ingest, struct diag *diag)
{
    struct ingest_sink *sink;
    bool deletes = ingest->replay.count > 0;
    if (!ingest->missing.is_followed)
        return OK;
    TRY(open_index(ingest, diag, &sink));
    if (sink->changes > 0 || upsert_pending_bytes(sink->upsert) == 0)
        return OK;
    if (!deletes)
        TRY(look_at(ingest, find_deleted, &deletes, diag));
    if (deletes)
        sink->changes++;
    else
        upsert_forget(sink->upsert);
    return OK;
}

/* --- reading --- */

struct finding {
    struct upsert_wanted *wanted;
    size_t count;
};

static status find_wanted(void *context, struct ingest_sink *sink, const struct table_list *list,
                          struct diag *diag)
{
    const struct finding *finding = context;
    (void)list;
    return upsert_find(sink->upsert, finding->wanted, finding->count, diag);
}

status ingest__missing_find(struct ingest *ingest, struct upsert_wanted *wanted, size_t count,
                            struct diag *diag)
{
    struct finding finding = {wanted, count};
    return ingest->missing.is_followed ? look_at(ingest, find_wanted, &finding, diag) : OK;
}

struct visiting {
    struct ingest *ingest;
    const struct table_list *list;
    ingest_visit *visit;
    void *context;
};

static status visit_row(void *context, const struct engine_row *row, struct diag *diag)
{
    const struct visiting *visiting = context;
    struct ingest *ingest = visiting->ingest;
    struct ingest_stored stored = {
        .print = table_place_print(visiting->list->files[row->input].data->id, row->position)};
    if (!str_eq(ingest__stored_message(row->cells, &stored.message), ingest->definition.name))
        return OK;
    arena_rewind(&ingest->missing.scrap, KEPT_BYTES);
    TRY(ingest__identify(ingest, &stored.message, &ingest->missing.scrap, diag, &stored.id));
    return visiting->visit(visiting->context, &stored, diag);
}

static status visit_rows(void *context, struct ingest_sink *sink, const struct table_list *list,
                         struct diag *diag)
{
    const struct schema_field *fields[INGEST_STORED_COLUMNS];
    const struct table_read read = {.files = list->files,
                                    .file_count = list->file_count,
                                    .columns = fields,
                                    .column_count = INGEST_STORED_COLUMNS,
                                    .take = visit_row,
                                    .context = context};
    ((struct visiting *)context)->list = list;
    TRY(ingest__stored_fields(list->schema, diag, fields));
    status result = live_files_visit(upsert_rows(sink->upsert), &read, diag);
    live_files_rest(upsert_rows(sink->upsert));
    return result;
}

status ingest__missing_visit(struct ingest *ingest, ingest_visit *visit, void *context,
                             struct diag *diag)
{
    struct visiting visiting = {.ingest = ingest, .visit = visit, .context = context};
    return look_at(ingest, visit_rows, &visiting, diag);
}
