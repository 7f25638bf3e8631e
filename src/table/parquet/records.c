/* SPDX-License-Identifier: Apache-2.0 */
/*
 * records.c - assembles records from the cells of their leaves.
 *
 * Whether a field is null, and whether a list goes on, is asked of its first leaf. If the other
 * leaves disagree, the record is wrong, as it would be in a file with other values. Each step takes
 * a cell, so the work is bounded by the number of cells.
 */
#include "table/parquet/records.h"

#include "base/json.h"
#include "table/iceberg/value.h"

#include <math.h>

enum { FIELDS_MAX = 32 };
static const size_t GROUP_BYTES_MAX = (size_t)4 << 30;

struct assembly {
    const struct parquet_records *records;
    struct diag *diag;
    const struct parquet_node *fields[FIELDS_MAX];
    size_t field_count;
    struct parquet_cells *cells; /* by column; `leaf` is NULL in those that are not read */
    struct buf text, typed;
};

static struct parquet_cells *first_of(const struct assembly *assembly,
                                      const struct parquet_node *node)
{
    for (size_t i = node->first_column; i < node->column_end; i++)
        if (assembly->cells[i].leaf != NULL)
            return &assembly->cells[i];
    return NULL;
}

/* A null, or an empty list, has one cell in each leaf. A record may have more. */
static status pass_over(struct assembly *assembly, const struct parquet_node *node, bool is_record)
{
    for (size_t i = node->first_column; i < node->column_end; i++) {
        struct parquet_cells *cells = &assembly->cells[i];
        if (cells->leaf == NULL)
            continue;
        do
            TRY(parquet_cells_next(cells, assembly->diag));
        while (is_record && cells->repetition > 0);
    }
    return OK;
}

/* --- the typed struct --- */

static bool write_time(const struct parquet_column *column, union parquet_value value,
                       struct buf *out)
{
    enum {
        JULIAN_1970 = 2440588,
        FIRST_DAY = -719162,
        LAST_DAY = 2932896,
        DAY_S = 86400,
        MICROS = 1000000
    };
    bool is_int96 = column->physical == PARQUET_INT96, is_date = column->logical == PARQUET_DATE;
    int64_t per_second = is_int96 ? 1000 * MICROS : i64_max(column->units_per_second, 1), day, rest;
    if (is_int96) {
        struct cursor cursor = cursor_of(value.text);
        rest = (int64_t)cursor_u64le(&cursor);
        day = (int64_t)cursor_u32le(&cursor) - JULIAN_1970;
    } else {
        int64_t per_day = is_date ? 1 : DAY_S * per_second;
        day = i64_floor_div(value.number, per_day);
        rest = (value.number % per_day + per_day) % per_day;
    }
    if (day < FIRST_DAY || day > LAST_DAY || rest < 0 || rest >= DAY_S * per_second)
        return false;
    buf_byte(out, '"');
    if (is_date)
        lake_date_write(day, out);
    else
        lake_timestamp_write(day * DAY_S * MICROS +
                                 (per_second > MICROS ? rest / 1000 : rest * MICROS / per_second),
                             MICROS, false, out);
    buf_str(out, is_int96 || (column->is_utc && !is_date) ? STR("Z\"") : STR("\""));
    return true;
}

static bool write_decimal(const struct parquet_column *column, union parquet_value value,
                          struct buf *out)
{
    const struct lake_type type = {SCHEMA_DECIMAL, (uint32_t)column->scale, 38};
    struct lake_value number = {.decimal = value.number};
    size_t from = out->size;
    if (type.scale > type.precision ||
        (column->physical > PARQUET_INT64 && !lake_value_from_bound(type, value.text, &number)))
        return false;
    lake_value_write(type, &number, out);
    if (out->failed == STATUS_OK) /* The quotes become blanks. */
        out->data[from] = out->data[out->size - 1] = ' ';
    return true;
}

static bool write_typed_leaf(const struct parquet_column *column, union parquet_value value,
                             struct buf *out)
{
    bool is_integer = column->physical == PARQUET_INT32 || column->physical == PARQUET_INT64;
    struct lake_value real;
    if (column->physical == PARQUET_BOOLEAN) {
        buf_str(out, value.number != 0 ? STR("true") : STR("false"));
        return true;
    }
    if (column->physical == PARQUET_FLOAT || column->physical == PARQUET_DOUBLE) {
        if (!lake_value_from_bound(
                lake_type_simple(value.text.size == 4 ? SCHEMA_FLOAT : SCHEMA_DOUBLE), value.text,
                &real))
            return false;
        buf_printf(out, "%.17g", real.f64);
        return isfinite(real.f64);
    }
    if (column->physical == PARQUET_INT96 ||
        (is_integer && (column->logical == PARQUET_DATE || column->logical == PARQUET_TIMESTAMP)))
        return write_time(column, value, out);
    if (column->logical == PARQUET_DECIMAL)
        return write_decimal(column, value, out);
    if (is_integer)
        buf_i64(out, value.number);
    else
        json_write_string(out, value.text);
    return is_integer ? column->logical == PARQUET_PLAIN
                      : column->logical == PARQUET_STRING && str_is_utf8(value.text);
}

