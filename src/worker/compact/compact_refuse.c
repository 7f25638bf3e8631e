/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_refuse.c - files that a compaction leaves as they are, and why.
 *
 * R1  When a group fails because of its files, each file is rewritten alone as a test, and the
 *     output is thrown away. Files that fail alone stay unchanged, and a new plan is made without
 *     them.
 * R2  Some of the files are tested first, two neighbours among them, since files of two writers may
 *     alternate. When all of these fail, the others are not tested: the table has something that
 *     cannot be written.
 * R3  A file that the table lists twice shows its rows twice. An output made from one entry would
 *     replace both entries, so the file stays.
 * R4  When something is missing or denied, but each file can be rewritten alone, the store refuses
 *     the outputs. No file is the cause, so the task fails.
 * R5  When all tested files of a group are missing or denied, a mount may be lost for a while. The
 *     other groups go on. A task that has then committed nothing fails, and is tried again.
 */
#include "worker/compact/compact_internal.h"
#include "worker/suspicion.h"

#include <stdlib.h>

enum { TRIED_FIRST = 8 };

static int by_path(const void *left, const void *right)
{
    const struct compact_refused *a = left, *b = right;
    return str_cmp(a->path, b->path);
}

static bool is_refused(const struct compact_job *job, struct str path)
{
    const struct compact_refused wanted = {.path = path};
    return job->refused_known > 0 &&
           bsearch(&wanted, job->refused, job->refused_known, sizeof wanted, by_path) != NULL;
}

static status refuse(struct compact_job *job, const struct compact_source *source, const char *why,
                     bool is_disputed, struct diag *diag)
{
    struct arena *arena = job->task->arena;
    struct compact_refused refused = {arena_copy(arena, source->path),
                                      arena_copy(arena, str_from(why)), is_disputed};
    if (refused.path.data == NULL || refused.why.data == NULL ||
        !arena_grow(arena, (void **)&job->refused, sizeof refused, job->refused_count,
                    &job->refused_room))
        return NO_MEMORY(diag);
    job->refused[job->refused_count++] = refused;
    if (job->refused_count <= COMPACT_REFUSED_SHOWN)
        worker_task_log(job->task, LOG_WARN, "%.*s stays as it is: %s", STR_ARG(refused.path), why);
    return OK;
}

/* --- before there is a plan --- */

struct named {
    uint64_t hash; /* of the path */
    struct compact_source *source;
};

static int by_hash(const void *left, const void *right)
{
    const struct named *a = left, *b = right;
    if (a->hash != b->hash)
        return a->hash < b->hash ? -1 : 1;
    int order = str_cmp(a->source->path, b->source->path);
    return order != 0 ? order : (a->source > b->source) - (a->source < b->source);
}

/* Leaves a file that is listed twice, since rewriting one entry would replace both (R3). */
static status refuse_duplicates(struct compact_job *job, struct diag *diag)
{
    struct compact_snapshot *snapshot = &job->snapshot;
    struct arena arena;
    status result = OK;
    arena_init(&arena, allocator_heap(), SIZE_MAX);
    struct named *all = ARENA_ARRAY(&arena, struct named, snapshot->file_count + 1);
    if (all == NULL)
        result = NO_MEMORY(diag);
    for (size_t i = 0; i < snapshot->file_count && all != NULL; i++)
        all[i] = (struct named){str_hash(snapshot->files[i].path), &snapshot->files[i]};
    if (all != NULL)
        qsort(all, snapshot->file_count, sizeof *all, by_hash);
    for (size_t i = 1; i < snapshot->file_count && is_ok(result); i++) {
        struct compact_source *one = all[i - 1].source, *other = all[i].source;
        if (all[i - 1].hash != all[i].hash || !str_eq(one->path, other->path))
            continue;
        if (!one->stays && !is_refused(job, one->path))
            result = refuse(job, one, "the table has this file more than once", false, diag);
        one->stays = other->stays = true;
    }
    arena_deinit(&arena);
    return result;
}

