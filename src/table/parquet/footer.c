/* SPDX-License-Identifier: Apache-2.0 */
/*
 * footer.c - assembles finished column chunks into a Parquet file, and writes its footer.
 *
 * Lists and maps have Parquet's three levels. Types: https://iceberg.apache.org/spec/#parquet
 *
 * I1  A chunk with NaNs has no bounds: for some readers NaN is above all numbers, and they would
 *     skip it wrongly. Nor has a chunk of UUIDs whose order is disputed (bound.h).
 * I2  If any chunk has several pages, all chunks have an offset index. It lies behind the last row
 *     group, so that readers find each page without walking the headers of those before it.
 */
#include "table/parquet/footer.h"

#include "table/parquet/bound.h"
#include "table/parquet/format.h"

enum { BOUND_LENGTH = 512 }; /* code points or bytes */
_Static_assert(4 * (BOUND_LENGTH + 3) <= PARQUET_BOUND_BYTES, "a kept prefix is cut again");

/* ConvertedType, and the fields of the union LogicalType. */
enum { AS_TEXT, AS_MAP, AS_LIST = 3, AS_DECIMAL = 5, AS_DATE, AS_TIME_MICROS = 8, AS_MICROS = 10 };
enum { IS_STRING = 1, IS_MAP, IS_LIST, IS_DECIMAL = 5, IS_DATE, IS_TIME, IS_TIMESTAMP };
enum { IS_UUID = 14, UNIT_MICROS = 2, UNIT_NANOS };

struct leaf {
    enum schema_type type;
    struct thrift_value path;
};
struct maker {
    struct arena *arena;
    const struct parquet_content *content;
    bool failed;
    struct thrift_value *elements;
    size_t element_count;
    struct leaf *leaves;
    size_t leaf_count;
    struct parquet_made made;
    int64_t index_at; /* in the file; 0: it has no index (I2) */
    struct buf index;
};

/* Copies the parts of a struct or list into the arena, without those that are zeros. */
static struct thrift_value keep(struct maker *maker, struct thrift_value value)
{
    const struct thrift_value *parts = value.parts;
    struct thrift_value *kept = arena_alloc(maker->arena, value.count * sizeof(*kept));
    uint32_t count = 0;
    maker->failed |= kept == NULL;
    for (uint32_t i = 0; kept != NULL && i < value.count; i++)
        if (parts[i].type != 0)
            kept[count++] = parts[i];
    value.parts = kept;
    value.count = count;
    return value;
}

static struct thrift_value i32(int16_t id, int64_t value)
{
    return thrift_of_int(id, THRIFT_I32, value);
}

static struct thrift_value i64(int16_t id, int64_t value)
{
    return thrift_of_int(id, THRIFT_I64, value);
}

/* --- the schema --- */

static struct thrift_value time_type(struct maker *maker, enum schema_type kind)
{
    bool has_nanos = kind == SCHEMA_TIMESTAMP_NS || kind == SCHEMA_TIMESTAMPTZ_NS;
    bool is_utc = kind == SCHEMA_TIMESTAMPTZ || kind == SCHEMA_TIMESTAMPTZ_NS;
    struct thrift_value unit = thrift_of_struct(has_nanos ? UNIT_NANOS : UNIT_MICROS, NULL, 0);
    struct thrift_value parts[] = {thrift_of_int(1, THRIFT_BOOL, is_utc),
                                   keep(maker, thrift_of_struct(2, &unit, 1))};
    return keep(maker, thrift_of_struct(kind == SCHEMA_TIME ? IS_TIME : IS_TIMESTAMP, parts, 2));
}

