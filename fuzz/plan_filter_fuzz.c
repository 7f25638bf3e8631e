/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_filter_fuzz.c - any bytes as a filter: refused, or bound; what is written of a bound one
 * binds again and is written the same. Its own values are rows too: one that meets a condition is
 * neither left out by its partition, whatever the transform, nor by bounds around it.
 */
#include "table/scan/project.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char schema_text[] =
    "{\"type\":\"struct\",\"schema-id\":0,\"fields\":["
    "{\"id\":1,\"name\":\"a\",\"type\":\"long\",\"required\":false},"
    "{\"id\":2,\"name\":\"b\",\"type\":\"string\",\"required\":false},"
    "{\"id\":3,\"name\":\"c\",\"type\":\"decimal(9,2)\",\"required\":false},"
    "{\"id\":4,\"name\":\"d\",\"type\":\"timestamptz\",\"required\":false},"
    "{\"id\":5,\"name\":\"e\",\"type\":\"double\",\"required\":false},"
    "{\"id\":6,\"name\":\"f\",\"type\":\"binary\",\"required\":false},"
    "{\"id\":7,\"name\":\"g\",\"type\":\"int\",\"required\":false},"
    "{\"id\":8,\"name\":\"h\",\"type\":\"float\",\"required\":false},"
    "{\"id\":9,\"name\":\"i\",\"type\":\"date\",\"required\":false},"
    "{\"id\":10,\"name\":\"j\",\"type\":\"time\",\"required\":false},"
    "{\"id\":11,\"name\":\"k\",\"type\":\"timestamp_ns\",\"required\":false},"
    "{\"id\":12,\"name\":\"l\",\"type\":\"uuid\",\"required\":false},"
    "{\"id\":13,\"name\":\"m\",\"type\":\"fixed[2]\",\"required\":false},"
    "{\"id\":14,\"name\":\"n\",\"type\":\"boolean\",\"required\":false}]}";

static void check_partition(struct arena *arena, const struct scan_predicate *predicate,
                            const struct lake_value *row, const char *name)
{
    struct lake_transform transform = lake_transform_parse(str_from(name));
    struct scan_test inclusive;
    struct scan_test strict;
    struct lake_value partition;
    bool meets = scan_test_value(&predicate->test, row);
    bool has_inclusive = scan_project_inclusive(arena, &transform, predicate, &inclusive);
    bool has_strict = scan_project_strict(arena, &transform, predicate, &strict);
    if (!lake_transform_apply(&transform, predicate->source, row, &partition))
        return;
    ASSERT(!meets || !has_inclusive || scan_test_value(&inclusive, &partition));
    ASSERT(meets || !has_strict || !scan_test_value(&strict, &partition));
}

static void check_rows(struct arena *arena, const struct scan_binder *binder)
{
    static const char *const transforms[] = {
        "identity", "bucket[7]", "truncate[1]", "truncate[4]", "truncate[2147483647]",
        "year",     "month",     "day",         "hour"};
    for (size_t i = 0; i < binder->predicate_count && i < 100; i++) {
        const struct scan_predicate *predicate = binder->predicates[i];
        if (predicate->term.kind != LAKE_IDENTITY)
            continue;
        for (size_t k = 0; k < predicate->test.count && k < 10; k++) {
            const struct lake_value *row = &predicate->test.values[k];
            struct scan_range range = {.may_value = true,
                                       .has_lower = true,
                                       .has_upper = true,
                                       .lower = *row,
                                       .upper = *row};
            for (size_t t = 0; t < COUNTOF(transforms); t++)
                check_partition(arena, predicate, row, transforms[t]);
            ASSERT(!scan_test_value(&predicate->test, row) ||
                   scan_test_range(&predicate->test, &range));
        }
    }
}

static bool bind(struct arena *arena, const struct schema *schema, struct str text,
                 struct str *out_written)
{
    struct json_limits limits = json_limits_document();
    struct scan_binder binder = {.arena = arena, .schema = schema, .case_sensitive = true};
    const struct json *json = NULL;
    const struct scan_expr *expr = NULL;
    struct buf written;
    if (!is_ok(json_parse(arena, text, &limits, NULL, &json)) ||
        !is_ok(scan_expr_parse(&binder, json, &expr)))
        return false;
    buf_init(&written, arena, 64 << 20);
    check_rows(arena, &binder);
    scan_expr_write(expr, &written);
    *out_written = buf_view(&written);
    return written.failed == STATUS_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct json_limits limits = json_limits_document();
    struct arena arena;
    const struct json *json = NULL;
    struct schema *schema = NULL;
    struct str first;
    struct str second;
    arena_init(&arena, allocator_heap(), 256 << 20);
    ASSERT(is_ok(json_parse(&arena, str_from(schema_text), &limits, NULL, &json)));
    ASSERT(is_ok(schema_parse(&arena, json, NULL, &schema)));
    if (bind(&arena, schema, (struct str){(const char *)data, size}, &first)) {
        /* Deeper than documents may be: and(a, and(b, ...)) grows no deeper by being written. */
        bool again = bind(&arena, schema, first, &second);
        ASSERT(again && str_eq(first, second));
    }
    arena_deinit(&arena);
    return 0;
}
