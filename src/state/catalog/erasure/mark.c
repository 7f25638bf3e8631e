/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mark.c - writes a table's mark, and refuses the commits that it rules out.
 *
 * An ordinary append builds on the current snapshot, which no mark names. So it does not read the
 * mark, except in format version 1, where a writer's slow clock could give it a marked position.
 */
#include "state/catalog/erasure/erasure_internal.h"
#include "state/catalog/names.h"
#include "state/catalog/table/table.h"

#include <inttypes.h>

enum { ENTRIES_MAX = 10000 };

status erasure_mark_get(struct catalog_context *context, struct erasure_place place,
                        struct str *out)
{
    const struct key key = key_part(place.warehouse, KEY_TABLE, place.table, PART_PROPERTIES);
    const struct json *properties = NULL;
    TRY(rows__get(context, &key, &properties));
    *out = json_text(properties, ERASED_PROPERTY);
    return OK;
}

static status mark_of(struct table_edit *edit, struct str *out)
{
    struct table_properties *properties = NULL;
    bool may_exist = false;
    *out = STR("");
    TRY(table__property_may_exist(edit, ERASED_PROPERTY, &may_exist));
    if (!may_exist)
        return OK;
    TRY(table__properties(edit, &properties));
    (void)table__property_get(edit, ERASED_PROPERTY, out);
    return OK;
}

static status set_mark(struct table_edit *edit, struct str mark)
{
    edit->sets_erasures = true;
    const status result = mark.size == 0 ? table__property_remove(edit, STR(ERASED_PROPERTY))
                                         : table__property_set(edit, STR(ERASED_PROPERTY), mark);
    edit->sets_erasures = false;
    return result;
}

/* The entry is tarn's own, and changes no row. So it needs neither a lock nor a Delta commit, and a
 * copy stays a copy. */
status erasure_mark_put(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                        const struct catalog_ident *ident, const struct erased_entry *entry)
{
    struct catalog_response response = {.http = 0};
    struct buf mark = rows__buf(context);
    struct catalog__place place;
    struct table_edit edit;
    struct str before;
    uint64_t id = 0;
    size_t count = 0;
    TRY(names__object_find(context, warehouse, ident, CATALOG_OBJECT_TABLE, &place, &id));
    TRY(table__edit_open(&edit, context, &place, id));
    TRY(mark_of(&edit, &before));
    for (struct erased_entry other; erased_next(&before, &other);) {
        const bool is_old = other.id < entry->id &&
                            (other.ranges.size == 0 ||
                             other.due_ms + ERASURE_MEMORY_MS < (uint64_t)catalog_now_ms(context));
        if (other.id == entry->id || is_old)
            continue;
        erased_write(&other, &mark);
        count++;
    }
    if (count >= ENTRIES_MAX)
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "The table has had %d erasures in the last 120 days, which is the limit. Erase "
                    "many keys at once with IN (...)",
                    ENTRIES_MAX);
    erased_write(entry, &mark);
    TRY(buf_finish(&mark, "the mark of a table", context->diag));
    TRY(set_mark(&edit, buf_view(&mark)));
    TRY(table__build_rows(&edit));
    return table__build_version(&edit, &response);
}

/* --- what a mark refuses --- */

/* *out is 0 if the table has no such snapshot. */
static status position_of(struct table_edit *edit, int64_t snapshot, uint64_t *out)
{
    const struct json *json = NULL;
    uint64_t ordinal = 0;
    TRY(table__snapshot_get(edit, snapshot, &json, &ordinal));
    *out = json == NULL ? 0 : erased_position_of(json);
    return OK;
}

status erasure__names(struct table_edit *edit, struct str other_mark, int64_t snapshot, bool *out)
{
    struct str mark;
    uint64_t position = 0;
    TRY(mark_of(edit, &mark));
    if (mark.size + other_mark.size > 0)
        TRY(position_of(edit, snapshot, &position));
    *out = position != 0 && (erased_by(mark, position) | erased_by(other_mark, position)) != 0;
    return OK;
}

status erasure__check_branch(struct table_edit *edit, int64_t snapshot)
{
    struct str mark;
    uint64_t position = 0;
    TRY(mark_of(edit, &mark));
    if (mark.size > 0 && !edit->context->is_erasing)
        TRY(position_of(edit, snapshot, &position));
    const uint64_t id = position == 0 ? 0 : erased_by(mark, position);
    if (id == 0)
        return OK;
    return FAIL(edit->context->diag, ILLEGAL_ARGUMENT,
                "Cannot go back to the snapshot %" PRId64 ": it has rows that the erasure %" PRIu64
                " has removed. Choose a later snapshot. If the erasure was a mistake, run `tarn "
                "erase cancel %" PRIu64 "` first",
                snapshot, id, id);
}

status erasure__check_snapshot(struct table_edit *edit, const struct json *snapshot)
{
    const int64_t parent = json_i64_or(snapshot, "parent-snapshot-id", TABLE_NO_SNAPSHOT);
    struct str mark;
    int64_t picked = 0;
    if (parent != edit->now.current_snapshot_id && parent != TABLE_NO_SNAPSHOT)
        TRY(erasure__check_branch(edit, parent));
    if (str_to_i64(json_text(json_get(snapshot, "summary"), "source-snapshot-id"), &picked))
        TRY(erasure__check_branch(edit, picked));
    if (edit->now.format_version > 1)
        return OK;
    TRY(mark_of(edit, &mark));
    if (erased_by(mark, erased_position_of(snapshot)) == 0)
        return OK;
    return FAIL(edit->context->diag, COMMIT_FAILED,
                "The snapshot's time is from before an erasure of this table. Try again");
}

/* --- marks that arrive --- */

static status refuse_older(struct table_edit *edit, struct str own, struct str mark)
{
    const uint64_t id = erased_later(own, mark);
    if (id == 0)
        return OK;
    return FAIL(edit->context->diag, ILLEGAL_ARGUMENT,
                "Cannot replace %.*s: the erasure %" PRIu64 " has removed rows from it, and its "
                "replacement may still have them. Run the same `tarn erase` on the source first",
                STR_ARG(str_cut(edit->place->dotted, 200)), id);
}

status erasure__adopt(struct table_edit *edit, struct str mark, const struct json *replaced)
{
    struct catalog_context *context = edit->context;
    struct erasure_item item = {.place = {edit->place->warehouse.id, edit->id},
                                .uuid = edit->now.uuid,
                                .location = edit->now.location};
    const struct str own = json_text(replaced, ERASED_PROPERTY);
    if (own.size + mark.size == 0)
        return OK;
    TRY(refuse_older(edit, own, mark));
    TRY(set_mark(edit, mark));
    TRY(erasure__write_name(context, &edit->place->ident, &item.name));
    for (struct erased_entry entry; erased_next(&mark, &entry);) {
        const struct erased_entry known = erased_entry_of(own, entry.id);
        const bool is_news = known.due_ms != entry.due_ms || !str_eq(known.ranges, entry.ranges);
        /* A new table cannot get what its source has removed long ago. */
        const bool is_over = entry.due_ms + ERASURE_DAY_MS < (uint64_t)catalog_now_ms(context);
        if (edit->creating ? !is_over : is_news)
            TRY(erasure__join(context, &entry, &item));
    }
    return OK;
}
