/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bloom.c - split block Bloom filters from the values of a file's chunks.
 *
 * The number of distinct values is not known beforehand. So a filter starts large, and is halved
 * while it stays accurate enough. A value's block is chosen by the high bits of its hash, so two
 * neighboring blocks become one without reading the values again.
 */
#include "table/parquet/bloom.h"

#include "table/iceberg/manifest_spec.h"
#include "table/parquet/format.h"
#include "table/parquet/move.h"

#include <stdlib.h>

enum {
    DECIMAL_DIGITS_MAX = 38,
    WORDS = 8,
    BLOCK_BYTES = 4 * WORDS,
    VALUES_IN_A_NEW_BLOCK = 4,
    BYTES_DEFAULT = 1 << 20, /* Iceberg's */
    BYTES_MAX = 128 << 20,   /* that Parquet's Java library reads */
    /* All filters of a file are in memory together. */
    FILE_BYTES_MAX = PARQUET_FOOTER_BYTES_MAX / 2
};

struct filter {
    uint32_t (*blocks)[WORDS];
    size_t count; /* a power of two */
};
/* A column that gets filters. */
struct wish {
    const struct parquet_node *leaf;
    double false_share;
};
struct adder {
    const struct parquet_file *file;
    struct parquet_source *source;
    struct arena *arena;
    struct diag *diag;
    struct wish *wishes;
    size_t wish_count;
    uint64_t bytes_max; /* of one filter */
    struct buf tail;
};

/* --- one filter --- */

static uint64_t hash_of(enum parquet_physical physical, union parquet_value value)
{
    char plain[8];
    if (physical != PARQUET_INT32 && physical != PARQUET_INT64)
        return hash_xxh64(value.text);
    for (size_t i = 0; i < sizeof(plain); i++)
        plain[i] = (char)((uint64_t)value.number >> (8 * i));
    return hash_xxh64((struct str){plain, physical == PARQUET_INT32 ? 4 : 8});
}

static void insert(const struct filter *filter, uint64_t hash)
{
    static const uint32_t salts[WORDS] = {0x47b6137b, 0x44974d91, 0x8824ad5b, 0xa2b7289d,
                                          0x705495c7, 0x2df1424b, 0x9efc4947, 0x5c6bfb31};
    uint32_t *block = filter->blocks[((hash >> 32) * filter->count) >> 32];
    for (size_t i = 0; i < WORDS; i++)
        block[i] |= UINT32_C(1) << (((uint32_t)hash * salts[i]) >> 27);
}

/* The share of absent values that a filter of half the size would let through. */
static double false_share_of_half(const struct filter *filter)
{
    double sum = 0;
    for (size_t i = 0; i < filter->count; i += 2) {
        double share = 1;
        for (size_t k = 0; k < WORDS; k++)
            share *=
                __builtin_popcount(filter->blocks[i][k] | filter->blocks[i + 1][k]) / (double)32;
        sum += share;
    }
    return 2 * sum / (double)filter->count;
}

static void shrink(struct filter *filter, double false_share)
{
    while (filter->count > 1 && false_share_of_half(filter) <= false_share) {
        filter->count /= 2;
        for (size_t i = 0; i < filter->count; i++)
            for (size_t k = 0; k < WORDS; k++)
                filter->blocks[i][k] = filter->blocks[2 * i][k] | filter->blocks[2 * i + 1][k];
    }
}

static void write_filter(const struct filter *filter, struct buf *out)
{
    /* The algorithm, the hash and the compression are unions with one choice each. */
    const struct thrift_value first = thrift_of_struct(1, NULL, 0);
    const struct thrift_value fields[] = {
        thrift_of_int(1, THRIFT_I32, (int64_t)(filter->count * BLOCK_BYTES)),
        thrift_of_struct(2, &first, 1), thrift_of_struct(3, &first, 1),
        thrift_of_struct(4, &first, 1)};
    const struct thrift_value header = thrift_of_struct(0, fields, COUNTOF(fields));
    thrift_write(out, &header);
    for (size_t i = 0; i < filter->count; i++)
        for (size_t k = 0; k < WORDS; k++)
            buf_u32le(out, filter->blocks[i][k]);
}

static status filter_values(struct adder *adder, size_t group, const struct wish *wish,
                            struct arena *scratch)
{
    int64_t values = parquet_chunk(adder->file, group, wish->leaf->first_column).values;
    struct filter filter = {.count = 1};
    struct parquet_cells cells;

    while ((int64_t)filter.count * VALUES_IN_A_NEW_BLOCK < values &&
           2 * filter.count * BLOCK_BYTES <= adder->bytes_max)
        filter.count *= 2;
    filter.blocks = arena_alloc(scratch, filter.count * BLOCK_BYTES);
    if (filter.blocks == NULL)
        return NO_MEMORY(adder->diag);
    memset(filter.blocks, 0, filter.count * BLOCK_BYTES);
    status result = parquet_cells_open(adder->file, group, wish->leaf, adder->source, scratch,
                                       adder->diag, &cells);
    for (; is_ok(result) && !cells.is_at_end; result = parquet_cells_next(&cells, adder->diag))
        if (cells.definition == wish->leaf->definition)
            insert(&filter, hash_of(cells.physical, cells.value));
    parquet_cells_close(&cells);
    TRY(result);
    shrink(&filter, wish->false_share);
    write_filter(&filter, &adder->tail);
    return OK;
}

/* --- the file --- */

