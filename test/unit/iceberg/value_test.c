/* SPDX-License-Identifier: Apache-2.0 */
/*
 * value_test.c - values of the specification's own tables: hashes, transforms, JSON forms.
 */
#include "base/prng.h"
#include "table/iceberg/transform.h"

#include <float.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

static struct arena arena;

static struct lake_value parse(struct lake_type type, const char *text)
{
    struct json_limits limits = json_limits_document();
    const struct json *json = NULL;
    struct lake_value value;
    enum lake_fit fit;
    assert_true(is_ok(json_parse(&arena, str_from(text), &limits, NULL, &json)));
    assert_true(is_ok(lake_value_parse(&arena, type, json, NULL, &value, &fit)));
    return value;
}

static void assert_transform(const char *name, struct lake_type type, const char *from,
                             const char *to)
{
    struct lake_transform transform = lake_transform_parse(str_from(name));
    struct lake_value value = parse(type, from);
    struct lake_value made;
    struct buf text;
    assert_true(lake_transform_apply(&transform, type, &value, &made));
    buf_init(&text, &arena, 4096);
    lake_value_write(lake_transform_result(&transform, type), &made, &text);
    if (!str_is(buf_view(&text), to))
        fail_msg("%s(%s): %.*s, not %s", name, from, STR_ARG(buf_view(&text)), to);
}

/* Iceberg spec, appendix B. */
static void test_hashes(void **state)
{
    (void)state;
    unsigned char number[8] = {34};
    assert_int_equal(lake_murmur3((struct str){(const char *)number, 8}), 2017239379);
    assert_int_equal(lake_murmur3(STR("iceberg")), 1210000089);
    assert_int_equal((int32_t)lake_murmur3((struct str){"\x00\x01\x02\x03", 4}), -188683207);
    unsigned char decimal[16];
    size_t size = lake_decimal_bytes(1420, decimal);
    assert_int_equal((int32_t)lake_murmur3((struct str){(const char *)decimal, size}), -500754589);
}

static void test_transforms(void **state)
{
    (void)state;
    struct lake_type money = {.kind = SCHEMA_DECIMAL, .precision = 9, .scale = 2};
    assert_transform("truncate[10]", lake_type_simple(SCHEMA_INT), "1", "0");
    assert_transform("truncate[10]", lake_type_simple(SCHEMA_INT), "-1", "-10");
    assert_transform("truncate[50]", money, "\"10.65\"", "\"10.50\"");
    assert_transform("truncate[3]", lake_type_simple(SCHEMA_STRING), "\"iceberg\"", "\"ice\"");
    assert_transform("Truncate[3]", lake_type_simple(SCHEMA_STRING), "\"iceberg\"", "\"ice\"");
    assert_transform("YEAR", lake_type_simple(SCHEMA_DATE), "\"1971-12-31\"", "1");
    assert_transform("year", lake_type_simple(SCHEMA_DATE), "\"1969-12-31\"", "-1");
    assert_transform("month", lake_type_simple(SCHEMA_TIMESTAMP), "\"2017-11-16T22:31:08\"", "574");
    assert_transform("day", lake_type_simple(SCHEMA_TIMESTAMP), "\"1969-12-31T23:59:59.999999\"",
                     "\"1969-12-31\"");
    assert_transform("hour", lake_type_simple(SCHEMA_TIMESTAMPTZ), "\"1970-01-01T02:00:00+01:00\"",
                     "1");
}

static void assert_round(struct lake_type type, const char *text)
{
    struct lake_value value = parse(type, text);
    struct buf out;
    buf_init(&out, &arena, 4096);
    lake_value_write(type, &value, &out);
    if (!str_is(buf_view(&out), text))
        fail_msg("%.*s, not %s", STR_ARG(buf_view(&out)), text);
}

