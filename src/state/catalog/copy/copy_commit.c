/* SPDX-License-Identifier: Apache-2.0 */
/*
 * copy_commit.c - the commit that makes a table equal to its source (see copy.h).
 *
 * C1  It is an edit like any other, so the copy has its own versions, metadata files and history.
 * C2  Snapshots that the source has lost expire here too, and their files leave through the gate
 *     for deletes. A snapshot that a point or the history window of this warehouse keeps stays
 *     until a later run. A standby has no window of its own, since its source has one.
 * C3  Numbers that are given out once never go back, even if the source's numbers are lower.
 */
#include "base/hash_table.h"
#include "state/catalog/copy/copy_internal.h"
#include "state/catalog/erasure/erasure.h"
#include "state/catalog/events/events.h"
#include "state/catalog/history/window.h"
#include "state/catalog/lookup.h"
#include "state/catalog/maintenance/maintenance_rules.h"
#include "state/catalog/maintenance/retention.h"
#include "state/catalog/names.h"
#include "state/catalog/removal/commit_check.h"
#include "state/catalog/removal/owner.h"
#include "state/catalog/rows.h"
#include "state/kv/cluster_version.h"

#include <inttypes.h>

static const char what[] = "the commit of a copy";

/* --- the table --- */

static status open_existing(struct table_edit *edit, const struct catalog_copy *copy)
{
    struct catalog_context *context = edit->context;
    uint64_t deletions = 0;
    if (!copy->takes_any)
        TRY(copy__check_mark(edit, json_text(copy->commit, "of")));
    TRY(copy__check_hold(edit));
    TRY(commit_check__count_deletions(context, edit->place->warehouse.id, edit->id, &deletions));
    if (!str_eq(json_text(copy->commit, "base"), edit->base.metadata_location))
        return FAIL(context->diag, COMMIT_FAILED, "The copy has changed while files were copied");
    if (json_u64_or(copy->commit, "deletions", 0) != deletions)
        return FAIL(context->diag, COMMIT_FAILED,
                    "Old files of the copy were deleted while new ones were copied");
    return OK;
}

static status open_new(struct table_edit *edit, struct catalog_context *context,
                       const struct catalog__place *place, const struct json *commit)
{
    const struct json *metadata = json_get(commit, "metadata");
    struct str location;
    struct uuid uuid;
    uint64_t id = 0;
    if (json_text(commit, "base").size > 0)
        return FAIL(context->diag, COMMIT_FAILED, "The copy was dropped while files were copied");
    TRY(catalog__name_must_be_free(context, place, CATALOG_OBJECT_TABLE));
    TRY(catalog__next_id(context, place->warehouse.id, &id));
    table__edit_create(edit, context, place, id, 1);
    edit->changed = true;
    edit->now.uuid = json_text(metadata, "table-uuid");
    if (!uuid_parse(edit->now.uuid, &uuid) || str_eq(edit->now.uuid, json_text(commit, "of")))
        return FAIL(context->diag, INVALID, "%s needs a table-uuid of its own", what);
    TRY(json_need_str(metadata, "location", what, context->diag, &location));
    return table__location_accept(edit, location, "table location", &edit->now.location);
}

/* C3 */
status copy__take_numbers(struct table_edit *edit, const struct json *metadata)
{
    struct table_header *now = &edit->now;
    const struct table_header before = *now;
    struct diag *diag = edit->context->diag;
    int32_t format = 0, column = 0, partition = 0;
    TRY(json_need_i32(metadata, "format-version", what, diag, &format));
    TRY(json_need_i32(metadata, "last-column-id", what, diag, &column));
    TRY(json_need_i32(metadata, "last-partition-id", what, diag, &partition));
    if (format < 1 || format > TABLE_FORMAT_CREATE_MAX)
        return FAIL(diag, UNSUPPORTED, "A table of format version %d cannot be copied", format);
    now->format_version = (int32_t)i64_max(now->format_version, format);
    now->last_column_id = (int32_t)i64_max(now->last_column_id, column);
    now->last_partition_id = (int32_t)i64_max(now->last_partition_id, partition);
    now->last_sequence_number =
        i64_max(now->last_sequence_number, json_i64_or(metadata, "last-sequence-number", 0));
    now->next_row_id = i64_max(now->next_row_id, json_i64_or(metadata, "next-row-id", 0));
    TRY(table__read_extra(edit, metadata));
    edit->changed |= now->format_version != before.format_version ||
                     now->last_column_id != before.last_column_id ||
                     now->last_partition_id != before.last_partition_id ||
                     now->last_sequence_number != before.last_sequence_number ||
                     now->next_row_id != before.next_row_id || !str_eq(now->extra, before.extra);
    return OK;
}

