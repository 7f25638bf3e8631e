/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tick.c - does what is due: rows whose keys begin with a time, oldest first.
 *
 * One tick does a bounded part and reports whether more is due, so that no log entry grows with the
 * work that has piled up.
 */
#include "state/jobs/jobs_internal.h"

enum { TASKS_MAX = 128, WORKERS_MAX = 4, ENDED_MAX = 100000 };
static const uint64_t keep_ms = UINT64_C(7) * 24 * 3600 * 1000;

struct due {
    struct str *keys;
    size_t count;
    size_t name_at; /* where the name begins in a key: after the time */
};

/* Finds up to `max` rows of the kind whose time is not after `until_ms`. */
static status find_due(struct jobs_context *context, enum key_jobs_kind kind, uint64_t until_ms,
                       size_t max, struct due *out)
{
    struct key prefix = key_jobs(kind);
    size_t count = 0;
    TRY(rows__keys(context, &prefix, &prefix, max, &out->keys, &out->count));
    while (count < out->count && key_read_u64(out->keys[count], prefix.size) <= until_ms)
        count++;
    out->count = count;
    out->name_at = prefix.size + 8;
    return OK;
}

typedef status act_on(struct jobs_context *context, struct str due);

/*
 * Handles each row separately. A row that cannot be read stays where it is, is reported in
 * `unread`, and does not stop the others. `max` is the number of rows that was asked for: if so
 * many were done, there may be more.
 */
static status do_each(struct jobs_context *context, const struct due *due, size_t max, act_on *act,
                      bool *out_more)
{
    size_t done = 0;
    for (size_t i = 0; i < due->count; i++) {
        size_t mark = kv_batch_mark(context->batch);
        status result = act(context, str_from_pos(due->keys[i], due->name_at));
        if (result.code == STATUS_CORRUPT) {
            kv_batch_rewind(context->batch, mark);
            context->unread =
                arena_copy(context->arena, str_from(diag_message(context->diag, result.code)));
            diag_reset(context->diag);
            continue;
        }
        TRY(result);
        done++;
    }
    *out_more |= done == max;
    return OK;
}

static status end_lease(struct jobs_context *context, struct str name)
{
    struct jobs_worker worker;
    TRY(rows__worker(context, name, &worker));
    return lease__end_worker(context, &worker);
}

static status end_leases(struct jobs_context *context, bool *out_more)
{
    struct due due;
    TRY(find_due(context, KEY_JOBS_LEASE, jobs__now(context), WORKERS_MAX, &due));
    return do_each(context, &due, WORKERS_MAX, end_lease, out_more);
}

static status end_short_lease(struct jobs_context *context, struct str name)
{
    struct jobs_worker worker;
    TRY(rows__worker(context, name, &worker));
    bool is_short = worker.lease_ms < JOBS_LEASE_MS_MIN && worker.lease_ms <= context->led_ms;
    return is_short ? lease__end_worker(context, &worker) : OK;
}

/* The leases that are kept stay due, so this never reports more. */
static status end_short_leases(struct jobs_context *context)
{
    size_t mark = kv_batch_mark(context->batch);
    struct due due;
    bool ignored = false;
    TRY(find_due(context, KEY_JOBS_LEASE, jobs__now(context), TASKS_MAX, &due));
    for (size_t i = 0, ended = 0; i < due.count && ended < WORKERS_MAX; i++) {
        struct due one = {&due.keys[i], 1, due.name_at};
        TRY(do_each(context, &one, 1, end_short_lease, &ignored));
        ended += kv_batch_mark(context->batch) != mark ? 1 : 0;
        mark = kv_batch_mark(context->batch);
    }
    return OK;
}

static status take_one(struct jobs_context *context, struct str id)
{
    struct jobs_task task;
    TRY(rows__task(context, key_read_u64(id, 0), &task));
    TRY(lease__take_back(context, &task));
    return task__yield(context, &task, 0);
}

/* Takes back the tasks that their workers should have given back (preempt.c). */
static status take_back(struct jobs_context *context, bool *out_more)
{
    struct due due;
    TRY(find_due(context, KEY_JOBS_STOP, jobs__now(context), TASKS_MAX, &due));
    return do_each(context, &due, TASKS_MAX, take_one, out_more);
}

