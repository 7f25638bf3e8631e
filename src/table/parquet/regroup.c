/* SPDX-License-Identifier: Apache-2.0 */
/*
 * regroup.c - writes the cells of several column chunks as one chunk.
 *
 * I1  Each input gives every column exactly as many rows as its footer says.
 * I2  A chunk has a dictionary for all of its pages or for none. If the dictionary becomes too
 *     large, the chunk is begun again without one.
 */
#include "table/parquet/regroup.h"

#include "table/parquet/format.h"

enum {
    KEPT_PAGE_BYTES_MIN = 32 << 10, /* smaller pages are compressed better together */
    PAGE_CELLS_MAX = 1 << 20,
    ROW_BYTES_MAX = 64 << 20, /* of one column; likewise for its cells */
    VALUE_BYTES = 16,         /* approximate size of a value in a dictionary */
    VALUE_REPEATS = 10,       /* with fewer on average, a dictionary is not worth its time */
    CHUNK_KEPT_BYTES = 16 << 20
};

struct regrouper {
    const struct regroup *regroup;
    struct regroup_limits limits;
    const struct parquet_file *first;
    struct diag *diag;
    struct parquet_writer writer;
    struct arena arena; /* for the row group */
    struct arena chunk; /* for one chunk of an input */
    struct parquet_pages **chunks;
};

/* The column that is being written. */
struct column {
    struct regrouper *regrouper;
    const struct parquet_node *leaf;
    struct parquet_shape shape;
    struct parquet_pages *pages;
    bool is_text;
    bool wants_dictionary;
    int64_t rows; /* of the present input so far */
};

static status find_shape(const struct parquet_column *about, const struct parquet_node *leaf,
                         struct diag *diag, struct parquet_shape *out)
{
    static const uint8_t widths[PARQUET_FIXED + 1] = {[PARQUET_BOOLEAN] = 1,
                                                      [PARQUET_INT32] = 4,
                                                      [PARQUET_INT64] = 8,
                                                      [PARQUET_FLOAT] = 4,
                                                      [PARQUET_DOUBLE] = 8};
    bool is_fixed = about->physical == PARQUET_FIXED;
    *out = (struct parquet_shape){.width = is_fixed ? (uint32_t)about->size_bytes
                                                    : widths[about->physical],
                                  .physical = (uint8_t)about->physical,
                                  .definition_max = leaf->definition,
                                  .repetition_max = leaf->repetition,
                                  .is_decimal = about->logical == PARQUET_DECIMAL};
    /* pages.h would compute the bounds of these in the wrong order. */
    if (about->physical == PARQUET_INT96 || about->logical == PARQUET_UNSIGNED ||
        about->logical == PARQUET_OTHER || out->width > PARQUET_BOUND_BYTES ||
        (out->is_decimal && about->physical == PARQUET_BYTE_ARRAY))
        return FAIL(diag, UNSUPPORTED, "cannot regroup the column %.*s, because of its type",
                    STR_ARG(about->path));
    return OK;
}

/* --- a page --- */

static status check_values(const struct column *column, const struct parquet_values *values)
{
    struct diag *diag = column->regrouper->diag;
    for (size_t i = 0; column->is_text && i < values->count; i++)
        if (!str_is_utf8(values->items[i].text))
            return FAIL(diag, UNSUPPORTED, "some text is not in UTF-8");
    for (size_t i = 0; column->shape.physical == PARQUET_FIXED && i < values->count; i++)
        if (values->items[i].text.size != column->shape.width)
            return FAIL(diag, INVALID, "a Parquet file is damaged: a value has the wrong size");
    return OK;
}

static TN_INLINE void set_value(struct parquet_shape shape, const union parquet_value *value,
                                struct parquet_cell *cell)
{
    cell->size = shape.width;
    if (shape.physical < PARQUET_FLOAT) {
        cell->bits = (uint64_t)value->number;
    } else if (shape.physical == PARQUET_FLOAT) {
        memcpy(&cell->bits, value->text.data, sizeof(float));
    } else if (shape.physical == PARQUET_DOUBLE) {
        memcpy(&cell->bits, value->text.data, sizeof(double));
    } else {
        cell->bytes = value->text.data;
        cell->size = (uint32_t)value->text.size;
    }
}

static bool has_lost_dictionary(const struct column *column)
{
    return column->wants_dictionary && column->pages->is_plain;
}

static bool keeps_page(const struct column *column, const struct parquet_cells *cells)
{
    const struct regroup_limits *limits = &column->regrouper->limits;
    /* Most writers end a page only after it has passed its limit. A page of a list may end within
     * a row. */
    return !column->wants_dictionary && cells->packed.size > 0 && cells->codec == CODEC_ZSTD &&
           column->shape.repetition_max == 0 && cells->count <= limits->page_cells &&
           cells->plain_bytes >= KEPT_PAGE_BYTES_MIN &&
           cells->plain_bytes <= limits->page_bytes + limits->page_bytes / 8;
}

