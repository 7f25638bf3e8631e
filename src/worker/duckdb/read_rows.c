/* SPDX-License-Identifier: Apache-2.0 */
/*
 * read_rows.c - reads live rows with DuckDB. The files are scanned as those of a table that has
 * only the wanted columns.
 */
#include "worker/duckdb/read_rows.h"

#include "worker/duckdb/inputs.h"
#include "worker/duckdb/values.h"

enum { SQL_BYTES_MAX = 64 << 20, ARENA_BYTES = 256 << 20 };

struct reading {
    const struct engine_read *read;
    struct inputs inputs;
    struct lake_type types[ENGINE_READ_COLUMNS_MAX];
    struct diag *diag;
};

static bool is_collection(const struct schema_field *field)
{
    return field->type == SCHEMA_LIST || field->type == SCHEMA_MAP;
}

/* The library cannot write `fixed`, but reads it as it reads `binary`. */
static void write_field(const struct schema_field *field, struct json_writer *json)
{
    const struct json *initial = json_get(field->json, "initial-default");
    jw_object(json);
    jw_put_i64(json, "id", field->id);
    jw_put_str(json, "name", field->name);
    jw_key(json, "type");
    if (is_collection(field))
        jw_value(json, json_get(field->json, "type"));
    else
        jw_str(json, field->type == SCHEMA_FIXED ? STR("binary") : field->type_text);
    if (initial != NULL)
        jw_put_value(json, "initial-default", initial);
    jw_end(json);
}

static const struct schema_field *parent_of(const struct engine_read *read,
                                            const struct schema_field *field)
{
    if (field->parent_id == -1)
        return NULL;
    const struct schema_field *parent = schema_field_by_id(read->schema, field->parent_id);
    for (size_t i = 0; i < read->earlier_count && parent == NULL; i++)
        parent = schema_field_by_id(read->earlier[i], field->parent_id);
    return parent;
}

static size_t depth_of(const struct engine_read *read, const struct schema_field *field)
{
    size_t depth = 0;
    while ((field = parent_of(read, field)) != NULL)
        depth++;
    return depth;
}

/* Each column gets the structs above it for itself. So their names must differ. */
static void open_struct(const struct engine_read *read, const struct schema_field *field,
                        size_t column, struct buf *out)
{
    if (field == NULL)
        return;
    open_struct(read, parent_of(read, field), column, out);
    buf_printf(out,
               "{\"id\":%d,\"name\":\"struct of %zu\",\"type\":{\"type\":\"struct\",\"fields\":[",
               field->id, column);
}

static status write_schema(struct reading *reading, struct arena *arena, struct str *out)
{
    const struct engine_read *read = reading->read;
    struct json_writer json;
    struct buf text;
    buf_init(&text, arena, SQL_BYTES_MAX);
    buf_str(&text, STR("{\"fields\":["));
    for (size_t i = 0; i < read->column_count; i++) {
        const struct schema_field *field = read->columns[i];
        reading->types[i] =
            is_collection(field) ? lake_type_simple(SCHEMA_STRING) : lake_type_of(field);
        if ((field->parent_id != -1 && (read->schema == NULL || !field->parent_is_struct)) ||
            lake_class_of(reading->types[i].kind) == LAKE_CLASS_NONE)
            return FAIL(reading->diag, UNSUPPORTED,
                        "cannot read %.*s, which is in a list or a map, or has no simple type",
                        STR_ARG(field->full_name));
        buf_str(&text, i > 0 ? STR(",") : STR(""));
        open_struct(read, parent_of(read, field), i, &text);
        json_writer_init(&json, &text);
        write_field(field, &json);
        for (size_t depth = depth_of(read, field); depth > 0; depth--)
            buf_str(&text, STR("]}}"));
    }
    buf_str(&text, STR("]}"));
    *out = buf_view(&text);
    return buf_finish(&text, "the columns to read", reading->diag);
}

