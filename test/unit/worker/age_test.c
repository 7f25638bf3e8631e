/* SPDX-License-Identifier: Apache-2.0 */
/*
 * age_test.c - how old files are told to be, and which moves pay.
 */
#include "../../support/parsed_table.h"
#include "worker/kinds/tiers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static const int64_t day_ms = 86400000;

/* A table with the column ts and a spec for each transform, whose id is its place in `transforms`.
 */
static const char *const transforms[] = {"year", "month", "day", "hour", "identity", "bucket[4]"};

static const struct table *metadata_of(struct arena *arena, const char *type, const char *more)
{
    struct json_limits limits = json_limits_document();
    const struct json *json = NULL;
    struct buf text;
    buf_init(&text, arena, 1 << 16);
    buf_printf(&text,
               "{\"current-schema-id\":0,\"schemas\":[{\"type\":\"struct\",\"schema-id\":0,"
               "\"fields\":[{\"id\":3,\"name\":\"ts\",\"required\":false,\"type\":\"%s\"}]}],"
               "\"properties\":{%s},\"partition-specs\":[",
               type, more);
    for (size_t i = 0; i < COUNTOF(transforms); i++)
        buf_printf(&text,
                   "%s{\"spec-id\":%zu,\"fields\":[{\"name\":\"p\",\"transform\":\"%s\","
                   "\"source-id\":3,\"field-id\":%zu}]}",
                   i == 0 ? "" : ",", i, transforms[i], 1000 + i);
    buf_str(&text, STR("]}"));
    assert_true(is_ok(json_parse(arena, buf_view(&text), &limits, NULL, &json)));
    return parsed_table(arena, json);
}

static int64_t end_of(const struct age *age, int32_t spec_id, int64_t value)
{
    struct avro_datum datum = {.kind = AVRO_DATUM_I64, .i64 = value};
    struct data_file file = {.spec_id = spec_id, .partition = &datum, .partition_count = 1};
    int64_t end_ms = -1;
    return age_end(age, &file, true, &end_ms) ? end_ms : -1;
}

static void partitions_end_where_the_next_begins(void **state)
{
    struct arena arena;
    struct age age;
    (void)state;
    arena_init(&arena, allocator_heap(), 16 << 20);
    assert_true(
        is_ok(age_open(&arena, metadata_of(&arena, "timestamptz", ""), STR("ts"), NULL, &age)));
    assert_int_equal(end_of(&age, 0, 0), 365 * day_ms);       /* 1970 */
    assert_int_equal(end_of(&age, 0, 54), 20089 * day_ms);    /* 2024, a leap year */
    assert_int_equal(end_of(&age, 0, -1), 0);                 /* 1969 */
    assert_int_equal(end_of(&age, 1, 649), 19783 * day_ms);   /* February 2024 */
    assert_int_equal(end_of(&age, 1, 1561), 47541 * day_ms);  /* February 2100, none */
    assert_int_equal(end_of(&age, 1, 11), 365 * day_ms);      /* December 1970 */
    assert_int_equal(end_of(&age, 2, 19783), 19784 * day_ms); /* 2024-03-01 */
    assert_int_equal(end_of(&age, 3, 1), 2 * 3600000);        /* 1970-01-01 01:00 */
    assert_int_equal(end_of(&age, 4, 1000000), 1001);         /* microseconds */
    assert_int_equal(end_of(&age, 5, 1), -1);                 /* a bucket tells nothing */
    assert_false(is_ok(age_open(&arena, metadata_of(&arena, "string", ""), STR("ts"), NULL, &age)));
    assert_false(is_ok(age_open(&arena, metadata_of(&arena, "date", ""), STR("no"), NULL, &age)));
    arena_deinit(&arena);
}

static void bounds_tell_unless_there_are_nulls(void **state)
{
    struct arena arena;
    struct age age;
    const char bound[8] = {0, 0, 0, 0, 1}; /* 2^32 us */
    struct data_metric metric = {.id = 3, .nulls = 0, .upper = {bound, sizeof bound}};
    struct data_file file = {.spec_id = 9, .metrics = &metric, .metric_count = 1};
    int64_t end_ms = 0;
    (void)state;
    arena_init(&arena, allocator_heap(), 16 << 20);
    assert_true(
        is_ok(age_open(&arena, metadata_of(&arena, "timestamp", ""), STR("ts"), NULL, &age)));
    assert_true(age_end(&age, &file, false, &end_ms));
    assert_int_equal(end_ms, 4294968);
    assert_false(age_end(&age, &file, true, &end_ms));
    metric.nulls = 1;
    assert_false(age_end(&age, &file, false, &end_ms));
    metric.nulls = -1; /* not known */
    assert_false(age_end(&age, &file, false, &end_ms));
    arena_deinit(&arena);
}

