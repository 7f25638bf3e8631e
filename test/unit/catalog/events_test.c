/* SPDX-License-Identifier: Apache-2.0 */
/*
 * events_test.c - the change feed: what has events and what has none, filters, pages, tokens, and
 * what is kept.
 */
#include "catalog_fixture.h"
#include "state/catalog/administration.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define CHANGE(namespace, name, updates)                                                           \
    "{'identifier':{'namespace':['" namespace "'],'name':'" name "'},'updates':[" updates "]}"

static void scene_open(struct fixture *f)
{
    fixture_open(f);
    f->options.events_max = 1000;
}

/* The answer's JSON behind its status. */
static const struct json *read_feed(struct fixture *f, const char *body)
{
    struct json_limits limits = json_limits_document();
    struct diag diag = {.count = 0};
    const struct json *json = NULL;
    const char *answer = fixture_runf(f, "EVENTS %s", body);
    if (strncmp(answer, "200 ", 4) != 0)
        fail_msg("%s: %s", body, answer);
    assert_true(is_ok(json_parse(&f->arena, str_from(answer + 4), &limits, &diag, &json)));
    return json;
}

static const char *text_of(struct fixture *f, const struct json *json, const char *key)
{
    struct str text = STR("");
    (void)json_as_str(json_get(json, key), &text);
    return arena_copy(&f->arena, text).data;
}

/* "2.0 create-table, 3.0 update-table" */
static const char *summary_of(struct fixture *f, const struct json *answer)
{
    struct buf buf;
    struct json_iter iter = json_iter(json_get(answer, "events"));
    const struct json *event;
    buf_init(&buf, &f->arena, SIZE_MAX);
    while (json_next(&iter, NULL, &event))
        buf_printf(&buf, "%s%s %s", buf.size == 0 ? "" : ", ", text_of(f, event, "event-id"),
                   text_of(f, json_get(event, "operation"), "operation-type"));
    buf_byte(&buf, 0);
    return buf.data;
}

#define EXPECT_FEED(f, body, wanted) assert_string_equal(summary_of(f, read_feed(f, body)), wanted)

static const struct json *operation_at(struct fixture *f, size_t index)
{
    return json_get(json_at(json_get(read_feed(f, "{}"), "events"), index), "operation");
}

static void every_change_has_its_event(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    scene_open(f);
    EXPECT_FEED(f, "{}", "");
    EXPECT_BEGINS(f, FIXTURE_NAMESPACE("a"), "200");
    EXPECT_BEGINS(f, "NAMESPACE_PROPERTIES a {'removals':[],'updates':{'k':'v'}}", "200");
    EXPECT_BEGINS(f, "TABLE_CREATE a " FIXTURE_TABLE("t"), "200");
    const char *uuid = fixture_run(f, "TABLE_LOAD a/t show=table-uuid");
    EXPECT_BEGINS(f, "TABLE_COMMIT a/t {'updates':[" FIXTURE_SET("k", "1") "]}", "200");
    EXPECT(f, "TABLE_RENAME " FIXTURE_RENAME("a", "t", "a", "u"), "204");
    EXPECT_BEGINS(f, "VIEW_CREATE a " FIXTURE_VIEW("v"), "200");
    EXPECT_BEGINS(f, "VIEW_REPLACE a/v {'updates':[" FIXTURE_SET("k", "1") "]}", "200");
    EXPECT(f, "VIEW_RENAME " FIXTURE_RENAME("a", "v", "a", "w"), "204");
    EXPECT(f, "VIEW_DROP a/w", "204");
    EXPECT(f, "TABLE_DROP a/u purge", "204");
    EXPECT(f, "NAMESPACE_DROP a", "204");
    EXPECT_FEED(f, "{}",
                "1.0 create-namespace, 2.0 update-namespace-properties, 3.0 create-table, "
                "4.0 update-table, 5.0 rename-table, 6.0 create-view, 7.0 update-view, "
                "8.0 rename-view, 9.0 drop-view, 10.0 drop-table, 11.0 drop-namespace");
    /* The identity stays the same through commit, rename and drop. */
    static const size_t of_table[] = {2, 3, 4, 9};
    for (size_t i = 0; i < COUNTOF(of_table); i++)
        assert_non_null(strstr(uuid, text_of(f, operation_at(f, of_table[i]), "table-uuid")));
    const char *view_uuid = text_of(f, operation_at(f, 5), "view-uuid");
    assert_int_equal(strlen(view_uuid), 36);
    for (size_t i = 6; i < 9; i++)
        assert_string_equal(text_of(f, operation_at(f, i), "view-uuid"), view_uuid);
    bool purge = false;
    assert_true(json_as_bool(json_get(operation_at(f, 9), "purge"), &purge) && purge);
    assert_int_equal(json_size(json_get(operation_at(f, 3), "updates")), 1);
    fixture_close(f);
}

