/* SPDX-License-Identifier: Apache-2.0 */
/*
 * splice.c - writes one footer for the row groups of many files (see splice.h).
 *
 * I1  All offsets of an input shift by the same number, since its data area is copied whole.
 * I2  The output has the common columns of the inputs, then _row_id, then
 *     _last_updated_sequence_number. An input may end with either or both of these two.
 * I3  The new footer is parsed and checked before it is returned.
 */
#include "table/parquet/splice.h"

#include "table/parquet/format.h"
#include "table/parquet/lineage.h"
#include "table/parquet/metrics.h"
#include "table/parquet/move.h"
#include "table/parquet/relabel.h"

enum { MAGIC_BYTES = 4, LINEAGE_COLUMNS = 2 };

static const struct {
    struct str name;
    int32_t field_id;
} lineage_columns[LINEAGE_COLUMNS] = {
    {{"_row_id", 7}, PARQUET_ROW_ID_ID},
    {{"_last_updated_sequence_number", 29}, PARQUET_LAST_UPDATED_ID},
};

struct splicer {
    struct mover mover;
    const struct splice_input *inputs;
    size_t count;
    const struct parquet_file *first; /* the first input that is not left out */
    bool with_lineage;
    bool
        keeps_index; /* Arrow's reader for Rust refuses a file in which only some chunks have one */
    struct splice_range *ranges;
    size_t range_count;
    int64_t *first_rows;
    struct buf tail;
    struct thrift_value *groups;
    size_t group_count;
};

static size_t shared_columns(const struct parquet_file *file)
{
    return file->column_count - file->has_row_id - file->has_last_updated;
}

/* Returns the index of that lineage column; column_count: the file has none. */
static size_t find_lineage(const struct parquet_file *file, size_t which)
{
    size_t i = shared_columns(file);
    while (i < file->column_count && file->columns[i].field_id != lineage_columns[which].field_id)
        i++;
    return i;
}

/* --- which files can be joined --- */

static bool has_field_ids(const struct parquet_file *file)
{
    const struct thrift_value *schema = thrift_field(&file->footer, FILE_SCHEMA, THRIFT_LIST);
    for (uint32_t i = 1; i < schema->count; i++)
        if (thrift_int(&schema->parts[i], SCHEMA_FIELD_ID, -1) >= 0)
            return true;
    return false;
}

/* A null in a lineage column means that the value comes from the file's manifest entry, which
 * changes. So a chunk is copied only without nulls, and replaced if it has only nulls. */
static const char *lineage_refusal(const struct parquet_file *file)
{
    /* Readers use the table's name mapping only if no column has a field-id, and the lineage
     * columns have field-ids. */
    if (!has_field_ids(file))
        return "a file without field-ids would be read by the field-ids of its lineage columns "
               "alone";
    if (file->has_row_id && file->has_last_updated && find_lineage(file, 0) > find_lineage(file, 1))
        return "the lineage columns are in the wrong order";
    for (size_t i = shared_columns(file); i < file->column_count; i++) {
        const struct parquet_column *column = &file->columns[i];
        if (column->physical != PARQUET_INT64 || !column->is_optional)
            return "a lineage column is not an optional long";
        for (size_t k = 0; k < file->row_group_count; k++) {
            struct parquet_chunk chunk = parquet_chunk(file, k, i);
            if (chunk.nulls != 0 && chunk.nulls != chunk.values)
                return "some rows have a lineage of their own and others the file's";
        }
    }
    for (size_t k = 0; k < file->row_group_count; k++)
        if (file->row_groups[k].rows > INT32_MAX)
            return "a row group has more rows than a page can have";
    return NULL;
}

const char *splice_refusal(const struct parquet_file *first, const struct parquet_file *file,
                           bool with_lineage)
{
    if (memcmp(&first->fingerprint, &file->fingerprint, sizeof(file->fingerprint)) != 0)
        return "the files have different columns, or write them differently";
    if (!str_eq(first->created_by, file->created_by) &&
        (parquet_is_by_old_java(first->created_by) || parquet_is_by_old_java(file->created_by)))
        return "one of the files has bounds that are wrong";
    if (with_lineage)
        return lineage_refusal(file);
    return file->has_row_id || file->has_last_updated
               ? "a file has lineage columns, which the output is not to have"
               : NULL;
}

/* --- layout --- */

