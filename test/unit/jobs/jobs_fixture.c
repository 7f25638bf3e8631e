/* SPDX-License-Identifier: Apache-2.0 */
/*
 * jobs_fixture.c - see jobs_fixture.h.
 */
#include "jobs_fixture.h"

#include "state/jobs/jobs_internal.h"

#include <stdio.h>

void fixture_open(struct jobs_fixture *fixture)
{
    *fixture = (struct jobs_fixture){.now_ms = UINT64_C(1767225600000)}; /* 2026-01-01, Thursday */
    arena_init(&fixture->arena, allocator_heap(), UINT64_C(1) << 30);
    ASSERT(is_ok(mem_store_open(allocator_heap(), &fixture->diag, &fixture->store)));
}

void fixture_close(struct jobs_fixture *fixture)
{
    kv_store_close(fixture->store);
    arena_deinit(&fixture->arena);
}

void fixture_forget(struct jobs_fixture *fixture)
{
    arena_rewind(&fixture->arena, 1 << 20);
}

static status read_zone(void *self, struct str name, struct arena *arena, struct diag *diag,
                        const struct zone **out)
{
    const struct jobs_fixture *fixture = self;
    char path[200];
    char *bytes = arena_alloc(arena, ZONE_FILE_MAX);
    (void)snprintf(path, sizeof(path), "/usr/share/zoneinfo/%.*s", STR_ARG(name));
    FILE *file = fixture->has_no_zones ? NULL : fopen(path, "rb");
    if (file == NULL)
        return FAIL(diag, INVALID, "there is no such zone");
    size_t size = fread(bytes, 1, ZONE_FILE_MAX, file);
    (void)fclose(file);
    return zone_read((struct str){bytes, size}, arena, diag, out);
}

struct jobs_context fixture_begin(struct jobs_fixture *fixture)
{
    struct jobs_context context = {.arena = &fixture->arena,
                                   .stamp = {fixture->now_ms << 16},
                                   .index = ++fixture->index,
                                   .zones = {.read = read_zone, .self = fixture},
                                   .diag = &fixture->diag};
    diag_reset(&fixture->diag);
    ASSERT(is_ok(kv_store_snapshot(fixture->store, NULL, &fixture->snapshot)));
    ASSERT(
        is_ok(kv_batch_create(&fixture->arena, &fixture->snapshot->reader, NULL, &context.batch)));
    context.view = kv_batch_reader(context.batch);
    return context;
}

status fixture_end(struct jobs_fixture *fixture, struct jobs_context *context, status result)
{
    struct buf payload;
    buf_init(&payload, &fixture->arena, 1 << 28);
    kv_payload_encode(context->batch, context->stamp, NULL, &payload);
    ASSERT(is_ok(buf_finish(&payload, "payload", NULL)));
    bool writes = is_ok(result) && !kv_batch_is_empty(context->batch);
    struct kv_entry entry = {fixture->index, 1, writes ? buf_view(&payload) : (struct str){"", 0}};
    ASSERT(is_ok(kv_store_apply(fixture->store, &entry, 1, &fixture->diag)));
    kv_snapshot_close(fixture->snapshot);
    fixture->snapshot = NULL;
    return result;
}

static const struct json *parse(struct jobs_fixture *fixture, const char *text)
{
    struct json_limits limits = json_limits_request();
    const struct json *value;
    ASSERT(is_ok(json_parse(&fixture->arena, str_from(text), &limits, NULL, &value)));
    return value;
}

uint64_t fixture_submit(struct jobs_fixture *fixture, const char *text)
{
    struct jobs_work work;
    struct jobs_task task;
    ASSERT(is_ok(jobs_read_work(parse(fixture, text), &fixture->arena, &fixture->diag, &work)));
    struct jobs_context context = fixture_begin(fixture);
    ASSERT(is_ok(fixture_end(fixture, &context, jobs_submit(&context, &work, 0, &task))));
    return task.id;
}

void fixture_define(struct jobs_fixture *fixture, const char *text)
{
    struct jobs_definition definition;
    ASSERT(is_ok(
        jobs_read_definition(parse(fixture, text), &fixture->arena, &fixture->diag, &definition)));
    struct jobs_context context = fixture_begin(fixture);
    ASSERT(is_ok(fixture_end(fixture, &context, jobs_define(&context, &definition))));
}

uint64_t fixture_register(struct jobs_fixture *fixture, const char *name, const char *text)
{
    struct jobs_worker worker;
    struct jobs_worker made;
    struct str whole = arena_printf(&fixture->arena, "{\"name\":\"%s\",%s}", name,
                                    text != NULL ? text
                                                 : "\"capacity\":{\"cpu-milli\":1000,"
                                                   "\"memory-mib\":1000,\"scratch-mib\":1000}");
    ASSERT(is_ok(
        jobs_read_worker(parse(fixture, whole.data), &fixture->arena, &fixture->diag, &worker)));
    struct jobs_context context = fixture_begin(fixture);
    ASSERT(is_ok(fixture_end(fixture, &context, jobs_register(&context, &worker, &made))));
    return made.session;
}