/* `parts` is a SchemaElement, by field number. */
static void annotate(struct maker *maker, struct lake_type type, struct thrift_value *parts)
{
    static const struct {
        int8_t converted, logical;
    } simple[SCHEMA_MAP + 1] = {[SCHEMA_STRING] = {AS_TEXT, IS_STRING},
                                [SCHEMA_DATE] = {AS_DATE, IS_DATE},
                                [SCHEMA_UUID] = {-1, IS_UUID},
                                [SCHEMA_LIST] = {AS_LIST, IS_LIST},
                                [SCHEMA_MAP] = {AS_MAP, IS_MAP}};
    struct thrift_value logical = thrift_of_struct(simple[type.kind].logical, NULL, 0);
    int converted = simple[type.kind].converted;
    if (type.kind == SCHEMA_DECIMAL) {
        struct thrift_value digits[] = {i32(1, type.scale), i32(2, type.precision)};
        logical = keep(maker, thrift_of_struct(IS_DECIMAL, digits, 2));
        converted = AS_DECIMAL;
        parts[SCHEMA_SCALE] = i32(SCHEMA_SCALE, type.scale);
        parts[SCHEMA_PRECISION] = i32(SCHEMA_PRECISION, type.precision);
    } else if (lake_class_of(type.kind) == LAKE_CLASS_I64 && type.kind > SCHEMA_DATE) {
        logical = time_type(maker, type.kind);
        /* LogicalTypes.md asks for these also where the time is local. Nanoseconds have none. */
        converted = type.kind == SCHEMA_TIME ? AS_TIME_MICROS
                    : type.kind == SCHEMA_TIMESTAMPTZ || type.kind == SCHEMA_TIMESTAMP ? AS_MICROS
                                                                                       : -1;
    }
    if (logical.id == 0)
        return;
    parts[SCHEMA_LOGICAL] = keep(maker, thrift_of_struct(SCHEMA_LOGICAL, &logical, 1));
    if (converted >= 0)
        parts[SCHEMA_CONVERTED] = i32(SCHEMA_CONVERTED, converted);
}

static void add_element(struct maker *maker, const struct parquet_field *field, bool is_root)
{
    struct thrift_value parts[SCHEMA_LOGICAL + 1] = {{0}};
    struct parquet_shape shape;
    parts[SCHEMA_NAME] = thrift_of_str(SCHEMA_NAME, field->name);
    if (!is_root) {
        parts[SCHEMA_REPETITION] =
            i32(SCHEMA_REPETITION, field->is_required ? REPETITION_REQUIRED : REPETITION_OPTIONAL);
        parts[SCHEMA_FIELD_ID] = i32(SCHEMA_FIELD_ID, field->id);
    }
    if (parquet_shape_of(field->type, &shape)) {
        parts[SCHEMA_TYPE] = i32(SCHEMA_TYPE, shape.physical);
        if (shape.physical == PARQUET_FIXED)
            parts[SCHEMA_TYPE_SIZE] = i32(SCHEMA_TYPE_SIZE, shape.width);
    } else {
        parts[SCHEMA_CHILDREN] =
            i32(SCHEMA_CHILDREN, field->type.kind == SCHEMA_STRUCT ? field->child_count : 1);
    }
    annotate(maker, field->type, parts);
    maker->elements[maker->element_count++] =
        keep(maker, thrift_of_struct(0, parts, COUNTOF(parts)));
}

/* Returns the field after this one and its children. `path` has `depth` names so far. */
static const struct parquet_field *add_field(struct maker *maker, const struct parquet_field *field,
                                             struct thrift_value *path, size_t depth)
{
    const struct parquet_field *next = field + 1;
    bool is_root = field == maker->content->fields;
    add_element(maker, field, is_root);
    ASSERT(depth + 1 < PARQUET_DEPTH_MAX);
    if (!is_root)
        path[depth++] = thrift_of_str(0, field->name);
    if (field->type.kind == SCHEMA_LIST || field->type.kind == SCHEMA_MAP) {
        struct str name = field->type.kind == SCHEMA_LIST ? STR("list") : STR("key_value");
        struct thrift_value parts[] = {i32(SCHEMA_REPETITION, REPETITION_REPEATED),
                                       thrift_of_str(SCHEMA_NAME, name),
                                       i32(SCHEMA_CHILDREN, field->child_count)};
        maker->elements[maker->element_count++] = keep(maker, thrift_of_struct(0, parts, 3));
        path[depth++] = thrift_of_str(0, name);
    }
    if (field->child_count == 0)
        maker->leaves[maker->leaf_count++] = (struct leaf){
            field->type.kind, keep(maker, thrift_of_list(META_PATH, THRIFT_BINARY, path, depth))};
    for (uint32_t i = 0; i < field->child_count; i++)
        next = add_field(maker, next, path, depth);
    return next;
}

/* The type says only how the bounds of a leaf are written. */
static enum schema_type type_of(const struct parquet_column *column)
{
    if (bound_is_real(column))
        return SCHEMA_DOUBLE;
    if (column->logical == PARQUET_UUID)
        return SCHEMA_UUID;
    return column->logical == PARQUET_STRING ? SCHEMA_STRING : SCHEMA_BINARY;
}