/* Computes the ranges and the first rows, and allocates the row groups. */
static status lay_out(struct splicer *splicer, struct diag *diag)
{
    size_t groups = 0;
    int64_t rows = 0;
    splicer->ranges = ARENA_ARRAY(splicer->mover.arena, struct splice_range, splicer->count);
    splicer->first_rows = ARENA_ARRAY(splicer->mover.arena, int64_t, splicer->count);
    if (splicer->ranges == NULL || splicer->first_rows == NULL)
        return FAIL(diag, NOMEM, "could not splice %zu files", splicer->count);
    for (size_t i = 0; i < splicer->count; i++) {
        const struct parquet_file *file = splicer->inputs[i].file;
        splicer->first_rows[i] = -1;
        if (splicer->inputs[i].is_left_out)
            continue;
        if (splicer->first == NULL)
            splicer->first = file;
        const char *why = splice_refusal(splicer->first, file, splicer->with_lineage);
        if (why != NULL)
            return FAIL(diag, UNSUPPORTED, "cannot splice file %zu of %zu: %s", i + 1,
                        splicer->count, why);
        int64_t offset = splicer->range_count == 0 ? 0 : MAGIC_BYTES;
        splicer->ranges[splicer->range_count++] =
            (struct splice_range){i, offset, file->footer_offset - offset};
        splicer->mover.tail_offset += file->footer_offset - offset;
        splicer->first_rows[i] = rows;
        int64_t last_id;
        if (__builtin_add_overflow(rows, file->rows, &rows) ||
            __builtin_add_overflow(splicer->inputs[i].first_row_id, file->rows, &last_id))
            return FAIL(diag, INVALID, "cannot splice: row numbers are out of range");
        groups += file->row_group_count;
    }
    if (splicer->first == NULL)
        return FAIL(diag, INVALID, "cannot splice: no file is left");
    splicer->groups = ARENA_ARRAY(splicer->mover.arena, struct thrift_value, groups);
    return splicer->groups != NULL ? OK
                                   : FAIL(diag, NOMEM, "could not splice %zu row groups", groups);
}

/* --- row groups --- */

static int64_t first_index(const struct parquet_file *file, const struct thrift_value *group)
{
    int64_t first = file->footer_offset;
    const struct thrift_value *chunks = thrift_field(group, GROUP_COLUMNS, THRIFT_LIST);
    for (uint32_t i = 0; i < chunks->count; i++) {
        int64_t offset = thrift_int(&chunks->parts[i], CHUNK_OFFSET_INDEX, 0);
        if (offset > 0 && offset < first)
            first = offset;
    }
    return first;
}

int64_t splice_tail_size(const struct parquet_file *file)
{
    const struct thrift_value *groups = thrift_field(&file->footer, FILE_ROW_GROUPS, THRIFT_LIST);
    int64_t first = file->footer_offset;
    for (size_t i = 0; i < file->row_group_count; i++) {
        int64_t offset = first_index(file, &groups->parts[i]);
        first = offset < first ? offset : first;
    }
    return file->size_bytes - first;
}

static bool has_whole_index(const struct parquet_file *file)
{
    const struct thrift_value *groups = thrift_field(&file->footer, FILE_ROW_GROUPS, THRIFT_LIST);
    for (size_t i = 0; i < file->row_group_count; i++) {
        const struct thrift_value *chunks =
            thrift_field(&groups->parts[i], GROUP_COLUMNS, THRIFT_LIST);
        for (uint32_t k = 0; k < chunks->count && file->row_groups[i].rows > 0; k++)
            if (thrift_int(&chunks->parts[k], CHUNK_OFFSET_INDEX, 0) <= 0)
                return false;
    }
    return (int64_t)file->tail.size >= splice_tail_size(file);
}

/* Returns the lineage column of a row group: the input's own, or one made from its manifest
 * entry. */
static struct thrift_value lineage_chunk(struct splicer *splicer, const struct splice_input *input,
                                         size_t group, const struct thrift_value *chunks,
                                         size_t which, int64_t shift)
{
    ASSERT(splicer->with_lineage && which < LINEAGE_COLUMNS);
    const struct parquet_row_group *rows = &input->file->row_groups[group];
    size_t column = find_lineage(input->file, which);
    if (column < input->file->column_count && parquet_chunk(input->file, group, column).nulls == 0)
        return move_chunk(&splicer->mover, input->file, &chunks->parts[column], shift);
    struct lineage_chunk *made = ARENA_NEW(splicer->mover.arena, struct lineage_chunk);
    if (made == NULL) {
        splicer->mover.no_memory = true;
        return (struct thrift_value){.type = THRIFT_STRUCT};
    }
    bool is_row_id = lineage_columns[which].field_id == PARQUET_ROW_ID_ID;
    struct lineage_run run = {.name = lineage_columns[which].name,
                              .rows = rows->rows,
                              .first = is_row_id ? input->first_row_id + rows->first_row
                                                 : input->sequence_number,
                              .step = is_row_id,
                              .is_null = is_row_id && input->first_row_id == SPLICE_NO_ID};
    lineage_write(&splicer->tail, splicer->mover.tail_offset, &run, made);
    return made->self;
}

