/* SPDX-License-Identifier: Apache-2.0 */
/*
 * maintenance_test.c - the tasks of automatic maintenance on a real node: they are tried again, and
 * a table whose task an older version has parked gets a new one.
 */
#include "server/background/maintenance.h"

#include "replica/node/proposal.h"
#include "services_support.h"
#include "state/kv/keys.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static status apply_register(struct command *command, struct command_context *context)
{
    const struct jobs_worker worker = {
        .name = STR("w"), .queues = {STR("tables")}, .queue_count = 1};
    return jobs_register(&context->jobs, &worker, command->user);
}

static status apply_failure(struct command *command, struct command_context *context)
{
    const struct jobs_worker *worker = command->user;
    struct jobs_task *tasks;
    size_t count;
    TRY(jobs_claim(&context->jobs, STR("w"), worker->session, 1, &tasks, &count));
    if (count == 0)
        return FAIL(context->jobs.diag, NOT_FOUND, "no task is ready");
    return jobs_fail(&context->jobs, tasks[0].id, tasks[0].fence, JOBS_TRANSIENT, 0, STR("slow"));
}

static void fail_once(struct fixture *f)
{
    static const struct command_operation steps[] = {{"REGISTER", apply_register},
                                                     {"FAIL", apply_failure}};
    struct jobs_worker worker;
    for (size_t i = 0; i < COUNTOF(steps); i++) {
        const struct command command = {
            .operation = &steps[i], .user = &worker, .options = &f->options};
        assert_true(is_ok(proposal_run(f->node, &command, &f->arena, &f->diag)));
    }
}

/* Its state is JOBS_NO_STATE if it does not exist. */
static struct jobs_task task_of(struct fixture *f, uint64_t id)
{
    struct kv_snapshot *snapshot;
    struct jobs_task task;
    struct diag diag = {.count = 0};
    assert_true(is_ok(node_read(f->node, &diag, &snapshot)));
    struct jobs_context jobs = {.view = &snapshot->reader, .arena = &f->arena, .diag = &diag};
    status found = jobs_get_task(&jobs, id, &task);
    kv_snapshot_close(snapshot);
    return is_ok(found) ? task : (struct jobs_task){.state = JOBS_NO_STATE};
}

static void put_task(struct fixture *f, const struct jobs_task *task)
{
    struct key key = key_jobs(KEY_JOBS_TASK);
    struct json_writer w;
    struct buf row;
    key_u64(&key, task->id);
    buf_init(&row, &f->arena, 1 << 16);
    json_writer_init(&w, &row);
    jobs_write_task(&w, task);
    worker_put(f, key_str(&key), buf_view(&row));
}

static bool has_first_task(struct fixture *f)
{
    return task_of(f, 1).state != JOBS_NO_STATE;
}

static bool has_second_task(struct fixture *f)
{
    return task_of(f, 2).state != JOBS_NO_STATE;
}

/* Runs the thread of a new leader, which hears of a commit to the table, until `is_done`. */
static void maintain(struct fixture *f, const char *table, bool (*is_done)(struct fixture *f))
{
    static const struct str level = {"db", 2};
    const struct catalog_commit commit = {
        .warehouse = STR("lake"),
        .ident = {.levels = &level, .level_count = 1, .name = str_from(table)}};
    struct maintenance *maintenance;
    assert_true(is_ok(
        maintenance_open(env_linux(), f->node, &f->options, &f->log, &f->diag, &maintenance)));
    maintenance_note(maintenance, &commit);
    bool done = worker_until(f, is_done);
    maintenance_close(maintenance);
    assert_true(done);
}

/* A table with 120 small files, and its first task. */
static void make_compaction(struct fixture *f)
{
    (void)worker_table(f, "");
    (void)worker_run(
        f, CATALOG_TABLE_COMMIT, "db", "t",
        arena_printf(
            &f->arena,
            "{'requirements':[],'updates':[{'action':'add-snapshot','snapshot':{'snapshot-id':1,"
            "'sequence-number':1,'timestamp-ms':%llu,'manifest-list':'file://%s/m','summary':{"
            "'operation':'append','total-data-files':'120','total-files-size':'120000'}}},{"
            "'action':'set-snapshot-ref','ref-name':'main','type':'branch','snapshot-id':1}]}",
            (unsigned long long)node_log_time_ms(f->node), f->root)
            .data);
    maintain(f, "t", has_first_task);
    assert_true(str_is(task_of(f, 1).work.kind, "compact"));
}

static void a_failed_task_is_tried_again(void **state)
{
    struct fixture *f = *state;
    make_compaction(f);
    assert_true(str_is(task_of(f, 1).work.tenant, "default"));
    fail_once(f);
    assert_int_equal(task_of(f, 1).state, JOBS_DELAYED);
}

static void a_table_whose_task_was_parked_early_gets_a_new_one(void **state)
{
    struct fixture *f = *state;
    make_compaction(f);
    struct jobs_task task = task_of(f, 1);
    task.work.attempts_max = 1;
    put_task(f, &task);
    fail_once(f);
    task = task_of(f, 1);
    assert_int_equal(task.state, JOBS_PARKED);
    task.work.attempts_max = 0; /* the row of an older version */
    task.work.tenant = STR("");
    put_task(f, &task);
    maintain(f, "t", has_second_task);
    assert_false(has_first_task(f));
    assert_true(str_eq(task_of(f, 2).work.unique, task.work.unique));
    assert_int_equal(task_of(f, 2).state, JOBS_READY);
    assert_int_equal(worker_logged(f, "maintenance.reopened"), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_failed_task_is_tried_again, worker_setup,
                                        worker_teardown),
        cmocka_unit_test_setup_teardown(a_table_whose_task_was_parked_early_gets_a_new_one,
                                        worker_setup, worker_teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
