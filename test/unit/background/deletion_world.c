/* SPDX-License-Identifier: Apache-2.0 */
/*
 * deletion_world.c - see deletion_world.h.
 */
#include "deletion_world.h"

#include "lake_support.h"
#include "server/background/removal/orphan_files.h"
#include "state/catalog/administration.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define LIST_SCHEMA                                                                                \
    "{\"type\":\"record\",\"name\":\"manifest_file\",\"fields\":["                                 \
    "{\"name\":\"manifest_path\",\"type\":\"string\",\"field-id\":500},"                           \
    "{\"name\":\"manifest_length\",\"type\":\"long\",\"field-id\":501}]}"
#define ENTRY_SCHEMA                                                                               \
    "{\"type\":\"record\",\"name\":\"manifest_entry\",\"fields\":["                                \
    "{\"name\":\"status\",\"type\":\"int\",\"field-id\":0},"                                       \
    "{\"name\":\"data_file\",\"field-id\":2,\"type\":{\"type\":\"record\",\"name\":\"r2\","        \
    "\"fields\":[{\"name\":\"file_path\",\"type\":\"string\",\"field-id\":100}]}}]}"

enum { ENTRY_EXISTING = 0, ENTRY_DELETED = 2 };
static const uint64_t hour_ms = 3600000;
static const char *const places[WORLD_TABLES] = {"shared", "shared", "other"};
static const char *const ref_names[REF_COUNT] = {"main", "side", "kept"};

/* --- files --- */

/* Writers spell the names of local files in three ways. */
static const char *location_of(const struct world *world, int file, char out[160])
{
    static const char *const schemes[] = {"file://", "file:", ""};
    (void)snprintf(out, 160, "%s%s/%s", schemes[file % 3], world->folder, world->files[file].path);
    return out;
}

static int path_of(const struct world *world, int file, char out[160])
{
    return snprintf(out, 160, "%s/%s", world->folder, world->files[file].path);
}

/* With the world's time as its own. */
static void write_file(struct world *world, int file, struct str bytes)
{
    char path[160];
    struct timespec now = {.tv_sec = (time_t)(world->catalog.now_ms / 1000)};
    struct timespec times[2] = {now, now};
    (void)path_of(world, file, path);
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    ASSERT(fd >= 0 && write(fd, bytes.data, bytes.size) == (ssize_t)bytes.size);
    ASSERT(futimens(fd, times) == 0);
    close(fd);
}

/* Names of data files hold a partition value, as engines write it. */
static int new_file(struct world *world, int table, const char *kind, const char *end)
{
    int file = world->file_count++;
    ASSERT(file < WORLD_FILES);
    struct world_file *made = &world->files[file];
    made->count = 0;
    (void)snprintf(made->path, sizeof(made->path), "%s/%s%06d%s", places[table], kind, file, end);
    return file;
}

bool world_exists(const struct world *world, int file)
{
    char path[160];
    (void)path_of(world, file, path);
    return access(path, F_OK) == 0;
}

int world_write(struct world *world, int table)
{
    int file = new_file(world, table, "data/tz=America%2FLima-", ".parquet");
    write_file(world, file, STR("PAR1"));
    return file;
}

int world_put(struct world *world, int table, const char *name, const char *text)
{
    int file = new_file(world, table, "", "");
    struct world_file *made = &world->files[file];
    char path[160];
    (void)snprintf(made->path, sizeof(made->path), "%s/%s", places[table], name);
    (void)path_of(world, file, path);
    *strrchr(path, '/') = '\0';
    ASSERT(mkdir(path, 0755) == 0 || errno == EEXIST);
    write_file(world, file, str_from(text));
    return file;
}

void world_write_metadata(struct world *world, int snapshot)
{
    char list[160];
    char text[512];
    int file = new_file(world, world->snapshots[snapshot].table, "metadata/", ".metadata.json");
    int size = snprintf(text, sizeof(text),
                        "{\"table-uuid\":\"9b1ad1a8-0d5f-4d6c-8a53-2f1d7a3f0c11\","
                        "\"current-snapshot-id\":1,\"snapshots\":[{\"snapshot-id\":1,"
                        "\"manifest-list\":\"%s\"}]}",
                        location_of(world, world->snapshots[snapshot].list, list));
    write_file(world, file, (struct str){text, (size_t)size});
}

