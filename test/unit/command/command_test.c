/* SPDX-License-Identifier: Apache-2.0 */
/*
 * command_test.c - a change, its task's fence and end, and the tasks that it causes: one log entry
 * or none.
 */
#include "state/command/command.h"

#include "jobs_fixture.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct scene {
    struct jobs_fixture jobs; /* the store, and short calls for jobs */
    struct catalog_options options;
    struct prng prng;
    size_t rows; /* of the last entry */
    uint64_t session;
};

#define SCHEMA                                                                                     \
    "{\"type\":\"struct\",\"schema-id\":0,\"fields\":[{\"id\":1,\"name\":\"id\","                  \
    "\"type\":\"long\",\"required\":true}]}"
#define SET(value)                                                                                 \
    "{\"updates\":[{\"action\":\"set-properties\",\"updates\":{\"k\":\"" value "\"}}]}"
#define REFUSED                                                                                    \
    "{\"requirements\":[{\"type\":\"assert-default-spec-id\",\"default-spec-id\":9}],"             \
    "\"updates\":[]}"

/* One log entry, applied unless it is empty. */
static status evaluate(struct scene *scene, struct command *command)
{
    struct jobs_context context = fixture_begin(&scene->jobs);
    const struct command_entry entry = {.batch = context.batch,
                                        .arena = context.arena,
                                        .prng = &scene->prng,
                                        .stamp = context.stamp,
                                        .index = context.index};
    command->options = &scene->options;
    status result = command_evaluate(command, &entry, context.diag);
    scene->rows = kv_batch_count(context.batch);
    assert_true(is_ok(fixture_end(&scene->jobs, &context, OK)));
    return result;
}

struct asked {
    struct catalog_request request;
    struct catalog_response response;
};

static status apply_request(struct command *command, struct command_context *context)
{
    struct asked *asked = command->user;
    return command_request(command, context, &asked->request, &asked->response);
}

static const struct command_operation a_request = {"REQUEST", apply_request};

static status ask(struct scene *scene, struct command *command, enum catalog_op op,
                  const char *table, const char *body, uint8_t key)
{
    const struct str levels[] = {STR("a")};
    struct json_limits limits = json_limits_request();
    struct asked asked = {
        .request = {.op = op,
                    .ident = {levels, op == CATALOG_NAMESPACE_CREATE ? 0 : 1, str_from(table)},
                    .has_idempotency_key = key != 0,
                    .idempotency_key = {{key}}}};
    assert_true(
        is_ok(json_parse(&scene->jobs.arena, str_from(body), &limits, NULL, &asked.request.body)));
    command->operation = &a_request;
    command->user = &asked;
    return evaluate(scene, command);
}

static status commit(struct scene *scene, struct command *command, const char *body, uint8_t key)
{
    return ask(scene, command, CATALOG_TABLE_COMMIT, "t", body, key);
}

static status apply_warehouse(struct command *command, struct command_context *context)
{
    (void)command;
    return catalog_warehouse_put(&context->catalog, STR("lake"), STR("file:///lake"), PUBLISH_SYNC);
}

static int setup(void **state)
{
    static const struct command_operation a_warehouse = {"WAREHOUSE", apply_warehouse};
    static struct scene scene; /* one at a time */
    struct command command = {.operation = &a_warehouse};
    scene = (struct scene){
        .options = {.default_warehouse = STR("lake"), .idempotency_lifetime_ms = 60000}};
    prng_init(&scene.prng, 1);
    fixture_open(&scene.jobs);
    assert_true(is_ok(evaluate(&scene, &command)));
    assert_true(
        is_ok(ask(&scene, &command, CATALOG_NAMESPACE_CREATE, "", "{\"namespace\":[\"a\"]}", 0)));
    assert_true(is_ok(ask(&scene, &command, CATALOG_TABLE_CREATE, "",
                          "{\"name\":\"t\",\"schema\":" SCHEMA "}", 0)));
    scene.session = fixture_register(&scene.jobs, "w", NULL);
    *state = &scene;
    return 0;
}

static int teardown(void **state)
{
    struct scene *scene = *state;
    fixture_check(&scene->jobs);
    fixture_close(&scene->jobs);
    return 0;
}

