/* SPDX-License-Identifier: Apache-2.0 */
/*
 * orphan_files.c - lists the files that tables need, then the folder, and removes the difference.
 *
 * O1  A file is removed only if no snapshot of a table in this place leads to it, and if it is
 *     older than any file of a writer that has not committed yet.
 * O2  Names are compared in the catalog's spelling. If a listing spelled them differently, all
 *     files would look like orphans. So the search first checks that some needed files are in the
 *     listing.
 * O3  The folder is read twice: once to count the orphans, and once to remove them. So memory does
 *     not grow with the number of orphans.
 * O4  Only files in the table's folders "data" and "metadata" are judged, and those that Delta's
 *     writers leave. Beside these there may be other things, a view for example.
 * O5  If a table in this place was dropped but kept its files, nothing is removed: for the table
 *     that was made there since, they all look like orphans.
 * O6  Some files are needed although no metadata names them (hadoop_files.h).
 * O7  If the needed files are too many for memory, names are cut into slices by their hash, and the
 *     tables and the folder are read for each slice.
 * O8  For a large table a worker reads the manifests and the folder (offloaded_search.h). Its names
 *     are judged as a listing is. If the orphans do not fit into memory it searches twice (O3), and
 *     no more files are removed than were counted.
 * O9  If the folder has a later version of the table than the catalog has, nothing is removed: the
 *     files of the commits that another catalog has made look like orphans.
 * O10 With a grace time, a search deletes only orphans that the journal has as due, and condemns
 *     the others. So a file that a slow writer commits meanwhile stays.
 * O11 The table's filter of deleted orphans has a file before that file is deleted. The filter is
 *     saved once, so an orphan that was not counted stays for the next search.
 * O12 A follow-up may find too many orphans, since the files of an expiry look like orphans until
 *     they are deleted. It then deletes those that are due, and condemns no others.
 */
#include "server/background/removal/orphan_files.h"

#include "io/env/env.h"
#include "io/removal/hadoop_files.h"
#include "server/background/removal/delete_batch.h"
#include "server/background/removal/deleted_orphans.h"
#include "server/background/removal/foreign_table.h"
#include "server/background/removal/offloaded_search.h"
#include "table/delta/paths.h"

#include <inttypes.h>

enum {
    FEW = 10,
    FOUND_BYTES_MAX = 16 << 20,
    PATH_BYTES_KEPT = 1 << 14,
    PAGE_ARENA_BYTES_MAX = 64 << 20,
    METADATA_ARENA_BYTES_MAX = 1 << 30
};

struct search {
    const struct orphan_job *job;
    const struct orphan_rules *rules;
    bool condemns_none; /* O12 */
    struct referenced_files referenced;
    struct catalog_drop_job table;
    struct delete_batch batch;
    /* These orphans are only noted in the journal, and stay for their grace time (O10). */
    struct delete_batch condemned;
    struct deletion_cause verdict;
    struct name_filter due;
    /* This filter must have each orphan before that orphan is deleted (O11). */
    struct deleted_orphans going;
    bool has_saved_going;
    struct hadoop_files hadoop;
    struct arena *arena; /* for the report */
    struct arena name;   /* for the present location */
    struct diag *diag;
    struct orphan_report report;
    uint64_t recognised; /* files of referenced.known that are in the listing */
    struct arena found_arena;
    struct object_page found; /* the orphans that a worker has reported, while they fit */
    size_t found_capacity;
};

/* Judges only the paths that table writers use, since the folder may hold other things (O4). */
static bool is_ours(const struct search *search, struct str location)
{
    struct str rest = str_from_pos(location, search->job->folder.size);
    return str_starts(rest, STR("/data/")) || str_starts(rest, STR("/metadata/")) ||
           (search->job->has_delta_writers && str_starts(rest, STR("/")) &&
            (str_starts(rest, STR("/" FOREIGN_ICEBERG_FOLDER "/")) ||
             delta_is_data_file(str_from_pos(rest, 1))));
}

