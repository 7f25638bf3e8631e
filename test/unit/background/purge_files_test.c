/* SPDX-License-Identifier: Apache-2.0 */
/*
 * purge_files_test.c - what a dropped table leaves: everything its manifests name goes, nothing
 * else does, and a purge that fails anywhere can be run again.
 *
 * The table: two snapshots with the lists l1 {m1} and l2 {m1, m2}, m1 {d1, d2}, m2 {d2, d3}, a
 * statistics file s1, and its metadata files. A neighbour lies between them that nobody names.
 */
#include "server/background/removal/purge_files.h"

#include "io/removal/name_set.h"
#include "lake_support.h"
#include "server/background/publish/publisher.h"
#include "server/background/removal/drop_queue.h"
#include "services_support.h"
#include "state/kv/keys.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#define LIST_SCHEMA                                                                                \
    "{\"type\":\"record\",\"name\":\"manifest_file\",\"fields\":["                                 \
    "{\"name\":\"manifest_path\",\"type\":\"string\",\"field-id\":500},"                           \
    "{\"name\":\"manifest_length\",\"type\":\"long\",\"field-id\":501}]}"
#define ENTRY_SCHEMA                                                                               \
    "{\"type\":\"record\",\"name\":\"manifest_entry\",\"fields\":["                                \
    "{\"name\":\"status\",\"type\":\"int\",\"field-id\":0},"                                       \
    "{\"name\":\"data_file\",\"field-id\":2,\"type\":{\"type\":\"record\",\"name\":\"r2\","        \
    "\"fields\":[{\"name\":\"file_path\",\"type\":\"string\",\"field-id\":100}]}}]}"
#define DATA "db/t/data/"
#define META "db/t/metadata/"

static const char *const table_files[] = {
    DATA "d1.parquet", DATA "d2.parquet", DATA "d3.parquet", META "m1.avro",
    META "m2.avro",    META "l1.avro",    META "l2.avro",    META "s1.puffin",
};

static const char *location(struct fixture *f, const char *path)
{
    if (path[0] == '/')
        return arena_printf(&f->arena, "file://%s", path).data;
    return arena_printf(&f->arena, "file://%s/%s", f->root, path).data;
}

/* Writes a list or manifest that names one or two files. */
static void write_avro(struct fixture *f, const char *path, bool is_list, const char *first,
                       const char *second)
{
    const char *names[] = {first, second};
    struct buf block;
    struct buf file;
    int64_t records = 0;
    buf_init(&block, &f->arena, 1 << 20);
    buf_init(&file, &f->arena, 1 << 20);
    for (size_t i = 0; i < COUNTOF(names) && names[i] != NULL; i++, records++) {
        if (!is_list)
            lake_long(&block, 1);
        lake_string(&block, str_from(location(f, names[i])));
        if (is_list)
            lake_long(&block, 100);
    }
    lake_file(&file, is_list ? LIST_SCHEMA : ENTRY_SCHEMA, "null", records, buf_view(&block));
    (void)worker_file(f, path, buf_view(&file));
}

static void add_snapshot(struct fixture *f, int id, const char *list)
{
    /* A snapshot may not lie in the past of its table. */
    uint64_t now_ms = env_linux()->ops->wall_ns(env_linux()) / 1000000;
    struct str body = arena_printf(
        &f->arena,
        "{'updates':[{'action':'add-snapshot','snapshot':{'snapshot-id':%d,'sequence-number':%d,"
        "'timestamp-ms':%llu,'manifest-list':'%s','summary':{'operation':'append'}}}]}",
        id, id, (unsigned long long)now_ms, location(f, list));
    (void)worker_run(f, CATALOG_TABLE_COMMIT, "db", "t", body.data);
}

static void add_statistics(struct fixture *f, int snapshot, const char *path)
{
    struct str body =
        arena_printf(&f->arena,
                     "{'updates':[{'action':'set-statistics','statistics':{'snapshot-id':%d,"
                     "'statistics-path':'%s','file-size-in-bytes':4,'file-footer-size-in-bytes':2,"
                     "'blob-metadata':[]}}]}",
                     snapshot, location(f, path));
    (void)worker_run(f, CATALOG_TABLE_COMMIT, "db", "t", body.data);
}

static bool outbox_is_empty(struct fixture *f)
{
    return worker_outbox(f) == 0;
}

static void publish(struct fixture *f)
{
    struct publisher *publisher = NULL;
    assert_true(is_ok(publisher_open(env_linux(), f->node, f->stores, f->gate, &f->options, &f->log,
                                     NULL, &f->diag, &publisher)));
    bool published = worker_until(f, outbox_is_empty);
    publisher_close(publisher); /* before a failure ends the test: its thread uses the node */
    assert_true(published);
}

