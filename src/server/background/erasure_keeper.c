/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erasure_keeper.c - advances the items of erasures whose time has come or whose task has ended.
 */
#include "server/background/erasure_keeper.h"

#include "base/condition.h"
#include "base/hash_table.h"
#include "base/timefmt.h"
#include "replica/node/proposal.h"
#include "server/background/loop.h"
#include "state/catalog/rows.h"
#include "state/command/erasure_steps.h"

#include <inttypes.h>

enum {
    IDLE_PAUSE_MS = 250,
    BUSY_PAUSE_NS = 20 * 1000 * 1000,
    BUSY_MS = 2000,
    CONDITIONS_MS = 3000,
    STEP_BYTES = 256 << 20
};

struct erasure_keeper {
    struct erasure_keeper_config config;
    struct loop loop;
    uint64_t stepped_ms, raised_ms; /* by the log's clock */
};

/* --- conditions --- */

static status raise_for(struct erasure_keeper *keeper, struct catalog_context *context,
                        const struct erasure_due *due, bool is_first)
{
    const uint64_t now_ms = node_log_time_ms(keeper->loop.node);
    struct catalog_warehouse warehouse;
    struct erasure erasure;
    struct erasure_item item;
    struct str subject;
    char time[TIMEFMT_SIZE];
    TRY(erasure_get(context, due->erasure, &erasure));
    const bool is_overdue = is_first && now_ms > erasure.deadline_ms;
    if (erasure.state != ERASURE_RUNNING || (!is_overdue && !due->is_stuck))
        return OK;
    TRY(catalog_warehouse_by_id(context, due->place.warehouse, &warehouse));
    TRY(erasure_item_get(context, due->erasure, due->place, &item));
    TRY(TEXT_PRINTF(context->arena, subject, context->diag, "%.*s/%" PRIu64,
                    STR_ARG(warehouse.name), erasure.id));
    timefmt_iso_ms(erasure.deadline_ms, time);
    /* The problem may name a file, and so a partition value. A log line must not have that. */
    condition_raise(
        keeper->config.log,
        (struct condition_note){.kind = now_ms > erasure.deadline_ms ? CONDITION_ERASURE_OVERDUE
                                                                     : CONDITION_ERASURE_STUCK,
                                .subject = subject},
        "the deadline is %s; %" PRIu64 " tables are not done, and one is at the step %s", time,
        erasure.open_items, erasure_step_name(item.step));
    return OK;
}

static void sweep_conditions(void *owner, struct arena *arena)
{
    const struct erasure_keeper *keeper = owner;
    (void)arena;
    condition_sweep(keeper->config.log, CONDITION_ERASURE_STUCK);
    condition_sweep(keeper->config.log, CONDITION_ERASURE_OVERDUE);
}

static status raise_conditions(struct erasure_keeper *keeper, struct catalog_context *context)
{
    struct hash_table seen = {.arena = context->arena};
    struct buf all = rows__buf(context);
    TRY(erasure_due_items(context, UINT64_MAX, &all));
    for (size_t i = 0; i < BUF_COUNT(all, struct erasure_due); i++) {
        const struct erasure_due *due = &BUF_ITEMS(all, struct erasure_due)[i];
        bool is_first = false;
        TRY(hash_table_add(&seen, hash_table_number(due->erasure), context->diag, NULL, &is_first));
        if (is_first || due->is_stuck)
            TRY(raise_for(keeper, context, due, is_first));
    }
    sweep_conditions(keeper, context->arena);
    return OK;
}

/* --- steps --- */

static status find_ready(struct erasure_keeper *keeper, struct catalog_context *context,
                         struct buf *out)
{
    struct jobs_context jobs = {
        .view = context->view, .arena = context->arena, .diag = context->diag};
    const uint64_t now_ms = node_log_time_ms(keeper->loop.node);
    struct buf all = rows__buf(context);
    TRY(erasure_due_items(context, now_ms, &all));
    for (size_t i = 0; i < BUF_COUNT(all, struct erasure_due); i++) {
        const struct erasure_due *due = &BUF_ITEMS(all, struct erasure_due)[i];
        bool is_ready = false;
        TRY(erasure_is_ready(&jobs, due, &is_ready));
        if (is_ready)
            buf_append(out, due, sizeof(*due));
    }
    TRY(buf_finish(out, "the open erasures", context->diag));
    if (now_ms < keeper->raised_ms + CONDITIONS_MS)
        return OK;
    keeper->raised_ms = now_ms;
    loop_report(&keeper->loop, raise_conditions(keeper, context), context->diag);
    diag_reset(context->diag);
    return OK;
}

static status apply_step(struct command *command, struct command_context *context)
{
    return erasure_advance(context, command->user);
}

static status take_step(struct erasure_keeper *keeper, struct erasure_due *due, struct diag *diag)
{
    static const struct command_operation step = {"ERASURE_STEP", apply_step};
    const struct command command = {.operation = &step,
                                    .user = due,
                                    .options = keeper->config.options,
                                    .audit = keeper->config.audit};
    struct arena arena;
    arena_init(&arena, allocator_heap(), STEP_BYTES);
    const status result = proposal_run(keeper->loop.node, &command, &arena, diag);
    arena_deinit(&arena);
    if (is_ok(result))
        keeper->stepped_ms = node_log_time_ms(keeper->loop.node);
    return result;
}

static status lead(void *owner, struct arena *arena, struct diag *diag)
{
    struct erasure_keeper *keeper = owner;
    struct kv_snapshot *snapshot = NULL;
    TRY(node_read_own(keeper->loop.node, diag, &snapshot));
    struct catalog_context context = {.view = &snapshot->reader,
                                      .arena = arena,
                                      .stamp = snapshot->meta.stamp,
                                      .options = keeper->config.options,
                                      .diag = diag};
    struct buf ready = rows__buf(&context);
    const status found = find_ready(keeper, &context, &ready);
    kv_snapshot_close(snapshot);
    TRY(found);
    for (size_t i = 0; i < BUF_COUNT(ready, struct erasure_due) && loop_may_go_on(&keeper->loop);
         i++) {
        diag_reset(diag);
        loop_report(&keeper->loop,
                    take_step(keeper, &BUF_ITEMS(ready, struct erasure_due)[i], diag), diag);
    }
    /* Most tasks of an erasure are short, and its user waits for all of them in turn. */
    if (node_log_time_ms(keeper->loop.node) < keeper->stepped_ms + BUSY_MS)
        keeper->loop.pause_ns = BUSY_PAUSE_NS;
    return OK;
}

static const struct loop_kind loop_kind = {.name = "erasures",
                                           .pause_ms = IDLE_PAUSE_MS,
                                           .lead = lead,
                                           .follow = sweep_conditions,
                                           .failure_event = "erasure.step.failed"};

status erasure_keeper_open(const struct erasure_keeper_config *config, struct diag *diag,
                           struct erasure_keeper **out)
{
    struct erasure_keeper *keeper = mem_zalloc(sizeof(*keeper));
    if (keeper == NULL)
        return FAIL(diag, NOMEM, "could not start the thread that carries out erasures");
    keeper->config = *config;
    keeper->loop = (struct loop){&loop_kind, keeper, config->node, config->log};
    const status result = loop_start(&keeper->loop, config->env, diag);
    if (!is_ok(result)) {
        mem_free(keeper);
        return result;
    }
    *out = keeper;
    return OK;
}

void erasure_keeper_close(struct erasure_keeper *keeper)
{
    if (keeper == NULL)
        return;
    background_close(&keeper->loop.background);
    mem_free(keeper);
}
