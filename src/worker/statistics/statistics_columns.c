/* SPDX-License-Identifier: Apache-2.0 */
/*
 * statistics_columns.c - which columns get a sketch: top-level ones whose values are simple.
 */
#include "base/property.h"
#include "worker/statistics/statistics_internal.h"

#include <stdlib.h>

enum { SCHEMA_BYTES_MAX = 64 << 20 };

/* Those that the data engine can read without conversion. */
static bool has_values(const struct schema_field *field)
{
    switch (field->type) {
    case SCHEMA_BOOLEAN:
    case SCHEMA_INT:
    case SCHEMA_LONG:
    case SCHEMA_FLOAT:
    case SCHEMA_DOUBLE:
    case SCHEMA_DATE:
    case SCHEMA_TIME:
    case SCHEMA_TIMESTAMP:
    case SCHEMA_TIMESTAMPTZ:
    case SCHEMA_TIMESTAMP_NS:
    case SCHEMA_STRING:
    case SCHEMA_UUID:
    case SCHEMA_BINARY:
    case SCHEMA_DECIMAL: return field->parent_id == -1;
    case SCHEMA_FIXED:
    case SCHEMA_TIMESTAMPTZ_NS:
    case SCHEMA_VARIANT:
    case SCHEMA_UNKNOWN:
    case SCHEMA_GEOMETRY:
    case SCHEMA_GEOGRAPHY:
    case SCHEMA_STRUCT:
    case SCHEMA_LIST:
    case SCHEMA_MAP: break;
    }
    return false;
}

static status add_column(struct statistics *work, const struct schema_field *field,
                         struct diag *diag)
{
    ASSERT(has_values(field));
    size_t at = work->column_count++;
    work->columns[at] = (struct statistics_column){field->id, field->name, field->json};
    return theta_init(&work->sketches[at], work->job.task->arena, diag);
}

/* The schema that the snapshot was written with. Only its columns can have values. */
static status find_schema(const struct statistics *work, struct diag *diag,
                          const struct schema **out)
{
    const struct table *table = work->job.table.metadata;
    TRY(table_find_schema(table, work->snapshot->schema_id, work->job.task->arena, diag, out));
    *out = *out != NULL ? *out : table->schema;
    return OK;
}

static status add_named(struct statistics *work, const struct schema *schema, struct str name,
                        struct diag *diag)
{
    const struct schema_field *field = schema_field_by_name(schema, name);
    if (field == NULL)
        return FAIL(diag, ILLEGAL_ARGUMENT, "the table has no column %.*s", STR_ARG(name));
    if (!has_values(field))
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "the column %.*s cannot have statistics: only top-level columns of simple "
                    "types can",
                    STR_ARG(name));
    for (size_t i = 0; i < work->column_count; i++)
        if (work->columns[i].id == field->id)
            return OK;
    return add_column(work, field, diag);
}

/* ["a", "b"], or "a,b" as people type it. */
static status add_chosen(struct statistics *work, const struct schema *schema,
                         const struct json *chosen, struct diag *diag)
{
    struct json_iter iter = json_iter(chosen);
    const struct json *json;
    struct str names;
    struct str name;
    if (json_as_str(chosen, &names)) {
        while (str_split(&names, ',', &name))
            TRY(add_named(work, schema, name, diag));
        return OK;
    }
    while (json_next(&iter, NULL, &json)) {
        if (!json_as_str(json, &name))
            return FAIL(diag, ILLEGAL_ARGUMENT, "\"columns\" must be an array of names");
        TRY(add_named(work, schema, name, diag));
    }
    return OK;
}

static status write_schema(struct statistics *work, struct diag *diag)
{
    struct json_writer w;
    struct buf json;
    buf_init(&json, work->job.task->arena, SCHEMA_BYTES_MAX);
    json_writer_init(&w, &json);
    jw_object(&w);
    jw_put_cstr(&w, "type", "struct");
    jw_put_i64(&w, "schema-id", 0);
    jw_put_array(&w, "fields");
    for (size_t i = 0; i < work->column_count; i++)
        jw_value(&w, work->columns[i].json);
    jw_end(&w);
    jw_end(&w);
    work->schema = buf_view(&json);
    return buf_finish(&json, "a schema", diag);
}

status statistics_choose_columns(struct statistics *work, struct diag *diag)
{
    const struct json *chosen = json_get(work->job.task->input, "columns");
    const struct schema *schema;
    /* only columns that already have statistics */
    bool known_only = property_flag(work->job.task->input, "refresh", false);
    TRY(find_schema(work, diag, &schema));
    size_t count = schema_field_count(schema);
    work->columns = ARENA_ARRAY(work->job.task->arena, struct statistics_column, count + 1);
    work->sketches = ARENA_ARRAY(work->job.task->arena, struct theta, count + 1);
    if (work->columns == NULL || work->sketches == NULL)
        return FAIL(diag, NOMEM, "no memory for statistics of %zu columns", count);
    if (chosen != NULL)
        TRY(add_chosen(work, schema, chosen, diag));
    for (size_t i = 0; i < count && chosen == NULL; i++) {
        const struct schema_field *field = schema_field_at(schema, i);
        if (has_values(field) && (!known_only || statistics_has_column(work, field->id)))
            TRY(add_column(work, field, diag));
    }
    ASSERT(work->column_count <= count);
    return write_schema(work, diag);
}
