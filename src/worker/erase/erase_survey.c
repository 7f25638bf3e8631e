/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erase_survey.c - finds the files, manifests and snapshots that have the rows.
 *
 * A first walk visits the manifests that the task has not seen yet, and reads the files that their
 * bounds do not rule out. A second walk reads only the lists, and adds up their manifests.
 */
#include "table/iceberg/erased.h"
#include "table/iceberg/snapshot_walk.h"
#include "worker/erase/erase_internal.h"

/* Beyond so many, a file without the rows is read again when another manifest lists it. */
enum { VERDICTS_MAX = 1 << 20, ENTRY_BYTES = 1 << 16 };

/* What an entry means for its manifest, once its file's verdict is known. */
struct listed {
    struct hash128 manifest;
    bool is_deleted, is_delete_file, is_in_bounds;
};

struct survey {
    struct erase *self;
    struct erase_sum *sums;
    struct arena entry, waiting_arena;
    struct scan_slot *slots;
    struct erase_candidate waiting[ERASE_BATCH_FILES];
    struct listed listed[ERASE_BATCH_FILES];
    size_t waiting_count;
    uint64_t manifests;
};

static struct hash128 id_of(struct str path)
{
    return hash128(path, 0);
}

/* *out is empty for a file that the table may not read, which no listing of its folders has. */
static void spell(const struct erase *self, struct str path, struct arena *arena, struct str *out)
{
    if (!is_ok(remote_table_file(&self->job.table, arena, path, NULL, out)))
        *out = STR("");
}

static status note_name(struct erase *self, struct name_set *set, struct str path,
                        struct arena *arena, struct diag *diag)
{
    struct str location;
    bool is_new = false;
    spell(self, path, arena, &location);
    /* The files that a full set lacks are read like orphans, which costs only time. */
    if (location.size == 0 || (set == &self->referenced && set->count == set->count_max))
        return OK;
    return name_set_add(set, location, diag, &is_new);
}

status erase_note_described(struct erase *self, struct str path, struct diag *diag)
{
    struct arena arena;
    arena_init(&arena, allocator_heap(), LAKE_NODE_FILE_BYTES_MAX);
    const status result = note_name(self, &self->described, path, &arena, diag);
    arena_deinit(&arena);
    return result;
}

/* --- files --- */

static void count_in(struct erase *self, const struct listed *listed,
                     const struct erase_verdict *verdict)
{
    struct erase_sum *sum = hash_table_find(&self->manifests, listed->manifest);
    const bool has_rows = erase_has_rows(verdict);
    if (listed->is_deleted || verdict->is_gone) {
        sum->has_bounds |= has_rows || (verdict->is_gone && listed->is_in_bounds);
        sum->may_have_bounds |= verdict->is_gone && listed->is_deleted;
    } else if (listed->is_delete_file) {
        sum->has_keys |= has_rows;
    } else {
        sum->has_data |= has_rows;
        sum->rows += verdict->rows;
    }
}

static bool is_in_folders(const struct erase *self, const char *key, struct str location)
{
    const struct json *each = NULL;
    struct str folder;
    for (struct json_iter iter = json_iter(json_get(self->order, key));
         json_next(&iter, NULL, &each);)
        if (json_as_str(each, &folder) && str_starts(location, folder) &&
            location.size > folder.size && location.data[folder.size] == '/')
            return true;
    return false;
}

static status keep_verdict(struct survey *survey, const struct erase_candidate *file,
                           struct diag *diag)
{
    struct erase *self = survey->self;
    const bool has_rows = erase_has_rows(&file->verdict);
    struct erase_verdict *kept = NULL;
    struct str location;
    bool is_new = false;
    if (!has_rows && self->verdicts.count >= VERDICTS_MAX)
        return OK;
    TRY(hash_table_add(&self->verdicts, id_of(file->path), diag, &kept, &is_new));
    *kept = file->verdict;
    if (!has_rows || !is_new || self->is_among_strays)
        return OK;
    spell(self, file->path, &survey->waiting_arena, &location);
    self->files++;
    self->unread_files += file->verdict.is_unread;
    self->outside_files += !is_in_folders(self, "folders", location) &&
                           !is_in_folders(self, "guest-folders", location);
    return OK;
}

static status read_waiting(struct survey *survey, struct diag *diag)
{
    TRY(erase_read_files(survey->self, survey->waiting, survey->waiting_count, diag));
    for (size_t i = 0; i < survey->waiting_count; i++) {
        TRY(keep_verdict(survey, &survey->waiting[i], diag));
        count_in(survey->self, &survey->listed[i], &survey->waiting[i].verdict);
    }
    survey->waiting_count = 0;
    arena_reset(&survey->waiting_arena);
    return OK;
}

