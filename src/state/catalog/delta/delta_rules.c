/* SPDX-License-Identifier: Apache-2.0 */
/*
 * delta_rules.c - the edits that a table with a Delta log refuses, as far as no file must be read.
 *
 * R1  A followed table changes only by its log.
 * R2  A client or task that removes a snapshot may delete its files. Delta promises them for the
 *     time of delta.deletedFileRetentionDuration after the next version.
 * R3  A log never stays behind its table unnoticed: it ends by a commit that says so.
 * R4  A released table has only the branch main. VACUUM would delete the files of other refs.
 */
#include "base/property.h"
#include "state/catalog/delta/delta_internal.h"
#include "state/catalog/history/points.h"
#include "state/catalog/removal/owner.h"
#include "table/foreign/choices.h"

status delta__mode_of(struct table_edit *edit, enum delta_mode *out)
{
    struct catalog_context *context = edit->context;
    struct str text = STR("");

    *out = DELTA_OFF;
    if (!table__property_get(edit, DELTA_ENABLED, &text) || str_eq_nocase(text, STR("false")))
        return OK;
    if (!property_is_true(text))
        return FAIL(context->diag, ILLEGAL_ARGUMENT, DELTA_ENABLED " must be true or false");
    if (!delta_mode_parse(table__property_get(edit, DELTA_WRITERS, &text) ? text : STR(""), out))
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    DELTA_WRITERS " must be none, catalog or path");
    return OK;
}

static bool is_changed(const struct table_delta *delta, struct str name)
{
    const struct json *before = json_get_str(delta->before, name);
    const struct json *after = json_get_str(delta->after, name);

    return before == NULL || after == NULL ? before != after : !json_equal(before, after);
}

static bool changes_settings(const struct table_delta *delta)
{
    const struct json *sides[] = {delta->before, delta->after}, *value;
    struct str name;

    for (size_t i = 0; i < COUNTOF(sides) && delta->before != delta->after; i++)
        for (struct json_iter iter = json_iter(sides[i]); json_next(&iter, &name, &value);)
            if (str_starts(name, STR("delta.")) && is_changed(delta, name))
                return true;
    return false;
}

static bool changes_table(const struct table_edit *edit)
{
    return edit->now.current_snapshot_id != edit->base.current_snapshot_id ||
           edit->now.current_schema_id != edit->base.current_schema_id ||
           edit->now.default_spec_id != edit->base.default_spec_id || changes_settings(edit->delta);
}

bool delta__is_news(const struct table_edit *edit)
{
    return changes_table(edit) || edit->delta->from != edit->delta->to;
}

/* The manifests hold instants, so another zone needs new ones. Only the follower writes those. */
static status check_followed_zone(struct table_edit *edit)
{
    const struct table_delta *delta = edit->delta;
    struct catalog_delta_log log;
    bool is_changed = false;

    TRY(delta__check_choices(edit, delta->before, delta->after, &is_changed));
    if (!is_changed)
        return OK;
    if (delta->to != DELTA_BY_PATH)
        return FAIL(edit->context->diag, ILLEGAL_ARGUMENT,
                    "Set " FOREIGN_TIME_ZONE " first, and adopt the table by a later commit");
    TRY(delta__read_log(edit->context, edit->place->warehouse.id, edit->id, &edit->base, &log));
    return delta__follow_anew(edit, log.state);
}

/* Without a zone, a shared table has no such times, or has taken them as UTC in an old release. */
static status check_shared_zone(struct table_edit *edit)
{
    struct str before = foreign_zone_name(edit->delta->before);
    struct str after = foreign_zone_name(edit->delta->after);

    if (edit->base.current_snapshot_id == TABLE_NO_SNAPSHOT ||
        str_eq(before.size > 0 ? before : STR("UTC"), after.size > 0 ? after : STR("UTC")))
        return OK;
    return FAIL(edit->context->diag, ILLEGAL_ARGUMENT,
                "Cannot change " FOREIGN_TIME_ZONE " of a shared table, because its files would "
                "keep their old times. Run `tarn table release`, and then `tarn table adopt` with "
                "--time-zone");
}

/* A table that follows a Delta log may change only through that log (R1). */
static status check_followed(struct table_edit *edit)
{
    const struct table_delta *delta = edit->delta;
    struct diag *diag = edit->context->diag;

    if (delta->to == DELTA_OFF)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "Delta's writers own the files of this table. Before you turn its log off, "
                    "run: tarn table adopt");
    if (changes_table(edit) || edit->now.next_snapshot != edit->base.next_snapshot ||
        edit->now.format_version != edit->base.format_version || edit->schemas.count > 0 ||
        is_changed(delta, STR("gc.enabled")) || is_changed(delta, STR("write.metadata.path")))
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "The table %.*s is read-only: it follows a Delta log that others write by "
                    "path. To write it here, run: tarn table adopt",
                    STR_ARG(str_cut(edit->place->dotted, 200)));
    TRY(check_followed_zone(edit));
    /* An adoption writes a commit that shuts out those who open the table by its path. */
    return delta->to == DELTA_BY_PATH ? OK
                                      : owner_check(edit->context, &edit->place->warehouse,
                                                    edit->id, "Adopting a Delta table");
}

