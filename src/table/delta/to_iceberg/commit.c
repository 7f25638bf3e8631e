/* SPDX-License-Identifier: Apache-2.0 */
/*
 * commit.c - one Delta commit as a snapshot, and all files of a version as one.
 *
 * A commit is read twice: first for the paths that it changes, then for the files that it adds.
 * Delta may add a file that the table already has. The snapshot then keeps its one entry.
 */
#include "table/delta/to_iceberg/rules.h"
#include "table/delta/to_iceberg/spelling.h"
#include "table/foreign/old_files.h"

enum { SMALL_COMMIT_BYTES = 4 << 20 };

struct commit {
    struct delta_draft *draft;
    struct delta_state before;
    struct str location;
    struct str text; /* data == NULL: it is too large to be kept */
    struct delta_commit_info info;
    struct foreign_changes changes;
    struct delta_spellings spellings, second_adds;
    size_t added_count, revised_count;
    bool changes_data;
    bool adds_again; /* a file that the table has; its new statistics may hide rows */
    bool is_unclear; /* it names a path more often than a new vector needs */
    struct foreign_snapshot snapshot;
};

static status read_actions(struct commit *commit, unsigned kinds,
                           status (*take)(void *context, const struct delta_action *action,
                                          struct diag *diag))
{
    const struct delta_reading reading = {commit->draft->base.store, kinds, .take = take,
                                          .context = commit};
    return commit->text.data != NULL
               ? delta_read_lines(&reading, commit->text, commit->draft->base.diag)
               : delta_read_commit(&reading, commit->location, commit->draft->base.diag);
}

static bool only_grows_vectors(struct str operation)
{
    return str_is(operation, "DELETE") || str_is(operation, "UPDATE") || str_is(operation, "MERGE");
}

static status note_action(void *context, const struct delta_action *action, struct diag *diag)
{
    struct commit *commit = context;
    struct foreign_change *change;
    bool changes_data = true, is_add = action->kind == DELTA_ADD;
    delta_note_info(action, &commit->info);
    if (action->kind == DELTA_COMMIT_INFO)
        commit->changes.only_grows_vectors =
            only_grows_vectors(json_text(action->body, "operation"));
    if (!is_add && action->kind != DELTA_REMOVE)
        return delta_state_take(&commit->draft->state, action, commit->draft->base.arena, diag);
    if (commit->draft->base.is_checked && !foreign_key_is_inside(json_text(action->body, "path")))
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "the path %.*s is absolute, and some readers would take it for another file",
                    STR_ARG(str_cut(json_text(action->body, "path"), 300)));
    if (commit->draft->base.is_checked)
        TRY(is_add ? delta_spelling_check_add(action, diag)
                   : delta_spellings_note(&commit->spellings, action, diag));
    TRY(hash_table_add(&commit->changes.paths, foreign_key_id(action->key), diag, (void *)&change,
                       NULL));
    (void)json_as_bool(json_get(action->body, "dataChange"), &changes_data);
    int64_t rows = json_i64_or(action->vector, "cardinality", 0);
    bool is_revised = change->is_added || change->is_removed;
    commit->changes_data |= changes_data;
    commit->is_unclear |= (is_add ? change->is_added : change->is_removed) ||
                          (is_revised && rows == 0 && change->rows_before == 0);
    commit->revised_count += is_revised;
    if (!is_add || !change->is_removed)
        change->rows_before = rows;
    if (is_add)
        change->rows_after = rows;
    *(is_add ? &change->is_added : &change->is_removed) = true;
    *(is_add ? &commit->added_count : &commit->changes.removed_count) += 1;
    return OK;
}

static status add_file(void *context, const struct delta_action *add, struct diag *diag)
{
    struct commit *commit = context;
    const struct foreign_change *change =
        hash_table_find(&commit->changes.paths, foreign_key_id(add->key));
    if (change == NULL || !change->is_added)
        return FAIL(diag, ILLEGAL_ARGUMENT, "a Delta commit has changed while it was read");
    commit->adds_again |= change->is_found;
    if (commit->draft->base.is_checked && change->is_found && !change->is_removed)
        TRY(delta_spellings_note(&commit->second_adds, add, diag));
    return delta_snapshot_add(&commit->snapshot, add, change->known);
}

static const char *operation_of(const struct commit *commit)
{
    if (!commit->changes_data)
        return "replace";
    if (commit->changes.removed_count == 0)
        return commit->snapshot.writer.added.position_deletes == 0 && !commit->adds_again
                   ? "append"
                   : "overwrite";
    return commit->added_count == commit->revised_count ? "delete" : "overwrite";
}

static status make_snapshot(struct commit *commit)
{
    status result = OK;
    ASSERT(!commit->is_unclear);
    ASSERT(commit->added_count + commit->changes.removed_count ==
           commit->changes.paths.count + commit->revised_count);
    TRY_OUT(result, delta_snapshot_init(&commit->snapshot, commit->draft));
    TRY_OUT(result, foreign_carry_old_files(&commit->snapshot, &commit->changes));
    if (commit->changes.needs_rebuild)
        goto out;
    TRY_OUT(result, read_actions(commit, 1U << DELTA_ADD, add_file));
    TRY_OUT(result, foreign_snapshot_flush(&commit->snapshot));
    TRY_OUT(result, foreign_snapshot_finish(&commit->snapshot, operation_of(commit)));
out:
    foreign_snapshot_deinit(&commit->snapshot);
    return result;
}

/* --- all files anew --- */

struct rebuild {
    struct foreign_snapshot snapshot;
    struct hash_table paths;
};

