/* SPDX-License-Identifier: Apache-2.0 */
/* rate_limit_test.c - each client has its own rate, however many others there are. */
#include "server/auth/rate_limit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static const uint64_t second_ns = UINT64_C(1000000000);

static int admitted(struct rate_limit *limit, const char *client, uint64_t now_ns)
{
    int count = 0;
    for (int i = 0; i < 100; i++)
        count += rate_limit_admits(limit, str_from(client), now_ns) ? 1 : 0;
    return count;
}

static void test_a_burst_then_the_rate(void **state)
{
    struct rate_limit *limit = NULL;
    (void)state;
    assert_true(is_ok(rate_limit_open(10, 7, NULL, &limit)));
    assert_int_equal(admitted(limit, "a", second_ns), 20);
    assert_int_equal(admitted(limit, "b", second_ns), 20);
    assert_int_equal(admitted(limit, "a", 2 * second_ns), 10);
    assert_int_equal(admitted(limit, "a", 100 * second_ns), 20);
    rate_limit_close(limit);
}

static void test_many_clients_do_not_free_one(void **state)
{
    struct rate_limit *limit = NULL;
    char name[16];
    (void)state;
    assert_true(is_ok(rate_limit_open(10, 7, NULL, &limit)));
    assert_int_equal(admitted(limit, "a", second_ns), 20);
    for (int i = 0; i < 100000; i++) {
        (void)snprintf(name, sizeof(name), "c%d", i);
        assert_true(rate_limit_admits(limit, str_from(name), second_ns));
    }
    assert_int_equal(admitted(limit, "a", second_ns), 0);
    rate_limit_close(limit);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_burst_then_the_rate),
                                       cmocka_unit_test(test_many_clients_do_not_free_one)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
