/* SPDX-License-Identifier: Apache-2.0 */
/*
 * clustering_test.c - shapes of filters, and tables that grow while their groups are sorted.
 */
#include "base/prng.h"
#include "table/clustering/groups.h"
#include "table/clustering/shape.h"
#include "table/scan/where.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

enum { FILES = 1024, ROWS = 64, STEP = 16, GROUP_FILES = 20, FILE_BYTES = 1 << 20, KEYS = 2 };
enum { VALUES = 1 << CLUSTERING_RANK_BITS, ARENA_BYTES = 256 << 20 };

/* --- shapes --- */

static void test_shapes_keep_what_skips_files(void **state)
{
    static const char schema_text[] =
        "{\"type\":\"struct\",\"fields\":[{\"id\":1,\"name\":\"a\",\"type\":\"long\","
        "\"required\":false},{\"id\":2,\"name\":\"b\",\"type\":\"string\",\"required\":false}]}";
    static const char *const cases[][2] = {
        {"b = 'x' AND a > 1 AND a IS NOT NULL", "a > ? AND b = ?"},
        {"a >= 1 AND A < 5", "a BETWEEN ? AND ?"},
        {"a = 1 OR a = 2 OR a = 3", "a IN (up to 4 values)"},
        {"a IN (1,2,3,4,5,6,7,8,9)", "a BETWEEN ? AND ?"},
        {"(a = 1 AND b = 'x') OR (a = 2 AND b < 'x')", "a IN (up to 2 values) AND b < ?"},
        {"a = 1 OR b = 'x'", "(no filter)"},
        {"a < 1 OR a > 5", "(no filter)"},
        {"NOT (a < 1 OR b != 'x')", "a > ? AND b = ?"},
        {"a != 1 AND gone = 2 AND b LIKE 'x%'", "b BETWEEN ? AND ?"}};
    const struct json *json = NULL;
    struct schema *schema = NULL;
    struct arena arena;
    (void)state;
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    assert_true(is_ok(json_parse_document(&arena, str_from(schema_text), NULL, &json)));
    assert_true(is_ok(schema_parse(&arena, json, NULL, &schema)));
    for (size_t i = 0; i < COUNTOF(cases); i++) {
        struct buf text;
        buf_init(&text, &arena, SIZE_MAX);
        assert_true(is_ok(scan_where_parse(&arena, str_from(cases[i][0]), NULL, &json)));
        const struct clustering_shape shape = clustering_shape_of(json, schema);
        clustering_shape_describe(&shape, schema, &text);
        assert_string_equal(arena_copy(&arena, buf_view(&text)).data, cases[i][1]);
    }
    arena_deinit(&arena);
}

/* --- a growing table --- */

struct table {
    struct clustering_rules rules;
    bool has_bounds;
    size_t count, rewritten;
    uint32_t rows[FILES][ROWS][KEYS];
    struct scan_range ranges[FILES][KEYS];
    struct clustering_file files[FILES];
    uint32_t taken[GROUP_FILES * ROWS][KEYS];
    struct clustering_placed order[2 * GROUP_FILES * ROWS];
};

static void describe(struct table *table, size_t file, uint64_t spread)
{
    for (size_t key = 0; key < KEYS; key++) {
        struct scan_range *range = &table->ranges[file][key];
        *range = (struct scan_range){.may_value = true,
                                     .has_lower = table->has_bounds,
                                     .has_upper = table->has_bounds,
                                     .lower.i64 = VALUES};
        for (size_t row = 0; row < ROWS; row++) {
            range->lower.i64 = i64_min(range->lower.i64, table->rows[file][row][key]);
            range->upper.i64 = i64_max(range->upper.i64, table->rows[file][row][key]);
        }
    }
    table->files[file] = (struct clustering_file){table->ranges[file], FILE_BYTES, ROWS, spread};
}

/* Like the engine, it ranks each key within the group. */
static void rank_rows(struct table *table, size_t count, const struct clustering_group *group)
{
    uint32_t ranks[GROUP_FILES * ROWS][KEYS];
    for (size_t key = 0; key < KEYS; key++) {
        for (size_t i = 0; i < count; i++)
            table->order[i] = (struct clustering_placed){table->taken[i][key], (uint32_t)i};
        clustering_sort(table->order, table->order + count, count);
        for (size_t i = 0; i < count; i++)
            ranks[table->order[i].index][key] = (uint32_t)(i * VALUES / count);
    }
    for (size_t i = 0; i < count; i++)
        table->order[i] = (struct clustering_placed){
            clustering_position(&table->rules.keys, ranks[i], group->stretches), (uint32_t)i};
    clustering_sort(table->order, table->order + count, count);
}

