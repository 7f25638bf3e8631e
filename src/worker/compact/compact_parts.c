/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_parts.c - lets all workers share a large compaction.
 *
 * Each piece becomes a task with the input of the whole and a member "part". Parts have different
 * partitions, so none takes the files of another. The result of the whole is the sum of its parts.
 */
#include "worker/compact/compact_internal.h"
#include "worker/run/task_parts.h"

#include <inttypes.h>

enum { PARTS_MAX = 2048 };

struct whole {
    struct task_parts parts;
    struct compact_job *job;
};

/* Of all refused files only the first is kept by name: the parts have the others. */
static status read_refused(struct compact_job *job, const struct json *result, struct diag *diag)
{
    const struct json *first = json_at(json_get(result, "refused"), 0);
    struct compact_refused refused = {.is_disputed = false};
    if (job->refused_count > 0 || !json_as_str(json_get(first, "file"), &refused.path) ||
        !json_as_str(json_get(first, "why"), &refused.why))
        return OK;
    if (!ARENA_GROW(job->task->arena, job->refused, job->refused_count, job->refused_room))
        return NO_MEMORY(diag);
    job->refused[job->refused_count++] = refused;
    job->report.refused_files -= job->report.refused_files > 0;
    return OK;
}

static void write_sums(struct task_parts *parts, struct json_writer *w)
{
    const struct compact_job *job = CONTAINER_OF(parts, struct whole, parts)->job;
    struct compact_report report = job->report;
    report.refused_files += job->refused_count;
    compact_report_write(&report, w);
    if (job->refused_count == 0)
        return;
    jw_put_array(w, "refused");
    jw_object(w);
    jw_put_str(w, "file", job->refused->path);
    jw_put_str(w, "why", job->refused->why);
    jw_end(w);
    jw_end(w);
}

static status add_part(struct task_parts *parts, const struct json *part, struct diag *diag)
{
    struct compact_job *job = CONTAINER_OF(parts, struct whole, parts)->job;
    const struct json *result =
        json_get(part, str_is(json_text(part, "state"), "done") ? "result" : "checkpoint");
    struct compact_report report;
    /* Nobody knows whether the partitions of a removed part are done. */
    job->report.groups_lost += part == NULL;
    compact_report_read(result, &report);
    compact_report_add(&job->report, &report);
    return read_refused(job, result, diag);
}

static struct whole whole_of(struct compact_job *job)
{
    return (struct whole){{job->task, "rewriting", add_part, write_sums}, job};
}

status compact_share(struct compact_job *job, const struct compact_pieces *pieces,
                     struct diag *diag)
{
    struct whole whole = whole_of(job);
    struct str *texts = NULL;
    ASSERT(job->is_divided && !job->dry_run);
    if (pieces->count > PARTS_MAX)
        return OK;
    TRY(ALLOCATE(job->task->arena, texts, pieces->count, diag));
    for (size_t i = 0; i < pieces->count; i++) {
        const struct compact_piece *piece = &pieces->items[i];
        struct buf text;
        buf_init(&text, job->task->arena, SIZE_MAX);
        buf_printf(&text, "{\"partitions\":%.*s", STR_ARG(piece->partitions));
        if (piece->groups.size > 0)
            buf_printf(&text, ",\"groups\":%.*s", STR_ARG(piece->groups));
        if (piece->is_for_engine)
            buf_str(&text, STR(",\"engine\":true"));
        if (job->rules.has_limits)
            buf_printf(&text, ",\"max-bytes\":%" PRIu64, u64_min(piece->bytes_max, INT64_MAX));
        buf_byte(&text, '}');
        TRY(buf_finish(&text, "a part of a compaction", diag));
        texts[i] = buf_view(&text);
    }
    job->report.parts += pieces->count;
    job->refused_count = 0; /* the parts find them again */
    if (job->report.engine_bytes > 0)
        worker_task_log(job->task, LOG_INFO, "%" PRIu64 " bytes go to engine-queue",
                        job->report.engine_bytes);
    return task_parts_share(&whole.parts, texts, pieces->count, diag);
}

status compact_collect_parts(struct compact_job *job, struct diag *diag)
{
    struct whole whole = whole_of(job);
    compact_report_read(job->task->checkpoint, &job->report);
    TRY(read_refused(job, job->task->checkpoint, diag));
    TRY(task_parts_collect(&whole.parts, diag));
    if (whole.parts.failure.size > 0)
        return FAIL(diag, INVALID, "the compaction is not complete, since %.*s",
                    STR_ARG(whole.parts.failure));
    compact_write_result(job, &job->report);
    return OK;
}
