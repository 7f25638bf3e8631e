/* SPDX-License-Identifier: Apache-2.0 */
/*
 * move.c - writes footers and page indexes for row groups that were copied to other offsets.
 */
#include "table/parquet/move.h"

#include "table/parquet/format.h"

enum {
    CHUNK_KNOWN = CHUNK_COLUMN_INDEX_BYTES,
    CHUNK_PLACES = 1 << CHUNK_OFFSET_INDEX | 1 << CHUNK_COLUMN_INDEX,
    META_KNOWN = 17,
    META_PLACES = 1 << META_DATA_PAGE | 1 << META_INDEX_PAGE | 1 << META_DICTIONARY_PAGE |
                  1 << META_BLOOM_FILTER
};

struct thrift_value *move_copy(struct mover *mover, const struct thrift_value *value)
{
    struct thrift_value *parts = ARENA_ARRAY(mover->arena, struct thrift_value, value->count);
    if (parts == NULL)
        mover->no_memory = true;
    else if (value->count > 0)
        memcpy(parts, value->parts, value->count * sizeof(*parts));
    return parts;
}

/* Drops fields with ids above `known`, and adds `shift` to the fields whose bit is set in
 * `offsets`. Zero and negative values are not offsets: some writers use them for "none". */
static void move_fields(struct thrift_value *fields, uint32_t *count, int known, uint32_t offsets,
                        int64_t shift)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < *count; i++) {
        if (fields[i].id > known || fields[i].id < 1)
            continue;
        bool is_offset = (offsets >> fields[i].id & 1) != 0;
        if (is_offset && fields[i].type != THRIFT_I64)
            continue;
        fields[kept] = fields[i];
        if (is_offset && fields[kept].i64 > 0)
            fields[kept].i64 = (int64_t)((uint64_t)fields[kept].i64 + (uint64_t)shift);
        kept++;
    }
    *count = kept;
}

/* Writes an OffsetIndex with the pages' new offsets to the tail. */
static void write_places(struct mover *mover, struct str bytes, int64_t shift)
{
    struct thrift_value index;
    size_t used;
    status result = thrift_read(mover->arena, bytes, NULL, &index, &used);
    const struct thrift_value *pages =
        is_ok(result) ? thrift_field(&index, PLACES_PAGES, THRIFT_LIST) : NULL;
    if (pages == NULL || (pages->count > 0 && pages->element != THRIFT_STRUCT)) {
        mover->no_memory |= result.code == STATUS_NOMEM;
        mover->is_damaged = true;
        return;
    }
    struct thrift_value *moved = move_copy(mover, pages);
    for (uint32_t i = 0; moved != NULL && i < pages->count; i++) {
        struct thrift_value *place = move_copy(mover, &pages->parts[i]);
        if (place == NULL)
            return;
        moved[i].parts = place;
        move_fields(place, &moved[i].count, PLACE_KNOWN, 1U << PLACE_OFFSET, shift);
    }
    struct thrift_value list = thrift_of_list(PLACES_PAGES, THRIFT_STRUCT, moved, pages->count);
    struct thrift_value root = thrift_of_struct(0, &list, 1);
    if (moved != NULL)
        thrift_write(mover->tail, &root);
}

/* Rewrites the page index of a chunk at the file's end. So the next splice of this file finds
 * all page indexes in one read. If the old index is not in memory, a chunk that moves loses it. */
static void move_index(struct mover *mover, const struct parquet_file *file,
                       struct thrift_value *fields, uint32_t *count, int64_t shift)
{
    struct thrift_value chunk = thrift_of_struct(0, fields, *count);
    int64_t moved = thrift_int(&chunk, CHUNK_OFFSET_INDEX, 0), offset;
    int64_t size = thrift_int(&chunk, CHUNK_OFFSET_INDEX_BYTES, 0);
    if (moved <= 0)
        return;
    /* Of a field that a chunk has twice, parquet_open has checked only the first. */
    if (__builtin_sub_overflow(moved, shift, &offset) || offset <= 0 || size < 0 ||
        size > file->footer_offset - offset) {
        mover->is_damaged = true;
        return;
    }
    int64_t from_end = file->size_bytes - offset;
    if (from_end > (int64_t)file->tail.size) {
        if (shift != 0)
            move_fields(fields, count, CHUNK_META, 0, 0);
        return;
    }
    int64_t place = mover->tail_offset + (int64_t)mover->tail->size;
    size_t at = file->tail.size - (size_t)from_end;
    write_places(mover, str_slice(file->tail, at, at + (size_t)size), shift);
    int64_t end = mover->tail_offset + (int64_t)mover->tail->size;
    for (uint32_t i = 0; i < *count; i++) {
        if (fields[i].id == CHUNK_OFFSET_INDEX)
            fields[i] = thrift_of_int(CHUNK_OFFSET_INDEX, THRIFT_I64, place);
        if (fields[i].id == CHUNK_OFFSET_INDEX_BYTES)
            fields[i] = thrift_of_int(CHUNK_OFFSET_INDEX_BYTES, THRIFT_I32, end - place);
    }
}

