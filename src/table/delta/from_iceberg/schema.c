/* SPDX-License-Identifier: Apache-2.0 */
/*
 * schema.c - Iceberg's schema as Delta's.
 *
 * The log has no column mapping, since that is the only form that all readers take. They find a
 * column by its name. So a column cannot be renamed, and the name of a dropped one cannot be used
 * again, while the table has files.
 */
#include "table/delta/from_iceberg/job.h"
#include "table/delta/settings.h"

enum { NAME_SHOWN = 100 };

void delta__note_former(struct delta_job *job, struct str full_name)
{
    size_t mark = job->former.size;
    buf_byte(&job->former, ',');
    json_write_string(&job->former, full_name);
    struct str known = str_slice(buf_view(&job->former), 0, mark);
    struct str added = str_from_pos(buf_view(&job->former), mark);
    if (memmem(known.data, known.size, added.data, added.size) != NULL)
        job->former.size = mark;
}

static status refuse(const struct delta_job *job, const struct schema_field *field, const char *why)
{
    return FAIL(job->diag, ILLEGAL_ARGUMENT, "the column %.*s (%.*s) %s",
                STR_ARG(str_cut(field->full_name, NAME_SHOWN)), STR_ARG(field->type_text), why);
}

static status write_leaf(struct delta_job *job, const struct schema_field *field,
                         const struct foreign_column *old, struct buf *out)
{
    struct lake_type type = lake_type_of(field);
    job->features |= field->type == SCHEMA_TIMESTAMP ? DELTA_HAS(NTZ) : 0;
    if (old != NULL && old->type.kind == type.kind && type.kind != SCHEMA_DECIMAL) {
        json_write_string(out, old->spark_type);
        return OK;
    }
    switch ((int)field->type) {
    case SCHEMA_INT: buf_str(out, STR("\"integer\"")); return OK;
    case SCHEMA_TIMESTAMP: buf_str(out, STR("\"timestamp_ntz\"")); return OK;
    case SCHEMA_TIMESTAMPTZ: buf_str(out, STR("\"timestamp\"")); return OK;
    case SCHEMA_DECIMAL:
        buf_printf(out, "\"decimal(%u,%u)\"", type.precision, type.scale);
        return OK;
    case SCHEMA_UUID:
    case SCHEMA_FIXED: buf_str(out, STR("\"binary\"")); return OK;
    case SCHEMA_VARIANT: job->features |= DELTA_HAS(VARIANT); break;
    case SCHEMA_BOOLEAN:
    case SCHEMA_LONG:
    case SCHEMA_FLOAT:
    case SCHEMA_DOUBLE:
    case SCHEMA_DATE:
    case SCHEMA_STRING:
    case SCHEMA_BINARY: break;
    default: return refuse(job, field, "has a type that Delta lacks");
    }
    foreign_write_iceberg_type(type, out);
    return OK;
}

static status write_fields(struct delta_job *job, const struct json *type,
                           const struct foreign_column *old, struct buf *out);

/* `type` is the field's type in the schema's JSON. */
static status write_type(struct delta_job *job, int64_t id, const struct json *type,
                         const struct foreign_column *old, struct buf *out)
{
    const struct schema *schema = job->request->table->schema;
    const struct schema_field *field = schema_field_by_id(schema, (int32_t)id);
    const struct foreign_column *inner =
        old != NULL && old->type.kind == field->type ? old->children : NULL;
    if (field->type == SCHEMA_STRUCT)
        return write_fields(job, type, inner != NULL ? old : NULL, out);
    if (field->type != SCHEMA_LIST && field->type != SCHEMA_MAP)
        return write_leaf(job, field, old, out);
    bool is_map = field->type == SCHEMA_MAP;
    int64_t last = json_i64_or(type, is_map ? "value-id" : "element-id", 0);
    buf_str(out, is_map ? STR("{\"type\":\"map\",\"keyType\":")
                        : STR("{\"type\":\"array\",\"elementType\":"));
    if (is_map) {
        TRY(write_type(job, json_i64_or(type, "key-id", 0), json_get(type, "key"), inner, out));
        buf_str(out, STR(",\"valueType\":"));
    }
    TRY(write_type(job, last, json_get(type, is_map ? "value" : "element"),
                   inner == NULL ? NULL : inner + is_map, out));
    buf_printf(out, ",\"%s\":%s}", is_map ? "valueContainsNull" : "containsNull",
               schema_field_by_id(schema, (int32_t)last)->required ? "false" : "true");
    return OK;
}

static status write_field(struct delta_job *job, const struct json *json,
                          const struct foreign_column *old, struct buf *out)
{
    static const char *const comment[] = {"comment", NULL};
    int64_t id = json_i64_or(json, "id", 0);
    const struct schema_field *field = schema_field_by_id(job->request->table->schema, (int32_t)id);
    struct json_writer w;
    if (!json_is_null(json_get(json, "initial-default")))
        return refuse(job, field,
                      "has an initial default, which Delta's readers would show as NULL");
    buf_str(out, STR("{\"name\":"));
    json_write_string(out, field->name);
    buf_str(out, STR(",\"type\":"));
    TRY(write_type(job, id, json_get(json, "type"), old, out));
    buf_printf(out, ",\"nullable\":%s,\"metadata\":", field->required ? "false" : "true");
    json_writer_init(&w, out);
    jw_object(&w);
    (void)jw_members(&w, old == NULL ? NULL : old->metadata, comment);
    if (json_text(json, "doc").size > 0)
        jw_put_str(&w, "comment", json_text(json, "doc"));
    jw_end(&w);
    buf_byte(out, '}');
    return OK;
}

