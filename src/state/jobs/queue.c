/* SPDX-License-Identifier: Apache-2.0 */
/*
 * queue.c - the state of a task: the one place that changes it (Q1), the turns of tenants (Q3), and
 * tasks that wait for room in a pool.
 *
 * Fairness is start-time fair queueing over dominant resources. When a tenant gets a task, its
 * virtual time grows by the largest share of the fleet that the task takes, divided by the tenant's
 * weight. The tenant with the least virtual time is next, in each band separately. A tenant that is
 * new or comes back after a pause starts at the virtual time of the tenant that was served last. So
 * no tenant saves up turns, and no tenant pays for what it used while it was alone.
 */
#include "state/jobs/jobs_internal.h"

static struct key place_key(const struct jobs_task *task)
{
    struct key key = {.size = 0};
    switch (task->state) {
    case JOBS_DELAYED:
        key = key_jobs(KEY_JOBS_DELAYED);
        key_u64(&key, task->not_before_ms);
        break;
    case JOBS_READY:
        key = key_jobs(KEY_JOBS_READY);
        key_text(&key, task->work.queue);
        key_byte(&key, (unsigned char)task->work.band);
        key_text(&key, task->work.tenant);
        break;
    case JOBS_BLOCKED:
        key = key_jobs(KEY_JOBS_BLOCKED);
        key_text(&key, task->blocked_by);
        break;
    case JOBS_RUNNING:
        key = key_jobs(KEY_JOBS_LEASED);
        key_text(&key, task->worker);
        break;
    default:
        key = key_jobs(KEY_JOBS_ENDED);
        key_u64(&key, task->ended_ms);
        break;
    }
    key_u64(&key, task->id);
    return key;
}

static bool has_ended(uint64_t state)
{
    return state >= JOBS_DONE;
}

/* --- turns of tenants --- */

static struct key turns_of(const struct jobs_work *work)
{
    struct key key = key_jobs(KEY_JOBS_TURN);
    key_text(&key, work->queue);
    key_byte(&key, (unsigned char)work->band);
    return key;
}

static struct key turn_key(const struct jobs_work *work, uint64_t virtual_time)
{
    struct key key = turns_of(work);
    key_u64(&key, virtual_time);
    key_name(&key, work->tenant);
    return key;
}

/* Where the virtual time begins for a tenant that had no ready task in that band. */
static status first_time(struct jobs_context *context, const struct jobs_work *work, uint64_t *out)
{
    struct key prefix = turns_of(work);
    uint64_t clocks[JOBS_BANDS];
    struct str *keys;
    size_t count;
    TRY(rows__keys(context, &prefix, &prefix, 1, &keys, &count));
    TRY(rows__clocks(context, work->queue, clocks));
    *out = clocks[work->band];
    if (count > 0)
        *out = u64_max(*out, key_read_u64(keys[0], prefix.size));
    return OK;
}

static status move_clock(struct jobs_context *context, const struct jobs_work *work, uint64_t time)
{
    uint64_t clocks[JOBS_BANDS];
    TRY(rows__clocks(context, work->queue, clocks));
    if (time <= clocks[work->band])
        return OK;
    clocks[work->band] = time;
    return rows__clocks_put(context, work->queue, clocks);
}

static status join_turns(struct jobs_context *context, const struct jobs_work *work)
{
    struct jobs_share share;
    uint64_t first = 0;
    TRY(rows__share(context, work, &share));
    if (share.ready[work->band]++ == 0) {
        uint64_t *time = &share.virtual_time[work->band];
        TRY(first_time(context, work, &first));
        *time = u64_max(*time, first);
        struct key turn = turn_key(work, *time);
        TRY(rows__mark(context, &turn));
    }
    return rows__share_put(context, work, &share);
}