static void what_changes_nothing_has_none(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    scene_open(f);
    EXPECT_BEGINS(f, "NAMESPACE_CREATE key=1 {'namespace':['a']}", "200");
    EXPECT_BEGINS(f, "NAMESPACE_CREATE key=1 {'namespace':['a']}", "200"); /* a replay */
    EXPECT_BEGINS(f, FIXTURE_NAMESPACE("a"), "409");
    EXPECT_BEGINS(f, "NAMESPACE_CREATE key=2 {'namespace':['a']}", "409"); /* recorded */
    EXPECT_BEGINS(f, "TABLE_CREATE a " FIXTURE_TABLE("t"), "200");
    EXPECT_BEGINS(f, "TABLE_COMMIT a/t {'updates':[]}", "200");
    EXPECT(f, "TABLE_RENAME " FIXTURE_RENAME("a", "t", "a", "t"), "204");
    EXPECT_BEGINS(f, "TABLE_DROP a/none", "404");
    EXPECT_BEGINS(f, "TABLE_CREATE a {'name':'s','stage-create':true,'schema':" FIXTURE_SCHEMA "}",
                  "200");
    EXPECT_FEED(f, "{}", "1.0 create-namespace, 2.0 create-table");
    f->options.events_max = 0; /* off: what was kept stays readable */
    EXPECT_BEGINS(f, FIXTURE_NAMESPACE("b"), "200");
    EXPECT_FEED(f, "{}", "1.0 create-namespace, 2.0 create-table");
    fixture_close(f);
}

static void a_transaction_is_one_request(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    scene_open(f);
    EXPECT_BEGINS(f, FIXTURE_NAMESPACE("a"), "200");
    EXPECT_BEGINS(f, "TABLE_CREATE a " FIXTURE_TABLE("t"), "200");
    EXPECT_BEGINS(f, "TABLE_CREATE a " FIXTURE_TABLE("u"), "200");
    EXPECT_BEGINS(f, "TABLE_CREATE a " FIXTURE_TABLE("v"), "200");
    EXPECT(
        f,
        "TRANSACTION_COMMIT {'table-changes':[" CHANGE("a", "u", FIXTURE_SET("k", "1")) "," CHANGE(
            "a", "t", FIXTURE_SET("k", "1")) "," CHANGE("a", "v",
                                                        "") "," CHANGE("a", "u",
                                                                       FIXTURE_SET("k", "2")) "]}",
        "204");
    const struct json *answer = read_feed(f, "{'operation-types':['update-table']}");
    assert_string_equal(summary_of(f, answer), "5.0 update-table, 5.1 update-table");
    const struct json *first = json_at(json_get(answer, "events"), 0);
    uint64_t count = 0;
    assert_true(json_as_u64(json_get(first, "request-event-count"), &count));
    assert_int_equal(count, 2);
    const struct json *operation = json_get(first, "operation");
    assert_string_equal(text_of(f, json_get(operation, "identifier"), "name"), "u");
    assert_int_equal(json_size(json_get(operation, "updates")), 2);
    /* A page does not part it. */
    answer = read_feed(f, "{'operation-types':['update-table'],'page-size':1}");
    assert_int_equal(json_size(json_get(answer, "events")), 2);
    fixture_close(f);
}

