/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet.c - reads a footer and checks it once, so that its users need not (see parquet.h).
 *
 * I1  Each row group has a chunk for each leaf of the schema, in the same order.
 * I2  Pages, indexes and filters in the footer lie between the magic and the footer.
 * I3  The rows of all row groups add up to the file's rows.
 * I4  Lineage columns, if there are any, are the schema's last.
 */
#include "table/parquet/parquet.h"

#include "table/parquet/format.h"

static const char magic[4] = {'P', 'A', 'R', '1'};

static status wrong(struct diag *diag, const char *why)
{
    return FAIL(diag, INVALID, "a Parquet file is damaged: %s", why);
}

status parquet_tail_size(struct str end, int64_t file_size_bytes, struct diag *diag, int64_t *out)
{
    ASSERT(end.size == PARQUET_END_BYTES);
    struct cursor at = cursor_of(end);
    int64_t footer_bytes = cursor_u32le(&at);
    if (memcmp(at.at, "PARE", sizeof(magic)) == 0)
        return FAIL(diag, UNSUPPORTED, "cannot read a Parquet file whose footer is encrypted");
    if (memcmp(at.at, magic, sizeof(magic)) != 0)
        return wrong(diag, "it does not end with PAR1");
    if (footer_bytes > file_size_bytes - PARQUET_END_BYTES - (int64_t)sizeof(magic))
        return wrong(diag, "its footer is larger than the file");
    if (footer_bytes > PARQUET_FOOTER_BYTES_MAX)
        return FAIL(diag, TOO_LARGE, "a Parquet footer has %lld bytes; at most %d are read",
                    (long long)footer_bytes, PARQUET_FOOTER_BYTES_MAX);
    *out = footer_bytes + PARQUET_END_BYTES;
    return OK;
}

/* --- schema --- */

struct schema_reader {
    struct arena *arena;
    const struct thrift_value *elements;
    size_t element_count;
    size_t next;
    struct parquet_column *columns;
    size_t column_count;
    bool failed;
};

static int32_t units_of(const struct thrift_value *time)
{
    const struct thrift_value *unit = thrift_field(time, 2, THRIFT_STRUCT);
    if (thrift_field(unit, 1, THRIFT_STRUCT) != NULL)
        return 1000;
    return thrift_field(unit, 2, THRIFT_STRUCT) != NULL ? 1000000 : 1000000000;
}

static void read_time(const struct thrift_value *time, enum parquet_logical logical,
                      struct parquet_column *column)
{
    column->logical = logical;
    column->is_utc = thrift_int(time, 1, 0) != 0;
    column->units_per_second = units_of(time);
}

/* LogicalType is a union. The id of its only field is the type. */
static void read_logical(const struct thrift_value *logical, struct parquet_column *column)
{
    const struct thrift_value *type = logical->count == 1 ? &logical->parts[0] : NULL;
    switch (type == NULL ? 0 : type->id) {
    case 1: /* string */
    case 4: /* enum */
    case 12: /* JSON */ column->logical = PARQUET_STRING; break;
    case 5: column->logical = PARQUET_DECIMAL; break;
    case 6: column->logical = PARQUET_DATE; break;
    case 7: read_time(type, PARQUET_TIME, column); break;
    case 8: read_time(type, PARQUET_TIMESTAMP, column); break;
    case 10:
        column->logical = thrift_int(type, 2, 1) != 0 ? PARQUET_PLAIN : PARQUET_UNSIGNED;
        break;
    case 14: column->logical = PARQUET_UUID; break;
    default: column->logical = PARQUET_OTHER;
    }
}

