/* SPDX-License-Identifier: Apache-2.0 */
/*
 * offloaded_search.c - finds the sources, decides whether and where a worker reads them, and checks
 * the names that it reports.
 *
 * Skip only sources: The leader skips a manifest list only if it is a needed source, and a manifest
 *     only if one of those lists has it. It learns these manifests from the newest list of each
 *     table, on which the next commit builds. It reads any other manifest of a new list.
 * One table per worker: A worker can have any file deleted that the sources need. With `maintain`
 *     on a table it gets credentials that delete these files anyway. So with access control the
 *     sources are those of one table, and a place with several tables stays with the leader.
 * Leader as fallback: Whatever fails here, the leader does the work itself. It then meets the
 *     failure again, and reports it.
 */
#include "server/background/removal/offloaded_search.h"

#include "state/access/access.h"
#include "state/catalog/administration.h"
#include "state/catalog/ident.h"
#include "state/jobs/names.h"

enum {
    ARENA_BYTES = 256 << 20, /* the names of some 500,000 snapshots */
    NAME_ARENA_BYTES = 64 << 20,
    NAME_BYTES_KEPT = 1 << 14,
    NEWEST_MAX = 16,
    STAYS_MAX = 1 << 20,
    SAMPLES_MAX = 1000,
    ENTRY_BYTES = 100 /* of a manifest whose list does not count its files */
};

struct plan {
    struct offloaded_search *offloaded;
    struct diag diag;
    struct table_reader reader;
    size_t source_capacity;
    size_t newest[NEWEST_MAX]; /* sources */
    size_t newest_count;
    uint64_t named; /* the table with the uuid of the job; 0: none */
    bool is_one_table;
    uint64_t size;
    uint64_t files[NEWEST_MAX], manifests[NEWEST_MAX];
    struct str smallest; /* needed manifest */
    int64_t smallest_bytes;
};

static bool is_for_orphans(const struct offloaded_search *offloaded)
{
    return offloaded->folder.size > 0;
}

/* --- sources --- */

static status add_source(struct plan *plan, struct catalog_file file, bool is_needed)
{
    struct arena *arena = &plan->offloaded->arena;
    struct offload_search *search = &plan->offloaded->search;
    TRY(TEXT_COPY(arena, file.location, file.location, &plan->diag));
    if (!ARENA_GROW(arena, search->sources, search->source_count, plan->source_capacity))
        return NO_MEMORY(&plan->diag);
    search->sources[search->source_count++] = (struct offload_source){file, is_needed};
    return OK;
}

static status add_sources(struct plan *plan, struct kv_reader *view,
                          const struct catalog_drop_job *object, bool is_needed, bool is_expired)
{
    struct offloaded_search *offloaded = plan->offloaded;
    struct catalog_files *files = NULL;
    size_t before = offloaded->search.source_count;
    status result = OK;
    TRY(catalog_files_open(view, &offloaded->arena, object, CATALOG_FILES_CONTENT, &plan->diag,
                           &files));
    for (bool found = true; is_ok(result) && found;) {
        struct catalog_file file;
        result = catalog_files_next(files, &plan->diag, &file, &found);
        file.is_expired = is_expired;
        if (is_ok(result) && found)
            result = add_source(plan, file, is_needed);
    }
    catalog_files_close(files);
    if (!is_expired && offloaded->search.source_count > before && plan->newest_count < NEWEST_MAX)
        plan->newest[plan->newest_count++] = offloaded->search.source_count - 1;
    return result;
}

static status collect(struct plan *plan, struct catalog_context *context)
{
    struct offloaded_search *offloaded = plan->offloaded;
    struct catalog_drop_job *others = NULL;
    struct str own, uuid;
    size_t count = 0;
    bool is_expired = false;
    TRY(catalog_files_owner(context, offloaded->job, &own, &is_expired));
    TRY(add_sources(plan, context->view, offloaded->job, is_for_orphans(offloaded), false));
    TRY(catalog_overlapping_tables(context->view, context->arena, offloaded->job, context->diag,
                                   &others, &count));
    bool has_table = !is_expired;
    plan->named = is_for_orphans(offloaded) ? offloaded->job->object_id : 0;
    plan->is_one_table = true;
    for (size_t i = 0; i < count; i++) {
        TRY(catalog_files_owner(context, &others[i], &uuid, &is_expired));
        TRY(add_sources(plan, context->view, &others[i], true, is_expired));
        bool is_own = str_eq(uuid, own) && (is_expired || !has_table);
        plan->is_one_table &= is_own;
        if (is_own && !is_expired) {
            has_table = true;
            plan->named = others[i].object_id;
        }
    }
    return OK;
}