/* --- manifests --- */

static void add_entry(struct world *world, int manifest, int file, bool deleted)
{
    struct world_file *made = &world->files[manifest];
    ASSERT(made->count < WORLD_ENTRIES);
    made->entries[made->count].file = file;
    made->entries[made->count++].deleted = deleted;
}

static void write_avro(struct world *world, int file, const char *schema, struct buf *block,
                       int records)
{
    struct buf bytes;
    buf_init(&bytes, block->arena, 1 << 20);
    lake_file(&bytes, schema, "null", records, buf_view(block));
    write_file(world, file, buf_view(&bytes));
}

static void write_manifest(struct world *world, int manifest)
{
    const struct world_file *made = &world->files[manifest];
    char name[160];
    struct buf block;
    struct arena arena;
    arena_init(&arena, allocator_heap(), 4 << 20);
    buf_init(&block, &arena, 1 << 20);
    for (int i = 0; i < made->count; i++) {
        lake_long(&block, made->entries[i].deleted ? ENTRY_DELETED : ENTRY_EXISTING);
        lake_string(&block, str_from(location_of(world, made->entries[i].file, name)));
    }
    write_avro(world, manifest, ENTRY_SCHEMA, &block, made->count);
    arena_deinit(&arena);
}

static void write_list(struct world *world, struct world_snapshot *snapshot)
{
    char name[160];
    struct buf block;
    struct arena arena;
    arena_init(&arena, allocator_heap(), 4 << 20);
    buf_init(&block, &arena, 1 << 20);
    for (int i = 0; i < snapshot->count; i++) {
        lake_string(&block, str_from(location_of(world, snapshot->manifests[i], name)));
        lake_long(&block, 100);
    }
    snapshot->list = new_file(world, snapshot->table, "metadata/", ".list.avro");
    write_avro(world, snapshot->list, LIST_SCHEMA, &block, snapshot->count);
    arena_deinit(&arena);
}

/* --- snapshots --- */

static bool holds(const struct world_file *manifest, int file)
{
    for (int i = 0; i < manifest->count; i++)
        if (manifest->entries[i].file == file && !manifest->entries[i].deleted)
            return true;
    return false;
}

/* Offers the snapshot to the catalog; its number when it was taken. */
static int offer(struct world *world, const struct world_snapshot *wanted, enum world_ref ref)
{
    char name[160];
    char parent[64] = "";
    int number = world->snapshot_count;
    if (wanted->parent != WORLD_NONE)
        (void)snprintf(parent, sizeof(parent), "'parent-snapshot-id':%d,", wanted->parent + 1);
    const char *answer = fixture_runf(
        &world->catalog,
        "TABLE_COMMIT db/t%d {'updates':[{'action':'add-snapshot','snapshot':{'snapshot-id':%d,%s"
        "'sequence-number':%d,'timestamp-ms':%llu,'manifest-list':'%s','summary':{'operation':"
        "'overwrite'}}},{'action':'set-snapshot-ref','ref-name':'%s','type':'branch',"
        "'snapshot-id':%d}]}",
        wanted->table, number + 1, parent, number + 1, (unsigned long long)world->catalog.now_ms,
        location_of(world, wanted->list, name), ref_names[ref], number + 1);
    if (strncmp(answer, "409", 3) == 0) {
        world->held++;
        return WORLD_NONE;
    }
    if (strncmp(answer, "200", 3) != 0)
        fprintf(stderr, "%s\n", answer);
    ASSERT(strncmp(answer, "200", 3) == 0 && number < WORLD_SNAPSHOTS);
    world->snapshots[number] = *wanted;
    world->snapshot_count++;
    world->tables[wanted->table].refs[ref] = number;
    return number;
}

static struct world_snapshot child_of(const struct world *world, int table, enum world_ref ref)
{
    int head = world->tables[table].refs[ref];
    struct world_snapshot child = {
        .table = table, .parent = head, .statistics = WORLD_NONE, .list = WORLD_NONE};
    if (head != WORLD_NONE) {
        memcpy(child.manifests, world->snapshots[head].manifests, sizeof(child.manifests));
        child.count = world->snapshots[head].count;
    }
    return child;
}

