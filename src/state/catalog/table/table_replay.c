/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_replay.c - recognizes a commit that has already happened, and is sent again without an
 * Idempotency-Key.
 *
 * Some clients repeat a commit by themselves when its answer was lost. If the second one is
 * refused, they delete the files that they have written, although the table has these files by
 * then. A snapshot has a random id, and names a manifest list that was written for it alone. So a
 * commit that adds a snapshot which the table has, with all members equal, is the commit that has
 * added it. Such a commit is answered as a success.
 *
 * R1  Every snapshot that the commit adds is in the table and equal, or the server has put it after
 *     another one (append_race.c). A snapshot that differs is a conflict.
 * R2  Every branch or tag that the commit sets was set. Main: the snapshot is in the log. Another
 *     branch: the snapshot is its newest one or an ancestor of that, since there may have been
 *     other commits meanwhile. A tag: it names the snapshot. Otherwise the snapshot was only staged
 *     before, and this is a new commit.
 * R3  A commit is checked as a whole, before any part of it is applied. Its first run has changed
 *     the state that its requirements expect. So a change that adds no snapshot (a new schema, a
 *     new table) cannot be checked by itself: it came with the snapshots of the other changes
 *     (transaction.c, X4).
 *
 * A commit without snapshots is handled as usual: its client has no files to lose.
 */
#include "state/catalog/table/table.h"

/*
 * How many commits to a table's branches may come between a commit and its repetition. Reading so
 * many takes a few milliseconds, however many refs the commit sets. Clients repeat a commit after
 * seconds or minutes.
 */
enum { ANCESTORS_MAX = 1000 };

struct replay {
    int ancestors;   /* ancestors that were looked at */
    int64_t main_id; /* the snapshot that main is set to last; TABLE_NO_SNAPSHOT: none */
};

static status parent_of(struct table_edit *edit, uint64_t ordinal, int64_t *out)
{
    const struct json *snapshot = NULL;
    struct str row;
    bool found = false;
    *out = TABLE_NO_SNAPSHOT;
    TRY(table__history_get(edit, PART_SNAPSHOT, ordinal, &row, &found));
    if (found)
        TRY(table__fragment(edit->context, row, &snapshot));
    (void)json_as_i64(json_get(snapshot, "parent-snapshot-id"), out);
    return OK;
}

/* Whether `newest` is the snapshot or was built on it. A parent was added before its children, so
 * the search ends at snapshots that are older than the one it looks for. */
static status is_in_history(struct table_edit *edit, struct replay *replay, int64_t newest,
                            int64_t id, bool *out)
{
    struct table_snapshot_index wanted = {.ordinal = 0};
    struct table_snapshot_index at = {.ordinal = 0};
    bool found = false;
    TRY(table__index_get(edit, id, &wanted, &found));
    for (; replay->ancestors < ANCESTORS_MAX && found && newest != id; replay->ancestors++) {
        TRY(table__index_get(edit, newest, &at, &found));
        found = found && at.ordinal > wanted.ordinal;
        if (found)
            TRY(parent_of(edit, at.ordinal, &newest));
    }
    *out = found && newest == id;
    return OK;
}

/* R2. If a commit sets main several times, only the last snapshot is in the log. */
static status ref_was_set(struct table_edit *edit, const struct json *update, struct replay *replay,
                          bool *out)
{
    struct str name = {"", 0};
    int64_t id = TABLE_NO_SNAPSHOT;
    struct table_ref ref;
    bool found = false;
    if (!json_as_str(json_get(update, "ref-name"), &name) || name.size == 0 ||
        !json_as_i64(json_get(update, "snapshot-id"), &id))
        return OK;
    if (str_eq(name, STR("main"))) {
        replay->main_id = id;
        *out = true;
        return OK;
    }
    TRY(table__ref_get(edit, name, &ref, &found));
    *out = found && ref.snapshot_id == id;
    if (found && !*out && !ref.is_tag)
        return is_in_history(edit, replay, ref.snapshot_id, id, out);
    return OK;
}

static status has_happened(struct table_edit *edit, const struct json *update,
                           struct replay *replay, bool *out)
{
    struct str action = {"", 0};
    *out = false;
    if (!json_as_str(json_get(update, "action"), &action))
        return OK;
    if (str_eq_nocase(action, STR("add-snapshot")))
        return table__snapshot_is_there(edit, json_get(update, "snapshot"), out);
    if (str_eq_nocase(action, STR("set-snapshot-ref")))
        return ref_was_set(edit, update, replay, out);
    *out = true; /* it was set together with the snapshots */
    return OK;
}

/* R2 for main: only the last snapshot is in the log. */
static status main_was_set(struct table_edit *edit, const struct replay *replay, bool *out)
{
    struct table_snapshot_index index = {.log_end = 0};
    bool found = false;
    TRY(table__index_get(edit, replay->main_id, &index, &found));
    *out = found && index.log_end != 0;
    return OK;
}

static bool adds_snapshots(const struct json *updates)
{
    struct json_iter iter = json_iter(updates);
    const struct json *update;
    struct str action;
    while (json_next(&iter, NULL, &update))
        if (json_as_str(json_get(update, "action"), &action) &&
            str_eq_nocase(action, STR("add-snapshot")))
            return true;
    return false;
}

static status all_happened(struct table_edit *edit, const struct table__commit_request *changes,
                           size_t count, bool *out)
{
    struct replay replay = {.main_id = TABLE_NO_SNAPSHOT};
    bool happened = true;
    for (size_t i = 0; i < count && happened; i++) {
        struct json_iter iter = json_iter(changes[i].updates);
        const struct json *update;
        while (happened && json_next(&iter, NULL, &update))
            TRY(has_happened(edit, update, &replay, &happened));
    }
    if (happened && replay.main_id != TABLE_NO_SNAPSHOT)
        TRY(main_was_set(edit, &replay, &happened));
    *out = happened;
    return OK;
}

status table__replay(struct catalog_context *context, const struct catalog__place *place,
                     uint64_t id, const struct table__commit_request *changes, size_t change_count,
                     enum table__replay *out)
{
    /* Only rows are read. The header, which commits need, is not read for this. */
    struct table_edit edit = {.context = context, .place = place, .id = id};
    bool adds = false;
    bool happened = false;
    for (size_t i = 0; i < change_count && !adds; i++)
        adds = adds_snapshots(changes[i].updates);
    if (adds && id != 0)
        TRY(all_happened(&edit, changes, change_count, &happened));
    *out = !adds ? TABLE_REPLAY_SILENT : happened ? TABLE_REPLAY_DONE : TABLE_REPLAY_NEW;
    return OK;
}
