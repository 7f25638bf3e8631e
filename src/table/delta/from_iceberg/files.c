/* SPDX-License-Identifier: Apache-2.0 */
/*
 * files.c - the actions add and remove.
 *
 * F1  A remove must name a file exactly as its add did: by the spelling of its path, and by its
 *     vector. Only the log knows these. So a commit that removes files, or changes their deletes,
 *     looks them up there, the newest commits first. An append reads no log.
 * F2  A file that gets a new vector keeps all else that its add had, such as its row ids.
 */
#include "table/delta/from_iceberg/job.h"
#include "table/delta/values.h"
#include "table/foreign/footers.h"
#include "table/iceberg/erased.h"

#include <inttypes.h>

enum { KEPT_BYTES = 128 << 10 };

/* Writes ,"deletionVector":{...} if the file has deleted rows. */
static status write_vector(struct delta_job *job, const struct touched *file, struct str key,
                           struct arena *arena, struct buf *out, bool *out_has_one)
{
    struct positions rows;
    positions_init(&rows, arena);
    TRY(delta__deleted_rows(job, file, key, &rows));
    *out_has_one = positions_count(&rows) > 0;
    if (!*out_has_one)
        return OK;
    job->vector_count++;
    buf_str(out, STR(",\"deletionVector\":"));
    return delta_vectors_add(&job->vectors, &rows, job->diag, out);
}

static void write_members(struct buf *out, const struct json *object, const char *const *names)
{
    for (; *names != NULL; names++) {
        if (json_is_null(json_get(object, *names)))
            continue;
        buf_printf(out, ",\"%s\":", *names);
        json_write(out, json_get(object, *names));
    }
}

static void begin_action(struct delta_job *job, const char *name)
{
    buf_printf(&job->text, "{\"%s\":{\"dataChange\":%s", name,
               job->changes_data ? "true" : "false");
}

static status end_action(struct delta_job *job)
{
    buf_str(&job->text, STR("}}"));
    return delta__end_line(job);
}

/* --- files that the log has (F1) --- */

struct lookup {
    struct delta_job *job;
    size_t left;
};

static bool is_looked_up(const struct touched *file)
{
    if (file->was_listed)
        return !file->is_listed || file->has_new_deletes;
    return !file->is_listed && file->has_new_deletes;
}

static bool wants(void *context, struct str key)
{
    struct lookup *lookup = context;
    const struct touched *file = hash_table_find(&lookup->job->touched, foreign_key_id(key));
    return file != NULL && is_looked_up(file);
}

/* An erasure rewrites files, so its worker leaves a change file for each that has lost live
 * rows. */
static status write_change_file(struct delta_job *job, const struct json *add)
{
    const struct table_snapshot *current = job->request->table->current;
    const struct str erasure = json_text(current == NULL ? NULL : current->summary, ERASED_SUMMARY);
    struct str location;
    uint64_t size = 0;
    if (erasure.size == 0 || !job->changes_data || job->is_rollback ||
        !delta__will_be_on(job, DELTA_FEED_SETTING))
        return OK;
    const struct str name = erased_change_file(erasure, json_text(add, "path"), job->arena);
    TRY(TEXT_PRINTF(job->arena, location, job->diag, "%.*s/%.*s", STR_ARG(job->store->location),
                    STR_ARG(name)));
    const status found = job->store->size(job->store, location, job->diag, &size);
    if (found.code == STATUS_NOT_FOUND) {
        diag_reset(job->diag);
        return OK;
    }
    TRY(found);
    job->has_change_files = true;
    buf_printf(&job->text, "{\"cdc\":{\"dataChange\":false,\"path\":\"%.*s\",\"size\":%" PRIu64,
               STR_ARG(name), size);
    write_members(&job->text, add, (const char *const[]){"partitionValues", NULL});
    return end_action(job);
}