/* Its first metadata file's path. */
static const char *make_table(struct fixture *f, const char *properties)
{
    struct catalog_response created = worker_table(f, properties);
    for (size_t i = 0; i < COUNTOF(table_files); i++)
        (void)worker_file(f, table_files[i], STR("data"));
    (void)worker_file(f, DATA "neighbour.parquet", STR("data"));
    write_avro(f, META "m1.avro", false, DATA "d1.parquet", DATA "d2.parquet");
    write_avro(f, META "m2.avro", false, DATA "d2.parquet", DATA "d3.parquet");
    write_avro(f, META "l1.avro", true, META "m1.avro", NULL);
    write_avro(f, META "l2.avro", true, META "m1.avro", META "m2.avro");
    add_snapshot(f, 1, META "l1.avro");
    add_snapshot(f, 2, META "l2.avro");
    add_statistics(f, 1, META "s1.puffin");
    publish(f);
    return worker_path(f, created.metadata_location);
}

/* The files that are left, as letters and digits: "d1 m2". */
static const char *files_left(struct fixture *f)
{
    struct buf out;
    buf_init(&out, &f->arena, 4096);
    for (size_t i = 0; i < COUNTOF(table_files); i++)
        if (worker_exists(f, table_files[i]))
            buf_printf(&out, "%s%.2s", out.size == 0 ? "" : " ", strrchr(table_files[i], '/') + 1);
    buf_byte(&out, '\0');
    return buf_view(&out).data;
}

static size_t count_metadata(struct fixture *f)
{
    char command[256];
    unsigned count = 0;
    (void)snprintf(command, sizeof(command),
                   "find '%s' -name '*.metadata.json' 2>/dev/null | wc -l", f->root);
    FILE *pipe = popen(command, "r");
    assert_non_null(pipe);
    assert_int_equal(fscanf(pipe, "%u", &count), 1);
    (void)pclose(pipe);
    return count;
}

static bool no_jobs(struct fixture *f)
{
    return worker_jobs(f, NULL) == 0;
}

static void clean_up_until(struct fixture *f, bool (*is_done)(struct fixture *f))
{
    struct drop_queue *queue = NULL;
    assert_true(is_ok(drop_queue_open(env_linux(), f->node, f->stores, f->gate, NULL, &f->options,
                                      &f->log, &f->diag, &queue)));
    bool done = worker_until(f, is_done);
    drop_queue_close(queue);
    assert_true(done);
}

static void clean_up(struct fixture *f)
{
    clean_up_until(f, no_jobs);
}

/* Rows of all tables. */
static size_t count_rows(struct fixture *f)
{
    struct kv_snapshot *snapshot = NULL;
    struct kv_cursor *cursor = NULL;
    struct str key;
    struct str value;
    size_t count = 0;
    bool found = true;
    assert_true(is_ok(node_read(f->node, &f->diag, &snapshot)));
    assert_true(
        is_ok(kv_scan(&snapshot->reader, &f->arena, STR("C"), STR("D"), &f->diag, &cursor)));
    while (found) {
        assert_true(is_ok(kv_next(cursor, &f->diag, &key, &value, &found)));
        count += found && key.data[KEY_IN_SIZE - 1] == KEY_TABLE;
    }
    kv_close(cursor);
    kv_snapshot_close(snapshot);
    return count;
}

/* --- the drop queue --- */

static void test_purge_removes_exactly_what_is_named(void **state)
{
    struct fixture *f = *state;
    const char *metadata = make_table(f, "");
    assert_true(worker_exists(f, metadata));
    assert_string_equal(files_left(f), "d1 d2 d3 m1 m2 l1 l2 s1");
    (void)worker_drop(f, "t", true);
    assert_true(count_rows(f) > 0);
    clean_up(f);
    assert_string_equal(files_left(f), "");
    assert_int_equal(count_metadata(f), 0);
    assert_true(worker_exists(f, DATA "neighbour.parquet"));
    assert_int_equal(count_rows(f), 0);
    assert_int_equal(worker_logged(f, "purge.skipped"), 0);
    assert_int_equal(worker_logged(f, "purge.done"), 1);
}

static void test_a_drop_without_purge_keeps_files(void **state)
{
    struct fixture *f = *state;
    const char *metadata = make_table(f, "");
    (void)worker_drop(f, "t", false);
    clean_up(f);
    assert_string_equal(files_left(f), "d1 d2 d3 m1 m2 l1 l2 s1");
    assert_true(worker_exists(f, metadata));
    assert_int_equal(count_rows(f), 0);
}