int world_commit(struct world *world, int table, enum world_ref ref, int add, int remove)
{
    struct world_snapshot made = child_of(world, table, ref);
    for (int i = 0; remove != WORLD_NONE && i < made.count; i++) {
        const struct world_file *old = &world->files[made.manifests[i]];
        if (!holds(old, remove))
            continue;
        int manifest = new_file(world, table, "metadata/", ".avro");
        for (int k = 0; k < old->count; k++)
            if (!old->entries[k].deleted)
                add_entry(world, manifest, old->entries[k].file, old->entries[k].file == remove);
        write_manifest(world, manifest);
        made.manifests[i] = manifest;
    }
    if (add != WORLD_NONE) {
        int manifest = new_file(world, table, "metadata/", ".avro");
        add_entry(world, manifest, add, false);
        write_manifest(world, manifest);
        ASSERT(made.count < WORLD_LISTED);
        made.manifests[made.count++] = manifest;
    }
    write_list(world, &made);
    return offer(world, &made, ref);
}

int world_rewrite(struct world *world, int table)
{
    struct world_snapshot old = child_of(world, table, REF_MAIN);
    struct world_snapshot made = old;
    int manifest = new_file(world, table, "metadata/", ".avro");
    for (int i = 0; i < old.count; i++) {
        const struct world_file *from = &world->files[old.manifests[i]];
        for (int k = 0; k < from->count; k++)
            if (!from->entries[k].deleted && !holds(&world->files[manifest], from->entries[k].file))
                add_entry(world, manifest, from->entries[k].file, false);
    }
    write_manifest(world, manifest);
    made.manifests[0] = manifest;
    made.count = 1;
    write_list(world, &made);
    return offer(world, &made, REF_MAIN);
}

bool world_set_ref(struct world *world, int table, enum world_ref ref, int snapshot)
{
    const char *answer =
        snapshot == WORLD_NONE
            ? fixture_runf(&world->catalog,
                           "TABLE_COMMIT db/t%d {'updates':[{'action':'remove-snapshot-ref',"
                           "'ref-name':'%s'}]}",
                           table, ref_names[ref])
            : fixture_runf(&world->catalog,
                           "TABLE_COMMIT db/t%d {'updates':[{'action':'set-snapshot-ref',"
                           "'ref-name':'%s','type':'%s','snapshot-id':%d}]}",
                           table, ref_names[ref], ref == REF_TAG ? "tag" : "branch", snapshot + 1);
    if (strncmp(answer, "200", 3) != 0)
        return false;
    world->tables[table].refs[ref] = snapshot;
    return true;
}

void world_statistics(struct world *world, int snapshot)
{
    char name[160];
    int table = world->snapshots[snapshot].table;
    int file = new_file(world, table, "metadata/", ".puffin");
    write_file(world, file, STR("PFA1"));
    const char *answer = fixture_runf(
        &world->catalog,
        "TABLE_COMMIT db/t%d {'updates':[{'action':'set-statistics','statistics':{'snapshot-id':%d,"
        "'statistics-path':'%s','file-size-in-bytes':4,'file-footer-size-in-bytes':2,"
        "'blob-metadata':[]}}]}",
        table, snapshot + 1, location_of(world, file, name));
    if (strncmp(answer, "200", 3) == 0)
        world->snapshots[snapshot].statistics = file;
}

/* --- tables --- */

void world_create(struct world *world, int table)
{
    const char *answer = fixture_runf(&world->catalog,
                                      "TABLE_CREATE db {'name':'t%d','schema':" FIXTURE_SCHEMA
                                      ",'location':'file://%s/%s'}",
                                      table, world->folder, places[table]);
    ASSERT(strncmp(answer, "200", 3) == 0);
    world->tables[table].exists = true;
    for (int i = 0; i < REF_COUNT; i++)
        world->tables[table].refs[i] = WORLD_NONE;
}

void world_drop(struct world *world, int table, bool purge)
{
    const char *answer =
        fixture_runf(&world->catalog, "TABLE_DROP db/t%d%s", table, purge ? " purge=" : "");
    ASSERT(strncmp(answer, "204", 3) == 0);
    world->tables[table].exists = false;
    for (int i = 0; i < world->snapshot_count; i++)
        if (world->snapshots[i].table == table)
            world->snapshots[i].gone = true;
}