static status refuse_unreadable(struct compact_job *job, struct diag *diag)
{
    struct arena arena;
    status result = OK;
    /* An engine reads all formats. But a part gets no files that its whole has left out. */
    bool takes_all = job->listing != NULL && json_get(job->task->input, "part") == NULL;
    arena_init(&arena, allocator_heap(), 1 << 20);
    for (size_t i = 0; i < job->snapshot.file_count && is_ok(result); i++) {
        struct compact_source *source = &job->snapshot.files[i];
        struct diag why = {.count = 0};
        struct str location;
        arena_rewind(&arena, 1 << 16);
        source->stays |= is_refused(job, source->path);
        if (source->stays)
            continue;
        status checked = source->is_parquet || takes_all
                             ? remote_table_file(&job->table, &arena, source->path, &why, &location)
                             : FAIL(&why, UNSUPPORTED, "it is in another format than Parquet");
        source->stays = !is_ok(checked);
        if (source->stays)
            result = refuse(job, source, diag_message(&why, checked.code), false, diag);
    }
    arena_deinit(&arena);
    return result;
}

status compact_refuse_known(struct compact_job *job, struct diag *diag)
{
    if (job->refused_count > 0)
        qsort(job->refused, job->refused_count, sizeof *job->refused, by_path);
    job->refused_known = job->refused_count;
    TRY(refuse_duplicates(job, diag));
    return refuse_unreadable(job, diag);
}

/* --- after a group has failed --- */

/* Whether neither waiting nor another worker would help, but other files may work. */
static bool is_about_files(status result)
{
    return result.code == STATUS_UNSUPPORTED || result.code == STATUS_INVALID ||
           result.code == STATUS_NOT_FOUND || result.code == STATUS_DENIED ||
           result.code == STATUS_INTERNAL || result.code == STATUS_DISPUTED ||
           result.code == STATUS_TOO_LARGE;
}

/* An internal error may leave the library's database unusable. */
static void forget_engine(struct compact_job *job)
{
    pthread_mutex_lock(&job->lock);
    engine_close(job->engine);
    job->engine = NULL;
    pthread_mutex_unlock(&job->lock);
}

bool compact_blames_files(struct compact_job *job, status failure)
{
    struct diag ignored = {.count = 0};
    if (!is_about_files(failure))
        return false;
    if (failure.code == STATUS_INTERNAL)
        forget_engine(job);
    if (!is_ok(compact_take_engine(job, &ignored))) /* the engine is the cause, not the files */
        return false;
    compact_give_engine(job);
    if (suspicion_is_raised_by(failure))
        atomic_store(&job->task->has_met_bad_file, true);
    return true;
}

struct trial {
    struct compact_job *job;
    const struct compact_group *group;
    struct compact_refused *why; /* of each file; zeros: it can be rewritten, or was not tried */
    size_t tried, failed;
    struct arena *arena;
};

/* Rewrites one file alone as a test, to find out whether it made its group fail (R1). */
static status try_file(struct trial *trial, size_t index, struct diag *diag)
{
    const struct compact_group *group = trial->group;
    const struct compact_group alone = {.way = group->way == COMPACT_SPLICE ? COMPACT_REWRITE
                                                                            : group->way,
                                        .files = &group->files[index],
                                        .file_count = 1,
                                        .size_bytes = group->files[index].size_bytes,
                                        .outputs = 1,
                                        .is_trial = true};
    struct compact_made made;
    struct diag why = {.count = 0};
    struct arena arena;
    TRY(worker_task_check(trial->job->task, diag));
    arena_init(&arena, allocator_heap(), trial->job->task->memory_bytes);
    status result = compact_rewrite(trial->job, &alone, &arena, &why, &made);
    arena_deinit(&arena);
    trial->tried++;
    if (is_ok(result))
        return OK;
    const char *text = diag_message(&why, result.code);
    if (!is_about_files(result))
        return diag_fail(diag, result.code, __FILE__, __LINE__, "%s", text);
    if (result.code == STATUS_INTERNAL)
        forget_engine(trial->job);
    trial->failed++;
    trial->why[index].is_disputed =
        result.code == STATUS_DISPUTED || result.code == STATUS_TOO_LARGE;
    return TEXT_COPY(trial->arena, trial->why[index].why, str_from(text), diag);
}

