/* SPDX-License-Identifier: Apache-2.0 */
/* arena_test.c - alignment, budget, failing allocations, everything given back. */
#include "base_test_support.h"

#ifdef __has_feature
#define UNDER_ASAN __has_feature(address_sanitizer)
#else
#define UNDER_ASAN 0
#endif
#if UNDER_ASAN
#include <sanitizer/asan_interface.h>
#endif

static void test_memory_is_aligned_and_distinct(void **state)
{
    struct arena arena;
    char *before = NULL;
    (void)state;
    arena_init(&arena, allocator_heap(), 1 << 20);
    for (size_t size = 1; size < 3000; size += 37) {
        char *memory = arena_alloc(&arena, size);
        assert_non_null(memory);
        assert_int_equal((uintptr_t)memory % 16, 0);
        memset(memory, 0xee, size);
        assert_ptr_not_equal(memory, before);
        before = memory;
    }
    arena_deinit(&arena);
}

static void test_the_budget_holds(void **state)
{
    struct failing f = failing_after(-1);
    struct arena arena;
    (void)state;
    arena_init(&arena, &f.allocator, 100000);
    while (arena_alloc(&arena, 1000) != NULL)
        assert_true(f.out_bytes <= 100000);
    assert_true(f.out_bytes > 50000);
    assert_null(arena_alloc(&arena, SIZE_MAX));
    assert_null(arena_alloc(&arena, SIZE_MAX - 8));
    arena_reset(&arena);
    assert_int_equal(f.out_bytes, 0);
    assert_non_null(arena_alloc(&arena, 1000));
    arena_deinit(&arena);
    assert_int_equal(f.out_bytes, 0);
}

static void test_every_failure_is_clean(void **state)
{
    (void)state;
    for (int nth = 0; nth < 8; nth++) {
        struct failing f = failing_after(nth);
        struct arena arena;
        arena_init(&arena, &f.allocator, 1 << 24);
        size_t given = 0;
        while (arena_zalloc(&arena, 5000) != NULL)
            given++;
        assert_true(given >= (size_t)nth);
        assert_null(arena_alloc(&arena, 1 << 20));
        arena_deinit(&arena);
        assert_int_equal(f.out_bytes, 0);
    }
}

static void test_text(void **state)
{
    struct arena arena;
    (void)state;
    arena_init(&arena, allocator_heap(), 1 << 20);
    assert_string_equal(arena_copy(&arena, STR("abc")).data, "abc");
    struct str text = arena_printf(&arena, "%s-%d", "n", 7);
    assert_true(str_is(text, "n-7"));
    arena_deinit(&arena);
}

static void test_a_chunk_is_kept_for_what_comes_next(void **state)
{
    (void)state;
    struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 20);
    arena_rewind(&arena, 1 << 20);
    assert_int_equal(arena.used_bytes, 0);
    assert_non_null(arena_alloc(&arena, 3000));
    void *second = arena_alloc(&arena, 3000);
    assert_non_null(second);
    arena_rewind(&arena, 8192);
    assert_int_equal(arena.used_bytes, 8192);
    assert_ptr_equal(arena_alloc(&arena, 3000), second);
    assert_non_null(arena_alloc(&arena, 3000));
    assert_int_equal(arena.used_bytes, 8192);
    assert_non_null(arena_alloc(&arena, 3000));
    arena_rewind(&arena, 8192); /* the newest is larger now */
    assert_int_equal(arena.used_bytes, 0);
    assert_non_null(arena_alloc(&arena, 1));
    arena_deinit(&arena);
}

#if UNDER_ASAN
static void test_the_sanitizer_sees_what_is_not_handed_out(void **state)
{
    struct arena arena;
    (void)state;
    arena_init(&arena, allocator_heap(), 1 << 20);
    char *memory = arena_alloc(&arena, 21);
    assert_ptr_equal(__asan_region_is_poisoned(memory, 32), memory + 21);
    assert_true(__asan_address_is_poisoned(memory + 32));
    arena_rewind(&arena, 1 << 20);
    assert_true(__asan_address_is_poisoned(memory));
    arena_deinit(&arena);
}
#endif

static void test_allocations_with_a_status(void **state)
{
    struct diag diag = {.count = 0};
    struct arena arena;
    struct str text, copy;
    uint64_t *numbers;
    (void)state;
    arena_init(&arena, allocator_heap(), 1 << 16);
    assert_true(is_ok(ALLOCATE(&arena, numbers, 3, &diag)) && numbers[2] == 0);
    assert_true(is_ok(TEXT_PRINTF(&arena, text, &diag, "part-%d", 7)));
    assert_true(is_ok(TEXT_COPY(&arena, copy, text, &diag)) && str_is(copy, "part-7"));
    /* The size of this array wraps around to 8 bytes. */
    assert_int_equal(ALLOCATE(&arena, numbers, SIZE_MAX / 8 + 2, &diag).code, STATUS_NOMEM);
    assert_non_null(strstr(diag_message(&diag, STATUS_NOMEM), "(at arena_test.c:"));
    assert_int_equal(TEXT_PRINTF(&arena, text, NULL, "%100000d", 7).code, STATUS_NOMEM);
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_allocations_with_a_status),
        cmocka_unit_test(test_memory_is_aligned_and_distinct),
        cmocka_unit_test(test_the_budget_holds),
        cmocka_unit_test(test_every_failure_is_clean),
        cmocka_unit_test(test_text),
        cmocka_unit_test(test_a_chunk_is_kept_for_what_comes_next),
#if UNDER_ASAN
        cmocka_unit_test(test_the_sanitizer_sees_what_is_not_handed_out),
#endif
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