/* Removes one ready task from the tenant's turns. `cost` is what the tenant pays for it. */
static status leave_turns(struct jobs_context *context, const struct jobs_work *work, uint64_t cost)
{
    struct jobs_share share;
    TRY(rows__share(context, work, &share));
    ASSERT(share.ready[work->band] > 0);
    uint64_t *time = &share.virtual_time[work->band];
    struct key turn = turn_key(work, *time);
    TRY(kv_delete(context->batch, key_str(&turn), context->diag));
    if (cost > 0)
        TRY(move_clock(context, work, *time));
    *time += cost * 100 / share.weight;
    if (--share.ready[work->band] > 0) {
        turn = turn_key(work, *time);
        TRY(rows__mark(context, &turn));
    }
    return rows__share_put(context, work, &share);
}

/* The largest share of the fleet that the task takes, in millionths; at least 1,000. */
static status cost_of(struct jobs_context *context, const struct jobs_work *work, uint64_t *out)
{
    struct jobs_counters counters;
    TRY(rows__counters(context, &counters));
    *out = 1000;
    for (size_t i = 0; i < JOBS_RESOURCES; i++)
        if (counters.capacity.of[i] > 0)
            *out = u64_max(*out, (uint64_t)work->need.of[i] * 1000000 / counters.capacity.of[i]);
    return OK;
}

status jobs_weight(struct jobs_context *context, struct str queue, struct str tenant,
                   uint32_t weight)
{
    struct jobs_work work = {.queue = queue, .tenant = tenant};
    struct jobs_share share;
    TRY(rows__check_stored_name(queue, "a queue", context->diag));
    TRY(name_rule_check(tenant, "a tenant", context->diag));
    if (weight == 0 || weight > 1000)
        return FAIL(context->diag, INVALID, "a weight must be between 1 and 1000");
    TRY(rows__share(context, &work, &share));
    share.weight = weight;
    return rows__share_put(context, &work, &share);
}

/* --- changing the state --- */

static status count_ended(struct jobs_context *context, int change)
{
    struct jobs_counters counters;
    TRY(rows__counters(context, &counters));
    counters.ended += (uint64_t)(int64_t)change;
    return rows__counters_put(context, &counters);
}

static status count_waiting(struct jobs_context *context, struct str name, int change)
{
    struct jobs_pool pool;
    TRY(rows__pool(context, name, &pool));
    pool.waiting += (uint64_t)(int64_t)change;
    return rows__pool_put(context, name, &pool);
}

/* A queue's load counts its unfinished tasks, so it follows each change of state (Q6). */
static status count_load(struct jobs_context *context, const struct jobs_task *task, uint64_t was)
{
    struct jobs_load load;
    bool was_due = was == JOBS_READY || was == JOBS_RUNNING;
    bool is_due = task->state == JOBS_READY || task->state == JOBS_RUNNING;
    TRY(rows__load(context, task->work.queue, &load));
    uint64_t *before = &load.tasks[has_ended(was) ? JOBS_NO_STATE : was];
    *before = jobs__less(*before, 1);
    load.tasks[has_ended(task->state) ? JOBS_NO_STATE : task->state]++;
    load.tasks[JOBS_NO_STATE] = 0;
    for (size_t i = 0; i < JOBS_RESOURCES && was_due != is_due; i++)
        load.need[i] = is_due ? load.need[i] + task->work.need.of[i]
                              : jobs__less(load.need[i], task->work.need.of[i]);
    return rows__load_put(context, task->work.queue, &load);
}

static status leave(struct jobs_context *context, struct jobs_task *task, bool is_served)
{
    struct key old = place_key(task);
    uint64_t cost = 0;
    TRY(kv_delete(context->batch, key_str(&old), context->diag));
    TRY(preempt__forget(context, task));
    if (has_ended(task->state))
        return count_ended(context, -1);
    if (task->state == JOBS_BLOCKED)
        return count_waiting(context, task->blocked_by, -1);
    if (task->state != JOBS_READY)
        return OK;
    if (is_served)
        TRY(cost_of(context, &task->work, &cost));
    return leave_turns(context, &task->work, cost);
}