/* The file of a checksum is needed as long as the file that it belongs to. */
static bool is_needed(struct search *search, struct str location)
{
    if (search->rules->is_wanted != NULL) /* Hidden folders have rows too, such as a change feed. */
        return referenced_files_has(&search->referenced, location);
    arena_rewind(&search->name, PATH_BYTES_KEPT);
    struct str subject = hadoop_files_subject(location, &search->name);
    return subject.data == NULL || referenced_files_has(&search->referenced, subject) ||
           hadoop_files_has(&search->hadoop, str_from_pos(subject, search->job->folder.size + 1));
}

static bool is_orphan(struct search *search, const struct object_entry *entry)
{
    const struct orphan_rules *rules = search->rules;
    const bool is_judged =
        rules->is_wanted == NULL
            ? is_ours(search, entry->location)
            : rules->is_wanted(rules->context,
                               str_from_pos(entry->location, search->job->folder.size),
                               entry->modified_ms);
    return is_judged && !is_needed(search, entry->location) &&
           entry->modified_ms < search->rules->older_than_ms &&
           !(search->rules->keeps_metadata && is_metadata_file(entry->location));
}

static struct journal journal_of(const struct search *search)
{
    return (struct journal){search->job->store, search->job->warehouse->location};
}

/* With a grace time, an orphan is deleted only once the journal has it as due (O10). */
static bool is_due(const struct search *search, struct str location)
{
    return search->rules->grace_ms == 0 ||
           name_filter_has(&search->due,
                           str_from_pos(location, search->job->warehouse->location.size));
}

/* Saves the filter before the first deletion, so that commits can detect deleted files (O11). */
static status save_going(struct delete_batch *batch)
{
    struct search *search = CONTAINER_OF(batch, struct search, batch);
    if (!search->has_saved_going && search->job->host->has_journal)
        TRY(deleted_orphans_save(&search->going, journal_of(search), search->job->uuid,
                                 search->diag));
    search->has_saved_going = true;
    return OK;
}

static status take_orphan(struct search *search, struct str location)
{
    if (!is_due(search, location))
        return search->condemns_none ? OK : delete_batch_add(&search->condemned, location);
    bool is_counted = search->going.count > 0 && deleted_orphans_may_have(&search->going, location);
    return is_counted ? delete_batch_add(&search->batch, location) : OK;
}

/* O9. The table is read after the file was listed, so its own commits are not later. */
static status check_not_later(struct search *search, struct str location, struct str uuid,
                              struct arena *arena)
{
    struct purge_host *host = search->job->host;
    struct kv_snapshot *snapshot = NULL;
    struct str own = STR("");
    uint64_t number = 0, version = 0;
    bool is_hadoop = false;
    if (!metadata_file_version(str_from_pos(location, (size_t)(str_rfind(location, '/') + 1)),
                               &is_hadoop, &number))
        return OK;
    TRY(host->snapshot(host, search->diag, &snapshot));
    status result = catalog_files_version(&snapshot->reader, arena, &search->job->table,
                                          search->diag, &version, &own);
    bool is_later = is_ok(result) && str_eq(own, uuid) && number > version;
    kv_snapshot_close(snapshot);
    if (!is_later)
        return result;
    return FAIL(search->diag, ILLEGAL_ARGUMENT,
                "Nothing was removed: %.*s is a later version of the table than this catalog has, "
                "so another catalog may use it. Register that file with --overwrite, or delete it "
                "if its commit is not needed",
                STR_ARG(location));
}

/* Stops the search if an unknown table lies here, since its files look like orphans (O5). */
static status check_metadata(struct search *search, const struct object_entry *entry,
                             struct arena *arena)
{
    const struct orphan_job *job = search->job;
    struct str uuid = STR("");
    bool lives = false;
    TRY(metadata_file_uuid(job->store, entry, arena, search->diag, &uuid));
    if (uuid.size > 0 && name_set_has(&search->referenced.tables, uuid))
        return check_not_later(search, entry->location, uuid, arena);
    status result = foreign_table_is_readable(job->store, job->warehouse, entry->location, arena,
                                              search->diag, &lives);
    if (result.code == STATUS_NOT_FOUND) /* deleted meanwhile */
        return OK;
    TRY(result);
    if (!lives)
        return OK;
    return FAIL(
        search->diag, ILLEGAL_ARGUMENT,
        "Nothing was removed: files of another table, which this catalog does not have, are "
        "there too. Register %.*s, or delete it if nobody needs that table any more",
        STR_ARG(entry->location));
}

