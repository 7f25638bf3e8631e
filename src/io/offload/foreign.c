/* SPDX-License-Identifier: Apache-2.0 */
/*
 * foreign.c - imports and follows foreign tables, and switches and checkpoints Delta logs.
 */
#include "io/offload/foreign.h"

#include "state/catalog/followed/formats.h"
#include "table/delta/paths.h"
#include "table/delta/vector.h"
#include "table/foreign/parts.h"

enum { CHECK_EVERY_FILES = 64, PART_BYTES_MAX = 1 << 30, METADATA_BYTES_MAX = 128 << 20 };

struct job {
    struct offload_work *work;
    struct foreign_table_files files;
    struct foreign_store *store;
    struct foreign_plan plan;
    struct foreign_result result;
    const struct format_ops *format;
    const struct table *table; /* NULL: the plan has none */
};

/* --- the table's files --- */

static status before_read(struct foreign_files *files, struct diag *diag)
{
    struct offload_work *work = CONTAINER_OF(files, struct job, files.all)->work;
    if (files->after_list != NULL)
        return work->host->go_on(work, 0, diag);
    uint64_t bytes = atomic_exchange(&files->bytes_read, 0);
    return work->host->go_on(work, OFFLOAD_REQUEST_WEIGHT + bytes / OFFLOAD_BYTES_PER_WEIGHT, diag);
}

/* An adoption reads each file that it lists. They are weighed in advance, so that a large table
 * goes to a worker before the leader has read footers in vain. */
static status weigh_listed(struct foreign_files *files, const struct object_page *page,
                           struct diag *diag)
{
    struct offload_work *work = CONTAINER_OF(files, struct job, files.all)->work;
    return work->host->go_on(work, (page->count + 1) * OFFLOAD_REQUEST_WEIGHT, diag);
}

static status progress(struct foreign_store *store, uint64_t files, struct diag *diag)
{
    struct offload_work *work = CONTAINER_OF(store, struct job, files.all.base)->work;
    return atomic_fetch_add(&work->files_done, files) % CHECK_EVERY_FILES + files >=
                   CHECK_EVERY_FILES
               ? work->host->go_on(work, 0, diag)
               : OK;
}

static status allows(struct foreign_table_files *files, struct str file, struct arena *arena,
                     struct diag *diag)
{
    struct offload_work *work = CONTAINER_OF(files, struct job, files)->work;
    return work->host->allows(work, file, arena, diag);
}

/* Hudi's fence has a fixed name. If this attempt was replaced, the next one may rely on it. */
static void keep_fixed_names(struct job *job)
{
    struct foreign_files *all = &job->files.all;
    for (size_t i = all->count; i-- > 0;)
        if (str_ends(all->names[i], STR(".inflight")) &&
            !is_ok(job->work->host->confirm(job->work, NULL)))
            all->names[i] = all->names[--all->count];
}

static status read_plan(struct job *job)
{
    struct offload_work *work = job->work;
    const struct json *json;
    struct str log;
    foreign_code_plan(&work->plan, &job->plan);
    TRY(codec_finish(&work->plan, work->diag));
    TRY(TEXT_PRINTF(work->arena, log, work->diag, "/%.*s", STR_ARG(job->plan.log_folder)));
    const struct followed_format *followed = followed_format_detect(log, &log);
    job->format = followed != NULL ? followed->ops : &hive_format;
    if (job->plan.metadata.size == 0)
        return OK;
    TRY(json_parse_document(work->arena, job->plan.metadata, work->diag, &json));
    return table_parse(json, work->arena, work->diag, &job->table);
}

static status run(struct offload_work *work, status (*act)(struct job *job))
{
    struct job job = {work,
                      {.all = {.store = work->store, .before_read = before_read},
                       work->warehouse,
                       work->cache,
                       allows}};
    struct foreign_files *all = &job.files.all;
    status result = OK;
    TRY(read_plan(&job));
    TRY_OUT(result, foreign_table_files_open(&job.files, work->env, job.plan.location, work->diag));
    job.store = &all->base;
    job.store->progress = progress;
    job.store->is_dry_run = job.plan.is_dry_run;
    job.store->helpers = job.plan.is_dry_run ? NULL : work->helpers;
    TRY_OUT(result, act(&job));
    /* The work may have taken a read that was stopped for a missing file. */
    TRY_OUT(result, work->host->go_on(work, 0, work->diag));
    TRY_OUT(result, work->host->confirm(work, work->diag)); /* else its files would be orphans */
    if (all->count > 0 && !job.plan.is_dry_run)
        TRY_OUT(result,
                TEXT_COPY(work->arena, work->written, all->names[all->count - 1], work->diag));
    foreign_code_result(&work->result, &job.result);
out:
    if (!is_ok(result))
        keep_fixed_names(&job);
    if (!job.plan.is_dry_run)
        return foreign_files_close(all, result, work->diag);
    /* Cancelled work loses its files. */
    (void)is_ok(foreign_files_close(all, (status){STATUS_CANCELLED}, NULL));
    return result;
}