void move_drop_index(struct mover *mover, struct thrift_value *chunk)
{
    struct thrift_value *fields = move_copy(mover, chunk);
    if (fields == NULL)
        return;
    move_fields(fields, &chunk->count, CHUNK_META, 0, 0);
    chunk->parts = fields;
}

struct thrift_value move_chunk(struct mover *mover, const struct parquet_file *file,
                               const struct thrift_value *chunk, int64_t shift)
{
    bool is_alone = mover->tail == NULL;
    struct thrift_value moved = *chunk;
    struct thrift_value *fields = move_copy(mover, chunk);
    moved.parts = fields;
    if (fields == NULL)
        return moved;
    move_fields(fields, &moved.count, is_alone ? CHUNK_META : CHUNK_KNOWN, CHUNK_PLACES, shift);
    if (!is_alone)
        move_index(mover, file, fields, &moved.count, shift);
    for (uint32_t i = 0; i < moved.count; i++) {
        if (fields[i].id == CHUNK_OFFSET) /* a separate copy of the metadata, which is unused */
            fields[i] = thrift_of_int(CHUNK_OFFSET, THRIFT_I64, 0);
        if (fields[i].id != CHUNK_META || fields[i].type != THRIFT_STRUCT)
            continue;
        struct thrift_value *meta = move_copy(mover, &fields[i]);
        fields[i].parts = meta;
        if (meta != NULL)
            move_fields(meta, &fields[i].count, is_alone ? META_ENCODING_STATS : META_KNOWN,
                        META_PLACES, shift);
    }
    return moved;
}

/* --- row groups --- */

static int64_t sum(const struct thrift_value *chunks, size_t count, int16_t id)
{
    uint64_t total = 0;
    for (size_t i = 0; i < count; i++)
        total += (uint64_t)thrift_int(thrift_field(&chunks[i], CHUNK_META, THRIFT_STRUCT), id, 0);
    return (int64_t)total;
}

struct thrift_value move_group(struct mover *mover, const struct parquet_file *file, size_t group,
                               const struct thrift_value *chunks, size_t count, int64_t shift)
{
    ASSERT(group < file->row_group_count);
    const struct thrift_value *from =
        &thrift_field(&file->footer, FILE_ROW_GROUPS, THRIFT_LIST)->parts[group];
    const struct thrift_value *sorting = thrift_field(from, GROUP_SORTING, THRIFT_LIST);
    const struct parquet_row_group *about = &file->row_groups[group];
    struct thrift_value *fields = ARENA_ARRAY(mover->arena, struct thrift_value, GROUP_BYTES);
    uint32_t used = 0;
    if (fields == NULL || mover->no_memory) {
        mover->no_memory = true;
        return thrift_of_struct(0, NULL, 0);
    }
    fields[used++] = thrift_of_list(GROUP_COLUMNS, THRIFT_STRUCT, chunks, count);
    fields[used++] =
        thrift_of_int(GROUP_UNPACKED_BYTES, THRIFT_I64, sum(chunks, count, META_UNPACKED_BYTES));
    fields[used++] = thrift_of_int(GROUP_ROWS, THRIFT_I64, about->rows);
    if (sorting != NULL)
        fields[used++] = *sorting;
    fields[used++] = thrift_of_int(GROUP_OFFSET, THRIFT_I64, about->offset + shift);
    fields[used++] = thrift_of_int(GROUP_BYTES, THRIFT_I64, sum(chunks, count, META_BYTES));
    return thrift_of_struct(0, fields, used);
}

