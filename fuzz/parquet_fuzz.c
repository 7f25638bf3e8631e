/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet_fuzz.c - any bytes as the end of a Parquet file of a size that they choose: opened, or
 * refused; what was opened is written again and read with the same result, described, spliced
 * with itself, cut, judged for GPUs, relabelled, given an offset index, and regrouped.
 */
#include "table/parquet/gpu_layout.h"
#include "table/parquet/metrics.h"
#include "table/parquet/move.h"
#include "table/parquet/offset_index.h"
#include "table/parquet/regroup.h"
#include "table/parquet/relabel.h"
#include "table/parquet/splice.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void look(struct arena *arena, const struct parquet_file *file)
{
    struct buf again;
    struct thrift_value copy;
    size_t used;
    int64_t rows = 0;
    for (size_t i = 0; i < file->row_group_count; i++) {
        ASSERT(file->row_groups[i].first_row == rows);
        rows += file->row_groups[i].rows;
        for (size_t k = 0; k < file->column_count; k++)
            ASSERT(parquet_chunk(file, i, k).values >= 0);
    }
    ASSERT(rows == file->rows);
    buf_init(&again, arena, 64 << 20);
    thrift_write(&again, &file->footer);
    if (again.failed == STATUS_OK) {
        status result = thrift_read(arena, buf_view(&again), NULL, &copy, &used);
        ASSERT(result.code == STATUS_NOMEM || (is_ok(result) && used == again.size));
    }
}

/* Each id with another type, so that files meet types that they do not have. */
static void describe(struct arena *arena, const struct parquet_file *file)
{
    struct metrics_column columns[64];
    struct metrics_plan plan = {columns, COUNTOF(columns)};
    struct data_file about = {.spec_id = 0};
    for (uint32_t i = 0; i < COUNTOF(columns); i++)
        columns[i] = (struct metrics_column){.id = (int32_t)i,
                                             .type = (enum schema_type)((i + file->rows % 7) % 20),
                                             .mode = METRICS_BOUNDS,
                                             .length = i % 5};
    status result = parquet_metrics(arena, file, &plan, NULL, &about);
    ASSERT(is_ok(result) || result.code == STATUS_NOMEM);
}

static void splice(struct arena *arena, const struct parquet_file *file)
{
    struct splice_input inputs[] = {{.file = file, .first_row_id = SPLICE_NO_ID},
                                    {.file = file, .first_row_id = 1000, .sequence_number = 3}};
    for (int with_lineage = 0; with_lineage < 2; with_lineage++) {
        struct splice_plan plan;
        status result = splice_plan(arena, inputs, COUNTOF(inputs), with_lineage, NULL, &plan);
        ASSERT(!is_ok(result) || plan.output.rows == 2 * file->rows);
        ASSERT(is_ok(result) || result.code == STATUS_UNSUPPORTED ||
               result.code == STATUS_INVALID || result.code == STATUS_NOMEM ||
               result.code == STATUS_TOO_LARGE);
    }
}

static void cut(struct arena *arena, const struct parquet_file *file)
{
    struct str footer;
    struct move_part part = {.file = file,
                             .group_count = file->row_group_count / 2,
                             .shifts = ARENA_ARRAY(arena, int64_t, file->row_group_count),
                             .drops_last = file->column_count > 1 &&
                                           file->columns[file->column_count - 1].is_top_level};
    if (part.shifts == NULL)
        return;
    status result = move_footer(arena, &part, 1, NULL, &footer);
    ASSERT(is_ok(result) || result.code == STATUS_NOMEM || result.code == STATUS_TOO_LARGE);
}

/* The bytes before the tail are zeros. */
static status read_bytes(void *context, int64_t offset, char *out, size_t size, struct diag *diag)
{
    const struct parquet_file *file = context;
    int64_t in_tail = offset - (file->size_bytes - (int64_t)file->tail.size);
    (void)diag;
    ASSERT(offset >= 0 && offset + (int64_t)size <= file->footer_offset);
    for (int64_t i = 0; i < (int64_t)size; i++)
        out[i] = in_tail + i < 0 ? '\0' : file->tail.data[in_tail + i];
    return OK;
}

static void add_index(struct arena *arena, struct parquet_file *file)
{
    struct parquet_file again;
    struct str tail;
    struct gpu_layout layout;
    (void)is_ok(gpu_layout_judge(file, read_bytes, file, arena, NULL, &layout));
    if (is_ok(relabel_footer(arena, file, file, NULL, &tail)) && tail.size > 0 &&
        is_ok(parquet_open(arena, tail, file->footer_offset + (int64_t)tail.size, NULL, &again)))
        ASSERT(again.rows == file->rows);
    (void)is_ok(relabel_disputed_bounds(arena, file, NULL, &tail));
    if (!is_ok(offset_index_add(arena, file, read_bytes, file, NULL, &tail)) || tail.size == 0)
        return;
    status result =
        parquet_open(arena, tail, file->footer_offset + (int64_t)tail.size, NULL, &again);
    ASSERT(!is_ok(result) || again.rows == file->rows);
}

struct bytes_source {
    struct parquet_source source;
    struct parquet_file *file;
};

static status read_chunk(struct parquet_source *self, uint64_t offset, size_t size,
                         struct arena *arena, struct diag *diag, struct str *out)
{
    char *bytes = arena_alloc(arena, size);
    *out = (struct str){bytes, size};
    return bytes == NULL ? NO_MEMORY(diag)
                         : read_bytes(CONTAINER_OF(self, struct bytes_source, source)->file,
                                      (int64_t)offset, bytes, size, diag);
}

static status count_bytes(void *context, struct str bytes, struct diag *diag)
{
    (void)diag;
    *(int64_t *)context += (int64_t)bytes.size;
    return OK;
}

static void regroup(struct arena *arena, struct parquet_file *file)
{
    struct bytes_source source = {{read_chunk, (uint64_t)file->size_bytes}, file};
    struct parquet_file made;
    int64_t bytes = 0;
    if (file->row_group_count == 0 || file->row_groups[0].rows == 0 ||
        file->row_groups[0].rows > 1 << 16)
        return;
    const struct regroup_input inputs[] = {{file, 0, &source.source}, {file, 0, &source.source}};
    const struct regroup work = {inputs, COUNTOF(inputs), {256, 50, 512, 8 << 20},
                                 1,      count_bytes,     &bytes};
    if (is_ok(regroup_write(&work, arena, NULL, &made)))
        ASSERT(made.rows == 2 * file->row_groups[0].rows && made.row_groups[0].size_bytes == bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct parquet_file file;
    if (size < 1)
        return 0;
    /* The first byte says how much lies before. */
    struct str tail = {(const char *)data + 1, size - 1};
    int64_t file_size = (int64_t)tail.size + ((int64_t)data[0] << 8);
    arena_init(&arena, allocator_heap(), 256 << 20);
    status result = parquet_open(&arena, tail, file_size, NULL, &file);
    ASSERT(is_ok(result) || result.code == STATUS_INVALID || result.code == STATUS_NOMEM ||
           result.code == STATUS_UNSUPPORTED || result.code == STATUS_TOO_LARGE);
    if (is_ok(result)) {
        look(&arena, &file);
        describe(&arena, &file);
        splice(&arena, &file);
        cut(&arena, &file);
        add_index(&arena, &file);
        regroup(&arena, &file);
    }
    arena_deinit(&arena);
    return 0;
}
