/* SPDX-License-Identifier: Apache-2.0 */
/*
 * early_sync_test.c - a file that grows, and one that never comes, are synced until the end.
 */
#include "io/env/early_sync.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static void test_files_stay_whole(void **state)
{
    char path[] = "/tmp/early_sync_XXXXXX";
    const char *const paths[] = {path, "/nowhere/at/all"};
    char block[4096];
    struct early_sync early;
    int fd = mkstemp(path);
    (void)state;
    assert_true(fd >= 0);
    memset(block, 'x', sizeof block);
    early_sync_start(&early, paths, 2);
    assert_true(early.runs);
    for (int i = 0; i < 1000; i++)
        assert_int_equal(write(fd, block, sizeof block), sizeof block);
    usleep(300000); /* one round at least */
    early_sync_stop(&early);
    assert_int_equal(lseek(fd, 0, SEEK_END), 1000 * sizeof block);
    assert_int_equal(unlink(path), 0);
    close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_files_stay_whole)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
