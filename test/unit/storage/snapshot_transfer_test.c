/* SPDX-License-Identifier: Apache-2.0 */
/*
 * snapshot_transfer_test.c - a snapshot of the store in memory goes from one simulated machine to
 * another: whole, resumed, damaged on its way, and with a power cut at every step.
 */
#include "replica/storage/snapshot_transfer.h"

#include "env_sim.h"
#include "replica/storage/snapshot_internal.h"
#include "replica/storage/state_driver.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { ROWS = 40, VALUE_SIZE = 70000 };
static const uint8_t cluster[SNAPSHOT_CLUSTER_ID_SIZE] = {1, 2, 3};

struct side {
    struct env_sim *sim;
    struct env *env;
};

struct pair {
    struct side from;
    struct side to;
    struct arena arena;
    struct snapshot snapshot;
    struct kv_store *store;
    struct str manifest;
    struct diag diag;
};

#define OKAY(p, call)                                                                              \
    do {                                                                                           \
        diag_reset(&(p)->diag);                                                                    \
        status okay_ = (call);                                                                     \
        if (!is_ok(okay_))                                                                         \
            print_error("line %d: %s: %s\n", __LINE__, status_name(okay_.code),                    \
                        diag_message(&(p)->diag, okay_.code));                                     \
        assert_true(is_ok(okay_));                                                                 \
    } while (0)

static struct side side_create(uint64_t seed)
{
    struct side side = {.sim = env_sim_create(seed)};
    side.env = env_sim_env(side.sim);
    assert_true(is_ok(snapshot_start(side.env, "snapshots", NULL)));
    return side;
}

static void fill_store(struct pair *p)
{
    struct kv_batch *batch = NULL;
    struct buf payload;
    char *value = arena_zalloc(&p->arena, VALUE_SIZE);
    OKAY(p, kv_batch_create(&p->arena, NULL, &p->diag, &batch));
    for (uint32_t i = 0; i < ROWS; i++) {
        struct str key = arena_printf(&p->arena, "row %u", i);
        memset(value, (int)i, VALUE_SIZE);
        OKAY(p, kv_put(batch, key, (struct str){value, VALUE_SIZE - i}, &p->diag));
    }
    OKAY(p, kv_put(batch, STR("empty"), STR(""), &p->diag));
    buf_init(&payload, &p->arena, 64 << 20);
    kv_payload_encode(batch, (hlc_stamp){77}, NULL, &payload);
    const struct kv_entry entries[] = {{.index = 1, .term = 3},
                                       {.index = 2, .term = 3, .payload = buf_view(&payload)}};
    OKAY(p, kv_store_apply(p->store, entries, 2, &p->diag));
}

static status write_files(void *context, const char *folder, struct diag *diag,
                          struct kv_meta *out_meta)
{
    struct pair *p = context;
    char path[256];
    (void)snprintf(path, sizeof path, "%s/%s", folder, state_driver_mem.file_name);
    TRY(state_driver_mem.copy(p->from.env, p->store, path, diag, out_meta));
    (void)snprintf(path, sizeof path, "%s/nothing", folder); /* a file without bytes */
    struct env_file *file = NULL;
    TRY(p->from.env->ops->file_open(p->from.env, path, ENV_OPEN_CREATE | ENV_OPEN_WRITE, diag,
                                    &file));
    p->from.env->ops->file_close(p->from.env, file);
    return OK;
}

/* All of the manifest, piece by piece. */
static struct str fetch_manifest(struct pair *p)
{
    struct snapshot_request request = {.file = SNAPSHOT_MANIFEST_FILE, .length = 7};
    struct snapshot_chunk chunk;
    struct buf buf;
    memcpy(request.name, p->snapshot.name, sizeof request.name);
    buf_init(&buf, &p->arena, SNAPSHOT_MANIFEST_MAX);
    do {
        request.offset = buf.size;
        snapshot_serve(p->from.env, &p->arena, "snapshots", &request, &chunk);
        assert_int_equal(chunk.code, STATUS_OK);
        buf_str(&buf, chunk.data);
    } while (buf.size < chunk.total_size);
    return buf_view(&buf);
}

static int setup(void **state)
{
    struct pair *p = mem_zalloc(sizeof *p);
    assert_non_null(p);
    arena_init(&p->arena, allocator_heap(), (size_t)1 << 30);
    p->from = side_create(1);
    p->to = side_create(2);
    const struct state_options options = {.create = true};
    OKAY(p, state_driver_mem.open(p->from.env, "state", &options, allocator_heap(), &p->diag,
                                  &p->store));
    fill_store(p);
    OKAY(p, snapshot_take(p->from.env, &p->arena, "snapshots", cluster, STR("members"), write_files,
                          p, &p->diag, &p->snapshot));
    p->manifest = fetch_manifest(p);
    *state = p;
    return 0;
}