const char *fixture_claim(struct jobs_fixture *fixture, const char *worker, uint64_t session,
                          size_t max)
{
    struct jobs_task *tasks;
    size_t count = 0;
    struct buf text;
    struct jobs_context context = fixture_begin(fixture);
    status result = fixture_end(
        fixture, &context, jobs_claim(&context, str_from(worker), session, max, &tasks, &count));
    buf_init(&text, &fixture->arena, 1 << 20);
    if (!is_ok(result))
        buf_printf(&text, "%s", status_name(result.code));
    for (size_t i = 0; i < count; i++)
        buf_printf(&text, i == 0 ? "%d" : " %d", (int)tasks[i].id);
    buf_byte(&text, '\0');
    return text.data;
}

status fixture_complete(struct jobs_fixture *fixture, uint64_t task, uint64_t fence)
{
    struct jobs_context context = fixture_begin(fixture);
    return fixture_end(fixture, &context, jobs_complete(&context, task, fence, STR("{\"ok\":1}")));
}

status fixture_fail(struct jobs_fixture *fixture, uint64_t id, enum jobs_failure failure)
{
    uint64_t fence = fixture_task(fixture, id).fence;
    struct jobs_context context = fixture_begin(fixture);
    return fixture_end(fixture, &context,
                       jobs_fail(&context, id, fence, failure, 0, STR("it did not work")));
}

void fixture_tick(struct jobs_fixture *fixture)
{
    for (bool more = true; more;) {
        struct jobs_context context = fixture_begin(fixture);
        ASSERT(is_ok(fixture_end(fixture, &context, jobs_tick(&context, false, &more))));
    }
}

struct jobs_task fixture_task(struct jobs_fixture *fixture, uint64_t id)
{
    struct jobs_task task;
    struct jobs_context context = fixture_begin(fixture);
    ASSERT(is_ok(fixture_end(fixture, &context, jobs_get_task(&context, id, &task))));
    return task;
}

const char *fixture_state(struct jobs_fixture *fixture, uint64_t id)
{
    struct jobs_task task = fixture_task(fixture, id);
    return arena_printf(&fixture->arena, "%s %d", jobs_state_name(task.state), (int)task.attempt)
        .data;
}

/* --- invariants --- */

struct totals {
    struct jobs_amounts used; /* by running tasks */
    uint64_t running;
    uint64_t ended;
    uint64_t places; /* rows d, r, b, l and e */
};

static size_t count_rows(struct jobs_context *context, enum key_jobs_kind kind)
{
    struct key prefix = key_jobs(kind);
    struct kv_cursor *cursor = NULL;
    struct str ignored;
    size_t count = 0;
    ASSERT(is_ok(kv_scan_prefix(context->view, context->arena, key_str(&prefix), NULL, &cursor)));
    for (bool found = true; found; count += found)
        ASSERT(is_ok(kv_next(cursor, NULL, &ignored, &ignored, &found)));
    kv_close(cursor);
    return count;
}

/* Room that somebody waits for has a ready task that will ask for it (Q7), and use fits (I5). */
static void check_pools(struct jobs_context *context, const struct jobs_task *tasks, size_t count)
{
    struct key prefix = key_jobs(KEY_JOBS_POOL);
    struct str *keys;
    size_t pools;
    ASSERT(is_ok(rows__keys(context, &prefix, &prefix, 1000, &keys, &pools)));
    for (size_t i = 0; i < pools; i++) {
        struct str name = str_from_pos(keys[i], prefix.size);
        struct jobs_pool pool;
        uint64_t used = 0;
        uint64_t waiting = 0;
        bool is_asked = false;
        ASSERT(is_ok(rows__pool(context, name, &pool)));
        for (size_t k = 0; k < count; k++) {
            const struct jobs_task *task = &tasks[k];
            for (size_t u = 0; u < task->work.uses.count; u++)
                if (str_eq(task->work.uses.items[u].pool, name)) {
                    used += task->state == JOBS_RUNNING ? task->work.uses.items[u].amount : 0;
                    is_asked |= task->state == JOBS_READY;
                }
            waiting += str_eq(task->blocked_by, name) ? 1 : 0;
        }
        ASSERT(used == pool.used && waiting == pool.waiting);
        ASSERT(waiting == 0 || used > 0 || is_asked);
    }
}

