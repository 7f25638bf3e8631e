/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fence_test.c - which fences name the holder of a lock.
 */
#include "state/etcd/fence.h"

#include "keyspace_fixture.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static int setup(void **state)
{
    static struct keyspace_fixture fixture; /* one at a time */
    fixture_open(&fixture);
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    fixture_close(*state);
    return 0;
}

static void run(struct keyspace_fixture *fixture, struct keyspace_request request)
{
    struct keyspace_response response;
    assert_true(is_ok(fixture_run(fixture, &request, &response)));
}

static int32_t checked(struct keyspace_fixture *fixture, const char *text)
{
    struct keyspace_fence fence;
    struct kv_snapshot *snapshot = NULL;
    assert_true(is_ok(keyspace_fence_parse(str_from(text), NULL, &fence)));
    assert_true(is_ok(kv_store_snapshot(fixture->store, NULL, &snapshot)));
    struct keyspace_context context = {.view = &snapshot->reader, .arena = &fixture->arena};
    status result = keyspace_fence_check(&context, &fence);
    kv_snapshot_close(snapshot);
    return result.code;
}
#define HOLDS(text) assert_int_equal(checked(*state, text), STATUS_OK)
#define REFUSED(text) assert_int_equal(checked(*state, text), STATUS_LOCK_NOT_HELD)

static void texts(void **state)
{
    static const char *const bad[] = {"",
                                      "l",
                                      ":1",
                                      "l:",
                                      "l:0",
                                      "l:-1",
                                      "l:1x",
                                      "l@1",
                                      "/1f@1",
                                      "l m:1",
                                      "l\t:1",
                                      "\xc3:1",
                                      "l/123456789012345678@1",
                                      "l:9223372036854775808"};
    struct keyspace_fixture *fixture = *state;
    struct keyspace_fence fence;
    for (size_t i = 0; i < COUNTOF(bad); i++)
        assert_int_equal(keyspace_fence_parse(str_from(bad[i]), NULL, &fence).code, STATUS_INVALID);
    assert_true(is_ok(keyspace_fence_parse(STR("/a@b:c:7"), NULL, &fence)));
    assert_true(str_is(fence.lock, "/a@b:c") && fence.key.size == 0 && fence.revision == 7);
    assert_true(is_ok(keyspace_fence_parse(STR("/a:b/1f@7"), NULL, &fence)));
    assert_true(str_is(fence.lock, "/a:b") && str_is(fence.key, "/a:b/1f"));
    for (int size = KEYSPACE_LOCK_NAME_MAX; size <= KEYSPACE_LOCK_NAME_MAX + 1; size++) {
        struct str text = arena_printf(&fixture->arena, "%0*d:1", size, 0);
        assert_true(is_ok(keyspace_fence_parse(text, NULL, &fence)) ==
                    (size == KEYSPACE_LOCK_NAME_MAX));
    }
}

static void the_oldest_contender_holds(void **state)
{
    REFUSED("l:2");
    run(*state, put_of("l", "")); /* 2 to 4 are no contenders */
    run(*state, put_of("l.", ""));
    run(*state, put_of("l0", ""));
    run(*state, put_of("l/b", "")); /* 5 */
    run(*state, put_of("l/a", ""));
    run(*state, put_of("l/b", "proclaimed"));
    HOLDS("l:5");
    REFUSED("l:2");
    REFUSED("l:4");
    REFUSED("l:6");
    REFUSED("l:7");
    run(*state, delete_of("l/b", NULL));
    REFUSED("l:5");
    HOLDS("l:6");
}

static void a_key_and_a_later_revision(void **state)
{
    run(*state, put_of("l/b", "")); /* 2 */
    run(*state, put_of("l/a", ""));
    HOLDS("l/b@2");
    HOLDS("l/b@3");
    REFUSED("l/b@1");
    REFUSED("l/a@3");
    REFUSED("l/c@3");
    run(*state, delete_of("l/b", NULL));
    REFUSED("l/b@3");
    HOLDS("l/a@4");
    run(*state, delete_of("l/a", NULL));
    run(*state, put_of("l/b", "")); /* 6: the same lease takes the lock again */
    REFUSED("l/b@3");
    HOLDS("l/b@6");
}

static void a_long_key_is_a_contender(void **state)
{
    struct keyspace_fixture *fixture = *state;
    const char *contender = arena_printf(&fixture->arena, "l/%0600d", 0).data;
    run(fixture, put_of(arena_printf(&fixture->arena, "l%0600d", 0).data, ""));
    run(fixture, put_of(contender, "")); /* 3 */
    run(fixture, put_of("l/a", ""));
    HOLDS("l:3");
    REFUSED("l/a@4");
    run(fixture, delete_of(contender, NULL));
    HOLDS("l/a@4");
}

static void contenders_have_a_limit(void **state)
{
    enum { AT_ONCE = 100 };
    struct keyspace_fixture *fixture = *state;
    struct keyspace_request puts[AT_ONCE];
    for (int made = 0; made < KEYSPACE_FENCE_CONTENDERS_MAX;) {
        for (int i = 0; i < AT_ONCE; i++)
            puts[i] = put_of(arena_printf(&fixture->arena, "l/%05d", made++).data, "");
        run(fixture,
            (struct keyspace_request){.kind = KEYSPACE_TXN, .txn.success = {puts, AT_ONCE}});
    }
    HOLDS("l:2");
    run(fixture, put_of("l/z", ""));
    assert_int_equal(checked(fixture, "l:2"), STATUS_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(texts, setup, teardown),
        cmocka_unit_test_setup_teardown(the_oldest_contender_holds, setup, teardown),
        cmocka_unit_test_setup_teardown(a_key_and_a_later_revision, setup, teardown),
        cmocka_unit_test_setup_teardown(a_long_key_is_a_contender, setup, teardown),
        cmocka_unit_test_setup_teardown(contenders_have_a_limit, setup, teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
