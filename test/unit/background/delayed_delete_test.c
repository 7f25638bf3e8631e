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
    return !worker_exists(f, "now1") && !worker_exists(f, "folder/now2");
}

static void test_files_go_in_time(void **state)
{
    struct fixture *f = *state;
    const uint64_t hour_ns = UINT64_C(3600000000000);
    struct delayed_delete *delayed = NULL;
    struct object_store *store = NULL;
    struct str root = arena_printf(&f->arena, "file://%s", f->root);
    assert_true(is_ok(object_store_open(root, NULL, &f->diag, &store)));
    assert_true(is_ok(delayed_delete_open(env_linux(), &f->log, &f->diag, &delayed)));
    delayed_delete_add(delayed, store, str_from(worker_file(f, "now1", STR("x"))), 0);
    delayed_delete_add(delayed, store, str_from(worker_file(f, "later", STR("x"))), hour_ns);
    delayed_delete_add(delayed, store, str_from(worker_file(f, "folder/now2", STR("x"))), 0);
    assert_true(worker_until(f, are_gone));
    delayed_delete_close(delayed);
    assert_true(worker_exists(f, "later"));
    assert_int_equal(worker_logged(f, "sweep.failed"), 0);
    object_store_close(store);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_files_go_in_time, worker_setup, worker_teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