static uint64_t applied_index(struct fixture *f)
{
    struct kv_snapshot *snapshot = NULL;
    assert_true(is_ok(node_read(f->node, &f->diag, &snapshot)));
    uint64_t index = snapshot->meta.applied_index;
    kv_snapshot_close(snapshot);
    return index;
}

/* Among them is one with more rows than its share of an entry, and one whose files must go. */
static void test_dropped_tables_share_log_entries(void **state)
{
    enum { TABLES = 80, LARGE = 3, SNAPSHOTS = 130 };
    struct fixture *f = *state;
    (void)make_table(f, "");
    (void)worker_drop(f, "t", true);
    for (int i = 0; i < TABLES; i++) {
        (void)worker_run(f, CATALOG_TABLE_CREATE, "db", "",
                         "{'name':'t','schema':{'type':'struct','fields':[]}}");
        for (int id = 1; i == LARGE && id <= SNAPSHOTS; id++)
            add_snapshot(f, id, META "none.avro");
        (void)worker_drop(f, "t", false);
    }
    publish(f);
    uint64_t before = applied_index(f);
    clean_up(f);
    assert_int_equal(count_rows(f), 0);
    assert_string_equal(files_left(f), "");
    assert_in_range(applied_index(f) - before, 1, TABLES / 2);
}

static void test_gc_disabled_keeps_files(void **state)
{
    struct fixture *f = *state;
    const char *metadata = make_table(f, "'gc.enabled':'no'");
    (void)worker_drop(f, "t", true);
    clean_up(f);
    assert_string_equal(files_left(f), "d1 d2 d3 m1 m2 l1 l2 s1");
    assert_true(worker_exists(f, metadata));
    assert_int_equal(worker_logged(f, "purge.refused"), 1);
    assert_int_equal(count_rows(f), 0);
}

static void test_the_drop_queue_waits_for_the_outbox(void **state)
{
    struct fixture *f = *state;
    struct drop_queue *queue = NULL;
    (void)worker_table(f, "");
    (void)worker_drop(f, "t", true);
    assert_int_equal(worker_outbox(f), 1);
    assert_true(is_ok(drop_queue_open(env_linux(), f->node, f->stores, f->gate, NULL, &f->options,
                                      &f->log, &f->diag, &queue)));
    publish(f);
    bool done = worker_until(f, no_jobs);
    drop_queue_close(queue);
    assert_true(done);
    assert_int_equal(count_rows(f), 0);
    assert_int_equal(count_metadata(f), 0);
}

static void test_a_view_leaves_nothing(void **state)
{
    struct fixture *f = *state;
    (void)worker_run(f, CATALOG_NAMESPACE_CREATE, "", "", "{'namespace':['db']}");
    (void)worker_run(f, CATALOG_VIEW_CREATE, "db", "",
                     "{'name':'v','schema':{'type':'struct','schema-id':0,'fields':["
                     "{'id':1,'name':'id','required':true,'type':'long'}]},'properties':{},"
                     "'view-version':{'version-id':1,'timestamp-ms':1700000000000,'schema-id':0,"
                     "'summary':{},'default-namespace':['db'],'representations':["
                     "{'type':'sql','sql':'SELECT 1','dialect':'spark'}]}}");
    publish(f);
    (void)worker_run(f, CATALOG_VIEW_DROP, "db", "v", NULL);
    assert_int_equal(worker_jobs(f, NULL), 1);
    clean_up(f);
}

/* --- what cannot be read, and what is elsewhere --- */

static bool one_waits(struct fixture *f)
{
    struct catalog_drop_job job;
    return worker_jobs(f, &job) == 1 && job.progress.kept;
}

/* What is left when a purge finds `path` damaged; then it is sound again, and nothing is. */
static void purge_around(struct fixture *f, const char *path, const char *left)
{
    const char *metadata = make_table(f, "");
    struct str sound = worker_read(f, path);
    unsigned done = worker_logged(f, "purge.done");
    (void)worker_file(f, path, str_slice(sound, 0, sound.size - 1));
    (void)worker_drop(f, "t", true);
    clean_up_until(f, one_waits);
    assert_string_equal(files_left(f), left);
    assert_true(worker_exists(f, metadata));
    assert_true(worker_logged(f, "purge.skipped") > 0);
    assert_int_equal(worker_logged(f, "purge.done"), done);
    (void)worker_file(f, path, sound);
    clean_up(f);
    assert_string_equal(files_left(f), "");
    assert_int_equal(count_metadata(f), 0);
    assert_int_equal(count_rows(f), 0);
}