/* R2. The entry at log_cut tells when the newest of the removed snapshots was replaced. */
static status check_retention(struct table_edit *edit)
{
    struct catalog_context *context = edit->context;
    int64_t retention_ms = delta_file_retention_ms(edit->delta->before);
    const struct json *entry = NULL;
    struct str row;
    bool found = false;

    if (edit->log_cut <= edit->base.first_log || context->is_below_points)
        return OK;
    if (edit->log_cut < edit->base.next_log)
        TRY(table__history_get(edit, PART_LOG, edit->log_cut, &row, &found));
    if (found)
        TRY(table__fragment(context, row, &entry));
    if (json_i64_or(entry, "timestamp-ms", INT64_MAX) <= catalog_now_ms(context) - retention_ms)
        return OK;
    return FAIL(
        context->diag, ILLEGAL_ARGUMENT,
        "Cannot remove the snapshots: Delta's readers may still need their files. Expire "
        "older ones, or lower delta.deletedFileRetentionDuration (7 days if it is not set)");
}

/* *out is NULL if the table has no such ref besides main. */
static status find_other_ref(struct table_edit *edit, bool only_branches, const struct json **out)
{
    struct catalog_context *context = edit->context;
    struct key prefix = table__key(edit, PART_REF);
    struct kv_cursor *cursor = NULL;
    status result = OK;

    TRY(kv_scan_prefix(context->view, context->arena, key_str(&prefix), context->diag, &cursor));
    do {
        struct str key, row;
        bool found = false;
        *out = NULL;
        result = kv_next(cursor, context->diag, &key, &row, &found);
        if (is_ok(result) && found)
            result = table__fragment(context, row, out);
    } while (is_ok(result) && *out != NULL &&
             (str_is(json_text(*out, "name"), "main") ||
              (only_branches && !str_is(json_text(*out, "type"), "branch"))));
    kv_close(cursor);
    return result;
}

status delta__check_no_branch(struct table_edit *edit)
{
    const struct json *ref = NULL;

    TRY(find_other_ref(edit, true, &ref));
    return ref == NULL
               ? OK
               : FAIL(
                     edit->context->diag, ILLEGAL_ARGUMENT,
                     "The commit changes the type of a column, so the branch %.*s would show wrong "
                     "values. Drop it with `tarn table drop-ref`, or give the column a new name",
                     STR_ARG(str_cut(json_text(ref, "name"), 200)));
}

/* A released table may have only main, since VACUUM would delete the files of other refs (R4). */
static status check_only_main(struct table_edit *edit)
{
    struct catalog_context *context = edit->context;
    const struct json *ref = NULL;
    const struct point_object table = {edit->place->warehouse.id, edit->id,
                                       edit->place->namespace_id};

    TRY(find_other_ref(edit, false, &ref));
    if (ref == NULL)
        return points_refuse(context, table, STR("Cannot release the table"));
    return FAIL(
        context->diag, ILLEGAL_ARGUMENT,
        "Cannot release the table: Delta's VACUUM would delete the files of the %.*s %.*s. "
        "Copy the rows that you need, and drop all refs except main with `tarn table drop-ref`",
        STR_ARG(json_text(ref, "type")), STR_ARG(str_cut(json_text(ref, "name"), 200)));
}

status delta__check_edit(struct table_edit *edit)
{
    const struct table_delta *delta = edit->delta;
    struct diag *diag = edit->context->diag;
    bool has_log = edit->base.delta_versions > 0;

    if (delta->from != DELTA_OFF && !str_eq(edit->now.location, edit->base.location))
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "A table cannot move while it has a Delta log: set " DELTA_ENABLED
                    " to false first");
    if (is_changed(delta, STR(DELTA_FOLLOWED)))
        return FAIL(diag, ILLEGAL_ARGUMENT, "Only tarn sets the property " DELTA_FOLLOWED);
    bool is_mapped = has_log && json_get(delta->before, DELTA_MAPPING) != NULL;
    if ((delta->from > DELTA_CLOSED || is_mapped) &&
        is_changed(delta, STR(NAME_MAPPING_PROPERTY)) &&
        edit->now.current_schema_id == edit->base.current_schema_id)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "The files of Delta's writers need the property " NAME_MAPPING_PROPERTY
                    " as it is");
    if (delta->from == DELTA_BY_PATH)
        return check_followed(edit);
    if (delta->from == DELTA_BY_CATALOG)
        TRY(check_shared_zone(edit));
    if (delta->to == DELTA_BY_PATH && !has_log)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "The table has no Delta log to release: set " DELTA_ENABLED " to true first. "
                    "A Delta table that exists comes in by: tarn import");
    if (delta->to == DELTA_BY_PATH)
        TRY(check_only_main(edit));
    return has_log ? check_retention(edit) : OK;
}

status delta__check_leaving(struct catalog_context *context, const struct catalog__place *place,
                            uint64_t id, bool *in_purges)
{
    bool is_client = context->delta != NULL && context->delta->is_client;
    struct table_header header;

    TRY(table__header_get(context->view, context->arena, place->warehouse.id, id, context->diag,
                          &header));
    /* Giving the table away would leave its Delta log stale without telling readers (R3). */
    if (in_purges == NULL && header.delta_versions > 0)
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "The Delta log of %.*s would keep showing old rows. Set " DELTA_ENABLED
                    " to false first, or run: tarn table release",
                    STR_ARG(str_cut(place->dotted, 200)));
    if (is_client && header.delta_mode == DELTA_OFF)
        return FAIL(context->diag, ILLEGAL_ARGUMENT,
                    "%.*s is an Iceberg table without a Delta log: drop it by Iceberg's API",
                    STR_ARG(str_cut(place->dotted, 200)));
    if (in_purges != NULL &&
        (is_client ? header.delta_mode != DELTA_BY_CATALOG : table__is_followed(&header)))
        *in_purges = false;
    return OK;
}
