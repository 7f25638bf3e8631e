/* SPDX-License-Identifier: Apache-2.0 */
/*
 * long_keys_test.c - what random histories do not show of long keys: leases, equal slots, size.
 */
#include "keyspace_fixture.h"
#include "state/kv/keys.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* All requests of a test go into one batch. */
struct scene {
    struct arena arena;
    struct keyspace_context context;
    struct keyspace_response response;
};

static int setup(void **state)
{
    static struct scene scene; /* one at a time */
    arena_init(&scene.arena, allocator_heap(), 1 << 28);
    scene.context = (struct keyspace_context){.arena = &scene.arena};
    assert_true(is_ok(kv_batch_create(&scene.arena, NULL, NULL, &scene.context.batch)));
    *state = &scene;
    return 0;
}

static int teardown(void **state)
{
    struct scene *scene = *state;
    arena_deinit(&scene->arena);
    return 0;
}

static bool runs(struct scene *scene, struct keyspace_request request)
{
    struct keyspace_context reader = {.view = kv_batch_reader(scene->context.batch),
                                      .arena = &scene->arena};
    assert_true(is_ok(keyspace_check(&reader, &request)));
    return is_ok(keyspace_is_write(&request)
                     ? keyspace_mutate(&scene->context, &request, &scene->response)
                     : keyspace_read(&reader, &request, &scene->response));
}

static const char *name_of(struct scene *scene, int size, int number)
{
    return arena_printf(&scene->arena, "%0*d", size, number).data;
}

static int64_t count_of(struct scene *scene, const char *key, const char *end, int64_t revision)
{
    struct keyspace_request request = get_of(key, end);
    request.range.revision = revision;
    assert_true(runs(scene, request));
    return scene->response.range.count;
}

static void a_lease_has_long_keys(void **state)
{
    struct scene *scene = *state;
    const char *names[] = {name_of(scene, 1 << 20, 1), name_of(scene, KEY_ETCD_MAX + 2, 1),
                           name_of(scene, KEY_ETCD_MAX, 1), name_of(scene, 600, 1)};
    struct keyspace_request lease = {.kind = KEYSPACE_LEASE_GRANT, .lease = {.id = 7, .ttl = 60}};
    assert_true(runs(scene, lease));
    for (size_t i = 0; i < COUNTOF(names); i++) {
        struct keyspace_request put = put_of(names[i], "v");
        put.put.lease = 7;
        assert_true(runs(scene, put));
    }
    assert_true(runs(scene, put_of(names[3], "has no lease now")));
    lease.kind = KEYSPACE_LEASE_TIME;
    lease.lease.keys = true;
    assert_true(runs(scene, lease));
    const struct keyspace_names keys = scene->response.lease.keys;
    assert_int_equal(keys.count, 3);
    for (size_t i = 0; i < keys.count; i++) /* more zeros come first */
        assert_true(str_is(keys.items[i], names[i]));
    lease.kind = KEYSPACE_LEASE_REVOKE;
    do
        assert_true(runs(scene, lease));
    while (scene->response.is_unfinished);
    assert_int_equal(count_of(scene, "0", "+", 0), 1);
    assert_int_equal(count_of(scene, "0", "+", 6), 4);
}

static void copy_row(struct scene *scene, struct key from, struct key to)
{
    struct str row;
    bool found = false;
    struct kv_batch *batch = scene->context.batch;
    assert_true(is_ok(kv_get(kv_batch_reader(batch), key_str(&from), NULL, &row, &found)) && found);
    assert_true(is_ok(kv_put(batch, key_str(&to), row, NULL)));
}

/* The rows of one key are copied to the slot of another, as if both had the same hash. */
static void a_slot_belongs_to_one_key(void **state)
{
    struct scene *scene = *state;
    const char *owner = name_of(scene, 600, 1);
    const char *other = name_of(scene, 600, 2);
    assert_true(runs(scene, put_of(owner, "1")) && runs(scene, put_of(owner, "2")));
    copy_row(scene, key_etcd_live(str_from(owner)), key_etcd_live(str_from(other)));
    copy_row(scene, key_etcd_past(str_from(owner), 2), key_etcd_past(str_from(other), 2));
    assert_int_equal(count_of(scene, other, NULL, 0), 0);
    assert_int_equal(count_of(scene, other, NULL, 2), 0);
    assert_true(runs(scene, delete_of(other, NULL)));
    assert_int_equal(scene->response.remove.deleted, 0);
    assert_false(runs(scene, put_of(other, "3")));
    assert_int_equal(scene->context.error, KEYSPACE_ERROR_KEY_COLLIDES);
}

static void a_page_of_many_keys_with_one_stem(void **state)
{
    struct scene *scene = *state;
    struct arena small;
    for (int i = 0; i < 3000; i++)
        assert_true(runs(scene, put_of(name_of(scene, 600, i), "")));
    arena_init(&small, allocator_heap(), 128 << 10);
    struct keyspace_context reader = {.view = kv_batch_reader(scene->context.batch),
                                      .arena = &small};
    struct keyspace_request request = get_of(name_of(scene, 600, 1000), name_of(scene, 600, 2990));
    request.range.limit = 5;
    assert_true(is_ok(keyspace_read(&reader, &request, &scene->response)));
    const struct keyspace_range_response *page = &scene->response.range;
    assert_true(page->count == 1990 && page->more && page->kvs.count == 5);
    for (int i = 0; i < 5; i++)
        assert_true(str_is(page->kvs.items[i].key, name_of(scene, 600, 1000 + i)));
    arena_deinit(&small);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_lease_has_long_keys, setup, teardown),
        cmocka_unit_test_setup_teardown(a_slot_belongs_to_one_key, setup, teardown),
        cmocka_unit_test_setup_teardown(a_page_of_many_keys_with_one_stem, setup, teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