static void rewrite(struct table *table, const struct clustering_group *group)
{
    size_t members[GROUP_FILES];
    size_t count = 0;
    for (size_t i = 0; i < table->count; i++)
        if (table->files[i].group == group) {
            assert_true(count < GROUP_FILES);
            memcpy(table->taken[count * ROWS], table->rows[i], sizeof(table->rows[i]));
            members[count++] = i;
        }
    rank_rows(table, count * ROWS, group);
    for (size_t i = 0; i < count * ROWS; i++)
        memcpy(table->rows[members[i / ROWS]][i % ROWS], table->taken[table->order[i].index],
               sizeof(table->taken[0]));
    for (size_t i = 0; i < count; i++)
        describe(table, members[i], group->spread);
    table->rewritten += count;
}

static void maintain(struct table *table)
{
    for (size_t before = SIZE_MAX, passes = 0; before != table->rewritten; passes++) {
        struct arena arena;
        assert_true(passes < 8);
        before = table->rewritten;
        arena_init(&arena, allocator_heap(), ARENA_BYTES);
        assert_true(
            is_ok(clustering_choose(&table->rules, table->files, table->count, &arena, NULL)));
        for (size_t i = 0; i < table->count; i++)
            if (table->files[i].group != NULL)
                rewrite(table, table->files[i].group);
        arena_deinit(&arena);
    }
}

/* `is_in_order`: the first key follows the order of arrival. */
static struct table *grown(size_t keys, bool is_in_order, bool has_bounds)
{
    struct table *table = test_calloc(1, sizeof(*table));
    struct prng prng;
    prng_init(&prng, 7);
    table->has_bounds = has_bounds;
    table->rules = (struct clustering_rules){.keys = {keys, keys > 1, {1, 2}},
                                             .types = {{SCHEMA_LONG}, {SCHEMA_LONG}},
                                             .target_bytes = FILE_BYTES,
                                             .output_rows_min = 1,
                                             .group_bytes_max = (uint64_t)GROUP_FILES * FILE_BYTES,
                                             .is_patient = true};
    while (table->count < FILES) {
        for (size_t row = 0; row < ROWS; row++) {
            uint32_t *values = table->rows[table->count][row];
            values[0] =
                (uint32_t)(is_in_order ? table->count * ROWS + row : prng_below(&prng, VALUES));
            values[1] = (uint32_t)prng_below(&prng, VALUES);
        }
        describe(table, table->count++, 0);
        if (table->count % STEP == 0)
            maintain(table);
    }
    return table;
}

/* The files that a lookup by this key meets, on average. */
static int64_t met(const struct table *table, size_t key)
{
    int64_t widths = 0;
    for (size_t i = 0; i < table->count; i++)
        widths += table->ranges[i][key].upper.i64 - table->ranges[i][key].lower.i64 + 1;
    print_message("%zu files rewritten; a lookup meets %d\n", table->rewritten,
                  (int)(widths / VALUES));
    return widths / VALUES;
}

static void test_one_key_needs_few_rewrites(void **state)
{
    struct table *table = grown(1, false, true);
    (void)state;
    assert_true(met(table, 0) <= 12);
    assert_true(table->rewritten <= 3 * (size_t)FILES);
    test_free(table);
}

static void test_a_curve_serves_both_keys(void **state)
{
    (void)state;
    for (int is_in_order = 0; is_in_order < 2; is_in_order++) {
        struct table *table = grown(2, is_in_order != 0, true);
        /* Each row is sorted twice among 16 files. Without a curve, one key would meet them all. */
        assert_true(met(table, 0) + met(table, 1) <= 2 * FILES / 8);
        assert_true(table->rewritten <= 3 * (size_t)FILES);
        test_free(table);
    }
}

static void test_the_order_of_arrival_stays(void **state)
{
    struct table *table = grown(1, true, true);
    (void)state;
    table->rules.is_patient = false;
    table->rules.is_thorough = true;
    maintain(table);
    assert_int_equal(table->rewritten, 0);
    test_free(table);
}

static void test_rewriting_ends_without_bounds(void **state)
{
    struct table *table = grown(1, false, false);
    (void)state;
    assert_in_range(table->rewritten, FILES, FILES);
    test_free(table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_shapes_keep_what_skips_files),
                                       cmocka_unit_test(test_one_key_needs_few_rewrites),
                                       cmocka_unit_test(test_a_curve_serves_both_keys),
                                       cmocka_unit_test(test_the_order_of_arrival_stays),
                                       cmocka_unit_test(test_rewriting_ends_without_bounds)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