static status write_remove(struct delta_job *job, const struct json *add)
{
    static const char *const names[] = {
        "path",      "partitionValues",         "size", "deletionVector",
        "baseRowId", "defaultRowCommitVersion", NULL};
    TRY(write_change_file(job, add));
    job->removed++;
    begin_action(job, "remove");
    write_members(&job->text, add, names);
    buf_printf(&job->text, ",\"deletionTimestamp\":%" PRId64 ",\"extendedFileMetadata\":true",
               job->state.timestamp_ms);
    return end_action(job);
}

/* A file with a vector needs its number of rows, and its bounds may be those of deleted rows. */
static status write_loose_stats(struct delta_job *job, const struct delta_action *add,
                                struct buf *out)
{
    static const char *const replaced[] = {"tightBounds", "numRecords", NULL};
    struct json_limits limits = json_limits_document();
    const struct json *stats = NULL;
    struct json_writer w;
    limits.keeps_reals = true;
    if (!is_ok(json_parse(add->arena, delta_stats_of(add->body), &limits, NULL, &stats)))
        stats = NULL;
    int64_t rows = json_i64_or(stats, "numRecords", -1);
    if (rows < 0) {
        struct foreign_footer footer = {
            foreign_location_of_key(job->store->location, add->key, add->arena),
            (uint64_t)json_i64_or(add->body, "size", 0)};
        TRY(footer.location.data == NULL
                ? NO_MEMORY(job->diag)
                : foreign_footer_read(job->store, &job->columns, &footer, add->arena, job->diag));
        rows = footer.file.rows;
    }
    json_writer_init(&w, out);
    jw_object(&w);
    jw_put_i64(&w, "numRecords", rows);
    if (json_is(stats, JSON_OBJECT))
        (void)jw_members(&w, stats, replaced);
    jw_put_bool(&w, "tightBounds", false);
    jw_end(&w);
    return buf_finish(out, "the statistics of a file", job->diag);
}

/* A file with a new deletion vector keeps its other fields, such as its row ids (F2). */
static status revise(struct delta_job *job, const struct touched *file,
                     const struct delta_action *add)
{
    static const char *const names[] = {"path",
                                        "partitionValues",
                                        "size",
                                        "modificationTime",
                                        "tags",
                                        "baseRowId",
                                        "defaultRowCommitVersion",
                                        "clusteringProvider",
                                        NULL};
    struct buf vector, stats;
    bool has_vector = false;
    buf_init(&vector, add->arena, DELTA_ACTION_BYTES_MAX);
    stats = vector;
    TRY(write_vector(job, file, add->key, add->arena, &vector, &has_vector));
    TRY(buf_finish(&vector, "a deletion vector", job->diag));
    if (!has_vector && add->vector == NULL)
        return OK;
    TRY(write_loose_stats(job, add, &stats));
    TRY(write_remove(job, add->body));
    begin_action(job, "add");
    write_members(&job->text, add->body, names);
    buf_str(&job->text, buf_view(&vector));
    buf_str(&job->text, STR(",\"stats\":"));
    json_write_string(&job->text, buf_view(&stats));
    return end_action(job);
}

static status remove_whole(struct delta_job *job, const struct delta_action *add)
{
    job->removes_files = true;
    TRY(delta_value_texts_note(&job->value_texts, &job->columns,
                               json_get(add->body, "partitionValues"), add->arena, job->diag));
    return write_remove(job, add->body);
}

static status take_old(void *context, const struct delta_action *add, struct diag *diag)
{
    struct lookup *lookup = context;
    struct touched *file = hash_table_find(&lookup->job->touched, foreign_key_id(add->key));
    (void)diag;
    if (file->is_in_log)
        return OK;
    file->is_in_log = true;
    TRY(file->was_listed && !file->is_listed ? remove_whole(lookup->job, add)
                                             : revise(lookup->job, file, add));
    return --lookup->left == 0 ? (status){STATUS_CANCELLED} : OK;
}

