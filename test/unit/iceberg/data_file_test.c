/* SPDX-License-Identifier: Apache-2.0 */
/*
 * data_file_test.c - entries of manifests kept: columns, partitions, and what the list gives them.
 */
#include "table/iceberg/data_file.h"

#include "base/prng.h"
#include "lake_state.h"
#include "lake_support.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

/* {key: value, ...} as Iceberg writes maps: an array of pairs. */
#define MAP(name, id, key, value, type)                                                            \
    "{\"name\":\"" name "\",\"field-id\":" id ",\"type\":{\"type\":\"array\",\"items\":{"          \
    "\"type\":\"record\",\"name\":\"k" key "\",\"fields\":["                                       \
    "{\"name\":\"key\",\"type\":\"int\",\"field-id\":" key "},"                                    \
    "{\"name\":\"value\",\"type\":\"" type "\",\"field-id\":" value "}]}}}"
static const char schema[] =
    "{\"type\":\"record\",\"name\":\"manifest_entry\",\"fields\":["
    "{\"name\":\"status\",\"type\":\"int\",\"field-id\":0},"
    "{\"name\":\"sequence_number\",\"type\":[\"null\",\"long\"],\"field-id\":3},"
    "{\"name\":\"data_file\",\"field-id\":2,\"type\":{\"type\":\"record\",\"name\":\"r2\","
    "\"fields\":["
    "{\"name\":\"file_path\",\"type\":\"string\",\"field-id\":100},"
    "{\"name\":\"file_format\",\"type\":\"string\",\"field-id\":101},"
    "{\"name\":\"record_count\",\"type\":\"long\",\"field-id\":103},"
    "{\"name\":\"file_size_in_bytes\",\"type\":\"long\",\"field-id\":104},"
    "{\"name\":\"first_row_id\",\"type\":[\"null\",\"long\"],\"field-id\":142}," MAP(
        "value_counts", "109", "119", "120", "long") "," MAP("lower_bounds", "125", "126", "127",
                                                             "bytes") "]}}]}";

struct row {
    const char *path;
    enum manifest_status status_of;
    int64_t sequence; /* -1: null */
    int64_t first_row_id;
};

static void put_optional(struct buf *out, int64_t value)
{
    lake_long(out, value < 0 ? 0 : 1);
    if (value >= 0)
        lake_long(out, value);
}

/* Ten rows each; columns 7 and 3, in this order, and a bound of 3 and of 900. */
static struct str manifest_of(const struct row *rows, size_t count)
{
    struct buf block;
    struct buf file;
    buf_init(&block, &arena, 1 << 20);
    buf_init(&file, &arena, 1 << 20);
    for (size_t i = 0; i < count; i++) {
        lake_long(&block, rows[i].status_of);
        put_optional(&block, rows[i].sequence);
        lake_string(&block, str_from(rows[i].path));
        lake_string(&block, STR("PARQUET"));
        lake_long(&block, 10);
        lake_long(&block, 1000);
        put_optional(&block, rows[i].first_row_id);
        for (int64_t item = 2; item > 0; item--) {
            lake_long(&block, 1);
            lake_long(&block, item == 2 ? 7 : 3);
            lake_long(&block, item == 2 ? 70 : 30);
        }
        lake_long(&block, 0);
        lake_long(&block, 2);
        lake_long(&block, 3);
        lake_string(&block, STR("a"));
        lake_long(&block, 900);
        lake_string(&block, STR("z"));
        lake_long(&block, 0);
    }
    lake_file(&file, schema, "null", (int64_t)count, buf_view(&block));
    return buf_view(&file);
}

static const char *read_all(struct str bytes, const struct manifest_file *line, status *why)
{
    struct data_reader *reader = NULL;
    struct data_entry entry;
    struct buf out;
    bool found = true;
    buf_init(&out, &arena, 1 << 20);
    assert_true(is_ok(data_reader_open(&arena, bytes, line, &diag, &reader)));
    while (is_ok(*why = data_reader_next(reader, &arena, &diag, &entry, &found)) && found) {
        buf_printf(&out, "%.*s %" PRId64 " %" PRId64 " %" PRId64, STR_ARG(entry.file.path),
                   entry.snapshot_id, entry.sequence_number, entry.file_sequence_number);
        if (entry.file.has_first_row_id)
            buf_printf(&out, " row %" PRId64, entry.file.first_row_id);
        buf_byte(&out, '\n');
    }
    data_reader_close(reader);
    buf_byte(&out, '\0');
    return out.data;
}

