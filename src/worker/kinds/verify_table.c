/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verify_table.c - the task verify-table: checks that the files of all branches and tags exist,
 * have their sizes and were not written after their commit, and that the Delta log can be read.
 * With "all" it checks every snapshot.
 *
 *   {"warehouse": "lake", "namespace": ["shop"], "table": "orders", "all": false}
 *
 * V1  Problems that are found are the task's result, not its failure. Its member "damaged" raises
 *     or ends the condition table-damaged (server/background/damage.h).
 * V2  The current snapshot comes first, and a checkpoint has the result up to one of its manifests.
 *     Other snapshots add only the files that were not seen before.
 * V3  A snapshot that has expired meanwhile may have lost its files rightly. Then the task begins
 *     again.
 * V4  The catalog keeps two facts of a result for the next check: the time up to which late files
 *     are accepted, and whether lost files may come back (state/catalog/maintenance). That time
 *     moves on only when no late file was reported.
 */
#include "base/property.h"
#include "table/delta/actions.h"
#include "table/foreign/properties.h"
#include "worker/kinds/manifest_walk.h"
#include "worker/kinds/verify_delta.h"

#include <inttypes.h>

enum { PROBLEMS_SHOWN = 20, TEXT_BYTES_SHOWN = 1000, PUBLISHED_MS = 60000 };

struct problem {
    struct str path;
    struct str what;
    struct str needed_by;
};
struct verify {
    struct file_check check;
    struct worker_task *task;
    struct remote_table table;
    bool is_thorough;
    struct arena list_arena; /* of the manifest list at hand */
    struct manifest_walk walk;
    struct str needed_by; /* what is being checked: "the branch main" */
    struct buf
        list_entries; /* struct manifest_file[]: of the current snapshot, while it is checked */
    const struct table *others; /* its snapshots, while they are checked; else NULL */
    struct buf damaged_ids;     /* int64_t[]: other snapshots that have lost files */
    uint64_t snapshots, problem_count, damaged, rewritten, unproven;
    struct problem problems[PROBLEMS_SHOWN];
};

static struct str name_of(const struct table *table, int64_t id, struct arena *arena)
{
    const struct json *ref;
    struct str name;
    for (struct json_iter iter = json_iter(table->refs); json_next(&iter, &name, &ref);)
        if (json_i64_or(ref, "snapshot-id", -1) == id)
            return arena_printf(arena, "the %s %.*s",
                                str_is(json_text(ref, "type"), "tag") ? "tag" : "branch",
                                STR_ARG(str_cut(name, 200)));
    return arena_printf(arena, "the snapshot %" PRId64, id);
}

static status found(struct file_check *check, const struct file_fault *fault, struct diag *diag)
{
    struct verify *verify = CONTAINER_OF(check, struct verify, check);
    struct arena *arena = verify->task->arena;
    worker_task_log(verify->task, LOG_ERROR, "%.*s: %.*s", STR_ARG(fault->path),
                    STR_ARG(fault->what));
    verify->damaged += fault->is_lost || fault->is_rewritten;
    verify->rewritten += fault->is_rewritten;
    verify->unproven += fault->is_unproven;
    const int64_t *id =
        verify->others == NULL ? NULL : &verify->others->snapshots[fault->source].id;
    const size_t known = BUF_COUNT(verify->damaged_ids, int64_t);
    if (id != NULL && (fault->is_lost || fault->is_rewritten) &&
        (known == 0 || BUF_ITEMS(verify->damaged_ids, int64_t)[known - 1] != *id))
        buf_append(&verify->damaged_ids, id, sizeof(*id));
    if (verify->problem_count++ >= PROBLEMS_SHOWN)
        return OK;
    struct problem problem = {arena_copy(arena, str_cut(fault->path, TEXT_BYTES_SHOWN)),
                              arena_copy(arena, str_cut(fault->what, TEXT_BYTES_SHOWN)),
                              id == NULL ? verify->needed_by
                                         : name_of(verify->table.metadata, *id, arena)};
    if (problem.path.data == NULL || problem.what.data == NULL || problem.needed_by.data == NULL)
        return NO_MEMORY(diag);
    verify->problems[verify->problem_count - 1] = problem;
    return OK;
}