/* Like add_field, for the next element of the schema that is kept. parquet_open has checked it. */
static void add_kept(struct maker *maker, struct thrift_value *path, size_t depth)
{
    const struct parquet_file *like = maker->content->like;
    const struct thrift_value *element =
        &thrift_field(&like->footer, FILE_SCHEMA, THRIFT_LIST)->parts[maker->element_count];
    int64_t children = thrift_int(element, SCHEMA_CHILDREN, 0);
    if (maker->element_count > 0)
        path[depth++] = thrift_of_str(0, thrift_str(element, SCHEMA_NAME));
    maker->elements[maker->element_count++] = *element;
    if (children == 0 && depth > 0) {
        maker->leaves[maker->leaf_count] =
            (struct leaf){type_of(&like->columns[maker->leaf_count]),
                          keep(maker, thrift_of_list(META_PATH, THRIFT_BINARY, path, depth))};
        maker->leaf_count++;
    }
    for (int64_t i = 0; i < children; i++)
        add_kept(maker, path, depth);
}

/* --- row groups --- */

/* `parts` is a Statistics, by field number. */
static void add_bound(struct maker *maker, const struct leaf *leaf,
                      const struct parquet_pages *pages, bool is_upper, struct thrift_value *parts)
{
    struct str whole = parquet_bytes_view(is_upper ? &pages->upper : &pages->lower), bound = whole;
    int16_t id = is_upper ? STATISTICS_MAX : STATISTICS_MIN;
    int16_t exact = is_upper ? STATISTICS_MAX_IS_EXACT : STATISTICS_MIN_IS_EXACT;
    if (pages->shape.physical == PARQUET_BYTE_ARRAY) {
        struct parquet_column column = {.physical = PARQUET_BYTE_ARRAY};
        struct metrics_column as = {.type = leaf->type, .length = BOUND_LENGTH};
        if (leaf->type == SCHEMA_STRING)
            bound = str_cut(whole, PARQUET_BOUND_BYTES - 4);
        bound = bound_single_value(maker->arena, &column, &as, bound, is_upper, &maker->failed);
    }
    if (bound.data == NULL || pages->shape.width > PARQUET_BOUND_BYTES)
        return;
    parts[id] = thrift_of_str(id, bound);
    parts[exact] = thrift_of_int(exact, THRIFT_BOOL, str_eq(bound, whole));
}

static struct thrift_value statistics(struct maker *maker, const struct leaf *leaf,
                                      const struct parquet_pages *pages)
{
    struct thrift_value parts[STATISTICS_NANS + 1] = {{0}};
    parts[STATISTICS_NULLS] = i64(STATISTICS_NULLS, pages->nulls);
    if (lake_class_of(leaf->type) == LAKE_CLASS_F64)
        parts[STATISTICS_NANS] = i64(STATISTICS_NANS, pages->nans);
    bool is_disputed =
        leaf->type == SCHEMA_UUID && bound_uuids_are_disputed(parquet_bytes_view(&pages->lower),
                                                              parquet_bytes_view(&pages->upper));
    if (pages->has_bounds && pages->nans == 0 && !is_disputed) {
        add_bound(maker, leaf, pages, false, parts);
        add_bound(maker, leaf, pages, true, parts);
    }
    return keep(maker, thrift_of_struct(META_STATISTICS, parts, COUNTOF(parts)));
}

static void add_piece(struct maker *maker, struct str piece)
{
    maker->made.pieces[maker->made.piece_count++] = piece;
    maker->made.size_bytes += (int64_t)piece.size;
}

/* Returns the page's size before compression. */
static int64_t add_page(struct maker *maker, const struct parquet_page *page)
{
    add_piece(maker, (struct str){page->data, page->header_bytes + page->packed_bytes});
    return page->header_bytes + page->plain_bytes;
}

/* By these counts readers know whether the dictionary has all values of the chunk. */
static struct thrift_value page_count(struct maker *maker, int kind, int encoding, int64_t count)
{
    struct thrift_value parts[] = {i32(1, kind), i32(2, encoding), i32(3, count)};
    return count == 0 ? (struct thrift_value){0} : keep(maker, thrift_of_struct(0, parts, 3));
}

