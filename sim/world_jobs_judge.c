/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_jobs_judge.c - what the log says of tasks, against the rules of world_jobs.h.
 *
 * Rows are read by their keys and members alone, not by the scheduler's code: what that forgets is
 * seen here.
 */
#include "base/json.h"
#include "sim/world_jobs.h"
#include "state/kv/keys.h"

#include <inttypes.h>

enum { TASKS_MAX = 512, FENCES_MAX = 16, CAPACITY = 1000 };
static const uint64_t every_ms = 3600000; /* of the schedule */

enum state { NONE, WAITS, RUNS, DONE, GIVEN_UP };
struct seen_task {
    enum state state;
    uint64_t fence;
    uint64_t cpu;
    uint32_t worker; /* hash of its name */
    bool is_locked;
    bool is_unique;
    bool is_scheduled;
    enum state state_before; /* the entry `index` */
    uint64_t fence_before;
    uint64_t index;
    uint64_t commits;
    struct {
        uint64_t fence;
        uint64_t commits;
    } by_fence[FENCES_MAX]; /* the last ones, in turn */
    size_t fences;
};
struct jobs_judge {
    struct seen_task tasks[TASKS_MAX];
    uint64_t scheduled; /* tasks of the schedule */
    uint64_t begun_ms;  /* of the schedule; 0: there is none yet */
    uint64_t served_ms; /* its time that has come last */
};

#define BREAKS(rule, task, text)                                                                   \
    world_fail(world, rule, "task %" PRIu64 " at entry %" PRIu64 ": " text,                        \
               (uint64_t)((task) - judge->tasks), index)

static struct str text_of(const struct json *row, const char *name)
{
    struct str text = {"", 0};
    (void)json_as_str(json_get(row, name), &text);
    return text;
}

static uint64_t number_of(const struct json *row, const char *name)
{
    uint64_t number = 0;
    (void)json_as_u64(json_get(row, name), &number);
    return number;
}

static enum state state_of(struct str name)
{
    return str_is(name, "running")                               ? RUNS
           : str_is(name, "done")                                ? DONE
           : str_is(name, "parked") || str_is(name, "cancelled") ? GIVEN_UP
                                                                 : WAITS;
}

/* --- rows --- */

static void see_task(struct world *world, struct jobs_judge *judge, uint64_t index, uint64_t id,
                     const struct json *row)
{
    struct seen_task *task = &judge->tasks[id % TASKS_MAX];
    ASSERT(id < TASKS_MAX);
    enum state state = state_of(text_of(row, "state"));
    uint64_t fence = number_of(row, "fence");
    bool is_new = task->state == NONE;
    task->index = index;
    task->state_before = task->state;
    task->fence_before = task->fence;
    if (state != task->state && task->state >= DONE)
        BREAKS("jobs-J3", task, "it had ended");
    if (state == RUNS && (task->state != RUNS || fence != task->fence)) {
        if (fence != index || fence <= task->fence)
            BREAKS("jobs-J1", task, "its fence is not the entry's index");
        task->by_fence[task->fences++ % FENCES_MAX].fence = fence;
        task->by_fence[(task->fences - 1) % FENCES_MAX].commits = 0;
        if (task->fences > 1)
            world->result->rare[SIM_RARE_WORLD_JOBS_AGAIN]++;
    }
    world->result->rare[SIM_RARE_WORLD_JOBS_ROOM] += json_get(row, "stop-by-ms") != NULL;
    if (state != task->state && state == DONE)
        world->result->rare[SIM_RARE_WORLD_JOBS_DONE]++;
    task->state = state;
    task->fence = fence;
    task->cpu = number_of(json_get(row, "need"), "cpu-milli");
    task->worker = (uint32_t)str_hash(text_of(row, "worker"));
    task->is_locked = json_get(row, "pools") != NULL;
    task->is_unique = json_get(row, "unique") != NULL;
    task->is_scheduled = json_get(row, "definition") != NULL;
    judge->scheduled += is_new && task->is_scheduled;
}

static void see_definition(struct jobs_judge *judge, const struct json *row)
{
    judge->served_ms = number_of(row, "served-ms");
    if (judge->begun_ms == 0)
        judge->begun_ms = judge->served_ms;
}

