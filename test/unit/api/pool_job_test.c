/* SPDX-License-Identifier: Apache-2.0 */
/* pool_job_test.c - requests behind a store that hangs do not wait for ever. */
#include "server/api/pool_job.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

struct clock {
    struct env env;
    struct env_ops ops;
    _Atomic uint64_t now_ns;
};

static uint64_t clock_now(struct env *env)
{
    return atomic_load(&CONTAINER_OF(env, struct clock, env)->now_ns);
}

struct request {
    struct pool_job job;
    struct diag diag;
    pthread_mutex_t *gate;
    atomic_bool has_begun;
    atomic_bool is_done;
    status result;
};

static status work(struct pool_job *job)
{
    struct request *request = CONTAINER_OF(job, struct request, job);
    atomic_store(&request->has_begun, true);
    (void)pthread_mutex_lock(request->gate);
    (void)pthread_mutex_unlock(request->gate);
    return OK;
}

static void done(struct pool_job *job, status result)
{
    struct request *request = CONTAINER_OF(job, struct request, job);
    request->result = result;
    atomic_store(&request->is_done, true);
}

static void submit(struct pool *pool, struct clock *clock, struct request *request,
                   pthread_mutex_t *gate)
{
    *request = (struct request){.gate = gate};
    request->job = (struct pool_job){.work = work, .done = done, .diag = &request->diag};
    assert_true(is_ok(pool_job_submit(pool, &clock->env, 1, &request->job)));
}

static void test_who_waits_too_long_is_not_begun(void **state)
{
    const uint64_t second = 1000000000;
    pthread_mutex_t gate = PTHREAD_MUTEX_INITIALIZER;
    struct clock clock = {.ops = {.monotonic_ns = clock_now}, .now_ns = second};
    struct request hangs;
    struct request late;
    struct request in_time;
    struct pool *pool;
    (void)state;
    clock.env.ops = &clock.ops;
    assert_true(is_ok(pool_open(2, 100, NULL, &pool)));
    (void)pthread_mutex_lock(&gate);
    submit(pool, &clock, &hangs, &gate);
    while (!atomic_load(&hangs.has_begun))
        (void)usleep(1000);
    submit(pool, &clock, &late, &gate);
    atomic_fetch_add(&clock.now_ns, 2 * second);
    submit(pool, &clock, &in_time, &gate);
    atomic_fetch_add(&clock.now_ns, 29 * second);
    (void)pthread_mutex_unlock(&gate);
    while (!atomic_load(&in_time.is_done))
        (void)usleep(1000);
    pool_close(pool);
    assert_true(is_ok(hangs.result)); /* what has begun goes on */
    assert_false(late.has_begun);
    assert_int_equal(late.result.code, STATUS_UNAVAILABLE);
    assert_non_null(strstr(diag_message(&late.diag, late.result.code), "has waited 31 s"));
    assert_true(in_time.has_begun && is_ok(in_time.result));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_who_waits_too_long_is_not_begun),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