static status set_mark(struct table_edit *edit, const struct catalog_copy *copy)
{
    static const char *const members[] = {"of", "root", "at"};
    static const char *const names[] = {COPY_PROPERTY_OF, COPY_PROPERTY_ROOT, COPY_PROPERTY_AT};
    for (size_t i = 0; i < COUNTOF(members); i++) {
        struct str text;
        TRY(json_need_str(copy->commit, members[i], what, edit->context->diag, &text));
        TRY(table__property_set(edit, str_from(names[i]), text));
    }
    edit->changed |= !edit->now.is_copy;
    edit->now.is_copy = true;
    /* Buckets of two storage services may have the same name, and then no path tells them apart. */
    struct str root = json_text(copy->commit, "root");
    if (copy->takes_name && !catalog_is_within(edit->context, edit->now.location, root)) {
        edit->now.moved_from = root;
        edit->now.moved_ms = 0;
    }
    return copy->ends_mark ? copy__end_mark(edit) : OK;
}

/* --- snapshots --- */

/* A snapshot that the commit adds again only moves in the order, so the window loses nothing. */
static status is_in_window(struct table_edit *edit, const struct window *window,
                           const struct json *added, int64_t id, bool *out)
{
    struct table_snapshot_index index;
    const struct json *json = NULL;
    TRY(table__index_get(edit, id, &index, out));
    *out = *out && window_keeps(window, id, index);
    for (struct json_iter iter = json_iter(added); *out && json_next(&iter, NULL, &json);)
        *out = json_i64_or(json, "snapshot-id", TABLE_NO_SNAPSHOT) != id;
    return OK;
}

/* C2 */
status copy__remove_snapshots(struct table_edit *edit, const struct json *commit, bool *out_has_own)
{
    struct catalog_context *context = edit->context;
    const struct json *ids = json_get(commit, "removed-snapshots");
    const struct json *added = json_get(json_get(commit, "metadata"), "snapshots");
    const struct str mark =
        json_text(json_get(json_get(commit, "metadata"), "properties"), ERASED_PROPERTY);
    struct window window = {.is_on = false};
    struct buf text = rows__buf(context);
    const struct json *json = NULL;
    struct json_writer w;
    json_writer_init(&w, &text);
    jw_object(&w);
    jw_put_array(&w, "snapshot-ids");
    if (json_size(ids) > 0 && !edit->creating && !context->is_for_standby)
        TRY(window_open(context, &edit->place->warehouse, edit->id, &window));
    for (struct json_iter iter = json_iter(ids); json_next(&iter, NULL, &json);) {
        int64_t id = 0;
        if (!json_as_i64(json, &id))
            return FAIL(context->diag, INVALID, "%s: a snapshot id is no number", what);
        bool stays = false, has_erased_rows = false;
        TRY(erasure__names(edit, mark, id, &has_erased_rows));
        if (has_erased_rows) {
            jw_i64(&w, id);
            continue;
        }
        TRY(is_in_window(edit, &window, added, id, &stays));
        status may = points__check_removal(edit, id);
        if (stays || may.code == STATUS_COMMIT_FAILED) {
            diag_reset(context->diag);
            *out_has_own = true;
            continue;
        }
        TRY(may);
        jw_i64(&w, id);
    }
    jw_end(&w);
    jw_end(&w);
    TRY(json_parse_buf(&text, context->diag, &json));
    /* The points were asked above, and do not keep what an erasure has removed at the source. */
    context->is_below_points = true;
    const status removed = table__update_remove_snapshots(edit, json);
    context->is_below_points = false;
    return removed;
}