static void test_a_damaged_manifest_keeps_the_way_to_its_files(void **state)
{
    struct fixture *f = *state;
    purge_around(f, META "m2.avro", "d3 m1 m2 l1 l2 s1"); /* d2 is named by m1 too */
}

static void test_a_damaged_list_keeps_the_way_to_its_manifests(void **state)
{
    struct fixture *f = *state;
    purge_around(f, META "l2.avro", "d3 m1 m2 l1 l2 s1");
}

enum { BROKEN_JOBS = 80, FIRST_BROKEN = 1000, SOUND_JOB = 5000 };

/* As a drop with purge leaves it; of a view, which has no neighbours. */
static void add_job(struct fixture *f, uint32_t warehouse, uint64_t id)
{
    struct key key = key_object(warehouse, KEY_PURGE, id);
    worker_put(f, key_str(&key), STR("{\"view\":true,\"purge\":true}"));
}

static bool sound_job_is_done(struct fixture *f)
{
    struct kv_snapshot *snapshot = NULL;
    struct key key = key_object(1, KEY_PURGE, SOUND_JOB);
    struct str row;
    bool found = true;
    assert_true(is_ok(node_read(f->node, &f->diag, &snapshot)));
    assert_true(is_ok(kv_get(&snapshot->reader, key_str(&key), &f->diag, &row, &found)));
    kv_snapshot_close(snapshot);
    return !found;
}

/* More jobs than a round takes up cannot be done, and come before one that can. */
static void test_jobs_that_wait_do_not_stop_others(void **state)
{
    struct fixture *f = *state;
    struct catalog_drop_job job;
    (void)make_table(f, "");
    (void)worker_file(f, META "broken.avro", STR("broken"));
    (void)worker_drop(f, "t", true);
    assert_int_equal(worker_jobs(f, &job), 1);
    assert_int_equal(job.warehouse, 1);
    struct str row = arena_printf(&f->arena, "{\"snapshot-id\":1,\"manifest-list\":\"%s\"}",
                                  location(f, META "broken.avro"));
    for (uint64_t id = FIRST_BROKEN; id < FIRST_BROKEN + BROKEN_JOBS; id++) {
        struct key key = key_part(job.warehouse, KEY_VIEW, id, PART_SNAPSHOT);
        key_u64(&key, 0);
        worker_put(f, key_str(&key), row);
        add_job(f, job.warehouse, id);
    }
    add_job(f, job.warehouse, SOUND_JOB);
    clean_up_until(f, sound_job_is_done);
    assert_int_equal(worker_jobs(f, &job), 10); /* as many as it looks for */
}

/* What a manifest elsewhere names is never known: nothing that leads there goes, and no try is made
 * again. */
static void test_a_manifest_elsewhere_ends_the_purge(void **state)
{
    struct fixture *f = *state;
    unsigned refused = worker_logged(f, "purge.refused");
    const char *metadata = make_table(f, "");
    write_avro(f, META "l2.avro", true, META "m1.avro", "/elsewhere/m.avro");
    (void)worker_drop(f, "t", true);
    clean_up(f);
    assert_string_equal(files_left(f), "d3 m1 m2 l1 l2 s1");
    assert_true(worker_exists(f, metadata));
    assert_int_equal(worker_logged(f, "purge.refused"), refused + 1);
}

static void test_missing_files_are_no_failure(void **state)
{
    struct fixture *f = *state;
    char command[256];
    (void)make_table(f, "");
    (void)snprintf(command, sizeof(command), "cd '%s' && rm %s %s %s", f->root, META "l1.avro",
                   META "m1.avro", DATA "d3.parquet");
    assert_int_equal(system(command), 0);
    (void)worker_drop(f, "t", true);
    clean_up(f);
    assert_string_equal(files_left(f), "d1"); /* only the missing m1 knew it */
    assert_int_equal(worker_logged(f, "purge.skipped"), 0);
}

static void test_files_outside_of_the_warehouse_stay(void **state)
{
    struct fixture *f = *state;
    char outside[128];
    (void)make_table(f, "");
    (void)worker_file(f, "../outside.parquet", STR("data"));
    (void)snprintf(outside, sizeof(outside), "%s/outside.parquet", f->folder);
    write_avro(f, META "m1.avro", false, outside, NULL);
    (void)worker_drop(f, "t", true);
    clean_up(f);
    assert_true(worker_exists(f, "../outside.parquet"));
    assert_string_equal(files_left(f), "d1");
    assert_int_equal(worker_logged(f, "purge.skipped"), 1);
    assert_int_equal(count_rows(f), 0);
}