static status write_constants(struct survey *survey, const struct scan_spec *spec,
                              struct diag *diag, struct str *out)
{
    struct scan_partition partition = {.spec = spec, .count = spec->part_count};
    TRY(ALLOCATE(&survey->entry, partition.values, spec->part_count + 1, diag));
    for (size_t i = 0; i < spec->part_count; i++)
        partition.values[i] = survey->slots[i].datum;
    return compact_write_constants(&partition, &survey->waiting_arena, diag, out);
}

/* *out_spec is NULL for a manifest of format version 1 that no list describes. */
static status may_match(struct survey *survey, const struct walk_step *step,
                        const struct manifest_entry *entry, struct diag *diag,
                        struct scan_spec **out_spec, bool *out)
{
    struct scan_filter *filter = &survey->self->filter.bounds;
    const struct scan_expr *residual = filter->expr;
    *out_spec = NULL;
    if (step->list_entry->spec_id >= 0) {
        TRY(scan_specs_find(&survey->self->job.view.specs, step->list_entry->spec_id, diag,
                            out_spec));
        TRY(scan_tuple_read(*out_spec, &entry->partition, diag, survey->slots));
        residual = scan_filter_residual(filter, *out_spec, survey->slots, &survey->entry);
    }
    if (residual == NULL)
        return NO_MEMORY(diag);
    *out = residual->kind != SCAN_FALSE && scan_filter_file(filter, residual, entry);
    return OK;
}

/* A position delete file may store the deleted rows too, and then has metrics of their columns. */
static bool stores_rows(const struct erase_filter *filter, const struct manifest_entry *entry)
{
    struct scan_metric metric = {.id = filter->columns[0]->id};
    scan_metrics_read(entry, &metric, 1);
    return metric.has_values || metric.has_lower;
}

static status take_file(struct snapshot_walk *walk, const struct walk_step *step,
                        const struct manifest_entry *entry)
{
    struct survey *survey = walk->context;
    struct erase *self = survey->self;
    struct listed listed = {id_of(step->location), entry->status_of == MANIFEST_DELETED,
                            entry->content != MANIFEST_FILE_DATA};
    struct scan_spec *spec = NULL;
    bool may = false;
    arena_rewind(&survey->entry, ENTRY_BYTES);
    if (!listed.is_deleted)
        TRY(note_name(self, &self->referenced, entry->path, &survey->entry, walk->diag));
    if (!listed.is_deleted && !listed.is_delete_file) {
        struct erase_sum *sum = hash_table_find(&self->manifests, listed.manifest);
        sum->all_rows += (uint64_t)entry->record_count;
        sum->all_bytes += (uint64_t)entry->size_bytes;
    }
    const bool has_positions = entry->content == MANIFEST_FILE_POSITION_DELETES;
    if (!has_positions || stores_rows(&self->filter, entry))
        TRY(may_match(survey, step, entry, walk->diag, &spec, &may));
    self->position_files += may && has_positions && !listed.is_deleted && !self->is_among_strays;
    if (!may || has_positions)
        return OK;
    self->has_other_format |= !listed.is_deleted && !listed.is_delete_file &&
                              !self->is_among_strays &&
                              !str_eq_nocase(entry->format, STR("parquet"));
    listed.is_in_bounds = erase_filter_is_in_bounds(&self->filter, entry);
    const struct erase_verdict *known = hash_table_find(&self->verdicts, id_of(entry->path));
    if (known != NULL) {
        count_in(self, &listed, known);
        return OK;
    }
    struct erase_candidate *file = &survey->waiting[survey->waiting_count];
    *file = (struct erase_candidate){.bytes = (uint64_t)i64_max(entry->size_bytes, 0),
                                     .is_delete_file = listed.is_delete_file};
    TRY(TEXT_COPY(&survey->waiting_arena, file->path, entry->path, walk->diag));
    if (spec != NULL && !listed.is_delete_file)
        TRY(write_constants(survey, spec, walk->diag, &file->constants));
    survey->listed[survey->waiting_count++] = listed;
    return survey->waiting_count == ERASE_BATCH_FILES ? read_waiting(survey, walk->diag) : OK;
}

/* --- manifests and lists --- */

