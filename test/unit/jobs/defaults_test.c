/* SPDX-License-Identifier: Apache-2.0 */
/*
 * defaults_test.c - every way to make a task gives it the defaults (Q8).
 */
#include "jobs_fixture.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static int setup(void **state)
{
    static struct jobs_fixture fixture; /* one at a time */
    fixture_open(&fixture);
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    fixture_check(*state);
    fixture_close(*state);
    return 0;
}

/* One log entry. `call` uses `context`. */
#define ENTRY(fixture, call)                                                                       \
    do {                                                                                           \
        struct jobs_context context = fixture_begin(fixture);                                      \
        assert_true(is_ok(fixture_end(fixture, &context, call)));                                  \
    } while (0)

static const struct jobs_work bare = {.kind = {"x", 1}};

/* The task has the defaults, and a failure and a lost worker do not park it. */
static void expect_defaults(struct jobs_fixture *fixture, uint64_t id)
{
    struct jobs_work work = fixture_task(fixture, id).work;
    assert_true(str_is(work.queue, "default"));
    assert_true(str_is(work.tenant, "default"));
    assert_int_equal(work.band, JOBS_MAINTENANCE);
    assert_int_equal(work.attempts_max, JOBS_ATTEMPTS_DEFAULT);
    (void)fixture_claim(fixture, "w", fixture_register(fixture, "w", NULL), 1);
    assert_true(is_ok(fixture_fail(fixture, id, JOBS_TRANSIENT)));
    assert_string_equal(fixture_state(fixture, id), "delayed 1");
    fixture->now_ms = fixture_task(fixture, id).not_before_ms;
    fixture_tick(fixture);
    (void)fixture_claim(fixture, "w", fixture_register(fixture, "w", NULL), 1);
    (void)fixture_register(fixture, "w", NULL);
    assert_int_equal(fixture_task(fixture, id).lost, 1);
    assert_true(fixture_task(fixture, id).state < JOBS_DONE);
}

static void test_a_request(void **state)
{
    expect_defaults(*state, fixture_submit(*state, "{\"kind\":\"x\"}"));
}

static void test_a_struct(void **state)
{
    struct jobs_task task;
    ENTRY(*state, jobs_submit(&context, &bare, 0, &task));
    expect_defaults(*state, task.id);
}

static void test_an_endless_task(void **state)
{
    struct jobs_task task;
    ENTRY(*state, jobs_submit_endless(&context, &bare, &task));
    expect_defaults(*state, task.id);
}

static void test_a_job_that_is_run(void **state)
{
    struct jobs_task task;
    fixture_define(*state, "{\"name\":\"j\",\"kind\":\"x\"}");
    ENTRY(*state, jobs_run(&context, STR("j"), &task));
    expect_defaults(*state, task.id);
}

static void test_a_schedule(void **state)
{
    struct jobs_fixture *fixture = *state;
    const struct jobs_definition job = {
        .name = STR("j"), .work = bare, .schedule = STR("@every 1h")};
    ENTRY(fixture, jobs_define(&context, &job));
    fixture->now_ms += 3600000;
    fixture_tick(fixture);
    expect_defaults(fixture, 1);
}

static void test_an_event(void **state)
{
    const struct jobs_definition job = {.name = STR("j"), .work = bare, .on = STR("e")};
    ENTRY(*state, jobs_define(&context, &job));
    ENTRY(*state, jobs_event(&context, STR("e"), STR("s"), STR("{}")));
    expect_defaults(*state, 1);
}

static void test_a_task_that_follows(void **state)
{
    struct jobs_fixture *fixture = *state;
    struct jobs_task task;
    ENTRY(fixture, jobs_submit(&context, &bare, 0, &task));
    assert_string_equal(fixture_claim(fixture, "w", fixture_register(fixture, "w", NULL), 1), "1");
    uint64_t fence = fixture_task(fixture, 1).fence;
    ENTRY(fixture, jobs_again(&context, 1, fence));
    assert_true(is_ok(fixture_complete(fixture, 1, fence)));
    expect_defaults(fixture, 2);
}

/* The band "system" has the number 0, which is also that of a band that was left out. */
static void test_what_is_given_stays(void **state)
{
    struct jobs_fixture *fixture = *state;
    struct jobs_task task;
    (void)fixture_submit(fixture, "{\"kind\":\"x\",\"band\":\"system\",\"attempts-max\":1}");
    fixture_define(fixture,
                   "{\"name\":\"j\",\"kind\":\"x\",\"band\":\"system\",\"attempts-max\":1}");
    ENTRY(fixture, jobs_run(&context, STR("j"), &task));
    const struct jobs_work copy = fixture_task(fixture, 1).work;
    ENTRY(fixture, jobs_submit(&context, &copy, 0, &task));
    for (uint64_t id = 1; id <= 3; id++) {
        assert_int_equal(fixture_task(fixture, id).work.band, JOBS_SYSTEM);
        assert_int_equal(fixture_task(fixture, id).work.attempts_max, 1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_request, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_struct, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_endless_task, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_job_that_is_run, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_schedule, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_event, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_task_that_follows, setup, teardown),
        cmocka_unit_test_setup_teardown(test_what_is_given_stays, setup, teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
