/* SPDX-License-Identifier: Apache-2.0 */
/* table_test.c - a table's metadata, and the places of its new files. */
#include "../../support/parsed_table.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct arena arena;

static const struct table *table_with(const char *properties)
{
    struct json_limits limits = json_limits_document();
    const struct json *json = NULL;
    struct str text =
        arena_printf(&arena,
                     "{\"location\":\"s3://b/db/t/\",\"current-schema-id\":2,\"schemas\":["
                     "{\"schema-id\":0,\"fields\":[{\"id\":1,\"name\":\"a\",\"required\":false,"
                     "\"type\":\"int\"}]},{\"schema-id\":1,\"fields\":[{\"id\":1,\"name\":\"a\","
                     "\"required\":false,\"type\":\"long\"}]},{\"schema-id\":2,\"fields\":[]}],"
                     "\"current-snapshot-id\":-5,\"snapshots\":[{\"snapshot-id\":9},"
                     "{\"snapshot-id\":-5,\"parent-snapshot-id\":9}],\"properties\":{%s}}",
                     properties);
    assert_true(is_ok(json_parse(&arena, text, &limits, NULL, &json)));
    return parsed_table(&arena, json);
}

static void a_dropped_column_has_its_last_type(void **state)
{
    const struct schema_field *column;
    (void)state;
    assert_true(is_ok(table_find_column(table_with(""), 1, &arena, NULL, &column)));
    assert_int_equal(column->type, SCHEMA_LONG);
    assert_true(is_ok(table_find_column(table_with(""), 2, &arena, NULL, &column)));
    assert_null(column);
}

static void snapshots_are_found_by_any_id(void **state)
{
    const struct table *table = table_with("");
    (void)state;
    assert_int_equal(table->current->id, -5);
    assert_int_equal(table_find_snapshot(table, table->current->parent_id)->parent_id, -1);
    assert_null(table_find_snapshot(table, -1));
}

#define HASHED "\"write.object-storage.enabled\":\"true\""
#define FLAT "\"write.object-storage.partitioned-paths\":\"false\""
#define SHARED "\"write.data.path\":\"s3://c/all/\""

/* The hash of "a" is that of Iceberg's TestLocationProvider. */
static void new_files_go_where_the_table_says(void **state)
{
    static const char *const cases[][3] = {
        {"", "d=1/", "s3://b/db/t/data/d=1/a"},
        {SHARED, "", "s3://c/all/a"},
        {HASHED, "", "s3://b/db/t/data/0101/0110/1001/10110010/a"},
        {HASHED "," FLAT, "d=1/", "s3://b/db/t/data/0101/0110/1001/10110010-a"},
        {HASHED "," SHARED, "", "s3://c/all/0101/0110/1001/10110010/db/t/a"}};
    (void)state;
    for (size_t i = 0; i < COUNTOF(cases); i++)
        assert_string_equal(
            table_new_file(table_with(cases[i][0]), str_from(cases[i][1]), STR("a"), &arena).data,
            cases[i][2]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_dropped_column_has_its_last_type),
                                       cmocka_unit_test(snapshots_are_found_by_any_id),
                                       cmocka_unit_test(new_files_go_where_the_table_says)};
    arena_init(&arena, allocator_heap(), 1 << 24);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_deinit(&arena);
    return failed;
}
