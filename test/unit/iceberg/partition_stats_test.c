/* SPDX-License-Identifier: Apache-2.0 */
/*
 * partition_stats_test.c - entries of two specs counted, written, and read again.
 */
#include "table/iceberg/partition_stats.h"

#include "../../support/parsed_table.h"
#include "lake_state.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#define METADATA(version)                                                                          \
    "{\"format-version\":" #version ",\"current-schema-id\":0,\"schemas\":[{\"type\":\"struct\","  \
    "\"schema-id\":0,\"fields\":["                                                                 \
    "{\"id\":1,\"name\":\"day\",\"type\":\"date\",\"required\":false},"                            \
    "{\"id\":2,\"name\":\"shop\",\"type\":\"string\",\"required\":false}]}],"                      \
    "\"partition-specs\":[{\"spec-id\":0,\"fields\":[{\"source-id\":1,\"field-id\":1000,"          \
    "\"name\":\"day\",\"transform\":\"identity\"}]},{\"spec-id\":1,\"fields\":[{\"source-id\":2,"  \
    "\"field-id\":1001,\"name\":\"shop\",\"transform\":\"identity\"},{\"source-id\":1,"            \
    "\"field-id\":1000,\"name\":\"old_day\",\"transform\":\"void\"}]}],"                           \
    "\"snapshots\":[{\"snapshot-id\":7,\"timestamp-ms\":700},"                                     \
    "{\"snapshot-id\":5,\"timestamp-ms\":900}]}"

static struct partition_stats *open_stats(struct str metadata)
{
    struct json_limits limits = json_limits_document();
    struct partition_stats *stats = NULL;
    const struct json *json;
    must(json_parse(&arena, metadata, &limits, &diag, &json));
    must(partition_stats_open(&arena, parsed_table(&arena, json), &diag, &stats));
    return stats;
}

/* `count` equal files of a partition: a day of spec 0, a shop of spec 1. */
static void add(struct partition_stats *stats, enum manifest_file_content content,
                const char *format, int64_t day, const char *shop, size_t count)
{
    struct avro_datum by_day = {
        .kind = day < 0 ? AVRO_DATUM_NULL : AVRO_DATUM_I64, .id = 1000, .i64 = day};
    char *text = shop == NULL ? NULL : strdup(shop); /* the entry's memory goes away */
    struct avro_datum by_shop = {
        .kind = AVRO_DATUM_BYTES, .id = 1001, .bytes = str_from(text == NULL ? "" : text)};
    const struct data_entry entry = {.status_of = MANIFEST_ADDED,
                                     .snapshot_id = content == MANIFEST_FILE_DATA ? 7 : 5,
                                     .file = {.content = content,
                                              .spec_id = shop != NULL,
                                              .path = STR("a file"),
                                              .format = str_from(format),
                                              .partition = shop != NULL ? &by_shop : &by_day,
                                              .partition_count = 1,
                                              .record_count = 10,
                                              .size_bytes = 1000}};
    for (size_t i = 0; i < count; i++)
        must(partition_stats_add(stats, &entry, &diag));
    free(text);
}

static void print(struct buf *out, const struct avro_value *value)
{
    if (value->found)
        buf_printf(out, " %lld", (long long)value->i64);
    else
        buf_str(out, STR(" -"));
}

/* A line for each row: shop, day, then the other fields by their ids. */
static const char *read_again(struct partition_stats *stats)
{
    enum { FIRST = 2, LAST = 13 };
    struct avro_want wants[LAST + 1] = {{{1, 1001}, 2, AVRO_WANT_BYTES, false},
                                        {{1, 1000}, 2, AVRO_WANT_I64, false}};
    struct avro_value values[LAST + 1];
    struct avro_reader *reader = NULL;
    struct buf out;
    struct str file;
    bool found = true;
    must(partition_stats_write(stats, (const unsigned char *)"0123456789abcdef", &diag, &file));
    for (int32_t id = FIRST; id <= LAST; id++)
        wants[id] = (struct avro_want){{id}, 1, AVRO_WANT_I64, false};
    must(avro_open(&arena, file, wants, COUNTOF(wants), &diag, &reader));
    buf_init(&out, &arena, 1 << 20);
    for (;;) {
        must(avro_next(reader, &diag, values, &found));
        if (!found)
            break;
        buf_printf(&out, "%.*s", values[0].found ? (int)values[0].bytes.size : 1,
                   values[0].found ? values[0].bytes.data : "-");
        for (size_t i = 1; i < COUNTOF(values); i++)
            print(&out, &values[i]);
        buf_byte(&out, '\n');
    }
    avro_close(reader);
    buf_byte(&out, '\0');
    return out.data;
}

static void fill(struct partition_stats *stats)
{
    add(stats, MANIFEST_FILE_DATA, "PARQUET", 20, NULL, 2);
    add(stats, MANIFEST_FILE_DATA, "PARQUET", 3, NULL, 1);
    add(stats, MANIFEST_FILE_DATA, "PARQUET", -1, NULL, 1);
    add(stats, MANIFEST_FILE_DATA, "PARQUET", -1, "b", 3);
    add(stats, MANIFEST_FILE_DATA, "PARQUET", -1, "a", 1);
    add(stats, MANIFEST_FILE_POSITION_DELETES, "PUFFIN", 20, NULL, 1);
    add(stats, MANIFEST_FILE_POSITION_DELETES, "parquet", -1, "a", 1);
    add(stats, MANIFEST_FILE_EQUALITY_DELETES, "parquet", -1, "b", 2);
}

static void test_partitions_of_two_specs(void **state)
{
    struct partition_stats *stats = open_stats(STR(METADATA(3)));
    (void)state;
    fill(stats);
    assert_int_equal(partition_stats_count(stats), 5);
    /* shop day | spec records files bytes | deletes by position, by equality | - | when */
    assert_string_equal(read_again(stats), "- - 0 10 1 1000 0 0 0 0 - 700 7 0\n"
                                           "a - 1 10 1 1000 10 1 0 0 - 900 5 0\n"
                                           "b - 1 30 3 3000 0 0 20 2 - 900 5 0\n"
                                           "- 3 0 10 1 1000 0 0 0 0 - 700 7 0\n"
                                           "- 20 0 20 2 2000 10 0 0 0 - 900 5 1\n");
}

static void test_version_2_has_no_vectors(void **state)
{
    struct partition_stats *stats = open_stats(STR(METADATA(2)));
    (void)state;
    add(stats, MANIFEST_FILE_DATA, "PARQUET", 20, NULL, 1);
    assert_string_equal(read_again(stats), "- 20 0 10 1 1000 0 0 0 0 - 700 7 -\n");
}

static void test_many_partitions(void **state)
{
    struct partition_stats *stats = open_stats(STR(METADATA(3)));
    (void)state;
    for (int64_t day = 0; day < 5000; day++)
        add(stats, MANIFEST_FILE_DATA, "PARQUET", day * 7 % 5000, NULL, 1);
    for (int64_t day = 0; day < 5000; day++)
        add(stats, MANIFEST_FILE_DATA, "PARQUET", day, NULL, 1);
    assert_int_equal(partition_stats_count(stats), 5000);
    const char *text = read_again(stats);
    assert_memory_equal(text, "- 0 0 20 2 ", 11);
    assert_non_null(strstr(text, "\n- 4999 0 20 2 "));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_partitions_of_two_specs, setup, teardown),
        cmocka_unit_test_setup_teardown(test_version_2_has_no_vectors, setup, teardown),
        cmocka_unit_test_setup_teardown(test_many_partitions, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