/* Changes belong together by their table, not by the text that names it. */
static void changes_of_one_table_are_one_operation(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    scene_open(f);
    EXPECT_BEGINS(f, FIXTURE_NAMESPACE("a"), "200");
    EXPECT_BEGINS(f, "TABLE_CREATE a " FIXTURE_TABLE("t"), "200");
    EXPECT(
        f,
        "TRANSACTION_COMMIT {'table-changes':[" CHANGE(
            "a", "t",
            FIXTURE_SET(
                "k", "1")) ","
                           "{'identifier':{'namespace':['a'],'name':'t','x':1},'requirements':[],"
                           "'updates':[" FIXTURE_SET("k", "2") "]}]}",
        "204");
    const struct json *answer = read_feed(f, "{'operation-types':['update-table']}");
    assert_string_equal(summary_of(f, answer), "3.0 update-table");
    assert_int_equal(json_size(json_get(operation_at(f, 2), "updates")), 2);
    fixture_close(f);
}

static void filters(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    scene_open(f);
    EXPECT_BEGINS(f, FIXTURE_NAMESPACE("a"), "200");
    EXPECT_BEGINS(f, FIXTURE_NAMESPACE("b"), "200");
    EXPECT_BEGINS(f, "TABLE_CREATE a " FIXTURE_TABLE("t"), "200");
    EXPECT_BEGINS(f, "VIEW_CREATE b " FIXTURE_VIEW("v"), "200");
    EXPECT(f, "TABLE_RENAME " FIXTURE_RENAME("a", "t", "b", "t"), "204");
    EXPECT_FEED(f, "{'object-types':['table']}", "3.0 create-table, 5.0 rename-table");
    EXPECT_FEED(f, "{'object-types':['namespace','view']}",
                "1.0 create-namespace, 2.0 create-namespace, 4.0 create-view");
    EXPECT_FEED(f, "{'catalog-objects-by-name':[['a']]}",
                "1.0 create-namespace, 3.0 create-table, 5.0 rename-table");
    EXPECT_FEED(f, "{'catalog-objects-by-name':[['b','t']]}", "5.0 rename-table");
    EXPECT_FEED(f, "{'catalog-objects-by-name':[['b','v'],['nothing']]}", "4.0 create-view");
    EXPECT_FEED(f, "{'catalog-objects-by-name':[]}", "");
    EXPECT_FEED(f, "{'operation-types':['create-view','drop-view']}", "4.0 create-view");
    const char *uuid = text_of(f, operation_at(f, 2), "table-uuid");
    const char *body =
        arena_printf(&f->arena, "{'catalog-objects-by-id':[{'uuid':'%s'}]}", uuid).data;
    EXPECT_FEED(f, body, "3.0 create-table, 5.0 rename-table");
    EXPECT_BEGINS(f, "EVENTS {'operation-types':'all'}", "400");
    EXPECT_BEGINS(f, "EVENTS {'custom-filters':{'x':1}}", "400");
    EXPECT_BEGINS(f, "EVENTS {'page-size':0}", "400");
    EXPECT_BEGINS(f, "EVENTS", "400");
    fixture_close(f);
}

/* A request whose list `key` has `count` times `item`. */
static const char *long_filter(struct fixture *f, const char *key, const char *item, int count)
{
    struct buf buf;
    buf_init(&buf, &f->arena, SIZE_MAX);
    buf_printf(&buf, "EVENTS {'%s':[%s", key, item);
    for (int i = 1; i < count; i++)
        buf_printf(&buf, ",%s", item);
    buf_append(&buf, "]}", 3);
    return buf.data;
}

