/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_changes.c - the partitions that a compaction with `limits` may touch: those that have got
 * a delete file, or a data file that the rules may rewrite, since a given snapshot.
 *
 * A partition too many costs only a look. One too few stays as it is until it changes again.
 */
#include "worker/compact/compact_internal.h"

struct changes {
    const struct compact_rules *rules;
    const struct table *history; /* NULL: sequence numbers tell, which format version 1 lacks */
    struct scan_partitions *found;
    bool is_all; /* a delete file for all partitions has come */
};

/* Whether a manifest or a file is newer than the snapshot of the limits. */
static bool is_new(const struct changes *changes, int64_t snapshot_id, int64_t sequence_number)
{
    uint64_t since = changes->rules->since_sequence_number;
    if (changes->history == NULL)
        return since == 0 || (sequence_number > 0 && (uint64_t)sequence_number > since);
    const struct table_snapshot *snapshot = table_find_snapshot(changes->history, snapshot_id);
    return snapshot_id == 0 || (snapshot != NULL && snapshot->timestamp_ms > 0 &&
                                (uint64_t)snapshot->timestamp_ms > changes->rules->since_ms);
}

static status note(void *context, const struct scan_file *file, struct diag *diag)
{
    struct changes *changes = context;
    const struct manifest_entry *entry = &file->entry;
    const struct compact_file data = {.spec_id = file->spec->id,
                                      .size_bytes = (uint64_t)i64_max(entry->size_bytes, 0),
                                      .rows = (uint64_t)entry->record_count,
                                      .is_unfit = changes->rules->is_for_gpu &&
                                                  !compact_was_laid_out(entry->path)};
    struct scan_partition *added;
    if (!is_new(changes, entry->snapshot_id, entry->sequence_number) ||
        (entry->content == MANIFEST_FILE_DATA && changes->rules->keys.count == 0 &&
         !compact_is_candidate(changes->rules, &data)))
        return OK;
    changes->is_all |=
        entry->content == MANIFEST_FILE_EQUALITY_DELETES && !file->spec->is_partitioned;
    return scan_partitions_add(changes->found, file, diag, &added);
}

status compact_find_changes(struct compact_job *job, struct diag *diag,
                            const struct scan_partitions **out)
{
    struct compact_view *view = &job->view;
    struct changes changes = {.rules = &job->rules,
                              .found = ARENA_NEW(&view->arena, struct scan_partitions)};
    struct table_scan_options options = compact_scan_options(job, NULL);
    struct table_scan scan;
    status result = OK;
    if (changes.found == NULL)
        return NO_MEMORY(diag);
    changes.found->arena = &view->arena;
    if (job->rules.since_ms != 0)
        TRY(remote_table_history(job->task->remote, &job->table, &view->arena, diag,
                                 &changes.history));
    options.streams_deletes = true;
    table_scan_init(&scan, &options, &view->arena, diag);
    for (size_t i = 0; i < view->list_entry_count && is_ok(result); i++)
        if (is_new(&changes, view->list_entries[i].snapshot_id,
                   view->list_entries[i].sequence_number))
            result = table_scan_add(&scan, &view->list_entries[i], i);
    if (is_ok(result))
        result = compact_each_file(job, &scan, note, &changes);
    table_scan_deinit(&scan);
    *out = changes.is_all ? NULL : changes.found;
    return result;
}