static void test_json_forms(void **state)
{
    (void)state;
    struct lake_type money = {.kind = SCHEMA_DECIMAL, .precision = 9, .scale = 2};
    struct lake_type fixed = {.kind = SCHEMA_FIXED, .size = 3};
    assert_round(lake_type_simple(SCHEMA_BOOLEAN), "true");
    assert_round(lake_type_simple(SCHEMA_LONG), "-9223372036854775808");
    assert_round(money, "\"-0.05\"");
    assert_round(money, "\"14.20\"");
    assert_round(lake_type_simple(SCHEMA_DATE), "\"2007-12-03\"");
    assert_round(lake_type_simple(SCHEMA_DATE), "\"0001-02-28\"");
    assert_round(lake_type_simple(SCHEMA_TIME), "\"22:31:08.123456\"");
    assert_round(lake_type_simple(SCHEMA_TIMESTAMP), "\"1969-12-03T10:15:30.000001\"");
    assert_round(lake_type_simple(SCHEMA_TIMESTAMPTZ_NS),
                 "\"2007-12-03T10:15:30.123456789+00:00\"");
    assert_round(lake_type_simple(SCHEMA_UUID), "\"f79c3e09-677c-4bbd-a479-3f349cb785e7\"");
    assert_round(fixed, "\"78797A\"");
}

static enum lake_fit fit_of(enum schema_type kind, const char *text)
{
    struct json_limits limits = json_limits_document();
    const struct json *json = NULL;
    struct lake_value value;
    enum lake_fit fit = LAKE_FITS;
    assert_true(is_ok(json_parse(&arena, str_from(text), &limits, NULL, &json)));
    assert_true(is_ok(lake_value_parse(&arena, lake_type_simple(kind), json, NULL, &value, &fit)));
    return fit;
}

/* PyIceberg leaves out zones and has moments for dates; Java has numbers of microseconds. */
static void test_literals_as_clients_write_them(void **state)
{
    static const struct {
        enum schema_type kind;
        const char *text;
        const char *written;
    } cases[] = {
        {SCHEMA_TIMESTAMPTZ, "\"2020-01-01T03:00:00\"", "\"2020-01-01T03:00:00.000000+00:00\""},
        {SCHEMA_TIMESTAMPTZ, "\"2020-01-01T03:00:00Z\"", "\"2020-01-01T03:00:00.000000+00:00\""},
        {SCHEMA_TIMESTAMPTZ_NS, "\"2020-01-01T03:00:00.5\"",
         "\"2020-01-01T03:00:00.500000000+00:00\""},
        {SCHEMA_TIMESTAMP, "1577847600000001", "\"2020-01-01T03:00:00.000001\""},
        {SCHEMA_TIMESTAMP_NS, "1577847600000001", "\"2020-01-01T03:00:00.000001000\""},
        {SCHEMA_DATE, "\"2020-01-01T03:00:00\"", "\"2020-01-01\""},
        {SCHEMA_DATE, "\"1969-12-31T23:00:00\"", "\"1969-12-31\""},
        {SCHEMA_TIME, "11045000000", "\"03:04:05.000000\""},
        {SCHEMA_TIME, "\"03:04\"", "\"03:04:00.000000\""},
        {SCHEMA_DOUBLE, "\"-Infinity\"", "\"-Infinity\""}};
    (void)state;
    for (size_t i = 0; i < COUNTOF(cases); i++) {
        struct lake_type type = lake_type_simple(cases[i].kind);
        struct lake_value value = parse(type, cases[i].text);
        struct buf out;
        buf_init(&out, &arena, 4096);
        lake_value_write(type, &value, &out);
        if (!str_is(buf_view(&out), cases[i].written))
            fail_msg("%s: %.*s", cases[i].text, STR_ARG(buf_view(&out)));
    }
    assert_int_equal(fit_of(SCHEMA_TIMESTAMP_NS, "\"9999-12-31T00:00:00\""), LAKE_ABOVE);
    assert_int_equal(fit_of(SCHEMA_TIMESTAMPTZ_NS, "\"0001-01-01T00:00:00\""), LAKE_BELOW);
    assert_int_equal(fit_of(SCHEMA_TIMESTAMP_NS, "253402214400000000"), LAKE_ABOVE);
    assert_int_equal(fit_of(SCHEMA_DATE, "-3000000000"), LAKE_BELOW);
    assert_int_equal(fit_of(SCHEMA_LONG, "18446744073709551615"), LAKE_ABOVE);
}

