/* SPDX-License-Identifier: Apache-2.0 */
/*
 * metrics_test.c - what a manifest says about files of real writers, as PyIceberg says it; bounds
 * that must be cut, missing or wrong; and which columns have metrics at all.
 */
#include "parquet_support.h"
#include "table/parquet/bound.h"
#include "table/parquet/format.h"
#include "table/parquet/move.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

/* The schema of the fixtures, or another one. */
static const struct schema *schema_of(struct arena *arena, struct str text)
{
    struct json_limits limits = json_limits_document();
    const struct json *json;
    struct schema *schema;
    assert_true(is_ok(json_parse(arena, text, &limits, NULL, &json)));
    assert_true(is_ok(schema_parse(arena, json, NULL, &schema)));
    return schema;
}

static struct metrics_plan plan_of(struct arena *arena, const struct schema *schema,
                                   const char *properties, const char *sort_order)
{
    struct json_limits limits = json_limits_document();
    const struct json *parsed[2] = {NULL, NULL};
    struct metrics_plan plan;
    if (properties != NULL)
        assert_true(is_ok(json_parse(arena, str_from(properties), &limits, NULL, &parsed[0])));
    if (sort_order != NULL)
        assert_true(is_ok(json_parse(arena, str_from(sort_order), &limits, NULL, &parsed[1])));
    assert_true(is_ok(metrics_plan_create(arena, schema, parsed[0], parsed[1], NULL, &plan)));
    return plan;
}

/* --- files --- */

static void write_count(struct buf *out, int64_t count)
{
    if (count < 0)
        buf_str(out, STR(" -"));
    else
        buf_printf(out, " %" PRId64, count);
}

static void write_bound(struct buf *out, struct str bound)
{
    buf_str(out, bound.data == NULL ? STR(" -") : STR(" "));
    for (size_t i = 0; i < bound.size; i++)
        buf_printf(out, "%02x", (unsigned)(unsigned char)bound.data[i]);
}

static void write_transcript(struct buf *out, const struct data_file *file)
{
    for (size_t i = 0; i < file->metric_count; i++) {
        const struct data_metric *metric = &file->metrics[i];
        buf_printf(out, "metric %d", metric->id);
        write_count(out, metric->size_bytes);
        write_count(out, metric->values);
        write_count(out, metric->nulls);
        write_count(out, metric->nans);
        write_bound(out, metric->lower);
        write_bound(out, metric->upper);
        buf_byte(out, '\n');
    }
    buf_str(out, STR("splits"));
    for (size_t i = 0; i < file->split_count; i++)
        write_count(out, file->split_offsets[i]);
    buf_byte(out, '\n');
}

static void describes_as_expected(const char *name)
{
    struct arena arena;
    struct buf lines;
    struct data_file about = {.spec_id = 7};
    char text_name[256];
    arena_init(&arena, allocator_heap(), 8 << 20);
    buf_init(&lines, &arena, 1 << 20);
    (void)snprintf(text_name, sizeof(text_name), "%.*s.txt", (int)strlen(name) - 8, name);
    struct str bytes = fixture(name), wanted = fixture(text_name), schema = fixture("schema.json");
    struct parquet_file file = opened(&arena, bytes);
    struct metrics_plan plan = plan_of(&arena, schema_of(&arena, schema), NULL, NULL);
    assert_true(is_ok(parquet_metrics(&arena, &file, &plan, NULL, &about)));
    assert_int_equal(about.record_count, file.rows);
    assert_int_equal(about.size_bytes, bytes.size);
    assert_int_equal(about.spec_id, 7);
    write_transcript(&lines, &about);
    const char *metrics = memmem(wanted.data, wanted.size, "metric", 6);
    if (metrics != NULL &&
        !str_eq(buf_view(&lines), str_from_pos(wanted, (size_t)(metrics - wanted.data))))
        fail_msg("%s reads\n%.*s", name, STR_ARG(buf_view(&lines)));
    free((void *)(uintptr_t)bytes.data);
    free((void *)(uintptr_t)wanted.data);
    free((void *)(uintptr_t)schema.data);
    arena_deinit(&arena);
}

