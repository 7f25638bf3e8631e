/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rewrite.c - writes the inputs' live rows to files of the target size.
 *
 * Invariants:
 *  1. One statement writes one file, which is cut between row groups afterwards. If the library
 *     splits files itself, its threads write rows in any order. Rows that keep their order are
 *     written by a statement for each thread (slices.h).
 *  2. The number of written rows must equal the number of live input rows. Otherwise the rewrite
 *     fails.
 *  3. The result only names files of a complete rewrite, never those that a failure left.
 */
#include "worker/duckdb/rewrite.h"

#include "io/env/early_sync.h"
#include "table/parquet/gpu_layout.h"
#include "worker/duckdb/cut.h"
#include "worker/duckdb/moves.h"
#include "worker/duckdb/parting.h"
#include "worker/duckdb/sql.h"

enum {
    ROW_GROUP_BYTES = 128 << 20, /* Iceberg's write.parquet.row-group-size-bytes */
    ROW_GROUP_ROWS_MIN = 8 * VECTOR_ROWS,
    GPU_GROUP_ROWS = 1 << 20
};

/* --- sizes of the new files --- */

/* Estimates a row's size in the library's memory from the uncompressed size of the largest
 * input, and its size in a file from the compressed one. */
static status measure_row(struct rewrite_job *job, uint64_t *out_memory, uint64_t *out_stored)
{
    struct buf sql;
    ASSERT(job->inputs.files.count > 0);
    buf_init(&sql, job->arena, REWRITE_SQL_BYTES_MAX);
    buf_str(&sql,
            STR("SELECT (sum(row_group_bytes) / greatest(sum(row_group_num_rows), 1))::BIGINT,"
                " (sum(row_group_compressed_bytes) / greatest(sum(row_group_num_rows), 1))"
                "::BIGINT"
                " FROM parquet_metadata("));
    const struct file *largest = &job->inputs.files.files[0];
    for (size_t i = 1; i < job->inputs.files.count; i++)
        largest = job->inputs.files.files[i].size_bytes > largest->size_bytes
                      ? &job->inputs.files.files[i]
                      : largest;
    sql_text(&sql, largest->input->path);
    buf_str(&sql, STR(") WHERE column_id = 0"));
    int64_t sizes[2] = {0, 0};
    status result = rewrite__numbers(job, &sql, sizes, COUNTOF(sizes));
    *out_stored = sizes[1] > 0 ? (uint64_t)sizes[1] : UINT64_MAX;
    /* Text with a dictionary in Parquet still takes 16 bytes in each row. */
    *out_memory = (uint64_t)i64_max(sizes[0], 1) + 16 * job->inputs.table.child_count;
    return result;
}

static uint64_t target_bytes(const struct engine_rewrite *rewrite)
{
    return u64_max(rewrite->target_size_bytes, ENGINE_TARGET_BYTES_MIN);
}

static bool goes_to_program(const struct rewrite_job *job)
{
    for (size_t i = 0; i < job->inputs.table.child_count; i++)
        if (str_eq_nocase(str_cut(job->inputs.table.children[i].name, strlen("_tarn_")),
                          STR("_tarn_")))
            return false;
    return job->rewrite->program != NULL && job->rewrite->parting == NULL;
}

/* A file with fewer rows than a whole group is one group. The library's threads may end a group two
 * vectors early. */
static void choose_gpu_group(struct rewrite_job *job, uint64_t live_rows, uint64_t bytes)
{
    uint64_t target = target_bytes(job->rewrite);
    uint64_t file_rows = live_rows / u64_max((bytes + target / 2) / target, 1);
    job->row_group_rows = u64_min((file_rows / VECTOR_ROWS + 3) * VECTOR_ROWS, GPU_GROUP_ROWS);
    job->cut_bytes = job->row_group_rows < GPU_GROUP_ROWS ? 1 : target;
    /* Only tarn's own writer can count a page's values. The library counts at least a byte for
     * each, which makes most pages far too small. */
    job->splits_pages = str_is(job->codec, "zstd") && !goes_to_program(job);
    if (!job->splits_pages)
        job->page_bytes = u64_min(job->page_bytes - 1, GPU_PAGE_VALUES_MAX - 1) + 1;
}