static status check_foreign_table(struct search *search, const struct object_entry *entry)
{
    struct str path = str_from_pos(entry->location, search->job->folder.size + 1);
    bool is_judged = is_ours(search, entry->location);
    struct arena arena;
    if ((is_judged || search->job->has_delta_writers) &&
        (foreign_table_has_log_at(path) || str_ends(path, STR(".lance"))))
        return FAIL(
            search->diag, ILLEGAL_ARGUMENT,
            "Nothing was removed: a Delta, Hudi or Lance table is in the table's folder too. "
            "It has the file %.*s. Move that table, or delete it if nobody needs it any "
            "more",
            STR_ARG(entry->location));
    if (!is_judged || !is_metadata_file(entry->location))
        return OK;
    arena_init(&arena, allocator_heap(), METADATA_ARENA_BYTES_MAX);
    status result = check_metadata(search, entry, &arena);
    arena_deinit(&arena);
    return result;
}

static status count_page(struct search *search, const struct object_page *page)
{
    struct orphan_report *report = &search->report;
    for (size_t i = 0; i < page->count; i++) {
        const struct object_entry *entry = &page->entries[i];
        search->recognised += name_set_has(&search->referenced.known, entry->location);
        report->listed++;
        if (!referenced_files_has(&search->referenced, entry->location))
            TRY(check_foreign_table(search, entry)); /* a young file may be its only one */
        if (!is_orphan(search, entry)) {
            report->young += !is_needed(search, entry->location);
            continue;
        }
        if (!search->rules->dry_run && is_due(search, entry->location))
            TRY(deleted_orphans_add(&search->going, entry->location, search->arena, search->diag));
        report->orphans++;
        report->bytes += entry->bytes;
        if (report->example_count < ORPHAN_EXAMPLES)
            report->examples[report->example_count++] = arena_copy(search->arena, entry->location);
    }
    return OK;
}

static status remove_page(struct search *search, const struct object_page *page)
{
    ASSERT(!search->rules->dry_run && search->report.orphans > 0);
    for (size_t i = 0; i < page->count; i++)
        if (is_orphan(search, &page->entries[i]))
            TRY(take_orphan(search, page->entries[i].location));
    return delete_batch_flush(&search->batch);
}

typedef status (*page_fn)(struct search *search, const struct object_page *page);

static status each_page(struct search *search, page_fn each)
{
    struct object_store *store = search->job->store;
    struct arena arena[2]; /* two, since the next page begins with a name in this one */
    struct str from = {"", 0};
    status result = OK;
    arena_init(&arena[0], allocator_heap(), PAGE_ARENA_BYTES_MAX);
    arena_init(&arena[1], allocator_heap(), PAGE_ARENA_BYTES_MAX);
    for (size_t i = 0;; i = 1 - i) {
        struct object_page page;
        arena_reset(&arena[i]);
        TRY_OUT(result,
                store->ops->list(store, search->job->folder, from, &arena[i], search->diag, &page));
        TRY_OUT(result, each(search, &page));
        from = page.next;
        if (from.size == 0)
            break;
    }
out:
    arena_deinit(&arena[1]);
    arena_deinit(&arena[0]);
    return result;
}

/* *out_fits is false if the slice has too many files (O7). */
static status look_at_tables(struct search *search, uint64_t slice, uint64_t slice_count,
                             bool *out_fits)
{
    const struct orphan_job *job = search->job;
    struct referenced_files *referenced = &search->referenced;
    ASSERT(slice < slice_count && search->batch.count == 0);
    referenced_files_deinit(referenced);
    referenced_files_init(referenced, job->host->shrink, job->store, job->warehouse, search->diag);
    referenced->folder = job->folder;
    referenced->slice = slice;
    referenced->slice_count = slice_count;
    referenced->ends_when_full = out_fits != NULL;
    TRY(referenced_tables_update(referenced, job->host, &job->table, true));
    referenced->ends_when_full = false;
    if (out_fits != NULL)
        *out_fits = !name_filter_is_full(&referenced->files);
    if (!referenced->unsure || (out_fits != NULL && !*out_fits))
        return OK;
    return FAIL(search->diag, ILLEGAL_ARGUMENT,
                "Nothing was removed: not all files that the tables there need are known. "
                "%.*s",
                STR_ARG(referenced->why));
}

