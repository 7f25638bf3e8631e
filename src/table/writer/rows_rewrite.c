/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rows_rewrite.c - writes stored columns again: for a grown schema, and in the table's sort order.
 *
 * A file has one schema. So when the schema grows, the earlier rows follow it, and the batch is not
 * cut into small files. Only columns whose type or levels change are touched.
 *
 * I1  After a failure each chunk still has one owner, and can be destroyed.
 */
#include "table/writer/rows_internal.h"

#include <stdlib.h>

enum { KEPT_BYTES = 1 << 20, LEVELS_MAX = 2 * PARQUET_DEPTH_MAX };

/* --- a grown schema --- */

/* Maps the old definition levels of a path to the new ones. They differ below a field that has
 * become optional. */
static void map_levels(const struct rows_node *node, uint8_t *map)
{
    ASSERT(node->before != NULL && node->before->definition <= node->definition);
    if (node->parent != NULL)
        map_levels(node->parent, map);
    map[node->before->definition] = node->definition;
    if (node->type.kind == SCHEMA_LIST || node->type.kind == SCHEMA_MAP)
        map[node->before->definition + 1] = (uint8_t)(node->definition + 1);
}

static int64_t integer_of(const struct parquet_cell *cell)
{
    return cell->size == sizeof(int32_t) ? (int32_t)cell->bits : (int64_t)cell->bits;
}

static lake_i128 decimal_of(struct parquet_shape shape, const struct parquet_cell *cell)
{
    if (shape.physical != PARQUET_FIXED)
        return integer_of(cell);
    lake_i128 value = cell->bytes[0] < 0 ? -1 : 0;
    for (uint32_t i = 0; i < cell->size; i++)
        value = value * 256 + (unsigned char)cell->bytes[i];
    return value;
}

static void convert(const struct rows_node *leaf, struct arena *arena, struct parquet_cell *cell)
{
    enum schema_type from = leaf->before->type.kind;
    struct lake_value value = {.decimal = 0};
    float single;
    if (leaf->type.kind == SCHEMA_DECIMAL) {
        value.decimal = decimal_of(leaf->before->shape, cell);
    } else if (from == SCHEMA_FLOAT) {
        memcpy(&single, &cell->bits, sizeof(single));
        value.f64 = (double)single;
    } else if (from == SCHEMA_STRING) {
        struct json_item text = {.kind = JSON_STRING, .text = {cell->bytes, cell->size}};
        bool is_instant = rows__convert(&leaf->type, &text, arena, &value);
        ASSERT(is_instant);
    } else if (leaf->type.kind == SCHEMA_DOUBLE) {
        value.f64 = (double)integer_of(cell);
    } else {
        value.i64 = integer_of(cell);
    }
    rows__cell_of(leaf, &value, arena, cell);
}

static bool changes_values(const struct rows_node *leaf)
{
    return leaf->type.kind != leaf->before->type.kind ||
           leaf->shape.width != leaf->before->shape.width;
}

static void copy_changed(struct parquet_writer *writer, const struct rows_node *leaf,
                         const struct parquet_pages *from, struct arena *arena,
                         struct parquet_pages *to)
{
    struct parquet_pages_reader reader = {.pages = from};
    uint8_t map[LEVELS_MAX] = {0};
    map_levels(leaf, map);
    for (; parquet_pages_read(writer, &reader, arena); arena_rewind(arena, KEPT_BYTES)) {
        for (struct parquet_cell *cell = reader.cells; cell < reader.cells + reader.count; cell++) {
            cell->definition = map[cell->definition];
            if (cell->definition == leaf->definition && changes_values(leaf))
                convert(leaf, arena, cell);
            parquet_pages_copy(writer, to, cell);
        }
    }
}

static bool had_leaves(const struct rows_node *node)
{
    return node->before != NULL && node->before->leaf_count > 0;
}

/* The earlier rows have a null wherever the nearest older struct above the new leaf is present.
 * Any older leaf of that struct tells where that is. */
