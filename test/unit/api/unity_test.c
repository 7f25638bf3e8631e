/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unity_test.c - what the requests of Unity Catalog's API become, and the list of staged tables.
 */
#include "server/api/unity/unity_call.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static int set_up(void **state)
{
    *state = mem_zalloc(sizeof(struct arena));
    arena_init(*state, allocator_heap(), 16 << 20);
    return 0;
}

static int tear_down(void **state)
{
    arena_deinit(*state);
    mem_free(*state);
    return 0;
}

/* The texts here have ' for ". */
static struct unity_call *parsed(struct arena *arena, unity_parse *parse, const char *body)
{
    struct unity_call *self = ARENA_NEW(arena, struct unity_call);
    struct buf text;
    self->call.exchange = ARENA_NEW(arena, struct http_exchange);
    self->call.exchange->arena = arena;
    self->call.request.op = CATALOG_TABLE_COMMIT;
    buf_init(&text, arena, SIZE_MAX);
    for (; *body != '\0'; body++)
        buf_byte(&text, *body == '\'' ? '"' : *body);
    assert_true(is_ok(json_parse_buf(&text, NULL, &self->sent)));
    self->call.result = parse(self);
    return self;
}

#define FILE_7 "00000000000000000007.0190a1b2-0000-4000-8000-000000000001.json"
#define COMMIT(version, file)                                                                      \
    "{'action':'add-commit','commit':{'version':" #version ",'file-name':'" file "'}}"
#define OF_TABLE "{'requirements':[{'type':'assert-table-uuid','uuid':'u'}],'updates':["

static void only_the_file_of_a_commit_says_what_changes(void **state)
{
    const struct unity_call *self = parsed(
        *state, unity__parse_commit, OF_TABLE COMMIT(7, FILE_7) ",{'action':'set-columns'}]}");
    assert_true(is_ok(self->call.result) && self->call.delta.has_commit);
    assert_int_equal(self->call.delta.commit.version, 7);
    assert_true(str_is(self->call.delta.commit.name, FILE_7) && str_is(self->call.delta.uuid, "u"));
    assert_int_equal(json_size(json_get(self->call.request.body, "updates")), 0);
}

static void unclear_commits_are_refused(void **state)
{
    static const char *const cases[][2] = {
        {OF_TABLE COMMIT(8, FILE_7) "]}", "file-name"},
        {OF_TABLE COMMIT(7, "../" FILE_7) "]}", "file-name"},
        {OF_TABLE COMMIT(7, FILE_7) "," COMMIT(7, FILE_7) "]}", "one add-commit"},
        {OF_TABLE "{'action':'set-columns'}]}", "needs a Delta commit"},
        {"{'updates':[" COMMIT(7, FILE_7) "]}", "assert-table-uuid"},
        {"{'requirements':[{'type':'new'}],'updates':[" COMMIT(7, FILE_7) "]}", "unknown"}};
    for (size_t i = 0; i < COUNTOF(cases); i++) {
        const struct unity_call *self = parsed(*state, unity__parse_commit, cases[i][0]);
        assert_int_equal(self->call.result.code, STATUS_INVALID);
        assert_non_null(strstr(diag_message(&self->call.diag, STATUS_INVALID), cases[i][1]));
    }
}

static void a_report_of_a_published_version_only_loads_the_table(void **state)
{
    const struct unity_call *self = parsed(*state, unity__parse_commit,
                                           OF_TABLE "{'action':'set-latest-backfilled-version'}]}");
    assert_true(is_ok(self->call.result));
    assert_int_equal(self->call.request.op, CATALOG_TABLE_LOAD);
}

static void an_external_table_registers_its_log(void **state)
{
    const struct unity_call *self =
        parsed(*state, unity__parse_create,
               "{'name':'t','table-type':'EXTERNAL','location':'s3://b/t//'}");
    assert_int_equal(self->call.request.op, CATALOG_TABLE_REGISTER);
    assert_true(
        str_is(json_text(self->call.request.body, "metadata-location"), "s3://b/t/_delta_log"));
}

static void a_full_list_forgets_only_the_oldest_staged_table(void **state)
{
    struct stagings *stagings = NULL;
    struct staging found;
    assert_true(is_ok(stagings_open(NULL, &stagings)));
    for (int i = 0; i <= 4096; i++) {
        struct str id = arena_printf(*state, "id-%d", i);
        assert_true(is_ok(stagings_add(stagings, &(struct staging){id, .user = id}, NULL)));
        arena_reset(*state);
    }
    assert_int_equal(stagings_find(stagings, STR("id-0"), *state, NULL, &found).code,
                     STATUS_NO_SUCH_TABLE);
    assert_true(is_ok(stagings_find(stagings, STR("ID-1"), *state, NULL, &found)));
    stagings_close(stagings);
    assert_true(str_is(found.user, "id-1"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_the_file_of_a_commit_says_what_changes, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(unclear_commits_are_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_report_of_a_published_version_only_loads_the_table,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_external_table_registers_its_log, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_full_list_forgets_only_the_oldest_staged_table, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