/* Each item is compared with each change, on a thread that serves others. */
static void long_filters_are_refused(void **state)
{
    static const char *const keys[] = {"operation-types", "catalog-objects-by-name",
                                       "catalog-objects-by-id", "object-types"};
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    scene_open(f);
    EXPECT_BEGINS(f, FIXTURE_NAMESPACE("a"), "200");
    for (size_t i = 0; i < COUNTOF(keys); i++) {
        EXPECT_BEGINS(f, long_filter(f, keys[i], "0", 1000), "200 {\"events\":[]");
        EXPECT_BEGINS(f, long_filter(f, keys[i], "0", 1001), "400 BadRequestException: cannot ");
    }
    fixture_close(f);
}

static void pages_and_tokens(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    scene_open(f);
    const struct json *answer = read_feed(f, "{}");
    const char *begin = text_of(f, answer, "continuation-token");
    for (int i = 0; i < 7; i++)
        fixture_runf(f, "NAMESPACE_CREATE {'namespace':['n%d']}", i);
    char seen[200] = "";
    const char *token = begin;
    for (int calls = 0; calls < 10; calls++) {
        answer = read_feed(
            f, arena_printf(&f->arena, "{'page-size':3,'continuation-token':'%s'}", token).data);
        token = text_of(f, answer, "continuation-token");
        size_t size = strlen(seen);
        snprintf(seen + size, sizeof(seen) - size, "%zu ", json_size(json_get(answer, "events")));
        bool more = true;
        assert_true(json_as_bool(json_get(answer, "has-more"), &more));
        if (!more)
            break;
    }
    assert_string_equal(seen, "3 3 1 ");
    EXPECT_FEED(f, arena_printf(&f->arena, "{'continuation-token':'%s'}", token).data, "");
    EXPECT_BEGINS(f, FIXTURE_NAMESPACE("late"), "200");
    EXPECT_FEED(f, arena_printf(&f->arena, "{'continuation-token':'%s'}", token).data,
                "8.0 create-namespace");
    static const char *const bad[] = {"",         "e1",       "e1-1-1",     "e2-1-1-0",
                                      "e1-9-1-0", "e1-1-x-0", "e1-1-1-0-0", "e1-1--1-0"};
    for (size_t i = 0; i < COUNTOF(bad); i++)
        EXPECT_BEGINS(f, arena_printf(&f->arena, "EVENTS {'continuation-token':'%s'}", bad[i]).data,
                      "400 BadRequestException: continuation-token");
    /* Positions that were not reached, or that hold another event: a restored catalog. */
    EXPECT_BEGINS(f, "EVENTS {'continuation-token':'e1-1-9-77'}", "410 EventsExpiredException");
    EXPECT_BEGINS(f, "EVENTS {'continuation-token':'e1-1-3-77'}", "410 EventsExpiredException");
    fixture_close(f);
}

static void what_is_kept_is_bounded_by_count(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    scene_open(f);
    f->options.events_max = 100;
    const char *begin = text_of(f, read_feed(f, "{}"), "continuation-token");
    for (int i = 0; i < 1000; i++) {
        fixture_runf(f, "NAMESPACE_CREATE {'namespace':['n%d']}", i);
        if (i % 200 == 0)
            fixture_runf(f, "NAMESPACE_LIST");
    }
    const char *body = arena_printf(&f->arena, "{'continuation-token':'%s'}", begin).data;
    EXPECT_BEGINS(f, arena_printf(&f->arena, "EVENTS %s", body).data,
                  "410 EventsExpiredException: Events after position 0 cannot be told completely: "
                  "older ones are kept no longer.");
    size_t kept = json_size(json_get(read_feed(f, "{'page-size':1000}"), "events"));
    assert_in_range(kept, 100, 100 + 64);
    fixture_close(f);
}

static void what_is_kept_is_bounded_by_age(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    scene_open(f);
    f->options.events_age_ms = 60000;
    for (int i = 0; i < 200; i++)
        fixture_runf(f, "NAMESPACE_CREATE {'namespace':['old%d']}", i);
    f->now_ms += 600000;
    for (int i = 0; i < 200; i++)
        fixture_runf(f, "NAMESPACE_CREATE {'namespace':['new%d']}", i);
    const struct json *answer = read_feed(f, "{'page-size':1000}");
    const struct json *first = json_at(json_get(answer, "events"), 0);
    assert_non_null(first);
    const struct json *levels = json_get(json_get(first, "operation"), "namespace");
    struct str name = STR("");
    assert_true(json_as_str(json_at(levels, 0), &name));
    assert_true(str_starts(name, STR("new")));
    fixture_close(f);
}

