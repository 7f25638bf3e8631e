/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_checks.c - finds the reasons to check a version before the answer.
 *
 * An ordinary append has no reason, and must stay cheap: it costs one row, the table's mark, and a
 * search of the properties' text.
 */
#include "state/catalog/table/table_checks.h"

#include "base/property.h"
#include "state/catalog/erasure/erasure.h"
#include "state/catalog/removal/borrowing.h"
#include "state/catalog/removal/commit_check.h"
#include "state/catalog/removal/owner.h"
#include "state/catalog/table/added_names.h"
#include "state/kv/cluster_version.h"
#include "table/delta/properties.h"
#include "table/rewrite/contested.h"
#include "table/rewrite/file_census.h"
#include "table/rewrite/fit.h"

#include <inttypes.h>

static status is_on(struct table_edit *edit, const char *property, bool *out)
{
    struct table_properties *properties;
    struct str text;
    TRY(table__properties(edit, &properties));
    *out = table__property_get(edit, property, &text) && property_is_true(text);
    return OK;
}

/* Whether tarn writes one. For an Iceberg commit, `edit->delta` is set only after the checks. */
static bool has_delta_log(const struct table_edit *edit)
{
    return edit->base.delta_mode == DELTA_CLOSED || edit->base.delta_mode == DELTA_BY_CATALOG;
}

/* The reasons that the table's state gives to anything that a commit adds. */
static status begin_version(struct table_edit *edit, struct checked_version *out)
{
    *out = (struct checked_version){.warehouse = edit->place->warehouse.id,
                                    .table = edit->id,
                                    .uuid = edit->now.uuid,
                                    .folder = edit->now.location,
                                    .moved_from = edit->now.moved_from,
                                    .schema_id = edit->base.current_schema_id,
                                    .spec_id = edit->now.default_spec_id};
    TRY(commit_check__get_mark(edit->context, out->warehouse, edit->id, &out->mark));
    out->reasons = (out->mark.at_ms != 0 ? CHECK_LOST_ORPHANS : 0U) |
                   (out->moved_from.size > 0 ? CHECK_MOVED : 0U);
    return OK;
}

static status note(struct table_edit *edit, struct checked_version *version, int64_t base,
                   const struct check_outcome **out)
{
    struct catalog_context *context = edit->context;
    uint64_t ordinal = 0;
    TRY(table__snapshot_get(edit, base, &version->base, &ordinal));
    version->base_location = json_text(version->base, "manifest-list");
    if (version->snapshot != NULL)
        version->location = json_text(version->snapshot, "manifest-list");
    TRY(is_on(edit, COMMIT_MISSING_PROPERTY, &version->allows_missing));
    TRY(is_on(edit, COMMIT_REPEATED_PROPERTY, &version->allows_repeats));
    version->allows_missing |= context->files_check->allows_missing;
    version->wants_filter = (uint64_t)catalog_now_ms(context) < version->mark.unsure_until_ms;
    TRY(commit_check_note(context->files_check, version, context->diag, out));
    if ((*out)->finding.size > 0)
        return FAIL(context->diag, ILLEGAL_ARGUMENT, "%.*s", STR_ARG((*out)->finding));
    if ((*out)->has_suspect && version->wants_filter)
        return FAIL(context->diag, HELD,
                    "A search for orphans that was interrupted may still delete files of this "
                    "commit; try again in three minutes");
    return OK;
}

status table__check_statistics(struct table_edit *edit, struct str location)
{
    struct checked_version version;
    const struct check_outcome *outcome = NULL;
    if (edit->context->files_check == NULL || location.size == 0)
        return OK;
    TRY(begin_version(edit, &version));
    version.location = location;
    version.is_statistics = true;
    return version.reasons == 0 ? OK : note(edit, &version, TABLE_NO_SNAPSHOT, &outcome);
}

/* --- new snapshots --- */

