/* SPDX-License-Identifier: Apache-2.0 */
/*
 * moved_deletes_test.c - deletes carried over to other files, against rows that are moved one by
 * one.
 */
#include "table/iceberg/moved_deletes.h"

#include "base/prng.h"
#include "lake_state.h"
#include "table/iceberg/puffin.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

enum { ROWS = 3000, BEFORE = 70, TARGETS = 3 };

/* Runs and lonely rows. */
static void fill(struct positions *set, struct prng *prng)
{
    positions_init(set, &arena);
    for (uint64_t n = prng_below(prng, 60); n > 0; n--) {
        uint64_t first = prng_below(prng, ROWS);
        uint64_t size = prng_chance(prng, 1, 3) ? prng_below(prng, 300) : 0;
        must(positions_add_range(set, first, u64_min(first + size, ROWS - 1), &diag));
    }
}

static void make_targets(struct moved_deletes_target *targets, struct prng *prng)
{
    uint64_t left = BEFORE + ROWS;
    for (size_t i = 0; i < TARGETS; i++) {
        targets[i].rows = i == TARGETS - 1 ? left : prng_below(prng, left);
        left -= targets[i].rows;
        positions_init(&targets[i].deleted, &arena);
    }
}

static bool is_deleted(const struct moved_deletes_target *targets, uint64_t row)
{
    size_t i = 0;
    while (row >= targets[i].rows)
        row -= targets[i++].rows;
    return positions_has(&targets[i].deleted, row);
}

static uint64_t count_deleted(const struct moved_deletes_target *targets)
{
    uint64_t count = 0;
    for (size_t i = 0; i < TARGETS; i++)
        count += positions_count(&targets[i].deleted);
    return count;
}

static void test_rows_that_kept_their_order(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 150; seed++) {
        struct prng prng;
        struct positions deleted;
        struct positions dropped;
        struct moved_deletes_target targets[TARGETS];
        uint64_t to = BEFORE;
        uint64_t carried = 0;
        prng_init(&prng, seed);
        fill(&deleted, &prng);
        fill(&dropped, &prng);
        make_targets(targets, &prng);
        must(moved_deletes_map(&deleted, &dropped, BEFORE, targets, TARGETS, &diag));
        for (uint64_t row = 0; row < ROWS; row++) {
            if (positions_has(&dropped, row))
                continue;
            assert_int_equal(is_deleted(targets, to), positions_has(&deleted, row));
            carried += positions_has(&deleted, row);
            to++;
        }
        assert_int_equal(count_deleted(targets), carried);
        arena_reset(&arena);
    }
}

/* Blocks of rows change places; some are dropped. */
static size_t shuffle(struct moved_deletes_range *moves, struct prng *prng)
{
    size_t count = 0;
    uint64_t to = BEFORE;
    for (uint64_t from = 0; from < ROWS; from += moves[count++].count) {
        uint64_t size = 1 + prng_below(prng, prng_chance(prng, 1, 2) ? 1 : 90);
        moves[count] =
            (struct moved_deletes_range){.from = from, .count = u64_min(size, ROWS - from)};
    }
    for (size_t i = 0, at = 0; i < count; i++, at = (at + (count % 7 == 0 ? 1 : 7)) % count) {
        moves[at].to = to;
        to += moves[at].count;
    }
    return count;
}

static void test_rows_that_were_sorted(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 150; seed++) {
        struct prng prng;
        struct positions deleted;
        struct moved_deletes_target targets[TARGETS];
        struct moved_deletes_range *moves = ARENA_ARRAY(&arena, struct moved_deletes_range, ROWS);
        prng_init(&prng, seed);
        fill(&deleted, &prng);
        make_targets(targets, &prng);
        size_t count = shuffle(moves, &prng);
        size_t half = count / 2;
        must(moved_deletes_map_sorted(&deleted, moves, half, targets, TARGETS, &diag));
        must(moved_deletes_map_sorted(&deleted, moves + half, count - half, targets, TARGETS,
                                      &diag));
        for (size_t i = 0; i < count; i++) {
            for (uint64_t j = 0; j < moves[i].count; j++)
                assert_int_equal(is_deleted(targets, moves[i].to + j),
                                 positions_has(&deleted, moves[i].from + j));
        }
        assert_int_equal(count_deleted(targets), positions_count(&deleted));
        arena_reset(&arena);
    }
}

static void test_rows_that_are_nowhere(void **state)
{
    struct positions deleted;
    struct moved_deletes_target target = {.rows = 100};
    (void)state;
    positions_init(&deleted, &arena);
    positions_init(&target.deleted, &arena);
    must(positions_add(&deleted, 30, &diag));
    must(moved_deletes_map(&deleted, NULL, 69, &target, 1, &diag));
    assert_true(positions_has(&target.deleted, 99));
    assert_int_equal(moved_deletes_map(&deleted, NULL, 70, &target, 1, &diag).code, STATUS_INVALID);
}

static void test_written_with_their_entries(void **state)
{
    struct positions sets[2];
    const struct data_file files[] = {{.path = STR("a"), .spec_id = 3}, {.path = STR("b")}};
    const struct moved_deletes_vector vectors[] = {{&files[0], &sets[0]}, {&files[1], &sets[1]}};
    struct data_file entries[2];
    struct str bytes;
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        positions_init(&sets[i], &arena);
        must(positions_add_range(&sets[i], 10, 20 + i, &diag));
    }
    must(moved_deletes_write(vectors, 2, STR("x.puffin"), &arena, &diag, &bytes, entries));
    assert_int_equal(entries[0].spec_id, 3);
    for (size_t i = 0; i < 2; i++) {
        struct positions again;
        size_t offset = (size_t)entries[i].content_offset;
        positions_init(&again, &arena);
        must(positions_read_blob(
            &again, str_slice(bytes, offset, offset + (size_t)entries[i].content_size_bytes),
            &diag));
        assert_int_equal(positions_count(&again), 11 + i);
        assert_int_equal(entries[i].record_count, 11 + i);
        assert_int_equal(entries[i].size_bytes, bytes.size);
        assert_true(str_eq(entries[i].referenced_data_file, files[i].path));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_rows_that_kept_their_order, setup, teardown),
        cmocka_unit_test_setup_teardown(test_rows_that_were_sorted, setup, teardown),
        cmocka_unit_test_setup_teardown(test_rows_that_are_nowhere, setup, teardown),
        cmocka_unit_test_setup_teardown(test_written_with_their_entries, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