static void write_result(const struct verify *verify, struct buf *out)
{
    uint64_t accepted_ms = u64_max(verify->check.late.accepted_ms,
                                   verify->rewritten == 0 ? verify->check.late_ms : 0); /* V4 */
    const struct {
        const char *key;
        uint64_t value;
    } rows[] = {{"snapshots", verify->snapshots},
                {"manifests", verify->check.manifests},
                {"files", verify->check.files},
                {"bytes", verify->check.bytes},
                {"problems", verify->problem_count},
                {"damaged", verify->damaged},
                {"rewritten", verify->rewritten},
                {"unproven", verify->unproven},
                {"newest-write-ms", verify->check.late_ms},
                {"accepted-ms", accepted_ms}};
    struct json_writer w;
    json_writer_init(&w, out);
    jw_object(&w);
    jw_put_str(&w, "table-uuid", verify->table.metadata->uuid);
    for (size_t i = 0; i < COUNTOF(rows); i++)
        jw_put_u64(&w, rows[i].key, rows[i].value);
    jw_put_array(&w, "examples");
    for (size_t i = 0; i < u64_min(verify->problem_count, PROBLEMS_SHOWN); i++) {
        jw_object(&w);
        jw_put_str(&w, "file", verify->problems[i].path);
        jw_put_str(&w, "what", verify->problems[i].what);
        jw_put_str(&w, "needed-by", verify->problems[i].needed_by);
        jw_end(&w);
    }
    jw_end(&w);
    jw_end(&w);
}

/* --- the current snapshot (V2) --- */

static void take_over(struct verify *verify, const struct json *state)
{
    const struct json *examples = json_get(state, "examples");
    (void)json_as_u64(json_get(state, "manifests"), &verify->check.manifests);
    (void)json_as_u64(json_get(state, "files"), &verify->check.files);
    (void)json_as_u64(json_get(state, "bytes"), &verify->check.bytes);
    (void)json_as_u64(json_get(state, "problems"), &verify->problem_count);
    (void)json_as_u64(json_get(state, "damaged"), &verify->damaged);
    (void)json_as_u64(json_get(state, "rewritten"), &verify->rewritten);
    (void)json_as_u64(json_get(state, "unproven"), &verify->unproven);
    (void)json_as_u64(json_get(state, "newest-write-ms"), &verify->check.late_ms);
    for (size_t i = 0; i < u64_min(verify->problem_count, PROBLEMS_SHOWN); i++) {
        const struct json *example = json_at(examples, i);
        verify->problems[i] =
            (struct problem){json_text(example, "file"), json_text(example, "what"),
                             json_text(example, "needed-by")};
    }
}

static status save(struct verify *verify, const struct manifest_file *list_entry, struct diag *diag)
{
    struct arena arena;
    struct buf state;
    TRY(file_check_settle(&verify->check, diag));
    arena_init(&arena, allocator_heap(), 1 << 20);
    buf_init(&state, &arena, SIZE_MAX);
    write_result(verify, &state);
    status result = manifest_walk_save(&verify->walk, list_entry, buf_view(&state), diag);
    arena_deinit(&arena);
    return result;
}

static status passed(struct file_check *check, size_t source, struct diag *diag)
{
    struct verify *verify = CONTAINER_OF(check, struct verify, check);
    if (verify->others != NULL) {
        worker_task_progress(verify->task, "verifying", source + 1, verify->others->snapshot_count,
                             "snapshots");
        return OK;
    }
    worker_task_progress(verify->task, "verifying", source + 1,
                         BUF_COUNT(verify->list_entries, struct manifest_file), "manifests");
    return worker_task_is_checkpoint_due(verify->task)
               ? save(verify, &BUF_ITEMS(verify->list_entries, struct manifest_file)[source], diag)
               : OK;
}

/* Its own list is whole, so only the catalog knows that it lacks files. */
static status check_ancestry(struct verify *verify, struct diag *diag)
{
    const struct table *table = verify->table.metadata;
    const struct file_fault fault = {
        json_text(table->current->json, "manifest-list"),
        STR("it lacks files, because an engine has built on a manifest list that was cut off"),
        .is_lost = true};
    return snapshot_facts_from_json(table->current->facts).has_cut_ancestor &&
                   property_flag(table->properties, SNAPSHOT_CHECK_TOTALS, true)
               ? found(&verify->check, &fault, diag)
               : OK;
}