/* I2. `offset`: of the chunk's first data page. Sets the two members of the ColumnChunk. */
static void add_offset_index(struct maker *maker, const struct parquet_pages *pages, int64_t offset,
                             size_t count, struct thrift_value out[2])
{
    struct thrift_value *places = ARENA_ARRAY(maker->arena, struct thrift_value, count);
    size_t begin = maker->index.size, at = 0;
    int64_t row = 0;
    maker->failed |= places == NULL;
    for (const struct parquet_page *page = pages->first; page != NULL && places != NULL;
         page = page->next) {
        int64_t size = page->header_bytes + page->packed_bytes;
        struct thrift_value parts[] = {i64(1, offset), i32(2, size), i64(3, row)};
        places[at++] = keep(maker, thrift_of_struct(0, parts, COUNTOF(parts)));
        offset += size;
        row += page->row_count;
    }
    ASSERT(places == NULL || at == count);
    struct thrift_value list = thrift_of_list(1, THRIFT_STRUCT, places, at);
    struct thrift_value root = thrift_of_struct(0, &list, 1);
    thrift_write(&maker->index, &root);
    out[0] = i64(CHUNK_OFFSET_INDEX, maker->index_at + (int64_t)begin);
    out[1] = i32(CHUNK_OFFSET_INDEX_BYTES, (int64_t)(maker->index.size - begin));
}

static struct thrift_value add_chunk(struct maker *maker, const struct leaf *leaf,
                                     const struct parquet_pages *pages, int64_t *unpacked_total)
{
    const struct thrift_value none = {0};
    bool has_dictionary = pages->dictionary_page != NULL;
    int64_t start = maker->made.size_bytes, indexed = 0, plain = 0;
    int64_t unpacked = has_dictionary ? add_page(maker, pages->dictionary_page) : 0;
    int64_t data = maker->made.size_bytes;
    ASSERT(pages->levels.size == 0 && pages->first != NULL);
    for (const struct parquet_page *page = pages->first; page != NULL; page = page->next) {
        unpacked += add_page(maker, page);
        *(page->has_indexes ? &indexed : &plain) += 1;
    }
    ASSERT(maker->made.size_bytes - start == (int64_t)pages->size_bytes);
    *unpacked_total += unpacked;
    struct thrift_value encodings[] = {i32(0, ENCODING_RLE),
                                       has_dictionary ? i32(0, ENCODING_DICTIONARY) : none,
                                       plain > 0 ? i32(0, ENCODING_PLAIN) : none};
    struct thrift_value counts[] = {
        page_count(maker, PAGE_DICTIONARY, ENCODING_DICTIONARY, has_dictionary),
        page_count(maker, PAGE_DATA, ENCODING_DICTIONARY, indexed),
        page_count(maker, PAGE_DATA, ENCODING_PLAIN, plain)};
    struct thrift_value meta[] = {
        i32(META_TYPE, pages->shape.physical),
        keep(maker, thrift_of_list(META_ENCODINGS, THRIFT_I32, encodings, COUNTOF(encodings))),
        leaf->path,
        i32(META_CODEC, maker->content->codec),
        i64(META_VALUES, pages->cell_count),
        i64(META_UNPACKED_BYTES, unpacked),
        i64(META_BYTES, maker->made.size_bytes - start),
        i64(META_DATA_PAGE, data),
        has_dictionary ? i64(META_DICTIONARY_PAGE, start) : none,
        statistics(maker, leaf, pages),
        keep(maker, thrift_of_list(META_ENCODING_STATS, THRIFT_STRUCT, counts, COUNTOF(counts)))};
    struct thrift_value chunk[] = {i64(CHUNK_OFFSET, 0), /* no separate copy of the metadata */
                                   keep(maker, thrift_of_struct(CHUNK_META, meta, COUNTOF(meta))),
                                   none, none};
    if (maker->index_at > 0)
        add_offset_index(maker, pages, data, (size_t)(indexed + plain), &chunk[2]);
    return keep(maker, thrift_of_struct(0, chunk, COUNTOF(chunk)));
}

/* `chunks` has room for each leaf. */
static struct thrift_value add_group(struct maker *maker, const struct parquet_group *group,
                                     struct thrift_value *chunks)
{
    int64_t start = maker->made.size_bytes, unpacked = 0;
    for (size_t i = 0; i < maker->leaf_count; i++)
        chunks[i] = add_chunk(maker, &maker->leaves[i], group->chunks[i], &unpacked);
    struct thrift_value parts[] = {
        thrift_of_list(GROUP_COLUMNS, THRIFT_STRUCT, chunks, maker->leaf_count),
        i64(GROUP_UNPACKED_BYTES, unpacked), i64(GROUP_ROWS, group->rows), i64(GROUP_OFFSET, start),
        i64(GROUP_BYTES, maker->made.size_bytes - start)};
    return keep(maker, thrift_of_struct(0, parts, COUNTOF(parts)));
}

