/* SPDX-License-Identifier: Apache-2.0 */
/* pool_test.c - tasks run once each, a full queue refuses, closing runs what is queued. */
#include "io/net/pool.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <unistd.h>

#include <cmocka.h>

struct work {
    struct pool_task task;
    _Atomic int *counter;
    pthread_mutex_t *gate; /* may be NULL */
    atomic_bool has_begun;
};

static void run_work(struct pool_task *task)
{
    struct work *work = CONTAINER_OF(task, struct work, task);
    atomic_store(&work->has_begun, true);
    if (work->gate != NULL) {
        (void)pthread_mutex_lock(work->gate);
        (void)pthread_mutex_unlock(work->gate);
    }
    ++*work->counter;
}

static void test_close_runs_what_is_queued(void **state)
{
    enum { TASKS = 200 };
    struct work work[TASKS];
    struct diag diag = {.count = 0};
    _Atomic int counter = 0;
    struct pool *pool;
    (void)state;
    assert_true(is_ok(pool_open(4, TASKS, &diag, &pool)));
    for (int i = 0; i < TASKS; i++) {
        work[i] = (struct work){.task.run = run_work, .counter = &counter};
        assert_true(is_ok(pool_submit(pool, &work[i].task, &diag)));
    }
    pool_close(pool);
    assert_int_equal(counter, TASKS);
}

static void test_a_full_queue_refuses(void **state)
{
    pthread_mutex_t gate = PTHREAD_MUTEX_INITIALIZER;
    struct work work[4];
    struct diag diag = {.count = 0};
    _Atomic int counter = 0;
    struct pool *pool;
    int accepted = 0;
    status last = OK;
    (void)state;
    assert_true(is_ok(pool_open(1, 2, &diag, &pool)));
    (void)pthread_mutex_lock(&gate);
    for (int i = 0; i < 4 && is_ok(last); i++) {
        work[i] = (struct work){.task.run = run_work, .counter = &counter, .gate = &gate};
        last = pool_submit(pool, &work[i].task, &diag);
        accepted += is_ok(last) ? 1 : 0;
        while (!atomic_load(&work[0].has_begun))
            (void)usleep(1000);
    }
    assert_int_equal(last.code, STATUS_EXHAUSTED);
    assert_int_equal(accepted, 3);
    (void)pthread_mutex_unlock(&gate);
    pool_close(pool);
    assert_int_equal(counter, accepted);
}

/* Two things that never answer, and more tasks for them than there are threads. */
static void test_what_hangs_holds_up_nobody_else(void **state)
{
    enum { THREADS = 16, EACH = 20, OTHERS = 100 };
    pthread_mutex_t gate = PTHREAD_MUTEX_INITIALIZER;
    struct work stuck[2 * EACH];
    struct work others[OTHERS];
    struct diag diag = {.count = 0};
    _Atomic int stuck_counter = 0;
    _Atomic int counter = 0;
    struct pool *pool;
    int begun = 0;
    (void)state;
    assert_true(is_ok(pool_open(THREADS, 1000, &diag, &pool)));
    (void)pthread_mutex_lock(&gate);
    for (uint64_t i = 0; i < COUNTOF(stuck); i++) {
        stuck[i] = (struct work){.task.run = run_work, .counter = &stuck_counter, .gate = &gate};
        assert_true(is_ok(pool_submit_waiting(pool, 1 + i % 2, &stuck[i].task, &diag)));
    }
    for (uint64_t i = 0; i < OTHERS; i++) {
        others[i] = (struct work){.task.run = run_work, .counter = &counter};
        assert_true(is_ok(pool_submit_waiting(pool, i % 2 * 3, &others[i].task, &diag)));
    }
    while (counter < OTHERS)
        (void)usleep(1000);
    for (size_t i = 0; i < COUNTOF(stuck); i++)
        begun += atomic_load(&stuck[i].has_begun) ? 1 : 0;
    assert_in_range(begun, 1, 2 * THREADS / 8);
    (void)pthread_mutex_unlock(&gate);
    while (stuck_counter < (int)COUNTOF(stuck)) /* each that ends lets the next one in */
        (void)usleep(1000);
    pool_close(pool);
}

static void test_a_thread_is_left_when_everything_hangs(void **state)
{
    enum { THREADS = 4 };
    pthread_mutex_t gate = PTHREAD_MUTEX_INITIALIZER;
    struct work stuck[2 * THREADS];
    struct work other;
    struct diag diag = {.count = 0};
    _Atomic int stuck_counter = 0;
    _Atomic int counter = 0;
    struct pool *pool;
    (void)state;
    assert_true(is_ok(pool_open(THREADS, 100, &diag, &pool)));
    (void)pthread_mutex_lock(&gate);
    for (uint64_t i = 0; i < COUNTOF(stuck); i++) {
        stuck[i] = (struct work){.task.run = run_work, .counter = &stuck_counter, .gate = &gate};
        assert_true(is_ok(pool_submit_waiting(pool, 1 + i, &stuck[i].task, &diag)));
    }
    other = (struct work){.task.run = run_work, .counter = &counter};
    assert_true(is_ok(pool_submit(pool, &other.task, &diag)));
    while (counter < 1)
        (void)usleep(1000);
    (void)pthread_mutex_unlock(&gate);
    pool_close(pool); /* with tasks that were held back */
    assert_int_equal(stuck_counter, COUNTOF(stuck));
}

static void test_what_hangs_does_not_fill_the_queue(void **state)
{
    pthread_mutex_t gate = PTHREAD_MUTEX_INITIALIZER;
    struct work work[8];
    struct diag diag = {.count = 0};
    _Atomic int counter = 0;
    struct pool *pool;
    size_t accepted = 0;
    (void)state;
    assert_true(is_ok(pool_open(2, 8, &diag, &pool)));
    (void)pthread_mutex_lock(&gate);
    for (size_t i = 0; i < COUNTOF(work); i++)
        work[i] = (struct work){.task.run = run_work, .counter = &counter, .gate = &gate};
    while (is_ok(pool_submit_waiting(pool, 1, &work[accepted].task, &diag))) {
        accepted++;
        while (!atomic_load(&work[0].has_begun))
            (void)usleep(1000);
    }
    assert_int_equal(accepted, 3); /* one runs, a quarter of the queue waits */
    assert_true(is_ok(pool_submit_waiting(pool, 2, &work[accepted++].task, &diag)));
    assert_true(is_ok(pool_submit(pool, &work[accepted++].task, &diag)));
    (void)pthread_mutex_unlock(&gate);
    pool_close(pool);
    assert_int_equal(counter, accepted);
}

static void test_a_pool_needs_threads(void **state)
{
    struct diag diag = {.count = 0};
    struct pool *pool;
    (void)state;
    assert_int_equal(pool_open(0, 1, &diag, &pool).code, STATUS_INVALID);
    pool_close(NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_close_runs_what_is_queued),
        cmocka_unit_test(test_a_full_queue_refuses),
        cmocka_unit_test(test_what_hangs_holds_up_nobody_else),
        cmocka_unit_test(test_a_thread_is_left_when_everything_hangs),
        cmocka_unit_test(test_what_hangs_does_not_fill_the_queue),
        cmocka_unit_test(test_a_pool_needs_threads),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
