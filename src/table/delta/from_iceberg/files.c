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
    const struct touched *file = id_set_find(&lookup->job->touched, foreign_key_id(key));
    return file != NULL && is_looked_up(file);
}

static status write_remove(struct delta_job *job, const struct json *add)
{
    static const char *const names[] = {
        "path",      "partitionValues",         "size", "deletionVector",
        "baseRowId", "defaultRowCommitVersion", NULL};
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
    if (!is_ok(json_parse(add->arena, json_text(add->body, "stats"), &limits, NULL, &stats)))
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

static status take_old(void *context, const struct delta_action *add, struct diag *diag)
{
    struct lookup *lookup = context;
    struct touched *file = id_set_find(&lookup->job->touched, foreign_key_id(add->key));
    (void)diag;
    if (file->is_in_log)
        return OK;
    file->is_in_log = true;
    TRY(file->was_listed && !file->is_listed ? write_remove(lookup->job, add->body)
                                             : revise(lookup->job, file, add));
    return --lookup->left == 0 ? (status){STATUS_CANCELLED} : OK;
}

static status take_any(void *context, const struct delta_action *add, struct diag *diag)
{
    struct lookup *lookup = context;
    struct touched *file = id_set_find(&lookup->job->touched, foreign_key_id(add->key));
    (void)diag;
    if (file == NULL || !file->is_listed)
        return write_remove(lookup->job, add->body);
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
        lookup.left += is_looked_up(id_set_at(&job->touched, i));
    if (job->state.version == 0 || (lookup.left == 0 && !job->takes_up_log))
        return OK;
    TRY(delta_segment_find(job->store, job->state.version - 1, job->arena, job->diag, &segment));
    segment.staged = job->request->staged;
    segment.staged_count = job->request->staged_count;
    TRY(delta_replay(&segment, &reading, job->diag));
    for (size_t i = 0; i < job->touched.count; i++) {
        const struct touched *file = id_set_at(&job->touched, i);
        if (file->was_listed && is_looked_up(file) && !file->is_in_log)
            return FAIL(job->diag, ILLEGAL_ARGUMENT,
                        "the Delta log lacks a file that the table has. Set " DELTA_ENABLED
                        " to false and to true again");
    }
    return OK;
}

/* --- new files --- */

struct adder {
    struct delta_job *job;
    struct arena arena; /* of one file */
    bool checks_all;
    struct checked {
        struct arena arena;
        struct foreign_footer footer;
        const struct spec *spec;
    } batch[FOREIGN_BATCH];
    size_t count;
};

static bool has_leaf(const struct parquet_file *file, int32_t id)
{
    for (size_t i = 0; i < file->column_count; i++)
        if (file->columns[i].field_id == id)
            return true;
    return false;
}

/* A column that Iceberg may take from the file's partition, and Delta only from the file. */
static bool is_from_partition(const struct delta_job *job, const struct spec_field *field)
{
    const struct foreign_column *column =
        foreign_child_with_id(&job->columns.root, field->source_id, 0);
    return column != NULL && !column->is_partition && str_is(field->transform, "identity");
}

/* Whether the commit moves rows that must keep their ids. */
static bool moves_tracked_rows(const struct delta_job *job)
{
    return !job->changes_data && delta_is_on(&job->state, DELTA_ROW_TRACKING);
}

static status check_row_ids(const struct delta_job *job, const struct foreign_footer *footer,
                            struct diag *diag)
{
    struct str name = json_text(delta_configuration(&job->state), DELTA_ROW_ID_COLUMN);
    for (size_t i = 0; i < footer->root.child_count; i++)
        if (str_eq(footer->root.children[i].name, name))
            return OK;
    return FAIL(diag, ILLEGAL_ARGUMENT,
                "this compaction would give rows new ids, and " DELTA_ROW_TRACKING
                " is true. Compact with tarn's workers, or with Spark as Delta");
}

static status check_one(void *context, size_t index, struct diag *diag)
{
    struct adder *adder = context;
    struct checked *one = &adder->batch[index];
    TRY(foreign_footer_read(adder->job->store, &adder->job->columns, &one->footer, &one->arena,
                            diag));
    if (moves_tracked_rows(adder->job))
        TRY(check_row_ids(adder->job, &one->footer, diag));
    for (size_t i = 0; one->spec != NULL && i < one->spec->field_count; i++) {
        const struct spec_field *field = &one->spec->fields[i];
        if (is_from_partition(adder->job, field) && !has_leaf(&one->footer.file, field->source_id))
            return FAIL(diag, ILLEGAL_ARGUMENT,
                        "the file %.*s lacks its partition column %.*s, so Delta's readers would "
                        "show NULL. Rewrite it by a compaction",
                        STR_ARG(str_cut(one->footer.location, 300)),
                        STR_ARG(str_cut(field->name, 100)));
    }
    return OK;
}

/* The table may have had these columns in a schema that is gone. */
static void note_unknown(struct delta_job *job, const struct checked *one)
{
    const struct parquet_file *file = &one->footer.file;
    for (size_t i = 0; job->request->state.version < 0 && i < file->column_count; i++)
        if (file->columns[i].field_id < 0 && !file->columns[i].is_repeated)
            delta__note_former(job, file->columns[i].path);
}

static status check_batch(struct adder *adder)
{
    struct delta_job *job = adder->job;
    TRY(job->store->each(job->store, adder->count, check_one, adder, job->diag));
    for (size_t i = 0; i < adder->count; i++)
        note_unknown(job, &adder->batch[i]);
    adder->count = 0;
    return OK;
}

/* Some readers shorten such a path to the path of another file. Reading it shows whether it is
 * real. */
static bool may_be_alias(struct str key)
{
    for (size_t i = 0; i < key.size; i++) {
        char c = key.data[i];
        if (c == '#' || c == '?' || ((c == '.' || c == '/') && (i == 0 || key.data[i - 1] == '/')))
            return true;
    }
    return false;
}

static status check_file(struct adder *adder, const struct data_file *file, struct str key,
                         const struct spec *spec)
{
    struct delta_job *job = adder->job;
    bool needs_footer = adder->checks_all || may_be_alias(key);
    if (!str_eq_nocase(file->format, STR("parquet")) || file->key_metadata.data != NULL)
        return FAIL(job->diag, ILLEGAL_ARGUMENT, "the file %.*s is encrypted, or is not Parquet",
                    STR_ARG(str_cut(file->path, 300)));
    if (job->changes_data && !job->takes_up_log) {
        if (job->columns.rule.size > 0)
            return FAIL(job->diag, ILLEGAL_ARGUMENT,
                        "only Delta's writers can add rows, since %.*s",
                        STR_ARG(job->columns.rule));
        TRY(delta_check_narrow(&job->columns.root, file, job->diag));
    }
    for (size_t i = 0; spec != NULL && i < spec->field_count; i++)
        needs_footer |= is_from_partition(job, &spec->fields[i]) &&
                        data_metric_find(file, spec->fields[i].source_id) == NULL;
    if (!needs_footer)
        return OK;
    struct checked *one = &adder->batch[adder->count++];
    arena_rewind(&one->arena, KEPT_BYTES);
    one->footer = (struct foreign_footer){arena_copy(&one->arena, file->path),
                                          (uint64_t)file->size_bytes, true};
    one->spec = spec;
    if (one->footer.location.data == NULL)
        return NO_MEMORY(job->diag);
    return adder->count == FOREIGN_BATCH ? check_batch(adder) : OK;
}

static status write_add(struct delta_job *job, const struct data_entry *entry, struct str key,
                        void *context)
{
    struct adder *adder = context;
    const struct data_file *file = &entry->file;
    const struct touched *touched = id_set_find(&job->touched, foreign_key_id(key));
    const struct spec *spec = table_find_spec(job->request->table, file->spec_id);
    struct buf *out = &job->text, stats;
    bool has_vector = false;
    if (touched == NULL || touched->was_listed)
        return OK;
    TRY(check_file(adder, file, key, spec));
    if (touched->is_in_log)
        return OK;
    arena_rewind(&adder->arena, KEPT_BYTES);
    job->added++;
    begin_action(job, "add");
    buf_str(out, STR(",\"path\":"));
    delta_write_path(out, key);
    buf_printf(out, ",\"size\":%" PRId64 ",\"modificationTime\":%" PRId64 ",\"partitionValues\":",
               file->size_bytes, job->state.timestamp_ms);
    TRY(delta_partition_write(&job->columns, spec, file, job->diag, out));
    TRY(write_vector(job, touched, key, &adder->arena, out, &has_vector));
    if ((job->features & DELTA_HAS(ROW_IDS)) != 0) {
        buf_printf(out, ",\"baseRowId\":%" PRId64 ",\"defaultRowCommitVersion\":%" PRId64,
                   job->state.next_row_id, job->state.version);
        i64_count(&job->state.next_row_id, file->record_count);
    }
    buf_init(&stats, &adder->arena, DELTA_ACTION_BYTES_MAX);
    delta_stats_write(&job->columns, file, has_vector, &stats);
    TRY(buf_finish(&stats, "the statistics of a file", job->diag));
    buf_str(out, STR(",\"stats\":"));
    json_write_string(out, buf_view(&stats));
    return end_action(job);
}

/* Iceberg's Java library and PyIceberg store other names in an escaped form: "a b" as a_x20b. */
static bool is_plain_name(struct str name)
{
    for (size_t i = 0; i < name.size; i++) {
        char c = name.data[i];
        if (c != '_' && !(c >= 'a' && c <= 'z') && !(c >= 'A' && c <= 'Z') &&
            !(c >= '0' && c <= '9' && i > 0))
            return false;
    }
    return true;
}

static bool has_odd_names(const struct foreign_column *parent)
{
    for (size_t i = 0; i < parent->child_count; i++)
        if (!is_plain_name(parent->children[i].physical) || has_odd_names(&parent->children[i]))
            return true;
    return false;
}

/* Whether the name mapping lets files have a column under another name. */
static bool has_aliases(const struct foreign_column *parent)
{
    const struct json *entry;
    size_t at = 0;
    for (struct json_iter iter = json_iter(parent->names); json_next(&iter, NULL, &entry); at++) {
        const struct json *names = json_get(entry, "names");
        const struct foreign_column *column =
            foreign_child_with_id(parent, (int32_t)json_i64_or(entry, "field-id", 0), at);
        struct str name = STR("");
        (void)json_as_str(json_at(names, 0), &name);
        if (column != NULL && parent->type.kind == SCHEMA_STRUCT &&
            (json_size(names) > 1 || !str_eq(name, column->physical)))
            return true;
        if (column != NULL && has_aliases(column))
            return true;
    }
    return false;
}

static status write_new_files(struct delta_job *job)
{
    struct adder *adder = ARENA_NEW(job->arena, struct adder);
    status result = OK;
    if (adder == NULL)
        return NO_MEMORY(job->diag);
    adder->job = job;
    adder->checks_all = job->state.checks_footers || job->columns.is_mapped ||
                        moves_tracked_rows(job) || has_odd_names(&job->columns.root) ||
                        has_aliases(&job->columns.root);
    arena_init(&adder->arena, job->store->allocator, FOREIGN_ARENA_BYTES_MAX);
    for (size_t i = 0; i < FOREIGN_BATCH; i++)
        arena_init(&adder->batch[i].arena, job->store->allocator, FOREIGN_ARENA_BYTES_MAX);
    for (size_t i = 0; i < job->line_count && is_ok(result); i++)
        if (job->is_new_line[i] && job->lines[i].content == MANIFEST_DATA)
            result = delta__each_entry(job, &job->lines[i], true, write_add, adder);
    if (is_ok(result))
        result = check_batch(adder);
    for (size_t i = 0; i < FOREIGN_BATCH; i++)
        arena_deinit(&adder->batch[i].arena);
    arena_deinit(&adder->arena);
    return result;
}

status delta__write_files(struct delta_job *job)
{
    TRY(write_old_files(job));
    TRY(write_new_files(job));
    return delta_vectors_flush(&job->vectors, job->diag);
}