/* Also finds the place of the index. */
static size_t count_pieces(struct maker *maker)
{
    size_t count = 3; /* the magic, the index and the tail */
    uint64_t size = sizeof "PAR1" - 1;
    bool has_several = false;
    for (size_t i = 0; i < maker->content->group_count; i++) {
        for (size_t k = 0; k < maker->leaf_count; k++) {
            const struct parquet_pages *pages = maker->content->groups[i].chunks[k];
            count += pages->dictionary_page != NULL;
            size += pages->size_bytes;
            has_several |= pages->first != pages->last;
            for (const struct parquet_page *page = pages->first; page != NULL; page = page->next)
                count++;
        }
    }
    maker->index_at = has_several ? (int64_t)size : 0;
    return count;
}

static bool add_groups_and_tail(struct maker *maker)
{
    static const struct thrift_value by_type = {.type = THRIFT_STRUCT, .id = ORDER_OF_TYPE};
    size_t count = maker->content->group_count, leaves = maker->leaf_count;
    struct thrift_value *groups = ARENA_ARRAY(maker->arena, struct thrift_value, count);
    struct thrift_value *chunks = ARENA_ARRAY(maker->arena, struct thrift_value, count * leaves);
    struct thrift_value *orders = ARENA_ARRAY(maker->arena, struct thrift_value, leaves);
    int64_t rows = 0;
    struct buf tail;
    maker->made.pieces = ARENA_ARRAY(maker->arena, struct str, count_pieces(maker));
    if (groups == NULL || chunks == NULL || orders == NULL || maker->made.pieces == NULL)
        return false;
    buf_init(&maker->index, maker->arena, PARQUET_FOOTER_BYTES_MAX);
    add_piece(maker, STR("PAR1"));
    for (size_t i = 0; i < count; i++) {
        groups[i] = add_group(maker, &maker->content->groups[i], chunks + i * leaves);
        rows += maker->content->groups[i].rows;
    }
    ASSERT(maker->index_at == 0 || maker->index_at == maker->made.size_bytes);
    if (maker->index.size > 0)
        add_piece(maker, buf_view(&maker->index));
    for (size_t i = 0; i < leaves; i++)
        orders[i] = thrift_of_struct(0, &by_type, 1);
    struct thrift_value parts[] = {
        i32(FILE_VERSION, 1),
        thrift_of_list(FILE_SCHEMA, THRIFT_STRUCT, maker->elements, maker->element_count),
        i64(FILE_ROWS, rows), thrift_of_list(FILE_ROW_GROUPS, THRIFT_STRUCT, groups, count),
        /* Java's reader trusts bounds only if it can parse this text. */
        thrift_of_str(FILE_CREATED_BY, STR("tarn version " TARN_VERSION " (build 0)")),
        thrift_of_list(FILE_COLUMN_ORDERS, THRIFT_STRUCT, orders, leaves)};
    struct thrift_value root = thrift_of_struct(0, parts, COUNTOF(parts));
    buf_init(&tail, maker->arena, PARQUET_FOOTER_BYTES_MAX);
    thrift_write(&tail, &root);
    buf_u32le(&tail, (uint32_t)tail.size);
    buf_str(&tail, STR("PAR1"));
    add_piece(maker, buf_view(&tail));
    return tail.failed == STATUS_OK && maker->index.failed == STATUS_OK && !maker->failed;
}

status parquet_make(struct arena *arena, const struct parquet_content *content, struct diag *diag,
                    struct parquet_made *out)
{
    struct thrift_value path[PARQUET_DEPTH_MAX];
    size_t count = content->like == NULL
                       ? content->field_count
                       : thrift_field(&content->like->footer, FILE_SCHEMA, THRIFT_LIST)->count;
    struct maker maker = {.arena = arena,
                          .content = content,
                          .elements = ARENA_ARRAY(arena, struct thrift_value, 2 * count),
                          .leaves = ARENA_ARRAY(arena, struct leaf, count)};
    if (maker.elements == NULL || maker.leaves == NULL)
        return FAIL(diag, NOMEM, "could not write the schema of a Parquet file");
    if (content->like != NULL) {
        add_kept(&maker, path, 0);
    } else {
        const struct parquet_field *end = add_field(&maker, content->fields, path, 0);
        ASSERT(end == content->fields + count);
    }
    ASSERT(maker.element_count <= 2 * count);
    if (!add_groups_and_tail(&maker))
        return FAIL(diag, NOMEM, "could not write the footer of a Parquet file");
    *out = maker.made;
    return OK;
}
