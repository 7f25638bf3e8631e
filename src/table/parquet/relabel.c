/* SPDX-License-Identifier: Apache-2.0 */
/*
 * relabel.c - gives another writer's Parquet file the field ids and types of a model file.
 */
#include "table/parquet/relabel.h"

#include "table/parquet/bloom.h"
#include "table/parquet/bound.h"
#include "table/parquet/format.h"

bool relabel_has_same_leaves(const struct parquet_file *a, const struct parquet_file *b,
                             size_t count)
{
    if (a->column_count < count || b->column_count < count)
        return false;
    for (const struct parquet_column *x = a->columns, *y = b->columns; x < a->columns + count;
         x++, y++)
        if (!str_eq(x->path, y->path) || x->logical != y->logical ||
            ((x->logical == PARQUET_TIME || x->logical == PARQUET_TIMESTAMP) &&
             (x->units_per_second != y->units_per_second || x->is_utc != y->is_utc)) ||
            (x->logical == PARQUET_DECIMAL
                 ? x->precision != y->precision || x->scale != y->scale
                 : x->physical != y->physical ||
                       (x->physical == PARQUET_FIXED && x->size_bytes != y->size_bytes)))
            return false;
    return true;
}

bool relabel_keeps_statistics(const struct parquet_column *column)
{
    bool is_bytes = column->physical == PARQUET_BYTE_ARRAY || column->physical == PARQUET_FIXED;
    return column->is_top_level &&
           (!is_bytes || column->logical == PARQUET_STRING || column->logical == PARQUET_DECIMAL);
}

static bool has_same_storage(const struct thrift_value *schema, const struct thrift_value *model)
{
    if (schema->count != model->count)
        return false;
    for (uint32_t i = 0; i < schema->count; i++) {
        const struct thrift_value *a = &schema->parts[i], *b = &model->parts[i];
        int64_t children = thrift_int(b, SCHEMA_CHILDREN, 0);
        if (thrift_int(a, SCHEMA_CHILDREN, 0) != children ||
            (i > 0 && thrift_int(a, SCHEMA_REPETITION, 0) != thrift_int(b, SCHEMA_REPETITION, 0)) ||
            (children == 0 && thrift_int(a, SCHEMA_TYPE, -1) != thrift_int(b, SCHEMA_TYPE, -1)))
            return false;
    }
    return true;
}

/* A struct with those fields whose bit is set in `kept`, and with room for one more. */
static struct thrift_value *keep_fields(struct mover *mover, struct thrift_value *value,
                                        uint32_t kept)
{
    struct thrift_value *fields = ARENA_ARRAY(mover->arena, struct thrift_value, value->count + 1);
    uint32_t count = 0;
    mover->no_memory |= fields == NULL;
    for (uint32_t i = 0; fields != NULL && i < value->count; i++)
        if (value->parts[i].id > 0 && value->parts[i].id < 32 && (kept >> value->parts[i].id & 1)) {
            kept &= ~(1U << value->parts[i].id); /* readers differ on a field that is there twice */
            fields[count++] = value->parts[i];
        }
    value->parts = fields;
    value->count = count;
    return fields;
}

/* NULL: `value` has no such field. */
static struct thrift_value *own_field(const struct thrift_value *value, struct thrift_value *fields,
                                      int16_t id, enum thrift_type type)
{
    const struct thrift_value *field = thrift_field(value, id, type);
    return field == NULL ? NULL : &fields[field - value->parts];
}

/* Writers differ in the width of a decimal. */
static void take_schema(struct mover *mover, struct thrift_value *own,
                        const struct thrift_value *model)
{
    struct thrift_value *elements = move_copy(mover, model);
    for (uint32_t i = 0; elements != NULL && i < model->count; i++) {
        if (thrift_int(&elements[i], SCHEMA_TYPE, -1) != PARQUET_FIXED)
            continue;
        struct thrift_value *fields = keep_fields(mover, &elements[i], UINT32_MAX);
        struct thrift_value *size = own_field(&elements[i], fields, SCHEMA_TYPE_SIZE, THRIFT_I32);
        if (size != NULL)
            size->i64 = thrift_int(&own->parts[i], SCHEMA_TYPE_SIZE, 0);
    }
    own->parts = elements;
}