/* Ends the page before a row if it is full. */
static status make_room(struct column *column, const struct parquet_cell *cell)
{
    struct regrouper *regrouper = column->regrouper;
    struct parquet_pages *pages = column->pages;
    size_t size = u64_max(pages->values.size + cell->size, pages->levels.size / 2);
    if (size > regrouper->limits.page_bytes + ROW_BYTES_MAX)
        return FAIL(regrouper->diag, TOO_LARGE, "cannot regroup rows of more than %d bytes",
                    ROW_BYTES_MAX);
    /* A page of only nulls at the start would give the dictionary up. */
    bool begins_with_nulls =
        column->wants_dictionary && pages->first == NULL && pages->values.size == 0;
    if (cell->repetition == 0 && !begins_with_nulls)
        parquet_pages_end(&regrouper->writer, pages);
    return regrouper->writer.failed ? NO_MEMORY(regrouper->diag) : OK;
}

static status add_page(struct column *column, const struct parquet_cells *cells)
{
    struct regrouper *regrouper = column->regrouper;
    struct parquet_writer *writer = &regrouper->writer;
    struct parquet_pages *pages = column->pages;
    const struct parquet_shape shape = column->shape;
    const union parquet_value *value = cells->values.items;
    const bool keeps = keeps_page(column, cells);
    const size_t bytes_max = keeps ? SIZE_MAX : regrouper->limits.page_bytes;
    /* A list's page leaves room for its last row. A cell has two bytes of levels. */
    const size_t levels_max =
        keeps ? SIZE_MAX : regrouper->limits.page_cells * (shape.repetition_max > 0 ? 1 : 2);
    int64_t rows = 0;
    TRY(check_values(column, &cells->values));
    if (keeps)
        parquet_pages_end(writer, pages);
    for (size_t i = 0; i < cells->count; i++) {
        struct parquet_cell cell = {cells->definitions[i], cells->repetitions[i]};
        if (cell.definition == shape.definition_max)
            set_value(shape, value++, &cell);
        if (UNLIKELY(pages->values.size + cell.size > bytes_max ||
                     pages->levels.size >= levels_max)) {
            TRY(make_room(column, &cell));
            if (has_lost_dictionary(column))
                return OK;
        }
        rows += cell.repetition == 0;
        parquet_pages_add(writer, pages, &cell);
    }
    column->rows += rows;
    if (keeps)
        parquet_pages_end_as(writer, pages, cells->packed, cells->plain_bytes);
    return writer->failed ? NO_MEMORY(regrouper->diag) : OK;
}

/* --- a chunk --- */

static status add_cells(struct column *column, int64_t rows, struct parquet_cells *cells)
{
    struct diag *diag = column->regrouper->diag;
    bool begins_row = cells->repetition == 0;
    column->rows = 0;
    while (!cells->is_at_end) {
        TRY(add_page(column, cells));
        if (has_lost_dictionary(column))
            return OK;
        TRY(parquet_cells_next_page(cells, diag));
    }
    if (!begins_row || column->rows != rows || cells->chunk.size > 0)
        return FAIL(diag, INVALID,
                    "a Parquet file is damaged: a column has other rows than its row group");
    return OK;
}

static status add_inputs(struct column *column)
{
    struct regrouper *regrouper = column->regrouper;
    const struct regroup *regroup = regrouper->regroup;
    for (size_t i = 0; i < regroup->input_count && !has_lost_dictionary(column); i++) {
        const struct regroup_input *input = &regroup->inputs[i];
        struct parquet_cells cells;
        arena_rewind(&regrouper->chunk, CHUNK_KEPT_BYTES);
        status result =
            parquet_cells_open(input->file, input->row_group, column->leaf, input->source,
                               &regrouper->chunk, regrouper->diag, &cells);
        if (is_ok(result))
            result = add_cells(column, input->file->row_groups[input->row_group].rows, &cells);
        parquet_cells_close(&cells);
        TRY(result);
    }
    parquet_pages_close(&regrouper->writer, column->pages);
    return regrouper->writer.failed ? NO_MEMORY(regrouper->diag) : OK;
}

static uint32_t count_entries_max(const struct regrouper *regrouper, size_t column)
{
    const struct regroup *regroup = regrouper->regroup;
    uint64_t cells = 0;
    for (size_t i = 0; i < regroup->input_count; i++) {
        const struct regroup_input *input = &regroup->inputs[i];
        cells += u64_min((uint64_t)parquet_chunk(input->file, input->row_group, column).values,
                         UINT32_MAX);
    }
    uint64_t count =
        u64_min(regrouper->limits.dictionary_bytes / VALUE_BYTES, cells / VALUE_REPEATS);
    return (uint32_t)u64_min(u64_max(count, 1), DICTIONARY_ENTRIES_MAX);
}

static status write_chunk(struct column *column, bool tries_dictionary)
{
    struct regrouper *regrouper = column->regrouper;
    size_t index = column->leaf->first_column;
    parquet_pages_destroy(&regrouper->writer, column->pages);
    struct parquet_pages *pages = parquet_pages_create(&regrouper->writer, column->shape);
    column->pages = regrouper->chunks[index] = pages;
    if (pages == NULL)
        return NO_MEMORY(regrouper->diag);
    pages->is_plain |= !tries_dictionary;
    pages->dictionary.count_max = count_entries_max(regrouper, index);
    pages->dictionary.bytes_max = (uint32_t)regrouper->limits.dictionary_bytes;
    column->wants_dictionary = !pages->is_plain;
    return add_inputs(column);
}