/* What a float column holds for 0.1 is not the double 0.1. */
static void test_floats_compare_as_floats(void **state)
{
    (void)state;
    struct lake_type type = lake_type_simple(SCHEMA_FLOAT);
    static const struct {
        const char *text;
        float stored;
        int order; /* of the literal relative to it */
    } cases[] = {{"0.1", 0.1F, 0},        {"0.7", 0.7F, 0},
                 {"-0.1", -0.1F, 0},      {"16777217", 16777216.0F, 0},
                 {"1e39", FLT_MAX, 1},    {"1e39", HUGE_VALF, -1},
                 {"-1e39", -FLT_MAX, -1}, {"-1e39", -HUGE_VALF, 1}};
    for (size_t i = 0; i < COUNTOF(cases); i++) {
        struct lake_value literal = parse(type, cases[i].text);
        struct lake_value bound;
        struct str bytes = {(const char *)&cases[i].stored, sizeof(cases[i].stored)};
        assert_true(lake_value_from_bound(type, bytes, &bound));
        assert_int_equal(lake_value_compare(type, &literal, &bound), cases[i].order);
    }
    assert_round(lake_type_simple(SCHEMA_DOUBLE), "0.10000000000000001");
}

static void test_refused(void **state)
{
    (void)state;
    static const struct {
        enum schema_type kind;
        const char *text;
    } bad[] = {{SCHEMA_INT, "1.5"},
               {SCHEMA_INT, "\"1\""},
               {SCHEMA_DATE, "\"2023-02-29\""},
               {SCHEMA_DATE, "\"2023-1-1\""},
               {SCHEMA_TIMESTAMP, "\"2023-01-01T00:00:00+00:00\""},
               {SCHEMA_TIMESTAMPTZ, "\"2023-01-01\""},
               {SCHEMA_TIME, "\"24:00:00\""},
               {SCHEMA_UUID, "\"f79c3e09\""},
               {SCHEMA_BINARY, "\"7\""},
               {SCHEMA_STRING, "7"},
               {SCHEMA_DECIMAL, "\"\""},
               {SCHEMA_DECIMAL, "\"1.001\""}};
    struct json_limits limits = json_limits_document();
    for (size_t i = 0; i < COUNTOF(bad); i++) {
        const struct json *json = NULL;
        struct lake_value value;
        enum lake_fit fit;
        assert_true(is_ok(json_parse(&arena, str_from(bad[i].text), &limits, NULL, &json)));
        assert_int_equal(
            lake_value_parse(&arena, lake_type_simple(bad[i].kind), json, NULL, &value, &fit).code,
            STATUS_ILLEGAL_ARGUMENT);
    }
}

/* --- values as they may lie in anybody's files --- */

enum { SEED = 11, ROUNDS = 20000 };