static status enter(struct jobs_context *context, const struct jobs_task *task)
{
    struct key new = place_key(task);
    struct str shape = {"", 0};
    if (task->state == JOBS_READY)
        TRY(shape__of(context, &task->work, &shape));
    TRY(kv_put(context->batch, key_str(&new), shape, context->diag));
    if (has_ended(task->state))
        return count_ended(context, 1);
    if (task->state == JOBS_BLOCKED)
        return count_waiting(context, task->blocked_by, 1);
    return task->state == JOBS_READY ? join_turns(context, &task->work) : OK;
}

/* Q7. Other tasks may wait for room that this ready task was going to ask for. If it stops being
 * ready and does not run, they are woken. */
static status give_way(struct jobs_context *context, const struct jobs_task *task)
{
    for (size_t i = 0; i < task->work.uses.count; i++)
        if (!str_eq(task->work.uses.items[i].pool, task->blocked_by))
            TRY(pool__wake(context, task->work.uses.items[i].pool));
    return OK;
}

/* A task holds its unique name only until it ends (Q5). */
static status hold_name(struct jobs_context *context, const struct jobs_task *task, bool was_open)
{
    bool is_open = !has_ended(task->state);
    if (task->work.unique.size == 0 || was_open == is_open)
        return OK;
    return rows__unique_put(context, task->work.unique, is_open ? task->id : 0);
}

static status place(struct jobs_context *context, struct jobs_task *task, enum jobs_state state,
                    struct str blocked_by)
{
    uint64_t was = task->state;
    if (was != JOBS_NO_STATE)
        TRY(leave(context, task, state == JOBS_RUNNING));
    task->state = state;
    task->blocked_by = blocked_by;
    task->ended_ms = has_ended(state) ? jobs__now(context) : 0;
    TRY(enter(context, task));
    TRY(count_load(context, task, was));
    TRY(hold_name(context, task, was != JOBS_NO_STATE && !has_ended(was)));
    TRY(rows__task_put(context, task));
    return was == JOBS_READY && state != JOBS_RUNNING ? give_way(context, task) : OK;
}

status task__move(struct jobs_context *context, struct jobs_task *task, enum jobs_state state)
{
    ASSERT(state != JOBS_BLOCKED);
    return place(context, task, state, (struct str){"", 0});
}

status task__block(struct jobs_context *context, struct jobs_task *task, struct str pool)
{
    return place(context, task, JOBS_BLOCKED, pool);
}

status task__queue(struct jobs_context *context, struct jobs_task *task)
{
    return task__move(context, task,
                      task->not_before_ms > jobs__now(context) ? JOBS_DELAYED : JOBS_READY);
}

status task__create(struct jobs_context *context, struct jobs_task *task)
{
    struct jobs_counters counters;
    uint64_t same = 0;
    TRY(rows__unique(context, task->work.unique, &same));
    if (same != 0)
        return rows__task(context, same, task);
    /* Every task is created here, so none misses the defaults (Q8). */
    work__set_defaults(&task->work);
    TRY(rows__counters(context, &counters));
    task->id = counters.next_task++;
    task->created_ms = jobs__now(context);
    task->traceparent = context->traceparent;
    TRY(rows__counters_put(context, &counters));
    if (task->definition.size > 0) {
        struct key key = key_jobs(KEY_JOBS_OF_DEFINITION);
        key_text(&key, task->definition);
        key_u64(&key, task->id);
        TRY(rows__mark(context, &key));
    }
    return task__queue(context, task);
}

/* --- pools --- */

enum { WAKE_MAX = 64, POOLS_LOOKED_AT = 256 };

static uint64_t amount_of(const struct jobs_task *task, struct str pool)
{
    for (size_t i = 0; i < task->work.uses.count; i++)
        if (str_eq(task->work.uses.items[i].pool, pool))
            return task->work.uses.items[i].amount;
    return 0;
}