static void relabel_chunk(struct mover *mover, const struct parquet_column *column,
                          struct thrift_value *chunk)
{
    const uint32_t known = (1U << (META_ENCODING_STATS + 1)) - 1;
    struct thrift_value *fields = keep_fields(mover, chunk, 1U << CHUNK_OFFSET | 1U << CHUNK_META);
    struct thrift_value *meta = own_field(chunk, fields, CHUNK_META, THRIFT_STRUCT);
    if (meta == NULL)
        return;
    fields = keep_fields(mover, meta,
                         known ^ (relabel_keeps_statistics(column) ? 0 : 1U << META_STATISTICS));
    struct thrift_value *statistics = own_field(meta, fields, META_STATISTICS, THRIFT_STRUCT);
    if (statistics == NULL)
        return;
    fields = keep_fields(mover, statistics,
                         1U << STATISTICS_NULLS | 1U << STATISTICS_MAX | 1U << STATISTICS_MIN);
    if ((column->physical == PARQUET_FLOAT || column->physical == PARQUET_DOUBLE) &&
        thrift_str(statistics, STATISTICS_MAX).data != NULL)
        fields[statistics->count++] = thrift_of_int(STATISTICS_NANS, THRIFT_I64, 0);
}

static void relabel_group(struct mover *mover, const struct parquet_file *model,
                          struct thrift_value *group)
{
    struct thrift_value *fields = keep_fields(mover, group, ~(1U << GROUP_SORTING));
    struct thrift_value *list = own_field(group, fields, GROUP_COLUMNS, THRIFT_LIST);
    struct thrift_value *chunks = list == NULL ? NULL : move_copy(mover, list);
    for (uint32_t i = 0; chunks != NULL && i < list->count && i < model->column_count; i++)
        relabel_chunk(mover, &model->columns[i], &chunks[i]);
    if (chunks != NULL)
        list->parts = chunks;
}

status relabel_footer(struct arena *arena, const struct parquet_file *file,
                      const struct parquet_file *model, struct diag *diag, struct str *out)
{
    const struct thrift_value *schema = thrift_field(&model->footer, FILE_SCHEMA, THRIFT_LIST);
    const struct thrift_value *orders =
        thrift_field(&model->footer, FILE_COLUMN_ORDERS, THRIFT_LIST);
    struct thrift_value footer = file->footer;
    struct mover mover = {.arena = arena};
    struct buf tail;
    *out = STR("");
    if (!relabel_has_same_leaves(file, model, model->column_count) ||
        !has_same_storage(thrift_field(&footer, FILE_SCHEMA, THRIFT_LIST), schema))
        return OK;
    struct thrift_value *fields =
        keep_fields(&mover, &footer,
                    1U << FILE_VERSION | 1U << FILE_SCHEMA | 1U << FILE_ROWS |
                        1U << FILE_ROW_GROUPS | 1U << FILE_CREATED_BY);
    struct thrift_value *own = own_field(&footer, fields, FILE_SCHEMA, THRIFT_LIST);
    struct thrift_value *list = own_field(&footer, fields, FILE_ROW_GROUPS, THRIFT_LIST);
    struct thrift_value *groups = list == NULL ? NULL : move_copy(&mover, list);
    for (uint32_t i = 0; groups != NULL && i < list->count; i++)
        relabel_group(&mover, model, &groups[i]);
    if (own != NULL)
        take_schema(&mover, own, schema);
    if (mover.no_memory)
        return NO_MEMORY(diag);
    if (own == NULL || groups == NULL)
        return OK;
    list->parts = groups;
    if (orders != NULL)
        fields[footer.count++] = *orders;
    buf_init(&tail, arena, PARQUET_FOOTER_BYTES_MAX);
    move_finish(&tail, &footer);
    *out = buf_view(&tail);
    return buf_finish(&tail, "a Parquet footer", diag);
}

