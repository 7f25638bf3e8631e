/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_rewrite.c - decodes a group, applies its deletes, may sort it, and encodes new files.
 *
 * Inputs and outputs are local files in the task's scratch folder, which is emptied afterwards.
 */
#include "io/net/parallel.h"
#include "table/parquet/layout.h"
#include "worker/compact/compact_internal.h"
#include "worker/run/scratch.h"
#include "worker/run/worker_internal.h"

#include <stdio.h>

struct rewrite {
    struct compact_job *job;
    const struct compact_group *group;
    struct compact_made *made;
    struct arena *arena;
    struct diag *diag;
    const char *folder; /* local */
    struct engine_rewrite work;
    struct engine_parting parting; /* when partitions change */
    struct engine_program program;
    struct engine_result result;
    struct arena censuses;
    struct compact_check check;
    struct str *paths; /* of the outputs, in the table's store */
    struct str mark;   /* for their names, if they are sorted by the keys; else empty */
};

/* --- what the engine is told --- */

static status write_json_of(const struct rewrite *rewrite, const struct json *value,
                            struct str *out)
{
    struct buf text;
    buf_init(&text, rewrite->arena, 64 << 20);
    json_write(&text, value);
    *out = buf_view(&text);
    return buf_finish(&text, "a schema", rewrite->diag);
}

/* "zorder(a, b)": sorts rows so that those with close values in all of these columns are near each
 * other. */
static status set_curve(struct rewrite *rewrite, struct str text)
{
    const struct schema *schema = rewrite->job->table.metadata->schema;
    int32_t *ids = ARENA_ARRAY(rewrite->arena, int32_t, text.size);
    struct str rest = str_slice(text, sizeof "zorder(" - 1, text.size - 1), name;
    size_t count = 0;
    if (ids == NULL)
        return NO_MEMORY(rewrite->diag);
    while (str_split(&rest, ',', &name)) {
        while (str_starts(name, STR(" ")))
            name = str_from_pos(name, 1);
        while (str_ends(name, STR(" ")))
            name.size--;
        const struct schema_field *field = schema_field_by_name(schema, name);
        if (field == NULL)
            return FAIL(rewrite->diag, ILLEGAL_ARGUMENT, "the table has no column \"%.*s\"",
                        STR_ARG(name));
        ids[count++] = field->id;
    }
    rewrite->work.order = ENGINE_ORDER_CURVE;
    rewrite->work.curve_ids = ids;
    rewrite->work.curve_count = count;
    return OK;
}

static status set_keys(struct rewrite *rewrite)
{
    const struct clustering_keys *keys = &rewrite->job->rules.keys;
    const struct clustering_group *cluster = rewrite->group->files->cluster;
    struct engine_rewrite *work = &rewrite->work;
    struct buf order;
    buf_init(&order, rewrite->arena, SIZE_MAX);
    compact_write_order(keys, &order);
    work->order = keys->is_curve ? ENGINE_ORDER_CURVE : ENGINE_ORDER_SORT;
    work->sort_order = buf_view(&order);
    work->curve_ids = keys->ids;
    work->curve_count = keys->count;
    work->curve_stretches = cluster != NULL ? cluster->stretches : NULL;
    work->splits_row_groups = true;
    rewrite->mark = clustering_mark(keys, cluster != NULL ? cluster->spread : 1, rewrite->arena);
    return rewrite->mark.data == NULL ? NO_MEMORY(rewrite->diag)
                                      : buf_finish(&order, "a sort order", rewrite->diag);
}