static void test_files_of_real_writers(void **state)
{
    (void)state;
    (void)fixtures(STR(".parquet"), describes_as_expected);
}

static size_t count_bounds(struct arena *arena, const struct parquet_file *file)
{
    struct str schema = fixture("schema.json");
    struct metrics_plan plan = plan_of(arena, schema_of(arena, schema), NULL, NULL);
    struct data_file about = {.spec_id = 0};
    size_t count = 0;
    assert_true(is_ok(parquet_metrics(arena, file, &plan, NULL, &about)));
    for (size_t i = 0; i < about.metric_count; i++)
        count += about.metrics[i].lower.data != NULL;
    free((void *)(uintptr_t)schema.data);
    return count;
}

/* What is missing from a file's metrics is taken for none, so bounds come only with all of it. */
static void test_no_bounds_without_what_goes_with_them(void **state)
{
    struct arena arena;
    struct str bytes = fixture("duckdb-1.parquet");
    (void)state;
    arena_init(&arena, allocator_heap(), 8 << 20);
    struct parquet_file file = opened(&arena, bytes);
    size_t usual = count_bounds(&arena, &file);
    size_t reals = 0;
    for (size_t i = 0; i < file.column_count; i++)
        reals += !file.columns[i].is_repeated && (file.columns[i].physical == PARQUET_FLOAT ||
                                                  file.columns[i].physical == PARQUET_DOUBLE);
    assert_true(reals > 0);
    static const char *const hide_nans[] = {"parquet-rs version 53.0.0", "tarn version 0.2.0",
                                            "parquet-mr version 1.9.0 (build 6aa21f87)"};
    for (size_t i = 0; i < COUNTOF(hide_nans); i++) {
        file.created_by = str_from(hide_nans[i]);
        assert_int_equal(count_bounds(&arena, &file), usual - reals);
    }
    free((void *)(uintptr_t)bytes.data);
    arena_deinit(&arena);
}

/* The same file with another list of column orders, or with none. */
static struct parquet_file with_orders(struct arena *arena, const struct parquet_file *file,
                                       int16_t kind)
{
    struct thrift_value fields[THRIFT_FIELDS_MAX], footer = file->footer;
    struct thrift_value by = thrift_of_struct(kind, NULL, 0), order = thrift_of_struct(0, &by, 1);
    struct thrift_value *orders = ARENA_ARRAY(arena, struct thrift_value, file->column_count);
    struct buf bytes;
    buf_init(&bytes, arena, 1 << 20);
    buf_str(&bytes, str_slice(file->tail, 0, (size_t)file->footer_offset));
    footer.parts = fields;
    footer.count = 0;
    for (size_t i = 0; i < file->column_count; i++)
        orders[i] = order;
    for (uint32_t i = 0; i < file->footer.count; i++)
        if (file->footer.parts[i].id != FILE_COLUMN_ORDERS)
            fields[footer.count++] = file->footer.parts[i];
    if (kind > 0)
        fields[footer.count++] =
            thrift_of_list(FILE_COLUMN_ORDERS, THRIFT_STRUCT, orders, file->column_count);
    move_finish(&bytes, &footer);
    return opened(arena, buf_view(&bytes));
}

/* Then min_value and max_value mean nothing, and the older fields compare signed numbers. */
static void test_bounds_without_an_order(void **state)
{
    (void)state;
    enum { ID = 0, SCORE = 4, NAME = 9 };
    struct arena arena;
    struct str bytes = fixture("duckdb-1.parquet");
    arena_init(&arena, allocator_heap(), 8 << 20);
    struct parquet_file file = opened(&arena, bytes);
    assert_non_null(parquet_chunk(&file, 0, NAME).lower.data);
    for (int16_t kind = 0; kind <= 3; kind++) {
        struct parquet_file other = with_orders(&arena, &file, kind);
        assert_int_equal(other.columns[NAME].has_order, kind == ORDER_OF_TYPE);
        assert_int_equal(other.columns[SCORE].has_order, kind == 1 || kind == ORDER_TOTAL);
        assert_int_equal(parquet_chunk(&other, 0, NAME).upper.data != NULL, kind == ORDER_OF_TYPE);
        assert_non_null(parquet_chunk(&other, 0, ID).lower.data);
    }
    free((void *)(uintptr_t)bytes.data);
    arena_deinit(&arena);
}