status copy__add_snapshot(struct table_edit *edit, const struct json *json)
{
    struct diag *diag = edit->context->diag;
    struct table_snapshot_index index = {.ordinal = edit->now.next_snapshot}, other;
    struct key key = table__key_u64(edit, PART_SNAPSHOT, index.ordinal);
    int64_t id = json_i64_or(json, "snapshot-id", TABLE_NO_SNAPSHOT);
    struct buf text;
    bool exists = false;
    table__buf(edit, &text);
    TRY(table__snapshot_write(json, diag, &text));
    TRY(table__check_absolute(json, "manifest-list", edit->now.format_version, diag));
    TRY(table__index_get(edit, id, &other, &exists));
    if (exists)
        return FAIL(diag, PROTECTED,
                    "The snapshot %" PRId64 " of %.*s must be replaced, but a point keeps it. Drop "
                    "the points that cover the table",
                    id, STR_ARG(str_cut(edit->place->dotted, 200)));
    if (json_i64_or(json, "sequence-number", 0) > edit->now.last_sequence_number)
        return FAIL(diag, INVALID, "%s: a snapshot's sequence number is above the table's", what);
    TRY(table__append(edit, &key, buf_view(&text)));
    TRY(table__index_put(edit, id, index));
    edit->now.next_snapshot++;
    edit->now.snapshot_count++;
    edit->changed = true;
    return OK;
}

/* The entry keeps the source's time, so time travel finds the same snapshot in both tables. */
status copy__add_log_entry(struct table_edit *edit, const struct json *json)
{
    struct table_header *now = &edit->now;
    struct key key = table__key_u64(edit, PART_LOG, now->next_log++);
    struct table_snapshot_index index;
    struct buf text;
    int64_t id = 0;
    bool found = false;
    TRY(json_need_i64(json, "snapshot-id", what, edit->context->diag, &id));
    TRY(json_need_i64(json, "timestamp-ms", what, edit->context->diag, &now->last_log_ms));
    table__buf(edit, &text);
    table__object_write(json, &text);
    TRY(buf_finish(&text, "an entry of the snapshot log", edit->context->diag));
    TRY(table__append(edit, &key, buf_view(&text)));
    TRY(table__index_get(edit, id, &index, &found));
    edit->changed = true;
    if (!found) {
        now->dangling_log = now->next_log;
        return OK;
    }
    index.log_end = now->next_log;
    return table__index_put(edit, id, index);
}

static status take_history(struct table_edit *edit, const struct json *commit)
{
    const struct json *metadata = json_get(commit, "metadata"), *json = NULL;
    uint64_t length = edit->base.next_log - edit->base.first_log;
    uint64_t kept = u64_min(json_u64_or(commit, "kept-log", 0), length);
    if (kept < length) {
        edit->log_cut = u64_max(edit->log_cut, edit->base.next_log - kept);
        edit->changed = true;
    }
    for (struct json_iter iter = json_iter(json_get(metadata, "snapshots"));
         json_next(&iter, NULL, &json);)
        TRY(copy__add_snapshot(edit, json));
    for (struct json_iter iter = json_iter(json_get(metadata, "snapshot-log"));
         json_next(&iter, NULL, &json);)
        TRY(copy__add_log_entry(edit, json));
    return OK;
}

/* A standby cannot see which snapshots its source was registered with, so it keeps them all. */
static status take_arrival(struct table_edit *edit, const struct catalog_copy *copy)
{
    struct catalog_context *context = edit->context;
    bool is_loaded = context->is_for_standby && edit->now.snapshot_count > 1, is_known = false;
    TRY(cluster_version_reached(context->view, CLUSTER_VERSION_0_5_1, context->diag, &is_known));
    if (is_known && copy->origin.id != 0)
        edit->now.origin = copy->origin;
    if (!edit->creating || !is_known)
        return OK;
    edit->now.arrived_ms = is_loaded ? catalog_now_ms(context) : copy->arrived_ms;
    edit->now.arrived_count = is_loaded ? edit->now.snapshot_count : copy->arrived_count;
    return OK;
}

/* --- the whole --- */

static bool has_id(const struct json *ids, int64_t wanted)
{
    const struct json *json = NULL;
    int64_t id = 0;
    for (struct json_iter iter = json_iter(ids); json_next(&iter, NULL, &json);)
        if (json_as_i64(json, &id) && id == wanted)
            return true;
    return false;
}

/* Adds the points that keep the table's own snapshots to the refusal of its definitions. */
static status name_points(struct table_edit *edit, const struct json *commit, status refusal)
{
    const struct point_snapshot *kept = BUF_ITEMS(edit->kept_by_points, struct point_snapshot);
    struct catalog_context *context = edit->context;
    struct hash_table named = {.arena = context->arena};
    struct buf names = rows__buf(context);
    for (size_t i = 0; i < BUF_COUNT(edit->kept_by_points, struct point_snapshot); i++) {
        bool is_new = false;
        if (has_id(json_get(commit, "removed-snapshots"), kept[i].id))
            TRY(hash_table_add_text(&named, kept[i].point->name, context->diag, NULL, &is_new));
        if (is_new)
            buf_printf(&names, "%s%.*s", names.size > 0 ? ", " : "", STR_ARG(kept[i].point->name));
    }
    if (refusal.code != STATUS_PROTECTED || names.size == 0)
        return refusal;
    diag_reset(context->diag);
    return FAIL(context->diag, PROTECTED,
                "Points keep snapshots that the source lacks, and the two tables have different "
                "schemas or partition specs with the same id. Save the rows that you need with "
                "`tarn table copy`, and then drop these points: %.*s",
                STR_ARG(str_cut(buf_view(&names), 200)));
}