/* If the listing spelled names differently, needed files would look like orphans (O2). */
static status check_spelling(const struct search *search)
{
    if (search->recognised != search->referenced.known.count)
        return FAIL(search->diag, ILLEGAL_ARGUMENT,
                    "Nothing was removed: of %zu files that the table needs only %" PRIu64
                    " are in the listing of its folder. They are lost, or the storage names them "
                    "differently",
                    search->referenced.known.count, search->recognised);
    return OK;
}

uint64_t orphan_share_needed(const struct orphan_report *report, const struct orphan_rules *rules)
{
    if (report->orphans <= FEW || report->orphans * 100 <= report->listed * rules->share_max)
        return 0;
    return report->orphans * 100 / u64_max(report->listed, 1) + 1;
}

static status check_share(struct search *search)
{
    const struct orphan_report *report = &search->report;
    if (search->rules->dry_run || orphan_share_needed(report, search->rules) == 0)
        return OK;
    search->condemns_none = search->rules->is_follow_up && search->rules->grace_ms > 0;
    if (search->condemns_none)
        return OK;
    return FAIL(search->diag, ILLEGAL_ARGUMENT,
                "Nothing was removed: %" PRIu64 " of %" PRIu64
                " files look like orphans, more than the %" PRIu64
                " percent that one run may remove. List them with dry-run, then raise max-share",
                report->orphans, report->listed, search->rules->share_max);
}

static status count_orphans(struct search *search, uint64_t *out_slices)
{
    const struct orphan_job *job = search->job;
    for (uint64_t slice = 0; slice < *out_slices;) {
        bool fits = true;
        TRY(look_at_tables(search, slice, *out_slices, &fits));
        if (!fits) {
            search->report = (struct orphan_report){.listed = 0};
            *out_slices *= 2;
            slice = 0;
            continue;
        }
        if (slice++ == 0)
            TRY(hadoop_files_read(job->store, job->folder, search->arena, search->diag,
                                  &search->hadoop));
        search->report.listed = search->recognised = 0;
        TRY(each_page(search, count_page));
        TRY(check_spelling(search));
    }
    return check_share(search);
}

/* --- with a worker (O8) --- */

static status count_reported(void *context, const struct object_page *page)
{
    struct search *search = context;
    struct object_page *found = &search->found;
    bool fits = found->count == search->report.orphans;
    TRY(count_page(search, page));
    for (size_t i = 0; i < page->count && fits; i++) {
        struct object_entry entry = page->entries[i];
        if (!is_orphan(search, &entry))
            continue;
        entry.location = arena_copy(&search->found_arena, entry.location);
        fits = entry.location.data != NULL && ARENA_GROW(&search->found_arena, found->entries,
                                                         found->count, search->found_capacity);
        if (fits)
            found->entries[found->count++] = entry;
    }
    return OK;
}

static status remove_reported(void *context, const struct object_page *page)
{
    struct search *search = context;
    struct delete_batch *batch = &search->batch;
    ASSERT(!search->rules->dry_run && batch->count == 0);
    const struct delete_batch *later = &search->condemned;
    for (size_t i = 0;
         i < page->count &&
         batch->removed + batch->count + later->removed + later->count < search->report.orphans;
         i++)
        if (is_orphan(search, &page->entries[i]))
            TRY(take_orphan(search, page->entries[i].location));
    return delete_batch_flush(batch);
}