static status take_chunk(const struct reading *reading, const struct engine_rows *rows)
{
    const struct engine_read *read = reading->read;
    const struct library *library = &rows->engine->library;
    struct values columns[ENGINE_READ_COLUMNS_MAX];
    struct engine_cell cells[ENGINE_READ_COLUMNS_MAX];
    char bytes[ENGINE_READ_COLUMNS_MAX][VALUE_BYTES_MAX];
    size_t count = read->column_count;
    ASSERT(count == reading->inputs.table.child_count);
    for (size_t i = 0; i < count; i++) {
        const struct column *column = &reading->inputs.table.children[i];
        while (column->kind == COLUMN_STRUCT)
            column = &column->children[0];
        columns[i] = values_of(library, rows->chunk, i,
                               is_collection(read->columns[i]) ? STR("VARCHAR") : column->type);
    }
    const uint64_t *identities =
        library->vector_get_data(library->data_chunk_get_vector(rows->chunk, count));
    for (uint64_t at = 0; at < rows->size; at++) {
        for (size_t i = 0; i < count; i++) {
            struct str value = values_at(&columns[i], at, bytes[i]);
            cells[i] = (struct engine_cell){.is_null = value.data == NULL};
            if (value.data != NULL &&
                !lake_value_from_bound(reading->types[i], value, &cells[i].value))
                return FAIL(reading->diag, INVALID, "a value of column %.*s does not fit its type",
                            STR_ARG(read->columns[i]->name));
        }
        const struct file *file = &reading->inputs.files.files[identities[at] >> SCAN_ROW_BITS];
        const struct engine_row row = {.input = (size_t)(file->input - read->inputs),
                                       .position =
                                           identities[at] & ((UINT64_C(1) << SCAN_ROW_BITS) - 1),
                                       .cells = cells};
        TRY(read->take(read->context, &row, reading->diag));
    }
    return OK;
}

static status take_rows(struct engine *engine, const struct reading *reading, struct arena *arena)
{
    const struct scan scan = {.table = &reading->inputs.table,
                              .files = &reading->inputs.files,
                              .sources = reading->inputs.sources,
                              .row_bits = SCAN_ROW_BITS};
    struct engine_rows rows;
    struct buf sql;
    bool found = true;
    buf_init(&sql, arena, SQL_BYTES_MAX);
    buf_str(&sql, STR("SELECT "));
    for (size_t i = 0; i < reading->read->column_count; i++) {
        const struct schema_field *field = reading->read->columns[i];
        buf_printf(&sql, is_collection(field) ? "to_json(o%zu" : "((o%zu)", i);
        for (size_t depth = depth_of(reading->read, field); depth > 0; depth--)
            buf_str(&sql, STR(".struct_extract_at(1)"));
        buf_str(&sql, STR("),"));
    }
    buf_printf(&sql, "o%zu FROM (", scan_identity(&scan));
    TRY(scan_write(&scan, arena, reading->diag, &sql));
    buf_byte(&sql, ')');
    TRY(engine__query(engine, &sql, reading->diag, &rows));
    status result = engine__next_chunk(&rows, reading->diag, &found);
    while (is_ok(result) && found) {
        result = take_chunk(reading, &rows);
        if (is_ok(result))
            result = engine__next_chunk(&rows, reading->diag, &found);
    }
    engine__close(&rows);
    return result;
}

static status read_rows(struct engine *engine, struct reading *reading, struct arena *arena)
{
    struct engine_rewrite files = {.name_mapping = reading->read->name_mapping,
                                   .inputs = reading->read->inputs,
                                   .input_count = reading->read->input_count};
    TRY(write_schema(reading, arena, &files.schema));
    TRY(inputs_open(engine, &files, arena, reading->diag, &reading->inputs));
    status result = take_rows(engine, reading, arena);
    inputs_close(engine);
    return result;
}

status engine_read_rows(struct engine *engine, const struct engine_read *read, struct diag *diag)
{
    struct reading reading = {.read = read, .diag = diag};
    struct arena arena;
    ASSERT(read->column_count > 0 && read->column_count <= ENGINE_READ_COLUMNS_MAX);
    if (read->input_count == 0)
        return OK;
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    status result = read_rows(engine, &reading, &arena);
    arena_deinit(&arena);
    return result;
}