static void fill_nulls(struct rows_batch *batch, const struct rows_schema *grown,
                       const struct rows_node *leaf, const struct rows_group *group,
                       struct arena *arena)
{
    struct parquet_pages *to = group->chunks[leaf->first_leaf];
    const struct rows_node *above = leaf->parent;
    while (!had_leaves(above))
        above = above->parent;
    if (above->definition == 0) {
        for (uint32_t i = 0; i < group->rows; i++)
            parquet_pages_copy(&batch->writer, to, &(struct parquet_cell){.definition = 0});
        return;
    }
    uint32_t older = above->first_leaf;
    while (!had_leaves(grown->leaves[older]))
        older++;
    struct parquet_pages_reader reader = {.pages = group->chunks[older]};
    for (; parquet_pages_read(&batch->writer, &reader, arena); arena_rewind(arena, KEPT_BYTES)) {
        for (size_t i = 0; i < reader.count; i++) {
            struct parquet_cell null = {
                .definition = (uint8_t)u64_min(reader.cells[i].definition, above->definition),
                .repetition = reader.cells[i].repetition};
            if (null.repetition <= above->repetition)
                parquet_pages_copy(&batch->writer, to, &null);
        }
    }
}

static void adopt_group(struct rows_batch *batch, const struct rows_schema *grown,
                        struct rows_group *group, bool is_open, struct arena *arena)
{
    ASSERT(group->chunk_count == batch->schema.leaf_count);
    const size_t size = sizeof(struct parquet_pages *);
    struct parquet_writer *writer = &batch->writer;
    struct parquet_pages **old = group->chunks;
    struct parquet_pages **chunks = parquet_alloc(writer, grown->leaf_count * size);
    if (chunks == NULL)
        return;
    for (uint32_t i = 0; i < grown->leaf_count; i++) {
        const struct rows_node *leaf = grown->leaves[i];
        struct parquet_pages *from = had_leaves(leaf) ? old[leaf->before->first_leaf] : NULL;
        if (from != NULL && !changes_values(leaf) && leaf->definition == leaf->before->definition) {
            chunks[i] = from;
            continue;
        }
        chunks[i] = parquet_pages_create(writer, leaf->shape);
        if (from != NULL && chunks[i] != NULL)
            copy_changed(writer, leaf, from, arena, chunks[i]);
        parquet_pages_destroy(writer, from);
    }
    parquet_free(writer, old, group->chunk_count * size);
    group->chunks = chunks;
    group->chunk_count = grown->leaf_count;
    for (uint32_t i = 0; i < grown->leaf_count && !writer->failed; i++) {
        if (!had_leaves(grown->leaves[i]))
            fill_nulls(batch, grown, grown->leaves[i], group, arena);
        if (!is_open)
            parquet_pages_close(writer, chunks[i]);
    }
}

void rows__adopt(struct rows_batch *batch, struct rows_schema *grown)
{
    struct arena arena;
    arena_init(&arena, &batch->writer.allocator, SIZE_MAX / 2);
    for (struct rows_partition *at = batch->first; at != NULL; at = at->next)
        for (struct rows_group *group = at->first; group != NULL && !batch->writer.failed;
             group = group->next)
            adopt_group(batch, grown, group, at->is_open && group == at->last, &arena);
    arena_deinit(&arena);
    arena_deinit(&batch->schema.arena);
    batch->schema = *grown;
    batch->is_grown |= grown->is_changed;
    batch->page_bytes = 0;
}

/* --- the sort order --- */

struct ranked {
    lake_u128 start; /* the key's first bytes: most comparisons need not fetch the key */
    const char *key;
    uint32_t size, row;
};

static int by_key(const void *left, const void *right)
{
    const struct ranked *a = left, *b = right;
    int order = (a->start > b->start) - (a->start < b->start);
    if (order == 0 && u64_max(a->size, b->size) > sizeof(a->start))
        order = str_cmp((struct str){a->key, a->size}, (struct str){b->key, b->size});
    return order != 0 ? order : (a->row > b->row) - (a->row < b->row);
}

/* Returns whether the rows were in order already. */
static bool rank(const struct rows_partition *partition, struct ranked *out)
{
    const char *at = partition->sort_keys.data;
    bool is_sorted = true;
    for (uint32_t i = 0; i < partition->rows; i++) {
        out[i] = (struct ranked){.key = at + sizeof(out->size), .row = i};
        memcpy(&out[i].size, at, sizeof(out->size));
        for (size_t k = 0; k < sizeof(out->start); k++)
            out[i].start = out[i].start << 8 | (k < out[i].size ? (uint8_t)out[i].key[k] : 0U);
        at = out[i].key + out[i].size;
        is_sorted = is_sorted && (i == 0 || by_key(&out[i - 1], &out[i]) < 0);
    }
    ASSERT(at == partition->sort_keys.data + partition->sort_keys.size); /* a key for each row */
    if (!is_sorted)
        qsort(out, partition->rows, sizeof(*out), by_key);
    return is_sorted;
}

