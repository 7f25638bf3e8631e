/* SPDX-License-Identifier: Apache-2.0 */
/*
 * engine_drive.c - the engine as a program: a request a line, an answer a line, both JSON.
 *
 *   engine-drive SCRATCH THREADS MEMORY_BYTES SCRATCH_BYTES
 *
 * A request has the members of struct engine_rewrite under the same names, but for `-` in place of
 * `_`. The answer is {"outputs": [{"path", "rows", "size"}], "rows"} or {"error", "message"}. Other
 * requests: see distinct, describe, run_carry and run_deletes.
 */
#include "base/json.h"
#include "io/env/env.h"
#include "table/parquet/metrics.h"
#include "worker/duckdb/engine.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { ARENA_BYTES = 1 << 30 };

struct drive {
    struct arena *arena;
    struct diag *diag;
    const struct json *request;
    struct engine_rewrite rewrite;
    struct engine_program program;
};

static struct str text_of(const struct json *object, const char *key)
{
    struct str text = {0};
    (void)json_as_str(json_get(object, key), &text);
    return text;
}

static int64_t number_of(const struct json *object, const char *key, int64_t otherwise)
{
    (void)json_as_i64(json_get(object, key), &otherwise);
    return otherwise;
}

/* A member that the engine wants as JSON text. */
static struct str json_of(struct drive *drive, const struct json *object, const char *key)
{
    const struct json *value = json_get(object, key);
    struct buf text;
    buf_init(&text, drive->arena, ARENA_BYTES);
    if (value == NULL)
        return (struct str){0};
    json_write(&text, value);
    return buf_view(&text);
}

static status read_positions(struct drive *drive, const struct json *array,
                             const struct positions **out)
{
    if (array == NULL)
        return OK;
    struct positions *set = ARENA_NEW(drive->arena, struct positions);
    positions_init(set, drive->arena);
    struct json_iter iter = json_iter(array);
    const struct json *value;
    uint64_t position;
    while (json_next(&iter, NULL, &value)) {
        if (!json_as_u64(value, &position))
            return FAIL(drive->diag, USAGE, "a deleted position is no number");
        TRY(positions_add(set, position, drive->diag));
    }
    *out = set;
    return OK;
}

static int32_t *read_ids(struct drive *drive, const struct json *array, size_t *out_count)
{
    *out_count = json_size(array);
    int32_t *ids = ARENA_ARRAY(drive->arena, int32_t, *out_count + 1);
    for (size_t i = 0; i < *out_count; i++)
        (void)json_as_i32(json_at(array, i), &ids[i]);
    return ids;
}

static status read_inputs(struct drive *drive)
{
    const struct json *inputs = json_get(drive->request, "inputs");
    size_t count = json_size(inputs);
    struct engine_input *out = ARENA_ARRAY(drive->arena, struct engine_input, count + 1);
    for (size_t i = 0; i < count; i++) {
        const struct json *input = json_at(inputs, i);
        out[i] = (struct engine_input){
            .path = text_of(input, "path"),
            .sequence_number = number_of(input, "sequence-number", 0),
            .first_row_id = number_of(input, "first-row-id", -1),
            .constants = json_of(drive, input, "constants"),
        };
        TRY(read_positions(drive, json_get(input, "deleted"), &out[i].deleted));
    }
    drive->rewrite.inputs = out;
    drive->rewrite.input_count = count;
    return OK;
}

static void read_equalities(struct drive *drive)
{
    const struct json *equalities = json_get(drive->request, "equalities");
    size_t count = json_size(equalities);
    struct engine_equality *out = ARENA_ARRAY(drive->arena, struct engine_equality, count + 1);
    for (size_t i = 0; i < count; i++) {
        const struct json *equality = json_at(equalities, i);
        out[i].path = text_of(equality, "path");
        out[i].sequence_number = number_of(equality, "sequence-number", 0);
        out[i].field_ids = read_ids(drive, json_get(equality, "field-ids"), &out[i].field_count);
    }
    drive->rewrite.equalities = out;
    drive->rewrite.equality_count = count;
}

static status same_place(void *context, const struct str *keys, uint32_t *out, struct diag *diag)
{
    (void)context;
    (void)keys;
    (void)diag;
    *out = 0;
    return OK;
}