static status add_to_chunk(struct adder *adder, size_t group, const struct wish *wish,
                           struct thrift_value *chunk)
{
    int64_t before = (int64_t)adder->tail.size;
    struct arena scratch;

    if (thrift_int(thrift_field(chunk, CHUNK_META, THRIFT_STRUCT), META_BLOOM_FILTER, 0) != 0)
        return OK;
    arena_init(&scratch, allocator_heap(), 2 * (size_t)PARQUET_CHUNK_BYTES_MAX);
    status result = filter_values(adder, group, wish, &scratch);
    arena_deinit(&scratch);
    if (result.code == STATUS_UNSUPPORTED) {
        diag_reset(adder->diag);
        return OK;
    }
    TRY(result);
    struct thrift_value *meta = thrift_own_field(adder->arena, chunk, CHUNK_META, THRIFT_STRUCT);
    struct thrift_value *fields = thrift_own_parts(adder->arena, meta, 2);
    if (fields == NULL)
        return NO_MEMORY(adder->diag);
    fields[meta->count++] =
        thrift_of_int(META_BLOOM_FILTER, THRIFT_I64, adder->file->footer_offset + before);
    fields[meta->count++] =
        thrift_of_int(META_BLOOM_FILTER_BYTES, THRIFT_I32, (int64_t)adder->tail.size - before);
    return OK;
}

static const struct parquet_node *find_leaf(const struct parquet_node *node, int32_t field_id)
{
    const struct parquet_node *found =
        node->kind == PARQUET_LEAF && node->field_id == field_id ? node : NULL;
    for (size_t i = 0; found == NULL && i < node->child_count; i++)
        found = find_leaf(&node->children[i], field_id);
    return found;
}

static double false_share_of(const struct json *properties, struct str column, struct arena *arena)
{
    struct str key =
        arena_printf(arena, "write.parquet.bloom-filter-fpp.column.%.*s", STR_ARG(column));
    struct str text = key.data == NULL ? key : json_text(properties, key.data);
    struct str ended = arena_printf(arena, "%.*s", STR_ARG(text));
    double share = ended.data == NULL ? 0 : strtod(ended.data, NULL);
    return share > 0 && share < 1 ? share : (double)1 / 100;
}

bool bloom_suits(const struct parquet_column *column)
{
    if (column->logical != PARQUET_DECIMAL || column->physical < PARQUET_BYTE_ARRAY)
        return column->physical != PARQUET_BOOLEAN;
    return column->physical == PARQUET_FIXED && column->precision > 0 &&
           column->precision <= DECIMAL_DIGITS_MAX &&
           (size_t)column->size_bytes == manifest__decimal_size((uint8_t)column->precision);
}

static status find_wishes(struct adder *adder, const struct schema *schema,
                          const struct json *properties)
{
    const struct str prefix = STR("write.parquet.bloom-filter-enabled.column.");
    struct parquet_node root;
    const struct json *value;
    struct str key, text;

    for (struct json_iter iter = json_iter(properties); json_next(&iter, &key, &value);) {
        if (!str_starts(key, prefix) || !json_as_str(value, &text) ||
            !str_eq_nocase(text, STR("true")))
            continue;
        if (adder->wishes == NULL) {
            TRY(ALLOCATE(adder->arena, adder->wishes, json_size(properties), adder->diag));
            TRY(parquet_tree(adder->file, adder->arena, adder->diag, &root));
        }
        struct str name = str_from_pos(key, prefix.size);
        const struct schema_field *field = schema_field_by_name(schema, name);
        const struct parquet_node *leaf = field == NULL ? NULL : find_leaf(&root, field->id);
        if (leaf != NULL && bloom_suits(&adder->file->columns[leaf->first_column]))
            adder->wishes[adder->wish_count++] =
                (struct wish){leaf, false_share_of(properties, name, adder->arena)};
    }
    return OK;
}

status bloom_add(struct arena *arena, const struct parquet_file *file,
                 struct parquet_source *source, const struct schema *schema,
                 const struct json *properties, struct diag *diag, struct str *out)
{
    struct adder adder = {file, source, arena, diag, .bytes_max = BYTES_DEFAULT};
    struct thrift_value footer = file->footer;

    *out = STR("");
    TRY(find_wishes(&adder, schema, properties));
    if (adder.wish_count == 0 || file->row_group_count == 0)
        return OK;
    (void)str_to_u64(json_text(properties, "write.parquet.bloom-filter-max-bytes"),
                     &adder.bytes_max);
    adder.bytes_max = u64_min(u64_min(adder.bytes_max, BYTES_MAX),
                              FILE_BYTES_MAX / adder.wish_count / file->row_group_count);
    buf_init(&adder.tail, arena, PARQUET_FOOTER_BYTES_MAX);
    struct thrift_value *groups = thrift_own_list(arena, &footer, FILE_ROW_GROUPS);
    for (size_t i = 0; i < file->row_group_count; i++) {
        struct thrift_value *chunks =
            groups == NULL ? NULL : thrift_own_list(arena, &groups[i], GROUP_COLUMNS);
        if (chunks == NULL)
            return NO_MEMORY(diag);
        for (const struct wish *wish = adder.wishes; wish < adder.wishes + adder.wish_count; wish++)
            TRY(add_to_chunk(&adder, i, wish, &chunks[wish->leaf->first_column]));
    }
    if (adder.tail.size > 0)
        move_finish(&adder.tail, &footer);
    *out = buf_view(&adder.tail);
    return buf_finish(&adder.tail, "the Bloom filters of a Parquet file", diag);
}