/* The cells of a row in one column. No row spans two pages. */
struct span {
    const struct parquet_cell *cells;
    size_t count;
};

static void read_spans(struct parquet_writer *writer, const struct rows_partition *partition,
                       uint32_t column, struct arena *arena, struct span *out)
{
    size_t rows = 0;
    for (const struct rows_group *group = partition->first; group != NULL; group = group->next) {
        struct parquet_pages_reader reader = {.pages = group->chunks[column]};
        while (parquet_pages_read(writer, &reader, arena)) {
            for (size_t i = 0; i < reader.count; i++) {
                if (reader.cells[i].repetition == 0)
                    out[rows++] = (struct span){&reader.cells[i], 0};
                out[rows - 1].count++;
            }
        }
    }
    ASSERT(rows == partition->rows || writer->failed);
}

static void copy_rows(struct parquet_writer *writer, const struct span *spans,
                      const struct ranked *order, size_t count, struct parquet_pages *to)
{
    enum { AHEAD = 8 }; /* the rows are far apart in memory, so they are fetched early */
    for (size_t i = 0; i < count; i++) {
        if (i + 2 * AHEAD < count) {
            __builtin_prefetch(&spans[order[i + 2 * AHEAD].row]);
            __builtin_prefetch(spans[order[i + AHEAD].row].cells);
        }
        for (size_t k = 0; k < spans[order[i].row].count; k++)
            parquet_pages_copy(writer, to, &spans[order[i].row].cells[k]);
    }
}

/* Each row group keeps its number of rows. One column at a time is unpacked. */
static void sort_column(struct parquet_writer *writer, struct rows_partition *partition,
                        uint32_t column, const struct ranked *order, size_t group_count)
{
    struct arena arena;
    size_t count = 0;
    arena_init(&arena, &writer->allocator, SIZE_MAX / 2);
    struct span *spans = arena_alloc(&arena, partition->rows * sizeof(*spans));
    struct parquet_pages **old = ARENA_ARRAY(&arena, struct parquet_pages *, group_count);
    if (spans != NULL && old != NULL)
        read_spans(writer, partition, column, &arena, spans);
    for (struct rows_group *group = partition->first;
         group != NULL && spans != NULL && old != NULL && !writer->failed; group = group->next) {
        struct parquet_pages *to = parquet_pages_create(writer, group->chunks[column]->shape);
        if (to == NULL)
            break;
        old[count++] = group->chunks[column];
        group->chunks[column] = to;
        copy_rows(writer, spans, order, group->rows, to);
        order += group->rows;
        parquet_pages_close(writer, to);
    }
    for (size_t i = 0; i < count; i++)
        parquet_pages_destroy(writer, old[i]);
    arena_deinit(&arena);
}

void rows__sort(struct rows_batch *batch, struct rows_partition *partition)
{
    struct parquet_writer *writer = &batch->writer;
    struct ranked *order = parquet_alloc(writer, partition->rows * sizeof(*order));
    uint32_t *numbers = (void *)partition->numbers.data;
    size_t group_count = 0;
    ASSERT(numbers == NULL || partition->numbers.size == partition->rows * sizeof(*numbers));
    for (const struct rows_group *group = partition->first; group != NULL; group = group->next)
        group_count++;
    if (order != NULL && !rank(partition, order)) {
        for (uint32_t i = 0; i < batch->schema.leaf_count && !writer->failed; i++)
            sort_column(writer, partition, i, order, group_count);
        for (uint32_t i = 0; numbers != NULL && i < partition->rows; i++)
            order[i].row = numbers[order[i].row];
        for (uint32_t i = 0; numbers != NULL && i < partition->rows; i++)
            numbers[i] = order[i].row;
    }
    parquet_free(writer, order, partition->rows * sizeof(*order));
    parquet_bytes_free(writer, &partition->sort_keys);
}