/* Writes nothing if the node has no value. */
static status write_typed(struct assembly *assembly, const struct parquet_node *node)
{
    const struct parquet_cells *first = first_of(assembly, node);
    struct buf *out = &assembly->typed;
    size_t start = out->size;
    if (first == NULL || first->is_at_end || first->definition < node->definition ||
        node->is_repeated || node->kind > PARQUET_STRUCT)
        return pass_over(assembly, node, true);
    if (node->kind == PARQUET_LEAF) {
        if (!write_typed_leaf(&assembly->records->file->columns[node->first_column], first->value,
                              out))
            out->size = start;
        return pass_over(assembly, node, true);
    }
    for (size_t i = 0; i < node->child_count; i++) {
        size_t mark = out->size;
        buf_byte(out, mark == start ? '{' : ',');
        json_write_string(out, node->children[i].name);
        buf_byte(out, ':');
        size_t value = out->size;
        TRY(write_typed(assembly, &node->children[i]));
        out->size = out->size == value ? mark : out->size;
    }
    buf_str(out, out->size > start ? STR("}") : STR(""));
    return buf_finish(out, "a record of a Parquet file", assembly->diag);
}

/* --- records --- */

static status write_value(struct assembly *assembly, const struct parquet_node *node);

static status write_struct(struct assembly *assembly, const struct parquet_node *node)
{
    char separator = '{';
    for (size_t i = 0; i < node->child_count; i++) {
        const struct parquet_node *child = &node->children[i];
        const struct parquet_cells *first = first_of(assembly, child);
        if (first == NULL)
            continue;
        if (child->is_repeated)
            return FAIL(assembly->diag, UNSUPPORTED, "cannot read a repeated field outside a list");
        if (first->definition < child->definition) {
            TRY(pass_over(assembly, child, false));
            continue;
        }
        buf_byte(&assembly->text, separator);
        separator = ',';
        json_write_string(&assembly->text, child->name);
        buf_byte(&assembly->text, ':');
        TRY(write_value(assembly, child));
    }
    buf_str(&assembly->text, separator == '{' ? STR("{}") : STR("}"));
    return OK;
}

static status write_items(struct assembly *assembly, const struct parquet_node *node)
{
    const struct parquet_node *repeated = &node->children[0];
    const struct parquet_cells *first = first_of(assembly, node);
    bool is_map = node->kind == PARQUET_MAP;
    bool goes_on = first->definition >= repeated->definition;
    buf_byte(&assembly->text, is_map ? '{' : '[');
    if (!goes_on)
        TRY(pass_over(assembly, node, false));
    while (goes_on) {
        TRY(write_value(assembly, is_map ? &repeated->children[0] : parquet_element(node)));
        if (is_map) {
            buf_byte(&assembly->text, ':');
            TRY(write_value(assembly, &repeated->children[1]));
        }
        TRY(buf_finish(&assembly->text, "a record of a Parquet file", assembly->diag));
        goes_on = first->repetition >= repeated->repetition;
        if (goes_on)
            buf_byte(&assembly->text, ',');
    }
    buf_byte(&assembly->text, is_map ? '}' : ']');
    return OK;
}

static status write_value(struct assembly *assembly, const struct parquet_node *node)
{
    struct parquet_cells *first = first_of(assembly, node);
    if (first == NULL)
        return FAIL(assembly->diag, UNSUPPORTED, "a field of a Parquet file has another type");
    if (first->definition < node->definition || first->is_at_end) {
        buf_str(&assembly->text, STR("null"));
        return pass_over(assembly, node, false);
    }
    if (node == assembly->records->typed) {
        buf_clear(&assembly->typed);
        TRY(write_typed(assembly, node));
        json_write_string(&assembly->text, buf_view(&assembly->typed));
        return OK;
    }
    if (node->kind != PARQUET_LEAF)
        return node->kind == PARQUET_STRUCT ? write_struct(assembly, node)
                                            : write_items(assembly, node);
    if (first->physical == PARQUET_BYTE_ARRAY)
        json_write_string(&assembly->text, first->value.text);
    else if (first->physical == PARQUET_BOOLEAN)
        buf_str(&assembly->text, first->value.number != 0 ? STR("true") : STR("false"));
    else if (first->physical <= PARQUET_INT64)
        buf_i64(&assembly->text, first->value.number);
    else
        return FAIL(assembly->diag, UNSUPPORTED, "a field of a Parquet file has another type");
    return parquet_cells_next(first, assembly->diag);
}

