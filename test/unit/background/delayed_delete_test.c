/* SPDX-License-Identifier: Apache-2.0 */
/*
 * delayed_delete_test.c - files are deleted when their time has come, and no others.
 */
#include "server/background/removal/delayed_delete.h"

#include "services_support.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

static bool are_gone(struct fixture *f)
{
    return !worker_exists(f, "t/now1") && !worker_exists(f, "t/folder/now2");
}

static void test_files_go_in_time(void **state)
{
    struct fixture *f = *state;
    const uint64_t hour_ns = UINT64_C(3600000000000);
    struct delayed_delete *delayed = NULL;
    struct str body = arena_printf(
        &f->arena, "{'name':'t','location':'file://%s/t','schema':{'type':'struct','fields':[]}}",
        f->root);
    (void)worker_run(f, CATALOG_NAMESPACE_CREATE, "", "", "{'namespace':['db']}");
    struct catalog_response table = worker_run(f, CATALOG_TABLE_CREATE, "db", "", body.data);
    const struct {
        const char *path;
        uint64_t delay_ns;
    } files[] = {{"foreign", 0}, {"t/now1", 0}, {"t/later", hour_ns}, {"t/folder/now2", 0}};
    assert_true(is_ok(delayed_delete_open(env_linux(), f->gate, &f->log, &f->diag, &delayed)));
    for (size_t i = 0; i < COUNTOF(files); i++)
        delayed_delete_add(delayed, table.warehouse, table.object_id,
                           str_from(worker_file(f, files[i].path, STR("x"))), files[i].delay_ns);
    assert_true(worker_until(f, are_gone));
    delayed_delete_close(delayed);
    assert_true(worker_exists(f, "t/later"));
    assert_true(worker_exists(f, "foreign"));
    assert_int_equal(worker_logged(f, "sweep.failed"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_files_go_in_time, worker_setup, worker_teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
