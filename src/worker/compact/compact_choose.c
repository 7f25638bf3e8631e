/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_choose.c - tells the planner (compact_plan.h) what it needs to know of a snapshot's
 * files.
 */
#include "worker/compact/compact_internal.h"
#include "worker/kinds/tiers.h"

enum { PARTED_SHARE = 10 };

struct counting {
    const struct compact_source *source;
    struct compact_file *file;
    bool has_vectors; /* the table's format has them */
};

/* How many of a file's rows a delete file removes: all that it names, when it is for this file
 * alone. Otherwise the file's share by row count, among the known files that the delete file may
 * apply to. */
static uint64_t count_deleted(const struct compact_source *source,
                              const struct compact_applied *delete)
{
    uint64_t count = (uint64_t)delete->entry.file.record_count;
    if (delete->entry.file.content == MANIFEST_FILE_POSITION_DELETES &&
        data_path_named(&delete->entry.file).data != NULL)
        return count;
    if (!delete->knows_all || delete->rows == 0)
        return 0;
    double share = (double)source->rows / (double)delete->rows;
    return u64_min((uint64_t)((double)count * share), source->rows);
}

static void count_delete(void *context, struct compact_applied *delete)
{
    const struct counting *counting = context;
    counting->file->deleted_rows += count_deleted(counting->source, delete);
    /* A copied file can keep a deletion vector, but no other deletes. */
    counting->file->must_decode |= !delete->entry.file.has_content_offset || !counting->has_vectors;
}

/* Files that are old enough for cheaper storage stay unchanged: reading them costs money, and so
 * does writing them again. */
static bool is_cooling(const struct tiers *tiers, const struct compact_source *source,
                       int64_t now_ms)
{
    const struct data_file file = {.spec_id = source->partition->spec->id,
                                   .partition = source->partition->values,
                                   .partition_count = source->partition->count};
    return tiers_of(tiers, &file, now_ms) != TIER_HOT;
}

/* Rows that are sorted or move to other partitions are on this machine three times: in the inputs,
 * in an intermediate form, and in the outputs. */
static status check_spec(struct compact_job *job, struct diag *diag)
{
    struct compact_rules *rules = &job->rules;
    rules->parted_bytes_max =
        u64_min(rules->parted_bytes_max, job->task->scratch_bytes / PARTED_SHARE);
    if (rules->changes_spec && table_find_spec(job->table.metadata, rules->output_spec) == NULL)
        return FAIL(diag, ILLEGAL_ARGUMENT, "the table has no partition spec %d",
                    rules->output_spec);
    return OK;
}

status compact_choose(struct compact_job *job, const struct scan_partitions *partitions,
                      struct arena *arena, struct diag *diag, struct compact_plan *out)
{
    const struct compact_snapshot *snapshot = &job->snapshot;
    struct env *env = job->task->env;
    int64_t now_ms = (int64_t)(env->ops->wall_ns(env) / 1000000);
    struct tiers tiers;
    size_t count = 0;
    /* Format version 1 has no sequence numbers, but its writers list the newest commit first. */
    bool is_numbered = job->table.metadata->format_version >= 2;
    int64_t place = 0;
    TRY(check_spec(job, diag));
    TRY(compact_snapshot_read(job, partitions, arena, diag));
    if (job->sweeps != NULL)
        compact_recall_deletes(job, partitions);
    TRY(compact_refuse_known(job, diag));
    TRY(compact_read_tracked(job, arena, diag));
    TRY(tiers_open(arena, job->table.metadata, diag, &tiers));
    struct compact_file *files = ARENA_ARRAY(arena, struct compact_file, snapshot->file_count + 1);
    if (files == NULL)
        return NO_MEMORY(diag);
    for (size_t i = 0; i < snapshot->file_count; i++) {
        const struct compact_source *source = &snapshot->files[i];
        struct counting counting = {source, &files[count],
                                    job->table.metadata->format_version >= 3};
        place -= i > 0 && source->snapshot_id != source[-1].snapshot_id;
        if (source->stays || is_cooling(&tiers, source, now_ms))
            continue;
        files[count++] =
            (struct compact_file){.index = i,
                                  .arrival = is_numbered ? source->sequence_number : place,
                                  .spec_id = source->partition->spec->id,
                                  .partition = source->partition->key,
                                  .size_bytes = source->size_bytes,
                                  .rows = source->rows,
                                  .row_groups = source->row_groups,
                                  .delete_files = source->delete_count,
                                  .is_keyed = source->is_keyed,
                                  .must_decode = snapshot->tracked != NULL};
        compact_each_delete(snapshot, source, count_delete, &counting);
    }
    if (job->rules.is_for_gpu)
        TRY(compact_find_unfit(job, files, count, diag));
    if (job->rules.keys.count > 0)
        TRY(compact_cluster(job, files, &count, arena, diag));
    return compact_plan_make(&job->rules, files, count, arena, diag, out);
}
