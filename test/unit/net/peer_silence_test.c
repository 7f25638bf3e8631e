/* SPDX-License-Identifier: Apache-2.0 */
/* peer_silence_test.c - when a leader counts as silent, on a clock that the test moves. */
#include "io/net/peer/peer_silence.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { PULSE_MS = 20 };

static struct peer_silence begun(void)
{
    struct peer_silence silence = {.pulse_ms = PULSE_MS};
    peer_silence_begin(&silence, 0);
    return silence;
}

/* Looks on time up to `until_ms`. Returns the time of the alarm; 0: there was none. */
static uint64_t listen_until(struct peer_silence *silence, uint64_t until_ms)
{
    while (silence->due_ms <= until_ms) {
        uint64_t now_ms = silence->due_ms;
        if (peer_silence_look(silence, now_ms))
            return now_ms;
    }
    return 0;
}

static void pulses(struct peer_silence *silence, uint64_t from_ms, uint64_t until_ms)
{
    for (uint64_t now_ms = from_ms; now_ms <= until_ms; now_ms += PULSE_MS) {
        assert_int_equal(listen_until(silence, now_ms), 0);
        peer_silence_heard(silence, now_ms);
    }
}

static void a_regular_leader_is_silent_after_five_pulses(void **state)
{
    struct peer_silence silence = begun();
    (void)state;
    pulses(&silence, 7, 1007);
    assert_int_equal(listen_until(&silence, 2000), 1107);
    assert_int_equal(listen_until(&silence, 2000), 0); /* once */
}

static void time_in_which_the_listener_did_not_run_does_not_count(void **state)
{
    struct peer_silence silence = begun();
    (void)state;
    pulses(&silence, 0, 1000);
    for (uint64_t now_ms = 1250; now_ms <= 3000; now_ms += 250)
        assert_false(peer_silence_look(&silence, now_ms));
    assert_int_equal(listen_until(&silence, 4000), 3100);
}

static void an_irregular_leader_gets_patience_for_a_while(void **state)
{
    struct peer_silence silence = begun();
    (void)state;
    pulses(&silence, 0, 1000);
    pulses(&silence, 1080, 2000);
    struct peer_silence soon = silence;
    assert_int_equal(listen_until(&soon, 3000), 2000 + 3 * 80);
    const uint64_t later_ms = 2 * PEER_SILENCE_MEMORY_MS;
    pulses(&silence, 2020, later_ms);
    assert_int_equal(listen_until(&silence, later_ms + 1000), later_ms + 100);
}

static void a_leader_that_never_came_back_teaches_nothing(void **state)
{
    struct peer_silence silence = begun();
    (void)state;
    assert_int_equal(listen_until(&silence, 1000), 100);
    peer_silence_begin(&silence, 120);
    pulses(&silence, 140, 1000);
    assert_int_equal(listen_until(&silence, 2000), 1100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_regular_leader_is_silent_after_five_pulses),
        cmocka_unit_test(time_in_which_the_listener_did_not_run_does_not_count),
        cmocka_unit_test(an_irregular_leader_gets_patience_for_a_while),
        cmocka_unit_test(a_leader_that_never_came_back_teaches_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