static int teardown(void **state)
{
    struct pair *p = *state;
    kv_store_close(p->store);
    env_sim_destroy(p->from.sim);
    env_sim_destroy(p->to.sim);
    arena_deinit(&p->arena);
    mem_free(p);
    return 0;
}

static status begin(struct pair *p, struct snapshot_receive **out)
{
    return snapshot_receive_begin(p->to.env, "snapshots", p->snapshot.name, cluster, p->manifest,
                                  &p->diag, out);
}

/* One piece, through both wire forms. */
static status pull_one(struct pair *p, struct snapshot_receive *receive)
{
    struct arena arena;
    struct snapshot_request request;
    struct snapshot_request asked;
    struct snapshot_chunk chunk;
    struct snapshot_chunk arrived;
    struct buf wire;
    assert_true(snapshot_receive_next(receive, &request));
    request.id = 99;
    arena_init(&arena, allocator_heap(), 4 << 20);
    buf_init(&wire, &arena, 1 << 20);
    snapshot_request_encode(&request, &wire);
    OKAY(p, snapshot_request_decode(buf_view(&wire), &p->diag, &asked));
    snapshot_serve(p->from.env, &arena, "snapshots", &asked, &chunk);
    assert_int_equal(chunk.id, 99);
    buf_clear(&wire);
    snapshot_chunk_encode(&chunk, &wire);
    OKAY(p, snapshot_chunk_decode(buf_view(&wire), &p->diag, &arrived));
    status result = snapshot_receive_chunk(receive, &arrived, &p->diag);
    arena_deinit(&arena);
    return result;
}

static status pull_all(struct pair *p, struct snapshot_receive *receive)
{
    struct snapshot_request request;
    while (snapshot_receive_next(receive, &request))
        TRY(pull_one(p, receive));
    return OK;
}

static void compare_states(struct pair *p)
{
    struct snapshot there;
    struct kv_store *restored = NULL;
    const struct state_options options = {.create = false};
    OKAY(p, snapshot_open(p->to.env, &p->arena, "snapshots", p->snapshot.name, &p->diag, &there));
    OKAY(p, snapshot_verify(p->to.env, "snapshots", &there, &p->diag));
    assert_int_equal(there.file_count, 2);
    struct str path =
        arena_printf(&p->arena, "snapshots/%s/%s", there.name, state_driver_mem.file_name);
    OKAY(p, state_driver_mem.restore(p->to.env, path.data, "state", &options, allocator_heap(),
                                     &p->diag, &restored));
    struct kv_meta a = kv_store_meta(p->store);
    struct kv_meta b = kv_store_meta(restored);
    assert_memory_equal(&a, &b, sizeof a);
    assert_int_equal(b.row_count, ROWS + 1);
    kv_store_close(restored);
}

static void a_snapshot_arrives(void **state)
{
    struct pair *p = *state;
    struct snapshot_receive *receive = NULL;
    uint64_t done = 0;
    uint64_t total = 0;
    OKAY(p, begin(p, &receive));
    OKAY(p, pull_all(p, receive));
    snapshot_receive_progress(receive, &done, &total);
    assert_int_equal(done, total);
    assert_true(total > 2 * SNAPSHOT_CHUNK_SIZE);
    OKAY(p, snapshot_receive_finish(receive, &p->diag));
    compare_states(p);
    assert_int_equal(begin(p, &receive).code, STATUS_ALREADY_EXISTS);
}

static void it_goes_on_where_it_was(void **state)
{
    struct pair *p = *state;
    struct snapshot_receive *receive = NULL;
    struct snapshot_request request;
    uint64_t done = 0;
    uint64_t total = 0;
    OKAY(p, begin(p, &receive));
    for (unsigned i = 0; i < 6; i++) /* one chunk is four pieces */
        OKAY(p, pull_one(p, receive));
    snapshot_receive_abort(receive, true);
    OKAY(p, begin(p, &receive));
    assert_true(snapshot_receive_next(receive, &request));
    snapshot_receive_progress(receive, &done, &total);
    assert_int_equal(done, SNAPSHOT_CHUNK_SIZE);
    snapshot_receive_abort(receive, false);
    OKAY(p, begin(p, &receive));
    snapshot_receive_progress(receive, &done, &total);
    assert_int_equal(done, 0);
    assert_int_equal(snapshot_receive_finish(receive, &p->diag).code, STATUS_INVALID);
}

