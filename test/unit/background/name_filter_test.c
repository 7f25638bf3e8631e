/* SPDX-License-Identifier: Apache-2.0 */
/* name_filter_test.c - a set of names in bounded memory never loses one. */
#include "io/removal/name_filter.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct str name_of(const uint64_t *number)
{
    return (struct str){(const char *)number, sizeof *number};
}

static uint64_t count_wrong(const struct name_filter *filter)
{
    uint64_t wrong = 0;
    for (uint64_t i = UINT64_MAX - 200000; i < UINT64_MAX; i++)
        wrong += name_filter_has(filter, name_of(&i));
    return wrong;
}

static void it_is_exact_and_then_rarely_wrong(void **state)
{
    enum { SHRINK = 8, EXACT = (1 << 20) >> SHRINK };
    struct name_filter filter;
    uint64_t count = 0;
    (void)state;
    name_filter_init(&filter, SHRINK);
    filter.seed = 1;
    for (; !name_filter_is_full(&filter); count++) {
        if (count == EXACT)
            assert_int_equal(count_wrong(&filter), 0);
        assert_true(is_ok(name_filter_add(&filter, name_of(&count), NULL)));
    }
    assert_in_range(count << SHRINK, 55000000, 56000000);
    assert_in_range(count_wrong(&filter), 0, 20);
    for (uint64_t more = 2 * count; count < more; count++)
        assert_true(is_ok(name_filter_add(&filter, name_of(&count), NULL)));
    for (uint64_t i = 0; i < count; i++)
        assert_true(name_filter_has(&filter, name_of(&i)));
    name_filter_deinit(&filter);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(it_is_exact_and_then_rarely_wrong)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
