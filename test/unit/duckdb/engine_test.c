/* SPDX-License-Identifier: Apache-2.0 */
/*
 * engine_test.c - the parts of the engine that need no library: how it is missed, trees of columns
 * from damaged footers, the curve. What it does with the library is in test/rewrite/run.py.
 */
#include "failing_allocator.h"
#include "worker/duckdb/columns.h"
#include "worker/duckdb/cut.h"
#include "worker/duckdb/order.h"

#include <dlfcn.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

enum { ARENA_BYTES = 16 << 20 };

static void refuse_library(const char *path, int32_t code, const char *says)
{
    const struct engine_options options = {.library = path, .scratch = "/nowhere"};
    struct engine *engine = NULL;
    struct diag diag = {0};
    assert_int_equal(engine_open(&options, &diag, &engine).code, code);
    assert_null(engine);
    assert_non_null(strstr(diag_message(&diag, code), says));
    assert_non_null(strstr(diag_message(&diag, code), "./dev setup engine"));
}

static void test_library_is_missing_or_another(void **state)
{
    (void)state;
    Dl_info other;
    refuse_library("/nowhere/libduckdb.so", STATUS_NOT_FOUND, "/nowhere/libduckdb.so");
    refuse_library("/dev/null", STATUS_NOT_FOUND, "could not load");
    assert_int_not_equal(dladdr((void *)(uintptr_t)&_cmocka_run_group_tests, &other), 0);
    refuse_library(other.dli_fname, STATUS_UNSUPPORTED, "is not DuckDB's C library");
}

/* Every point of the grid lies on the curve once, and each beside the one before. */
static void test_curve_visits_neighbours(void **state)
{
    (void)state;
    for (size_t columns = 1; columns <= 4; columns++) {
        enum { BITS = 3, POINTS_MAX = 1 << (4 * BITS) };
        static const uint32_t mask = (1 << BITS) - 1;
        uint32_t *points = test_calloc(POINTS_MAX, sizeof *points);
        uint32_t count = 1U << (columns * BITS);
        for (uint32_t point = 0; point < count; point++) {
            uint32_t cells[4];
            for (size_t i = 0; i < columns; i++)
                cells[i] = point >> (i * BITS) & mask;
            uint64_t index = clustering_hilbert(cells, columns, BITS);
            assert_true(index < count && points[index] == 0);
            points[index] = point + 1;
        }
        for (uint32_t at = 1; at < count; at++) {
            uint32_t steps = 0;
            for (size_t i = 0; i < columns; i++)
                steps += (uint32_t)abs((int)((points[at] - 1) >> (i * BITS) & mask) -
                                       (int)((points[at - 1] - 1) >> (i * BITS) & mask));
            assert_int_equal(steps, 1);
        }
        test_free(points);
    }
}

static const struct column_element elements[] = {
    {.name = {"root", 4}, .field_id = -1, .child_count = 2},
    {.name = {"m", 1}, .converted = {"MAP", 3}, .field_id = 1, .child_count = 1},
    {.name = {"key_value", 9}, .field_id = -1, .child_count = 2, .is_repeated = true},
    {.name = {"key", 3}, .type = {"VARCHAR", 7}, .field_id = 2},
    {.name = {"value", 5}, .converted = {"LIST", 4}, .field_id = 3, .child_count = 1},
    {.name = {"list", 4}, .field_id = -1, .child_count = 1, .is_repeated = true},
    {.name = {"element", 7}, .type = {"BIGINT", 6}, .field_id = 4},
    {.name = {"x", 1}, .type = {"BIGINT", 6}, .field_id = 5},
};
static const char table[] =
    "{\"type\":\"struct\",\"fields\":[{\"id\":1,\"name\":\"m\",\"type\":{\"type\":\"map\","
    "\"key-id\":2,\"key\":\"string\",\"value-id\":3,\"value\":{\"type\":\"list\","
    "\"element-id\":4,\"element\":\"long\"}}},{\"id\":5,\"name\":\"x\",\"type\":\"long\"}]}";

static void test_columns_of_damaged_footers(void **state)
{
    (void)state;
    struct arena arena;
    struct column file, wanted;
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    assert_true(is_ok(columns_of_file(&arena, elements, COUNTOF(elements), NULL, &file)));
    assert_true(is_ok(columns_of_schema(&arena, str_from(table), NULL, &wanted)));
    assert_true(column_same(&file, &wanted));
    /* Cut anywhere, and with any element's children miscounted. */
    for (size_t i = 0; i < COUNTOF(elements); i++)
        assert_false(is_ok(columns_of_file(&arena, elements, i, NULL, &file)));
    for (size_t i = 0; i < COUNTOF(elements); i++) {
        for (int64_t wrong = -1; wrong <= 9; wrong++) {
            struct column_element damaged[COUNTOF(elements)];
            memcpy(damaged, elements, sizeof damaged);
            damaged[i].child_count = wrong;
            status result = columns_of_file(&arena, damaged, COUNTOF(elements), NULL, &file);
            assert_int_equal(is_ok(result), wrong == elements[i].child_count);
        }
    }
    arena_deinit(&arena);
}

static void test_columns_without_memory(void **state)
{
    (void)state;
    status result = {STATUS_NOMEM};
    for (uint64_t fail_at = 1; !is_ok(result); fail_at++) {
        struct failing_allocator allocator;
        struct arena arena;
        struct column wanted;
        failing_allocator_init(&allocator, fail_at);
        arena_init(&arena, &allocator.base, ARENA_BYTES);
        result = columns_of_schema(&arena, str_from(table), NULL, &wanted);
        assert_true(is_ok(result) || result.code == STATUS_NOMEM);
        arena_deinit(&arena);
        assert_int_equal(allocator.live_bytes, 0);
        assert_true(fail_at < 100);
    }
}

static void test_a_short_file_is_not_cut(void **state)
{
    char path[] = "/tmp/tarn-cut-XXXXXX";
    const char *const paths[] = {path};
    const struct cut cut = {
        .paths = paths, .path_count = 1, .folder = "/nowhere", .target_size_bytes = 1};
    struct engine_result result;
    struct arena arena;
    (void)state;
    int file = mkstemp(path);
    assert_int_equal(write(file, "PAR1", 4), 4);
    assert_int_equal(close(file), 0);
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    assert_int_equal(cut_files(&cut, &arena, NULL, &result).code, STATUS_IO);
    assert_int_equal(unlink(path), 0);
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_library_is_missing_or_another),
        cmocka_unit_test(test_curve_visits_neighbours),
        cmocka_unit_test(test_columns_of_damaged_footers),
        cmocka_unit_test(test_columns_without_memory),
        cmocka_unit_test(test_a_short_file_is_not_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