/* Chooses the number of rows in a row group. The group should have the requested size in the
 * file, but each thread must be able to hold two groups in memory. */
static status choose_row_group(struct rewrite_job *job, uint64_t live_rows)
{
    uint64_t wanted = job->rewrite->row_group_bytes, rows = 0, bytes = 0, groups = 0;
    uint64_t row_bytes, stored;
    wanted = u64_min(wanted == 0 ? ROW_GROUP_BYTES : wanted, target_bytes(job->rewrite));
    for (size_t i = 0; i < job->inputs.files.count; i++) {
        rows += job->inputs.files.files[i].rows;
        bytes += job->inputs.files.files[i].size_bytes;
        groups += job->inputs.files.files[i].row_groups;
    }
    TRY(measure_row(job, &row_bytes, &stored));
    /* A file's size includes its Bloom filters, which can be far larger than its rows. */
    uint64_t average = u64_max(bytes / u64_max(rows, 1), 1);
    uint64_t by_size = wanted / (stored < average / 2 ? stored : average);
    uint64_t by_memory =
        job->engine->memory_bytes / (4 * (uint64_t)job->engine->threads) / row_bytes;
    uint64_t vectors = u64_min(by_size, by_memory) / VECTOR_ROWS;
    if (job->rewrite->skipped_rows > 0) {
        uint64_t kept = job->rewrite->splits_row_groups ? 0 : rows / u64_max(groups, 1);
        uint64_t most = u64_max(job->rewrite->skipped_rows, kept);
        vectors = u64_min(vectors, (most + VECTOR_ROWS - 1) / VECTOR_ROWS);
    }
    /* The library may end a group two vectors early. If the groups were no larger than that, each
     * tiny input would stay a group of its own. */
    if (vectors <= 2 && bytes <= wanted)
        vectors = u64_min(live_rows / VECTOR_ROWS + 3, by_memory / VECTOR_ROWS);
    job->row_group_rows = u64_max(vectors, 1) * VECTOR_ROWS;
    job->row_group_bytes = wanted;
    job->page_bytes = job->rewrite->page_bytes;
    /* The library counts only bytes. This is the limit of rows for a column of longs. */
    if (job->rewrite->page_rows > 0 && job->rewrite->page_rows < job->page_bytes / sizeof(int64_t))
        job->page_bytes = job->rewrite->page_rows * sizeof(int64_t) + 1;
    job->cut_bytes = target_bytes(job->rewrite);
    if (!job->rewrite->is_for_gpu)
        return OK;
    choose_gpu_group(job, live_rows, bytes);
    return job->row_group_rows > by_memory ? engine__set_threads(job->engine, 1, job->diag) : OK;
}

/* Whether each row needs its identity, in a column that the outputs do not get. */
static bool traces_moves(const struct engine_rewrite *rewrite)
{
    return rewrite->moves != NULL &&
           (rewrite->order != ENGINE_ORDER_KEPT || rewrite->parting != NULL);
}

/* --- where rows go --- */

/* Counts the deleted rows. Deletes may name rows that the file does not have. */
static uint64_t count_dropped(const struct engine_source *source, uint64_t rows)
{
    uint64_t count = 0, first, last;
    if (source->dropped == NULL)
        return 0;
    struct positions_cursor cursor = positions_from(source->dropped, 0);
    while (positions_next(&cursor, &first, &last) && first < rows)
        count += u64_min(last, rows - 1) - first + 1;
    ASSERT(count <= rows);
    return count;
}

