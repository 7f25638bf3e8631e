/* SPDX-License-Identifier: Apache-2.0 */
/*
 * positions_test.c - the set against a plain table of flags, and its bytes written, read, damaged.
 */
#include "table/iceberg/positions.h"

#include "base/prng.h"
#include "lake_state.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

/* Three containers around the end of the first 32-bit bitmap. */
enum { MODEL_POSITIONS = 3 << 16 };
#define MODEL_BASE (UINT64_C(0x100000000) - (1 << 16))

/* "1-3,7" */
static const char *text_of(const struct positions *set)
{
    struct buf out;
    uint64_t first = 0;
    uint64_t last = 0;
    struct positions_cursor cursor = positions_from(set, 0);
    buf_init(&out, &arena, 1 << 20);
    while (positions_next(&cursor, &first, &last)) {
        buf_printf(&out, "%s%llu", out.size == 0 ? "" : ",", (unsigned long long)first);
        if (last > first)
            buf_printf(&out, "-%llu", (unsigned long long)last);
    }
    buf_byte(&out, '\0');
    return buf_view(&out).data;
}

static struct str blob_of(const struct positions *set)
{
    struct buf out;
    buf_init(&out, &arena, 16 << 20);
    must(positions_write_blob(set, &out, &diag));
    return buf_view(&out);
}

/* --- a model --- */

static void check_model(const struct positions *set, const bool *model)
{
    uint64_t count = 0;
    uint64_t first = 0;
    uint64_t last = 0;
    uint64_t at = 0;
    struct positions_cursor cursor = positions_from(set, 0);
    for (uint64_t i = 0; i < MODEL_POSITIONS; i++) {
        count += model[i];
        assert_int_equal(positions_has(set, MODEL_BASE + i), model[i]);
    }
    assert_int_equal(positions_count(set), count);
    while (positions_next(&cursor, &first, &last)) {
        for (; at < first - MODEL_BASE; at++)
            assert_false(model[at]);
        for (; at <= last - MODEL_BASE; at++)
            assert_true(model[at]);
    }
    for (; at < MODEL_POSITIONS; at++)
        assert_false(model[at]);
}

static void change(struct positions *set, bool *model, struct prng *prng)
{
    uint64_t at = prng_below(prng, MODEL_POSITIONS);
    uint64_t size = prng_below(prng, 4) == 0 ? prng_below(prng, 9000) + 1 : 1;
    uint64_t last = u64_min(at + size, MODEL_POSITIONS) - 1;
    if (prng_below(prng, 3) == 0) {
        for (uint64_t i = at; i <= last; i++) {
            assert_int_equal(positions_remove(set, MODEL_BASE + i), model[i]);
            model[i] = false;
        }
    } else {
        must(positions_add_range(set, MODEL_BASE + at, MODEL_BASE + last, &diag));
        memset(model + at, true, last - at + 1);
    }
}

static void test_like_a_table_of_flags(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 12; seed++) {
        struct prng prng;
        struct positions set;
        struct positions again;
        bool *model = calloc(MODEL_POSITIONS, sizeof(*model));
        assert_non_null(model);
        prng_init(&prng, seed);
        positions_init(&set, &arena);
        for (uint64_t i = 0; i < 10 * seed * seed; i++)
            change(&set, model, &prng);
        check_model(&set, model);
        positions_init(&again, &arena);
        must(positions_read_blob(&again, blob_of(&set), &diag));
        check_model(&again, model);
        free(model);
        arena_reset(&arena);
    }
}

/* --- operations --- */

static void test_moved_behind_others(void **state)
{
    struct positions set;
    struct positions other;
    (void)state;
    positions_init(&set, &arena);
    positions_init(&other, &arena);
    must(positions_add(&set, 3, &diag));
    must(positions_add_range(&other, 0, 70000, &diag));
    must(positions_add(&other, 100000, &diag));
    must(positions_add_all(&set, &other, 65530, &diag));
    assert_string_equal(text_of(&set), "3,65530-65535,65536-131071,131072-135530,165530");
    assert_int_equal(positions_count(&set), 70003);
    assert_int_equal(positions_add_all(&set, &other, POSITION_MAX, &diag).code, STATUS_INVALID);
    assert_int_equal(positions_add(&set, POSITION_MAX + 1, &diag).code, STATUS_INVALID);
    must(positions_add(&set, POSITION_MAX, &diag));
    assert_true(positions_has(&set, POSITION_MAX));
}

