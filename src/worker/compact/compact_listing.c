/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_listing.c - notes what the plans choose, for a program (compact_program.c).
 */
#include "worker/compact/compact_internal.h"

#include <stdlib.h>

enum { MEMORY_SHARE = 16 /* of the task's memory, for the text of the groups */ };

void compact_list_table(struct compact_job *job)
{
    const struct json *snapshot = table_current_json(job->table.metadata);
    job->listing->snapshot_id = -1;
    (void)json_as_i64(json_get(snapshot, "snapshot-id"), &job->listing->snapshot_id);
    job->listing->table_bytes =
        (uint64_t)i64_max(table_totals(job->table.metadata->current).bytes, 0);
}

static void write_group(struct compact_job *job, const struct compact_group *group)
{
    const struct compact_source *sources = job->snapshot.files;
    const struct scan_partition *last = NULL;
    struct json_writer *w = &job->listing->w;
    jw_object(w);
    jw_put_i64(w, "spec-id",
               job->rules.changes_spec ? job->rules.output_spec : group->files->spec_id);
    jw_put_u64(w, "outputs", group->outputs);
    if (job->rules.keys.count > 0) {
        const struct clustering_group *cluster = group->files->cluster;
        clustering_keys_put(&job->rules.keys, job->table.metadata->schema, w);
        jw_put_str(w, "mark",
                   clustering_mark(&job->rules.keys, cluster != NULL ? cluster->spread : 1,
                                   &job->view.arena));
    }
    jw_put_array(w, "partitions");
    for (size_t i = 0; i < group->file_count; i++) {
        const struct scan_partition *partition = sources[group->files[i].index].partition;
        if (partition != last)
            scan_partition_write(partition, &job->view.arena, w);
        last = partition;
    }
    jw_end(w);
    jw_put_array(w, "files");
    for (size_t i = 0; i < group->file_count; i++) {
        jw_object(w);
        jw_put_str(w, "path", sources[group->files[i].index].path);
        jw_put_u64(w, "bytes", group->files[i].size_bytes);
        jw_end(w);
    }
    jw_end(w);
    jw_end(w);
}

struct noting {
    struct compact_job *job;
    const struct compact_source *source;
    bool has_room;
    struct arena name; /* for the present delete file */
    struct diag *diag;
    status checked;
};

static void note_delete(void *context, struct compact_applied *delete)
{
    struct noting *noting = context;
    struct compact_listing *listing = noting->job->listing;
    struct str location;
    arena_rewind(&noting->name, 1 << 16);
    if (is_ok(noting->checked) && noting->job->table.is_confined) /* the engine would read it */
        noting->checked = remote_table_file(&noting->job->table, &noting->name,
                                            delete->entry.file.path, noting->diag, &location);
    if (data_path_named(&delete->entry.file).data == NULL ||
        delete->partition != noting->source->partition)
        return;
    noting->has_room &= ARENA_GROW(noting->job->task->arena, listing->deletes,
                                   listing->delete_count, listing->delete_room);
    if (noting->has_room)
        listing->deletes[listing->delete_count++] = hash128(delete->entry.file.path, 0);
}

static status note_deletes(struct compact_job *job, const struct compact_group *group,
                           struct diag *diag)
{
    struct noting noting = {.job = job, .has_room = true, .diag = diag, .checked = OK};
    arena_init(&noting.name, allocator_heap(), 1 << 20);
    for (size_t i = 0; i < group->file_count; i++) {
        noting.source = &job->snapshot.files[group->files[i].index];
        compact_each_delete(&job->snapshot, noting.source, note_delete, &noting);
    }
    arena_deinit(&noting.name);
    TRY(noting.checked);
    return noting.has_room ? OK : NO_MEMORY(diag);
}

static int by_hash(const void *left, const void *right)
{
    return memcmp(left, right, sizeof(struct hash128));
}

/* A scan of some partitions cannot tell otherwise whether a file that it has not seen is gone, or
 * lies in another partition than its delete file. */
void compact_recall_deletes(struct compact_job *job, const struct scan_partitions *partitions)
{
    const struct compact_listing *listing = job->sweeps;
    for (size_t i = 0; i < job->snapshot.delete_count && listing->delete_count > 0; i++) {
        struct compact_applied *delete = job->snapshot.deletes[i];
        struct hash128 path = hash128(delete->entry.file.path, 0);
        if (partitions == NULL || scan_partitions_find(partitions, delete->partition->id) != NULL)
            delete->knows_all |= bsearch(&path, listing->deletes, listing->delete_count,
                                         sizeof path, by_hash) != NULL;
    }
}

status compact_list_groups(struct compact_job *job, const struct compact_plan *plan,
                           struct diag *diag)
{
    struct compact_report *report = &job->report;
    for (size_t i = 0; i < plan->group_count; i++) {
        struct compact_group *group = &plan->groups[i];
        if (job->listing->text.size > job->task->memory_bytes / MEMORY_SHARE) {
            report->left[COMPACT_LEFT_LIMIT] += group->file_count;
            continue;
        }
        TRY(compact_check_for_engine(job, group, diag));
        if (group->file_count == 0)
            continue;
        TRY(note_deletes(job, group, diag));
        write_group(job, group);
        report->removed_files += group->file_count;
        report->removed_bytes += group->size_bytes;
        report->spent_bytes += group->size_bytes;
        report->clustered_bytes += group->files->cluster != NULL ? group->size_bytes : 0;
        report->added_files += group->outputs;
    }
    return worker_task_check(job->task, diag);
}

void compact_list_end(struct compact_listing *listing)
{
    if (listing->delete_count > 0)
        qsort(listing->deletes, listing->delete_count, sizeof *listing->deletes, by_hash);
}