/* Nobody can say where it is: perhaps among the table's own. */
static void test_an_odd_name_keeps_the_way_to_it(void **state)
{
    struct fixture *f = *state;
    const char *metadata = make_table(f, "");
    (void)worker_file(f, "../outside.parquet", STR("data"));
    write_avro(f, META "m1.avro", false, DATA "../d1.parquet", "../outside.parquet");
    (void)worker_drop(f, "t", true);
    clean_up(f);
    assert_true(worker_exists(f, "../outside.parquet"));
    assert_true(worker_exists(f, metadata));
    assert_string_equal(files_left(f), "d1 m1 m2 l1 l2 s1");
}

/* Also that of the last pass, where the metadata file names it. */
static void test_an_odd_name_of_statistics_keeps_the_metadata(void **state)
{
    struct fixture *f = *state;
    const char *metadata = make_table(f, "");
    add_statistics(f, 2, META "../s2.puffin");
    publish(f);
    size_t count = count_metadata(f);
    (void)worker_drop(f, "t", true);
    clean_up(f);
    assert_false(worker_exists(f, metadata));
    assert_string_equal(files_left(f), "");
    assert_in_range(count_metadata(f), 1, count - 1);
}

/* A snapshot of version 1 may name manifests itself. */
static void test_manifests_without_a_list(void **state)
{
    struct fixture *f = *state;
    struct catalog_drop_job job;
    (void)make_table(f, "");
    (void)worker_drop(f, "t", true);
    assert_int_equal(worker_jobs(f, &job), 1);
    struct str row = arena_printf(&f->arena, "{\"snapshot-id\":2,\"manifests\":[\"%s\",\"%s\"]}",
                                  location(f, META "m1.avro"), location(f, META "m2.avro"));
    for (uint64_t ordinal = 0; ordinal < 2; ordinal++) {
        struct key key = key_part(job.warehouse, KEY_TABLE, job.object_id, PART_SNAPSHOT);
        key_u64(&key, ordinal);
        worker_put(f, key_str(&key), row);
    }
    clean_up(f);
    assert_string_equal(files_left(f), "l1 l2"); /* no row names the lists any more */
}

/* --- failing stores --- */

/* A store whose n-th call fails. */
struct failing_store {
    struct object_store base;
    struct object_store *inner;
    unsigned calls;
    unsigned fail_at;
    bool syncing; /* the failure came while removals were made durable */
};

static status maybe_fail(struct failing_store *store, struct diag *diag)
{
    if (++store->calls == store->fail_at)
        return FAIL(diag, IO, "the store fails");
    return OK;
}

static status failing_read(struct object_store *self, struct str location_, size_t size_max,
                           struct arena *arena, struct diag *diag, struct str *out)
{
    struct failing_store *store = CONTAINER_OF(self, struct failing_store, base);
    TRY(maybe_fail(store, diag));
    return store->inner->ops->read(store->inner, location_, size_max, arena, diag, out);
}

static status failing_remove(struct object_store *self, struct str location_, struct diag *diag)
{
    struct failing_store *store = CONTAINER_OF(self, struct failing_store, base);
    TRY(maybe_fail(store, diag));
    return store->inner->ops->remove(store->inner, location_, diag);
}

static status failing_remove_many(struct object_store *self, const struct str *locations,
                                  size_t count, struct diag *diag)
{
    for (size_t i = 0; i < count; i++)
        TRY(failing_remove(self, locations[i], diag));
    return OK;
}

static status failing_sync(struct object_store *self, const struct str *locations, size_t count,
                           struct diag *diag)
{
    struct failing_store *store = CONTAINER_OF(self, struct failing_store, base);
    store->syncing = true;
    TRY(maybe_fail(store, diag));
    store->syncing = false;
    return store->inner->ops->sync(store->inner, locations, count, diag);
}

static const struct object_store_ops failing_ops = {.read = failing_read,
                                                    .remove = failing_remove,
                                                    .remove_many = failing_remove_many,
                                                    .sync = failing_sync};

struct test_host {
    struct purge_host base;
    struct fixture *fixture;
    struct catalog_purge_progress last; /* that was kept */
    unsigned advances;
};

static status test_snapshot(struct purge_host *self, struct diag *diag, struct kv_snapshot **out)
{
    return node_read(CONTAINER_OF(self, struct test_host, base)->fixture->node, diag, out);
}

static status test_advance(struct purge_host *self, const struct catalog_drop_job *job,
                           struct diag *diag)
{
    struct test_host *host = CONTAINER_OF(self, struct test_host, base);
    (void)diag;
    host->last = job->progress;
    host->advances++;
    return OK;
}

