/* SPDX-License-Identifier: Apache-2.0 */
/*
 * damage_watch.c - turns the results of the tasks verify-table into the condition (damage.h).
 *
 * D1  Every node reads each ended task once. A clean verdict ends the node's own reports too, and a
 *     new leader knows all verdicts at once. Only the leader raises them.
 * D2  Of two tasks that overlap, the one that began later counts.
 * D3  A damaged table is checked again each day. So the condition ends when its files are back, and
 *     the verdict is never older than the time for which tasks are kept.
 * D4  A verdict counts as long as its name belongs to the same table.
 */
#include "base/condition.h"
#include "server/background/scheduler/scheduler_internal.h"
#include "state/catalog/delta/delta.h"
#include "state/catalog/ident.h"
#include "state/catalog/lookup.h"
#include "state/jobs/names.h"
#include "table/delta/actions.h"

#include <inttypes.h>

enum { ENDED_AT_ONCE = 2000, RAISED_FOR_S = 10, AGAIN_MS = 86400000, KEPT_BYTES = 1 << 20 };
static const uint64_t every_ns = UINT64_C(1000000000);

struct checked {
    struct jobs_task task;
    const struct json *result;
    struct catalog_warehouse warehouse;
    struct catalog_ident ident;
    struct str subject;
};

/* NOT_FOUND: the task is no check that has a verdict. */
static status read_task(struct catalog_context *catalog, uint64_t id, struct checked *out)
{
    struct jobs_context jobs = {
        .view = catalog->view, .arena = catalog->arena, .diag = catalog->diag};
    const struct json *input = NULL;
    arena_rewind(catalog->arena, KEPT_BYTES);
    diag_reset(catalog->diag);
    TRY(jobs_get_task(&jobs, id, &out->task));
    if (out->task.state != JOBS_DONE || !str_is(out->task.work.kind, "verify-table"))
        return (status){STATUS_NOT_FOUND};
    TRY(json_parse_document(catalog->arena, out->task.work.input, catalog->diag, &input));
    TRY(json_parse_document(catalog->arena, out->task.result, catalog->diag, &out->result));
    if (json_get(out->result, "damaged") == NULL)
        return (status){STATUS_NOT_FOUND};
    TRY(catalog_ident_read(input, "table", "a task", catalog->arena, catalog->diag, &out->ident));
    TRY(catalog_warehouse_get(catalog->view, catalog->arena, json_text(input, "warehouse"),
                              catalog->options, catalog->diag, &out->warehouse));
    out->subject = damage_subject(out->warehouse.name, &out->ident, catalog->arena);
    return OK;
}

/* The table's verdict, or a free one, or else the oldest clean one. NULL: all are damaged. */
static struct damage_verdict *place_of(struct damage_watch *watch, uint64_t table)
{
    struct damage_verdict *oldest = NULL;
    for (struct damage_verdict *at = watch->verdicts; at < watch->verdicts + watch->count; at++) {
        if (at->table == table)
            return at;
        if (!at->is_damaged && (oldest == NULL || at->checked_ms < oldest->checked_ms))
            oldest = at;
    }
    return watch->count < DAMAGE_VERDICTS_MAX ? &watch->verdicts[watch->count++] : oldest;
}

static void take_verdict(struct scheduler *scheduler, const struct checked *checked)
{
    const struct damage_verdict verdict = {str_hash(checked->subject), checked->task.id,
                                           checked->task.started_ms, checked->task.ended_ms,
                                           json_i64_or(checked->result, "damaged", 0) > 0};
    struct damage_verdict *place = place_of(&scheduler->damage, verdict.table);
    /* Of two checks that overlap, the one that began later counts (D2). */
    if (place != NULL && place->table == verdict.table && place->started_ms > verdict.started_ms)
        return;
    if (place != NULL)
        *place = verdict;
    if (!verdict.is_damaged)
        condition_clear(scheduler->log, CONDITION_TABLE_DAMAGED, checked->subject);
}

/* Compares the UUID, since the name may belong to another table by now (D4). */
static bool has_table(struct catalog_context *catalog, const struct checked *checked)
{
    uint64_t ids[CATALOG_NAMESPACE_LEVELS_MAX + 1];
    struct catalog_delta_log table;
    size_t count = 0;
    return is_ok(catalog_lookup(catalog, checked->warehouse.id, CATALOG_OBJECT_TABLE,
                                &checked->ident, ids, &count)) &&
           count > checked->ident.level_count &&
           is_ok(catalog_delta_get(catalog, checked->warehouse.id, ids[count - 1], &table)) &&
           str_eq_nocase(table.uuid, json_text(checked->result, "table-uuid"));
}

