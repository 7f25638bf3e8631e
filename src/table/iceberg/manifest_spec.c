/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manifest_spec.c - a partition spec bound to its columns, and the Avro schema of its manifests.
 *
 * Names, ids and logical types are those that Iceberg's Java library writes (a test compares them).
 * There are two exceptions: non-ASCII letters in names are escaped, as the Avro specification
 * requires, and each type is defined where it is used, not referred to by name.
 */
#include "table/iceberg/manifest_spec.h"

#include "table/avro/avro_write.h"
#include "table/iceberg/transform.h"

/* --- a spec and its columns --- */

static status bind_part(const struct spec_field *field, const struct schema_field *column,
                        struct diag *diag, struct manifest_part *out)
{
    struct lake_transform transform = lake_transform_parse(field->transform);
    bool needs_column = transform.kind == LAKE_IDENTITY || transform.kind == LAKE_TRUNCATE;
    *out = (struct manifest_part){.id = field->field_id, .name = field->name};
    if (column == NULL && needs_column)
        return FAIL(
            diag, UNSUPPORTED,
            "cannot write manifests of a partition field whose column is in no schema: %.*s",
            STR_ARG(field->name));
    if (transform.kind == LAKE_OTHER) /* the Java library takes such values for strings */
        out->type = lake_type_simple(SCHEMA_STRING);
    else if (column == NULL && transform.kind == LAKE_VOID) /* always null */
        out->type = lake_type_simple(SCHEMA_INT);
    else
        out->type = lake_transform_result(&transform, column == NULL ? lake_type_simple(SCHEMA_INT)
                                                                     : lake_type_of(column));
    if (lake_class_of(out->type.kind) == LAKE_CLASS_NONE)
        return FAIL(diag, UNSUPPORTED, "cannot write manifests partitioned by this type: %.*s",
                    STR_ARG(field->name));
    return OK;
}

static status bind_parts(struct arena *arena, const struct table *table, const struct spec *spec,
                         struct diag *diag, struct manifest_spec *made)
{
    made->part_count = spec->field_count;
    TRY(ALLOCATE(arena, made->parts, spec->field_count, diag));
    for (size_t i = 0; i < spec->field_count; i++) {
        const struct spec_field *field = &spec->fields[i];
        const struct schema_field *column = NULL;
        if (field->sources.count == 1)
            TRY(table_find_column(table, field->source_id, arena, diag, &column));
        if (column != NULL && !column->is_primitive)
            column = NULL;
        TRY(bind_part(field, column, diag, &made->parts[i]));
    }
    return OK;
}

static status text_of(struct arena *arena, const struct json *json, struct diag *diag,
                      struct str *out)
{
    enum { TEXT_BYTES_MAX = 64 << 20 };
    struct buf text;
    buf_init(&text, arena, TEXT_BYTES_MAX);
    json_write(&text, json);
    *out = buf_view(&text);
    return buf_finish(&text, "the head of a manifest", diag);
}

status manifest_spec_make(struct arena *arena, const struct table *table, int32_t spec_id,
                          struct diag *diag, struct manifest_spec **out)
{
    struct manifest_spec *made = ARENA_NEW(arena, struct manifest_spec);
    const struct spec *spec = table_find_spec(table, spec_id);
    if (made == NULL)
        return NO_MEMORY(diag);
    if (spec == NULL)
        return FAIL(diag, INVALID, "table metadata lacks partition spec %d", spec_id);
    TRY(bind_parts(arena, table, spec, diag, made));
    made->id = spec_id;
    TRY(text_of(arena, table->schema_json, diag, &made->schema));
    TRY(text_of(arena, json_get(spec->json, "fields"), diag, &made->fields));
    *out = made;
    return OK;
}

/* --- the Avro schema --- */

static bool is_plain(uint32_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
}

/* The next character of valid UTF-8. */
static uint32_t next_character(struct cursor *at)
{
    uint32_t c = cursor_u8(at);
    uint32_t more = c < 0xc0 ? 0 : c < 0xe0 ? 1 : c < 0xf0 ? 2 : 3;
    if (more > 0)
        c &= 0x3fU >> more;
    for (; more > 0; more--)
        c = c << 6 | (cursor_u8(at) & 0x3fU);
    return c;
}

/* Keeps letters, digits and _. Other characters become their code, as "_x2D". A name that begins
 * with a digit gets a _ in front. */
