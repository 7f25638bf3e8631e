/* SPDX-License-Identifier: Apache-2.0 */
/*
 * append_list_test.c - a manifest list for a snapshot that goes behind another one: written, read
 * again.
 */
#include "table/iceberg/append_list.h"

#include "lake_state.h"
#include "lake_support.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { OURS = 77, THEIRS = 55, ROWS = 10 };

static struct manifest_list_head head(int32_t version, int64_t id, int64_t sequence, int64_t row)
{
    return (struct manifest_list_head){.format_version = version,
                                       .snapshot_id = id,
                                       .sequence_number = sequence,
                                       .first_row_id = row,
                                       .sync = "0123456789abcde"};
}

static struct manifest_file file(const char *path, int64_t snapshot_id, int64_t sequence)
{
    return (struct manifest_file){.path = str_from(path),
                                  .length_bytes = 1000,
                                  .sequence_number = sequence,
                                  .min_sequence_number = sequence,
                                  .snapshot_id = snapshot_id,
                                  .added_files = 1,
                                  .added_rows = ROWS,
                                  .has_first_row_id = true,
                                  .first_row_id = sequence * ROWS};
}

static struct str list_of(int32_t version, const struct manifest_file *files, size_t count)
{
    struct manifest_list_writer writer;
    struct manifest_list_head any = head(version, 1, 1, 0);
    struct str out = {"", 0};
    manifest_list_begin(&writer, &arena, 1 << 20, &any);
    for (size_t i = 0; i < count; i++)
        assert_true(is_ok(manifest_list_add(&writer, &files[i], &diag)));
    assert_true(is_ok(manifest_list_finish(&writer, &diag, &out)));
    return out;
}

/* One line for each entry. */
static const char *read_list(struct str bytes)
{
    struct manifest_list *list = NULL;
    struct manifest_file at;
    struct buf out;
    bool found = true;
    buf_init(&out, &arena, 1 << 20);
    assert_true(is_ok(manifest_list_open(&arena, bytes, &diag, &list)));
    assert_true(is_ok(manifest_list_next(list, &diag, &at, &found)));
    while (found) {
        buf_printf(&out, "%.*s %d %d %d", STR_ARG(at.path), (int)at.snapshot_id,
                   (int)at.sequence_number, (int)at.min_sequence_number);
        if (at.has_first_row_id)
            buf_printf(&out, " row %d", (int)at.first_row_id);
        buf_byte(&out, '\n');
        assert_true(is_ok(manifest_list_next(list, &diag, &at, &found)));
    }
    manifest_list_close(list);
    buf_byte(&out, '\0');
    return out.data;
}

static void test_new_manifests_get_new_numbers(void **state)
{
    const struct manifest_file own[] = {file("new1", OURS, 3), file("old", THEIRS, 2),
                                        file("new2", OURS, 3)};
    const struct manifest_file parent[] = {file("winner", 66, 3), file("old", THEIRS, 2)};
    struct append_lists lists = {
        .head = head(3, OURS, 4, 500), .parent = list_of(3, parent, 2), .own = list_of(3, own, 3)};
    struct str out;
    int64_t rows = 0;
    (void)state;
    assert_true(is_ok(append_write_list(&arena, &lists, &diag, &out, &rows)));
    assert_int_equal(rows, 2 * ROWS);
    assert_string_equal(read_list(out), "new1 77 4 4 row 500\n"
                                        "new2 77 4 4 row 510\n"
                                        "winner 66 3 3 row 30\n"
                                        "old 55 2 2 row 20\n");
    lists.head = head(2, OURS, 4, 0);
    lists.parent = STR("");
    assert_true(is_ok(append_write_list(&arena, &lists, &diag, &out, &rows)));
    assert_string_equal(read_list(out), "new1 77 4 4\nnew2 77 4 4\n");
}

static void expect_refusal(struct append_lists *lists, const char *why)
{
    struct str out;
    int64_t rows = 0;
    diag_reset(&diag);
    status result = append_write_list(&arena, lists, &diag, &out, &rows);
    assert_int_equal(result.code, STATUS_COMMIT_FAILED);
    assert_string_equal(diag_message(&diag, result.code), why);
}

static void test_what_is_no_append_is_refused(void **state)
{
    struct manifest_file own = file("new", OURS, 3);
    struct manifest_file parent = file("old", THEIRS, 2);
    struct append_lists lists = {.head = head(3, OURS, 4, 500)};
    (void)state;
    own.existing_files = 1;
    lists.own = list_of(3, &own, 1);
    expect_refusal(&lists, "a new manifest does more than adding data files");
    own.existing_files = 0;
    own.content = MANIFEST_DELETES;
    lists.own = list_of(3, &own, 1);
    expect_refusal(&lists, "a new manifest does more than adding data files");
    own.content = MANIFEST_DATA;
    lists.own = list_of(3, &own, 1);
    lists.parent = list_of(2, &parent, 1); /* rows without ids in a table that has them now */
    expect_refusal(&lists, "the current manifest list is of an older format version");
}

/* Partition summaries, which a list of our own must keep. */
static void test_lists_of_others_are_copied_whole(void **state)
{
    const char *folder = getenv("TARN_FIXTURES");
    const char *const names[] = {"list-pyiceberg-v2-deflate.avro", "list-duckdb-3.avro"};
    (void)state;
    for (size_t i = 0; i < COUNTOF(names); i++) {
        struct str theirs = lake_fixture(folder, names[i]);
        struct manifest_file own = file("new", OURS, 3);
        struct append_lists lists = {
            .head = head(2, OURS, 9, 0), .parent = theirs, .own = list_of(2, &own, 1)};
        struct str out;
        struct str again;
        int64_t rows = 0;
        assert_true(is_ok(append_write_list(&arena, &lists, &diag, &out, &rows)));
        const char *once = read_list(out);
        lists.own = list_of(2, NULL, 0);
        lists.parent = out;
        assert_true(is_ok(append_write_list(&arena, &lists, &diag, &again, &rows)));
        assert_string_equal(read_list(again), once);
        assert_true(str_eq(out, again)); /* every value of every entry */
        free((void *)(uintptr_t)theirs.data);
    }
}

static void test_numbers_of_their_own_are_seen(void **state)
{
    const char *folder = getenv("TARN_FIXTURES");
    (void)state;
    struct str added = lake_fixture(folder, "manifest-duckdb-1.avro");
    struct str deletes = lake_fixture(folder, "manifest-duckdb-2.avro");
    assert_true(is_ok(append_check_manifest(&arena, added, &diag)));
    assert_int_equal(append_check_manifest(&arena, deletes, &diag).code, STATUS_COMMIT_FAILED);
    assert_int_equal(append_check_manifest(&arena, STR("Obj"), &diag).code, STATUS_INVALID);
    free((void *)(uintptr_t)added.data);
    free((void *)(uintptr_t)deletes.data);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_new_manifests_get_new_numbers),
        TEST(test_what_is_no_append_is_refused),
        TEST(test_lists_of_others_are_copied_whole),
        TEST(test_numbers_of_their_own_are_seen),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