/* J2, J6. The task's row of the same entry was seen before this one: its key comes first. */
static void see_commit(struct world *world, struct jobs_judge *judge, uint64_t index, uint64_t id,
                       struct str value)
{
    struct seen_task *task = &judge->tasks[id % TASKS_MAX];
    struct cursor in = cursor_of(value);
    uint64_t fence = cursor_u64le(&in);
    uint64_t number = cursor_u64le(&in);
    bool is_now = task->index == index;
    if ((is_now ? task->state_before : task->state) != RUNS ||
        (is_now ? task->fence_before : task->fence) != fence)
        BREAKS("jobs-J2", task, "a commit came under a fence that was not current");
    if (number != task->commits + 1)
        BREAKS("jobs-J6", task, "its commits do not follow each other");
    task->commits = number;
    for (size_t i = 0; i < FENCES_MAX; i++)
        task->by_fence[i].commits += task->by_fence[i].fence == fence;
}

/* --- what holds at every index --- */

static void check_schedule(struct world *world, const struct jobs_judge *judge, uint64_t index)
{
    uint64_t times = (judge->served_ms - judge->begun_ms) / every_ms;
    if (judge->scheduled != times)
        world_fail(world, "jobs-J4",
                   "at entry %" PRIu64 " the schedule has made %" PRIu64 " tasks, and its time has "
                   "come %" PRIu64 " times",
                   index, judge->scheduled, times);
}

static void check_shares(struct world *world, struct jobs_judge *judge, uint64_t index)
{
    size_t locked = 0;
    size_t unique = 0;
    for (size_t i = 0; i < TASKS_MAX; i++) {
        const struct seen_task *task = &judge->tasks[i];
        uint64_t used = 0;
        locked += task->state == RUNS && task->is_locked;
        unique += (task->state == RUNS || task->state == WAITS) && task->is_unique;
        for (size_t k = 0; task->state == RUNS && k < TASKS_MAX; k++)
            if (judge->tasks[k].state == RUNS && judge->tasks[k].worker == task->worker)
                used += judge->tasks[k].cpu;
        if (used > CAPACITY)
            BREAKS("jobs-J5", task, "its worker has more than it can do");
    }
    if (locked > 1 || unique > 1)
        world_fail(world, "jobs-J5",
                   "at entry %" PRIu64 " %zu tasks run under one lock, and %zu "
                   "have one unique name",
                   index, locked, unique);
}

void jobs_judge_entry(struct world *world, struct jobs_judge *judge, uint64_t index,
                      struct kv_payload *payload)
{
    struct json_limits limits = json_limits_document();
    struct arena arena;
    struct kv_write write;
    bool found = true;
    bool any = false;
    arena_init(&arena, allocator_heap(), 8 << 20);
    while (is_ok(kv_payload_next(payload, NULL, &write, &found)) && found) {
        const struct json *row = NULL;
        if (write.is_delete || write.key.size < 2)
            continue;
        if (write.key.data[0] == 'X')
            see_commit(world, judge, index, key_read_u64(write.key, 1), write.value);
        if (write.key.data[0] != 'J')
            continue;
        any = true;
        char kind = write.key.data[1];
        if ((kind == KEY_JOBS_TASK || kind == KEY_JOBS_DEFINITION) &&
            !is_ok(json_parse(&arena, write.value, &limits, NULL, &row)))
            world_fail(world, "jobs", "a row of entry %" PRIu64 " cannot be read", index);
        if (kind == KEY_JOBS_DEFINITION)
            see_definition(judge, row);
        if (kind == KEY_JOBS_TASK)
            see_task(world, judge, index, key_read_u64(write.key, 2), row);
    }
    arena_deinit(&arena);
    if (!any)
        return;
    check_shares(world, judge, index);
    check_schedule(world, judge, index);
}

/* --- for answers --- */

bool jobs_judge_holds(const struct jobs_judge *judge, uint64_t id, uint64_t fence)
{
    const struct seen_task *task = &judge->tasks[id % TASKS_MAX];
    return task->state == RUNS && task->fence == fence;
}

uint64_t jobs_judge_commits(const struct jobs_judge *judge, uint64_t id, uint64_t fence)
{
    const struct seen_task *task = &judge->tasks[id % TASKS_MAX];
    for (size_t i = 0; i < FENCES_MAX; i++)
        if (task->by_fence[i].fence == fence)
            return task->by_fence[i].commits;
    return 0;
}

size_t jobs_judge_open(const struct jobs_judge *judge)
{
    size_t open = 0;
    for (size_t i = 0; i < TASKS_MAX; i++)
        open += judge->tasks[i].state == WAITS || judge->tasks[i].state == RUNS;
    return open;
}

struct jobs_judge *jobs_judge_create(void)
{
    struct jobs_judge *judge = mem_zalloc(sizeof(*judge));
    ASSERT(judge != NULL);
    return judge;
}

void jobs_judge_destroy(struct jobs_judge *judge)
{
    mem_free(judge);
}
