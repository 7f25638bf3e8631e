/* SPDX-License-Identifier: Apache-2.0 */
/*
 * background_test.c - a thread that works in rounds pauses between them, and ends when it is asked.
 */
#include "io/env/background.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>

#include <cmocka.h>

enum { SHORT_NS = 1000000 };
static const uint64_t hour_ns = UINT64_C(3600000000000);

struct counter {
    struct background background;
    atomic_int rounds;
    uint64_t pause_ns;
};

static void *count_rounds(void *argument)
{
    struct counter *counter = argument;
    do
        atomic_fetch_add(&counter->rounds, 1);
    while (background_pause(&counter->background, counter->pause_ns));
    return NULL;
}

static void start(struct counter *counter, uint64_t pause_ns)
{
    struct diag diag = {.count = 0};
    counter->pause_ns = pause_ns;
    atomic_init(&counter->rounds, 0);
    assert_true(is_ok(background_start(&counter->background, env_linux(), count_rounds, counter,
                                       "a test", &diag)));
}

static void test_rounds_follow_each_other(void **state)
{
    struct counter counter;
    (void)state;
    start(&counter, SHORT_NS);
    while (atomic_load(&counter.rounds) < 3)
        ;
    assert_false(background_is_stopping(&counter.background));
    background_close(&counter.background);
    assert_true(atomic_load(&counter.rounds) >= 3);
}

static void test_stop_ends_a_long_pause(void **state)
{
    struct counter counter;
    (void)state;
    start(&counter, hour_ns);
    char name[16];
    assert_int_equal(pthread_getname_np(counter.background.thread, name, sizeof name), 0);
    assert_string_equal(name, "a test");
    background_stop(&counter.background);
    assert_true(background_is_stopping(&counter.background));
    assert_int_equal(atomic_load(&counter.rounds), 1);
    background_stop(&counter.background); /* a second time changes nothing */
    background_close(&counter.background);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_rounds_follow_each_other),
                                       cmocka_unit_test(test_stop_ends_a_long_pause)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