/* The highest long stands for "never" in many tables. */
static void what_never_ends_is_not_old(void **state)
{
    struct arena arena;
    struct age age;
    (void)state;
    arena_init(&arena, allocator_heap(), 16 << 20);
    assert_true(is_ok(age_open(&arena, metadata_of(&arena, "long", ""), STR("ts"), NULL, &age)));
    assert_int_equal(end_of(&age, 4, 1000), 1001);
    assert_int_equal(end_of(&age, 4, INT64_MAX), INT64_MAX);
    age.in_seconds = true;
    assert_int_equal(end_of(&age, 4, 1000), 1001000);
    assert_int_equal(end_of(&age, 4, INT64_MAX), INT64_MAX);
    assert_int_equal(end_of(&age, 4, INT64_MAX / 1000), INT64_MAX);
    assert_int_equal(end_of(&age, 0, INT32_MAX), INT64_MAX);
    arena_deinit(&arena);
}

static void tiers_count_in_seconds_as_expiry_does(void **state)
{
    struct arena arena;
    struct tiers tiers;
    struct avro_datum day = {.kind = AVRO_DATUM_I64, .i64 = 1760000000};
    struct data_file file = {.spec_id = 4, .partition = &day, .partition_count = 1};
    (void)state;
    arena_init(&arena, allocator_heap(), 16 << 20);
    const struct table *metadata =
        metadata_of(&arena, "long",
                    "\"storage-tier.field\":\"ts\",\"storage-tier.cold-after\":\"90d\","
                    "\"data-expire.datetime-number-format\":\"TIMESTAMP_S\"");
    assert_true(is_ok(tiers_open(&arena, metadata, NULL, &tiers)));
    assert_int_equal(tiers_of(&tiers, &file, 1760000000000 + 89 * day_ms), TIER_HOT);
    assert_int_equal(tiers_of(&tiers, &file, 1760000000000 + 91 * day_ms), TIER_COLD);
    arena_deinit(&arena);
}

static void times_are_read(void **state)
{
    uint64_t ms = 0;
    (void)state;
    assert_true(age_parse(STR("90d"), &ms) && ms == 90 * (uint64_t)day_ms);
    assert_true(age_parse(STR("12 h"), &ms) && ms == 12 * 3600000);
    assert_true(age_parse(STR("30min"), &ms) && ms == 1800000);
    assert_false(age_parse(STR(""), &ms) || age_parse(STR("d"), &ms) || age_parse(STR("3"), &ms) ||
                 age_parse(STR("3 moons"), &ms) || age_parse(STR("-3d"), &ms));
}

static void only_what_pays_moves(void **state)
{
    struct arena arena;
    struct tiers tiers;
    struct avro_datum day = {.kind = AVRO_DATUM_I64};
    struct data_file file = {.spec_id = 2, .partition = &day, .partition_count = 1};
    (void)state;
    arena_init(&arena, allocator_heap(), 16 << 20);
    const struct table *metadata =
        metadata_of(&arena, "date",
                    "\"storage-tier.field\":\"ts\",\"storage-tier.warm-after\":\"30d\","
                    "\"storage-tier.cold-after\":\"90d\"");
    assert_true(is_ok(tiers_open(&arena, metadata, NULL, &tiers)));
    assert_int_equal(tiers_of(&tiers, &file, 30 * day_ms), TIER_HOT);
    assert_int_equal(tiers_of(&tiers, &file, 31 * day_ms), TIER_WARM);
    assert_int_equal(tiers_of(&tiers, &file, 91 * day_ms), TIER_COLD);
    assert_int_equal(tiers_of(&tiers, &file, 0), TIER_HOT);
    assert_null(tier_names(STORAGE_FILE));
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(partitions_end_where_the_next_begins),
        cmocka_unit_test(bounds_tell_unless_there_are_nulls),
        cmocka_unit_test(what_never_ends_is_not_old),
        cmocka_unit_test(tiers_count_in_seconds_as_expiry_does),
        cmocka_unit_test(times_are_read),
        cmocka_unit_test(only_what_pays_moves),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