static void test_what_the_list_gives(void **state)
{
    const struct row rows[] = {{"new", MANIFEST_ADDED, -1, -1},
                               {"gone", MANIFEST_DELETED, 2, -1},
                               {"own", MANIFEST_EXISTING, 3, 5000},
                               {"next", MANIFEST_ADDED, 4, -1}};
    struct manifest_file line = {
        .sequence_number = 9, .snapshot_id = 77, .has_first_row_id = true, .first_row_id = 100};
    struct str bytes = manifest_of(rows, COUNTOF(rows));
    status why = OK;
    (void)state;
    assert_string_equal(read_all(bytes, &line, &why), "new 77 9 9 row 100\n"
                                                      "gone 77 2 -1\n"
                                                      "own 77 3 -1 row 5000\n"
                                                      "next 77 4 9 row 110\n");
    line.has_first_row_id = false; /* a list of version 2 */
    assert_string_equal(read_all(bytes, &line, &why), "new 77 9 9\n"
                                                      "gone 77 2 -1\n"
                                                      "own 77 3 -1\n"
                                                      "next 77 4 9\n");
    assert_true(is_ok(why));
    const struct row lost = {"lost", MANIFEST_EXISTING, -1, -1};
    (void)read_all(manifest_of(&lost, 1), &line, &why);
    assert_int_equal(why.code, STATUS_INVALID);
    line.sequence_number = 0; /* version 1 has no numbers */
    assert_string_equal(read_all(manifest_of(&lost, 1), &line, &why), "lost 77 0 0\n");
}

static void test_columns_are_brought_together(void **state)
{
    const struct row row = {"file", MANIFEST_ADDED, -1, -1};
    const struct manifest_file line = {.sequence_number = 1};
    struct data_reader *reader = NULL;
    struct data_entry entry;
    bool found = false;
    (void)state;
    assert_true(is_ok(data_reader_open(&arena, manifest_of(&row, 1), &line, &diag, &reader)));
    assert_true(is_ok(data_reader_next(reader, &arena, &diag, &entry, &found)) && found);
    data_reader_close(reader);
    const struct data_file *file = &entry.file;
    assert_int_equal(file->metric_count, 3);
    assert_int_equal(data_metric_find(file, 3)->values, 30);
    assert_true(str_is(data_metric_find(file, 3)->lower, "a"));
    assert_int_equal(data_metric_find(file, 7)->values, 70);
    assert_null(data_metric_find(file, 7)->lower.data);
    assert_int_equal(data_metric_find(file, 900)->values, -1);
    assert_true(str_is(data_metric_find(file, 900)->lower, "z"));
    assert_null(data_metric_find(file, 4));
    assert_int_equal(file->metrics[2].nulls, -1);
}

/* Every entry of every fixture, and with memory for only a part of it. */
static void read_fixture(const char *folder, const char *name)
{
    const struct manifest_file line = {.sequence_number = 0};
    struct data_entry entry;
    bool found = true;
    if (!str_starts(str_from(name), STR("manifest")))
        return;
    struct str bytes = lake_fixture(folder, name);
    for (size_t budget = 64 << 10; found; budget += 4 << 10) {
        struct arena small;
        struct data_reader *reader = NULL;
        arena_init(&small, allocator_heap(), budget);
        status result = data_reader_open(&small, bytes, &line, &diag, &reader);
        while (is_ok(result) && found)
            result = data_reader_next(reader, &small, &diag, &entry, &found);
        assert_true(is_ok(result) || result.code == STATUS_NOMEM);
        if (is_ok(result))
            assert_true(entry.file.path.size > 0 && entry.file.metric_count > 0);
        data_reader_close(reader);
        arena_deinit(&small);
    }
    free((void *)(uintptr_t)bytes.data);
}

/* Bytes of an unpacked manifest changed at random: an answer or a refusal, and nothing else. */
static void test_changed_bytes(void **state)
{
    enum { ROUNDS = 20000 };
    const struct manifest_file line = {.sequence_number = 0, .has_first_row_id = true};
    struct str whole = lake_fixture(getenv("TARN_FIXTURES"), "manifest-pyiceberg-v2-null.avro");
    struct prng prng;
    size_t read = 0;
    (void)state;
    prng_init(&prng, 3);
    for (int round = 0; round < ROUNDS; round++) {
        struct data_reader *reader = NULL;
        struct data_entry entry;
        struct str changed = arena_copy(&arena, whole);
        union {
            const char *from;
            char *to;
        } bytes = {.from = changed.data};
        bool found = true;
        for (uint64_t i = 1 + prng_below(&prng, 4); i > 0; i--)
            bytes.to[prng_below(&prng, whole.size)] = (char)prng_u64(&prng);
        status result = data_reader_open(&arena, changed, &line, &diag, &reader);
        while (is_ok(result) && found)
            result = data_reader_next(reader, &arena, &diag, &entry, &found);
        assert_true(is_ok(result) || result.code == STATUS_INVALID);
        read += is_ok(result);
        data_reader_close(reader);
        arena_reset(&arena);
        diag_reset(&diag);
    }
    assert_true(read > 0 && read < ROUNDS);
    free((void *)(uintptr_t)whole.data);
}

static void test_files_of_others(void **state)
{
    (void)state;
    assert_true(lake_fixtures(getenv("TARN_FIXTURES"), read_fixture) > 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_what_the_list_gives),
        TEST(test_columns_are_brought_together),
        TEST(test_files_of_others),
        TEST(test_changed_bytes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