static void timestamps_filter_too(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    scene_open(f);
    EXPECT_BEGINS(f, FIXTURE_NAMESPACE("a"), "200");
    uint64_t ms = 0;
    assert_true(json_as_u64(json_get(read_feed(f, "{}"), "highest-processed-timestamp-ms"), &ms));
    f->now_ms += 1000;
    EXPECT_BEGINS(f, FIXTURE_NAMESPACE("b"), "200");
    const char *body =
        arena_printf(&f->arena, "{'after-timestamp-ms':%llu}", (unsigned long long)ms).data;
    EXPECT_FEED(f, body, "2.0 create-namespace");
    fixture_close(f);
}

static void large_updates_are_left_out(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    scene_open(f);
    EXPECT_BEGINS(f, FIXTURE_NAMESPACE("a"), "200");
    EXPECT_BEGINS(f, "TABLE_CREATE a " FIXTURE_TABLE("t"), "200");
    char *long_text = arena_alloc(&f->arena, 40001);
    memset(long_text, 'x', 40000);
    long_text[40000] = 0;
    const char *line =
        arena_printf(
            &f->arena,
            "TABLE_COMMIT a/t {'updates':[{'action':'set-properties','updates':{'k':'%s'}}]}",
            long_text)
            .data;
    EXPECT_BEGINS(f, line, "200");
    bool omitted = false;
    const struct json *operation = operation_at(f, 2);
    assert_true(json_as_bool(json_get(operation, "updates-omitted"), &omitted) && omitted);
    assert_null(json_get(operation, "updates"));
    fixture_close(f);
}

static status allow_undrop(struct catalog_context *context, void *argument)
{
    struct catalog_warehouse ignored;
    return catalog_warehouse_change(context, argument, &ignored);
}

static status undrop(struct catalog_context *context, void *argument)
{
    const uint64_t *id = argument;
    struct catalog_ident as_before = {.name = {"", 0}};
    struct catalog_ident at;
    return catalog_undrop(context, STR("lake"), *id, &as_before, &at);
}

static void a_restored_table_has_an_event(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture *f = &fixture;
    struct catalog_warehouse_change change = {
        .name = STR("lake"), .has_undrop = true, .undrop_ms = 3600000};
    scene_open(f);
    assert_string_equal(fixture_change(f, allow_undrop, &change), "200");
    EXPECT_BEGINS(f, FIXTURE_NAMESPACE("a"), "200"); /* id 1 */
    EXPECT_BEGINS(f, "TABLE_CREATE a " FIXTURE_TABLE("t"), "200");
    EXPECT(f, "TABLE_DROP a/t", "204");
    uint64_t id = 2;
    assert_string_equal(fixture_change(f, undrop, &id), "200");
    EXPECT_FEED(f, "{'object-types':['table']}",
                "2.0 create-table, 3.0 drop-table, 4.0 x-undrop-table");
    assert_string_equal(text_of(f, operation_at(f, 3), "table-uuid"),
                        text_of(f, operation_at(f, 1), "table-uuid"));
    fixture_close(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_change_has_its_event),
        cmocka_unit_test(what_changes_nothing_has_none),
        cmocka_unit_test(a_transaction_is_one_request),
        cmocka_unit_test(changes_of_one_table_are_one_operation),
        cmocka_unit_test(filters),
        cmocka_unit_test(long_filters_are_refused),
        cmocka_unit_test(pages_and_tokens),
        cmocka_unit_test(what_is_kept_is_bounded_by_count),
        cmocka_unit_test(what_is_kept_is_bounded_by_age),
        cmocka_unit_test(timestamps_filter_too),
        cmocka_unit_test(large_updates_are_left_out),
        cmocka_unit_test(a_restored_table_has_an_event),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