static status with_state(struct plan *plan,
                         status (*use)(struct plan *plan, struct catalog_context *context))
{
    struct purge_host *host = plan->offloaded->host;
    struct kv_snapshot *snapshot = NULL;
    TRY(host->snapshot(host, &plan->diag, &snapshot));
    struct catalog_context context = {.view = &snapshot->reader,
                                      .arena = &plan->offloaded->arena,
                                      .stamp = snapshot->meta.stamp,
                                      .options = host->offloaded->options,
                                      .diag = &plan->diag};
    status result = use(plan, &context);
    kv_snapshot_close(snapshot);
    return result;
}

/* --- the size --- */

static struct snapshot_walk walk_of(struct plan *plan)
{
    return (struct snapshot_walk){&plan->reader.base, allocator_heap(), &plan->diag, plan,
                                  .size_max = LAKE_NODE_FILE_BYTES_MAX};
}

/* Passes the entries of each table's newest list to the hook. */
static status walk_newest(struct plan *plan, bool only_needed, walk_hook *listed)
{
    TN_CLEANUP(snapshot_walk_deinit) struct snapshot_walk walk = walk_of(plan);
    walk.listed = listed;
    for (size_t i = 0; i < plan->newest_count; i++) {
        const struct offload_source *source = &plan->offloaded->search.sources[plan->newest[i]];
        if (source->file.kind == CATALOG_FILE_MANIFEST_LIST && (source->is_needed || !only_needed))
            TRY(snapshot_walk_add(&walk, &(struct snapshot_list){source->file.location}, i));
    }
    return snapshot_walk_flush(&walk);
}

/* A client wrote the number. */
static uint64_t bounded(int64_t number)
{
    return number < 0 ? 0 : u64_min((uint64_t)number, UINT32_MAX);
}

static status weigh_list_entry(struct snapshot_walk *walk, const struct walk_step *step)
{
    const struct manifest_file *list_entry = step->list_entry;
    struct plan *plan = walk->context;
    plan->manifests[step->source]++;
    plan->files[step->source] +=
        list_entry->added_files < 0
            ? bounded(list_entry->length_bytes) / ENTRY_BYTES
            : bounded(list_entry->added_files) + bounded(list_entry->existing_files);
    return OK;
}

/* The files of the largest table, and its manifests once for each list. */
static status weigh(struct plan *plan, uint64_t *out)
{
    uint64_t files = 0, manifests = 1;
    TRY(walk_newest(plan, false, weigh_list_entry));
    for (size_t i = 0; i < plan->newest_count; i++) {
        files = u64_max(files, plan->files[i]);
        manifests = u64_max(manifests, plan->manifests[i]);
    }
    *out = files + manifests * plan->offloaded->search.source_count;
    return OK;
}

/* --- the queue --- */

static status find_name(struct plan *plan, struct catalog_context *context, uint64_t *out_namespace)
{
    struct offloaded_search *offloaded = plan->offloaded;
    const struct jobs_task *task = offloaded->host->offloaded->task;
    struct json_limits limits = json_limits_request();
    const struct json *input = NULL;
    bool found = false;
    if (task != NULL) {
        TRY(json_parse(context->arena, task->work.input, &limits, context->diag, &input));
        TRY(catalog_ident_read(input, "table", "the task", context->arena, context->diag,
                               &offloaded->search.ident));
    }
    if (plan->named != 0)
        TRY(catalog_table_name(context, offloaded->referenced->warehouse, plan->named,
                               &offloaded->search.ident, out_namespace, &found));
    offloaded->search.table = found ? plan->named : 0;
    return OK;
}