static void write_name(struct buf *out, struct str name)
{
    struct cursor at = cursor_of(name);
    buf_str(out, STR("{\"name\":\""));
    if (name.size > 0 && name.data[0] >= '0' && name.data[0] <= '9')
        buf_byte(out, '_');
    size_t start = out->size;
    while (cursor_left(&at) > 0) {
        uint32_t c = next_character(&at);
        if (is_plain(c))
            buf_byte(out, (char)c);
        else
            buf_printf(out, "_x%X", c);
    }
    bool is_same = str_eq(str_from_pos(buf_view(out), start), name) &&
                   !(name.size > 0 && name.data[0] >= '0' && name.data[0] <= '9');
    buf_byte(out, '"');
    if (!is_same) {
        buf_str(out, STR(",\"iceberg-field-name\":"));
        json_write_string(out, name);
    }
}

size_t manifest__decimal_size(uint32_t precision)
{
    lake_i128 limit = 1;
    size_t size = 1;
    for (uint32_t i = 0; i < precision; i++)
        limit *= 10;
    while (size < 16 && (lake_i128)1 << (8 * size - 1) < limit)
        size++;
    return size;
}

/* Each field defines its own type, since PyIceberg does not resolve types by name. The names of
 * these types must differ, so a repeated one ends with the field's id. */
static void write_fixed(struct buf *out, const struct manifest_part *part, bool is_named_before)
{
    struct lake_type type = part->type;
    ASSERT(type.kind == SCHEMA_UUID || type.kind == SCHEMA_FIXED || type.kind == SCHEMA_DECIMAL);
    size_t size = type.kind == SCHEMA_UUID    ? 16
                  : type.kind == SCHEMA_FIXED ? type.size
                                              : manifest__decimal_size(type.precision);
    buf_str(out, STR("{\"type\":\"fixed\",\"name\":\""));
    if (type.kind == SCHEMA_UUID)
        buf_str(out, STR("uuid_fixed"));
    else if (type.kind == SCHEMA_FIXED)
        buf_printf(out, "fixed_%u", type.size);
    else
        buf_printf(out, "decimal_%u_%u", type.precision, type.scale);
    if (is_named_before)
        buf_printf(out, "_r%d", part->id);
    buf_printf(out, "\",\"size\":%zu", size);
    if (type.kind == SCHEMA_UUID)
        buf_str(out, STR(",\"logicalType\":\"uuid\""));
    if (type.kind == SCHEMA_DECIMAL)
        buf_printf(out, ",\"logicalType\":\"decimal\",\"precision\":%u,\"scale\":%u",
                   type.precision, type.scale);
    buf_byte(out, '}');
}

#define LONG_OF(logical, more) "{\"type\":\"long\",\"logicalType\":\"" logical "\"" more "}"
#define NO_ZONE ",\"adjust-to-utc\":false"
#define ZONE ",\"adjust-to-utc\":true"

static const char *plain_type(enum schema_type kind)
{
    static const char *const types[] = {
        [SCHEMA_BOOLEAN] = "\"boolean\"",
        [SCHEMA_INT] = "\"int\"",
        [SCHEMA_LONG] = "\"long\"",
        [SCHEMA_FLOAT] = "\"float\"",
        [SCHEMA_DOUBLE] = "\"double\"",
        [SCHEMA_DATE] = "{\"type\":\"int\",\"logicalType\":\"date\"}",
        [SCHEMA_TIME] = LONG_OF("time-micros", ""),
        [SCHEMA_TIMESTAMP] = LONG_OF("timestamp-micros", NO_ZONE),
        [SCHEMA_TIMESTAMPTZ] = LONG_OF("timestamp-micros", ZONE),
        [SCHEMA_TIMESTAMP_NS] = LONG_OF("timestamp-nanos", NO_ZONE),
        [SCHEMA_TIMESTAMPTZ_NS] = LONG_OF("timestamp-nanos", ZONE),
        [SCHEMA_STRING] = "\"string\"",
        [SCHEMA_BINARY] = "\"bytes\"",
    };
    return (size_t)kind < COUNTOF(types) ? types[kind] : NULL;
}

static bool has_before(const struct manifest_spec *spec, size_t part)
{
    struct lake_type type = spec->parts[part].type;
    for (size_t i = 0; i < part; i++) {
        struct lake_type other = spec->parts[i].type;
        if (other.kind == type.kind && other.size == type.size &&
            other.precision == type.precision && other.scale == type.scale)
            return true;
    }
    return false;
}

void manifest__write_parts(const struct manifest_spec *spec, struct buf *out)
{
    for (size_t i = 0; i < spec->part_count; i++) {
        const struct manifest_part *part = &spec->parts[i];
        const char *plain = plain_type(part->type.kind);
        if (i > 0)
            buf_byte(out, ',');
        write_name(out, part->name);
        buf_str(out, STR(",\"type\":[\"null\","));
        if (plain != NULL)
            buf_str(out, str_from(plain));
        else
            write_fixed(out, part, has_before(spec, i));
        buf_printf(out, "],\"default\":null,\"field-id\":%d}", part->id);
    }
}