/* "parted-by": field ids. All rows go to one partition. */
static void read_parting(struct drive *drive)
{
    struct engine_parting *parting = ARENA_NEW(drive->arena, struct engine_parting);
    parting->key_ids = read_ids(drive, json_get(drive->request, "parted-by"), &parting->key_count);
    parting->place = same_place;
    drive->rewrite.parting = parting->key_count > 0 ? parting : NULL;
}

/* With "program": true, the program's request is printed as a line, and its answer is read. */
static status ask_program(void *context, struct str request, struct arena *arena, struct diag *diag,
                          const struct json **out)
{
    const struct json_limits limits = json_limits_document();
    char *line = NULL;
    size_t capacity = 0;
    (void)context;
    printf("%.*s\n", STR_ARG(request));
    (void)fflush(stdout);
    struct str text =
        arena_copy(arena, getline(&line, &capacity, stdin) > 0 ? str_from(line) : STR(""));
    free(line);
    return json_parse(arena, text, &limits, diag, out);
}

static status read_request(struct drive *drive)
{
    const struct json *request = drive->request;
    struct engine_rewrite *rewrite = &drive->rewrite;
    rewrite->schema = json_of(drive, request, "schema");
    rewrite->name_mapping = json_of(drive, request, "name-mapping");
    rewrite->sort_order = json_of(drive, request, "sort-order");
    rewrite->curve_ids = read_ids(drive, json_get(request, "curve-ids"), &rewrite->curve_count);
    if (rewrite->sort_order.data != NULL)
        rewrite->order = ENGINE_ORDER_SORT;
    if (rewrite->curve_count > 0)
        rewrite->order = ENGINE_ORDER_CURVE;
    (void)json_as_bool(json_get(request, "lineage"), &rewrite->lineage);
    if (json_get(request, "moves") != NULL)
        rewrite->moves = arena_copy(drive->arena, text_of(request, "moves")).data;
    struct str folder = arena_copy(drive->arena, text_of(request, "folder"));
    rewrite->folder = folder.data;
    rewrite->target_size_bytes = (uint64_t)number_of(request, "target-size-bytes", 512 << 20);
    rewrite->row_group_bytes = (uint64_t)number_of(request, "row-group-bytes", 0);
    rewrite->page_bytes = (uint64_t)number_of(request, "page-bytes", 0);
    rewrite->codec = text_of(request, "codec");
    rewrite->codec_level = (int32_t)number_of(request, "codec-level", 0);
    (void)json_as_bool(json_get(request, "for-gpu"), &rewrite->is_for_gpu);
    (void)json_as_bool(json_get(request, "may-keep-pages"), &rewrite->may_keep_pages);
    rewrite->page_rows = (uint64_t)number_of(request, "page-rows", 0);
    rewrite->dictionary_bytes = (uint64_t)number_of(request, "dictionary-bytes", 0);
    drive->program.run = ask_program;
    rewrite->program = json_get(request, "program") != NULL ? &drive->program : NULL;
    read_equalities(drive);
    read_parting(drive);
    return read_inputs(drive);
}

static void write_result(struct json_writer *w, const struct engine_result *result)
{
    jw_key(w, "rows");
    jw_u64(w, result->rows);
    jw_key(w, "encoded-again");
    jw_bool(w, result->is_encoded_again);
    jw_key(w, "outputs");
    jw_array(w);
    for (size_t i = 0; i < result->output_count; i++) {
        jw_object(w);
        jw_key(w, "path");
        jw_str(w, result->outputs[i].path);
        jw_key(w, "rows");
        jw_u64(w, result->outputs[i].rows);
        jw_key(w, "size");
        jw_u64(w, result->outputs[i].size_bytes);
        jw_end(w);
    }
    jw_end(w);
}

/* --- files of position deletes --- */

static status take_delete(void *context, size_t file, struct str data_file, uint64_t row,
                          struct diag *diag)
{
    struct json_writer *w = context;
    (void)file;
    (void)diag;
    jw_array(w);
    jw_str(w, data_file);
    jw_u64(w, row);
    jw_end(w);
    return OK;
}