static status choose_queue(struct plan *plan, struct catalog_context *context)
{
    struct offloaded_search *offloaded = plan->offloaded;
    const struct offloaded_search_host *host = offloaded->host->offloaded;
    struct jobs_context jobs = {.arena = context->arena, .diag = context->diag};
    uint64_t leader_max = offload_leader_files_max(host->offload);
    struct policy_queue wish = host->queue;
    uint64_t namespace_id = 0;
    bool is_on = false, has_access_control = false;
    TRY(access_switch_read(context->view, context->diag, &is_on, &has_access_control));
    /* A worker with privileges on one table must not get the files of another deleted. */
    if (has_access_control && !plan->is_one_table)
        return OK;
    TRY(find_name(plan, context, &namespace_id));
    if (wish.name.size > 0 || wish.has_above)
        wish.user = host->task->work.owner.user;
    else if (offloaded->search.table != 0)
        TRY(catalog_policy_queue_of(
            context, offloaded->job->warehouse, offloaded->search.table, namespace_id,
            is_for_orphans(offloaded) ? POLICY_ORPHAN_REMOVAL : POLICY_SNAPSHOT_EXPIRY, &wish));
    bool is_large = leader_max != 0 && plan->size > leader_max;
    bool is_wished = wish.has_above ? plan->size > wish.above : is_large;
    if (is_wished && wish.name.size > 0) {
        offloaded->search.queue = wish.name;
        return jobs_queue_store(&jobs, wish.user.size > 0 ? access_tenant_in(wish.user) : STR(""),
                                &offloaded->search.queue);
    }
    offloaded->search.queue = is_large || is_wished ? STR(OFFLOAD_QUEUE) : STR("");
    return OK;
}

/* --- what the leader leaves to the worker ("Skip only sources") --- */

/* `out` is valid until the next call. */
static bool is_valid(struct offloaded_search *offloaded, struct str location, struct str *out)
{
    arena_rewind(&offloaded->name, NAME_BYTES_KEPT);
    return is_ok(catalog_file_check(&offloaded->name, offloaded->referenced->warehouse, location,
                                    "File", NULL, out));
}

static status add_stays(struct plan *plan, struct str location)
{
    struct name_set *stays = &plan->offloaded->stays;
    bool fresh = false;
    if (stays->count == stays->count_max || !is_valid(plan->offloaded, location, &location))
        return OK;
    return name_set_add(stays, location, &plan->diag, &fresh);
}

static status pass_over_list_entry(struct snapshot_walk *walk, const struct walk_step *step)
{
    const struct manifest_file *list_entry = step->list_entry;
    struct plan *plan = walk->context;
    bool has_files = list_entry->added_files != 0 || list_entry->existing_files != 0;
    if (has_files &&
        (plan->smallest.size == 0 || list_entry->length_bytes < plan->smallest_bytes)) {
        plan->smallest = arena_copy(&plan->offloaded->arena, list_entry->path);
        plan->smallest_bytes = list_entry->length_bytes;
    }
    TRY(add_stays(plan, list_entry->path));
    return referenced_files_pass_over(plan->offloaded->referenced, list_entry->path);
}

static status add_sample(struct snapshot_walk *walk, const struct walk_step *step,
                         const struct manifest_entry *entry)
{
    walk->is_over = step->live_files == SAMPLES_MAX;
    return add_stays(walk->context, entry->path);
}

/* `stays` gets some data files, too. A program that spells their names wrongly reports them all. */
static status pass_over(struct plan *plan)
{
    struct offloaded_search *offloaded = plan->offloaded;
    ASSERT(offloaded->search.queue.size > 0); /* sources are skipped only if a worker reads them */
    for (size_t i = 0; i < offloaded->search.source_count; i++) {
        const struct offload_source *source = &offloaded->search.sources[i];
        if (!source->is_needed)
            continue;
        TRY(add_stays(plan, source->file.location));
        TRY(referenced_files_pass_over(offloaded->referenced, source->file.location));
    }
    TRY(walk_newest(plan, true, pass_over_list_entry));
    if (plan->smallest.size == 0)
        return OK;
    TN_CLEANUP(snapshot_walk_deinit) struct snapshot_walk walk = walk_of(plan);
    const struct manifest_file smallest = snapshot_unlisted(plan->smallest);
    walk.file = add_sample;
    TRY(snapshot_walk_add_manifest(&walk, &smallest, 0));
    return snapshot_walk_flush(&walk);
}

/* --- the worker's names --- */

