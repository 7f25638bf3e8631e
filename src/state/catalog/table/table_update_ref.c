/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_update_ref.c - branches and tags: set-snapshot-ref, remove-snapshot-ref.
 *
 * The ref "main" and current-snapshot-id always name the same snapshot.
 */
#include "state/catalog/erasure/erasure.h"
#include "state/catalog/table/table_checks.h"

#include <inttypes.h>

enum { REF_NAME_BYTES_MAX = 4096, REF_UPDATES_MAX = 50000 };

status table__ref_get(struct table_edit *edit, struct str name, struct table_ref *out,
                      bool *out_found)
{
    struct key key = table__key_name(edit, PART_REF, name);
    struct str row;
    bool found = false;
    const struct json *json = NULL;
    TRY(table__get(edit, &key, &row, &found));
    if (found) {
        TRY(table__fragment(edit->context, row, &json));
        TRY(table__ref_parse(json, name, edit->context->diag, out));
    }
    *out_found = found;
    return OK;
}

/* A move of main needs no history row, because the header's history row has its snapshot. */
static status put_ref(struct table_edit *edit, const struct table_ref *ref, bool is_move_of_main)
{
    struct key key = table__key_name(edit, PART_REF, ref->name);
    struct buf text;
    table__buf(edit, &text);
    table__ref_write(ref, &text);
    if (!is_move_of_main)
        return table__put_buf(edit, &key, &text);
    TRY(buf_finish(&text, "a ref", edit->context->diag));
    return outbox__row_put(edit->context, &key, buf_view(&text), edit->undo_version);
}

status table__ref_put(struct table_edit *edit, const struct table_ref *ref)
{
    return put_ref(edit, ref, false);
}

/* The time of a snapshot that this edit has added, but not as the last one. It is read from its
 * row. */
static status added_timestamp(struct table_edit *edit, uint64_t ordinal, int64_t *out)
{
    struct str row;
    bool found = false;
    const struct json *json = NULL;
    TRY(table__history_get(edit, PART_SNAPSHOT, ordinal, &row, &found));
    ASSERT(found); /* A snapshot with an index row always has its own row (T4). */
    TRY(table__fragment(edit->context, row, &json));
    return json_need_i64(json, "timestamp-ms", "snapshot", edit->context->diag, out);
}

/* Finds the snapshot, and makes the log entry that it would get. */
static status find_snapshot(struct table_edit *edit, const struct table_ref *ref,
                            struct table_log_entry *out)
{
    struct table_log_entry entry = {.snapshot_id = ref->snapshot_id};
    if (edit->has_added && edit->added_id == ref->snapshot_id) {
        /* Snapshots that this edit adds are numbered from base.next_snapshot (T3). */
        ASSERT(edit->added_index.ordinal >= edit->base.next_snapshot);
        entry.added = true;
        entry.timestamp_ms = table__log_ms(edit, edit->added_ms);
    } else {
        struct table_snapshot_index index;
        bool found = false;
        TRY(table__index_get(edit, ref->snapshot_id, &index, &found));
        if (!found)
            return FAIL(edit->context->diag, ILLEGAL_ARGUMENT,
                        "Cannot set %.*s to unknown snapshot: %" PRId64, STR_ARG(ref->name),
                        ref->snapshot_id);
        /* The ordinal tells whether this edit has added the snapshot (T3). */
        entry.added = index.ordinal >= edit->base.next_snapshot;
        entry.timestamp_ms = table__now_ms(edit);
        if (entry.added) {
            TRY(added_timestamp(edit, index.ordinal, &entry.timestamp_ms));
            entry.timestamp_ms = table__log_ms(edit, entry.timestamp_ms);
        }
    }
    *out = entry;
    return OK;
}

static status move_main(struct table_edit *edit, const struct table_log_entry *entry)
{
    struct table_log_entry *grown =
        table__grow(edit->context->arena, edit->log, edit->log_count, &edit->log_capacity,
                    sizeof(struct table_log_entry));
    if (grown == NULL)
        return FAIL(edit->context->diag, NOMEM, "could not extend the snapshot log");
    edit->log = grown;
    edit->log[edit->log_count++] = *entry;
    edit->now.current_snapshot_id = entry->snapshot_id;
    return OK;
}

status table__update_set_ref(struct table_edit *edit, const struct json *update)
{
    struct diag *diag = edit->context->diag;
    struct str name;
    struct table_ref ref;
    struct table_ref old;
    struct table_log_entry entry;
    bool found = false;
    TRY(json_need_str(update, "ref-name", "set-snapshot-ref", diag, &name));
    if (name.size == 0)
        return FAIL(diag, INVALID, "set-snapshot-ref: ref-name is empty");
    TRY(table__ref_parse(update, name, diag, &ref));
    TRY(table__ref_get(edit, name, &old, &found));
    if (found && table__ref_equal(&old, &ref))
        return OK;
    if (!found && name.size > REF_NAME_BYTES_MAX)
        return FAIL(diag, ILLEGAL_ARGUMENT, "The name of a branch or tag has at most %d bytes",
                    REF_NAME_BYTES_MAX);
    if (++edit->ref_updates > REF_UPDATES_MAX)
        return FAIL(diag, ILLEGAL_ARGUMENT, "A commit sets at most %d branches and tags",
                    REF_UPDATES_MAX);
    bool is_main = str_is(name, "main");
    if (is_main && ref.is_tag)
        return FAIL(diag, ILLEGAL_ARGUMENT, "Cannot set main to a tag, it must be a branch");
    if (!is_main && table__is_followed(&edit->base))
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "Cannot set the %s %.*s on a followed table: the table's writers do not know "
                    "it, so their VACUUM or cleaner would delete its files. Copy the rows that you "
                    "need, or first run: tarn table adopt",
                    ref.is_tag ? "tag" : "branch", STR_ARG(str_cut(name, 200)));
    TRY(find_snapshot(edit, &ref, &entry));
    if (!ref.is_tag && !entry.added)
        TRY(erasure__check_branch(edit, entry.snapshot_id));
    if (!is_main && !ref.is_tag)
        TRY(table__check_branch(edit, entry.snapshot_id));
    old.snapshot_id = ref.snapshot_id;
    TRY(put_ref(edit, &ref, is_main && found && table__ref_equal(&old, &ref)));
    edit->changed = true;
    return is_main ? move_main(edit, &entry) : OK;
}

status table__update_remove_ref(struct table_edit *edit, const struct json *update)
{
    struct str name;
    struct table_ref old;
    bool found = false;
    TRY(json_need_str(update, "ref-name", "remove-snapshot-ref", edit->context->diag, &name));
    if (name.size == 0)
        return OK;
    TRY(table__ref_get(edit, name, &old, &found));
    if (!found)
        return OK;
    struct key key = table__key_name(edit, PART_REF, name);
    TRY(table__delete(edit, &key));
    if (str_is(name, "main"))
        edit->now.current_snapshot_id = TABLE_NO_SNAPSHOT;
    edit->changed = true;
    return OK;
}