/* The reasons of a snapshot that is no append. */
static status find_delete_reasons(struct table_edit *edit, struct str operation,
                                  struct checked_version *version)
{
    const struct catalog_context *context = edit->context;
    bool allows_revival = false;
    if (context->task_owns_deletes)
        return OK;
    version->reasons |= str_is(operation, "replace") ? 0U : CHECK_REMOVES;
    TRY(is_on(edit, COMMIT_REVIVE_PROPERTY, &allows_revival));
    if (allows_revival)
        return OK;
    version->reasons |= edit->now.format_version >= 3 ? CHECK_VECTORS : 0U;
    version->needs_proof = context->quirks.loses_deletes;
    if (context->quirks.loses_deletes) {
        struct table_items *specs;
        TRY(table__specs(edit, &specs));
        version->reasons |= specs->count > 1 ? CHECK_SPECS : 0U;
    }
    return OK;
}

static status find_reasons(struct table_edit *edit, struct checked_version *version)
{
    const struct catalog_context *context = edit->context;
    struct str operation = json_text(json_get(version->snapshot, "summary"), "operation");
    bool is_replace = str_is(operation, "replace"), has_mapping = false;
    if (is_replace && context->files_check->is_for_task)
        version->reasons |= CHECK_REWRITE;
    /* The files of a followed table are its writers' concern. The commit of a Delta client was
     * checked when it was translated, and its RESTORE drops vectors and brings files back on
     * purpose. */
    if (edit->delta != NULL || table__is_followed(&edit->now))
        return OK;
    if (has_delta_log(edit))
        version->reasons |= CHECK_DELTA_LOG;
    if (!is_replace && !str_is(operation, "delete")) /* add_files gives a table a name mapping */
        TRY(table__property_may_exist(edit, NAME_MAPPING_PROPERTY, &has_mapping));
    version->reasons |=
        (has_mapping ? CHECK_BY_NAME : 0U) | (version->mark.narrowed_ms != 0 ? CHECK_NARROWED : 0U);
    return str_is(operation, "append") ? OK : find_delete_reasons(edit, operation, version);
}

static status record_names(struct table_edit *edit, struct checked_version *version,
                           struct str names, uint64_t *in_name_row)
{
    struct catalog_context *context = edit->context;
    struct commit_check_mark *mark = &version->mark;
    bool is_known = false;
    TRY(cluster_version_reached(context->view, CLUSTER_VERSION_0_5_1, context->diag, &is_known));
    if (!is_known)
        return OK;
    TRY(added_names_put(context, (struct added_names_table){version->warehouse, edit->id},
                        ++mark->name_rows, *in_name_row, names));
    *in_name_row = mark->name_rows;
    return commit_check__put_mark(context, version->warehouse, edit->id, mark);
}

/* If the request waits for one version of a table, its later ones cost no further round. */
static bool is_read_anyway(const struct table_edit *edit)
{
    const struct commit_check *check = edit->context->files_check;
    for (const struct checked_version *each = check->first; each != NULL; each = each->next)
        if (each->table == edit->id && each->noted_in == check->evaluation)
            return true;
    return false;
}

status table__check_new_snapshot(struct table_edit *edit, const struct json *snapshot,
                                 struct table_snapshot_index *in_index)
{
    struct catalog_context *context = edit->context;
    struct checked_version version;
    const struct check_outcome *outcome = NULL;
    const int64_t parent = json_i64_or(snapshot, "parent-snapshot-id", TABLE_NO_SNAPSHOT);
    TRY(erasure__check_snapshot(edit, snapshot));
    TRY(begin_version(edit, &version));
    TRY(added_names_newest(context, (struct added_names_table){version.warehouse, edit->id},
                           version.mark.name_rows, parent, &in_index->name_row));
    if (context->files_check == NULL)
        return OK;
    version.snapshot = snapshot;
    TRY(find_reasons(edit, &version));
    if (version.reasons == 0 && !is_read_anyway(edit))
        return OK;
    /* The request's own rows of names must not look like a change since the check. */
    struct checked_version noted = version;
    struct catalog_context before = *context;
    before.view = kv_batch_base(context->batch);
    TRY(commit_check__get_mark(&before, version.warehouse, edit->id, &noted.mark));
    TRY(note(edit, &noted, parent, &outcome));
    if (outcome->names.size > 0)
        TRY(record_names(edit, &version, outcome->names, &in_index->name_row));
    if (outcome->facts.size == 0)
        return OK;
    in_index->facts = outcome->facts;
    return borrowing_add(context, (struct borrower){version.warehouse, edit->id}, outcome->folders,
                         outcome->folder_count);
}

