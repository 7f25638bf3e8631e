/* SPDX-License-Identifier: Apache-2.0 */
/*
 * snapshot_test.c - a snapshot of an LMDB store on a real disk: taken, found, verified, restored.
 */
#include "replica/storage/snapshot.h"

#include "replica/storage/lmdb_store.h"
#include "replica/storage/snapshot_restore.h"
#include "state/kv/keys.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

struct place {
    char dir[256];
    char store[512];
    char restored[512];
    char snapshots[512];
    struct arena arena;
    struct diag diag;
};

static void remove_tree(struct arena *arena, const char *dir)
{
    struct env *env = env_linux();
    struct str *names = NULL;
    size_t count = 0;
    assert_true(is_ok(env->ops->dir_list(env, arena, dir, NULL, &names, &count)));
    for (size_t i = 0; i < count; i++) {
        struct str path = arena_printf(arena, "%s/%s", dir, names[i].data);
        struct str *ignored = NULL;
        size_t inner = 0;
        if (is_ok(env->ops->dir_list(env, arena, path.data, NULL, &ignored, &inner)))
            remove_tree(arena, path.data);
        else
            assert_true(is_ok(env->ops->unlink(env, path.data, NULL)));
    }
    assert_true(is_ok(env->ops->dir_remove(env, dir, NULL)));
}

static int setup(void **state)
{
    struct place *p = mem_zalloc(sizeof *p);
    assert_non_null(p);
    const char *base = getenv("TMPDIR");
    (void)snprintf(p->dir, sizeof p->dir, "%s/tarn-snapshot-XXXXXX", base == NULL ? "/tmp" : base);
    assert_non_null(mkdtemp(p->dir));
    (void)snprintf(p->store, sizeof p->store, "%s/store", p->dir);
    (void)snprintf(p->restored, sizeof p->restored, "%s/restored", p->dir);
    (void)snprintf(p->snapshots, sizeof p->snapshots, "%s/snapshots", p->dir);
    arena_init(&p->arena, allocator_heap(), 64 << 20);
    *state = p;
    return 0;
}

static int teardown(void **state)
{
    struct place *p = *state;
    remove_tree(&p->arena, p->dir);
    arena_deinit(&p->arena);
    mem_free(p);
    return 0;
}

static status copy_store(void *context, const char *folder, struct diag *diag,
                         struct kv_meta *out_meta)
{
    char path[512];
    (void)snprintf(path, sizeof path, "%s/data.mdb", folder);
    return lmdb_store_copy(context, path, diag, out_meta);
}

static void a_store_comes_back_from_its_snapshot(void **state)
{
    struct place *p = *state;
    struct env *env = env_linux();
    static const uint8_t cluster[SNAPSHOT_CLUSTER_ID_SIZE] = {9};
    struct lmdb_store_options options = {
        .boot_id = STR("boot"), .create = true, .map_size_bytes = 1 << 24};
    struct kv_store *store = NULL;
    struct snapshot taken;
    struct snapshot found;
    assert_true(
        is_ok(lmdb_store_open(env, p->store, &options, allocator_heap(), &p->diag, &store)));
    assert_true(is_ok(snapshot_start(env, p->snapshots, &p->diag)));
    for (uint64_t index = 1; index <= 3; index++) {
        const struct kv_entry entry = {index, 2, {"", 0}};
        assert_true(is_ok(kv_store_apply(store, &entry, 1, &p->diag)));
        assert_true(is_ok(snapshot_take(env, &p->arena, p->snapshots, cluster, STR("members"),
                                        copy_store, store, &p->diag, &taken)));
        /* Once more at the same index: the one that is there. */
        assert_true(is_ok(snapshot_take(env, &p->arena, p->snapshots, cluster, STR("other"),
                                        copy_store, store, &p->diag, &taken)));
        assert_true(str_is(taken.extra, "members"));
    }
    kv_store_close(store);
    struct snapshot_ref *refs = NULL;
    size_t count = 0;
    /* What is later than the given one is not for this call. */
    assert_true(is_ok(snapshot_keep(env, p->snapshots, 2, 2, NULL, &p->diag)));
    assert_true(is_ok(snapshot_list(env, &p->arena, p->snapshots, &p->diag, &refs, &count)));
    assert_int_equal(count, 3);
    assert_true(is_ok(snapshot_keep(env, p->snapshots, 2, 1, NULL, &p->diag)));
    assert_true(is_ok(snapshot_list(env, &p->arena, p->snapshots, &p->diag, &refs, &count)));
    assert_int_equal(count, 2);
    assert_true(refs[0].index == 3 && refs[1].index == 2 && refs[0].term == 2);
    assert_true(is_ok(snapshot_newest(env, &p->arena, p->snapshots, &p->diag, &found)));
    assert_true(is_ok(snapshot_verify(env, p->snapshots, &found, &p->diag)));
    assert_memory_equal(found.cluster_id, cluster, sizeof cluster);
    struct str path = snapshot_path(&p->arena, p->snapshots, &found, 0);
    assert_true(is_ok(lmdb_store_restore(env, path.data, p->restored, &options, allocator_heap(),
                                         &p->diag, &store)));
    struct kv_snapshot *view = NULL;
    assert_true(is_ok(kv_store_snapshot(store, &p->diag, &view)));
    assert_int_equal(view->meta.applied_index, 3);
    assert_int_equal(view->meta.applied_term, 2);
    view->close(view);
    kv_store_close(store);
}