static status set_order(struct rewrite *rewrite)
{
    const struct json *order = rewrite->job->table.metadata->sort_order;
    bool sorts = rewrite->job->rules.sort || rewrite->group->way == COMPACT_SORT;
    if (!sorts && rewrite->group->way != COMPACT_PART)
        return OK;
    struct str moves = compact_scratch(rewrite->job, "moves", rewrite->arena);
    if (moves.data == NULL)
        return NO_MEMORY(rewrite->diag);
    rewrite->work.moves = rewrite->made->moves = moves.data;
    if (!sorts)
        return OK;
    if (rewrite->job->rules.keys.count > 0)
        return set_keys(rewrite);
    struct str text = json_text(rewrite->job->task->input, "sort-order");
    if (str_starts(text, STR("zorder(")) && str_ends(text, STR(")")))
        return set_curve(rewrite, text);
    if (text.size > 0)
        return FAIL(rewrite->diag, ILLEGAL_ARGUMENT,
                    "sort-order takes zorder(COLUMN, ...); for any other order give the table one");
    if (order == NULL)
        return FAIL(rewrite->diag, ILLEGAL_ARGUMENT,
                    "strategy=sort needs a table with a sort order, and this one has none");
    rewrite->work.order = ENGINE_ORDER_SORT;
    return write_json_of(rewrite, order, &rewrite->work.sort_order);
}

/* A spec without partitions needs no column: all rows go to its only partition. */
static status set_parting(struct rewrite *rewrite)
{
    const struct compact_job *job = rewrite->job;
    struct engine_parting *parting = &rewrite->parting;
    const struct scan_spec *spec = job->view.specs.items;
    uint32_t place;
    if (rewrite->group->way != COMPACT_PART)
        return OK;
    ASSERT(job->rules.changes_spec);
    while (spec->id != job->rules.output_spec) /* the spec exists, compact.c has checked it */
        spec++;
    TRY(compact_places_open(spec, rewrite->arena, rewrite->diag, parting));
    rewrite->made->changes_spec = true;
    rewrite->work.target_size_bytes = job->rules.target_bytes;
    if (parting->key_count > 0)
        rewrite->work.parting = parting;
    else
        TRY(parting->place(parting->context, NULL, &place, rewrite->diag));
    return OK;
}

/* The thread has the engine, and so the job's lock. */
static status run_program(void *context, struct str request, struct arena *arena, struct diag *diag,
                          const struct json **out)
{
    struct compact_job *job = context;
    TRY(worker_run_rewriter(job->task, request, arena, diag, out));
    struct str engine = json_text(*out, "engine");
    job->report.program_groups++;
    job->report.gpu_groups += str_is(engine, "gpu");
    return OK;
}

/* A stream's tiny files would become one row group, all of which each lookup had to decode. */
static uint64_t skipped_rows_of(const struct rewrite *rewrite, uint64_t usual)
{
    enum { ROW_GROUPS = 8, ROWS_MIN = 16384 };
    uint64_t rows = 0;
    if (!rewrite->job->rules.has_limits || rewrite->job->rules.keys.count > 0)
        return usual;
    for (size_t i = 0; i < rewrite->group->file_count; i++)
        rows += rewrite->group->files[i].rows;
    return u64_min(usual, u64_max(rows / ROW_GROUPS, ROWS_MIN));
}

static status set_options(struct rewrite *rewrite)
{
    struct compact_job *job = rewrite->job;
    const struct table *table = job->table.metadata;
    struct engine_rewrite *work = &rewrite->work;
    const struct parquet_layout layout = parquet_layout_of(table->properties);
    ASSERT(rewrite->group->outputs > 0);
    struct buf schema;
    buf_init(&schema, rewrite->arena, SIZE_MAX);
    TRY(table_write_stored_schema(table, rewrite->diag, &schema));
    work->schema = buf_view(&schema);
    TRY(set_order(rewrite));
    work->codec = layout.codec;
    work->lineage = job->table.metadata->format_version >= 3;
    work->tracked = job->snapshot.tracked;
    work->target_size_bytes = rewrite->group->size_bytes / rewrite->group->outputs + 1;
    work->row_group_bytes = layout.row_group_bytes;
    work->skipped_rows = skipped_rows_of(rewrite, layout.skipped_rows);
    work->dictionary_bytes = layout.dictionary_bytes;
    work->page_bytes = layout.page_bytes;
    work->page_rows = layout.page_rows;
    work->may_keep_pages = !job->rules.rewrite_all;
    work->codec_level = layout.level;
    work->is_for_gpu = layout.is_for_gpu;
    rewrite->program = (struct engine_program){run_program, job};
    if (job->task->worker != NULL && job->task->worker->options.rewriter != NULL &&
        !rewrite->group->is_trial)
        work->program = &rewrite->program;
    return set_parting(rewrite);
}

