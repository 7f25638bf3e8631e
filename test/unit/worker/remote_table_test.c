/* SPDX-License-Identifier: Apache-2.0 */
/*
 * remote_table_test.c - the table that a task names, and what is not sent to a catalog.
 */
#include "io/catalog/remote_table.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

/* The result does not fit into the arena; everything else does. The catalog's address is none, so
 * that an attempt to send the commit is INVALID. */
static void test_no_commit_without_its_fence(void **state)
{
    (void)state;
    static char result[16 << 10];
    const struct remote_table table = {
        .name = {.levels = {STR("shop"), STR("orders")}, .count = 2}};
    const struct remote_fence fence = {
        .task = 1, .fence = 2, .ends = true, .result = {result, sizeof(result)}};
    struct diag diag = {.count = 0};
    struct remote_reply reply;
    struct remote remote;
    struct arena arena;
    memset(result, ' ', sizeof(result));
    assert_true(is_ok(remote_connect("none://nowhere", (struct transport_tls){0}, &diag, &remote)));
    arena_init(&arena, allocator_heap(), sizeof(result));
    status sent = remote_table_commit(&remote, &table, STR("{}"), &fence, &arena, &diag, &reply);
    assert_int_equal(sent.code, STATUS_NOMEM);
    arena_deinit(&arena);
    remote_close(&remote);
}

#define EIGHT "\"a\",\"a\",\"a\",\"a\",\"a\",\"a\",\"a\",\"a\""

static int32_t read_table(const char *input, struct remote_table *out)
{
    struct json_limits limits = json_limits_request();
    const struct json *json = NULL;
    struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 16);
    assert_true(is_ok(json_parse(&arena, str_from(input), &limits, NULL, &json)));
    status result = remote_table_named(json, NULL, out);
    arena_deinit(&arena);
    return result.code;
}

static void test_the_table_that_a_task_names(void **state)
{
    static const char *const refused[] = {
        "{}",
        "{\"table\":\"t\"}",
        "{\"table\":\"t\",\"namespace\":[]}",
        "{\"table\":\"t\",\"namespace\":\"shop\"}",
        "{\"table\":\"t\",\"namespace\":[\"shop\",1]}",
        "{\"namespace\":[\"shop\"]}",
        "{\"table\":\"t\",\"namespace\":[" EIGHT "," EIGHT "," EIGHT "," EIGHT "]}",
    };
    struct remote_table table;
    (void)state;
    for (size_t i = 0; i < COUNTOF(refused); i++)
        assert_int_equal(read_table(refused[i], &table), STATUS_INVALID);
    assert_int_equal(read_table("{\"namespace\":[\"a\",\"b\"],\"table\":\"t\"}", &table),
                     STATUS_OK);
    assert_int_equal(table.name.count, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_commit_without_its_fence),
        cmocka_unit_test(test_the_table_that_a_task_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
