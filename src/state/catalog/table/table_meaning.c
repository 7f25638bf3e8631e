/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_meaning.c - keeps the meaning of a table's files when its definitions change.
 *
 * M1  A writer chooses the id of a new schema, spec or order itself, and puts it into its
 *     manifests. If another commit has taken that id, the catalog gives another one. A commit that
 *     goes on to use the writer's id is then refused as a conflict.
 * M2  Files without field ids are read by the name mapping. Only some writers maintain it, so the
 *     catalog does. Those writers pass a name to the column that has it now, which would move the
 *     values of older files into that column. So the catalog undoes that.
 *     A newer file would then be read into the wrong column, so the stage refuses it.
 *
 * Keys follow renames: otherwise a later column with the old name would become the clustering key.
 */
#include "state/catalog/rows.h"
#include "state/catalog/table/table.h"
#include "table/clustering/keys.h"
#include "table/delta/properties.h"
#include "table/rewrite/file_census.h"

/* --- ids (M1) --- */

void table__note_id(const struct table_edit *edit, const struct json *sent, const char *key,
                    int32_t given, const char *what, struct table_renumbered *out)
{
    int32_t id = given;
    (void)json_as_i32(json_get(sent, key), &id);
    /* Some writers send 0 for any id. It is never that of a later definition. */
    if (!edit->creating && id != given && id > 0)
        *out = (struct table_renumbered){what, id};
}

status table__check_id(const struct table_edit *edit, const struct table_renumbered *other,
                       int32_t id)
{
    if (other->what == NULL || other->id != id)
        return OK;
    return FAIL(
        edit->context->diag, COMMIT_FAILED,
        "Cannot commit: the table's %ss have changed, so the id %d does not mean the new %s "
        "of this commit. Load the table again, and repeat the write",
        other->what, id, other->what);
}

status table__check_snapshot_ids(struct table_edit *edit, const struct json *snapshot)
{
    const struct schema *taken = NULL;
    int32_t id = -1;
    TRY(table__check_id(edit, &edit->other_spec, edit->other_spec.id));
    TRY(table__check_id(edit, &edit->other_order, edit->other_order.id));
    /* Manifests have a copy of their schema. So only a snapshot could get the wrong one. */
    if (edit->other_schema.what != NULL && json_as_i32(json_get(snapshot, "schema-id"), &id))
        TRY(table__schema_find(edit, id, &taken));
    return taken == NULL ? OK : table__check_id(edit, &edit->other_schema, id);
}

/* --- names (M2) --- */

/* The mapping of a table with another format's log is written with that log. A replica and a
 * restore bring their own, and a client of the Metastore's API writes the metadata file itself. */
static bool keeps_own_mapping(const struct table_edit *edit)
{
    struct str mode;
    bool has_own = edit->base.delta_mode > DELTA_CLOSED ||
                   (edit->delta != NULL && table__property_get(edit, DELTA_MAPPING, &mode));
    return !has_own && !table__is_followed(&edit->now) && !edit->context->is_for_standby &&
           !edit->context->renews_schemas && edit->context->hive == NULL;
}

static status follow_keys(struct table_edit *edit)
{
    struct catalog_context *context = edit->context;
    const struct schema *before = NULL, *now = NULL;
    struct key key = table__key(edit, PART_PROPERTIES);
    const struct json *row = NULL;
    struct clustering_keys keys;
    struct str stored;
    struct buf text;
    if (!table__property_get(edit, CLUSTERING_PROPERTY, &stored) ||
        clustering_mode_of(stored) != CLUSTERING_DECLARED)
        return OK;
    TRY(rows__get(context, &key, &row));
    TRY(table__schema_find(edit, edit->base.current_schema_id, &before));
    TRY(table__schema_find(edit, edit->now.current_schema_id, &now));
    if (!str_eq(stored, json_text(row, CLUSTERING_PROPERTY)) || /* This commit has set them. */
        !is_ok(clustering_keys_parse(stored, before, NULL, 0, context->arena, NULL, &keys)))
        return OK;
    bool is_renamed = false;
    for (size_t i = 0; i < keys.count; i++) {
        const struct schema_field *field = schema_field_by_id(now, keys.ids[i]);
        if (field == NULL)
            return OK;
        is_renamed |= !str_eq(field->full_name, schema_field_by_id(before, field->id)->full_name);
    }
    table__buf(edit, &text);
    clustering_keys_write(&keys, now, &text);
    TRY(buf_finish(&text, "the clustering keys", context->diag));
    return is_renamed ? table__property_set(edit, STR(CLUSTERING_PROPERTY), buf_view(&text)) : OK;
}

static status follow_mapping(struct table_edit *edit)
{
    struct catalog_context *context = edit->context;
    const struct schema *before = NULL, *now = NULL;
    struct name_mapping mapping, former;
    const struct json *row = NULL;
    bool is_changed = false;
    struct str stored;
    struct buf text;
    if (!table__property_get(edit, NAME_MAPPING_PROPERTY, &stored))
        return OK;
    /* No reader can use a mapping that is no JSON, and it must not make the table unchangeable. */
    status parsed = name_mapping_parse(context->arena, stored, NULL, &mapping);
    if (!is_ok(parsed))
        return parsed.code == STATUS_NOMEM ? NO_MEMORY(context->diag) : OK;
    TRY(table__schema_find(edit, edit->base.current_schema_id, &before));
    TRY(table__schema_find(edit, edit->now.current_schema_id, &now));
    TRY(name_mapping_follow(&mapping, before, now, edit->now.last_column_id, context->arena,
                            context->diag, &is_changed));
    /* The row of the properties is written at the end of the commit. */
    struct key key = table__key(edit, PART_PROPERTIES);
    TRY(rows__get(context, &key, &row));
    if (is_ok(name_mapping_parse(context->arena, json_text(row, NAME_MAPPING_PROPERTY), NULL,
                                 &former)))
        TRY(name_mapping_keep(&mapping, &former, now, context->arena, context->diag, &is_changed));
    if (!is_changed)
        return OK;
    table__buf(edit, &text);
    name_mapping_write(&mapping, &text);
    TRY(buf_finish(&text, "the name mapping", context->diag));
    return table__property_set(edit, STR(NAME_MAPPING_PROPERTY), buf_view(&text));
}

status table__follow_names(struct table_edit *edit)
{
    struct table_properties *properties;
    if (edit->now.current_schema_id == edit->base.current_schema_id || edit->creating)
        return OK;
    TRY(table__properties(edit, &properties));
    if (!keeps_own_mapping(edit))
        return OK;
    TRY(follow_keys(edit));
    return follow_mapping(edit);
}