/* A chunk with another checksum is wanted again; strangers' pieces are passed over. */
static void damage_on_the_way_is_seen(void **state)
{
    struct pair *p = *state;
    struct snapshot_receive *receive = NULL;
    struct snapshot_request first;
    struct snapshot_request request;
    struct snapshot_chunk chunk;
    OKAY(p, begin(p, &receive));
    (void)snapshot_receive_next(receive, &first);
    snapshot_serve(p->from.env, &p->arena, "snapshots", &first, &chunk);
    struct snapshot_chunk other = chunk;
    other.offset += SNAPSHOT_PIECE_MAX;
    OKAY(p, snapshot_receive_chunk(receive, &other, &p->diag));
    other = chunk;
    other.name[0] = '9';
    OKAY(p, snapshot_receive_chunk(receive, &other, &p->diag));
    (void)snapshot_receive_next(receive, &request);
    assert_int_equal(request.offset, 0);
    struct str bad = arena_copy(&p->arena, chunk.data);
    memset((char *)(uintptr_t)bad.data, 'x', 3);
    other = chunk;
    other.data = bad;
    OKAY(p, snapshot_receive_chunk(receive, &other, &p->diag));
    OKAY(p, pull_one(p, receive));
    OKAY(p, pull_one(p, receive));
    assert_int_equal(pull_one(p, receive).code, STATUS_CORRUPT);
    (void)snapshot_receive_next(receive, &request);
    assert_int_equal(request.offset, 0);
    OKAY(p, pull_all(p, receive));
    OKAY(p, snapshot_receive_finish(receive, &p->diag));
    compare_states(p);
}

static void what_does_not_belong_here_is_refused(void **state)
{
    struct pair *p = *state;
    struct snapshot_receive *receive = NULL;
    static const uint8_t other[SNAPSHOT_CLUSTER_ID_SIZE] = {9};
    struct str cut = str_slice(p->manifest, 0, p->manifest.size - 1);
    struct snapshot_request request = {.length = 10};
    struct snapshot_chunk chunk;
    assert_int_equal(snapshot_receive_begin(p->to.env, "snapshots", p->snapshot.name, other,
                                            p->manifest, &p->diag, &receive)
                         .code,
                     STATUS_INVALID);
    assert_int_equal(snapshot_receive_begin(p->to.env, "snapshots", p->snapshot.name, cluster, cut,
                                            &p->diag, &receive)
                         .code,
                     STATUS_CORRUPT);
    env_sim_set_disk_size(p->to.sim, 1 << 20);
    assert_int_equal(begin(p, &receive).code, STATUS_NOSPACE);
    snapshot_serve(p->from.env, &p->arena, "snapshots", &request, &chunk);
    assert_int_equal(chunk.code, STATUS_INVALID);
    memcpy(request.name, p->snapshot.name, sizeof request.name);
    request.file = 2;
    snapshot_serve(p->from.env, &p->arena, "snapshots", &request, &chunk);
    assert_int_equal(chunk.code, STATUS_INVALID);
    request.name[0] = '1';
    request.file = 0;
    snapshot_serve(p->from.env, &p->arena, "snapshots", &request, &chunk);
    assert_int_equal(chunk.code, STATUS_NOT_FOUND);
}

/* Every byte of a message counts, and every shorter one is refused. */
static void messages_are_checked(void **state)
{
    struct pair *p = *state;
    struct snapshot_request request = {.id = 5, .file = 1, .offset = 7, .length = 100};
    struct snapshot_request again;
    struct buf wire;
    memcpy(request.name, p->snapshot.name, sizeof request.name);
    buf_init(&wire, &p->arena, 4096);
    snapshot_request_encode(&request, &wire);
    OKAY(p, snapshot_request_decode(buf_view(&wire), &p->diag, &again));
    assert_memory_equal(&request, &again, sizeof again);
    for (size_t size = 0; size < wire.size; size++)
        assert_int_equal(
            snapshot_request_decode(str_slice(buf_view(&wire), 0, size), NULL, &again).code,
            STATUS_CORRUPT);
    struct snapshot_chunk chunk = {.id = 5, .total_size = 9, .data = STR("some data")};
    struct snapshot_chunk same;
    memcpy(chunk.name, p->snapshot.name, sizeof chunk.name);
    buf_clear(&wire);
    snapshot_chunk_encode(&chunk, &wire);
    OKAY(p, snapshot_chunk_decode(buf_view(&wire), &p->diag, &same));
    assert_true(str_eq(same.data, chunk.data));
    for (size_t size = 0; size < wire.size; size++)
        assert_int_equal(
            snapshot_chunk_decode(str_slice(buf_view(&wire), 0, size), NULL, &same).code,
            STATUS_CORRUPT);
    wire.data[wire.size - 1] ^= 1;
    assert_int_equal(snapshot_chunk_decode(buf_view(&wire), NULL, &same).code, STATUS_CORRUPT);
}