/* --- files --- */

static status put_output(void *context, size_t index, struct diag *diag)
{
    struct rewrite *rewrite = context;
    struct compact_job *job = rewrite->job;
    struct arena arena;
    struct str location;
    arena_init(&arena, allocator_heap(), 1 << 20);
    status result = remote_table_file(&job->table, &arena, rewrite->paths[index], diag, &location);
    if (is_ok(result))
        result = job->table.store->ops->take(job->table.store, location,
                                             rewrite->result.outputs[index].path.data, diag);
    arena_deinit(&arena);
    return result;
}

static status read_output(struct rewrite *rewrite, size_t index, struct parquet_file *out)
{
    const struct engine_output *output = &rewrite->result.outputs[index];
    struct compact_job *job = rewrite->job;
    struct gpu_layout layout;
    if (!rewrite->work.is_for_gpu)
        return compact_read_footer(job, rewrite->paths[index], output->path.data,
                                   (int64_t)output->size_bytes, rewrite->arena, rewrite->diag, out);
    TRY(compact_judge_layout(job, rewrite->paths[index], output->path.data,
                             (int64_t)output->size_bytes, rewrite->arena, rewrite->diag, out,
                             &layout));
    if (gpu_layout_fits(&layout))
        return OK;
    worker_task_log(job->task, LOG_WARN, "%.*s does not suit GPUs: %s",
                    STR_ARG(rewrite->paths[index]),
                    layout.breaks[GPU_RULE_GROUPS]
                        ? "its row groups are small; a worker with more --memory writes large ones"
                        : "its writer has made large pages, or taken a slow codec");
    pthread_mutex_lock(&job->lock);
    job->report.unfit_files++;
    pthread_mutex_unlock(&job->lock);
    return OK;
}

static const struct scan_partition *partition_of(const struct rewrite *rewrite, size_t index)
{
    return rewrite->made->changes_spec
               ? compact_places_get(&rewrite->parting, rewrite->result.outputs[index].place)
               : rewrite->made->inputs[0]->partition;
}

/* The engine has compared its number of rows with the inputs' deletes. */
static status check_outputs(struct rewrite *rewrite)
{
    struct compact_check *check = &rewrite->check;
    for (size_t i = 0; i < rewrite->result.output_count; i++) {
        const struct engine_output *output = &rewrite->result.outputs[i];
        struct parquet_file file;
        TRY(compact_read_footer(rewrite->job, output->path, output->path.data,
                                (int64_t)output->size_bytes, &rewrite->censuses, rewrite->diag,
                                &file));
        TRY(compact_check_output(check, &file, partition_of(rewrite, i), rewrite->diag));
    }
    return census_compare(&check->inputs, &check->outputs,
                          check->inputs.rows - (int64_t)rewrite->result.rows, rewrite->diag);
}

static status keep_outputs(struct rewrite *rewrite)
{
    struct compact_job *job = rewrite->job;
    struct compact_made *made = rewrite->made;
    size_t count = rewrite->result.output_count;
    ASSERT(!rewrite->group->is_trial && made->output_count == 0);
    rewrite->paths = ARENA_ARRAY(rewrite->arena, struct str, count + 1);
    made->outputs = ARENA_ARRAY(rewrite->arena, struct data_file, count + 1);
    if (rewrite->paths == NULL || made->outputs == NULL)
        return NO_MEMORY(rewrite->diag);
    struct str ending = str_from(rewrite->work.is_for_gpu ? COMPACT_GPU_ENDING : "parquet");
    if (rewrite->mark.size > 0)
        TRY(TEXT_PRINTF(rewrite->arena, ending, rewrite->diag, "%s.%s", rewrite->mark.data,
                        ending.data));
    for (size_t i = 0; i < count; i++)
        TRY(compact_name_file(job, ending.data, rewrite->arena, rewrite->diag, &rewrite->paths[i]));
    for (size_t i = 0; i < count; i++) {
        const struct engine_output *output = &rewrite->result.outputs[i];
        struct parquet_file file;
        TRY(read_output(rewrite, i, &file));
        TRY(compact_finish_footer(job, output->path.data, rewrite->arena, rewrite->diag, &file));
        TRY(compact_describe(job, &file, rewrite->paths[i], partition_of(rewrite, i),
                             rewrite->arena, rewrite->diag, &made->outputs[i]));
        made->outputs[i].has_sort_order =
            rewrite->work.order == ENGINE_ORDER_SORT && rewrite->mark.size == 0;
        made->outputs[i].sort_order_id = job->table.metadata->sort_order_id;
    }
    TRY(parallel_run(job->fetchers, count, put_output, rewrite, rewrite->diag));
    made->output_count = count;
    return OK;
}