/* --- importing --- */

static status import(struct job *job)
{
    struct lake_reader *reader = &job->store->reader;
    if (job->format == &hive_format && hive_is_plain(job->plan.hive.table))
        job->files.all.after_list = weigh_listed;
    job->store->choices = job->plan.choices;
    job->store->will_rewrite = job->plan.will_rewrite;
    TRY(job->format->import(job->store, job->format == &hive_format ? &job->plan.hive : NULL,
                            job->work->arena, job->work->diag, &job->result.metadata_location));
    if (!job->plan.is_dry_run)
        return OK;
    return reader->read(reader, job->result.metadata_location, METADATA_BYTES_MAX, job->work->arena,
                        job->work->diag, &job->result.metadata);
}

status offload_import_table(struct offload_work *work)
{
    return run(work, import);
}

static status import_part(struct job *job)
{
    struct offload_work *work = job->work;
    struct lake_reader *reader = &job->store->reader;
    struct buf made, done;
    struct str bytes;
    buf_init(&made, work->arena, SIZE_MAX);
    buf_init(&done, work->arena, SIZE_MAX);
    TRY(reader->read(reader, job->plan.part, PART_BYTES_MAX, work->arena, work->diag, &bytes));
    TRY(foreign_part_run(job->store, bytes, delta_vector_read, work->diag, &made));
    buf_text(&done, buf_view(&made));
    buf_varint(&done, job->files.all.count);
    for (size_t i = 0; i < job->files.all.count; i++)
        buf_text(&done, job->files.all.names[i]);
    TRY(buf_finish(&done, "the result of a part", work->diag));
    return foreign_put(job->store,
                       arena_printf(work->arena, "%.*s" FOREIGN_PART_DONE, STR_ARG(job->plan.part)),
                       buf_view(&done), work->diag);
}

status offload_import_part(struct offload_work *work)
{
    return run(work, import_part);
}

/* --- logs --- */

static status follow(struct job *job)
{
    format_advance *advance = job->plan.adopts ? job->format->adopt : job->format->follow;
    ASSERT(advance != NULL && job->table != NULL);
    return advance(job->store, job->table, job->work->arena, job->work->diag, &job->result.step);
}

status offload_follow_log(struct offload_work *work)
{
    return run(work, follow);
}

static status switch_log(struct job *job)
{
    struct offload_work *work = job->work;
    struct delta_prepared *made = &job->result.prepared;
    ASSERT(job->table != NULL);
    job->plan.request.table = job->table;
    TRY(delta_prepare(job->store, &job->plan.request, work->arena, work->diag, made));
    if (made->name.size > 0)
        return OK;
    work->written = delta_log_file(work->folder, made->state.version, ".json", work->arena);
    return work->written.data != NULL ? OK : NO_MEMORY(work->diag);
}

status offload_switch_delta_log(struct offload_work *work)
{
    return run(work, switch_log);
}

/* The question is a list of texts. */
static status remove_by_leader(struct foreign_store *store, const struct str *locations,
                               size_t count, struct diag *diag)
{
    struct offload_work *work = CONTAINER_OF(store, struct job, files.all.base)->work;
    struct arena arena;
    struct buf bytes;
    TRY(work->host->go_on(work, 0, diag));
    arena_init(&arena, allocator_heap(), FOREIGN_ARENA_BYTES_MAX);
    buf_init(&bytes, &arena, SIZE_MAX);
    struct codec question = codec_writer(&bytes), answer;
    buf_varint(&bytes, count);
    for (size_t i = 0; i < count; i++)
        buf_text(&bytes, locations[i]);
    status result = offload_ask(work, &question, &answer);
    arena_deinit(&arena);
    return result;
}

static status tidy(struct job *job)
{
    job->store->remove = remove_by_leader;
    return delta_tidy(job->store, job->plan.erased_versions, job->work->arena, job->work->diag,
                      &job->result.tidied);
}

status offload_write_checkpoint(struct offload_work *work)
{
    return run(work, tidy);
}