#define MAP_OF(type, key, value)                                                                   \
    "{\"type\":\"array\",\"logicalType\":\"map\",\"items\":{\"type\":\"record\",\"name\":\"k" #key \
    "_v" #value "\",\"fields\":[" AVRO_FIELD("key", key, "\"int\"") "," AVRO_FIELD(                \
        "value", value, "\"" type "\"") "]}}"
#define LIST_OF(type, id) "{\"type\":\"array\",\"items\":\"" type "\",\"element-id\":" #id "}"

/* The fields of an entry, in the order in which manifest_entries.c writes the values, with the
 * format versions that have them. The partition values come between the two lists. */
struct entry_fields {
    int32_t first, last;
    const char *text;
};
/* A line for each field. */
/* clang-format off */
static const struct entry_fields entry_head[] = {
    {1, 9, "{\"type\":\"record\",\"name\":\"manifest_entry\",\"fields\":["
           AVRO_FIELD("status", 0, "\"int\"") ","
           AVRO_OPTIONAL("snapshot_id", 1, "\"long\"") ","},
    {2, 9, AVRO_OPTIONAL("sequence_number", 3, "\"long\"") ","
           AVRO_OPTIONAL("file_sequence_number", 4, "\"long\"") ","},
    {1, 9, "{\"name\":\"data_file\",\"field-id\":2,\"type\":"
           "{\"type\":\"record\",\"name\":\"r2\",\"fields\":["},
    {2, 9, AVRO_FIELD("content", 134, "\"int\"") ","},
    {1, 9, AVRO_FIELD("file_path", 100, "\"string\"") ","
           AVRO_FIELD("file_format", 101, "\"string\"") ","
           "{\"name\":\"partition\",\"field-id\":102,\"type\":"
           "{\"type\":\"record\",\"name\":\"r102\",\"fields\":["},
};
static const struct entry_fields entry_rest[] = {
    {1, 9, "]}},"
           AVRO_FIELD("record_count", 103, "\"long\"") ","
           AVRO_FIELD("file_size_in_bytes", 104, "\"long\"") ","},
    {1, 1, AVRO_FIELD("block_size_in_bytes", 105, "\"long\"") ","},
    {1, 9, AVRO_OPTIONAL("column_sizes", 108, MAP_OF("long", 117, 118)) ","
           AVRO_OPTIONAL("value_counts", 109, MAP_OF("long", 119, 120)) ","
           AVRO_OPTIONAL("null_value_counts", 110, MAP_OF("long", 121, 122)) ","
           AVRO_OPTIONAL("nan_value_counts", 137, MAP_OF("long", 138, 139)) ","
           AVRO_OPTIONAL("lower_bounds", 125, MAP_OF("bytes", 126, 127)) ","
           AVRO_OPTIONAL("upper_bounds", 128, MAP_OF("bytes", 129, 130)) ","
           AVRO_OPTIONAL("key_metadata", 131, "\"bytes\"") ","
           AVRO_OPTIONAL("split_offsets", 132, LIST_OF("long", 133)) ","},
    {2, 9, AVRO_OPTIONAL("equality_ids", 135, LIST_OF("int", 136)) ","},
    {1, 9, AVRO_OPTIONAL("sort_order_id", 140, "\"int\"")},
    {3, 9, "," AVRO_OPTIONAL("first_row_id", 142, "\"long\"")},
    {2, 9, "," AVRO_OPTIONAL("referenced_data_file", 143, "\"string\"")},
    {3, 9, "," AVRO_OPTIONAL("content_offset", 144, "\"long\"") ","
           AVRO_OPTIONAL("content_size_in_bytes", 145, "\"long\"")},
    {1, 9, "]}}]}"},
};
/* clang-format on */

static void write_fields(struct buf *out, const struct entry_fields *fields, size_t count,
                         int32_t version)
{
    for (size_t i = 0; i < count; i++)
        if (fields[i].first <= version && version <= fields[i].last)
            buf_str(out, str_from(fields[i].text));
}

void manifest__write_schema(const struct manifest_spec *spec, int32_t format_version,
                            struct buf *out)
{
    ASSERT(format_version >= 1 && format_version <= 3);
    write_fields(out, entry_head, COUNTOF(entry_head), format_version);
    manifest__write_parts(spec, out);
    write_fields(out, entry_rest, COUNTOF(entry_rest), format_version);
}
