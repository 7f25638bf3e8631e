/* SPDX-License-Identifier: Apache-2.0 */
/*
 * names_test.c - the names of Hive's partitions and Hudi's files, and Hive's partition filters.
 */
#include "table/hive/filter.h"
#include "table/hudi/groups.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static int set_up(void **state)
{
    *state = mem_zalloc(sizeof(struct arena));
    arena_init(*state, allocator_heap(), 16 << 20);
    return 0;
}

static int tear_down(void **state)
{
    arena_deinit(*state);
    mem_free(*state);
    return 0;
}

static void a_partition_name_keeps_each_character_of_a_value(void **state)
{
    for (int c = 1; c < 128; c++) {
        struct str given = arena_printf(*state, "%%2F%c=", c), key, value;
        struct buf name;
        buf_init(&name, *state, SIZE_MAX);
        hive_name_append(&name, STR("a"), given);
        hive_name_append(&name, STR("b"), STR("2"));
        struct str rest = buf_view(&name);
        assert_true(hive_name_next(&rest, *state, &key, &value));
        assert_true(str_is(key, "a") && str_eq(value, given) && str_is(rest, "b=2"));
    }
}

/* The partition is y=10/c=10, and only y is a number. */
static enum hive_truth truth_of(struct arena *arena, const char *text, size_t known)
{
    struct hive_filter filter = {{{STR("y"), HIVE_KEY_NUMBER}, {STR("c"), HIVE_KEY_TEXT}}, 2};
    assert_true(is_ok(hive_filter_parse(&filter, str_from(text), arena, NULL)));
    return hive_filter_test(&filter, (struct str[]){STR("10"), STR("10")}, known);
}

static void a_filter_compares_by_the_type_of_its_key(void **state)
{
    assert_int_equal(truth_of(*state, "y > 9", 2), HIVE_TRUE);
    assert_int_equal(truth_of(*state, "c > '9'", 2), HIVE_FALSE);
    assert_int_equal(truth_of(*state, "9 >= y", 2), HIVE_FALSE);
    assert_int_equal(truth_of(*state, "y not between 1 and 10", 2), HIVE_FALSE);
    assert_int_equal(truth_of(*state, "y = 10 or y = 1 and c = 'x'", 2), HIVE_TRUE);
}

static void a_filter_skips_a_prefix_only_if_nothing_below_it_can_pass(void **state)
{
    assert_int_equal(truth_of(*state, "y = 1 and c = 'x'", 1), HIVE_FALSE);
    assert_int_equal(truth_of(*state, "y = 1 or c = 'x'", 1), HIVE_OPEN);
}

static void a_hudi_log_has_the_group_of_its_base_file(void **state)
{
    struct hudi_file base, log, other;
    (void)state;
    assert_true(hudi_file_parse(STR("p=1/g-0_1-2-3_2024.parquet"), &base) && !base.is_log);
    assert_true(hudi_file_parse(STR("p=1/.g-0_2025.log.1_1-2-3"), &log) && log.is_log);
    assert_true(hudi_file_parse(STR("p=2/g-0_1-2-3_2024.parquet"), &other));
    assert_true(base.group.low == log.group.low && base.group.low != other.group.low);
    assert_true(str_is(base.instant, "2024") && str_is(log.instant, "2025"));
    assert_false(hudi_file_parse(STR("p=1/.g-0_2025.log.1_1-2-3.cdc"), &other));
    assert_false(hudi_file_parse(STR("p=1/part-0.parquet"), &other));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_partition_name_keeps_each_character_of_a_value, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_filter_compares_by_the_type_of_its_key, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_filter_skips_a_prefix_only_if_nothing_below_it_can_pass,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_hudi_log_has_the_group_of_its_base_file, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
