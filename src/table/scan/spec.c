/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spec.c - reads a partition spec, and finds the type of each field's column.
 */
#include "table/scan/filter.h"
#include "table/schema/partition.h"

static const struct schema_field *find_source(const struct scan_schemas *schemas, int32_t id)
{
    const struct schema_field *found = NULL;
    for (size_t i = 0; i < schemas->count && found == NULL; i++)
        found = schema_field_by_id(schemas->items[i], id);
    return found;
}

static void read_part(const struct scan_schemas *schemas, const struct spec_field *field,
                      struct scan_part *out, bool *out_missing)
{
    const struct schema_field *source = find_source(schemas, field->source_id);
    out->field_id = field->field_id;
    out->source_id = field->source_id;
    out->transform = lake_transform_parse(field->transform);
    *out_missing |= source == NULL;
    /* Only unknown transforms have several source columns. */
    if (source == NULL || !source->is_primitive || field->sources.count != 1)
        return;
    out->source = lake_type_of(source);
    out->type = lake_transform_result(&out->transform, out->source);
    out->known = lake_class_of(out->type.kind) != LAKE_CLASS_NONE;
}

status scan_spec_read(const struct json *json, const struct scan_schemas *schemas,
                      struct arena *arena, struct diag *diag, struct scan_spec *out,
                      bool *out_missing)
{
    struct spec *spec;
    TRY(spec_parse(arena, json, diag, &spec));
    if (spec->field_count > SCAN_PARTS_MAX)
        return FAIL(diag, UNSUPPORTED, "A partition spec has more than %d fields", SCAN_PARTS_MAX);
    *out = (struct scan_spec){.id = spec->id, .part_count = spec->field_count};
    out->parts = ARENA_ARRAY(arena, struct scan_part, spec->field_count + 1);
    out->fields = ARENA_ARRAY(arena, struct avro_datum, SCAN_PARTS_MAX);
    if (out->parts == NULL || out->fields == NULL)
        return FAIL(diag, NOMEM, "no memory to read a partition spec");
    *out_missing = false;
    for (size_t part = 0; part < spec->field_count; part++) {
        read_part(schemas, &spec->fields[part], &out->parts[part], out_missing);
        out->is_partitioned |= out->parts[part].transform.kind != LAKE_VOID;
    }
    return OK;
}