void move_finish(struct buf *out, const struct thrift_value *footer)
{
    size_t start = out->size;
    thrift_write(out, footer);
    buf_u32le(out, (uint32_t)(out->size - start));
    buf_str(out, STR("PAR1"));
}

/* --- some row groups --- */

static struct thrift_value move_whole_group(struct mover *mover, const struct move_part *part,
                                            size_t i)
{
    const struct parquet_file *file = part->file;
    size_t group = part->first_group + i;
    const struct thrift_value *groups = thrift_field(&file->footer, FILE_ROW_GROUPS, THRIFT_LIST);
    const struct thrift_value *chunks =
        thrift_field(&groups->parts[group], GROUP_COLUMNS, THRIFT_LIST);
    size_t count = chunks->count - part->drops_last;
    struct thrift_value *moved = move_copy(mover, chunks);
    for (size_t k = 0; moved != NULL && k < count; k++)
        moved[k] = move_chunk(mover, file, &chunks->parts[k], part->shifts[i]);
    return move_group(mover, file, group, moved, count, part->shifts[i]);
}

/* Returns the schema without its last element. */
static void drop_element(struct mover *mover, struct thrift_value *schema)
{
    struct thrift_value *elements = move_copy(mover, schema);
    struct thrift_value *root = elements == NULL ? NULL : move_copy(mover, &elements[0]);
    if (root == NULL)
        return;
    for (uint32_t i = 0; i < elements[0].count; i++)
        if (root[i].id == SCHEMA_CHILDREN)
            root[i] = thrift_of_int(SCHEMA_CHILDREN, THRIFT_I32,
                                    thrift_int(&schema->parts[0], SCHEMA_CHILDREN, 1) - 1);
    elements[0].parts = root;
    schema->parts = elements;
    schema->count--;
}

/* Copies the footer's fields, except the rows, the row groups and a dropped column. */
static struct thrift_value make_footer(struct mover *mover, const struct move_part *part,
                                       int64_t rows, const struct thrift_value *groups,
                                       size_t group_count)
{
    struct thrift_value footer = part->file->footer;
    struct thrift_value *fields = move_copy(mover, &footer);
    for (uint32_t i = 0; fields != NULL && i < footer.count; i++) {
        if (fields[i].id == FILE_ROWS)
            fields[i] = thrift_of_int(FILE_ROWS, THRIFT_I64, rows);
        if (fields[i].id == FILE_ROW_GROUPS)
            fields[i] = thrift_of_list(FILE_ROW_GROUPS, THRIFT_STRUCT, groups, group_count);
        if (fields[i].id == FILE_SCHEMA && part->drops_last)
            drop_element(mover, &fields[i]);
        if (fields[i].id == FILE_COLUMN_ORDERS && part->drops_last)
            fields[i].count--;
    }
    footer.parts = fields;
    return footer;
}

status move_footer(struct arena *arena, const struct move_part *parts, size_t count,
                   struct diag *diag, struct str *out)
{
    struct mover mover = {.arena = arena};
    struct buf tail;
    size_t group_count = 0, done = 0;
    int64_t rows = 0;
    for (size_t i = 0; i < count; i++) {
        ASSERT(parts[i].first_group + parts[i].group_count <= parts[i].file->row_group_count);
        group_count += parts[i].group_count;
    }
    struct thrift_value *groups = ARENA_ARRAY(arena, struct thrift_value, group_count);
    mover.no_memory = groups == NULL;
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < parts[i].group_count && !mover.no_memory; k++) {
            groups[done++] = move_whole_group(&mover, &parts[i], k);
            rows += parts[i].file->row_groups[parts[i].first_group + k].rows;
        }
    }
    ASSERT(count > 0 && (done == group_count || mover.no_memory));
    struct thrift_value footer = make_footer(&mover, &parts[0], rows, groups, group_count);
    if (mover.no_memory)
        return FAIL(diag, NOMEM, "could not write a Parquet footer of %zu row groups", group_count);
    buf_init(&tail, arena, PARQUET_FOOTER_BYTES_MAX);
    move_finish(&tail, &footer);
    TRY(buf_finish(&tail, "a Parquet footer", diag));
    *out = buf_view(&tail);
    return OK;
}
