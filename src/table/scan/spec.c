/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spec.c - reads a partition spec, and finds the type of each field's column.
 */
#include "table/iceberg/table.h"
#include "table/scan/filter.h"

static const struct schema_field *find_source(const struct scan_schemas *schemas, int32_t id)
{
    const struct schema_field *found = NULL;
    for (size_t i = 0; i < schemas->count && found == NULL; i++)
        found = schema_field_by_id(schemas->items[i], id);
    return found;
}

static void read_part(const struct spec_field *field, const struct schema_field *source,
                      struct scan_spec *spec)
{
    ASSERT(spec->part_count < SCAN_PARTS_MAX);
    struct scan_part *out = &spec->parts[spec->part_count++];
    out->field_id = field->field_id;
    out->source_id = field->source_id;
    out->name = field->name;
    out->transform = lake_transform_parse(field->transform);
    spec->is_partitioned |= out->transform.kind != LAKE_VOID;
    /* Only unknown transforms have several source columns. */
    if (source == NULL || !source->is_primitive || field->sources.count != 1)
        return;
    out->source = lake_type_of(source);
    out->type = lake_transform_result(&out->transform, out->source);
    out->known = lake_class_of(out->type.kind) != LAKE_CLASS_NONE;
}

static status begin_spec(const struct spec *spec, struct arena *arena, struct diag *diag,
                         struct scan_spec *out)
{
    if (spec->field_count > SCAN_PARTS_MAX)
        return FAIL(diag, UNSUPPORTED, "A partition spec has more than %d fields", SCAN_PARTS_MAX);
    *out = (struct scan_spec){.id = spec->id};
    out->parts = ARENA_ARRAY(arena, struct scan_part, spec->field_count + 1);
    out->fields = ARENA_ARRAY(arena, struct avro_datum, SCAN_PARTS_MAX);
    if (out->parts == NULL || out->fields == NULL)
        return NO_MEMORY(diag);
    return OK;
}

status scan_spec_read(const struct json *json, const struct scan_schemas *schemas,
                      struct arena *arena, struct diag *diag, struct scan_spec *out,
                      bool *out_missing)
{
    struct spec *spec;
    TRY(spec_parse(arena, json, diag, &spec));
    TRY(begin_spec(spec, arena, diag, out));
    *out_missing = false;
    for (size_t i = 0; i < spec->field_count; i++) {
        const struct schema_field *source = find_source(schemas, spec->fields[i].source_id);
        *out_missing |= source == NULL;
        read_part(&spec->fields[i], source, out);
    }
    return OK;
}

status scan_specs_of(const struct table *table, struct arena *arena, struct diag *diag,
                     struct scan_specs *out)
{
    *out = (struct scan_specs){ARENA_ARRAY(arena, struct scan_spec, table->spec_count + 1),
                               table->spec_count};
    if (out->items == NULL)
        return NO_MEMORY(diag);
    for (size_t i = 0; i < table->spec_count; i++) {
        const struct spec *spec = &table->specs[i];
        TRY(begin_spec(spec, arena, diag, &out->items[i]));
        for (size_t j = 0; j < spec->field_count; j++) {
            const struct schema_field *source;
            TRY(table_find_column(table, spec->fields[j].source_id, arena, diag, &source));
            read_part(&spec->fields[j], source, &out->items[i]);
        }
    }
    return OK;
}

status scan_specs_find(const struct scan_specs *specs, int32_t id, struct diag *diag,
                       struct scan_spec **out)
{
    for (size_t i = 0; i < specs->count; i++) {
        *out = &specs->items[i];
        if ((*out)->id == id)
            return OK;
    }
    return FAIL(diag, INVALID, "A manifest refers to the unknown partition spec %d", id);
}