/* Older writers have ConvertedType instead of LogicalType. */
static void read_converted(int64_t converted, struct parquet_column *column)
{
    switch (converted) {
    case -1: column->logical = PARQUET_PLAIN; break;
    case 0: /* UTF8 */
    case 4: /* ENUM */
    case 19: /* JSON */ column->logical = PARQUET_STRING; break;
    case 5: column->logical = PARQUET_DECIMAL; break;
    case 6: column->logical = PARQUET_DATE; break;
    case 7:
    case 8: column->logical = PARQUET_TIME; break;
    case 9:
    case 10: column->logical = PARQUET_TIMESTAMP; break;
    case 11:
    case 12:
    case 13:
    case 14: column->logical = PARQUET_UNSIGNED; break;
    case 15:
    case 16:
    case 17:
    case 18: column->logical = PARQUET_PLAIN; break;
    default: column->logical = PARQUET_OTHER;
    }
    column->is_utc = column->logical == PARQUET_TIMESTAMP;
    column->units_per_second = converted == 7 || converted == 9 ? 1000 : 1000000;
}

static void read_leaf(struct schema_reader *reader, const struct thrift_value *element,
                      struct str path, bool is_repeated)
{
    ASSERT(reader->column_count < reader->element_count);
    struct parquet_column *column = &reader->columns[reader->column_count++];
    int64_t physical = thrift_int(element, SCHEMA_TYPE, -1);
    int64_t size = thrift_int(element, SCHEMA_TYPE_SIZE, 0);
    if (physical < 0 || physical > PARQUET_FIXED || size < 0 ||
        (physical == PARQUET_FIXED && size == 0))
        reader->failed = true;
    column->path = path;
    column->is_repeated = is_repeated;
    column->is_optional =
        thrift_int(element, SCHEMA_REPETITION, REPETITION_REQUIRED) == REPETITION_OPTIONAL;
    column->physical = (enum parquet_physical)physical;
    column->size_bytes = (int32_t)size;
    column->field_id = (int32_t)thrift_int(element, SCHEMA_FIELD_ID, -1);
    column->precision = (int32_t)thrift_int(element, SCHEMA_PRECISION, 0);
    column->scale = (int32_t)thrift_int(element, SCHEMA_SCALE, 0);
    const struct thrift_value *logical = thrift_field(element, SCHEMA_LOGICAL, THRIFT_STRUCT);
    if (logical != NULL)
        read_logical(logical, column);
    else
        read_converted(thrift_int(element, SCHEMA_CONVERTED, -1), column);
}

/* The elements are in pre-order, each with its number of children. */
static void read_element(struct schema_reader *reader, struct str above, bool is_repeated,
                         uint32_t depth)
{
    if (reader->next == reader->element_count || depth == PARQUET_DEPTH_MAX)
        reader->failed = true;
    if (reader->failed)
        return;
    const struct thrift_value *element = &reader->elements[reader->next++];
    struct str name = thrift_str(element, SCHEMA_NAME);
    int64_t children = thrift_int(element, SCHEMA_CHILDREN, 0);
    struct str path = name;
    if (depth > 1)
        path = arena_printf(reader->arena, "%.*s.%.*s", STR_ARG(above), STR_ARG(name));
    if (name.data == NULL || path.data == NULL || children < 0) {
        reader->failed = true;
        return;
    }
    is_repeated |= thrift_int(element, SCHEMA_REPETITION, -1) == REPETITION_REPEATED;
    if (children == 0 && depth > 0) {
        read_leaf(reader, element, path, is_repeated);
        reader->columns[reader->column_count - 1].is_top_level = depth == 1;
    }
    for (int64_t i = 0; i < children && !reader->failed; i++)
        read_element(reader, path, is_repeated, depth + 1);
}

static bool is_lineage(const struct parquet_column *column, int32_t id)
{
    return column->is_top_level && column->field_id == id;
}

/* Returns the number of lineage columns at the schema's end. */
static size_t find_lineage(struct parquet_file *file)
{
    size_t count = 0;
    for (; count < 2 && count < file->column_count; count++) {
        const struct parquet_column *column = &file->columns[file->column_count - 1 - count];
        if (is_lineage(column, PARQUET_ROW_ID_ID) && !file->has_row_id)
            file->has_row_id = true;
        else if (is_lineage(column, PARQUET_LAST_UPDATED_ID) && !file->has_last_updated)
            file->has_last_updated = true;
        else
            break;
    }
    /* Each column counted at the end of the schema is a different lineage column (I4). */
    ASSERT(count == (size_t)file->has_row_id + file->has_last_updated);
    return count;
}