static status take_any(void *context, const struct delta_action *add, struct diag *diag)
{
    struct lookup *lookup = context;
    struct touched *file = hash_table_find(&lookup->job->touched, foreign_key_id(add->key));
    (void)diag;
    if (file == NULL || !file->is_listed)
        return remove_whole(lookup->job, add);
    file->is_in_log = true;
    return revise(lookup->job, file, add);
}

static status write_old_files(struct delta_job *job)
{
    struct lookup lookup = {job, 0};
    const struct delta_reading reading = {job->store,
                                          1U << DELTA_ADD,
                                          true,
                                          job->takes_up_log ? NULL : wants,
                                          job->takes_up_log ? take_any : take_old,
                                          &lookup};
    struct delta_segment segment;
    for (size_t i = 0; i < job->touched.count; i++)
        lookup.left += is_looked_up(hash_table_at(&job->touched, i));
    if (job->state.version == 0 || (lookup.left == 0 && !job->takes_up_log))
        return OK;
    TRY(delta_segment_find(job->store, job->state.version - 1, job->arena, job->diag, &segment));
    segment.staged = job->request->staged;
    segment.staged_count = job->request->staged_count;
    TRY(delta_replay(&segment, &reading, job->diag));
    for (size_t i = 0; i < job->touched.count; i++) {
        const struct touched *file = hash_table_at(&job->touched, i);
        if (file->was_listed && is_looked_up(file) && !file->is_in_log)
            return FAIL(job->diag, ILLEGAL_ARGUMENT,
                        "the Delta log lacks a file that the table has. Set " DELTA_ENABLED
                        " to false and to true again");
    }
    return OK;
}

/* --- new files --- */

static status write_add(struct delta_job *job, const struct data_entry *entry, struct str key,
                        void *context)
{
    struct arena *arena = context;
    const struct data_file *file = &entry->file;
    const struct touched *touched = hash_table_find(&job->touched, foreign_key_id(key));
    const struct spec *spec = table_find_spec(job->request->table, file->spec_id);
    const struct table_snapshot *current = job->request->table->current;
    struct buf *out = &job->text, stats;
    bool has_vector = false;
    if (touched->is_in_log)
        return OK;
    arena_rewind(arena, KEPT_BYTES);
    job->added++;
    job->may_copy_rows |=
        entry->snapshot_id != current->id || !str_is(current->operation, "append");
    begin_action(job, "add");
    buf_str(out, STR(",\"path\":"));
    delta_write_path(out, key);
    buf_printf(out, ",\"size\":%" PRId64 ",\"modificationTime\":%" PRId64 ",\"partitionValues\":",
               file->size_bytes, job->state.timestamp_ms);
    TRY(delta_partition_write(&job->value_texts, &job->columns, spec, file, job->diag, out));
    TRY(write_vector(job, touched, key, arena, out, &has_vector));
    if ((job->features & DELTA_HAS(ROW_IDS)) != 0 &&
        !delta_is_on(&job->state, "delta.rowTrackingSuspended")) {
        buf_printf(out, ",\"baseRowId\":%" PRId64 ",\"defaultRowCommitVersion\":%" PRId64,
                   job->state.next_row_id, job->state.version);
        i64_count(&job->state.next_row_id, file->record_count);
    }
    buf_init(&stats, arena, DELTA_ACTION_BYTES_MAX);
    delta_stats_write(&job->columns, file, has_vector, &stats);
    TRY(buf_finish(&stats, "the statistics of a file", job->diag));
    buf_str(out, STR(",\"stats\":"));
    json_write_string(out, buf_view(&stats));
    return end_action(job);
}

static status write_new_files(struct delta_job *job)
{
    struct arena arena;
    arena_init(&arena, job->store->allocator, FOREIGN_ARENA_BYTES_MAX);
    status result = delta__each_new_file(job, write_add, &arena);
    arena_deinit(&arena);
    return result;
}

status delta__write_files(struct delta_job *job)
{
    TRY(write_old_files(job));
    TRY(write_new_files(job));
    return delta_vectors_flush(&job->vectors, job->diag);
}