static status read_rows(struct assembly *assembly, int64_t rows)
{
    const struct parquet_records *records = assembly->records;
    const struct parquet_cells *key = first_of(assembly, assembly->fields[0]);
    bool asks = records->wants != NULL && key->physical == PARQUET_BYTE_ARRAY;
    for (int64_t row = 0; row < rows; row++) {
        if (key->definition < key->leaf->definition || key->is_at_end ||
            (asks && !records->wants(records->context, key->value.text))) {
            TRY(pass_over(assembly, records->column, true));
            continue;
        }
        buf_clear(&assembly->text);
        TRY(write_struct(assembly, records->column));
        TRY(buf_finish(&assembly->text, "a record of a Parquet file", assembly->diag));
        TRY(records->take(records->context, buf_view(&assembly->text), assembly->diag));
    }
    return key->is_at_end ? OK
                          : FAIL(assembly->diag, INVALID,
                                 "a Parquet file is damaged: a column has more values than rows");
}

static status open_leaves(struct assembly *assembly, const struct parquet_node *node, size_t group,
                          struct arena *arena)
{
    for (size_t i = 0; i < node->child_count; i++)
        TRY(open_leaves(assembly, &node->children[i], group, arena));
    if (node->kind != PARQUET_LEAF || assembly->cells[node->first_column].leaf != NULL)
        return OK;
    return parquet_cells_open(assembly->records->file, group, node, assembly->records->source,
                              arena, assembly->diag, &assembly->cells[node->first_column]);
}

static status read_group(struct assembly *assembly, size_t group, struct arena *arena)
{
    const struct parquet_file *file = assembly->records->file;
    struct parquet_chunk key = parquet_chunk(file, group, assembly->fields[0]->first_column);
    status result = OK;
    if (key.nulls == key.values)
        return OK;
    TRY(ALLOCATE(arena, assembly->cells, file->column_count, assembly->diag));
    buf_init(&assembly->text, arena, PARQUET_RECORD_BYTES_MAX);
    assembly->typed = assembly->text;
    for (size_t i = 0; i < assembly->field_count && is_ok(result); i++)
        result = open_leaves(assembly, assembly->fields[i], group, arena);
    if (is_ok(result))
        result = read_rows(assembly, file->row_groups[group].rows);
    for (size_t i = 0; i < file->column_count; i++)
        parquet_cells_close(&assembly->cells[i]);
    return result;
}

static const struct parquet_node *find_field(const struct parquet_node *node, struct str path)
{
    for (struct str name; node != NULL && str_split(&path, '.', &name);)
        node = node->kind == PARQUET_STRUCT ? parquet_child(node, name) : NULL;
    return node;
}

status parquet_records_read(const struct parquet_records *records, struct allocator *allocator,
                            struct diag *diag)
{
    struct assembly assembly = {.records = records, .diag = diag};
    struct arena arena;
    status result = OK;
    const struct parquet_node *key = find_field(records->column, str_from(records->fields[0]));
    if (key == NULL || key->kind != PARQUET_LEAF || key->repetition > 0)
        return FAIL(diag, INVALID, "the column %.*s of a Parquet file has no field %s",
                    STR_ARG(str_cut(records->column->name, 100)), records->fields[0]);
    for (const char *const *name = records->fields; *name != NULL; name++) {
        ASSERT(assembly.field_count + 1 < FIELDS_MAX);
        assembly.fields[assembly.field_count] = find_field(records->column, str_from(*name));
        assembly.field_count += assembly.fields[assembly.field_count] != NULL;
    }
    if (records->typed != NULL)
        assembly.fields[assembly.field_count++] = records->typed;
    arena_init(&arena, allocator, GROUP_BYTES_MAX);
    for (size_t group = 0; group < records->file->row_group_count && is_ok(result); group++) {
        arena_reset(&arena);
        result = read_group(&assembly, group, &arena);
    }
    arena_deinit(&arena);
    return result;
}