/* {"carry": PATH, "deleted": [[…], …]}: rows of the inputs to rows of the outputs. */
static status run_carry(struct drive *drive, struct json_writer *w)
{
    const struct json *lists = json_get(drive->request, "deleted");
    size_t count = json_size(lists);
    const struct positions **deleted =
        ARENA_ARRAY(drive->arena, const struct positions *, count + 1);
    for (size_t i = 0; i < count; i++)
        TRY(read_positions(drive, json_at(lists, i), &deleted[i]));
    struct positions out;
    uint64_t first, last;
    positions_init(&out, drive->arena);
    struct str path = arena_copy(drive->arena, text_of(drive->request, "carry"));
    TRY(engine_carry(path.data, deleted, count, &out, drive->diag));
    jw_key(w, "deleted");
    jw_array(w);
    struct positions_cursor cursor = positions_from(&out, 0);
    while (positions_next(&cursor, &first, &last)) {
        for (uint64_t row = first; row <= last; row++)
            jw_u64(w, row);
    }
    jw_end(w);
    return OK;
}

/* {"read-deletes": PATH} */
static status run_deletes(struct engine *engine, struct drive *drive, struct json_writer *w)
{
    const struct json *request = drive->request;
    jw_key(w, "deletes");
    jw_array(w);
    const struct engine_input file = {.path = text_of(request, "read-deletes")};
    TRY(engine_read_deletes(engine, &file, 1, take_delete, w, drive->diag));
    jw_end(w);
    return OK;
}

/* --- distinct values --- */

static struct str hex_of(struct drive *drive, struct theta *sketch)
{
    struct buf bytes;
    struct buf hex;
    buf_init(&bytes, drive->arena, ARENA_BYTES);
    buf_init(&hex, drive->arena, ARENA_BYTES);
    theta_write(sketch, &bytes);
    for (size_t i = 0; i < bytes.size; i++)
        buf_printf(&hex, "%02x", (unsigned char)bytes.data[i]);
    return buf_view(&hex);
}

/* A rewrite's members and "distinct", the number of columns: {"rows", "sketches": [hex]}. */
static status distinct(struct engine *engine, struct drive *drive, size_t count,
                       struct json_writer *w)
{
    struct theta *sketches = ARENA_ARRAY(drive->arena, struct theta, count);
    uint64_t rows = 0;
    for (size_t i = 0; i < count; i++)
        TRY(theta_init(&sketches[i], drive->arena, drive->diag));
    TRY(engine_distinct(engine, &drive->rewrite, drive->arena, drive->diag, sketches, &rows));
    jw_key(w, "rows");
    jw_u64(w, rows);
    jw_key(w, "sketches");
    jw_array(w);
    for (size_t i = 0; i < count; i++)
        jw_str(w, hex_of(drive, &sketches[i]));
    jw_end(w);
    return OK;
}

/* --- what a manifest says --- */

static status read_file(struct drive *drive, const char *path, struct str *out)
{
    struct env *env = env_linux();
    struct env_file *file;
    uint64_t size;
    size_t got = 0;
    TRY(env->ops->file_open(env, path, 0, drive->diag, &file));
    status result = env->ops->file_size(env, file, drive->diag, &size);
    char *bytes = is_ok(result) ? arena_alloc(drive->arena, size) : NULL;
    if (bytes != NULL)
        result = env->ops->file_read(env, file, 0, bytes, size, drive->diag, &got);
    env->ops->file_close(env, file);
    *out = (struct str){bytes, got};
    return result;
}

/* {"describe": PATH, "schema"}: of each column its NaNs, and whether it has bounds. */
static status describe(struct drive *drive, struct json_writer *w)
{
    struct schema *schema;
    struct metrics_plan plan;
    struct parquet_file file;
    struct data_file about = {0};
    struct str bytes, path = arena_copy(drive->arena, text_of(drive->request, "describe"));
    TRY(schema_parse(drive->arena, json_get(drive->request, "schema"), drive->diag, &schema));
    TRY(metrics_plan_create(drive->arena, schema, NULL, NULL, drive->diag, &plan));
    TRY(read_file(drive, path.data, &bytes));
    TRY(parquet_open(drive->arena, bytes, (int64_t)bytes.size, drive->diag, &file));
    TRY(parquet_metrics(drive->arena, &file, &plan, drive->diag, &about));
    for (size_t i = 0; i < about.metric_count; i++) {
        const struct data_metric *metric = &about.metrics[i];
        jw_key(w, arena_printf(drive->arena, "%d", metric->id).data);
        jw_array(w);
        jw_i64(w, metric->nans);
        jw_bool(w, metric->lower.data != NULL && metric->upper.data != NULL);
        jw_end(w);
    }
    return OK;
}