/* Tests a sample first, and skips the other files if the whole sample fails (R2). */
static status try_files(struct trial *trial, struct diag *diag)
{
    size_t count = trial->group->file_count;
    size_t stride = (count + TRIED_FIRST - 1) / TRIED_FIRST;
    for (size_t i = 0; i < count; i++)
        if (i % stride == 0 || i == 1)
            TRY(try_file(trial, i, diag));
    for (size_t i = 2; i < count && trial->failed < trial->tried; i++)
        if (i % stride != 0)
            TRY(try_file(trial, i, diag));
    return OK;
}

static status refuse_failed(const struct trial *trial, struct diag *diag)
{
    struct compact_job *job = trial->job;
    status result = OK;
    pthread_mutex_lock(&job->lock);
    for (size_t i = 0; i < trial->group->file_count && is_ok(result); i++)
        if (trial->why[i].why.data != NULL)
            result = refuse(job, &job->snapshot.files[trial->group->files[i].index],
                            trial->why[i].why.data, trial->why[i].is_disputed, diag);
    job->leaves_others |= is_ok(result);
    pthread_mutex_unlock(&job->lock);
    return result;
}

status compact_refuse_file(struct compact_job *job, const struct compact_source *source,
                           const struct diag *why, struct diag *diag)
{
    bool is_disputed = why->count > 0 && why->frames[0].code == STATUS_DISPUTED;
    pthread_mutex_lock(&job->lock);
    status result = refuse(job, source, diag_message(why, STATUS_UNSUPPORTED), is_disputed, diag);
    pthread_mutex_unlock(&job->lock);
    return result;
}

status compact_refuse_group(struct compact_job *job, const struct compact_group *group,
                            const struct diag *why, struct diag *diag)
{
    for (size_t i = 0; i < group->file_count; i++)
        TRY(compact_refuse_file(job, &job->snapshot.files[group->files[i].index], why, diag));
    return OK;
}

void compact_leave_others(struct compact_job *job)
{
    pthread_mutex_lock(&job->lock);
    job->leaves_others = true;
    pthread_mutex_unlock(&job->lock);
}

status compact_check_reached(const struct compact_job *job, struct diag *diag)
{
    if (!job->has_unreachable_group || job->report.commits > 0 || job->refused_count == 0)
        return OK;
    /* A mount may be missing only for a while, so fail in a way that is retried (R5). */
    return FAIL(
        diag, UNAVAILABLE,
        "could not reach the table's data files; check that this worker can read them: %.*s",
        STR_ARG(job->refused[job->refused_count - 1].why));
}

status compact_judge(struct compact_job *job, const struct compact_group *group, status failure,
                     struct arena *arena, struct diag *diag, bool *out_all)
{
    struct trial trial = {.job = job,
                          .group = group,
                          .why = ARENA_ARRAY(arena, struct compact_refused, group->file_count),
                          .arena = arena};
    struct diag other = {.count = 0};
    bool is_place = failure.code == STATUS_NOT_FOUND || failure.code == STATUS_DENIED;
    if (!compact_blames_files(job, failure))
        return failure;
    *out_all = group->file_count == 1 && !is_place;
    if (*out_all)
        return OK;
    if (trial.why == NULL)
        return NO_MEMORY(diag);
    status result = try_files(&trial, &other);
    if (!is_ok(result)) {
        *diag = other;
        return result;
    }
    /* Each file can be rewritten alone, so the store must be refusing the outputs (R4). */
    if (is_place && trial.failed == 0)
        return failure;
    pthread_mutex_lock(&job->lock);
    job->has_unreachable_group |= is_place && trial.tried > 1 && trial.failed == trial.tried;
    pthread_mutex_unlock(&job->lock);
    *out_all = trial.failed == trial.tried || trial.failed == 0; /* 0: they only fail together */
    return *out_all ? OK : refuse_failed(&trial, diag);
}