static status add_live_file(void *context, const struct delta_action *add, struct diag *diag)
{
    struct rebuild *rebuild = context;
    bool is_new = false;
    TRY(hash_table_add(&rebuild->paths, foreign_key_id(add->key), diag, NULL, &is_new));
    if (!is_new)
        return FAIL(diag, ILLEGAL_ARGUMENT, "the Delta log has the file %.*s twice",
                    STR_ARG(str_cut(add->key, 300)));
    return delta_snapshot_add(&rebuild->snapshot, add, NULL);
}

static status replace_all_files(struct delta_draft *draft, const struct delta_segment *segment)
{
    struct rebuild rebuild = {.paths.allocator = draft->base.store->allocator};
    const struct delta_reading reading = {draft->base.store, 1U << DELTA_ADD, .with_stats = true,
                                          .take = add_live_file, .context = &rebuild};
    const struct json *parent = table_current_json(&draft->base.table);
    bool only_adds = false;
    status result = OK;
    TRY_OUT(result, delta_snapshot_init(&rebuild.snapshot, draft));
    foreign_snapshot_remove_all(&rebuild.snapshot);
    TRY_OUT(result, delta_replay(segment, &reading, draft->base.diag));
    TRY_OUT(result, foreign_snapshot_flush(&rebuild.snapshot));
    only_adds = parent == NULL && rebuild.snapshot.writer.added.position_deletes == 0;
    if (parent != NULL || rebuild.paths.count > 0)
        result = foreign_snapshot_finish(&rebuild.snapshot, only_adds ? "append" : "overwrite");
out:
    foreign_snapshot_deinit(&rebuild.snapshot);
    hash_table_deinit(&rebuild.paths);
    return result;
}

status delta_draft_rebuild(struct delta_draft *draft, const struct delta_segment *segment,
                           int64_t timestamp_ms)
{
    const struct delta_state before = draft->state;
    bool is_new = false;
    TRY(delta_state_replay(draft->base.store, segment, draft->base.arena, draft->base.diag,
                           &draft->state));
    draft->state.timestamp_ms = timestamp_ms;
    TRY(delta__define(draft, &before, &is_new));
    return replace_all_files(draft, segment);
}

/* --- one commit --- */

static bool removes_all_files(const struct commit *commit)
{
    const struct json *summary =
        json_get(table_current_json(&commit->draft->base.table), "summary");
    uint64_t files = 0;
    return str_to_u64(json_text(summary, "total-data-files"), &files) &&
           commit->revised_count == 0 && commit->changes.removed_count == files;
}

static status take_commit(struct commit *commit, const struct delta_segment *segment,
                          struct arena *arena)
{
    struct delta_draft *draft = commit->draft;
    struct delta_state *state = &draft->state;
    const struct schema *schema = draft->base.table.schema;
    struct delta_segment whole;
    bool is_new = false;
    TRY(read_actions(commit, ~0U, note_action));
    state->version = segment->version;
    state->timestamp_ms = commit->info.timestamp_ms;
    draft->has_restore |= commit->info.is_restore;
    if (draft->base.is_checked)
        TRY(delta_check_commit(draft, &commit->before, &commit->info));
    if (commit->info.definition_count > 0) {
        /* An update that changes nothing, but needs the privilege to alter the table. */
        buf_str(&draft->base.updates, STR(",{\"action\":\"set-properties\",\"updates\":{}}"));
        TRY(delta__define(draft, &commit->before, &is_new));
        status named = delta_check_columns(draft, schema);
        if (!is_ok(named) && !commit->info.is_restore && !removes_all_files(commit))
            return named;
        if (!is_ok(named)) { /* A rollback as Iceberg may bring the old files back. */
            diag_reset(draft->base.diag);
            is_new = state->checks_footers = true;
        }
    }
    if (draft->base.is_checked && commit->info.is_dynamic_overwrite &&
        commit->changes.removed_count > 0)
        TRY(delta_check_dynamic_overwrite(draft));
    if (commit->is_unclear)
        return FAIL(draft->base.diag, UNPROCESSABLE, "the commit references a file twice");
    TRY(delta_spellings_check(&commit->spellings, draft->base.store, segment, arena,
                              draft->base.diag));
    if (!is_new || draft->base.table.current == NULL) {
        TRY(commit->changes.paths.count == 0 ? OK : make_snapshot(commit));
        if (!commit->changes.needs_rebuild)
            return delta_spellings_check(&commit->second_adds, draft->base.store, segment, arena,
                                         draft->base.diag);
    }
    TRY(delta_segment_find(draft->base.store, segment->version, arena, draft->base.diag, &whole));
    whole.staged = segment->staged;
    whole.staged_count = segment->staged_count;
    return replace_all_files(draft, &whole);
}

status delta_draft_commit(struct delta_draft *draft, const struct delta_segment *segment,
                          struct str location)
{
    struct foreign_store *store = draft->base.store;
    struct commit commit = {
        .draft = draft,
        .before = draft->state,
        .location = location,
        .changes = {.paths = {store->allocator, sizeof(struct foreign_change)}}};
    struct arena arena;
    if (location.data == NULL)
        return NO_MEMORY(draft->base.diag);
    arena_init(&arena, store->allocator, FOREIGN_ARENA_BYTES_MAX);
    delta_spellings_init(&commit.spellings, store->allocator);
    delta_spellings_init(&commit.second_adds, store->allocator);
    status result = store->reader.read(&store->reader, location, SMALL_COMMIT_BYTES, &arena,
                                       draft->base.diag, &commit.text);
    if (result.code == STATUS_TOO_LARGE) {
        diag_reset(draft->base.diag);
        result = OK;
    }
    if (is_ok(result))
        result = take_commit(&commit, segment, &arena);
    delta_spellings_deinit(&commit.spellings);
    delta_spellings_deinit(&commit.second_adds);
    hash_table_deinit(&commit.changes.paths);
    arena_deinit(&arena);
    return result;
}
