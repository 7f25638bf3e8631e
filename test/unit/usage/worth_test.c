/* SPDX-License-Identifier: Apache-2.0 */
/* worth_test.c - the sums of moves and compactions, at the prices that tarn brings. */
#include "state/usage/worth.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static const uint64_t tebibyte = UINT64_C(1) << 40;

static struct prices own_prices(void)
{
    struct arena arena;
    struct prices prices;
    arena_init(&arena, allocator_heap(), 1 << 20);
    assert_true(is_ok(prices_default(&arena, NULL, &prices)));
    arena_deinit(&arena);
    prices.date = prices.currency = STR("");
    return prices;
}

static int64_t cents(double money)
{
    return (int64_t)(money * 200 + 1) / 2;
}

static void a_move_counts_the_fee_for_reading(void **state)
{
    const struct prices prices = own_prices();
    const struct class_prices *classes = prices_of_store(&prices, STR("s3://b"))->classes;
    const struct move_facts unread = {
        &classes[STORED_HOT], &classes[STORED_COLD], tebibyte, 0, UINT64_MAX, 0};
    struct move_facts facts = unread;
    (void)state;
    assert_int_equal(cents(worth_of_move(&facts).monthly), 1946);
    facts.reads = (double)1 / 2;
    assert_int_equal(cents(worth_of_move(&facts).monthly), 1946 - 3072 / 2);
    facts.reads = 1;
    assert_int_equal(cents(worth_of_move(&facts).monthly), 0);
    assert_int_equal(cents(worth_reads_max(facts.from, facts.to)), 63);
    facts = unread;
    facts.days_left = 89;
    assert_int_equal(cents(worth_of_move(&facts).monthly), 0);
    facts = unread;
    facts.bytes = 100 << 10;
    assert_false(worth_of_move(&facts).monthly > 0);
}

static void a_compaction_counts_its_old_files(void **state)
{
    const struct prices prices = own_prices();
    const struct store_prices *s3 = prices_of_store(&prices, STR("s3://b"));
    struct compaction_facts facts = {
        .files = 100000, .fewer = 98000, .bytes = tebibyte, .kept_days = 6};
    (void)state;
    const struct compaction_worth worth = worth_of_compaction(&prices, s3, &facts);
    assert_int_equal(cents(worth.old_files), 471); /* 1,024 GiB at 0.023, a fifth of a month */
    assert_int_equal(cents(worth.work), 61);
    assert_int_equal(worth.scans, 136);
    facts.fewer = 0;
    assert_int_equal(worth_of_compaction(&prices, s3, &facts).scans, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_move_counts_the_fee_for_reading),
                                       cmocka_unit_test(a_compaction_counts_its_old_files)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