/* --- single bounds --- */

static void bounds(struct parquet_column column, struct metrics_column as, struct str bound,
                   struct str lower, struct str upper)
{
    struct arena arena;
    bool no_memory = false;
    arena_init(&arena, allocator_heap(), 1 << 20);
    assert_true(bound_is_sound(&column, bound));
    for (int is_upper = 0; is_upper < 2; is_upper++) {
        struct str wanted = is_upper ? upper : lower;
        struct str found = bound_single_value(&arena, &column, &as, bound, is_upper, &no_memory);
        assert_int_equal(found.data == NULL, wanted.data == NULL);
        assert_true(str_eq(found, wanted));
    }
    assert_false(no_memory);
    arena_deinit(&arena);
}

static const struct str no_bound = {NULL, 0};

static void test_strings_are_cut_between_code_points(void **state)
{
    (void)state;
    struct parquet_column column = {.physical = PARQUET_BYTE_ARRAY, .logical = PARQUET_STRING};
    struct metrics_column as = {.type = SCHEMA_STRING, .length = 3};
    bounds(column, as, STR("abc"), STR("abc"), STR("abc"));
    bounds(column, as, STR("abcd"), STR("abc"), STR("abd"));
    bounds(column, as, STR("ääää"), STR("äää"), STR("ääå"));
    bounds(column, as, STR("a\x7f\x7f..."), STR("a\x7f\x7f"), STR("a\x7f\xc2\x80"));
    /* the highest code point has no next one, surrogates are none */
    bounds(column, as, STR("ab\U0010ffff."), STR("ab\U0010ffff"), STR("ac"));
    bounds(column, as, STR("\U0010ffff\U0010ffff\U0010ffff."),
           STR("\U0010ffff\U0010ffff\U0010ffff"), no_bound);
    bounds(column, as, STR("ab\ud7ff."), STR("ab\ud7ff"), STR("ab\ue000"));
    bounds(column, as, STR("ab\uffff."), STR("ab\uffff"), STR("ab\U00010000"));
    bounds(column, as, STR("ab\xff"), no_bound, no_bound);
    as.length = 0;
    bounds(column, as, STR("abcdefghijklmnopqrstuvwxyz"), STR("abcdefghijklmnopqrstuvwxyz"),
           STR("abcdefghijklmnopqrstuvwxyz"));
}

static void test_binaries_are_cut(void **state)
{
    (void)state;
    struct parquet_column column = {.physical = PARQUET_BYTE_ARRAY};
    struct metrics_column as = {.type = SCHEMA_BINARY, .length = 2};
    bounds(column, as, STR("\x01\x02\x03"), STR("\x01\x02"), STR("\x01\x03"));
    bounds(column, as, STR("\x01\xff\x03"), STR("\x01\xff"), STR("\x02"));
    bounds(column, as, STR("\xff\xff\x03"), STR("\xff\xff"), no_bound);
    as.type = SCHEMA_FIXED; /* stays whole: its length is part of the type */
    bounds(column, as, STR("\x01\x02\x03"), STR("\x01\x02\x03"), STR("\x01\x02\x03"));
}