/* min_value and max_value are only valid with a known column order. */
static void read_orders(struct parquet_file *file, struct parquet_column *columns,
                        const struct thrift_value *orders)
{
    for (size_t i = 0; orders != NULL && i < file->column_count; i++) {
        const struct thrift_value *order = &orders->parts[i];
        int16_t kind = order->count == 1 ? order->parts[0].id : 0;
        bool is_real =
            columns[i].physical == PARQUET_FLOAT || columns[i].physical == PARQUET_DOUBLE;
        columns[i].has_order = kind == ORDER_OF_TYPE || (kind == ORDER_TOTAL && is_real);
    }
}

/* Hashes the parts of the footer that are needed for reading a row group: schema and column
 * orders. */
static status make_fingerprint(struct arena *arena, const struct thrift_value *schema,
                               const struct thrift_value *orders, size_t lineage_count,
                               struct diag *diag, struct hash128 *out)
{
    struct buf buf;
    buf_init(&buf, arena, PARQUET_FOOTER_BYTES_MAX);
    for (size_t i = 1; i + lineage_count < schema->count; i++)
        thrift_write(&buf, &schema->parts[i]);
    for (size_t i = 0; orders != NULL && i + lineage_count < orders->count; i++)
        thrift_write(&buf, &orders->parts[i]);
    TRY(buf_finish(&buf, "the fingerprint of a Parquet schema", diag));
    *out = hash128(buf_view(&buf), 0);
    return OK;
}

static const struct thrift_value *structs_of(const struct thrift_value *value, int16_t id)
{
    const struct thrift_value *list = thrift_field(value, id, THRIFT_LIST);
    return list != NULL && list->count > 0 && list->element != THRIFT_STRUCT ? NULL : list;
}

static status read_schema(struct arena *arena, struct diag *diag, struct parquet_file *file)
{
    const struct thrift_value *schema = structs_of(&file->footer, FILE_SCHEMA);
    const struct thrift_value *orders = structs_of(&file->footer, FILE_COLUMN_ORDERS);
    if (schema == NULL || schema->count < 1)
        return wrong(diag, "it has no schema");
    if (schema->count > PARQUET_SCHEMA_MAX)
        return FAIL(diag, UNSUPPORTED, "a Parquet schema has %u elements; at most %d are read",
                    schema->count, PARQUET_SCHEMA_MAX);
    struct schema_reader reader = {.arena = arena,
                                   .elements = schema->parts,
                                   .element_count = schema->count,
                                   .columns =
                                       ARENA_ARRAY(arena, struct parquet_column, schema->count)};
    if (reader.columns == NULL)
        return FAIL(diag, NOMEM, "could not read a Parquet schema of %u elements", schema->count);
    read_element(&reader, STR(""), false, 0);
    if (reader.failed || reader.next != reader.element_count)
        return wrong(diag, "its schema is not a tree of known types");
    if (orders != NULL && orders->count != reader.column_count)
        return wrong(diag, "its column orders do not match its columns");
    file->columns = reader.columns;
    file->column_count = reader.column_count;
    read_orders(file, reader.columns, orders);
    return make_fingerprint(arena, schema, orders, find_lineage(file), diag, &file->fingerprint);
}

/* --- row groups --- */

/* Whether [offset, offset + size) lies within the pages. An offset of 0 or less means that the
 * part is absent, as some writers have it. */
static bool is_inside(const struct parquet_file *file, int64_t offset, int64_t size)
{
    if (offset <= 0)
        return true;
    return offset >= (int64_t)sizeof(magic) && size >= 0 && offset <= file->footer_offset &&
           size <= file->footer_offset - offset;
}