static struct lake_value any_value(struct prng *prng, struct lake_type type, char bytes[20])
{
    static const int64_t edges[] = {INT64_MIN, INT32_MIN, -1, 0, 1, INT32_MAX, INT64_MAX};
    struct lake_value value = {.decimal = 0};
    int64_t number = prng_chance(prng, 1, 2) ? edges[prng_below(prng, COUNTOF(edges))]
                                             : (int64_t)(prng_u64(prng) >> prng_below(prng, 64));
    bool small = type.kind == SCHEMA_INT || type.kind == SCHEMA_DATE;
    switch (lake_class_of(type.kind)) {
    case LAKE_CLASS_I64: value.i64 = small ? (int32_t)number : number; break;
    case LAKE_CLASS_F64: value.f64 = (double)number / 3; break;
    case LAKE_CLASS_DECIMAL:
        value.decimal = (lake_i128)((lake_u128)number << prng_below(prng, 64));
        break;
    case LAKE_CLASS_BYTES:
        for (size_t i = 0; i < 20; i++)
            bytes[i] = (char)(prng_below(prng, 4) == 0 ? prng_below(prng, 256) : 'a');
        value.bytes.size = type.kind == SCHEMA_UUID ? 16 : prng_below(prng, 20);
        value.bytes.data = value.bytes.size == 0 ? NULL : bytes;
        break;
    case LAKE_CLASS_NONE: break;
    }
    return value;
}

static void check_transform(const struct lake_transform *transform, struct lake_type type,
                            const struct lake_value *low, const struct lake_value *high)
{
    struct lake_type to = lake_transform_result(transform, type);
    struct lake_value a;
    struct lake_value b;
    if (!lake_transform_apply(transform, type, low, &a) ||
        !lake_transform_apply(transform, type, high, &b))
        return;
    if (transform->kind == LAKE_BUCKET)
        assert_true(a.i64 >= 0 && a.i64 < transform->width);
    else if (type.kind != SCHEMA_STRING) /* these bytes need not be text */
        assert_true(lake_value_compare(to, &a, &b) <= 0);
    if (transform->kind != LAKE_TRUNCATE)
        return;
    assert_true(lake_value_compare(to, &a, low) <= 0);
    assert_true(lake_transform_apply(transform, type, &a, &b));
    assert_int_equal(lake_value_compare(to, &a, &b), 0);
}

static void check_forms(struct lake_type type, const struct lake_value *value)
{
    struct lake_value back;
    struct buf out;
    buf_init(&out, &arena, 4096);
    lake_value_write(type, value, &out);
    assert_true(out.size > 0);
    buf_init(&out, &arena, 4096);
    lake_value_write_bound(type, value, &out);
    assert_true(lake_value_from_bound(type, buf_view(&out), &back));
    if (type.kind != SCHEMA_FLOAT && type.kind != SCHEMA_BOOLEAN)
        assert_int_equal(lake_value_compare(type, value, &back), 0);
}

static void test_any_value_has_its_transforms_and_forms(void **state)
{
    static const char *const names[] = {
        "identity", "bucket[1]", "bucket[16]", "truncate[1]", "truncate[4]", "truncate[2147483647]",
        "year",     "month",     "day",        "hour",        "void",        "other"};
    struct prng prng;
    (void)state;
    prng_init(&prng, SEED);
    for (size_t round = 0; round < ROUNDS; round++) {
        struct lake_type type = {.kind = (enum schema_type)(round % SCHEMA_STRUCT), .scale = 2};
        char bytes[2][20];
        struct lake_value low = any_value(&prng, type, bytes[0]);
        struct lake_value high = any_value(&prng, type, bytes[1]);
        if (lake_class_of(type.kind) == LAKE_CLASS_NONE)
            continue;
        arena_rewind(&arena, 1 << 16);
        check_forms(type, &low);
        bool swap = lake_value_compare(type, &low, &high) > 0;
        for (size_t i = 0; i < COUNTOF(names); i++) {
            struct lake_transform transform = lake_transform_parse(str_from(names[i]));
            check_transform(&transform, type, swap ? &high : &low, swap ? &low : &high);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_hashes),
        cmocka_unit_test(test_transforms),
        cmocka_unit_test(test_json_forms),
        cmocka_unit_test(test_floats_compare_as_floats),
        cmocka_unit_test(test_literals_as_clients_write_them),
        cmocka_unit_test(test_refused),
        cmocka_unit_test(test_any_value_has_its_transforms_and_forms),
    };
    arena_init(&arena, allocator_heap(), 16 << 20);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_deinit(&arena);
    return failed;
}