/* Returns a field of a struct, in a copy of the fields that may be changed. NULL: there is no
 * such field. */
static struct thrift_value *open_field(struct splicer *splicer, struct thrift_value *value,
                                       int16_t id)
{
    struct thrift_value *fields = value == NULL ? NULL : move_copy(&splicer->mover, value);
    if (fields == NULL)
        return NULL;
    value->parts = fields;
    for (uint32_t i = 0; i < value->count; i++)
        if (fields[i].id == id && fields[i].type == THRIFT_STRUCT)
            return &fields[i];
    return NULL;
}

/* Readers know from a file's creator how it treats NaNs. The output may have another creator, so
 * the count of NaNs is written to the chunk's statistics. */
static void count_nans(struct splicer *splicer, const struct parquet_file *file, size_t group,
                       size_t column, struct thrift_value *chunk)
{
    enum parquet_physical physical = file->columns[column].physical;
    if (physical != PARQUET_FLOAT && physical != PARQUET_DOUBLE)
        return;
    int64_t nans = metrics_nans(file, group, column);
    struct thrift_value *meta = open_field(splicer, chunk, CHUNK_META);
    struct thrift_value *statistics = open_field(splicer, meta, META_STATISTICS);
    if (nans < 0 || statistics == NULL || statistics->count == 0 ||
        statistics->parts[statistics->count - 1].id >= STATISTICS_NANS)
        return;
    struct thrift_value *fields =
        ARENA_ARRAY(splicer->mover.arena, struct thrift_value, statistics->count + 1);
    splicer->mover.no_memory |= fields == NULL;
    if (fields == NULL)
        return;
    memcpy(fields, statistics->parts, statistics->count * sizeof(*fields));
    fields[statistics->count++] = thrift_of_int(STATISTICS_NANS, THRIFT_I64, nans);
    statistics->parts = fields;
}

static void take_group(struct splicer *splicer, const struct splice_input *input, size_t group,
                       int64_t shift)
{
    const struct parquet_file *file = input->file;
    const struct thrift_value *groups = thrift_field(&file->footer, FILE_ROW_GROUPS, THRIFT_LIST);
    const struct thrift_value *chunks =
        thrift_field(&groups->parts[group], GROUP_COLUMNS, THRIFT_LIST);
    size_t shared = shared_columns(file);
    size_t count = shared + (splicer->with_lineage ? LINEAGE_COLUMNS : 0);
    struct thrift_value *moved = ARENA_ARRAY(splicer->mover.arena, struct thrift_value, count);
    if (moved == NULL) {
        splicer->mover.no_memory = true;
        return;
    }
    for (size_t i = 0; i < shared; i++) {
        moved[i] = move_chunk(&splicer->mover, file, &chunks->parts[i], shift);
        count_nans(splicer, file, group, i, &moved[i]);
        relabel_drop_misleading(&splicer->mover, &file->columns[i], &moved[i]);
    }
    for (size_t i = shared; i < count; i++)
        moved[i] = lineage_chunk(splicer, input, group, chunks, i - shared, shift);
    for (size_t i = 0; i < count && !splicer->keeps_index; i++)
        move_drop_index(&splicer->mover, &moved[i]);
    splicer->groups[splicer->group_count++] =
        move_group(&splicer->mover, file, group, moved, count, shift);
}

/* Row groups without rows are dropped. */
static void move_groups(struct splicer *splicer)
{
    int64_t at = 0;
    splicer->keeps_index = true;
    for (size_t i = 0; i < splicer->range_count; i++)
        splicer->keeps_index &= has_whole_index(splicer->inputs[splicer->ranges[i].input].file);
    for (size_t i = 0; i < splicer->range_count; i++) {
        const struct splice_range *range = &splicer->ranges[i];
        const struct splice_input *input = &splicer->inputs[range->input];
        for (size_t k = 0; k < input->file->row_group_count && !splicer->mover.no_memory; k++)
            if (input->file->row_groups[k].rows > 0)
                take_group(splicer, input, k, at - range->offset);
        at += range->size_bytes;
    }
    /* The data of each input is copied whole, so the ranges end where the tail begins (I1). */
    ASSERT(at == splicer->mover.tail_offset);
}