static struct test_host test_host(struct fixture *f)
{
    return (struct test_host){.base = {.snapshot = test_snapshot, .advance = test_advance},
                              .fixture = f};
}

static status purge_with(struct fixture *f, struct failing_store *store, struct test_host *host)
{
    struct kv_snapshot *snapshot = NULL;
    struct catalog_drop_job job;
    if (store->base.ops == NULL)
        store->base.ops = &failing_ops;
    diag_reset(&f->diag);
    assert_int_equal(worker_jobs(f, &job), 1);
    assert_true(is_ok(node_read(f->node, &f->diag, &snapshot)));
    assert_true(is_ok(stores_get_by_id(f->stores, &snapshot->reader, &f->arena, job.warehouse,
                                       &f->diag, &store->inner)));
    kv_snapshot_close(snapshot);
    return purge_files(&host->base, &store->base, &job, &f->log, &f->diag);
}

static status purge_through(struct fixture *f, struct failing_store *store)
{
    struct test_host host = test_host(f);
    return purge_with(f, store, &host);
}

/* Fails at each call in turn; every time the next purge goes on from what is left. */
static void test_a_purge_may_fail_anywhere(void **state)
{
    struct fixture *f = *state;
    unsigned failures = 0;
    status result;
    (void)make_table(f, "");
    (void)worker_drop(f, "t", true);
    do {
        struct failing_store store = {.fail_at = failures + 1};
        result = purge_through(f, &store);
        if (!is_ok(result)) {
            assert_int_equal(result.code, STATUS_IO);
            assert_string_equal(diag_message(&f->diag, result.code), "the store fails");
            /* The last call makes the removal of the metadata files durable. */
            assert_true(count_metadata(f) > 0 || store.syncing);
            failures++;
        }
    } while (!is_ok(result));
    assert_true(failures >= 10);
    assert_string_equal(files_left(f), "");
    assert_int_equal(count_metadata(f), 0);
    assert_true(worker_exists(f, DATA "neighbour.parquet"));
}

static void test_a_purge_may_be_repeated(void **state)
{
    struct fixture *f = *state;
    struct failing_store store = {.fail_at = 0};
    (void)make_table(f, "");
    (void)worker_drop(f, "t", true);
    assert_true(is_ok(purge_through(f, &store)));
    unsigned calls = store.calls;
    assert_true(is_ok(purge_through(f, &store)));
    assert_true(store.calls > calls);
    assert_string_equal(files_left(f), "");
    assert_int_equal(worker_logged(f, "purge.skipped"), 0);
}

/* As a process that was stopped just then: others may write again by the time that it goes on. */
static status slow_hold(struct purge_host *self, const struct catalog_drop_job *job, bool on,
                        struct diag *diag)
{
    static const struct timespec pause = {.tv_nsec = 2000000};
    (void)self;
    (void)job;
    (void)diag;
    if (on)
        (void)clock_nanosleep(CLOCK_MONOTONIC, 0, &pause, NULL);
    return OK;
}

static void test_nothing_goes_after_a_long_pause(void **state)
{
    struct fixture *f = *state;
    struct failing_store store = {.fail_at = 0};
    struct test_host host = test_host(f);
    (void)make_table(f, "");
    (void)worker_drop(f, "t", true);
    host.base.hold = slow_hold;
    host.base.hold_ns = 1000000;
    assert_int_equal(purge_with(f, &store, &host).code, STATUS_UNAVAILABLE);
    assert_string_equal(files_left(f), "d1 d2 d3 m1 m2 l1 l2 s1");
    host.base.hold_ns = 0;
    assert_true(is_ok(purge_with(f, &store, &host)));
    assert_string_equal(files_left(f), "");
}

/* A request for each file takes as long as there are files. */
static status slow_remove_many(struct object_store *self, const struct str *locations, size_t count,
                               struct diag *diag)
{
    static const struct timespec pause = {.tv_nsec = 60000000};
    (void)clock_nanosleep(CLOCK_MONOTONIC, 0, &pause, NULL);
    return failing_remove_many(self, locations, count, diag);
}

static void test_the_time_ends_between_two_files(void **state)
{
    struct fixture *f = *state;
    struct object_store_ops ops = failing_ops;
    struct failing_store store = {.base = {&ops}};
    struct test_host host = test_host(f);
    ops.removes_singly = true;
    ops.remove_many = slow_remove_many;
    (void)make_table(f, "");
    (void)worker_drop(f, "t", true);
    host.base.hold_ns = 50000000;
    assert_int_equal(purge_with(f, &store, &host).code, STATUS_UNAVAILABLE);
    assert_non_null(strstr(files_left(f), "d2 d3 m1 m2 l1 l2 s1"));
}