/* Returns the expected number of rows in the outputs. */
static status find_origins(struct rewrite_job *job, uint64_t *out_rows)
{
    TRY(ALLOCATE(job->arena, job->origins, job->inputs.files.count, job->diag));
    *out_rows = 0;
    for (size_t i = 0; i < job->inputs.files.count; i++) {
        const struct file *file = &job->inputs.files.files[i];
        ASSERT((size_t)(file->input - job->rewrite->inputs) < job->inputs.files.count);
        job->origins[file->input - job->rewrite->inputs] = (struct engine_origin){
            .first_row = *out_rows, .dropped = job->inputs.sources[i].dropped};
        *out_rows += file->rows - count_dropped(&job->inputs.sources[i], file->rows);
    }
    return OK;
}

/* --- all rows --- */

static status write_source(struct rewrite_job *job, size_t place, struct buf *sql)
{
    if (job->rewrite->parting != NULL) {
        parting_write(place, sql);
        return OK;
    }
    buf_byte(sql, '(');
    TRY(scan_write(&job->scan, job->arena, job->diag, sql));
    buf_byte(sql, ')');
    return OK;
}

/* Writes all rows of a partition to one file, with one statement. Returns their number. */
static status write_rows(struct rewrite_job *job, size_t place, struct str path, uint64_t *out)
{
    struct buf sql;
    buf_init(&sql, job->arena, REWRITE_SQL_BYTES_MAX);
    buf_str(&sql, STR("COPY (SELECT "));
    rewrite__names(job, job->has_identity, &sql);
    buf_str(&sql, STR(" FROM "));
    TRY(write_source(job, place, &sql));
    buf_str(&sql, STR(" AS scan"));
    TRY(order_write(job->engine, job->rewrite, &job->scan, job->arena, job->diag, &sql));
    buf_byte(&sql, ')');
    rewrite__target(job, path, &sql);
    int64_t rows = 0;
    status result = rewrite__numbers(job, &sql, &rows, 1);
    *out = (uint64_t)rows;
    return result;
}

/* The size of rows in memory is an estimate. If it was too low, smaller row groups are tried. */
static status write_within_memory(struct rewrite_job *job, size_t place, struct str path,
                                  uint64_t *out)
{
    for (;;) {
        status result = write_rows(job, place, path, out);
        if (result.code != STATUS_NOMEM || job->row_group_rows <= ROW_GROUP_ROWS_MIN)
            return result;
        job->row_group_rows = u64_max(job->row_group_rows / 4 / VECTOR_ROWS, 1) * VECTOR_ROWS;
        job->cut_bytes = target_bytes(job->rewrite);
        diag_reset(job->diag);
    }
}

/* --- by many threads --- */

struct written {
    struct rewrite_job *job;
    struct rewrite_files *files;
    uint64_t rows[SLICES_MAX];
    struct slice slices[SLICES_MAX]; /* set if there are two files or more */
};

/* Makes a slice for each thread, if each slice is large enough for several row groups. */
static size_t choose_slices(const struct rewrite_job *job, struct slice *out)
{
    const struct files *files = &job->inputs.files;
    size_t count = u64_min(job->engine->threads, SLICES_MAX);
    uint64_t rows = 0;
    for (size_t i = 0; i < files->count; i++)
        rows += files->files[i].rows;
    bool fits = count > 1 && job->rewrite->order == ENGINE_ORDER_KEPT &&
                job->rewrite->parting == NULL && !job->rewrite->is_for_gpu &&
                rows / count / 2 >= job->row_group_rows;
    return fits && slices_choose(files, count, out) ? count : 1;
}

static status write_slice(void *context, size_t index, struct engine *engine, struct diag *diag)
{
    struct written *written = context;
    const struct slice *slice = &written->slices[index];
    struct rewrite_job job = *written->job;
    struct files files = {job.inputs.files.files + slice->first, slice->count};
    struct arena arena;
    ASSERT(slice->count > 0 && slice->first + slice->count <= job.inputs.files.count);
    arena_init(&arena, allocator_heap(), engine->memory_bytes);
    job.engine = engine;
    job.arena = &arena;
    job.diag = diag;
    job.scan.files = &files;
    job.scan.sources += slice->first;
    job.scan.first_number = slice->first;
    /* The last row group should be as large as the others. */
    uint64_t groups = slice->rows / job.row_group_rows + 1;
    uint64_t vectors = slice->rows / groups / VECTOR_ROWS + 1;
    job.row_group_rows = u64_min(vectors * VECTOR_ROWS, job.row_group_rows);
    status result =
        write_within_memory(&job, 0, str_from(written->files->paths[index]), &written->rows[index]);
    arena_deinit(&arena);
    return result;
}

