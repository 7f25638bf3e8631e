/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log_clock_test.c - time goes on and never back, whatever the clocks do.
 */
#include "replica/node/log_clock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

enum { SECOND = 1000, DAY = 86400 * SECOND };

/* One node that looks at its clock each second of monotonic time. */
struct watch {
    struct log_clock clock;
    uint64_t monotonic_ms;
    uint64_t wall_ms;
};

static struct watch watch_at(uint64_t wall_ms)
{
    struct watch watch = {.monotonic_ms = 5 * SECOND, .wall_ms = wall_ms};
    log_clock_look(&watch.clock, watch.monotonic_ms * 1000000, wall_ms, NULL, 0);
    return watch;
}

static uint64_t tick(struct watch *watch)
{
    uint64_t before = watch->clock.hlc.last;
    hlc_stamp stamp = log_clock_tick(&watch->clock, watch->monotonic_ms * 1000000);
    assert_true(stamp.value > before);
    return hlc_ms(stamp);
}

/* The time of an entry after so many more seconds. */
static uint64_t pass(struct watch *watch, uint64_t seconds)
{
    for (uint64_t i = 0; i < seconds; i++) {
        watch->monotonic_ms += SECOND;
        watch->wall_ms += SECOND;
        log_clock_look(&watch->clock, watch->monotonic_ms * 1000000, watch->wall_ms, NULL, 0);
    }
    return tick(watch);
}

static void it_goes_with_the_clock(void **state)
{
    (void)state;
    struct watch watch = watch_at(DAY);
    assert_int_equal(tick(&watch), DAY);
    assert_int_equal(pass(&watch, 10), DAY + 10 * SECOND);
    watch.monotonic_ms += 300; /* also between two looks */
    assert_int_equal(tick(&watch), DAY + 10 * SECOND + 300);
}

static void a_jump_counts_after_a_minute(void **state)
{
    (void)state;
    struct watch watch = watch_at(DAY);
    watch.wall_ms += DAY;
    assert_int_equal(pass(&watch, 30), DAY + 30 * SECOND);
    watch.wall_ms -= DAY; /* it was a mistake */
    assert_int_equal(pass(&watch, 90), DAY + 120 * SECOND);
    watch.wall_ms += DAY;
    assert_int_equal(pass(&watch, 59), DAY + 179 * SECOND);
    assert_int_equal(pass(&watch, 30), 2 * DAY + 209 * SECOND);
}

static void time_ahead_goes_on_until_real_time_is_there(void **state)
{
    (void)state;
    struct watch watch = watch_at(DAY);
    log_clock_see(&watch.clock, (hlc_stamp){(uint64_t)(DAY + 80 * SECOND) << 16},
                  watch.monotonic_ms * 1000000);
    uint64_t first = tick(&watch);
    assert_int_equal(first, DAY + 80 * SECOND);
    for (int i = 1; i <= 16; i++) /* ticks in between lose nothing */
        assert_in_range(pass(&watch, 1), first + (uint64_t)i * 874, first + (uint64_t)i * 876);
    assert_in_range(pass(&watch, 584), DAY + 604 * SECOND, DAY + 606 * SECOND);
    assert_int_equal(pass(&watch, 200), DAY + 800 * SECOND); /* 80 seconds at an eighth each */
}

static void most_clocks_decide(void **state)
{
    static const struct {
        uint64_t own;
        uint64_t others[4];
        size_t count;
        uint64_t real;
    } table[] = {{9, {5, 5}, 2, 5},       {1, {5, 6}, 2, 5},       {5, {6, 1}, 2, 5},
                 {9, {5}, 1, 5},          {5, {9}, 1, 5},          {9, {6, 8, 5, 7}, 4, 7},
                 {1, {9, 9, 5, 5}, 4, 5}, {5, {9, 9, 1, 1}, 4, 5}, {7, {0}, 0, 7},
                 {7, {8, 5, 6}, 3, 6}};
    (void)state;
    for (size_t i = 0; i < COUNTOF(table); i++) {
        struct log_clock clock = {.is_set = false};
        uint64_t others[4];
        memcpy(others, table[i].others, sizeof(others));
        log_clock_look(&clock, 1000000, table[i].own, others, table[i].count);
        assert_int_equal(log_clock_ms(&clock, 1000000), table[i].real);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_goes_with_the_clock),
        cmocka_unit_test(a_jump_counts_after_a_minute),
        cmocka_unit_test(time_ahead_goes_on_until_real_time_is_there),
        cmocka_unit_test(most_clocks_decide),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