/* --- what is kept of a purge, and neighbours --- */

/* A purge that goes on from what an earlier one kept reads less, and deletes the same. */
static void test_a_purge_goes_on_where_it_stopped(void **state)
{
    struct fixture *f = *state;
    struct failing_store store = {.base = {&failing_ops}};
    struct catalog_drop_job job;
    struct kv_snapshot *snapshot = NULL;
    struct test_host host = test_host(f);
    (void)make_table(f, "");
    (void)worker_drop(f, "t", true);
    assert_int_equal(worker_jobs(f, &job), 1);
    assert_true(is_ok(node_read(f->node, &f->diag, &snapshot)));
    assert_true(is_ok(stores_get_by_id(f->stores, &snapshot->reader, &f->arena, job.warehouse,
                                       &f->diag, &store.inner)));
    kv_snapshot_close(snapshot);
    /* The second step cannot sync: the first one is kept. */
    do {
        diag_reset(&f->diag);
        host = test_host(f);
        store.calls = 0;
        store.fail_at++;
        assert_true(!is_ok(purge_files(&host.base, &store.base, &job, &f->log, &f->diag)));
    } while (host.advances == 0);
    assert_int_equal(host.last.step, CATALOG_PURGE_MANIFESTS);
    assert_int_equal(host.last.removed > 0, true);
    assert_false(host.last.kept);
    assert_false(worker_exists(f, DATA "d1.parquet"));
    job.progress = host.last;
    store = (struct failing_store){.base = {&failing_ops}, .inner = store.inner};
    diag_reset(&f->diag);
    assert_true(is_ok(purge_files(&host.base, &store.base, &job, &f->log, &f->diag)));
    assert_int_equal(host.last.step, CATALOG_PURGE_ROWS);
    assert_string_equal(files_left(f), "");
    /* Done is done. */
    job.progress = host.last;
    store.calls = 0;
    assert_true(is_ok(purge_files(&host.base, &store.base, &job, &f->log, &f->diag)));
    assert_int_equal(store.calls, 0);
}

/* Another table in the same folder whose one snapshot has the list of t's first. */
static void add_neighbour(struct fixture *f, const char *list)
{
    uint64_t now_ms = env_linux()->ops->wall_ns(env_linux()) / 1000000;
    struct str body = arena_printf(
        &f->arena,
        "{'name':'u','location':'%s','schema':{'type':'struct','schema-id':0,'fields':["
        "{'id':1,'name':'id','type':'long','required':true}]}}",
        location(f, "db/t"));
    (void)worker_run(f, CATALOG_TABLE_CREATE, "db", "", body.data);
    body = arena_printf(
        &f->arena,
        "{'updates':[{'action':'add-snapshot','snapshot':{'snapshot-id':7,'sequence-number':1,"
        "'timestamp-ms':%llu,'manifest-list':'%s','summary':{'operation':'append'}}}]}",
        (unsigned long long)now_ms, location(f, list));
    (void)worker_run(f, CATALOG_TABLE_COMMIT, "db", "u", body.data);
    publish(f);
}

static void use_folder(struct fixture *f)
{
    struct str body = arena_printf(
        &f->arena, "{'updates':[{'action':'set-location','location':'%s'}]}", location(f, "db/t"));
    (void)worker_run(f, CATALOG_TABLE_COMMIT, "db", "t", body.data);
    publish(f);
}

static void test_files_of_a_neighbour_stay(void **state)
{
    struct fixture *f = *state;
    (void)make_table(f, "");
    use_folder(f);
    add_neighbour(f, META "l1.avro");
    unsigned refused_before = worker_logged(f, "purge.refused");
    (void)worker_drop(f, "t", true);
    clean_up(f);
    assert_string_equal(files_left(f), "d1 d2 m1 l1");
    assert_int_equal(worker_logged(f, "purge.refused"), refused_before);
    (void)worker_drop(f, "u", true);
    clean_up(f);
    assert_string_equal(files_left(f), "");
}

static void test_a_neighbour_that_cannot_be_read_keeps_all(void **state)
{
    struct fixture *f = *state;
    (void)make_table(f, "");
    use_folder(f);
    add_neighbour(f, META "l1.avro");
    struct str sound = worker_read(f, META "m1.avro");
    (void)worker_file(f, META "m1.avro", STR("damaged"));
    (void)worker_drop(f, "t", true);
    clean_up_until(f, one_waits);
    assert_string_equal(files_left(f), "d1 d2 d3 m1 m2 l1 l2 s1");
    (void)worker_file(f, META "m1.avro", sound);
    clean_up(f);
    assert_string_equal(files_left(f), "d1 d2 m1 l1");
}