/* Writes all rows of a partition to consecutive files, none of which is empty. */
static status write_files(struct rewrite_job *job, size_t place, struct rewrite_files *out)
{
    struct env *env = env_linux();
    struct written written = {.job = job, .files = out};
    TRY(rewrite__join_groups(job, out));
    if (out->count > 0)
        return OK;
    size_t count = choose_slices(job, written.slices);
    TRY(count == 1 ? write_within_memory(job, place, str_from(out->paths[0]), &written.rows[0])
                   : slices_run(job->engine, count, write_slice, &written, job->diag));
    for (size_t i = 0; i < count; i++) {
        if (written.rows[i] > 0)
            out->paths[out->count++] = out->paths[i];
        else
            TRY(env->ops->unlink(env, out->paths[i], job->diag));
    }
    return OK;
}

/* Names a file for each thread. */
static status name_files(const struct rewrite_job *job, struct str folder, const char *name,
                         struct rewrite_files *out)
{
    out->count = 0;
    for (size_t i = 0; i < u64_min(job->engine->threads, SLICES_MAX); i++) {
        out->paths[i] = arena_printf(job->arena, "%s/%s-%zu.parquet", folder.data, name, i).data;
        if (out->paths[i] == NULL)
            return NO_MEMORY(job->diag);
    }
    return OK;
}

static status write_synced(struct rewrite_job *job, size_t place, struct rewrite_files *out)
{
    struct early_sync early;
    if (!job->rewrite->syncs_early || job->splits_pages)
        return write_files(job, place, out);
    const struct rewrite_files named = *out; /* write_files moves the paths */
    early_sync_start(&early, named.paths, u64_min(job->engine->threads, SLICES_MAX));
    status result = write_files(job, place, out);
    early_sync_stop(&early);
    return result;
}

/* If the pages cannot be split, the files stay as they are, and the compaction reports them. */
static status split_pages(struct rewrite_job *job, struct str folder, struct rewrite_files *files)
{
    struct env *env = env_linux();
    struct rewrite_files split;
    TRY(name_files(job, folder, "split", &split));
    TRY(rewrite__split_pages(job, files, &split));
    if (split.count == 0)
        return OK;
    for (size_t i = 0; i < files->count; i++)
        TRY(env->ops->unlink(env, files->paths[i], job->diag));
    *files = split;
    return OK;
}

/* Writes the outputs of one partition. Their first row is row `first`, counted through all
 * outputs. */
static status write_place(struct rewrite_job *job, size_t place, uint64_t first,
                          struct engine_result *out)
{
    const struct engine_rewrite *rewrite = job->rewrite;
    struct env *env = env_linux();
    struct rewrite_files files;
    struct str folder;
    TRY(TEXT_PRINTF(job->arena, folder, job->diag, "%s/%zu", rewrite->folder, place));
    TRY(env->ops->mkdir(env, folder.data, job->diag));
    TRY(name_files(job, folder, "all", &files));
    TRY(write_synced(job, place, &files));
    if (files.count == 0)
        return OK;
    ASSERT(files.count == 1 || !job->has_identity); /* only the first file is traced */
    if (job->has_identity)
        TRY(moves_write(job->engine, rewrite, &job->scan, str_from(files.paths[0]), first,
                        job->arena, job->diag));
    if (job->splits_pages)
        TRY(split_pages(job, folder, &files));
    struct cut cut = {.paths = files.paths,
                      .path_count = files.count,
                      .folder = folder.data,
                      .target_size_bytes = job->cut_bytes,
                      .drops_last = job->has_identity};
    return cut_files(&cut, job->arena, job->diag, out);
}