static int64_t first_page(const struct thrift_value *meta)
{
    int64_t data = thrift_int(meta, META_DATA_PAGE, 0);
    int64_t dictionary = thrift_int(meta, META_DICTIONARY_PAGE, 0);
    return dictionary > 0 && (dictionary < data || data <= 0) ? dictionary : data;
}

static const char *check_chunk(const struct parquet_file *file, const struct thrift_value *chunk,
                               const struct parquet_column *column)
{
    const struct thrift_value *meta = thrift_field(chunk, CHUNK_META, THRIFT_STRUCT);
    if (meta == NULL)
        return "a column chunk lacks its metadata";
    if (thrift_str(chunk, CHUNK_FILE_PATH).size > 0)
        return "a column chunk is in another file";
    if (thrift_int(meta, META_TYPE, -1) != (int64_t)column->physical)
        return "a column chunk has another type than its column";
    if (thrift_int(meta, META_VALUES, -1) < 0 || thrift_int(meta, META_BYTES, -1) < 0)
        return "a column chunk lacks its size or its number of values";
    if (!is_inside(file, first_page(meta), thrift_int(meta, META_BYTES, 0)) ||
        !is_inside(file, thrift_int(meta, META_DATA_PAGE, 0), 0) ||
        !is_inside(file, thrift_int(meta, META_INDEX_PAGE, 0), 0) ||
        !is_inside(file, thrift_int(meta, META_BLOOM_FILTER, 0), 0) ||
        !is_inside(file, thrift_int(chunk, CHUNK_OFFSET_INDEX, 0),
                   thrift_int(chunk, CHUNK_OFFSET_INDEX_BYTES, 0)) ||
        !is_inside(file, thrift_int(chunk, CHUNK_COLUMN_INDEX, 0),
                   thrift_int(chunk, CHUNK_COLUMN_INDEX_BYTES, 0)))
        return "a column chunk is outside of the file";
    return NULL;
}

static const char *read_row_group(const struct parquet_file *file, const struct thrift_value *group,
                                  struct parquet_row_group *out)
{
    const struct thrift_value *chunks = structs_of(group, GROUP_COLUMNS);
    out->rows = thrift_int(group, GROUP_ROWS, -1);
    out->unpacked_bytes = thrift_int(group, GROUP_UNPACKED_BYTES, 0);
    if (chunks == NULL || chunks->count != file->column_count)
        return "a row group has other columns than the schema";
    if (out->rows < 0 || out->unpacked_bytes < 0)
        return "a row group has a negative size or number of rows";
    for (uint32_t i = 0; i < chunks->count; i++) {
        const char *why = check_chunk(file, &chunks->parts[i], &file->columns[i]);
        if (why != NULL)
            return why;
        const struct thrift_value *meta =
            thrift_field(&chunks->parts[i], CHUNK_META, THRIFT_STRUCT);
        int64_t offset = first_page(meta);
        if (offset > 0 && (out->offset == 0 || offset < out->offset))
            out->offset = offset;
        out->size_bytes += thrift_int(meta, META_BYTES, 0);
        if (out->size_bytes > file->size_bytes)
            return "a row group is larger than the file";
    }
    return NULL;
}

static status read_row_groups(struct arena *arena, struct diag *diag, struct parquet_file *file)
{
    const struct thrift_value *groups = structs_of(&file->footer, FILE_ROW_GROUPS);
    size_t count = groups == NULL ? 0 : groups->count;
    struct parquet_row_group *row_groups = ARENA_ARRAY(arena, struct parquet_row_group, count);
    if (row_groups == NULL)
        return FAIL(diag, NOMEM, "could not read a Parquet footer of %zu row groups", count);
    int64_t rows = 0;
    for (size_t i = 0; i < count; i++) {
        const char *why = read_row_group(file, &groups->parts[i], &row_groups[i]);
        if (why != NULL)
            return wrong(diag, why);
        row_groups[i].first_row = rows;
        if (__builtin_add_overflow(rows, row_groups[i].rows, &rows))
            return wrong(diag, "it has too many rows");
    }
    if (rows != thrift_int(&file->footer, FILE_ROWS, -1))
        return wrong(diag, "the rows of its row groups do not add up to its total");
    file->rows = rows;
    file->row_groups = row_groups;
    file->row_group_count = count;
    return OK;
}