/* --- requests and answers --- */

struct stopper {
    struct engine *engine;
    int64_t after_ms;
};

static void *stop_later(void *context)
{
    struct stopper *stopper = context;
    const struct timespec pause = {.tv_sec = stopper->after_ms / 1000,
                                   .tv_nsec = stopper->after_ms % 1000 * 1000000};
    (void)nanosleep(&pause, NULL);
    engine_stop(stopper->engine);
    return NULL;
}

/* With "stop-after-ms" another thread stops the rewrite. */
static status rewrite_files(struct engine *engine, struct drive *drive,
                            struct engine_result *result)
{
    struct stopper stopper = {engine, number_of(drive->request, "stop-after-ms", -1)};
    pthread_t thread;
    if (stopper.after_ms >= 0 && pthread_create(&thread, NULL, stop_later, &stopper) != 0)
        return FAIL(drive->diag, INTERNAL, "no thread");
    status done = engine_rewrite(engine, &drive->rewrite, drive->arena, drive->diag, result);
    if (stopper.after_ms >= 0)
        (void)pthread_join(thread, NULL);
    return done;
}

static status run(struct engine *engine, struct drive *drive, struct json_writer *w)
{
    struct engine_result result;
    if (json_get(drive->request, "carry") != NULL)
        return run_carry(drive, w);
    if (json_get(drive->request, "describe") != NULL)
        return describe(drive, w);
    if (json_get(drive->request, "inputs") == NULL)
        return run_deletes(engine, drive, w);
    int64_t columns = number_of(drive->request, "distinct", 0);
    TRY(read_request(drive));
    if (columns > 0)
        return distinct(engine, drive, (size_t)columns, w);
    TRY(rewrite_files(engine, drive, &result));
    write_result(w, &result);
    return OK;
}

static void answer(struct engine *engine, struct str line, struct arena *arena)
{
    struct diag diag = {0};
    struct drive drive = {.arena = arena, .diag = &diag};
    struct json_limits limits = json_limits_document();
    struct buf out;
    struct json_writer w;
    buf_init(&out, arena, ARENA_BYTES);
    json_writer_init(&w, &out);
    jw_object(&w);
    status done = json_parse(arena, line, &limits, &diag, &drive.request);
    if (is_ok(done))
        done = run(engine, &drive, &w);
    if (!is_ok(done)) {
        buf_clear(&out);
        json_writer_init(&w, &out);
        jw_object(&w);
        jw_key(&w, "error");
        jw_cstr(&w, status_name(done.code));
        jw_key(&w, "message");
        jw_cstr(&w, diag_message(&diag, done.code));
    }
    jw_end(&w);
    printf("%.*s\n", STR_ARG(buf_view(&out)));
    (void)fflush(stdout);
}

int main(int argc, char **argv)
{
    uint64_t numbers[3] = {0};
    for (int i = 0; i < 3 && i + 2 < argc; i++)
        (void)str_to_u64(str_from(argv[i + 2]), &numbers[i]);
    if (argc != 5)
        return 2;
    struct engine_options options = {.scratch = argv[1],
                                     .threads = (uint32_t)numbers[0],
                                     .memory_bytes = numbers[1],
                                     .scratch_bytes = numbers[2]};
    struct diag diag = {0};
    struct engine *engine;
    status opened = engine_open(&options, &diag, &engine);
    if (!is_ok(opened)) {
        (void)fprintf(stderr, "engine-drive: %s\n", diag_message(&diag, opened.code));
        return 1;
    }
    struct arena arena;
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    char *line = NULL;
    size_t capacity = 0;
    ssize_t size;
    while ((size = getline(&line, &capacity, stdin)) > 0) {
        answer(engine, (struct str){line, (size_t)size}, &arena);
        arena_reset(&arena);
    }
    free(line);
    arena_deinit(&arena);
    engine_close(engine);
    return 0;
}
