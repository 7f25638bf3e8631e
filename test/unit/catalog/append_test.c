/* SPDX-License-Identifier: Apache-2.0 */
/*
 * append_test.c - which commits may follow the winner of a race, and what they become.
 */
#include "state/catalog/table/append_race.h"
#include "table_support.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define ALLOW "{'action':'set-properties','updates':{'commit.append-rebase.enabled':'true'}}"
/* What a writer sends who has seen nothing of the table's snapshots. */
#define LATE(id, more)                                                                             \
    "{'action':'add-snapshot','snapshot':{'snapshot-id':" #id ",'sequence-number':1,"              \
    "'timestamp-ms':1700000000050,'manifest-list':'file:///lake/m" #id "',"                        \
    "'summary':{'operation':'append','added-records':'5','total-records':'5','engine':'x'},"       \
    "'schema-id':0" more "}}," MAIN(id)
#define REQUIRED "{'type':'assert-ref-snapshot-id','ref':'main','snapshot-id':null}"

static int setup(void **state)
{
    static struct fixture fixture;
    table_open(&fixture, 2);
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    fixture_close(*state);
    return 0;
}

struct late {
    struct catalog_request request;
    struct kv_snapshot *snapshot;
    struct catalog_append append;
    struct diag diag;
    status result;
};

/* Opens the append over the table as it is now. */
static struct late *open_late(struct fixture *f, const char *requirements, const char *updates)
{
    struct late *late = ARENA_NEW(&f->arena, struct late);
    struct json_limits limits = json_limits_request();
    struct str *level = ARENA_NEW(&f->arena, struct str);
    struct str body =
        arena_printf(&f->arena, "{'requirements':[%s],'updates':[%s]}", requirements, updates);
    assert_non_null(late);
    assert_non_null(level);
    *level = STR("a");
    late->request = (struct catalog_request){
        .op = CATALOG_TABLE_COMMIT, .ident = {.levels = level, .level_count = 1, .name = STR("t")}};
    assert_true(is_ok(json_parse(&f->arena, str_from(quoted(f, body.data)), &limits, &late->diag,
                                 &late->request.body)));
    assert_true(is_ok(kv_store_snapshot(f->store, &late->diag, &late->snapshot)));
    late->result = catalog_append_open(&late->snapshot->reader, &f->arena, &f->options,
                                       &late->request, &late->diag, &late->append);
    return late;
}

static void expect_refusal(struct fixture *f, const char *requirements, const char *updates,
                           const char *why)
{
    struct late *late = open_late(f, requirements, updates);
    assert_int_equal(late->result.code, STATUS_COMMIT_FAILED);
    assert_string_equal(diag_message(&late->diag, late->result.code), why);
    kv_snapshot_close(late->snapshot);
}

static const char *body_of(struct fixture *f, struct late *late)
{
    const struct json *body = NULL;
    struct buf text;
    buf_init(&text, &f->arena, 1 << 20);
    assert_true(is_ok(late->result));
    assert_true(is_ok(catalog_append_body(&late->append, &late->request, STR("file:///lake/new"), 5,
                                          &f->arena, &late->diag, &body)));
    json_write(&text, body);
    buf_byte(&text, '\0');
    kv_snapshot_close(late->snapshot);
    return text.data;
}

static void win(struct fixture *f)
{
    assert_string_equal(table_commit(f, "", ALLOW "," APPEND(1, -1, 1, 100), "current-snapshot-id"),
                        "200 1");
}

static void test_an_append_follows_the_winner(void **state)
{
    struct fixture *f = *state;
    win(f);
    const char *body = body_of(f, open_late(f,
                                            REQUIRED ",{'type':'assert-current-schema-id',"
                                                     "'current-schema-id':0}",
                                            LATE(2, "")));
    /* The total that the winner's summary lacks is unknown; time does not go back. */
    assert_string_equal(
        body,
        quoted(f, "{'requirements':[{'type':'assert-current-schema-id','current-schema-id':0},"
                  "{'type':'assert-ref-snapshot-id','ref':'main','snapshot-id':1}],"
                  "'updates':[{'action':'add-snapshot','snapshot':{'snapshot-id':2,'schema-id':0,"
                  "'parent-snapshot-id':1,'sequence-number':2,'timestamp-ms':1700000000100,"
                  "'manifest-list':'file:///lake/new','summary':{'operation':'append',"
                  "'added-records':'5','engine':'x',"
                  "'tarn.sent-manifest-list':'file:///lake/m2'}}}," MAIN(2) "]}"));
    EXPECT_BEGINS(f, arena_printf(&f->arena, "TABLE_COMMIT a/t %s", body).data, "200");
    /* The same again has had its effect. */
    expect_refusal(f, REQUIRED, LATE(2, ""), "the snapshot is there already");
}