status parquet_open(struct arena *arena, struct str tail, int64_t file_size_bytes,
                    struct diag *diag, struct parquet_file *out)
{
    int64_t needed;
    if (tail.size < PARQUET_END_BYTES || (int64_t)tail.size > file_size_bytes)
        return wrong(diag, "it is too short");
    TRY(parquet_tail_size(str_from_pos(tail, tail.size - PARQUET_END_BYTES), file_size_bytes, diag,
                          &needed));
    if ((int64_t)tail.size < needed)
        return wrong(diag, "its footer is cut off");
    struct parquet_file file = {
        .tail = tail, .size_bytes = file_size_bytes, .footer_offset = file_size_bytes - needed};
    ASSERT(needed >= PARQUET_END_BYTES && file.footer_offset >= (int64_t)sizeof(magic));
    size_t used;
    struct str footer = {tail.data + tail.size - needed, (size_t)needed - PARQUET_END_BYTES};
    TRY(thrift_read(arena, footer, diag, &file.footer, &used));
    if (thrift_field(&file.footer, FILE_ENCRYPTION, THRIFT_STRUCT) != NULL)
        return FAIL(diag, UNSUPPORTED, "cannot read a Parquet file with encrypted columns");
    file.created_by = thrift_str(&file.footer, FILE_CREATED_BY);
    TRY(read_schema(arena, diag, &file));
    TRY(read_row_groups(arena, diag, &file));
    *out = file;
    return OK;
}

/* --- chunks --- */

/* In the old fields, bounds were found by comparing bytes as signed numbers. That is right only
 * for numbers. */
static bool has_old_order(const struct parquet_column *column)
{
    return column->physical != PARQUET_BYTE_ARRAY && column->physical != PARQUET_FIXED &&
           column->physical != PARQUET_INT96 && column->logical != PARQUET_UNSIGNED;
}

struct parquet_chunk parquet_chunk(const struct parquet_file *file, size_t row_group, size_t column)
{
    ASSERT(row_group < file->row_group_count && column < file->column_count);
    const struct thrift_value *groups = thrift_field(&file->footer, FILE_ROW_GROUPS, THRIFT_LIST);
    const struct thrift_value *chunks =
        thrift_field(&groups->parts[row_group], GROUP_COLUMNS, THRIFT_LIST);
    const struct thrift_value *meta =
        thrift_field(&chunks->parts[column], CHUNK_META, THRIFT_STRUCT);
    const struct thrift_value *statistics = thrift_field(meta, META_STATISTICS, THRIFT_STRUCT);
    bool has_order = file->columns[column].has_order,
         has_old = has_old_order(&file->columns[column]);
    struct parquet_chunk chunk = {.values = thrift_int(meta, META_VALUES, 0),
                                  .nulls = thrift_int(statistics, STATISTICS_NULLS, -1),
                                  .size_bytes = thrift_int(meta, META_BYTES, 0),
                                  .offset = first_page(meta),
                                  .codec = thrift_int(meta, META_CODEC, 0),
                                  .nans = thrift_int(statistics, STATISTICS_NANS, -1)};
    if (has_order) {
        chunk.lower = thrift_str(statistics, STATISTICS_MIN);
        chunk.upper = thrift_str(statistics, STATISTICS_MAX);
    }
    if (chunk.lower.data == NULL && has_old)
        chunk.lower = thrift_str(statistics, STATISTICS_OLD_MIN);
    if (chunk.upper.data == NULL && has_old)
        chunk.upper = thrift_str(statistics, STATISTICS_OLD_MAX);
    return chunk;
}

bool parquet_is_by_old_java(struct str created_by)
{
    struct str prefix = STR("parquet-mr version 1.");
    return str_starts(created_by, prefix) && created_by.size > prefix.size + 1 &&
           created_by.data[prefix.size + 1] == '.';
}