static status apply_again(struct command *command, struct command_context *context)
{
    const struct entry *entry = command->user;
    struct jobs_task before, again;
    TRY(jobs_get_task(&context->jobs, entry->given->id, &before));
    before.work.unique = STR("");
    before.work.band = JOBS_MAINTENANCE;
    return jobs_submit(&context->jobs, &before.work, 0, &again);
}

static const struct command_operation check_again = {"TASK_SUBMIT", apply_again};

static void raise_verdict(struct scheduler *scheduler, struct catalog_context *catalog,
                          struct damage_verdict *verdict)
{
    uint64_t now_ms = node_log_time_ms(scheduler->node);
    struct checked checked;
    if (!is_ok(read_task(catalog, verdict->task, &checked)))
        return;
    if (!has_table(catalog, &checked)) { /* it may be restored, so the verdict is kept for a day */
        verdict->is_damaged = now_ms < verdict->checked_ms + AGAIN_MS;
        return;
    }
    const struct json *first = json_at(json_get(checked.result, "examples"), 0);
    struct str file = json_text(first, "file");
    condition_raise(scheduler->log,
                    (struct condition_note){.kind = CONDITION_TABLE_DAMAGED,
                                            .subject = checked.subject,
                                            .lapse_s = RAISED_FOR_S},
                    "missing or damaged files that task %" PRIu64 " has found: %" PRId64
                    "\n%.*s: %.*s (needed by %.*s)",
                    verdict->task, json_i64_or(checked.result, "damaged", 0),
                    STR_ARG(str_from_pos(file, (size_t)(str_rfind(file, '/') + 1))),
                    STR_ARG(json_text(first, "what")), STR_ARG(json_text(first, "needed-by")));
    if (now_ms < verdict->checked_ms + AGAIN_MS)
        return;
    struct entry entry = {.given = &checked.task};
    /* Check the table again each day, so that the condition ends when its files are back (D3). */
    verdict->checked_ms = now_ms;
    (void)is_ok(scheduler__propose(scheduler, &check_again, &entry, catalog->arena, catalog->diag));
}

static void look(struct scheduler *scheduler, struct jobs_context *jobs,
                 struct catalog_context *catalog)
{
    struct damage_watch *watch = &scheduler->damage;
    uint64_t *ids = NULL;
    size_t count = 0;
    if (!is_ok(jobs_ended_after(jobs, &watch->place, ENDED_AT_ONCE, &ids, &count)))
        return;
    for (size_t i = 0; i < count; i++) {
        struct checked checked;
        if (is_ok(read_task(catalog, ids[i], &checked)))
            take_verdict(scheduler, &checked);
    }
    if (count == ENDED_AT_ONCE || !node_is_leader(scheduler->node))
        return;
    for (size_t i = 0; i < watch->count; i++)
        if (watch->verdicts[i].is_damaged)
            raise_verdict(scheduler, catalog, &watch->verdicts[i]);
}

void damage_watch_run(struct scheduler *scheduler)
{
    uint64_t now_ns = scheduler->env->ops->monotonic_ns(scheduler->env);
    struct diag ignored = {.count = 0};
    struct kv_snapshot *snapshot = NULL;
    struct arena arena, scratch;
    if (now_ns - scheduler->damage.looked_ns < every_ns)
        return;
    scheduler->damage.looked_ns = now_ns;
    if (!is_ok(node_read_own(scheduler->node, &ignored, &snapshot)))
        return;
    arena_init(&arena, allocator_heap(), SCHEDULER_ARENA_BYTES);
    arena_init(&scratch, allocator_heap(), SCHEDULER_ARENA_BYTES);
    struct jobs_context jobs = {.view = &snapshot->reader, .arena = &arena, .diag = &ignored};
    struct catalog_context catalog = {
        .view = jobs.view, .arena = &scratch, .diag = &ignored, .options = scheduler->options};
    look(scheduler, &jobs, &catalog);
    arena_deinit(&scratch);
    arena_deinit(&arena);
    kv_snapshot_close(snapshot);
}