static void test_totals_go_on(void **state)
{
    struct fixture *f = *state;
    assert_string_equal(table_commit(f, REQUIRED, ALLOW "," LATE(1, ""), "current-snapshot-id"),
                        "200 1");
    const char *body = body_of(f, open_late(f, REQUIRED, LATE(2, "")));
    assert_non_null(strstr(body, quoted(f, "'added-records':'5','total-records':'10'")));
    body = body_of(
        f, open_late(f, REQUIRED,
                     "{'action':'add-snapshot','snapshot':{'snapshot-id':2,"
                     "'sequence-number':1,'timestamp-ms':1700000000050,"
                     "'manifest-list':'file:///lake/m2','schema-id':0,'summary':{"
                     "'operation':'append','added-records':7,'total-records':7}}}," MAIN(2)));
    assert_non_null(strstr(body, quoted(f, "'added-records':7,'total-records':'12'")));
    body = body_of(f, open_late(f, REQUIRED,
                                "{'action':'add-snapshot','snapshot':{'snapshot-id':2,"
                                "'sequence-number':1,'timestamp-ms':1700000000050,"
                                "'manifest-list':'file:///lake/m2','schema-id':0,'summary':{"
                                "'operation':'append','added-records':9223372036854775807,"
                                "'total-records':7}}}," MAIN(2)));
    assert_non_null(strstr(body, quoted(f, "'total-records':'5'"))); /* no number of records */
}

static void test_the_last_sequence_number(void **state)
{
    struct fixture *f = *state;
    assert_string_equal(table_commit(f, "", ALLOW "," APPEND(1, -1, 9223372036854775807, 100),
                                     "current-snapshot-id"),
                        "200 1");
    expect_refusal(f, REQUIRED, LATE(2, ""), "the table has no sequence number left");
}

static void test_everything_else_is_refused(void **state)
{
    struct fixture *f = *state;
    const char *const no_append = "the commit is no pure append";
    assert_string_equal(table_commit(f, "", APPEND(1, -1, 1, 100), "current-snapshot-id"), "200 1");
    expect_refusal(f, REQUIRED, LATE(2, ""),
                   "the table does not have commit.append-rebase.enabled");
    assert_string_equal(table_commit(f, "", ALLOW, "current-snapshot-id"), "200 1");
    expect_refusal(f, REQUIRED, LATE(2, "") "," ALLOW, no_append);
    expect_refusal(f, "{'type':'assert-create'}", LATE(2, ""), no_append);
    expect_refusal(f, REQUIRED,
                   "{'action':'add-snapshot','snapshot':{'snapshot-id':2,'timestamp-ms':1,"
                   "'manifest-list':'m','summary':{'operation':'overwrite'}}}," MAIN(2),
                   no_append);
    expect_refusal(f, "{'type':'assert-ref-snapshot-id','ref':'b','snapshot-id':null}",
                   SNAPSHOT(2, -1, 1, 100) "," REF("b", 2, "branch"), no_append);
    expect_refusal(f, REQUIRED, SNAPSHOT(2, -1, 1, 100) "," MAIN(2), "the schema has changed");
    expect_refusal(f, REQUIRED, SNAPSHOT(2, -1, 1, 100) "," REF("b", 2, "branch"),
                   "the schema has changed");
    assert_string_equal(
        table_commit(f, "",
                     "{'action':'set-snapshot-ref','ref-name':'main','type':'branch',"
                     "'snapshot-id':1,'min-snapshots-to-keep':3}",
                     "current-snapshot-id"),
        "200 1");
    expect_refusal(f, REQUIRED, LATE(2, ""), "the branch has another type or retention");
    assert_string_equal(table_commit(f, "",
                                     "{'action':'upgrade-format-version','format-version':3}",
                                     "current-snapshot-id"),
                        "200 1");
    expect_refusal(f, REQUIRED, LATE(2, ""), "the writer took the table for an older format");
}

static void test_row_ids_go_on(void **state)
{
    struct fixture *f = *state;
    assert_string_equal(
        table_commit(f, "",
                     ALLOW ",{'action':'upgrade-format-version','format-version':3}," SNAPSHOT_V3(
                         1, 1, 0, 40) "," MAIN(1),
                     "next-row-id"),
        "200 40");
    const char *body =
        body_of(f, open_late(f, REQUIRED, LATE(2, ",'first-row-id':0,'added-rows':5")));
    assert_non_null(strstr(body, quoted(f, "'first-row-id':40,'added-rows':5")));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_an_append_follows_the_winner),
        TEST(test_totals_go_on),
        TEST(test_the_last_sequence_number),
        TEST(test_everything_else_is_refused),
        TEST(test_row_ids_go_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