/* --- a storage that refuses to delete --- */

static status refusing_remove_many(struct object_store *self, const struct str *locations,
                                   size_t count, struct diag *diag)
{
    (void)self;
    (void)locations;
    (void)count;
    return FAIL(diag, DENIED, "some may not be deleted");
}

/* Locked for a while, as buckets do it. */
static const char *locked;
static status refusing_remove(struct object_store *self, struct str location_, struct diag *diag)
{
    if (str_ends(location_, str_from(locked)))
        return FAIL(diag, DENIED, "%s is locked", locked);
    return failing_remove(self, location_, diag);
}

static void test_what_leads_to_a_locked_file_stays(void **state)
{
    static const struct {
        const char *locked;
        const char *left;
    } cases[] = {{"d1.parquet", "d1 m1 m2 l1 l2 s1"},
                 {"m1.avro", "m1 l1 l2 s1"},
                 {"l1.avro", "l1 s1"},
                 {"s1.puffin", "s1"}};
    struct fixture *f = *state;
    struct object_store_ops ops = failing_ops;
    struct test_host host = test_host(f);
    ops.remove = refusing_remove;
    ops.remove_many = refusing_remove_many;
    (void)make_table(f, "");
    (void)worker_drop(f, "t", true);
    for (size_t i = 0; i < COUNTOF(cases); i++) {
        struct failing_store store = {.base = {&ops}};
        locked = cases[i].locked;
        assert_int_equal(purge_with(f, &store, &host).code, STATUS_UNAVAILABLE);
        assert_true(host.last.kept);
        assert_int_equal(host.last.step, i);
        assert_string_equal(files_left(f), cases[i].left);
        assert_true(count_metadata(f) > 0);
    }
    locked = "nothing";
    struct failing_store store = {.base = {&ops}};
    assert_true(is_ok(purge_with(f, &store, &host)));
    assert_int_equal(count_metadata(f), 0);
}

/* --- the set --- */

static void test_the_set(void **state)
{
    enum { NAMES = 5000 };
    struct name_set set;
    char name[16];
    bool fresh = false;
    (void)state;
    name_set_init(&set, NAMES);
    assert_false(name_set_has(&set, STR("0")));
    for (int round = 0; round < 2; round++) {
        for (int i = 0; i < NAMES; i++) {
            (void)snprintf(name, sizeof(name), "%d", i);
            assert_true(is_ok(name_set_add(&set, str_from(name), NULL, &fresh)));
            assert_int_equal(fresh, round == 0);
            assert_true(name_set_has(&set, str_from(name)));
        }
    }
    assert_int_equal(name_set_add(&set, STR("x"), NULL, &fresh).code, STATUS_EXHAUSTED);
    assert_false(name_set_has(&set, STR("x")));
    name_set_clear(&set);
    assert_false(name_set_has(&set, STR("0")));
    assert_true(is_ok(name_set_add(&set, STR("x"), NULL, &fresh)));
    assert_true(fresh);
    name_set_deinit(&set);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, worker_setup, worker_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_purge_removes_exactly_what_is_named),
        TEST(test_a_drop_without_purge_keeps_files),
        TEST(test_dropped_tables_share_log_entries),
        TEST(test_gc_disabled_keeps_files),
        TEST(test_a_purge_goes_on_where_it_stopped),
        TEST(test_files_of_a_neighbour_stay),
        TEST(test_a_neighbour_that_cannot_be_read_keeps_all),
        TEST(test_what_leads_to_a_locked_file_stays),
        TEST(test_the_drop_queue_waits_for_the_outbox),
        TEST(test_a_view_leaves_nothing),
        TEST(test_a_damaged_manifest_keeps_the_way_to_its_files),
        TEST(test_a_damaged_list_keeps_the_way_to_its_manifests),
        TEST(test_a_manifest_elsewhere_ends_the_purge),
        TEST(test_jobs_that_wait_do_not_stop_others),
        TEST(test_missing_files_are_no_failure),
        TEST(test_files_outside_of_the_warehouse_stay),
        TEST(test_an_odd_name_keeps_the_way_to_it),
        TEST(test_an_odd_name_of_statistics_keeps_the_metadata),
        TEST(test_manifests_without_a_list),
        TEST(test_a_purge_may_fail_anywhere),
        TEST(test_a_purge_may_be_repeated),
        TEST(test_nothing_goes_after_a_long_pause),
        TEST(test_the_time_ends_between_two_files),
        cmocka_unit_test(test_the_set),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