/* --- the footer --- */

struct schema_fields {
    struct thrift_value of[LINEAGE_COLUMNS][4];
};

static bool is_left_out(const struct splicer *splicer, size_t input)
{
    return splicer->first_rows[input] < 0;
}

static bool has_entry(const struct parquet_file *file, struct str key, struct str value)
{
    const struct thrift_value *entries = thrift_field(&file->footer, FILE_KEY_VALUES, THRIFT_LIST);
    for (uint32_t i = 0; entries != NULL && i < entries->count; i++)
        if (str_eq(thrift_str(&entries->parts[i], 1), key) &&
            str_eq(thrift_str(&entries->parts[i], 2), value))
            return true;
    return false;
}

/* An entry of the first file's metadata is kept when all files have it, unless it describes a
 * schema that the output extends. */
static bool keeps_entry(const struct splicer *splicer, const struct thrift_value *entry)
{
    static const char *const schemas[] = {"ARROW:schema", "iceberg.schema",
                                          "org.apache.spark.sql.parquet.row.metadata"};
    struct str key = thrift_str(entry, 1);
    for (size_t i = 0; splicer->with_lineage && i < COUNTOF(schemas); i++)
        if (str_is(key, schemas[i]))
            return false;
    for (size_t i = 0; i < splicer->count; i++)
        if (!is_left_out(splicer, i) &&
            !has_entry(splicer->inputs[i].file, key, thrift_str(entry, 2)))
            return false;
    return true;
}

static struct thrift_value make_entries(struct splicer *splicer)
{
    const struct thrift_value *from =
        thrift_field(&splicer->first->footer, FILE_KEY_VALUES, THRIFT_LIST);
    struct thrift_value none = thrift_of_list(FILE_KEY_VALUES, THRIFT_STRUCT, NULL, 0);
    struct thrift_value *kept = from == NULL ? NULL : move_copy(&splicer->mover, from);
    if (kept == NULL || from->element != THRIFT_STRUCT)
        return none;
    size_t count = 0;
    for (uint32_t i = 0; i < from->count; i++)
        if (keeps_entry(splicer, &from->parts[i]))
            kept[count++] = from->parts[i];
    return thrift_of_list(FILE_KEY_VALUES, THRIFT_STRUCT, kept, count);
}

/* The creator must be right for all row groups, since readers work around errors of known
 * creators. */
static struct str creator(const struct splicer *splicer)
{
    struct str name = splicer->first->created_by;
    for (size_t i = 0; i < splicer->count; i++)
        if (!is_left_out(splicer, i) && !str_eq(splicer->inputs[i].file->created_by, name))
            return STR("tarn version " TARN_VERSION);
    return name;
}

/* Copies the first file's list. The lineage columns' elements replace those at its end, and
 * `start`, if given, replaces its first element. */
static struct thrift_value extend(struct splicer *splicer, int16_t id,
                                  const struct thrift_value *start,
                                  const struct thrift_value *lineage)
{
    const struct parquet_file *first = splicer->first;
    const struct thrift_value *from = thrift_field(&first->footer, id, THRIFT_LIST);
    if (!splicer->with_lineage)
        return *from;
    size_t shared = from->count - (first->column_count - shared_columns(first));
    struct thrift_value *parts =
        ARENA_ARRAY(splicer->mover.arena, struct thrift_value, shared + LINEAGE_COLUMNS);
    if (parts == NULL) {
        splicer->mover.no_memory = true;
        return *from;
    }
    if (shared > 0)
        memcpy(parts, from->parts, shared * sizeof(*parts));
    if (start != NULL)
        parts[0] = *start;
    memcpy(parts + shared, lineage, LINEAGE_COLUMNS * sizeof(*parts));
    return thrift_of_list(id, THRIFT_STRUCT, parts, shared + LINEAGE_COLUMNS);
}

/* Returns the schema's root with the output's number of children. */
static const struct thrift_value *make_root(struct splicer *splicer)
{
    const struct parquet_file *first = splicer->first;
    const struct thrift_value *from =
        &thrift_field(&first->footer, FILE_SCHEMA, THRIFT_LIST)->parts[0];
    struct thrift_value *root = ARENA_NEW(splicer->mover.arena, struct thrift_value);
    struct thrift_value *fields = move_copy(&splicer->mover, from);
    if (root == NULL || fields == NULL) {
        splicer->mover.no_memory = true;
        return from;
    }
    int64_t more = LINEAGE_COLUMNS - (int64_t)(first->column_count - shared_columns(first));
    for (uint32_t i = 0; i < from->count; i++)
        if (fields[i].id == SCHEMA_CHILDREN)
            fields[i] = thrift_of_int(SCHEMA_CHILDREN, THRIFT_I32,
                                      thrift_int(from, SCHEMA_CHILDREN, 0) + more);
    *root = thrift_of_struct(0, fields, from->count);
    return root;
}

