/* SPDX-License-Identifier: Apache-2.0 */
/* process_metrics_test.c - limits of memory, from files as Linux's control groups have them. */
#include "io/net/process_metrics.h"

#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include <cmocka.h>

static int make_root(void **state)
{
    *state = strdup("/tmp/tarn-cgroup-XXXXXX");
    return mkdtemp(*state) == NULL;
}

static int remove_one(const char *path, const struct stat *info, int kind, struct FTW *at)
{
    (void)info, (void)kind, (void)at;
    return remove(path);
}

static int remove_root(void **state)
{
    int result = nftw(*state, remove_one, 8, FTW_DEPTH | FTW_PHYS);
    free(*state);
    return result;
}

static void put(const char *root, const char *name, const char *text)
{
    char path[256];
    (void)snprintf(path, sizeof(path), "%s/%s", root, name);
    for (char *at = path + strlen(root) + 1; (at = strchr(at, '/')) != NULL; *at++ = '/') {
        *at = '\0';
        (void)mkdir(path, 0700);
    }
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0 && fclose(file) == 0);
}

static void assert_room(const char *root, uint64_t limit, uint64_t used)
{
    struct process_memory memory;
    assert_true(process_cgroup_memory(root, &memory));
    assert_int_equal(memory.limit_bytes, limit);
    assert_int_equal(memory.used_bytes, used);
}

static void the_group_with_the_least_room_counts(void **state)
{
    struct process_memory memory;
    assert_false(process_cgroup_memory(*state, &memory));
    put(*state, "proc/self/cgroup", "0::/pod/tarn\n");
    put(*state, "sys/fs/cgroup/pod/tarn/memory.max", "max\n");
    put(*state, "sys/fs/cgroup/pod/tarn/memory.current", "700\n");
    put(*state, "sys/fs/cgroup/pod/tarn/memory.stat",
        "anon 400\nfile 300\ninactive_file 200\nactive_file 50\n");
    assert_false(process_cgroup_memory(*state, &memory));
    put(*state, "sys/fs/cgroup/pod/tarn/memory.max", "1000\n");
    assert_room(*state, 1000, 450);
    put(*state, "sys/fs/cgroup/pod/memory.max", "5000\n");
    put(*state, "sys/fs/cgroup/pod/memory.current", "1000\n");
    assert_room(*state, 1000, 450);
    put(*state, "sys/fs/cgroup/pod/memory.current", "4900\n");
    assert_room(*state, 5000, 4900);
}

static void a_container_of_version_1_has_its_group_on_top(void **state)
{
    struct process_memory memory;
    put(*state, "proc/self/cgroup", "5:cpu,cpuacct:/a\n4:blkio,memory:/docker/1f\n0::/b\n");
    put(*state, "sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
    assert_false(process_cgroup_memory(*state, &memory));
    put(*state, "sys/fs/cgroup/memory/memory.limit_in_bytes", "4096\n");
    put(*state, "sys/fs/cgroup/memory/memory.usage_in_bytes", "4000\n");
    put(*state, "sys/fs/cgroup/memory/memory.stat",
        "inactive_file 1\ntotal_inactive_file 1000\ntotal_active_file 500\n");
    assert_room(*state, 4096, 2500);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_group_with_the_least_room_counts, make_root,
                                        remove_root),
        cmocka_unit_test_setup_teardown(a_container_of_version_1_has_its_group_on_top, make_root,
                                        remove_root),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
