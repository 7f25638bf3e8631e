/* SPDX-License-Identifier: Apache-2.0 */
/*
 * loop_test.c - a loop on a real node: its rounds, its arena, and which failures it logs.
 */
#include "server/background/loop.h"

#include "services_support.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>

#include <cmocka.h>

enum { ARENA_BYTES = 1 << 20 };
static const int32_t outcomes[] = {STATUS_OK, STATUS_UNAVAILABLE, STATUS_IO,
                                   STATUS_IO, STATUS_CORRUPT,     STATUS_OK};
static atomic_size_t rounds, allocations;

static status lead(void *owner, struct arena *arena, struct diag *diag)
{
    struct loop *loop = owner;
    (void)diag;
    allocations += arena_alloc(arena, ARENA_BYTES / 2) != NULL;
    size_t round = rounds++;
    if (round + 1 < COUNTOF(outcomes))
        loop->pause_ns = 0;
    return (status){outcomes[round % COUNTOF(outcomes)]};
}

static bool leads(struct fixture *f)
{
    return node_is_leader(f->node);
}

static bool has_run_all(struct fixture *f)
{
    (void)f;
    return rounds >= COUNTOF(outcomes);
}

static void test_rounds_go_on_and_a_repeated_failure_is_logged_once(void **state)
{
    static const struct loop_kind kind = {.name = "test",
                                          .pause_ms = 3600000,
                                          .begins_at_once = true,
                                          .arena_bytes = ARENA_BYTES,
                                          .lead = lead,
                                          .failure_event = "test.failed"};
    struct fixture *f = *state;
    struct loop loop = {&kind, &loop, f->node, &f->log};
    assert_true(worker_until(f, leads));
    assert_true(is_ok(loop_start(&loop, env_linux(), &f->diag)));
    assert_true(worker_until(f, has_run_all));
    assert_true(loop_may_go_on(&loop));
    background_stop(&loop.background);
    assert_false(loop_may_go_on(&loop));
    background_close(&loop.background);
    assert_int_equal(rounds, COUNTOF(outcomes));
    assert_int_equal(allocations, COUNTOF(outcomes));
    assert_int_equal(worker_logged(f, "test.failed"), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test_setup_teardown(
        test_rounds_go_on_and_a_repeated_failure_is_logged_once, worker_setup, worker_teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