static status ask_worker(struct search *search, struct offloaded_search *offloaded,
                         bool *out_is_done)
{
    const struct orphan_job *job = search->job;
    enum offloaded_search_outcome outcome = OFFLOADED_AGAIN;
    TRY(hadoop_files_read(job->store, job->folder, search->arena, search->diag, &search->hadoop));
    while (outcome == OFFLOADED_AGAIN) {
        search->report = (struct orphan_report){.listed = 0};
        search->found = (struct object_page){.count = 0};
        search->found_capacity = 0;
        arena_reset(&search->found_arena);
        TRY(offloaded_search_ask(offloaded, OFFLOADED_ORPHANS, count_reported, search, &outcome));
    }
    *out_is_done = outcome == OFFLOADED_DONE && !search->referenced.unsure;
    if (!*out_is_done)
        return OK;
    search->report.listed = offloaded->listed;
    TRY(check_share(search));
    if (search->rules->dry_run)
        return OK;
    if (search->found.count == search->report.orphans)
        return remove_reported(search, &search->found);
    for (outcome = OFFLOADED_AGAIN; outcome == OFFLOADED_AGAIN;)
        TRY(offloaded_search_ask(offloaded, OFFLOADED_ORPHANS, remove_reported, search, &outcome));
    *out_is_done = outcome == OFFLOADED_DONE;
    return OK;
}

static status hand_over(struct search *search, bool *out_is_done)
{
    const struct orphan_job *job = search->job;
    struct offloaded_search offloaded = {job->host, &search->referenced, &job->table, job->folder};
    arena_init(&search->found_arena, allocator_heap(), FOUND_BYTES_MAX);
    status result =
        offloaded_search_begin(&offloaded) ? ask_worker(search, &offloaded, out_is_done) : OK;
    offloaded_search_end(&offloaded);
    arena_deinit(&search->found_arena);
    return result;
}

/* --- the whole --- */

static status run(struct search *search)
{
    uint64_t slices = 1, now_ms = search->job->cause.decided_ms;
    bool is_done = false;
    TRY(delete_batch_prepare(&search->batch));
    if (search->rules->grace_ms > 0 && !search->rules->dry_run)
        TRY(journal_due(journal_of(search), search->job->folder,
                        now_ms - u64_min(now_ms, ORPHAN_VERDICT_MS), now_ms, &search->due,
                        search->diag));
    TRY(hand_over(search, &is_done));
    if (is_done)
        return OK;
    search->report = (struct orphan_report){.listed = 0};
    TRY(count_orphans(search, &slices));
    for (uint64_t slice = 0;
         slice < slices && !search->rules->dry_run && search->report.orphans > 0; slice++) {
        if (slices > 1)
            TRY(look_at_tables(search, slice, slices, NULL));
        TRY(each_page(search, remove_page));
    }
    return OK;
}

status orphan_files_remove(const struct orphan_job *job, const struct orphan_rules *rules,
                           struct arena *arena, struct diag *diag, struct orphan_report *out)
{
    struct search *search = mem_zalloc(sizeof(*search));
    if (search == NULL)
        return NO_MEMORY(diag);
    search->job = job;
    search->rules = rules;
    search->table = job->table;
    search->verdict = job->cause;
    search->arena = arena;
    search->diag = diag;
    search->table.orphan_search = env_linux()->ops->wall_ns(env_linux()) | 1;
    search->verdict.due_ms = job->cause.decided_ms + rules->grace_ms;
    referenced_files_init(&search->referenced, job->host->shrink, job->store, job->warehouse, diag);
    search->batch = (struct delete_batch){.host = job->host,
                                          .store = job->store,
                                          .job = &search->table,
                                          .job_stays = true,
                                          .referenced = &search->referenced,
                                          .cause = &job->cause,
                                          .before_delete = save_going,
                                          .diag = diag};
    search->condemned = search->batch;
    search->condemned.cause = &search->verdict;
    search->condemned.condemned_in = job->folder;
    delete_batch_init(&search->batch);
    delete_batch_init(&search->condemned);
    name_filter_init(&search->due, 0);
    arena_init(&search->name, allocator_heap(), PAGE_ARENA_BYTES_MAX);
    status result = run(search);
    if (is_ok(result))
        result = delete_batch_flush(&search->condemned);
    search->report.removed = search->batch.removed;
    search->report.condemned = search->condemned.removed;
    name_filter_deinit(&search->due);
    delete_batch_deinit(&search->condemned);
    arena_deinit(&search->name);
    delete_batch_deinit(&search->batch);
    referenced_files_deinit(&search->referenced);
    *out = search->report;
    mem_free(search);
    return result;
}