static status wake_one(struct jobs_context *context, struct str id)
{
    struct jobs_task task;
    TRY(rows__task(context, key_read_u64(id, 0), &task));
    return task__move(context, &task, JOBS_READY);
}

static status wake_delayed(struct jobs_context *context, bool *out_more)
{
    struct due due;
    TRY(find_due(context, KEY_JOBS_DELAYED, jobs__now(context), TASKS_MAX, &due));
    return do_each(context, &due, TASKS_MAX, wake_one, out_more);
}

/* One success means that there may be more: the next time of the same schedule may have passed,
 * too. */
static status fire_schedules(struct jobs_context *context, bool *out_more)
{
    struct due due;
    TRY(find_due(context, KEY_JOBS_SCHEDULE, jobs__now(context), TASKS_MAX, &due));
    for (size_t i = 0; i < due.count; i++) {
        struct due one = {&due.keys[i], 1, due.name_at};
        TRY(do_each(context, &one, 1, definition__fire, out_more));
    }
    return OK;
}

static status forget(struct jobs_context *context, struct str key)
{
    struct jobs_task task;
    TRY(rows__task(context, key_read_u64(key, 0), &task));
    return task__forget(context, &task);
}

/* Removes tasks that ended long ago, and the oldest ones when there are too many. */
static status forget_ended(struct jobs_context *context, bool *out_more)
{
    struct jobs_counters counters;
    struct due due;
    uint64_t now = jobs__now(context);
    TRY(rows__counters(context, &counters));
    bool too_many = counters.ended > ENDED_MAX;
    TRY(find_due(context, KEY_JOBS_ENDED, too_many ? now : now - u64_min(now, keep_ms), TASKS_MAX,
                 &due));
    return do_each(context, &due, TASKS_MAX, forget, out_more);
}

status jobs_tick(struct jobs_context *context, bool keep_leases, bool *out_more)
{
    *out_more = false;
    if (!keep_leases)
        TRY(end_leases(context, out_more));
    else if (context->led_ms >= JOBS_STREAMS_LEASE_MS_MIN)
        TRY(end_short_leases(context));
    TRY(take_back(context, out_more));
    TRY(wake_delayed(context, out_more));
    TRY(fire_schedules(context, out_more));
    return forget_ended(context, out_more);
}

status jobs_due(struct kv_reader *view, struct arena *arena, struct diag *diag, uint64_t *out_ms)
{
    static const enum key_jobs_kind kinds[] = {KEY_JOBS_LEASE, KEY_JOBS_STOP, KEY_JOBS_DELAYED,
                                               KEY_JOBS_SCHEDULE, KEY_JOBS_ENDED};
    struct jobs_context context = {.view = view, .arena = arena, .diag = diag};
    struct jobs_counters counters;
    TRY(rows__counters(&context, &counters));
    *out_ms = counters.ended > ENDED_MAX ? 0 : UINT64_MAX;
    for (size_t i = 0; i < COUNTOF(kinds); i++) {
        struct due due;
        TRY(find_due(&context, kinds[i], UINT64_MAX, 1, &due));
        if (due.count == 1) {
            uint64_t at_ms = key_read_u64(due.keys[0], due.name_at - 8);
            *out_ms = u64_min(*out_ms, kinds[i] == KEY_JOBS_ENDED ? at_ms + keep_ms : at_ms);
        }
    }
    return OK;
}

static status has_rows(struct jobs_context context, enum key_jobs_kind kind, struct str name,
                       bool *out)
{
    struct key prefix = key_jobs(kind);
    struct str *keys;
    size_t count;
    key_text(&prefix, name);
    TRY(rows__keys(&context, &prefix, &prefix, 1, &keys, &count));
    *out = count > 0;
    return OK;
}

status jobs_has_ready(struct kv_reader *view, struct arena *arena, struct str queue,
                      struct diag *diag, bool *out)
{
    return has_rows((struct jobs_context){.view = view, .arena = arena, .diag = diag},
                    KEY_JOBS_TURN, queue, out);
}

status jobs_has_running(struct kv_reader *view, struct arena *arena, struct str worker,
                        struct diag *diag, bool *out)
{
    return has_rows((struct jobs_context){.view = view, .arena = arena, .diag = diag},
                    KEY_JOBS_LEASED, worker, out);
}