/* --- expiry --- */

struct expiring {
    struct world *world;
    struct catalog_ident ident;
    struct catalog_expiry_rules rules;
    struct catalog_expiry expiry;
    struct catalog_table_place place;
    struct catalog_drop_job *jobs;
    size_t job_count;
    bool done;
};

static struct expiring about(struct world *world, int table)
{
    struct str *level = ARENA_NEW(&world->catalog.arena, struct str);
    *level = STR("db");
    return (struct expiring){
        .world = world, .ident = {level, 1, arena_printf(&world->catalog.arena, "t%d", table)}};
}

static status run_find(struct catalog_context *context, void *argument)
{
    struct expiring *expiring = argument;
    struct catalog_context own = *context;
    own.arena = &expiring->world->catalog.arena;
    return catalog_expiry_find(&own, STR("tmp"), &expiring->ident, &expiring->rules, 1000,
                               &expiring->expiry);
}

static status run_expiry(struct catalog_context *context, void *argument)
{
    struct expiring *expiring = argument;
    struct catalog_context own = *context;
    struct catalog_response response = {0};
    own.arena = &expiring->world->catalog.arena;
    if (expiring->expiry.snapshot_count + expiring->expiry.ref_count == 0)
        return OK;
    return catalog_expiry_commit(&own, STR("tmp"), &expiring->ident, &expiring->expiry,
                                 24 * hour_ms, &response);
}

static void expire(struct world *world, struct expiring *expiring)
{
    const char *answer = fixture_change(&world->catalog, run_expiry, expiring);
    if (strcmp(answer, "200") != 0)
        fprintf(stderr, "%s\n", answer);
    ASSERT(strcmp(answer, "200") == 0);
    for (size_t i = 0; i < expiring->expiry.snapshot_count; i++)
        world->snapshots[expiring->expiry.snapshots[i] - 1].gone = true;
}

void world_forget(struct world *world, int snapshot)
{
    int64_t id = snapshot + 1;
    struct expiring expiring = about(world, world->snapshots[snapshot].table);
    expiring.expiry = (struct catalog_expiry){.snapshots = &id, .snapshot_count = 1};
    expire(world, &expiring);
}

void world_expire(struct world *world, int table, uint64_t keep, uint64_t hours)
{
    struct expiring expiring = about(world, table);
    expiring.rules.keep = keep;
    expiring.rules.older_than_ms = world->catalog.now_ms - hours * hour_ms;
    ASSERT(strcmp(fixture_change(&world->catalog, run_find, &expiring), "200") == 0);
    expire(world, &expiring);
    for (size_t i = 0; i < expiring.expiry.ref_count; i++)
        for (int ref = 0; ref < REF_COUNT; ref++)
            if (str_is(expiring.expiry.refs[i].name, ref_names[ref]))
                world->tables[table].refs[ref] = WORLD_NONE;
}

bool world_expire_late(struct world *world, int table, enum world_ref ref, int add)
{
    struct expiring expiring = about(world, table);
    ASSERT(strcmp(fixture_change(&world->catalog, run_find, &expiring), "200") == 0);
    (void)world_commit(world, table, ref, add, WORLD_NONE);
    return strcmp(fixture_change(&world->catalog, run_expiry, &expiring), "200") == 0;
}

/* --- deletion --- */

static status host_snapshot(struct purge_host *self, struct diag *diag, struct kv_snapshot **out)
{
    struct world *world = CONTAINER_OF(self, struct world, host);
    return kv_store_snapshot(world->catalog.store, diag, out);
}

/* The catalog's answer to a purge. */
static status outcome(const char *answer, struct diag *diag)
{
    if (strcmp(answer, "200") == 0)
        return OK;
    return strstr(answer, "must be kept") != NULL ? FAIL(diag, CANCELLED, "%s", answer)
                                                  : FAIL(diag, INTERNAL, "%s", answer);
}

static status run_advance(struct catalog_context *context, void *argument)
{
    return catalog_drop_advance(context, argument);
}

static status host_advance(struct purge_host *self, const struct catalog_drop_job *job,
                           struct diag *diag)
{
    struct world *world = CONTAINER_OF(self, struct world, host);
    struct catalog_drop_job copy = *job;
    return outcome(fixture_change(&world->catalog, run_advance, &copy), diag);
}