/* A running task, and a job that waits for changes of tables. */
static struct command_fence given_task(struct scene *scene)
{
    uint64_t task = fixture_submit(&scene->jobs, "{\"kind\":\"x\"}");
    assert_string_equal(fixture_claim(&scene->jobs, "w", scene->session, 1), "1");
    fixture_define(&scene->jobs, "{\"name\":\"j\",\"kind\":\"x\",\"on\":\"update-table\"}");
    return (struct command_fence){.task = task, .fence = fixture_task(&scene->jobs, task).fence};
}

static void a_commit_makes_tasks(void **state)
{
    struct scene *scene = *state;
    struct command command = {.index = 0};
    fixture_define(&scene->jobs, "{\"name\":\"j\",\"kind\":\"x\",\"on\":\"update-table\"}");
    assert_true(is_ok(commit(scene, &command, SET("1"), 0)));
    assert_int_equal(command.commit_count, 1);
    assert_true(command.object_key != 0 && command.wants_snapshot);
    assert_true(str_is(fixture_task(&scene->jobs, 1).work.input,
                       "{\"warehouse\":\"lake\",\"namespace\":[\"a\"],\"table\":\"t\"}"));
    /* It changes nothing. */
    assert_string_equal(fixture_claim(&scene->jobs, "w", scene->session, 8), "1");
    assert_true(is_ok(commit(scene, &command, "{\"updates\":[]}", 0)));
    assert_int_equal(scene->rows, 0);
}

static void a_commit_ends_its_task(void **state)
{
    struct scene *scene = *state;
    struct command command = {.fence = given_task(scene)};
    assert_true(is_ok(commit(scene, &command, SET("1"), 0)));
    assert_string_equal(fixture_state(&scene->jobs, 1), "running 1");
    command.fence.ends = true;
    command.fence.result = STR("{\"files\":3}");
    assert_true(is_ok(commit(scene, &command, SET("2"), 7)));
    assert_string_equal(fixture_state(&scene->jobs, 1), "done 1");
    assert_true(str_is(fixture_task(&scene->jobs, 1).result, "{\"files\":3}"));
    /* Otherwise the job would make a task for each task's commit, for ever. */
    assert_string_equal(fixture_claim(&scene->jobs, "w", scene->session, 8), "");
    /* The answer was lost: the task has ended, and the request is answered as before. */
    assert_true(is_ok(commit(scene, &command, SET("2"), 7)));
    assert_true(command.is_replay);
    assert_int_equal(scene->rows, 0);
}

static void a_moved_fence_changes_nothing(void **state)
{
    struct scene *scene = *state;
    struct command command = {.fence = given_task(scene)};
    assert_true(is_ok(fixture_complete(&scene->jobs, 1, command.fence.fence)));
    for (int ends = 0; ends < 2; ends++) {
        command.fence.ends = ends > 0;
        assert_int_equal(commit(scene, &command, SET("1"), 7).code, STATUS_FENCED);
        assert_int_equal(scene->rows, 0);
    }
}

static void a_refusal_leaves_its_record(void **state)
{
    struct scene *scene = *state;
    struct command command = {.index = 0};
    assert_int_equal(commit(scene, &command, REFUSED, 0).code, STATUS_COMMIT_FAILED);
    assert_int_equal(scene->rows, 0);
    assert_int_equal(commit(scene, &command, REFUSED, 7).code, STATUS_COMMIT_FAILED);
    assert_int_equal(scene->rows, 2); /* the record, and when it expires */
    assert_false(command.is_replay);
    assert_int_equal(commit(scene, &command, REFUSED, 7).code, STATUS_COMMIT_FAILED);
    assert_int_equal(scene->rows, 0);
    assert_true(command.is_replay);
}

/* --- locks --- */

#define DEMAND(name)                                                                               \
    "{\"updates\":[{\"action\":\"set-properties\",\"updates\":{\"commit.fence.lock\":\"" name      \
    "\"}}]}"

static status apply_keys(struct command *command, struct command_context *context)
{
    struct keyspace_response response;
    return keyspace_mutate(&context->keyspace, command->user, &response);
}