/* Copies the outputs of a partition, whose own memory is freed afterwards. */
static status add_outputs(struct rewrite_job *job, size_t place, const struct engine_result *made,
                          struct engine_result *out)
{
    size_t count = out->output_count + made->output_count;
    if (count > job->output_capacity) {
        struct engine_output *grown = ARENA_ARRAY(job->arena, struct engine_output, count * 2);
        if (grown == NULL)
            return NO_MEMORY(job->diag);
        if (out->output_count > 0)
            memcpy(grown, job->outputs, out->output_count * sizeof *grown);
        out->outputs = job->outputs = grown;
        job->output_capacity = count * 2;
    }
    for (size_t i = 0; i < made->output_count; i++) {
        struct engine_output output = made->outputs[i];
        output.path = arena_copy(job->arena, output.path);
        output.place = place;
        if (output.path.data == NULL)
            return NO_MEMORY(job->diag);
        job->outputs[out->output_count++] = output;
    }
    ASSERT(out->output_count <= job->output_capacity);
    out->rows += made->rows;
    return OK;
}

static status add_place(struct rewrite_job *job, size_t place, struct engine_result *out)
{
    struct arena *arena = job->arena;
    struct engine_result made = {0};
    struct arena scratch;
    arena_init(&scratch, allocator_heap(), job->engine->memory_bytes);
    job->arena = &scratch;
    status result = write_place(job, place, out->rows, &made);
    job->arena = arena;
    if (is_ok(result))
        result = add_outputs(job, place, &made, out);
    arena_deinit(&scratch);
    return result;
}

static status write_outputs(struct rewrite_job *job, struct engine_result *out)
{
    const struct engine_parting *parting = job->rewrite->parting;
    uint64_t expected;
    size_t places = 1;
    TRY(find_origins(job, &expected));
    TRY(choose_row_group(job, expected));
    if (goes_to_program(job)) {
        places = 0;
        TRY(expected == 0 ? OK : program_rewrite(job, out));
    }
    job->has_identity = traces_moves(job->rewrite);
    if (parting != NULL)
        TRY(parting_begin(job->engine, parting, &job->scan, job->inputs.sources, job->arena,
                          job->diag, &places));
    for (size_t place = 0; place < places; place++)
        TRY(add_place(job, place, out));
    if (out->rows != expected)
        return FAIL(job->diag, INTERNAL, "the inputs have %llu live rows, the outputs %llu",
                    (unsigned long long)expected, (unsigned long long)out->rows);
    return OK;
}

status engine_rewrite(struct engine *engine, const struct engine_rewrite *rewrite,
                      struct arena *arena, struct diag *diag, struct engine_result *out)
{
    struct rewrite_job job = {.engine = engine, .rewrite = rewrite, .arena = arena, .diag = diag};
    *out = (struct engine_result){0};
    if (rewrite->input_count == 0)
        return OK;
    TRY(rewrite__choose_codec(&job));
    TRY(inputs_open(engine, rewrite, arena, diag, &job.inputs));
    bool is_kept = rewrite->order == ENGINE_ORDER_KEPT && rewrite->parting == NULL;
    job.scan = (struct scan){.table = &job.inputs.table,
                             .files = &job.inputs.files,
                             .sources = job.inputs.sources,
                             .lineage = rewrite->lineage,
                             .tracked = rewrite->tracked,
                             .row_bits = is_kept ? 0 : scan_row_bits(&job.inputs.files)};
    struct engine_result written = {0};
    status result = write_outputs(&job, &written);
    if (result.code == STATUS_CANCELLED)
        engine->stop = false;
    if (rewrite->parting != NULL)
        parting_end(engine);
    if (rewrite->is_for_gpu) {
        status restored = engine__set_threads(engine, engine->threads, is_ok(result) ? diag : NULL);
        result = is_ok(result) ? restored : result;
    }
    inputs_close(engine);
    engine->curve = NULL;
    TRY(result);
    if (is_kept)
        written.origins = job.origins;
    *out = written;
    return OK;
}