static bool host_go_on(struct purge_host *self)
{
    struct world *world = CONTAINER_OF(self, struct world, host);
    return world->meanwhile == NULL || world->meanwhile(world);
}

static status run_hold(struct catalog_context *context, void *argument)
{
    return catalog_hold(context, argument);
}

static status run_let_go(struct catalog_context *context, void *argument)
{
    return catalog_release_hold(context, argument);
}

/* Clients offer their commits all the same. */
static status host_hold(struct purge_host *self, const struct catalog_drop_job *job, bool on,
                        struct diag *diag)
{
    struct world *world = CONTAINER_OF(self, struct world, host);
    struct catalog_drop_job copy = *job;
    const char *answer = fixture_change(&world->catalog, on ? run_hold : run_let_go, &copy);
    if (on && world->meanwhile != NULL)
        (void)world->meanwhile(world);
    return outcome(answer, diag);
}

static status run_publish(struct catalog_context *context, void *argument)
{
    struct catalog_publish_job *jobs = NULL;
    size_t count = 0;
    (void)argument;
    TRY(catalog_outbox_list(context->view, context->arena, 1000, context->diag, &jobs, &count));
    for (size_t i = 0; i < count; i++)
        TRY(catalog_publish_done(context, &jobs[i].version));
    return OK;
}

static status make_drop_jobs(struct catalog_context *context, void *argument)
{
    struct expiring *found = argument;
    struct catalog_context own = *context;
    size_t count = 0;
    own.arena = &found->world->catalog.arena;
    TRY(catalog_dropped_make_jobs(&own, 1000, &count));
    return catalog_drop_list(own.view, own.arena, 100, own.diag, &found->jobs, &found->job_count);
}

static status run_rows(struct catalog_context *context, void *argument)
{
    struct expiring *found = argument;
    return catalog_drop_step(context, found->jobs, 1000, &found->done);
}

void world_tidy(struct world *world)
{
    struct expiring found = about(world, 0);
    ASSERT(strcmp(fixture_change(&world->catalog, run_publish, NULL), "200") == 0);
    ASSERT(strcmp(fixture_change(&world->catalog, make_drop_jobs, &found), "200") == 0);
    ASSERT(strcmp(fixture_change(&world->catalog, make_drop_jobs, &found), "200") == 0);
    for (; found.job_count > 0; found.jobs++, found.job_count--) {
        diag_reset(&world->diag);
        status purged = found.jobs->purge ? purge_files(&world->host, world->store, found.jobs,
                                                        &world->log, &world->diag)
                                          : OK;
        if (!is_ok(purged) && purged.code != STATUS_CANCELLED)
            fprintf(stderr, "%s\n", diag_message(&world->diag, purged.code));
        ASSERT(is_ok(purged) || purged.code == STATUS_CANCELLED);
        for (found.done = !is_ok(purged); !found.done;)
            ASSERT(strcmp(fixture_change(&world->catalog, run_rows, &found), "200") == 0);
    }
}

static status run_place(struct catalog_context *context, void *argument)
{
    struct expiring *found = argument;
    struct catalog_context own = *context;
    own.arena = &found->world->catalog.arena;
    return catalog_table_place(&own, STR("tmp"), &found->ident, &found->place);
}

status world_orphans(struct world *world, int table, uint64_t share_max)
{
    struct expiring found = about(world, table);
    struct orphan_report report;
    struct orphan_rules rules = {.older_than_ms = world->catalog.now_ms - 72 * hour_ms,
                                 .share_max = share_max};
    ASSERT(strcmp(fixture_change(&world->catalog, run_place, &found), "200") == 0);
    struct orphan_job job = {.host = &world->host,
                             .store = world->store,
                             .warehouse = &found.place.warehouse,
                             .folder = found.place.location,
                             .table = found.place.table};
    diag_reset(&world->diag);
    return orphan_files_remove(&job, &rules, &world->catalog.arena, &world->diag, &report);
}

/* --- looking --- */

bool world_needs(const struct world *world, int file)
{
    for (int i = 0; i < world->snapshot_count; i++) {
        const struct world_snapshot *snapshot = &world->snapshots[i];
        if (snapshot->gone)
            continue;
        if (snapshot->list == file || snapshot->statistics == file)
            return true;
        for (int k = 0; k < snapshot->count; k++)
            if (snapshot->manifests[k] == file ||
                holds(&world->files[snapshot->manifests[k]], file))
                return true;
    }
    return false;
}