/* --- returns to older snapshots --- */

/* A branch is read with the newest schema, and a replace may have changed a column's type. */
static status check_types(struct table_edit *edit, const struct json *snapshot)
{
    const struct schema *then = NULL, *now = NULL;
    int32_t id = (int32_t)json_i64_or(snapshot, "schema-id", edit->now.current_schema_id);
    if (id == edit->now.current_schema_id)
        return OK;
    TRY(table__schema_find(edit, id, &then));
    TRY(table__schema_find(edit, edit->now.current_schema_id, &now));
    const struct schema_field *field =
        then == NULL || now == NULL ? NULL : fit_schemas(then, now, false);
    if (field == NULL)
        return OK;
    return FAIL(edit->context->diag, ILLEGAL_ARGUMENT,
                "Cannot set the branch: the column %.*s had another type in that snapshot, so the "
                "branch would show wrong values. Set a tag instead, or use `tarn restore`, which "
                "also sets the schema back",
                STR_ARG(str_cut(field->full_name, 200)));
}

status table__check_branch(struct table_edit *edit, int64_t snapshot_id)
{
    const struct json *snapshot = NULL;
    uint64_t ordinal = 0;
    /* A restore and a standby repeat what the table really was. */
    if (edit->base.delta_mode != DELTA_BY_CATALOG &&
        (edit->context->renews_schemas || edit->context->is_for_standby))
        return OK;
    TRY(table__snapshot_get(edit, snapshot_id, &snapshot, &ordinal));
    return check_types(edit, snapshot);
}

static status note_return(struct table_edit *edit, const struct json *snapshot, int64_t base,
                          struct str metadata_location)
{
    struct checked_version version = {.warehouse = edit->place->warehouse.id,
                                      .table = edit->id,
                                      .reasons = CHECK_RETURN,
                                      .snapshot = snapshot,
                                      .uuid = edit->now.uuid,
                                      .folder = edit->now.location,
                                      .metadata_location = metadata_location};
    const struct check_outcome *outcome = NULL;
    return note(edit, &version, base, &outcome);
}

static status check_return(struct table_edit *edit)
{
    const struct json *snapshot = NULL;
    int64_t id = edit->now.current_snapshot_id;
    uint64_t ordinal = 0;
    if (id == edit->base.current_snapshot_id || (edit->has_added && edit->added_id == id) ||
        table__is_followed(&edit->now) || edit->context->is_for_standby)
        return OK;
    TRY(table__snapshot_get(edit, id, &snapshot, &ordinal));
    if (snapshot == NULL || ordinal >= edit->base.next_snapshot)
        return OK;
    if (!has_delta_log(edit) && !edit->context->renews_schemas) /* A Delta log has its own rule. */
        TRY(check_types(edit, snapshot));
    return note_return(edit, snapshot, edit->base.current_snapshot_id, STR(""));
}

status table__check_undrop(struct catalog_context *context, const struct catalog__place *place,
                           uint64_t id)
{
    struct table_edit *edit = NULL;
    const struct json *snapshot = NULL;
    uint64_t ordinal = 0;
    if (context->files_check == NULL)
        return OK;
    TRY(ALLOCATE(context->arena, edit, 1, context->diag));
    TRY(table__edit_open(edit, context, place, id));
    TRY(table__snapshot_get(edit, edit->now.current_snapshot_id, &snapshot, &ordinal));
    return snapshot == NULL || table__is_followed(&edit->now)
               ? OK
               : note_return(edit, snapshot, TABLE_NO_SNAPSHOT, edit->now.metadata_location);
}

/* --- after all updates --- */