static status take_manifest(struct snapshot_walk *walk, const struct walk_step *step,
                            bool *ret_reads)
{
    struct survey *survey = walk->context;
    struct erase *self = survey->self;
    struct erase_sum *sum = NULL;
    TRY(hash_table_add(&self->manifests, id_of(step->location), walk->diag, &sum, ret_reads));
    if (!*ret_reads)
        return OK;
    *sum = (struct erase_sum){.rows = 0};
    return erase_note_described(self, step->location, walk->diag);
}

static status tell_progress(struct snapshot_walk *walk, const struct walk_step *step)
{
    struct survey *survey = walk->context;
    survey->manifests += step->list_entry != NULL;
    worker_task_progress(survey->self->task, "searching", survey->manifests,
                         u64_max(survey->manifests, survey->self->manifests.count), "manifests");
    return worker_task_check(survey->self->task, walk->diag);
}

/* Nobody can tell what a snapshot with a lost manifest has, so it counts as having the rows. */
static status take_fault(struct snapshot_walk *walk, const struct walk_step *step,
                         const struct walk_fault *fault)
{
    struct survey *survey = walk->context;
    if (fault->harm == WALK_SUSPECT)
        return OK;
    if (fault->result.code != STATUS_NOT_FOUND && fault->result.code != STATUS_INVALID)
        return snapshot_walk_fail(walk, fault);
    struct erase_sum *sum = step->list_entry == NULL
                                ? &survey->sums[step->source]
                                : hash_table_find(&survey->self->manifests, id_of(step->location));
    sum->is_lost = true;
    return OK;
}

static status add_up(struct snapshot_walk *walk, const struct walk_step *step)
{
    const struct survey *survey = walk->context;
    const struct erase_sum *part = hash_table_find(&survey->self->manifests, id_of(step->location));
    struct erase_sum *sum = &survey->sums[step->source];
    if (part == NULL) { /* Its list is damaged, so the first walk has left it out. */
        sum->is_lost = true;
        return OK;
    }
    sum->rows += part->rows;
    sum->all_rows += part->all_rows;
    sum->all_bytes += part->all_bytes;
    sum->has_data |= part->has_data;
    sum->has_keys |= part->has_keys;
    sum->has_bounds |= part->has_bounds;
    sum->may_have_bounds |= part->may_have_bounds;
    sum->is_lost |= part->is_lost;
    return OK;
}

static status walk_all(struct snapshot_walk *walk, const struct table_snapshot *snapshots,
                       size_t count)
{
    struct erase *self = ((struct survey *)walk->context)->self;
    status result = OK;
    for (size_t i = 0; i < count && is_ok(result); i++) {
        const struct snapshot_list list =
            snapshot_list_in(self->job.table.metadata, snapshots[i].json);
        result = erase_note_described(self, list.location, walk->diag);
        if (is_ok(result))
            result = snapshot_walk_add(walk, &list, i);
    }
    if (is_ok(result))
        result = snapshot_walk_flush(walk);
    snapshot_walk_deinit(walk);
    return result;
}

static status run_survey(struct survey *survey, const struct table_snapshot *snapshots,
                         size_t count, struct diag *diag)
{
    struct lake_reader *reader = &survey->self->job.reader.base;
    struct snapshot_walk files = {reader,
                                  allocator_heap(),
                                  diag,
                                  survey,
                                  .before_read = tell_progress,
                                  .manifest = take_manifest,
                                  .file = take_file,
                                  .fault = take_fault,
                                  .with_deleted = true,
                                  .with_all_fields = true};
    struct snapshot_walk lists = {reader, allocator_heap(), diag,
                                  survey, .listed = add_up, .fault = take_fault};
    TRY(ALLOCATE(&survey->self->job.view.arena, survey->slots, SCAN_PARTS_MAX, diag));
    TRY(walk_all(&files, snapshots, count));
    TRY(read_waiting(survey, diag));
    return walk_all(&lists, snapshots, count);
}

status erase_survey(struct erase *self, const struct table_snapshot *snapshots, size_t count,
                    struct diag *diag, struct erase_sum *out)
{
    struct survey survey = {.self = self, .sums = out};
    for (size_t i = 0; i < count; i++)
        out[i] = (struct erase_sum){.rows = 0};
    arena_init(&survey.entry, allocator_heap(), self->task->memory_bytes);
    arena_init(&survey.waiting_arena, allocator_heap(), self->task->memory_bytes);
    const status result = run_survey(&survey, snapshots, count, diag);
    arena_deinit(&survey.waiting_arena);
    arena_deinit(&survey.entry);
    return result;
}
