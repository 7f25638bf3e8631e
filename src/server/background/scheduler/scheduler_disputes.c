/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scheduler_disputes.c - the condition of a table whose last compaction has left disputed files.
 *
 * It ends with a compaction that has looked at all files and disputes none, or with the table.
 */
#include "base/condition.h"
#include "base/property.h"
#include "server/background/scheduler/scheduler_internal.h"
#include "state/catalog/ident.h"
#include "state/catalog/lookup.h"

#include <inttypes.h>

struct compaction {
    const struct json *input, *result;
    struct str subject;
};

/* False: the task is no compaction that is done, or its table is gone. */
static bool read_task(const struct scheduler *scheduler, const struct jobs_task *task,
                      const struct jobs_context *jobs, struct compaction *out)
{
    struct diag ignored = {.count = 0};
    struct catalog_context catalog = {
        .view = jobs->view, .arena = jobs->arena, .options = scheduler->options, .diag = &ignored};
    uint64_t ids[CATALOG_NAMESPACE_LEVELS_MAX + 1];
    struct catalog_warehouse warehouse;
    struct catalog_ident ident;
    size_t count = 0;
    if (task->state != JOBS_DONE || !str_is(task->work.kind, "compact") ||
        !is_ok(json_parse_document(jobs->arena, task->work.input, NULL, &out->input)) ||
        !is_ok(json_parse_document(jobs->arena, task->result, NULL, &out->result)) ||
        !is_ok(catalog_ident_read(out->input, "table", "a task", jobs->arena, &ignored, &ident)) ||
        !is_ok(catalog_warehouse_get(jobs->view, jobs->arena, json_text(out->input, "warehouse"),
                                     scheduler->options, &ignored, &warehouse)) ||
        !is_ok(catalog_lookup(&catalog, warehouse.id, CATALOG_OBJECT_TABLE, &ident, ids, &count)))
        return false;
    out->subject = damage_subject(warehouse.name, &ident, jobs->arena);
    return count > ident.level_count;
}

/* A task with parts leaves it to them to name their disputes. */
static bool has_seen_all(const struct compaction *task)
{
    static const char *const bounds[] = {"limits", "where", "part", "branch"};
    bool is_whole = !property_flag(task->input, "dry-run", false);
    for (size_t i = 0; i < COUNTOF(bounds); i++)
        is_whole &= json_is_null(json_get(task->input, bounds[i]));
    return is_whole && (json_u64_or(task->result, "parts", 0) == 0 ||
                        json_u64_or(task->result, "refused-data-files", 0) == 0);
}

void scheduler__note_dispute(struct scheduler *scheduler, const struct jobs_task *task,
                             struct jobs_context *jobs)
{
    struct compaction done;
    size_t at = 0;
    if (!read_task(scheduler, task, jobs, &done))
        return;
    uint64_t table = str_hash(done.subject);
    while (at < scheduler->disputed_count && scheduler->disputed[at].work != table)
        at++;
    bool is_known = at < scheduler->disputed_count;
    if (json_get(done.result, "disputed") == NULL) {
        if (is_known && has_seen_all(&done))
            scheduler->disputed[at] = scheduler->disputed[--scheduler->disputed_count];
    } else if (is_known) {
        scheduler->disputed[at].task = task->id;
    } else if (at < SCHEDULER_FAILED_MAX) {
        scheduler->disputed[scheduler->disputed_count++] =
            (struct scheduler_failed){task->id, table, task->ended_ms};
    }
}

void scheduler__raise_disputes(struct scheduler *scheduler, struct jobs_context *jobs)
{
    uint64_t now_ms = node_log_time_ms(scheduler->node);
    for (size_t i = scheduler->disputed_count; i-- > 0;) {
        const struct scheduler_failed *known = &scheduler->disputed[i];
        struct compaction done;
        struct jobs_task task;
        arena_rewind(jobs->arena, 1 << 20);
        if (!is_ok(jobs_get_task(jobs, known->task, &task)) ||
            !read_task(scheduler, &task, jobs, &done)) {
            scheduler->disputed[i] = scheduler->disputed[--scheduler->disputed_count];
            continue;
        }
        const struct json *disputed = json_get(done.result, "disputed");
        struct str file = json_text(disputed, "file");
        file = str_from_pos(file, (size_t)(str_rfind(file, '/') + 1));
        condition_raise(
            scheduler->log,
            (struct condition_note){.kind = CONDITION_DISPUTED,
                                    .subject = done.subject,
                                    .lasted_ms = now_ms - u64_min(now_ms, known->since_ms)},
            "task %" PRIu64 " has left the file %.*s as it is\n%.*s", task.id,
            STR_ARG(str_cut(file, 100)), STR_ARG(json_text(disputed, "why")));
    }
}