static status check_current(struct verify *verify, struct diag *diag)
{
    const struct json *state = NULL;
    bool is_read = false;
    verify->needed_by = STR("the branch main");
    verify->snapshots++;
    TRY(file_check_list(&verify->check, verify->table.metadata->current, &verify->list_arena, diag,
                        &verify->list_entries, &is_read));
    if (!is_read)
        return OK;
    struct manifest_file *list_entries = BUF_ITEMS(verify->list_entries, struct manifest_file);
    size_t count = BUF_COUNT(verify->list_entries, struct manifest_file);
    size_t done = manifest_walk_begin(&verify->walk, verify->task, &verify->table, list_entries,
                                      count, &state);
    take_over(verify, state);
    for (size_t i = 0; i < count; i++)
        TRY(i < done ? snapshot_walk_pass_over(&verify->check.walk, list_entries[i].path)
                     : file_check_manifest(&verify->check, &list_entries[i], i, diag));
    return file_check_flush(&verify->check, diag);
}

/* --- other snapshots --- */

/* Checks the snapshots of `table`, apart from those that `done` has. */
static status check_others(struct verify *verify, const struct table *table,
                           const struct table *done, struct diag *diag)
{
    verify->others = table;
    for (size_t i = 0; i < table->snapshot_count; i++) {
        const struct table_snapshot *snapshot = &table->snapshots[i];
        if (done != NULL ? table_find_snapshot(done, snapshot->id) != NULL
                         : snapshot == table->current)
            continue;
        verify->snapshots++;
        TRY(file_check_snapshot(&verify->check, snapshot, i, diag));
    }
    TRY(file_check_flush(&verify->check, diag));
    verify->others = NULL;
    return OK;
}

/* Starts the task over if a damaged snapshot has expired, which may explain its losses (V3). */
static status confirm_damage(struct verify *verify, struct diag *diag)
{
    const struct table *history = NULL;
    TRY(buf_finish(&verify->damaged_ids, "a list of snapshots", diag));
    if (verify->damaged_ids.size == 0)
        return OK;
    arena_reset(&verify->list_arena);
    TRY(remote_table_history(verify->task->remote, &verify->table, &verify->list_arena, diag,
                             &history));
    for (size_t i = 0; i < BUF_COUNT(verify->damaged_ids, int64_t); i++)
        if (table_find_snapshot(history, BUF_ITEMS(verify->damaged_ids, int64_t)[i]) == NULL)
            return FAIL(diag, COMMIT_FAILED, "a snapshot has expired while it was being checked");
    return OK;
}

/* --- the times of files and commits --- */

/* A catalog of an earlier release has no such facts (V4). */
static status ask_earlier_checks(struct verify *verify, struct diag *diag)
{
    struct worker_task *task = verify->task;
    const struct remote_table *table = &verify->table;
    struct late_writes *late = &verify->check.late;
    struct remote_reply reply;
    uint64_t asked_ms = 0;
    TRY(remote_table_advice(task->remote, table, task->arena, diag, &reply));
    const struct json *facts = json_get(reply.json, "verification");
    (void)property_as_u64(json_get(task->input, "accept-until-ms"), &asked_ms);
    late->accepted_ms = json_u64_or(facts, "accepted-ms", 0);
    late->compares_accepted = verify->is_thorough;
    late->copied_ms = json_u64_or(facts, "copied-ms", 0);
    late->explained_ms = json_bool_or(facts, "awaits-restore", false) ? UINT64_MAX : asked_ms;
    return OK;
}

static uint64_t files_of(const struct table *table)
{
    const struct json *summary = table->current == NULL ? NULL : table->current->summary;
    uint64_t data = 0, deletes = 0;
    (void)property_as_u64(json_get(summary, "total-data-files"), &data);
    (void)property_as_u64(json_get(summary, "total-delete-files"), &deletes);
    return data + deletes + table->snapshot_count;
}

static status learn_times(struct verify *verify, struct diag *diag)
{
    struct worker_task *task = verify->task;
    const struct remote_table *table = &verify->table;
    struct file_check *check = &verify->check;
    struct str mapping = table_property(table->metadata, NAME_MAPPING_PROPERTY);
    const struct table *history = table->metadata;
    if (table->metadata->snapshot_count == 0)
        return OK;
    TRY(ask_earlier_checks(verify, diag));
    if (mapping.data != NULL)
        (void)is_ok(json_parse_document(task->arena, mapping, NULL, &check->name_mapping));
    status loaded = remote_table_history(task->remote, table, &verify->list_arena, diag, &history);
    /* With a history that is too long for this worker, the newest commits date all files. */
    if (loaded.code != STATUS_NOMEM && loaded.code != STATUS_TOO_LARGE)
        TRY(loaded);
    diag_reset(diag);
    worker_task_progress(task, "listing", 0, 0, "files");
    TRY(file_listing_open(task, table, files_of(history), diag, &check->listing));
    TRY(late_writes_open(&check->late, task, table, history, &check->listing, diag));
    arena_reset(&verify->list_arena);
    return OK;
}