/* Q6 */
static void check_loads(struct jobs_context *context, const struct jobs_task *tasks, size_t count)
{
    struct key prefix = key_jobs(KEY_JOBS_LOAD);
    struct str *keys;
    size_t queues;
    size_t seen = 0;
    size_t open = 0;
    ASSERT(is_ok(rows__keys(context, &prefix, &prefix, 1000, &keys, &queues)));
    for (size_t i = 0; i < queues; i++) {
        struct str name = str_from_pos(keys[i], prefix.size);
        struct jobs_load load;
        struct jobs_load is = {.workers = 0};
        ASSERT(is_ok(rows__load(context, name, &load)));
        for (size_t k = 0; k < count; k++) {
            const struct jobs_task *task = &tasks[k];
            if (task->state >= JOBS_DONE || !str_eq(task->work.queue, name))
                continue;
            is.tasks[task->state]++;
            seen++;
            for (size_t r = 0; r < JOBS_RESOURCES; r++)
                if (task->state == JOBS_READY || task->state == JOBS_RUNNING)
                    is.need[r] += task->work.need.of[r];
        }
        ASSERT(memcmp(is.tasks, load.tasks, sizeof(is.tasks)) == 0);
        ASSERT(memcmp(is.need, load.need, sizeof(is.need)) == 0);
    }
    for (size_t k = 0; k < count; k++)
        open += tasks[k].state < JOBS_DONE;
    ASSERT(seen == open);
}

static void check_workers(struct jobs_context *context, const struct jobs_task *tasks, size_t count)
{
    struct jobs_worker *workers;
    size_t worker_count;
    uint64_t running = 0;
    ASSERT(is_ok(jobs_list_workers(context, (struct str){"", 0}, 1000, &workers, &worker_count)));
    for (size_t i = 0; i < worker_count; i++) {
        struct totals totals = {.running = 0};
        for (size_t k = 0; k < count; k++)
            if (tasks[k].state == JOBS_RUNNING && str_eq(tasks[k].worker, workers[i].name)) {
                ASSERT(tasks[k].fence > workers[i].session);
                totals.running++;
                for (size_t r = 0; r < JOBS_RESOURCES; r++)
                    totals.used.of[r] += tasks[k].work.need.of[r];
            }
        ASSERT(totals.running == workers[i].running);
        for (size_t r = 0; r < JOBS_RESOURCES; r++) {
            ASSERT(totals.used.of[r] == workers[i].used.of[r]);
            ASSERT(totals.used.of[r] <= workers[i].capacity.of[r]);
        }
        running += totals.running;
    }
    ASSERT(running == count_rows(context, KEY_JOBS_LEASED));
}

/* Q5 */
static void check_names(struct jobs_context *context, const struct jobs_task *tasks, size_t count)
{
    size_t named = 0;
    for (size_t i = 0; i < count; i++) {
        uint64_t holder = 0;
        if (tasks[i].work.unique.size == 0 || tasks[i].state >= JOBS_DONE)
            continue;
        ASSERT(is_ok(rows__unique(context, tasks[i].work.unique, &holder)));
        ASSERT(holder == tasks[i].id);
        named++;
    }
    ASSERT(named == count_rows(context, KEY_JOBS_UNIQUE));
}

/* What was said is said by tasks that there are, and each has so much room. */
static void check_said(struct jobs_context *context, const struct jobs_task *tasks, size_t count)
{
    size_t all = 0;
    for (size_t i = 0; i < count; i++) {
        struct key prefix = key_jobs(KEY_JOBS_LOG);
        struct str *keys;
        size_t pieces;
        key_u64(&prefix, tasks[i].id);
        ASSERT(is_ok(rows__keys(context, &prefix, &prefix, JOBS_PIECES_MAX + 1, &keys, &pieces)));
        ASSERT(pieces <= JOBS_PIECES_MAX);
        all += pieces;
    }
    ASSERT(all == count_rows(context, KEY_JOBS_LOG));
}

void fixture_check(struct jobs_fixture *fixture)
{
    struct jobs_context context = fixture_begin(fixture);
    struct jobs_counters counters;
    struct jobs_task *tasks;
    size_t count;
    size_t by_state[JOBS_CANCELLED + 1] = {0};
    /* The list takes memory for as many as it may find, and a fuzzer calls this for each input. */
    size_t max = count_rows(&context, KEY_JOBS_TASK) + 1;
    ASSERT(is_ok(jobs_list_tasks(&context, (struct str){"", 0}, 0, max, &tasks, &count)));
    for (size_t i = 0; i < count; i++)
        by_state[tasks[i].state]++;
    size_t ended = by_state[JOBS_DONE] + by_state[JOBS_PARKED] + by_state[JOBS_CANCELLED];
    ASSERT(by_state[JOBS_DELAYED] == count_rows(&context, KEY_JOBS_DELAYED));
    ASSERT(by_state[JOBS_READY] == count_rows(&context, KEY_JOBS_READY));
    ASSERT(by_state[JOBS_BLOCKED] == count_rows(&context, KEY_JOBS_BLOCKED));
    ASSERT(by_state[JOBS_RUNNING] == count_rows(&context, KEY_JOBS_LEASED));
    ASSERT(ended == count_rows(&context, KEY_JOBS_ENDED));
    ASSERT(is_ok(rows__counters(&context, &counters)));
    ASSERT(counters.ended == ended);
    ASSERT((by_state[JOBS_READY] == 0) == (count_rows(&context, KEY_JOBS_TURN) == 0));
    check_names(&context, tasks, count);
    check_said(&context, tasks, count);
    check_loads(&context, tasks, count);
    check_pools(&context, tasks, count);
    check_workers(&context, tasks, count);
    (void)fixture_end(fixture, &context, OK);
}