static void test_numbers_become_those_of_the_table(void **state)
{
    (void)state;
    struct parquet_column column = {.physical = PARQUET_INT32};
    struct metrics_column as = {.type = SCHEMA_LONG};
    struct str minus_two = STR("\xfe\xff\xff\xff\xff\xff\xff\xff");
    bounds(column, as, str_slice(minus_two, 0, 4), minus_two, minus_two); /* int, then long */
    column = (struct parquet_column){.physical = PARQUET_FLOAT};
    as.type = SCHEMA_DOUBLE;
    bounds(column, as, STR("\x00\x00\x80\x3f"), STR("\x00\x00\x00\x00\x00\x00\xf0\x3f"),
           STR("\x00\x00\x00\x00\x00\x00\xf0\x3f"));
    bounds(column, as, STR("\x00\x00\x00\x00"), STR("\x00\x00\x00\x00\x00\x00\x00\x80"),
           STR("\x00\x00\x00\x00\x00\x00\x00\x00"));
    column = (struct parquet_column){
        .physical = PARQUET_INT64, .logical = PARQUET_TIMESTAMP, .units_per_second = 1000};
    as.type = SCHEMA_TIMESTAMP;
    bounds(column, as, STR("\x02\x00\x00\x00\x00\x00\x00\x00"),
           STR("\xd0\x07\x00\x00\x00\x00\x00\x00"), STR("\xd0\x07\x00\x00\x00\x00\x00\x00"));
    column.units_per_second = 1000000000;
    bounds(column, as, STR("\x02\x00\x00\x00\x00\x00\x00\x00"), no_bound, no_bound);
    as.type = SCHEMA_STRING;
    bounds(column, as, STR("\x02\x00\x00\x00\x00\x00\x00\x00"), no_bound, no_bound);
}

static void test_order_of_decimals(void **state)
{
    (void)state;
    static const struct str ascending[] = {{"\x80\x00", 2}, {"\xff\x7f", 2},     {"\x80", 1},
                                           {"\xff", 1},     {"\x00\x00\x00", 3}, {"\x01", 1},
                                           {"\x00\x7f", 2}, {"\x00\x80", 2},     {"\x01\x00", 2}};
    struct parquet_column column = {.physical = PARQUET_BYTE_ARRAY, .logical = PARQUET_DECIMAL};
    for (int i = 0; i < (int)COUNTOF(ascending); i++) {
        for (int k = 0; k < (int)COUNTOF(ascending); k++) {
            int order = bound_compare(&column, ascending[i], ascending[k]);
            assert_int_equal((order > 0) - (order < 0), (i > k) - (i < k));
        }
    }
}

static void test_bounds_that_are_none(void **state)
{
    (void)state;
    struct parquet_column column = {.physical = PARQUET_DOUBLE};
    assert_false(bound_is_sound(&column, STR("\x00\x00\x00\x00\x00\x00\xf8\x7f"))); /* NaN */
    assert_false(bound_is_sound(&column, STR("\x00\x00")));
    assert_false(bound_is_sound(&column, no_bound));
    column = (struct parquet_column){.physical = PARQUET_INT32, .logical = PARQUET_UNSIGNED};
    assert_false(bound_is_sound(&column, STR("\x00\x00\x00\x00")));
    column = (struct parquet_column){.physical = PARQUET_FIXED, .logical = PARQUET_DECIMAL};
    assert_false(bound_is_sound(&column, STR("")));
}

/* --- which columns have metrics --- */

static const char nested[] =
    "{\"type\":\"struct\",\"fields\":["
    "{\"id\":1,\"name\":\"s\",\"required\":false,\"type\":{\"type\":\"struct\",\"fields\":["
    "{\"id\":4,\"name\":\"t\",\"required\":false,\"type\":{\"type\":\"struct\",\"fields\":["
    "{\"id\":6,\"name\":\"deep\",\"required\":false,\"type\":\"int\"}]}},"
    "{\"id\":5,\"name\":\"b\",\"required\":false,\"type\":\"int\"}]}},"
    "{\"id\":2,\"name\":\"a\",\"required\":false,\"type\":\"int\"},"
    "{\"id\":3,\"name\":\"z\",\"required\":false,\"type\":\"string\"}]}";

/* One character for each column by id (2, 3, 5, 6): none, counts, bounds, full. */
static void expect_modes(const char *properties, const char *sort_order, const char *wanted)
{
    struct arena arena;
    char found[8] = "";
    arena_init(&arena, allocator_heap(), 1 << 20);
    struct metrics_plan plan =
        plan_of(&arena, schema_of(&arena, str_from(nested)), properties, sort_order);
    assert_int_equal(plan.count, 4);
    for (size_t i = 0; i < plan.count; i++) {
        const struct metrics_column *column = &plan.columns[i];
        found[i] = "ncb"[column->mode];
        if (column->mode == METRICS_BOUNDS && column->length == 0)
            found[i] = 'f';
    }
    assert_string_equal(found, wanted);
    arena_deinit(&arena);
}

