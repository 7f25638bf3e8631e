/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erased_test.c - the text of a table's mark, and the kinds of files in its folder.
 */
#include "table/iceberg/erased.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void a_mark_names_positions(void **state)
{
    const struct str mark = STR("7@100:2-4,9-9;nonsense;0@1:1-99;8@200:;9@300:4-6,x-y");
    const uint64_t wanted[] = {0, 0, 7, 7, 7, 9, 9, 0, 0, 7, 0};
    (void)state;
    for (uint64_t position = 0; position < COUNTOF(wanted); position++)
        assert_int_equal(erased_by(mark, position), wanted[position]);
    assert_int_equal(erased_entry_of(mark, 8).due_ms, 200);
    assert_int_equal(erased_entry_of(mark, 8).ranges.size, 0);
    assert_int_equal(erased_entry_of(mark, 5).id, 0);
}

static void a_time_is_never_taken_for_a_sequence_number(void **state)
{
    (void)state;
    assert_int_equal(erased_position(3, 1700000000000), 3);
    assert_int_equal(erased_position(0, 1700000000000), 1700000000000);
    assert_int_equal(erased_position(0, -5), ERASED_FIRST_TIME);
}

static void joined_ranges_do_not_grow_by_repetition(void **state)
{
    struct arena arena;
    struct buf text;
    (void)state;
    arena_init(&arena, allocator_heap(), 1 << 20);
    buf_init(&text, &arena, SIZE_MAX);
    erased_ranges_join(STR("2-8"), STR("2-8,3-4,8-9"), &text);
    assert_true(str_is(buf_view(&text), "2-8,8-9"));
    arena_deinit(&arena);
}

static void files_are_judged_by_their_names(void **state)
{
    (void)state;
    assert_int_equal(erased_file_of(STR("/data/a.parquet"), false), ERASED_FILE_PARQUET);
    assert_int_equal(erased_file_of(STR("/day=1/000000_0"), false), ERASED_FILE_UNKNOWN);
    assert_int_equal(erased_file_of(STR("/metadata/m0.avro"), false), ERASED_FILE_OPAQUE);
    assert_int_equal(erased_file_of(STR("/metadata/partition-stats-1.parquet"), false),
                     ERASED_FILE_OPAQUE);
    assert_int_equal(erased_file_of(STR("/metadata/1.metadata.json"), false), ERASED_FILE_HARMLESS);
    assert_int_equal(erased_file_of(STR("/_delta_log/0.json"), true), ERASED_FILE_HARMLESS);
    assert_int_equal(erased_file_of(STR("/_delta_log/0.json"), false), ERASED_FILE_OPAQUE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_mark_names_positions),
        cmocka_unit_test(a_time_is_never_taken_for_a_sequence_number),
        cmocka_unit_test(joined_ranges_do_not_grow_by_repetition),
        cmocka_unit_test(files_are_judged_by_their_names)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