/* --- the whole --- */

/* A young file may still be on its way to the store. That of a registered table may lie elsewhere,
 * and a commit that has come since the load may have removed it. */
static status check_metadata_file(struct verify *verify, struct diag *diag)
{
    struct worker_task *task = verify->task;
    const struct remote_table *table = &verify->table;
    const struct table *now = NULL;
    struct diag why = {.count = 0};
    struct str location;
    uint64_t bytes = 0;
    int64_t now_ms = (int64_t)(task->env->ops->wall_ns(task->env) / 1000000);
    if (table->metadata->last_updated_ms > now_ms - PUBLISHED_MS ||
        !is_ok(remote_table_file(table, task->arena, table->metadata_location, &why, &location)))
        return OK;
    status looked = table->store->ops->size(table->store, location, &why, &bytes);
    if (looked.code != STATUS_NOT_FOUND)
        return OK;
    arena_reset(&verify->list_arena);
    TRY(remote_table_history(task->remote, table, &verify->list_arena, diag, &now));
    verify->needed_by = STR("readers of the metadata file");
    return now->last_updated_ms != table->metadata->last_updated_ms
               ? OK
               : file_check_judge(&verify->check, table->metadata_location, looked, &why, diag);
}

static status verify_all(struct verify *verify, struct diag *diag)
{
    struct worker_task *task = verify->task;
    const struct table *history = NULL;
    TRY(remote_table_load(task->remote, task->arena, diag, &verify->table));
    const struct table *heads = verify->table.metadata;
    verify->check.remembers = verify->is_thorough || heads->snapshot_count > 1;
    /* Only a table with a name mapping has files that were not written for Iceberg. Older snapshots
     * keep such files after a rewrite. */
    verify->check.reads_footers =
        verify->is_thorough && json_get(heads->properties, NAME_MAPPING_PROPERTY) != NULL;
    TRY(learn_times(verify, diag));
    if (heads->current != NULL) {
        TRY(check_current(verify, diag));
        TRY(check_ancestry(verify, diag));
    }
    verify->check.reads_footers = false;
    verify->check.skips_seen = true;
    TRY(check_others(verify, heads, NULL, diag));
    if (verify->is_thorough) {
        TRY(remote_table_history(task->remote, &verify->table, task->arena, diag, &history));
        TRY(check_others(verify, history, heads, diag));
    }
    TRY(confirm_damage(verify, diag));
    TRY(check_metadata_file(verify, diag));
    verify->needed_by = STR("Delta's readers");
    TRY(verify_delta_log(&verify->check, verify->is_thorough, verify->problem_count > 0, diag));
    worker_task_log(task, LOG_INFO,
                    "looked at %" PRIu64 " files of %" PRIu64 " manifests: %" PRIu64 " problems",
                    verify->check.files, verify->check.manifests, verify->problem_count);
    write_result(verify, &task->result);
    return OK;
}

static bool is_gone(status result)
{
    return result.code == STATUS_NO_SUCH_TABLE || result.code == STATUS_NO_SUCH_NAMESPACE ||
           result.code == STATUS_NO_SUCH_WAREHOUSE;
}

status worker_verify_table(struct worker_task *task, struct diag *diag)
{
    struct verify verify = {.task = task, .is_thorough = property_flag(task->input, "all", false)};
    verify.check =
        (struct file_check){.task = task, .table = &verify.table, .found = found, .passed = passed};
    TRY(remote_table_named(task->input, diag, &verify.table));
    buf_init(&verify.damaged_ids, task->arena, SIZE_MAX);
    arena_init(&verify.list_arena, allocator_heap(), task->memory_bytes / 2);
    status result = file_check_open(&verify.check, diag);
    if (is_ok(result))
        result = verify_all(&verify, diag);
    if (is_gone(result) && property_flag(task->input, "if-exists", false)) {
        diag_reset(diag);
        buf_str(&task->result, STR("{}"));
        result = OK;
    }
    file_check_close(&verify.check);
    remote_table_close(&verify.table);
    arena_deinit(&verify.list_arena);
    return result;
}