#define MODE "{\"write.metadata.metrics."

static void test_modes(void **state)
{
    (void)state;
    static const char order[] = "{\"order-id\":1,\"fields\":["
                                "{\"source-id\":3,\"transform\":\"truncate[4]\"},"
                                "{\"source-id\":5,\"transform\":\"bucket[16]\"}]}";
    expect_modes(NULL, NULL, "bbbb");
    expect_modes(MODE "default\":\"counts\"}", NULL, "cccc");
    expect_modes(MODE "default\":\"FULL\"}", NULL, "ffff");
    expect_modes(MODE "default\":\"truncate(0)\"}", NULL, "bbbb"); /* no mode */
    expect_modes(MODE "default\":\"none\"}", order, "nbnn");
    expect_modes(MODE "column.s.t.deep\":\"none\"}", NULL, "bbbn");
    expect_modes(MODE "column.nobody\":\"none\"}", NULL, "bbbb");
    expect_modes(MODE "max-inferred-column-defaults\":\"2\"}", NULL, "bbnn");
    expect_modes(MODE "max-inferred-column-defaults\":\"3\"}", NULL, "bbbn");
    expect_modes(MODE "max-inferred-column-defaults\":\"0\"}", order, "nbnn");
}

static void test_modes_decide_what_is_there(void **state)
{
    (void)state;
    struct arena arena;
    struct data_file about = {.spec_id = 0};
    arena_init(&arena, allocator_heap(), 8 << 20);
    struct str bytes = fixture("pyarrow-1.parquet"), schema = fixture("schema.json");
    struct parquet_file file = opened(&arena, bytes);
    struct metrics_plan plan =
        plan_of(&arena, schema_of(&arena, schema),
                MODE "default\":\"none\",\"write.metadata.metrics.column.id\":\"counts\","
                     "\"write.metadata.metrics.column.name\":\"truncate(2)\"}",
                NULL);
    assert_true(is_ok(parquet_metrics(&arena, &file, &plan, NULL, &about)));
    assert_int_equal(about.metric_count, 2);
    assert_int_equal(about.metrics[0].id, 1);
    assert_int_equal(about.metrics[0].values, 7);
    assert_null(about.metrics[0].lower.data);
    assert_true(str_is(about.metrics[1].lower, "Zo"));
    assert_true(str_is(about.metrics[1].upper, "rp"));
    free((void *)(uintptr_t)bytes.data);
    free((void *)(uintptr_t)schema.data);
    arena_deinit(&arena);
}

static void test_memory_failing(void **state)
{
    (void)state;
    struct arena arena;
    arena_init(&arena, allocator_heap(), 8 << 20);
    struct str bytes = fixture("pyarrow-1.parquet"), schema = fixture("schema.json");
    struct parquet_file file = opened(&arena, bytes);
    struct metrics_plan plan = plan_of(&arena, schema_of(&arena, schema), NULL, NULL);
    for (size_t budget = 0;; budget += 64) {
        struct arena small;
        struct data_file about = {.spec_id = 0};
        arena_init(&small, allocator_heap(), budget);
        int32_t code = parquet_metrics(&small, &file, &plan, NULL, &about).code;
        arena_deinit(&small);
        if (code == STATUS_OK)
            break;
        assert_int_equal(code, STATUS_NOMEM);
        assert_true(budget < 1 << 20);
    }
    free((void *)(uintptr_t)bytes.data);
    free((void *)(uintptr_t)schema.data);
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_files_of_real_writers),
        cmocka_unit_test(test_no_bounds_without_what_goes_with_them),
        cmocka_unit_test(test_bounds_without_an_order),
        cmocka_unit_test(test_strings_are_cut_between_code_points),
        cmocka_unit_test(test_binaries_are_cut),
        cmocka_unit_test(test_numbers_become_those_of_the_table),
        cmocka_unit_test(test_order_of_decimals),
        cmocka_unit_test(test_bounds_that_are_none),
        cmocka_unit_test(test_modes),
        cmocka_unit_test(test_modes_decide_what_is_there),
        cmocka_unit_test(test_memory_failing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
