/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_sinks_test.c - which commits of Spark, Flink and Kafka Connect repeat or skip a position.
 */
#include "table_support.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define FILES(bytes) "'added-data-files':'1','added-records':'5','added-files-size':'" #bytes "'"
#define EPOCH(query, epoch)                                                                        \
    "'spark.sql.streaming.queryId':'" #query "','spark.sql.streaming.epochId':'" #epoch "'"
#define SPARK(query, epoch) EPOCH(query, epoch) ",'spark.app.id':'a'," FILES(9)
#define FLINK(job, operator, checkpoint, bytes)                                                    \
    "'flink.job-id':'" #job                                                                        \
    "','flink.operator-id':'" #operator"',"                                                        \
                                       "'flink.max-committed-checkpoint-id':'" #checkpoint         \
                                       "'," FILES(bytes)
#define CONNECT(group, commit, offsets)                                                            \
    "'kafka.connect.commit-id':'" #commit "','kafka.connect.offsets.control." #group               \
    "':'{" offsets "}'," FILES(9)
#define AT(partition, offset) "\\'" #partition "\\':" #offset

struct table {
    struct fixture fixture;
    int head;
    int last;
    const char *answer;
};

static int setup(void **state)
{
    struct table *table = *state = test_calloc(1, sizeof(struct table));
    table_open(&table->fixture, 2);
    table->head = -1;
    return 0;
}

static int teardown(void **state)
{
    fixture_close(&((struct table *)*state)->fixture);
    test_free(*state);
    return 0;
}

/* Adds a snapshot on top of the head. False: the answer is 409. */
static bool commit_as(struct table *table, const char *operation, const char *summary)
{
    int id = ++table->last;
    struct str updates = arena_printf(
        &table->fixture.arena,
        "{'action':'add-snapshot','snapshot':{'snapshot-id':%d,'parent-snapshot-id':%d,"
        "'sequence-number':%d,'timestamp-ms':1700000000100,'manifest-list':'file:///lake/m%d',"
        "'summary':{'operation':'%s',%s}}},"
        "{'action':'set-snapshot-ref','ref-name':'main','type':'branch','snapshot-id':%d}",
        id, table->head, id, id, operation, summary, id);
    table->answer = table_commit(&table->fixture, "", updates.data, "current-snapshot-id");
    bool is_taken = strncmp(table->answer, "200", 3) == 0;
    if (!is_taken && strncmp(table->answer, "409", 3) != 0)
        fail_msg("%s", table->answer);
    table->head = is_taken ? id : table->head;
    return is_taken;
}

static bool commit(struct table *table, const char *summary)
{
    return commit_as(table, "append", summary);
}

static const char *set_mode(struct table *table, const char *mode)
{
    struct str update =
        arena_printf(&table->fixture.arena,
                     "{'action':'set-properties','updates':{'commit.stream-check':'%s'}}", mode);
    return table_commit(&table->fixture, "", update.data, "format-version");
}

static void test_spark(void **state)
{
    struct table *table = *state;
    assert_true(commit(table, SPARK(q, 0)) && commit(table, SPARK(q, 1)));
    assert_true(commit(table, SPARK(other, 0)) && commit(table, FILES(9)));
    assert_false(commit(table, SPARK(q, 0)));
    assert_false(commit(table, SPARK(q, 1)));
    assert_non_null(strstr(table->answer, "Spark's query would repeat rows. The commit has "
                                          "spark.sql.streaming.epochId=1, and snapshot 2 has 1."));
    assert_false(commit(table, EPOCH(q, 0) ",'spark.app.id':'a'")); /* epoch 1 would come again */
    assert_true(commit(table, EPOCH(q, 1) ",'spark.app.id':'a'"));
    assert_true(commit_as(table, "overwrite", SPARK(q, 1)));
    assert_true(commit(table, SPARK(q, 5)));
    assert_string_equal(set_mode(table, "strict"), "200 2");
    assert_false(commit(table, SPARK(q, 7)));
    assert_non_null(strstr(table->answer, "would skip rows"));
    assert_true(commit(table, SPARK(q, 6)));
    assert_string_equal(set_mode(table, "off"), "200 2");
    assert_true(commit(table, SPARK(q, 6)));
    assert_memory_equal(set_mode(table, "on"), "400", 3);
}