static status keep_places(struct rewrite *rewrite)
{
    struct compact_made *made = rewrite->made;
    const struct engine_origin *origins = rewrite->result.origins;
    TRY(ALLOCATE(rewrite->arena, made->dropped, made->input_count, rewrite->diag));
    made->in_order = origins != NULL;
    ASSERT(made->in_order || made->moves != NULL); /* else late deletes could not follow */
    for (size_t i = 0; i < made->input_count && origins != NULL; i++) {
        made->first_rows[i] = (int64_t)origins[i].first_row;
        made->dropped[i] = origins[i].dropped;
    }
    return OK;
}

static status run(struct rewrite *rewrite)
{
    struct env *env = rewrite->job->task->env;
    struct str outputs = arena_printf(rewrite->arena, "%s/out", rewrite->folder);
    if (outputs.data == NULL)
        return NO_MEMORY(rewrite->diag);
    TRY(env->ops->mkdir(env, rewrite->folder, rewrite->diag));
    TRY(env->ops->mkdir(env, outputs.data, rewrite->diag));
    rewrite->work.folder = outputs.data;
    rewrite->work.syncs_early = str_starts(rewrite->job->table.location, STR("file:"));
    TRY(set_options(rewrite));
    TRY(compact_bring(rewrite->job, rewrite->made, rewrite->folder, rewrite->arena, rewrite->diag,
                      &rewrite->work));
    TRY(compact_check_init(&rewrite->check, rewrite->job, rewrite->made, rewrite->group->is_trial,
                           &rewrite->censuses, rewrite->diag));
    TRY(compact_check_inputs(&rewrite->check, rewrite->work.inputs, NULL, rewrite->diag));
    TRY(compact_take_engine(rewrite->job, rewrite->diag));
    status result = engine_rewrite(rewrite->job->engine, &rewrite->work, rewrite->arena,
                                   rewrite->diag, &rewrite->result);
    rewrite->job->report.encoded_groups += rewrite->result.is_encoded_again;
    compact_give_engine(rewrite->job);
    TRY(result);
    TRY(check_outputs(rewrite));
    if (rewrite->group->is_trial)
        return OK;
    TRY(keep_places(rewrite));
    return keep_outputs(rewrite);
}

status compact_rewrite(struct compact_job *job, const struct compact_group *group,
                       struct arena *arena, struct diag *diag, struct compact_made *out)
{
    struct env *env = job->task->env;
    struct str folder = compact_scratch(job, "group", arena);
    struct rewrite rewrite = {.job = job,
                              .group = group,
                              .made = out,
                              .arena = arena,
                              .diag = diag,
                              .folder = folder.data};
    if (folder.data == NULL)
        return NO_MEMORY(diag);
    TRY(compact_made_init(job, group, arena, diag, out));
    arena_init(&rewrite.censuses, allocator_heap(), job->task->memory_bytes);
    status result = run(&rewrite);
    arena_deinit(&rewrite.censuses);
    status removed = scratch_remove(env, folder.data, is_ok(result) ? diag : NULL);
    return is_ok(result) ? removed : result;
}