static void test_from_somewhere(void **state)
{
    struct positions set;
    uint64_t first = 0;
    uint64_t last = 0;
    (void)state;
    positions_init(&set, &arena);
    must(positions_add_range(&set, 10, 20, &diag));
    must(positions_add_range(&set, 200000, 209999, &diag));
    struct positions_cursor cursor = positions_from(&set, 15);
    assert_true(positions_next(&cursor, &first, &last));
    assert_true(first == 15 && last == 20);
    cursor = positions_from(&set, 21);
    assert_true(positions_next(&cursor, &first, &last));
    assert_int_equal(first, 200000);
    cursor = positions_from(&set, 205000);
    assert_true(positions_next(&cursor, &first, &last));
    assert_int_equal(first, 205000);
    cursor = positions_from(&set, 210000);
    assert_false(positions_next(&cursor, &first, &last));
}

static void test_out_of_memory(void **state)
{
    struct arena small;
    struct positions set;
    status result = OK;
    (void)state;
    arena_init(&small, allocator_heap(), 64 << 10);
    positions_init(&set, &small);
    for (uint64_t i = 0; i < 100000 && is_ok(result); i++)
        result = positions_add(&set, i * 40000, &diag);
    assert_int_equal(result.code, STATUS_NOMEM);
    arena_deinit(&small);
}

/* --- bytes --- */

static int32_t read_code(const char *data, size_t size)
{
    struct positions set;
    positions_init(&set, &arena);
    return positions_read(&set, (struct str){data, size}, &diag).code;
}

static void test_damaged_bitmaps(void **state)
{
    /* one bitmap, high half 0, plain, one container with key 0 */
#define ONE "\1\0\0\0\0\0\0\0\0\0\0\0\x3a\x30\0\0\1\0\0\0\0\0"
#define RUNS "\1\0\0\0\0\0\0\0\0\0\0\0\x3b\x30\0\0\1\0\0"
    (void)state;
    assert_int_equal(read_code(ONE "\1\0\0\0\0\0\5\0\6\0", 32), STATUS_OK);
    assert_int_equal(read_code(ONE "\1\0\0\0\0\0\5\0\6\0", 31), STATUS_INVALID);
    assert_int_equal(read_code(ONE "\1\0\0\0\0\0\5\0\6\0.", 33), STATUS_INVALID);
    assert_int_equal(read_code(ONE "\1\0\0\0\0\0\6\0\5\0", 32), STATUS_INVALID);
    assert_int_equal(read_code(ONE "\1\0\0\0\0\0\6\0\6\0", 32), STATUS_INVALID);
    assert_int_equal(read_code(RUNS "\2\0\1\0\7\0\2\0", 27), STATUS_OK);
    assert_int_equal(read_code(RUNS "\3\0\1\0\7\0\2\0", 27), STATUS_INVALID);
    assert_int_equal(read_code(RUNS "\2\0\1\0\xff\xff\2\0", 27), STATUS_INVALID);
    assert_int_equal(read_code(RUNS "\2\0\0\0", 23), STATUS_INVALID);
    assert_int_equal(read_code("\0\0\0\0\0\0\0\0", 8), STATUS_OK);
    assert_int_equal(read_code("\xff\0\0\0\0\0\0\0", 8), STATUS_INVALID);
    assert_int_equal(read_code("", 0), STATUS_INVALID);
#undef ONE
#undef RUNS
}

static void test_blobs_prove_themselves(void **state)
{
    struct positions set;
    (void)state;
    positions_init(&set, &arena);
    must(positions_add_range(&set, 5, 5000, &diag));
    must(positions_add(&set, 9000, &diag));
    struct str blob = blob_of(&set);
    assert_true(blob.size < 60); /* as runs */
    char *copy = malloc(blob.size);
    assert_non_null(copy);
    for (size_t i = 0; i < blob.size; i++) {
        struct positions again;
        memcpy(copy, blob.data, blob.size);
        copy[i] ^= 4;
        positions_init(&again, &arena);
        struct str changed = {copy, blob.size};
        assert_int_equal(positions_read_blob(&again, changed, &diag).code, STATUS_INVALID);
        positions_init(&again, &arena);
        struct str cut = {blob.data, i};
        assert_int_equal(positions_read_blob(&again, cut, &diag).code, STATUS_INVALID);
    }
    free(copy);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_like_a_table_of_flags, setup, teardown),
        cmocka_unit_test_setup_teardown(test_moved_behind_others, setup, teardown),
        cmocka_unit_test_setup_teardown(test_from_somewhere, setup, teardown),
        cmocka_unit_test_setup_teardown(test_out_of_memory, setup, teardown),
        cmocka_unit_test_setup_teardown(test_damaged_bitmaps, setup, teardown),
        cmocka_unit_test_setup_teardown(test_blobs_prove_themselves, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