int world_lost(const struct world *world)
{
    for (int i = 0; i < world->file_count; i++)
        if (!world_exists(world, i) && world_needs(world, i))
            return i;
    return WORLD_NONE;
}

int world_left(const struct world *world)
{
    for (int i = 0; i < world->file_count; i++)
        if (world_exists(world, i) && !world_needs(world, i))
            return i;
    return WORLD_NONE;
}

static bool is_live(const struct world *world, int head, int file)
{
    for (int i = 0; head != WORLD_NONE && i < world->snapshots[head].count; i++)
        if (holds(&world->files[world->snapshots[head].manifests[i]], file))
            return true;
    return false;
}

int world_pick(struct world *world, int table, enum world_ref ref, bool live)
{
    int head = world->tables[table].refs[ref];
    uint64_t begin = prng_u64(&world->catalog.prng);
    for (int i = 0; i < world->file_count; i++) {
        int file = (int)((begin + (uint64_t)i) % (uint64_t)world->file_count);
        struct str path = str_from(world->files[file].path);
        if (str_ends(path, STR(".parquet")) && str_starts(path, str_from(places[table])) &&
            is_live(world, head, file) == live && world_exists(world, file))
            return file;
    }
    return WORLD_NONE;
}

/* --- the world itself --- */

void world_wait(struct world *world, uint64_t hours)
{
    world->catalog.now_ms += hours * hour_ms;
}

static void no_log(struct log *self, const struct log_event *event)
{
    (void)self, (void)event;
}

static status run_share(struct catalog_context *context, void *argument)
{
    struct catalog_warehouse ignored;
    const struct catalog_warehouse_change wanted = {
        .name = STR("tmp"), .has_shares_locations = true, .shares_locations = true};
    (void)argument;
    return catalog_warehouse_change(context, &wanted, &ignored);
}

static void make_folders(struct world *world)
{
    static const char *const folders[] = {"shared", "shared/data", "shared/metadata",
                                          "other",  "other/data",  "other/metadata"};
    char path[160];
    (void)snprintf(world->folder, sizeof(world->folder), "%s/tarn-world-XXXXXX",
                   access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
    ASSERT(mkdtemp(world->folder) != NULL);
    for (size_t i = 0; i < COUNTOF(folders); i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", world->folder, folders[i]);
        ASSERT(mkdir(path, 0755) == 0);
    }
}

struct world *world_open(void)
{
    struct world *world = calloc(1, sizeof(*world));
    ASSERT(world != NULL);
    make_folders(world);
    world->files = calloc(WORLD_FILES, sizeof(*world->files));
    world->snapshots = calloc(WORLD_SNAPSHOTS, sizeof(*world->snapshots));
    ASSERT(world->files != NULL && world->snapshots != NULL);
    world->host = (struct purge_host){
        .snapshot = host_snapshot, .advance = host_advance, .go_on = host_go_on, .hold = host_hold};
    world->log = (struct log){.emit = no_log, .threshold = LOG_ERROR};
    fixture_open(&world->catalog);
    struct str root = arena_printf(&world->catalog.arena, "file://%s", world->folder);
    ASSERT(strcmp(fixture_warehouse(&world->catalog, "tmp", root.data, PUBLISH_ASYNC), "200") == 0);
    ASSERT(strcmp(fixture_change(&world->catalog, run_share, NULL), "200") == 0);
    world->catalog.options.default_warehouse = STR("tmp");
    ASSERT(is_ok(object_store_open(root, NULL, &world->diag, &world->store)));
    ASSERT(strncmp(fixture_run(&world->catalog, FIXTURE_NAMESPACE("db")), "200", 3) == 0);
    for (int i = 0; i < WORLD_TABLES; i++)
        world_create(world, i);
    return world;
}

void world_close(struct world *world)
{
    char command[96];
    object_store_close(world->store);
    fixture_close(&world->catalog);
    (void)snprintf(command, sizeof(command), "rm -rf '%s'", world->folder);
    ASSERT(system(command) == 0);
    free(world->files);
    free(world->snapshots);
    free(world);
}