static bool is_plausible(struct offload_search *search, struct str location)
{
    struct offloaded_search *offloaded = CONTAINER_OF(search, struct offloaded_search, search);
    struct str inside = STR("");
    location.size -= str_ends(location, STR("/")); /* the marker of a folder on S3 */
    bool is_inside = is_valid(offloaded, location, &inside);
    if (is_inside && name_set_has(&offloaded->stays, inside))
        return false;
    /* In another spelling an orphan might be the name of a needed file. */
    return !is_for_orphans(offloaded) ||
           (is_inside && str_eq(inside, location) && str_starts(inside, offloaded->folder) &&
            str_starts(str_from_pos(inside, offloaded->folder.size), STR("/")));
}

static status take(struct offload_search *search, const struct object_page *files)
{
    struct offloaded_search *offloaded = CONTAINER_OF(search, struct offloaded_search, search);
    /* Most of what is new is read here, and not while the tables are held. */
    TRY(referenced_tables_update(offloaded->referenced, offloaded->host, offloaded->job,
                                 is_for_orphans(offloaded)));
    return offloaded->visit(offloaded->context, files);
}

status offloaded_search_ask(struct offloaded_search *offloaded, enum offloaded_search_find find,
                            offloaded_search_visit *visit, void *context,
                            enum offloaded_search_outcome *out)
{
    static const char *const names[] = {"orphans", "data-files", "manifests"};
    struct offload_search *search = &offloaded->search;
    bool is_whole = false;
    ASSERT((size_t)find < COUNTOF(names) &&
           (find == OFFLOADED_ORPHANS) == is_for_orphans(offloaded));
    offloaded->visit = visit;
    offloaded->context = context;
    TRY(offload_search_ask(search, names[find], offloaded->referenced->diag, &is_whole));
    offloaded->listed = search->listed;
    *out = is_whole                 ? OFFLOADED_DONE
           : search->queue.size > 0 ? OFFLOADED_AGAIN
                                    : OFFLOADED_GIVEN_UP;
    return OK;
}

/* --- the whole --- */

static status make_plan(struct plan *plan)
{
    struct offloaded_search *offloaded = plan->offloaded;
    uint64_t leader_max = offload_leader_files_max(offloaded->search.offload);
    if (leader_max == 0 && !is_for_orphans(offloaded))
        return OK;
    TRY(with_state(plan, collect));
    TRY(weigh(plan, &plan->size));
    /* The policy of an expiry is found by the table's name, and that by a scan of all names. */
    bool may_be_large = is_for_orphans(offloaded) || plan->size > leader_max;
    if (plan->size > 0 && may_be_large)
        TRY(with_state(plan, choose_queue));
    if (!offload_search_has_worker(&offloaded->search))
        return OK;
    TRY(pass_over(plan));
    /* Now, since a table may leave the catalog and keep its files while the worker searches. */
    return referenced_tables_update(offloaded->referenced, offloaded->host, offloaded->job,
                                    is_for_orphans(offloaded));
}

bool offloaded_search_begin(struct offloaded_search *offloaded)
{
    const struct offloaded_search_host *host = offloaded->host->offloaded;
    const struct warehouse_files files = {offloaded->referenced->store,
                                          offloaded->referenced->warehouse};
    struct plan plan = {offloaded, .reader = warehouse_reader(&files)};
    arena_init(&offloaded->arena, allocator_heap(), ARENA_BYTES);
    arena_init(&offloaded->name, allocator_heap(), NAME_ARENA_BYTES);
    name_set_init(&offloaded->stays, STAYS_MAX);
    if (host == NULL || offloaded->job->kind != CATALOG_OBJECT_TABLE)
        return false;
    offloaded->search = (struct offload_search){
        host->offload,     offloaded->referenced->warehouse, host->task, offloaded->job->object_id,
        offloaded->folder, .is_plausible = is_plausible,     take};
    /* A failure is not reported here, since the leader then does the work itself. */
    status result = make_plan(&plan);
    diag_reset(offloaded->referenced->diag);
    table_reader_deinit(&plan.reader);
    return is_ok(result) && offloaded->search.queue.size > 0 && !offloaded->referenced->unsure;
}

void offloaded_search_end(struct offloaded_search *offloaded)
{
    name_set_deinit(&offloaded->stays);
    arena_deinit(&offloaded->name);
    arena_deinit(&offloaded->arena);
}