status relabel_plain_integers(struct arena *arena, const struct parquet_file *file,
                              struct diag *diag, struct str *out)
{
    enum { CONVERTED_INT_32 = 17 };
    struct thrift_value footer = file->footer;
    struct mover mover = {.arena = arena};
    struct thrift_value *fields = keep_fields(&mover, &footer, UINT32_MAX);
    struct thrift_value *schema = own_field(&footer, fields, FILE_SCHEMA, THRIFT_LIST);
    struct thrift_value *elements = schema == NULL ? NULL : move_copy(&mover, schema);
    struct buf tail;
    *out = STR("");
    for (uint32_t i = 0; elements != NULL && i < schema->count; i++) {
        if (thrift_int(&elements[i], SCHEMA_CONVERTED, -1) != CONVERTED_INT_32)
            continue;
        (void)keep_fields(&mover, &elements[i], ~(1U << SCHEMA_CONVERTED | 1U << SCHEMA_LOGICAL));
        schema->parts = elements;
    }
    if (mover.no_memory)
        return NO_MEMORY(diag);
    if (elements == NULL || schema->parts != elements)
        return OK;
    buf_init(&tail, arena, PARQUET_FOOTER_BYTES_MAX);
    move_finish(&tail, &footer);
    *out = buf_view(&tail);
    return buf_finish(&tail, "a Parquet footer", diag);
}

static bool has_disputed_bounds(const struct parquet_column *column,
                                const struct thrift_value *chunk)
{
    const struct thrift_value *statistics = thrift_field(
        thrift_field(chunk, CHUNK_META, THRIFT_STRUCT), META_STATISTICS, THRIFT_STRUCT);
    return column->logical == PARQUET_UUID && statistics != NULL &&
           bound_uuids_are_disputed(thrift_str(statistics, STATISTICS_MIN),
                                    thrift_str(statistics, STATISTICS_MAX));
}

void relabel_drop_misleading(struct mover *mover, const struct parquet_column *column,
                             struct thrift_value *chunk)
{
    if (mover->no_memory) /* the chunk may be half copied */
        return;
    const struct thrift_value *found = thrift_field(chunk, CHUNK_META, THRIFT_STRUCT);
    bool drops_bounds = has_disputed_bounds(column, chunk);
    bool drops_filter = !bloom_suits(column) && thrift_int(found, META_BLOOM_FILTER, 0) != 0;
    if (!drops_bounds && !drops_filter)
        return;
    struct thrift_value *meta = thrift_own_field(mover->arena, chunk, CHUNK_META, THRIFT_STRUCT);
    struct thrift_value *statistics =
        drops_bounds ? thrift_own_field(mover->arena, meta, META_STATISTICS, THRIFT_STRUCT) : NULL;
    mover->no_memory |= meta == NULL || (drops_bounds && statistics == NULL);
    if (statistics != NULL)
        (void)keep_fields(mover, statistics, 1U << STATISTICS_NULLS);
    if (meta != NULL && drops_filter)
        (void)keep_fields(mover, meta, ~(1U << META_BLOOM_FILTER | 1U << META_BLOOM_FILTER_BYTES));
}

status relabel_disputed_bounds(struct arena *arena, const struct parquet_file *file,
                               struct diag *diag, struct str *out)
{
    const struct thrift_value *old = thrift_field(&file->footer, FILE_ROW_GROUPS, THRIFT_LIST);
    struct thrift_value footer = file->footer, *groups = NULL;
    struct mover mover = {.arena = arena};
    struct buf tail;
    *out = STR("");
    for (size_t i = 0; i < file->row_group_count; i++) {
        const struct thrift_value *list = thrift_field(&old->parts[i], GROUP_COLUMNS, THRIFT_LIST);
        struct thrift_value *chunks = NULL;
        for (size_t k = 0; k < file->column_count; k++) {
            if (!has_disputed_bounds(&file->columns[k], &list->parts[k]))
                continue;
            if (groups == NULL &&
                (groups = thrift_own_list(arena, &footer, FILE_ROW_GROUPS)) == NULL)
                return NO_MEMORY(diag);
            if (chunks == NULL &&
                (chunks = thrift_own_list(arena, &groups[i], GROUP_COLUMNS)) == NULL)
                return NO_MEMORY(diag);
            relabel_drop_misleading(&mover, &file->columns[k], &chunks[k]);
        }
    }
    if (mover.no_memory)
        return NO_MEMORY(diag);
    if (groups == NULL)
        return OK;
    buf_init(&tail, arena, PARQUET_FOOTER_BYTES_MAX);
    move_finish(&tail, &footer);
    *out = buf_view(&tail);
    return buf_finish(&tail, "a Parquet footer", diag);
}