static status write_columns(struct regrouper *regrouper, const struct parquet_node *node)
{
    if (node->kind != PARQUET_LEAF) {
        for (size_t i = 0; i < node->child_count; i++)
            TRY(write_columns(regrouper, &node->children[i]));
        return OK;
    }
    const struct parquet_column *about = &regrouper->first->columns[node->first_column];
    struct column column = {.regrouper = regrouper,
                            .leaf = node,
                            .is_text = about->logical == PARQUET_STRING &&
                                       about->physical == PARQUET_BYTE_ARRAY};
    TRY(find_shape(about, node, regrouper->diag, &column.shape));
    TRY(write_chunk(&column, true));
    return has_lost_dictionary(&column) ? write_chunk(&column, false) : OK; /* I2 */
}

/* --- the row group --- */

static status count_rows(const struct regrouper *regrouper, int64_t *out)
{
    const struct parquet_file *first = regrouper->first;
    *out = 0;
    for (size_t i = 0; i < regrouper->regroup->input_count; i++) {
        const struct regroup_input *input = &regrouper->regroup->inputs[i];
        int64_t rows = input->file->row_groups[input->row_group].rows;
        ASSERT(rows > 0);
        /* The fingerprint leaves the lineage columns out. */
        bool is_same = memcmp(&input->file->fingerprint, &first->fingerprint,
                              sizeof(first->fingerprint)) == 0 &&
                       !input->file->has_row_id && !input->file->has_last_updated &&
                       !first->has_row_id && !first->has_last_updated;
        if (input->file != first && !is_same)
            return FAIL(regrouper->diag, UNSUPPORTED,
                        "cannot regroup files with different columns");
        if (rows > INT32_MAX - *out)
            return FAIL(regrouper->diag, TOO_LARGE, "cannot regroup more than %d rows", INT32_MAX);
        *out += rows;
    }
    return OK;
}

static status write_group(struct regrouper *regrouper, struct arena *arena,
                          struct parquet_file *out)
{
    const struct regroup *regroup = regrouper->regroup;
    struct diag *diag = regrouper->diag;
    struct parquet_group group = {.chunks = regrouper->chunks};
    struct parquet_node root;
    struct parquet_made made;
    struct str tail;
    TRY(count_rows(regrouper, &group.rows));
    TRY(parquet_tree(regrouper->first, &regrouper->arena, diag, &root));
    TRY(write_columns(regrouper, &root));
    const struct parquet_content content = {
        .like = regrouper->first, .groups = &group, .group_count = 1, .codec = PARQUET_ZSTD};
    TRY(parquet_make(&regrouper->arena, &content, diag, &made));
    TRY(TEXT_COPY(arena, tail, made.pieces[made.piece_count - 1], diag));
    TRY(parquet_open(arena, tail, made.size_bytes, diag, out));
    /* The pages are the pieces after the magic. */
    int64_t left = out->row_groups[0].size_bytes;
    for (const struct str *piece = made.pieces + 1; left > 0; piece++) {
        TRY(regroup->take(regroup->context, *piece, diag));
        left -= (int64_t)piece->size;
    }
    ASSERT(left == 0);
    return OK;
}

status regroup_write(const struct regroup *regroup, struct arena *arena, struct diag *diag,
                     struct parquet_file *out)
{
    struct regrouper regrouper = {.regroup = regroup,
                                  .limits = regroup->limits,
                                  .first = regroup->inputs[0].file,
                                  .diag = diag};
    struct regroup_limits *limits = &regrouper.limits;
    size_t columns = regrouper.first->column_count;
    ASSERT(limits->page_bytes > 0 && limits->page_cells > 0 && limits->dictionary_bytes > 0);
    limits->page_bytes = u64_min(limits->page_bytes, ROW_BYTES_MAX);
    limits->page_cells = u64_min(limits->page_cells, PAGE_CELLS_MAX);
    limits->dictionary_bytes = u64_min(limits->dictionary_bytes, DICTIONARY_BYTES_MAX);
    parquet_writer_init(&regrouper.writer, arena->allocator, PARQUET_ZSTD, regroup->level);
    regrouper.writer.memory_bytes_max = limits->memory_bytes;
    /* What is read counts as the writer's memory, too. */
    arena_init(&regrouper.arena, &regrouper.writer.allocator, limits->memory_bytes);
    arena_init(&regrouper.chunk, &regrouper.writer.allocator, limits->memory_bytes);
    status result = ALLOCATE(&regrouper.arena, regrouper.chunks, columns + 1, diag);
    if (is_ok(result))
        result = write_group(&regrouper, arena, out);
    for (size_t i = 0; regrouper.chunks != NULL && i < columns; i++)
        parquet_pages_destroy(&regrouper.writer, regrouper.chunks[i]);
    arena_deinit(&regrouper.chunk);
    arena_deinit(&regrouper.arena);
    parquet_writer_deinit(&regrouper.writer);
    return result;
}