static status mark_if_narrowed(struct table_edit *edit)
{
    struct catalog_context *context = edit->context;
    const struct schema *before = NULL, *now = NULL;
    struct commit_check_mark mark;
    bool is_known = false;
    if (edit->creating || edit->now.current_schema_id == edit->base.current_schema_id)
        return OK;
    TRY(table__schema_find(edit, edit->base.current_schema_id, &before));
    TRY(table__schema_find(edit, edit->now.current_schema_id, &now));
    TRY(cluster_version_reached(context->view, CLUSTER_VERSION_0_5_1, context->diag, &is_known));
    if (!is_known || before == NULL || now == NULL || fit_schemas(before, now, true) == NULL)
        return OK;
    TRY(commit_check__get_mark(context, edit->place->warehouse.id, edit->id, &mark));
    mark.narrowed_ms = (uint64_t)catalog_now_ms(context);
    return commit_check__put_mark(context, edit->place->warehouse.id, edit->id, &mark);
}

static status list_contested(struct table_edit *edit, struct checked_version *version)
{
    struct contested_properties texts = {STR(""), STR(""), STR("")};
    const struct schema *now = NULL;
    (void)table__property_get(edit, NAME_MAPPING_PROPERTY, &texts.mapping);
    (void)table__property_get(edit, SETTLED_CONVERTED, &texts.converted);
    (void)table__property_get(edit, SETTLED_DISCARDED, &texts.discarded);
    TRY(table__schema_find(edit, edit->now.current_schema_id, &now));
    return now == NULL ? OK
                       : contested_list(now, &texts, edit->context->files_check->arena,
                                        edit->context->diag, &version->contested);
}

static status copy_definitions(struct table_edit *edit, struct checked_version *version)
{
    struct arena *arena = edit->context->files_check->arena;
    struct key key = table__key_i32(edit, PART_SCHEMA, edit->now.current_schema_id);
    struct table_items *specs;
    struct buf text;
    struct str row;
    bool found = false;
    if (table__property_get(edit, NAME_MAPPING_PROPERTY, &row))
        TRY(TEXT_COPY(arena, version->mapping, row, edit->context->diag));
    TRY(table__get(edit, &key, &row, &found));
    if (found)
        TRY(json_parse_document(arena, row, edit->context->diag, &version->schema));
    TRY(table__specs(edit, &specs));
    buf_init(&text, arena, TABLE_VALUE_MAX);
    buf_byte(&text, '[');
    for (size_t i = 0; i < specs->count; i++) {
        buf_str(&text, i == 0 ? STR("") : STR(","));
        spec_write(specs->items[i].value, specs->items[i].id, &text);
    }
    buf_byte(&text, ']');
    return json_parse_buf(&text, edit->context->diag, &version->specs);
}

/* A Hive client has written its next metadata file already, which would look like a fork. */
static status check_first_since_import(struct table_edit *edit)
{
    const struct table_header *base = &edit->base;
    const struct check_outcome *outcome = NULL;
    struct checked_version version;
    bool is_imported = false;
    if (!edit->changed || base->arrived_ms == 0 || base->last_updated_ms > base->arrived_ms ||
        edit->context->hive != NULL || table__is_followed(&edit->now))
        return OK;
    TRY(owner_is_imported(edit->context, edit->place->warehouse.id, edit->id, &is_imported));
    if (!is_imported)
        return OK;
    TRY(begin_version(edit, &version));
    version.reasons = CHECK_IMPORTED;
    version.is_statistics = true; /* It has no snapshot. */
    return note(edit, &version, TABLE_NO_SNAPSHOT, &outcome);
}

status table__finish_checks(struct table_edit *edit)
{
    const struct commit_check *check = edit->context->files_check;
    if (check == NULL)
        return OK;
    TRY(check_first_since_import(edit));
    TRY(mark_if_narrowed(edit));
    for (struct checked_version *each = edit->has_added ? check->first : NULL; each != NULL;
         each = each->next) {
        if (each->table != edit->id || each->warehouse != edit->place->warehouse.id ||
            !commit_check_wants(check, each))
            continue;
        if ((each->reasons & CHECK_BY_NAME) != 0)
            TRY(list_contested(edit, each));
        if ((each->reasons & (CHECK_REWRITE | CHECK_NARROWED)) != 0)
            TRY(copy_definitions(edit, each));
    }
    return check_return(edit);
}