/* --- a new cluster from a snapshot --- */

static const char *const facts[] = {"members", "other"};

/* Each fact of the cluster with its own name as its value. */
static void write_facts(struct place *p, struct kv_store *store)
{
    struct kv_batch *batch = NULL;
    struct buf payload;
    assert_true(is_ok(kv_batch_create(&p->arena, NULL, &p->diag, &batch)));
    for (size_t i = 0; i < COUNTOF(facts); i++) {
        struct key key = key_cluster(str_from(facts[i]));
        assert_true(is_ok(kv_put(batch, key_str(&key), str_from(facts[i]), &p->diag)));
    }
    buf_init(&payload, &p->arena, 1 << 16);
    kv_payload_encode(batch, (hlc_stamp){1}, NULL, &payload);
    const struct kv_entry entry = {1, 2, buf_view(&payload)};
    assert_true(is_ok(kv_store_apply(store, &entry, 1, &p->diag)));
}

static bool has_fact(struct place *p, struct kv_store *store, const char *name)
{
    struct kv_snapshot *view = NULL;
    struct key key = key_cluster(str_from(name));
    struct str value;
    bool found = false;
    assert_true(is_ok(kv_store_snapshot(store, &p->diag, &view)));
    assert_true(is_ok(kv_get(&view->reader, key_str(&key), &p->diag, &value, &found)));
    kv_snapshot_close(view);
    return found;
}

/* Its first node is none of the old ones, and must not take them for its group. */
static void a_restored_cluster_has_no_old_members(void **state)
{
    struct place *p = *state;
    struct env *env = env_linux();
    static const uint8_t cluster[SNAPSHOT_CLUSTER_ID_SIZE] = {9};
    struct lmdb_store_options options = {.create = true, .map_size_bytes = 1 << 24};
    struct kv_store *store = NULL;
    struct snapshot taken;
    struct snapshot_restored restored;
    assert_true(is_ok(env->ops->boot_id(env, &p->arena, &p->diag, &options.boot_id)));
    assert_true(
        is_ok(lmdb_store_open(env, p->store, &options, allocator_heap(), &p->diag, &store)));
    write_facts(p, store);
    assert_true(has_fact(p, store, "members"));
    assert_true(is_ok(snapshot_start(env, p->snapshots, &p->diag)));
    assert_true(is_ok(snapshot_take(env, &p->arena, p->snapshots, cluster, STR(""), copy_store,
                                    store, &p->diag, &taken)));
    kv_store_close(store);
    assert_true(is_ok(env->ops->mkdir(env, p->restored, &p->diag)));
    assert_true(is_ok(snapshot_restore(env, p->snapshots, taken.name, p->restored, cluster, 7,
                                       &p->diag, &restored)));
    assert_int_equal(restored.forgotten, 0);
    struct str path = arena_printf(&p->arena, "%s/state", p->restored);
    assert_true(
        is_ok(lmdb_store_open(env, path.data, &options, allocator_heap(), &p->diag, &store)));
    assert_true(has_fact(p, store, "other"));
    assert_false(has_fact(p, store, "members"));
    kv_store_close(store);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_store_comes_back_from_its_snapshot, setup, teardown),
        cmocka_unit_test_setup_teardown(a_restored_cluster_has_no_old_members, setup, teardown),
    };
    return cmocka_run_group_tests_name("snapshot", tests, NULL, NULL);
}
