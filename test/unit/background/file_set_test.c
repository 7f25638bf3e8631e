/* SPDX-License-Identifier: Apache-2.0 */
/*
 * file_set_test.c - the meter counts each file once, for the strongest reason to keep it.
 *
 * The table has three snapshots, with the files {a, b}, {b, c} and {c, d}, which have the same
 * size.
 */
#include "io/offload/meter/file_set.h"

#include "memory_store.h"
#include "table/delta/to_iceberg/follow.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { SNAPSHOTS = 3 };

struct lake {
    struct object_store store;
    struct memory_store files;
    struct catalog_held snapshots[SNAPSHOTS];
    struct file_set set;
    uint64_t file_bytes;
};

#define FILE_ACTION(kind, name) "{\"" kind "\":{\"path\":\"" name ".parquet\",\"size\":1}}\n"
static const char *const commits[SNAPSHOTS] = {
    "{\"protocol\":{\"minReaderVersion\":1,\"minWriterVersion\":2}}\n"
    "{\"metaData\":{\"schemaString\":\"{\\\"type\\\":\\\"struct\\\",\\\"fields\\\":["
    "{\\\"name\\\":\\\"id\\\",\\\"type\\\":\\\"long\\\"}]}\"}}\n" FILE_ACTION("add", "a")
        FILE_ACTION("add", "b"),
    FILE_ACTION("remove", "a") FILE_ACTION("add", "c"),
    FILE_ACTION("remove", "b") FILE_ACTION("add", "d")};

static status read_file(struct object_store *store, struct str location, size_t size_max,
                        struct arena *arena, struct diag *diag, struct str *out)
{
    struct lake_reader *reader = &CONTAINER_OF(store, struct lake, store)->files.base.reader;
    return reader->read(reader, location, size_max, arena, diag, out);
}

/* An import is the shortest way to real manifests. */
static status make_table(struct lake *lake)
{
    struct arena *arena = &lake->files.arena;
    struct diag diag = {.count = 0};
    const struct json *metadata;
    struct str location;
    for (int i = 0; i < SNAPSHOTS; i++)
        TRY(foreign_put(&lake->files.base, delta_log_file(STR(MEMORY_TABLE), i, ".json", arena),
                        str_from(commits[i]), &diag));
    TRY(delta_format.import(&lake->files.base, NULL, arena, &diag, &location));
    TRY(json_parse_document(arena, memory_store_get(&lake->files, location), &diag, &metadata));
    for (size_t i = 0; i < SNAPSHOTS; i++)
        lake->snapshots[i].list =
            json_text(json_at(json_get(metadata, "snapshots"), i), "manifest-list");
    return OK;
}

static int set_up(void **state)
{
    static const struct object_store_ops ops = {.read = read_file};
    struct lake *lake = *state = mem_zalloc(sizeof(*lake));
    memory_store_init(&lake->files, 1);
    lake->store.ops = &ops;
    lake->file_bytes = lake->files.data_file.size;
    return !is_ok(make_table(lake));
}

static int tear_down(void **state)
{
    memory_store_deinit(&((struct lake *)*state)->files);
    mem_free(*state);
    return 0;
}

static status go_on(struct offload_work *work, uint64_t weight, struct diag *diag)
{
    (void)work;
    (void)weight;
    (void)diag;
    return OK;
}

/* The newest snapshot is live. The other two have this rank, and the owners 0 and 1. */
static const struct tally *measure(struct lake *lake, uint8_t rank)
{
    const struct catalog_warehouse warehouse = {.name = STR("w"), .location = STR("file:///lake")};
    static const struct offload_host host = {go_on};
    struct diag diag = {.count = 0};
    struct offload_work work = {&host, .folder = lake->files.base.location, .diag = &diag};
    struct table_group group = {
        &work, &warehouse, &lake->files.arena, &diag, .store = &lake->store, .is_alone = true};
    struct source sources[SNAPSHOTS];
    buf_init(&group.folders, group.arena, SIZE_MAX);
    buf_append(&group.folders, &lake->files.base.location, sizeof(struct str));
    for (uint8_t i = 0; i < SNAPSHOTS; i++) {
        const struct file_reason reason = {i == SNAPSHOTS - 1 ? RANK_LIVE : rank, i};
        sources[i] = (struct source){&lake->snapshots[i], {reason, reason}};
    }
    lake->set = (struct file_set){&group, sources, SNAPSHOTS};
    assert_true(is_ok(file_set_run(&lake->set)));
    return &lake->set.tallies[AFTER];
}

static void a_live_file_is_not_history_too(void **state)
{
    struct lake *lake = *state;
    const struct tally *tally = measure(lake, RANK_HISTORY);
    assert_int_equal(usage_of_holder(&tally->bytes, HOLDER_LIVE), 2 * lake->file_bytes);
    assert_int_equal(usage_of_holder(&tally->bytes, HOLDER_HISTORY), 2 * lake->file_bytes);
    assert_false(lake->set.is_unsure);
}

static void dropping_one_tag_does_not_free_a_shared_file(void **state)
{
    struct lake *lake = *state;
    const struct tally *tally = measure(lake, RANK_REF);
    assert_int_equal(tally->refs[0], lake->file_bytes);
    assert_int_equal(tally->refs[1], 0);
    assert_int_equal(tally->refs[OWNER_MANY], lake->file_bytes);
}

static void only_an_expired_snapshot_may_lack_its_list(void **state)
{
    struct lake *lake = *state;
    assert_true(
        is_ok(lake->files.base.remove(&lake->files.base, &lake->snapshots[0].list, 1, NULL)));
    (void)measure(lake, RANK_EXPIRED);
    assert_false(lake->set.is_unsure);
    (void)measure(lake, RANK_HISTORY);
    assert_true(lake->set.is_unsure && !lake->set.lacks_list);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(a_live_file_is_not_history_too),
                                       TEST(dropping_one_tag_does_not_free_a_shared_file),
                                       TEST(only_an_expired_snapshot_may_lack_its_list)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