static struct thrift_value make_schema(struct splicer *splicer, struct schema_fields *room)
{
    struct thrift_value elements[LINEAGE_COLUMNS];
    for (size_t i = 0; i < LINEAGE_COLUMNS; i++) {
        struct thrift_value *fields = room->of[i];
        fields[0] = thrift_of_int(SCHEMA_TYPE, THRIFT_I32, PARQUET_INT64);
        fields[1] = thrift_of_int(SCHEMA_REPETITION, THRIFT_I32, REPETITION_OPTIONAL);
        fields[2] = thrift_of_str(SCHEMA_NAME, lineage_columns[i].name);
        fields[3] = thrift_of_int(SCHEMA_FIELD_ID, THRIFT_I32, lineage_columns[i].field_id);
        elements[i] = thrift_of_struct(0, fields, COUNTOF(room->of[i]));
    }
    return extend(splicer, FILE_SCHEMA, splicer->with_lineage ? make_root(splicer) : NULL,
                  elements);
}

static void write_footer(struct splicer *splicer)
{
    int64_t rows = 0;
    for (size_t i = 0; i < splicer->range_count; i++)
        rows += splicer->inputs[splicer->ranges[i].input].file->rows;
    struct schema_fields room;
    struct thrift_value by_type = thrift_of_struct(1, NULL, 0);
    struct thrift_value order = thrift_of_struct(0, &by_type, 1);
    struct thrift_value orders[LINEAGE_COLUMNS] = {order, order};
    struct thrift_value fields[FILE_COLUMN_ORDERS];
    size_t count = 0;
    fields[count++] = thrift_of_int(FILE_VERSION, THRIFT_I32, 2);
    fields[count++] = make_schema(splicer, &room);
    fields[count++] = thrift_of_int(FILE_ROWS, THRIFT_I64, rows);
    fields[count++] =
        thrift_of_list(FILE_ROW_GROUPS, THRIFT_STRUCT, splicer->groups, splicer->group_count);
    struct thrift_value entries = make_entries(splicer);
    if (entries.count > 0)
        fields[count++] = entries;
    struct str created_by = creator(splicer);
    if (created_by.data != NULL)
        fields[count++] = thrift_of_str(FILE_CREATED_BY, created_by);
    if (thrift_field(&splicer->first->footer, FILE_COLUMN_ORDERS, THRIFT_LIST) != NULL)
        fields[count++] = extend(splicer, FILE_COLUMN_ORDERS, NULL, orders);
    if (splicer->mover.no_memory)
        return;
    struct thrift_value footer = thrift_of_struct(0, fields, count);
    move_finish(&splicer->tail, &footer);
}

status splice_plan(struct arena *arena, const struct splice_input *inputs, size_t count,
                   bool with_lineage, struct diag *diag, struct splice_plan *out)
{
    struct splicer splicer = {
        .mover = {.arena = arena}, .inputs = inputs, .count = count, .with_lineage = with_lineage};
    splicer.mover.tail = &splicer.tail;
    buf_init(&splicer.tail, arena, PARQUET_FOOTER_BYTES_MAX);
    TRY(lay_out(&splicer, diag));
    move_groups(&splicer);
    write_footer(&splicer);
    if (splicer.mover.no_memory)
        return FAIL(diag, NOMEM, "could not splice %zu files", count);
    if (splicer.mover.is_damaged)
        return FAIL(diag, INVALID, "cannot splice: the page index of a Parquet file is damaged");
    TRY(buf_finish(&splicer.tail, "a spliced Parquet footer", diag));
    struct splice_plan plan = {.ranges = splicer.ranges,
                               .range_count = splicer.range_count,
                               .tail = buf_view(&splicer.tail),
                               .size_bytes = splicer.mover.tail_offset + (int64_t)splicer.tail.size,
                               .first_rows = splicer.first_rows};
    TRY(parquet_open(arena, plan.tail, plan.size_bytes, diag, &plan.output));
    ASSERT(plan.output.row_group_count == splicer.group_count);
    ASSERT(plan.output.footer_offset >= splicer.mover.tail_offset);
    *out = plan;
    return OK;
}
