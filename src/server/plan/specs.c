/* SPDX-License-Identifier: Apache-2.0 */
/*
 * specs.c - reads the partition specs of a table and finds the type of each field's column.
 *
 * A column is searched in the scan's schema, then in all others, since a spec may be older than the
 * removal of its columns.
 */
#include "server/plan/scan_internal.h"

/* The scan's schema comes first, then the others from the newest on. */
static status load_schemas(struct plan_scan *scan, struct scan_schemas *out)
{
    const struct json **rows;
    size_t count;
    struct diag *diag = scan->input->diag;
    TRY(catalog_scan_schemas(scan->input->table, diag, &rows, &count));
    const struct schema **schemas = ARENA_ARRAY(&scan->work, const struct schema *, count + 1);
    if (schemas == NULL)
        return NO_MEMORY(scan->input->diag);
    schemas[0] = scan->schema;
    for (size_t i = 0; i < count; i++) {
        struct schema *schema;
        TRY(schema_parse(&scan->work, rows[i], diag, &schema));
        schemas[count - i] = schema;
    }
    *out = (struct scan_schemas){schemas, count + 1};
    return OK;
}

status plan__specs_read(struct plan_scan *scan)
{
    struct diag *diag = scan->input->diag;
    const struct schema *current = scan->schema;
    struct scan_schemas schemas = {&current, 1};
    const struct json **rows;
    TRY(catalog_scan_specs(scan->input->table, diag, &rows, &scan->specs.count));
    TRY(ALLOCATE(&scan->work, scan->specs.items, scan->specs.count + 1, scan->input->diag));
    for (size_t i = 0; i < scan->specs.count; i++) {
        bool missing;
        TRY(scan_spec_read(rows[i], &schemas, &scan->work, diag, &scan->specs.items[i], &missing));
        if (!missing || schemas.count > 1)
            continue;
        TRY(load_schemas(scan, &schemas));
        TRY(scan_spec_read(rows[i], &schemas, &scan->work, diag, &scan->specs.items[i], &missing));
    }
    return OK;
}
