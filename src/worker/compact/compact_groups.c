/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_groups.c - carries out the groups of a plan, with a few commits on the way.
 *
 * G1  A group that cannot be rewritten leaves its files unchanged, and the other groups continue.
 * G2  Small groups mostly wait for the storage. So as many run side by side as the task's memory
 *     allows. They share one data engine and take turns with it.
 * G3  A commit costs requests and a snapshot, whatever its size. So there are few commits, each
 *     with many groups or bytes.
 * G4  A sort that nobody has asked for must not keep files from being merged.
 */
#include "io/net/parallel.h"
#include "worker/compact/compact_internal.h"

#include <inttypes.h>

enum {
    COMMITS = 10,
    COMMIT_GROUPS = 256, /* a commit is made after this many groups or bytes */
    COMMIT_BYTES = 256 << 20,
    SMALL_BYTES = 16 << 20,
    SIDE_BY_SIDE_MAX = 16,
    FETCHERS = 4 /* for each group that runs beside others */
};

struct batch {
    struct compact_job *job;
    const struct compact_group *groups;
    struct compact_made *made; /* one for each group */
    struct arena *arenas;
    bool *done;
    size_t count;
    atomic_size_t used_bytes; /* by all arenas together */
};

/* --- one group --- */

static status do_group(struct compact_job *job, const struct compact_group *group,
                       struct arena *arena, struct diag *diag, struct compact_made *out)
{
    if (group->way == COMPACT_SPLICE) {
        status joined = compact_splice(job, group, true, arena, diag, out);
        if (joined.code != STATUS_UNSUPPORTED)
            return joined;
        diag_reset(diag);
    }
    return compact_rewrite(job, group, arena, diag, out);
}

/* G1: *out_done is false when no method can process the files. */
static status run_group(struct compact_job *job, const struct compact_group *group,
                        struct arena *arena, struct diag *diag, struct compact_made *out,
                        bool *out_done)
{
    bool all = false;
    status result = do_group(job, group, arena, diag, out);
    *out_done = is_ok(result);
    if (is_ok(result) || job->erasing != NULL) /* An erasure must not leave a file as it is. */
        return result;
    if (group->way == COMPACT_SORT && job->rules.keeps_order && group->files->cluster == NULL &&
        (result.code == STATUS_UNSUPPORTED || result.code == STATUS_NOSPACE ||
         result.code == STATUS_NOMEM)) { /* G4 */
        struct compact_group plain = *group;
        plain.way = COMPACT_REWRITE;
        worker_task_log(job->task, LOG_WARN, "%zu files are merged without being sorted: %s",
                        group->file_count, diag_message(diag, result.code));
        diag_reset(diag);
        return run_group(job, &plain, arena, diag, out, out_done);
    }
    if (result.code != STATUS_DISPUTED || !out->has_refused)
        TRY(compact_judge(job, group, result, arena, diag, &all));
    const struct diag why = *diag;
    diag_reset(diag);
    if (!all)
        return OK;
    bool may_copy = group->way == COMPACT_REWRITE || group->way == COMPACT_SPLICE;
    return may_copy && result.code != STATUS_DISPUTED
               ? compact_join_alike(job, group, &why, arena, diag, out, out_done)
               : compact_refuse_group(job, group, &why, diag);
}

static status run_one(struct batch *batch, size_t index, struct diag *diag)
{
    ASSERT(index < batch->count && !batch->done[index] && !batch->groups[index].is_trial);
    struct compact_job *job = batch->job;
    struct arena *arena = &batch->arenas[index];
    TRY(worker_task_check(job->task, diag));
    TRY(run_group(job, &batch->groups[index], arena, diag, &batch->made[index],
                  &batch->done[index]));
    ASSERT(!batch->done[index] ||
           batch->made[index].input_count <= batch->groups[index].file_count);
    pthread_mutex_lock(&job->lock);
    job->report.groups_done++;
    job->report.spent_bytes += batch->groups[index].size_bytes;
    worker_task_progress(job->task, "rewriting", job->report.groups_done, job->report.groups,
                         "groups");
    if (batch->done[index])
        worker_task_log(job->task, LOG_INFO,
                        "group %" PRIu64 " of %" PRIu64 ": %zu files, %" PRIu64
                        " bytes, became %zu",
                        job->report.groups_done, job->report.groups, batch->made[index].input_count,
                        batch->groups[index].size_bytes, batch->made[index].output_count);
    pthread_mutex_unlock(&job->lock);
    size_t used = atomic_fetch_add(&batch->used_bytes, arena->used_bytes) + arena->used_bytes;
    return used > job->task->memory_bytes
               ? FAIL(diag, NOMEM, "no memory for what came of %zu groups", batch->count)
               : OK;
}

/* --- many --- */

struct stretch {
    struct batch *batch;
    size_t first;
};