/* Puts or deletes the only contender of the lock "l". The first put has revision 2. */
static void set_holder(struct scene *scene, bool holds)
{
    static const struct command_operation keys = {"KEYS", apply_keys};
    struct keyspace_request put = {.kind = KEYSPACE_PUT, .put.key = STR("l/1")};
    struct keyspace_request remove = {.kind = KEYSPACE_DELETE, .remove.key = STR("l/1")};
    struct command command = {.operation = &keys, .user = holds ? &put : &remove};
    assert_true(is_ok(evaluate(scene, &command)));
}

static void a_lost_lock_changes_nothing(void **state)
{
    struct scene *scene = *state;
    struct command command = {.fence = given_task(scene), .lock = {STR("l"), .revision = 2}};
    set_holder(scene, true);
    assert_true(is_ok(commit(scene, &command, SET("1"), 7)));
    set_holder(scene, false);
    command.fence.ends = true;
    assert_int_equal(commit(scene, &command, SET("2"), 8).code, STATUS_LOCK_NOT_HELD);
    assert_int_equal(scene->rows, 0);
    assert_string_equal(fixture_state(&scene->jobs, 1), "running 1");
    /* No conflict, which a client would try again, and no record of one. */
    assert_int_equal(commit(scene, &command, REFUSED, 9).code, STATUS_LOCK_NOT_HELD);
    assert_int_equal(scene->rows, 0);
    assert_true(is_ok(commit(scene, &command, SET("1"), 7)));
    assert_true(command.is_replay);
}

static void a_table_demands_its_lock(void **state)
{
    struct scene *scene = *state;
    struct command plain = {.index = 0};
    struct command task = {.fence = given_task(scene)};
    struct command holder = {.lock = {STR("l"), .revision = 2}};
    assert_true(is_ok(commit(scene, &plain, DEMAND("l"), 0)));
    assert_int_equal(commit(scene, &plain, DEMAND(""), 7).code, STATUS_LOCK_NOT_HELD);
    assert_int_equal(scene->rows, 0);
    assert_int_equal(commit(scene, &task, SET("1"), 0).code, STATUS_LOCK_NOT_HELD);
    assert_int_equal(commit(scene, &holder, SET("1"), 0).code, STATUS_LOCK_NOT_HELD);
    set_holder(scene, true);
    assert_true(is_ok(commit(scene, &holder, DEMAND(""), 7)));
    assert_true(is_ok(commit(scene, &plain, SET("1"), 0)));
}

static void maintenance_commits_without_the_lock(void **state)
{
    struct scene *scene = *state;
    struct command command = {.index = 0};
    assert_true(is_ok(commit(scene, &command, DEMAND("l"), 0)));
    uint64_t task = fixture_submit(&scene->jobs, "{\"kind\":\"compact\"}");
    assert_string_equal(fixture_claim(&scene->jobs, "w", scene->session, 1), "1");
    command.fence = (struct command_fence){task, fixture_task(&scene->jobs, task).fence};
    assert_true(is_ok(commit(scene, &command, SET("1"), 0)));
    assert_int_equal(ask(scene, &command, CATALOG_TABLE_DROP, "t", "{}", 0).code,
                     STATUS_LOCK_NOT_HELD);
    command.fence.fence++;
    assert_int_equal(commit(scene, &command, SET("2"), 0).code, STATUS_FENCED);
}

static status apply_half(struct command *command, struct command_context *context)
{
    (void)command;
    TRY(kv_put(context->catalog.batch, STR("Xa"), STR("1"), NULL));
    return FAIL(context->catalog.diag, NOT_FOUND, "the second part is missing");
}

static void a_failure_changes_nothing(void **state)
{
    static const struct command_operation half = {"HALF", apply_half};
    struct scene *scene = *state;
    struct command command = {.operation = &half};
    assert_int_equal(evaluate(scene, &command).code, STATUS_NOT_FOUND);
    assert_int_equal(scene->rows, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_commit_makes_tasks, setup, teardown),
        cmocka_unit_test_setup_teardown(a_commit_ends_its_task, setup, teardown),
        cmocka_unit_test_setup_teardown(a_moved_fence_changes_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(a_refusal_leaves_its_record, setup, teardown),
        cmocka_unit_test_setup_teardown(a_lost_lock_changes_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(a_table_demands_its_lock, setup, teardown),
        cmocka_unit_test_setup_teardown(maintenance_commits_without_the_lock, setup, teardown),
        cmocka_unit_test_setup_teardown(a_failure_changes_nothing, setup, teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