/* A task that is woken asks for its room again when its turn comes, so waking too many does no
 * harm. */
status pool__wake(struct jobs_context *context, struct str name)
{
    struct key prefix = key_jobs(KEY_JOBS_BLOCKED);
    struct jobs_pool pool;
    struct jobs_task task;
    struct str *keys;
    size_t count;
    TRY(rows__pool(context, name, &pool));
    uint64_t room = pool.capacity > pool.used ? pool.capacity - pool.used : 0;
    if (pool.waiting == 0 || room == 0)
        return OK;
    key_text(&prefix, name);
    TRY(rows__keys(context, &prefix, &prefix, (size_t)u64_min(room, WAKE_MAX), &keys, &count));
    for (size_t i = 0; i < count && room > 0; i++) {
        TRY(rows__task(context, key_read_u64(keys[i], prefix.size), &task));
        room -= u64_min(room, amount_of(&task, name));
        TRY(task__move(context, &task, JOBS_READY));
    }
    return OK;
}

static status is_for(struct jobs_context *context, const struct jobs_task *task,
                     const struct jobs_worker *worker, bool *out)
{
    struct str shape;
    TRY(shape__of(context, &task->work, &shape));
    *out = false;
    for (size_t i = 0; i < worker->queue_count; i++)
        *out |= str_eq(worker->queues[i], task->work.queue) && shape__fits(shape, worker);
    return OK;
}

/* Wakes tasks of one pool in their order, as long as there is room for the next one. */
static status wake_in_pool(struct jobs_context *context, struct str name,
                           const struct jobs_worker *worker, size_t *left, bool *out_found)
{
    struct key prefix = key_jobs(KEY_JOBS_BLOCKED);
    struct jobs_pool pool;
    struct jobs_task task;
    struct str *keys;
    size_t count;
    TRY(rows__pool(context, name, &pool));
    if (pool.used >= pool.capacity)
        return OK;
    key_text(&prefix, name);
    TRY(rows__keys(context, &prefix, &prefix, *left, &keys, &count));
    for (size_t i = 0; i < count && !*out_found; i++, --*left) {
        TRY(rows__task(context, key_read_u64(keys[i], prefix.size), &task));
        if (pool.used + u64_min(amount_of(&task, name), pool.capacity) > pool.capacity)
            return OK;
        TRY(is_for(context, &task, worker, out_found));
        TRY(task__move(context, &task, JOBS_READY));
    }
    return OK;
}

/* Goes on until a task fits this worker: a woken task may fit no worker now, and no room is kept
 * for it. */
status pool__wake_for(struct jobs_context *context, const struct jobs_worker *worker,
                      bool *out_found)
{
    const struct key prefix = key_jobs(KEY_JOBS_BLOCKED);
    struct key from = prefix;
    size_t left = WAKE_MAX;
    *out_found = false;
    for (size_t i = 0; i < POOLS_LOOKED_AT && left > 0 && !*out_found; i++) {
        struct str *keys;
        size_t count;
        TRY(rows__keys(context, &prefix, &from, 1, &keys, &count));
        if (count == 0)
            return OK;
        struct str name = str_slice(keys[0], prefix.size, keys[0].size - sizeof(uint64_t) - 1);
        TRY(wake_in_pool(context, name, worker, &left, out_found));
        from = prefix;
        key_bytes(&from, name);
        key_byte(&from, 1); /* after all tasks that wait for this pool */
    }
    return OK;
}

status jobs_pool(struct jobs_context *context, struct str name, uint32_t capacity)
{
    struct jobs_pool pool;
    TRY(rows__check_stored_name(name, "a pool", context->diag));
    if (capacity == 0)
        return FAIL(context->diag, INVALID, "a pool needs a capacity of at least 1");
    TRY(rows__pool(context, name, &pool));
    pool.capacity = capacity;
    TRY(rows__pool_put(context, name, &pool));
    return pool__wake(context, name);
}