static status run_next(void *context, size_t index, struct diag *diag)
{
    struct stretch *stretch = context;
    return run_one(stretch->batch, stretch->first + index, diag);
}

static bool is_small(const struct compact_group *group)
{
    return group->size_bytes <= SMALL_BYTES;
}

/* G2: a group holds its files at most twice: when they are fetched, and when an output is
 * stored. */
static uint32_t side_by_side(const struct compact_job *job)
{
    uint64_t fit = job->task->memory_bytes / 4 / (2 * (uint64_t)SMALL_BYTES);
    return (uint32_t)u64_max(u64_min(fit, SIDE_BY_SIDE_MAX), 1);
}

static status run_all(struct batch *batch, struct diag *diag)
{
    struct compact_job *job = batch->job;
    uint32_t fetchers = job->fetchers;
    status result = OK;
    for (size_t first = 0, next; first < batch->count && is_ok(result); first = next) {
        struct stretch stretch = {batch, first};
        for (next = first; next < batch->count && is_small(&batch->groups[next]);)
            next++;
        if (next - first > 1) {
            job->fetchers = FETCHERS;
            job->groups_at_once = (uint32_t)u64_min(side_by_side(job), next - first);
            result = parallel_run(job->groups_at_once, next - first, run_next, &stretch, diag);
            job->fetchers = fetchers;
            job->groups_at_once = 0;
        } else {
            next = first + 1;
            result = run_one(batch, first, diag);
        }
    }
    return result;
}

static status commit_batch(struct batch *batch, struct diag *diag)
{
    size_t done = 0;
    for (size_t i = 0; i < batch->count; i++)
        if (batch->done[i])
            batch->made[done++] = batch->made[i];
    return done == 0 ? OK : compact_commit(batch->job, batch->made, done, diag);
}

/* The limit of bytes holds for all attempts of a task together. */
static status save_spent(struct compact_job *job, struct arena *arena, struct diag *diag)
{
    struct str text = arena_printf(arena, "{\"spent-bytes\":%" PRIu64 "}", job->report.spent_bytes);
    return text.data == NULL ? NO_MEMORY(diag) : worker_task_checkpoint(job->task, text, diag);
}

/* Runs some groups, then commits them. */
static status run_batch(struct compact_job *job, const struct compact_group *groups, size_t count,
                        struct arena *arena, struct diag *diag)
{
    struct batch batch = {.job = job,
                          .groups = groups,
                          .made = ARENA_ARRAY(arena, struct compact_made, count),
                          .arenas = ARENA_ARRAY(arena, struct arena, count),
                          .done = ARENA_ARRAY(arena, bool, count),
                          .count = count};
    if (batch.made == NULL || batch.arenas == NULL || batch.done == NULL)
        return FAIL(diag, NOMEM, "no memory for %zu groups", count);
    for (size_t i = 0; i < count; i++)
        arena_init(&batch.arenas[i], allocator_heap(), job->task->memory_bytes);
    status result = run_all(&batch, diag);
    if (is_ok(result) && job->rules.has_limits)
        result = save_spent(job, arena, diag);
    if (is_ok(result))
        result = commit_batch(&batch, diag);
    for (size_t i = 0; i < count; i++)
        arena_deinit(&batch.arenas[i]);
    return result;
}

/* Puts many groups into one commit, since each commit costs requests and a snapshot (G3). */
static size_t size_batch(const struct compact_plan *plan, size_t first)
{
    size_t least = (plan->group_count + COMMITS - 1) / COMMITS, count = 0;
    uint64_t bytes = 0;
    while (first + count < plan->group_count &&
           (count < least || (count < COMMIT_GROUPS && bytes < COMMIT_BYTES)))
        bytes += plan->groups[first + count++].size_bytes;
    return count;
}

bool compact_lacks_row_ids(const struct compact_job *job)
{
    for (size_t i = 0; i < job->snapshot.file_count && job->table.metadata->format_version >= 3;
         i++)
        if (job->snapshot.files[i].first_row_id < 0)
            return true;
    return false;
}

status compact_run_groups(struct compact_job *job, const struct compact_plan *plan,
                          struct diag *diag)
{
    bool lacks_ids = compact_lacks_row_ids(job);
    struct arena arena;
    status result = OK;
    arena_init(&arena, allocator_heap(), job->task->memory_bytes);
    for (size_t i = 0, count; i < plan->group_count && is_ok(result); i += count) {
        job->plans_anew = i > 0 && lacks_ids;
        if (job->plans_anew)
            break;
        count = job->partial_progress ? size_batch(plan, i) : plan->group_count;
        ASSERT(count > 0 && count <= plan->group_count - i);
        job->is_last_batch = i + count == plan->group_count;
        result = run_batch(job, &plan->groups[i], count, &arena, diag);
        arena_reset(&arena);
    }
    arena_deinit(&arena);
    return result;
}
