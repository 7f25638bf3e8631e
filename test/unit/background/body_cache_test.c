/* SPDX-License-Identifier: Apache-2.0 */
/*
 * body_cache_test.c - kept answers: the right bytes under the right key, within the budget, alive
 * while in use.
 */
#include "io/catalog/body_cache.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

enum { BODY_BYTES = 100 << 10, BUDGET_BYTES = 1 << 20 };

static struct hash128 key_of(uint64_t n)
{
    return (struct hash128){n * 7 + 1, n * 13 + 5};
}

static void put(struct body_cache *cache, uint64_t n, char fill, size_t size)
{
    char *body = malloc(size);
    assert_non_null(body);
    memset(body, fill, size);
    body_cache_put(cache, key_of(n), (struct str){body, size});
    free(body);
}

static bool holds(struct body_cache *cache, uint64_t n, char fill, size_t size)
{
    const struct cached_body *body = body_cache_get(cache, key_of(n));
    bool same = body != NULL && body->size == size;
    for (size_t i = 0; same && i < size; i++)
        same = body->data[i] == fill;
    body_cache_release(cache, body);
    return same;
}

static struct body_cache *cache_of(size_t budget_bytes)
{
    struct body_cache *cache = NULL;
    assert_true(is_ok(body_cache_create(budget_bytes, NULL, &cache)));
    return cache;
}

static void bytes_come_back_under_their_key(void **state)
{
    struct body_cache *cache = cache_of(BUDGET_BYTES);
    (void)state;
    assert_null(body_cache_get(cache, key_of(1)));
    put(cache, 1, 'a', BODY_BYTES);
    put(cache, 2, 'b', BODY_BYTES + 7);
    assert_true(holds(cache, 1, 'a', BODY_BYTES));
    assert_true(holds(cache, 2, 'b', BODY_BYTES + 7));
    assert_null(body_cache_get(cache, key_of(3)));
    body_cache_destroy(cache);
}

static void least_recently_used_leaves_first(void **state)
{
    struct body_cache *cache = cache_of(BUDGET_BYTES);
    (void)state;
    for (uint64_t n = 0; n < 10; n++)
        put(cache, n, 'x', BODY_BYTES);
    assert_true(holds(cache, 0, 'x', BODY_BYTES));
    put(cache, 10, 'y', BODY_BYTES); /* one too many: 1 is the oldest in use */
    assert_true(holds(cache, 0, 'x', BODY_BYTES));
    assert_null(body_cache_get(cache, key_of(1)));
    assert_true(holds(cache, 10, 'y', BODY_BYTES));
    body_cache_destroy(cache);
}

static void body_in_use_outlives_its_entry(void **state)
{
    struct body_cache *cache = cache_of(BUDGET_BYTES);
    (void)state;
    put(cache, 1, 'a', BODY_BYTES);
    const struct cached_body *body = body_cache_get(cache, key_of(1));
    assert_non_null(body);
    for (uint64_t n = 2; n < 20; n++)
        put(cache, n, 'x', BODY_BYTES);
    assert_null(body_cache_get(cache, key_of(1)));
    assert_int_equal(body->data[BODY_BYTES - 1], 'a');
    body_cache_release(cache, body);
    body_cache_destroy(cache);
}

static void empty_and_large_bodies_are_not_kept(void **state)
{
    struct body_cache *cache = cache_of(BUDGET_BYTES);
    struct body_cache *none = cache_of(0);
    (void)state;
    put(cache, 1, 'a', BUDGET_BYTES / 4 + 1);
    body_cache_put(cache, key_of(2), STR(""));
    put(none, 3, 'c', 10);
    assert_null(body_cache_get(cache, key_of(1)));
    assert_null(body_cache_get(cache, key_of(2)));
    assert_null(body_cache_get(none, key_of(3)));
    body_cache_destroy(cache);
    body_cache_destroy(none);
}

static void some_are_kept_when_offered_again(void **state)
{
    struct body_cache *cache = cache_of(BUDGET_BYTES);
    (void)state;
    body_cache_keep(cache, key_of(1), STR("aaa"));
    assert_null(body_cache_get(cache, key_of(1)));
    body_cache_keep(cache, key_of(1 + 4096), STR("the same set"));
    body_cache_keep(cache, key_of(1), STR("aaa"));
    assert_true(holds(cache, 1, 'a', 3));
    body_cache_destroy(cache);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bytes_come_back_under_their_key),
        cmocka_unit_test(least_recently_used_leaves_first),
        cmocka_unit_test(body_in_use_outlives_its_entry),
        cmocka_unit_test(empty_and_large_bodies_are_not_kept),
        cmocka_unit_test(some_are_kept_when_offered_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