static status apply(struct table_edit *edit, const struct catalog_copy *copy,
                    struct catalog_response *out)
{
    const struct json *metadata = NULL, *delta = json_get(copy->commit, "delta");
    bool has_own = false;
    TRY(json_need_object(copy->commit, "metadata", what, edit->context->diag, &metadata));
    TRY(copy__take_numbers(edit, metadata));
    edit->removal.keep_files_ms = edit->context->keep_expired_ms;
    TRY(copy__remove_snapshots(edit, copy->commit, &has_own));
    status defined = copy__definitions(edit, metadata, has_own);
    if (!is_ok(defined))
        return name_points(edit, copy->commit, defined);
    TRY(copy__properties(edit, metadata));
    TRY(set_mark(edit, copy));
    TRY(take_history(edit, copy->commit));
    TRY(take_arrival(edit, copy));
    TRY(copy__refs(edit, metadata));
    TRY(copy__statistics(edit, metadata));
    TRY(copy__delta(edit, delta));
    TRY(table__delete_removed(edit));
    if (edit->expired_id != 0)
        TRY(table__put_expired(edit));
    TRY(table__build_rows(edit));
    TRY(table__build_version(edit, out));
    TRY(copy__delta_finish(edit, delta, out));
    return table__respond_header(edit->context, edit->place, edit->id, &edit->now, false, false,
                                 out);
}

status copy__record(struct table_edit *edit, const struct json *delta, struct catalog_response *out)
{
    struct catalog_context *context = edit->context;
    const struct catalog__place *place = edit->place;
    struct catalog_request request = {CATALOG_TABLE_COMMIT, place->warehouse.name, place->ident};
    struct catalog_commit *commit = NULL;
    TRY(ALLOCATE(context->arena, commit, 1, context->diag));
    *commit =
        (struct catalog_commit){request.warehouse, request.ident, edit->id, out->needs_checkpoint};
    commit->replaces_log = json_bool_or(json_get(delta, "staged"), "replaces", false);
    out->commits = commit;
    out->commit_count = 1;
    if (edit->creating)
        TRY(catalog__name_put(context, place, CATALOG_OBJECT_TABLE, edit->id));
    if (!events__are_kept(context))
        return OK;
    TRY(json_parse_document(
        context->arena,
        edit->creating ? STR("{\"requirements\":[{\"type\":\"assert-create\"}]}") : STR("{}"),
        context->diag, &request.body));
    return events__record(context, &request, &place->warehouse, &(struct events_subject){{"", 0}},
                          out);
}

status catalog_copy_commit(struct catalog_context *context,
                           const struct catalog_warehouse *warehouse,
                           const struct catalog_ident *ident, const struct catalog_copy *copy,
                           struct catalog_response *out)
{
    struct catalog_context own = *context;
    struct catalog__place place;
    struct table_edit edit;
    uint64_t id = 0;
    bool found = false;
    own.view = kv_batch_reader(own.batch);
    own.guard = copy__guard(context->guard);
    own.keep_expired_ms = copy->grace_ms != 0 ? copy->grace_ms : RETENTION_GRACE_MS;
    *out = (struct catalog_response){.http = 0};
    TRY(owner_check_held(warehouse, "The copy", own.diag));
    TRY(names__ident_check(&own, ident));
    TRY(catalog__place_find(&own, warehouse, ident, &place));
    TRY(catalog__name_find(&own, &place, CATALOG_OBJECT_TABLE, &id, &found));
    if (found) {
        TRY(table__edit_open(&edit, &own, &place, id));
        TRY(open_existing(&edit, copy));
    } else {
        TRY(open_new(&edit, &own, &place, copy->commit));
    }
    TRY(apply(&edit, copy, out));
    if (found)
        TRY(maintenance__note_copy(&own, warehouse->id, id));
    return edit.changed ? copy__record(&edit, json_get(copy->commit, "delta"), out) : OK;
}
