/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_update.c - the table of actions: the name of each update, and the function that applies it.
 *
 * A request with an unknown action is refused (400): applying only the rest of it could lose data.
 * Spec: REST OpenAPI "TableUpdate".
 */
#include "state/catalog/table/table.h"

struct action {
    const char *name;
    table_update_fn apply;
    bool is_definition; /* reads all schemas, specs or orders */
    bool is_cleanup;    /* removes what the request's expired snapshots have used */
};
static const struct action actions[] = {
    {"add-snapshot", table__update_add_snapshot},
    {"set-snapshot-ref", table__update_set_ref},
    {"remove-snapshot-ref", table__update_remove_ref},
    {"remove-snapshots", table__update_remove_snapshots},
    {"add-schema", table__update_add_schema, .is_definition = true},
    {"set-current-schema", table__update_set_current_schema, .is_definition = true},
    {"remove-schemas", table__update_remove_schemas, .is_cleanup = true},
    {"add-spec", table__update_add_spec, .is_definition = true},
    {"set-default-spec", table__update_set_default_spec, .is_definition = true},
    {"remove-partition-specs", table__update_remove_specs, .is_cleanup = true},
    {"add-sort-order", table__update_add_order, .is_definition = true},
    {"set-default-sort-order", table__update_set_default_order, .is_definition = true},
    {"set-properties", table__update_set_properties},
    {"remove-properties", table__update_remove_properties},
    {"set-location", table__update_set_location},
    {"assign-uuid", table__update_assign_uuid},
    {"upgrade-format-version", table__update_format_version},
    {"set-statistics", table__update_set_statistics},
    {"remove-statistics", table__update_remove_statistics},
    {"set-partition-statistics", table__update_set_partition_statistics},
    {"remove-partition-statistics", table__update_remove_partition_statistics},
    {"add-encryption-key", table__update_add_key},
    {"remove-encryption-key", table__update_remove_key, .is_cleanup = true},
};

status table__will_compare(struct table_edit *edit, uint64_t pairs)
{
    const uint64_t pairs_max = 32 << 20; /* about half a second */
    edit->context->compared_fields += pairs;
    if (edit->context->compared_fields <= pairs_max)
        return OK;
    return FAIL(edit->context->diag, ILLEGAL_ARGUMENT,
                "A request adds too many partition or sort fields to tables that have so many: "
                "each is compared with the others; add them in several commits, and give each "
                "partition field its field-id");
}

static status apply_one(struct table_edit *edit, const struct json *update)
{
    struct diag *diag = edit->context->diag;
    struct str name;
    if (!json_is(update, JSON_OBJECT))
        return FAIL(diag, INVALID, "Cannot parse metadata update from non-object value");
    if (!json_as_str(json_get(update, "action"), &name))
        return FAIL(diag, INVALID, "Cannot parse metadata update. Missing field: action");
    for (size_t i = 0; i < COUNTOF(actions); i++) {
        if (!str_eq_nocase(name, str_from(actions[i].name)))
            continue;
        edit->definition_updates += actions[i].is_definition ? 1 : 0;
        if (edit->definition_updates > CATALOG_DEFINITION_UPDATES_MAX)
            return FAIL(diag, ILLEGAL_ARGUMENT,
                        "A commit has more than %d updates of schemas, partition specs and sort "
                        "orders",
                        CATALOG_DEFINITION_UPDATES_MAX);
        return actions[i].is_cleanup && edit->removal.spares ? OK : actions[i].apply(edit, update);
    }
    if (str_eq_nocase(name, STR("add-view-version")) ||
        str_eq_nocase(name, STR("set-current-view-version")))
        return FAIL(diag, INVALID, "Cannot apply the view update %.*s to a table", STR_ARG(name));
    return FAIL(diag, INVALID, "Cannot apply metadata update with unknown action: %.*s",
                STR_ARG(name));
}

status table__updates_apply(struct table_edit *edit, const struct json *updates)
{
    if (!json_is_null(updates) && !json_is(updates, JSON_ARRAY))
        return FAIL(edit->context->diag, INVALID, "updates must be an array");
    struct json_iter iter = json_iter(updates);
    const struct json *update;
    TRY(table__removal_begin(edit, updates));
    while (json_next(&iter, NULL, &update))
        TRY(apply_one(edit, update));
    return OK;
}
