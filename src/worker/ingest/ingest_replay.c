/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_replay.c - takes the messages of the rejected table again.
 *
 * One commit adds the rows of some files of the rejected table to their tables, removes these
 * files, and adds the messages that were rejected again. So a replay may be interrupted anywhere,
 * and no message is taken twice. A pipeline with a key goes by rows instead: ingest_replay_rows.c.
 */
#include "table/iceberg/replace.h"
#include "worker/ingest/ingest_internal.h"
#include "worker/ingest/live_files.h"

static status take_row(void *context, const struct engine_row *row, struct diag *diag)
{
    struct ingest *ingest = context;
    struct ingest_message message;
    struct str pipeline = ingest__stored_message(row->cells, &message);
    arena_rewind(&ingest->scrap, 1 << 20);
    if (str_eq(pipeline, ingest->definition.name))
        return ingest__take(ingest, &message, diag);
    /* Another pipeline shares the table. */
    TRY(ingest__reject(ingest, &message, pipeline, ingest__stored_reason(row->cells), diag));
    ingest->counts.rejected--;
    return OK;
}

static status replay_files(struct ingest *ingest, struct live_files *rows,
                           const struct table_list *list, struct arena *arena, struct diag *diag)
{
    struct replace_file *taken = ARENA_ARRAY(arena, struct replace_file, list->file_count + 1);
    const struct schema_field *fields[INGEST_STORED_COLUMNS];
    struct table_read read = {.file_count = 1,
                              .columns = fields,
                              .column_count = INGEST_STORED_COLUMNS,
                              .take = take_row,
                              .context = ingest};
    struct ingest_sink *rejected;
    if (taken == NULL)
        return ingest__no_memory(diag);
    TRY(ingest__stored_fields(list->schema, diag, fields));
    for (size_t i = 0, from = 0; i < list->file_count; i++) {
        const struct data_entry *entry = &list->files[i].data->entry;
        taken[i] = (struct replace_file){entry->file.path, entry->sequence_number, 0};
        worker_task_progress(ingest->task, "replays", i, list->file_count, "files");
        TRY(ingest__sink(ingest, ingest->definition.rejected_table, diag, &rejected));
        read.files = &list->files[i];
        ingest->replay.is_running = true;
        TRY(live_files_visit(rows, &read, diag));
        ingest->replay = (struct ingest_replay){
            .files = &taken[from], .file_count = i + 1 - from, .is_running = true};
        ingest__weigh(ingest);
        if (ingest->is_full && i + 1 < list->file_count) {
            TRY(ingest__commit(ingest, diag));
            from = i + 1;
        }
    }
    return OK;
}

static status replay_table(struct ingest *ingest, struct live_files *rows, struct arena *arena,
                           struct remote_table *table, struct diag *diag)
{
    const struct ingest_sink rejected = {.name = ingest->definition.rejected_table};
    struct table_list list;
    status loaded = ingest__load(ingest, &rejected, arena, diag, table);
    if (loaded.code == STATUS_NO_SUCH_TABLE) {
        diag_reset(diag);
    } else {
        TRY(loaded);
        TRY(live_files_list(rows, table, diag, &list));
        TRY(replay_files(ingest, rows, &list, arena, diag));
    }
    ingest->replay.ends = ingest->replay_wanted;
    return ingest__commit(ingest, diag);
}

static status replay_by_files(struct ingest *ingest, struct diag *diag)
{
    struct remote_table table = {.store = NULL};
    struct live_files *rows;
    struct arena arena;
    TRY(live_files_open(ingest->task, ingest->task->memory_bytes / 4, diag, &rows));
    arena_init(&arena, allocator_heap(), ingest->task->memory_bytes / 4);
    status result = replay_table(ingest, rows, &arena, &table, diag);
    ingest->replay = (struct ingest_replay){.files = NULL};
    live_files_close(rows);
    remote_table_close(&table);
    arena_deinit(&arena);
    return result;
}

status ingest__replay(struct ingest *ingest, struct diag *diag)
{
    TRY(ingest__has_keys(ingest) ? ingest__replay_rows(ingest, diag)
                                 : replay_by_files(ingest, diag));
    ingest->replay_wanted = 0;
    worker_task_log(ingest->task, LOG_INFO, "has replayed the rejected messages");
    return OK;
}