static void test_flink(void **state)
{
    struct table *table = *state;
    assert_true(commit(table, FLINK(j, o, 3, 70)) && commit(table, FLINK(j, o, 8, 80)));
    assert_false(commit(table, FLINK(j, o, 8, 80)));
    assert_false(commit(table, FLINK(j, o, 3, 70)));
    assert_true(commit(table, FLINK(j, other, 8, 80)) && commit(table, FLINK(other, o, 8, 80)));
    assert_true(commit(table, FLINK(j, o, 8, 81))); /* another part of the checkpoint */
    assert_true(commit(table, FLINK(j, o, 1, 70))); /* started anew with the same id */
    assert_true(commit(table, FLINK(j, o, 3, 70)));
    for (int i = 0; i < 2; i++)
        assert_true(commit(table, FLINK(batch, o, 9223372036854775807, 70)));
    assert_string_equal(set_mode(table, "strict"), "200 2");
    assert_false(commit(table, FLINK(j, o, 3, 71)));
    assert_true(commit(table, FLINK(j, o, 9, 71)));
}

static void test_connect(void **state)
{
    struct table *table = *state;
    assert_true(commit(table, CONNECT(g, a, AT(0, 10) "," AT(1, 10))));
    assert_false(commit(table, CONNECT(g, b, AT(0, 10) "," AT(1, 10))));
    assert_true(commit(table, CONNECT(other, b, AT(0, 3))));
    assert_false(commit(table, CONNECT(g, b, AT(1, 9))));
    assert_true(commit(table, CONNECT(g, b, AT(0, 9) "," AT(1, 11))));
    assert_true(commit(table, CONNECT(g, c, AT(2, 1))));
    assert_true(commit(table, CONNECT(g, d, "no offsets")));
    assert_true(commit(table, CONNECT(g, e, AT(2, 1))));
}

/* S3 */
static void test_a_copied_position_is_no_repetition(void **state)
{
    struct table *table = *state;
    assert_true(commit(table, SPARK(q, 4)) && commit_as(table, "replace", SPARK(q, 4)));
    assert_true(commit(table, EPOCH(q, 4) "," FILES(9)));
    assert_false(commit(table, SPARK(q, 4)));
    assert_true(commit(table, FLINK(j, o, 3, 70)));
    assert_true(commit_as(table, "replace", FLINK(j, o, 3, 20)));
    assert_false(commit(table, FLINK(j, o, 3, 70)));
    assert_true(commit(table, CONNECT(g, a, AT(0, 10))) && commit(table, CONNECT(g, a, AT(0, 10))));
}

/* S1 */
static void test_after_a_rollback_the_rows_may_come_again(void **state)
{
    struct table *table = *state;
    assert_true(commit(table, SPARK(q, 0)) && commit(table, SPARK(q, 1)));
    assert_string_equal(table_commit(&table->fixture, "", MAIN(1), "current-snapshot-id"), "200 1");
    table->head = 1;
    assert_false(commit(table, SPARK(q, 0)));
    assert_true(commit(table, SPARK(q, 1)));
}

static void test_the_search_ends(void **state)
{
    struct table *table = *state;
    table->head = 1; /* its own parent */
    assert_true(commit(table, FILES(9)) && commit(table, SPARK(q, 0)));
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_spark),
        CASE(test_flink),
        CASE(test_connect),
        CASE(test_a_copied_position_is_no_repetition),
        CASE(test_after_a_rollback_the_rows_may_come_again),
        CASE(test_the_search_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