/* The power is cut at the n-th change of the disk: no snapshot or a whole one; then it is done
 * again from what is left. */
static void a_power_cut_leaves_all_or_nothing(void **state)
{
    struct pair *p = *state;
    unsigned cuts = 0;
    for (uint64_t step = 1; step < 200; step++) {
        struct snapshot_receive *receive = NULL;
        struct snapshot there;
        env_sim_destroy(p->to.sim);
        p->to = side_create(step);
        env_sim_set_faults(p->to.sim, &(struct env_sim_faults){.power_off_at = step});
        status result = begin(p, &receive);
        if (is_ok(result)) {
            result = pull_all(p, receive);
            if (is_ok(result))
                result = snapshot_receive_finish(receive, &p->diag);
            else
                snapshot_receive_abort(receive, true);
        }
        env_sim_power_cut(p->to.sim, step * 7);
        env_sim_set_faults(p->to.sim, &(struct env_sim_faults){0});
        assert_true(is_ok(snapshot_start(p->to.env, "snapshots", NULL)));
        status found =
            snapshot_open(p->to.env, &p->arena, "snapshots", p->snapshot.name, NULL, &there);
        assert_true(is_ok(found) || found.code == STATUS_NOT_FOUND);
        assert_true(is_ok(found) || !is_ok(result));
        if (!is_ok(found)) {
            OKAY(p, begin(p, &receive));
            OKAY(p, pull_all(p, receive));
            OKAY(p, snapshot_receive_finish(receive, &p->diag));
        }
        compare_states(p);
        cuts++;
        if (is_ok(result))
            break;
    }
    print_message("%u power cuts\n", cuts);
    assert_true(cuts > 10);
}

/* Every bit of a dump counts; a dump is a function of the state. */
static void a_dump_is_checked(void **state)
{
    struct pair *p = *state;
    struct kv_store *store = NULL;
    const struct state_options options = {.create = true};
    struct prng prng;
    struct kv_meta meta;
    prng_init(&prng, 1);
    OKAY(p, state_driver_mem.copy(p->from.env, p->store, "again", &p->diag, &meta));
    struct str path =
        arena_printf(&p->arena, "snapshots/%s/%s", p->snapshot.name, state_driver_mem.file_name);
    uint64_t size = env_sim_file_size(p->from.sim, "again");
    assert_int_equal(size, env_sim_file_size(p->from.sim, path.data));
    assert_memory_equal(env_sim_file_data(p->from.sim, "again"),
                        env_sim_file_data(p->from.sim, path.data), size);
    assert_int_equal(state_driver_mem.copy(p->from.env, p->store, "again", &p->diag, &meta).code,
                     STATUS_ALREADY_EXISTS);
    for (unsigned i = 0; i < 300; i++) {
        uint64_t bit = i < 100 ? i : prng_below(&prng, size * 8);
        assert_true(env_sim_flip_bit(p->from.sim, "again", bit));
        assert_int_equal(
            state_driver_mem
                .restore(p->from.env, "again", "state", &options, allocator_heap(), NULL, &store)
                .code,
            STATUS_CORRUPT);
        assert_true(env_sim_flip_bit(p->from.sim, "again", bit));
    }
    OKAY(p, state_driver_mem.restore(p->from.env, "again", "state", &options, allocator_heap(),
                                     &p->diag, &store));
    kv_store_close(store);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_snapshot_arrives, setup, teardown),
        cmocka_unit_test_setup_teardown(it_goes_on_where_it_was, setup, teardown),
        cmocka_unit_test_setup_teardown(damage_on_the_way_is_seen, setup, teardown),
        cmocka_unit_test_setup_teardown(what_does_not_belong_here_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(messages_are_checked, setup, teardown),
        cmocka_unit_test_setup_teardown(a_power_cut_leaves_all_or_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(a_dump_is_checked, setup, teardown),
    };
    return cmocka_run_group_tests_name("snapshot transfer", tests, NULL, NULL);
}