static status write_fields(struct delta_job *job, const struct json *type,
                           const struct foreign_column *old, struct buf *out)
{
    const struct json *fields = json_get(type, "fields"), *json;
    struct str *names = ARENA_ARRAY(job->arena, struct str, json_size(fields) + 1);
    size_t count = 0;
    if (names == NULL)
        return NO_MEMORY(job->diag);
    buf_str(out, STR("{\"type\":\"struct\",\"fields\":["));
    for (struct json_iter iter = json_iter(fields); json_next(&iter, NULL, &json); count++) {
        names[count] = json_text(json, "name");
        for (size_t i = 0; i < count; i++)
            if (str_eq_nocase(names[i], names[count]))
                return FAIL(job->diag, ILLEGAL_ARGUMENT,
                            "the columns %.*s and %.*s differ only in case, and are one for Delta",
                            STR_ARG(str_cut(names[i], NAME_SHOWN)),
                            STR_ARG(str_cut(names[count], NAME_SHOWN)));
        buf_str(out, count > 0 ? STR(",") : STR(""));
        TRY(write_field(job, json,
                        old == NULL ? NULL : foreign_child_named(old, names[count], count), out));
    }
    buf_str(out, STR("]}"));
    return OK;
}

/* --- changes --- */

static const struct schema_field *field_named(const struct schema *schema, struct str full_name)
{
    for (size_t i = 0; i < schema_field_count(schema); i++)
        if (str_eq_nocase(schema_field_at(schema, i)->full_name, full_name))
            return schema_field_at(schema, i);
    return NULL;
}

/* Delta's writers round the bounds of floats, so that these may not hold for doubles. */
static bool is_read_alike(const struct delta_job *job, const struct schema_field *before,
                          const struct schema_field *after)
{
    struct lake_type from = lake_type_of(before), to = lake_type_of(after);
    if (from.kind == to.kind)
        return from.scale == to.scale && from.precision <= to.precision;
    return (from.kind == SCHEMA_INT && to.kind == SCHEMA_LONG) ||
           (from.kind == SCHEMA_FLOAT && to.kind == SCHEMA_DOUBLE &&
            job->request->from == DELTA_CLOSED);
}

static const char *defect_of(const struct delta_job *job, const struct schema *before,
                             const struct schema_field *field)
{
    const struct schema_field *old = schema_field_by_id(before, field->id);
    if (old == NULL)
        return field_named(before, field->full_name) != NULL ||
                       delta_is_former(&job->state, field->full_name)
                   ? "has the name of a dropped column, and Delta's readers would show its old "
                     "values"
                   : NULL;
    if (!str_eq(old->full_name, field->full_name))
        return "had another name, and Delta's readers would show NULL for its old rows";
    return is_read_alike(job, old, field) ? NULL : "cannot change to this type in Delta";
}

static status compare_schemas(struct delta_job *job, const struct schema *before)
{
    const struct schema *after = job->request->table->schema;
    for (size_t i = 0; i < schema_field_count(after) && job->schema_defect.size == 0; i++) {
        const struct schema_field *field = schema_field_at(after, i);
        const char *defect = defect_of(job, before, field);
        if (defect != NULL)
            job->schema_defect =
                arena_printf(job->arena, "the column %.*s %s",
                             STR_ARG(str_cut(field->full_name, NAME_SHOWN)), defect);
    }
    for (size_t i = 0; i < schema_field_count(before); i++)
        if (schema_field_by_id(after, schema_field_at(before, i)->id) == NULL)
            delta__note_former(job, schema_field_at(before, i)->full_name);
    return job->schema_defect.data != NULL ? OK : NO_MEMORY(job->diag);
}

status delta__write_schema(struct delta_job *job, const struct foreign_columns *old,
                           struct buf *out)
{
    TRY(write_fields(job, job->request->table->schema_json, old == NULL ? NULL : &old->root, out));
    return old == NULL ? OK : compare_schemas(job, job->request->schema);
}

/* --- the past of a table that gets its log --- */

status delta__had_other_names(struct delta_job *job, bool *out)
{
    const struct table *table = job->request->table;
    const struct json *json;
    *out = (int64_t)json_size(table->schemas) <= table->highest_schema_id; /* some were removed */
    for (struct json_iter iter = json_iter(table->schemas); json_next(&iter, NULL, &json);) {
        struct schema *old;
        TRY(schema_parse(job->arena, json, job->diag, &old));
        for (size_t i = 0; i < schema_field_count(old); i++) {
            const struct schema_field *field = schema_field_at(old, i);
            const struct schema_field *now = schema_field_by_id(table->schema, field->id);
            if (now != NULL && str_eq(now->full_name, field->full_name)) {
                if (field->type == SCHEMA_DATE && now->type != SCHEMA_DATE)
                    return refuse(job, now, "was a date, which Delta cannot read as this type");
                continue;
            }
            if (now != NULL || field_named(table->schema, field->full_name) != NULL)
                *out = true;
            else
                delta__note_former(job, field->full_name);
        }
    }
    return OK;
}
