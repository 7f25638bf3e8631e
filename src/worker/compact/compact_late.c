/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_late.c - what happened to the deletes of a group's inputs while the group was rewritten.
 *
 * L1  Deletes that were added since the plan are carried over to the outputs.
 * L2  Deletes that the group has applied must still exist. If somebody has rolled the table back,
 *     they do not: then rows that the outputs lack are live again, and the group is rewritten.
 * L3  A delete that is as old as the plan, and that the plan did not know, means that somebody has
 *     set the table to a snapshot on another branch of its history. The delete does not apply to
 *     the outputs, whose data is as new as the plan. So all groups are rewritten.
 * L4  Equality deletes belong to partitions of one spec. Those that were added since the plan apply
 *     to outputs in the same partition, but not to outputs in another spec: such a group is
 *     rewritten.
 */
#include "table/iceberg/replace.h"
#include "worker/compact/compact_internal.h"

#include <stdlib.h>

struct late {
    struct compact_job *job;
    struct compact_made *made;
    const struct compact_head *head;
    struct arena *arena;
    struct diag *diag;
    struct data_entry *entries; /* newer than the plan */
    size_t count;
};

/* --- L2, L3 --- */

static int by_place(const void *left, const void *right)
{
    const struct compact_delete *a = left, *b = right;
    int order = str_cmp(a->path, b->path);
    return order != 0 ? order : (a->offset > b->offset) - (a->offset < b->offset);
}

static struct compact_delete place_of(const struct data_entry *entry)
{
    return (struct compact_delete){entry->file.path, entry->file.content_offset};
}

static bool has(const struct compact_delete *all, size_t count, const struct data_entry *entry)
{
    const struct compact_delete wanted = place_of(entry);
    return count > 0 && bsearch(&wanted, all, count, sizeof *all, by_place) != NULL;
}

struct look {
    struct compact_job *job;
    struct arena *arena;
    struct diag *diag;
    struct compact_delete *planned; /* all deletes that the plan knew */
    struct compact_head *out;
    size_t capacity;
};

static status take_live(void *context, const struct data_entry *entry, struct diag *diag)
{
    struct look *look = context;
    struct compact_head *out = look->out;
    if (entry->status_of == MANIFEST_DELETED)
        return OK;
    bool is_new = !has(look->planned, look->job->snapshot.delete_count, entry);
    out->is_other |= is_new && entry->sequence_number <= look->job->snapshot.sequence_number;
    out->has_new_keys |= is_new && entry->file.content == MANIFEST_FILE_EQUALITY_DELETES;
    struct compact_delete live = place_of(entry);
    live.path = arena_copy(look->arena, live.path);
    if (live.path.data == NULL || !arena_grow(look->arena, (void **)&out->deletes, sizeof live,
                                              out->delete_count, &look->capacity))
        return FAIL(diag, NOMEM, "no memory to look at delete files");
    out->deletes[out->delete_count++] = live;
    return OK;
}

static status read_all_live(struct look *look, const struct json *snapshot)
{
    struct manifest_file *lines;
    struct arena scratch;
    size_t count;
    status result = OK;
    TRY(snapshot_read_lines(&look->job->cache.reader, snapshot, look->arena, look->diag, &lines,
                            &count));
    arena_init(&scratch, allocator_heap(), look->job->task->memory_bytes);
    for (size_t i = 0; i < count && is_ok(result); i++, arena_reset(&scratch))
        if (lines[i].content == MANIFEST_DELETES)
            result = snapshot_visit_manifest(&look->job->cache.reader, &lines[i], false, take_live,
                                             look, &scratch, look->diag);
    arena_deinit(&scratch);
    return result;
}

status compact_look_head(struct compact_job *job, const struct remote_table *head,
                         struct arena *arena, struct diag *diag, struct compact_head *out)
{
    const struct compact_snapshot *plan = &job->snapshot;
    struct look look = {.job = job, .arena = arena, .diag = diag, .out = out};
    int32_t version = 0;
    *out = (struct compact_head){.table = head};
    look.planned = ARENA_ARRAY(arena, struct compact_delete, plan->delete_count + 1);
    if (look.planned == NULL)
        return FAIL(diag, NOMEM, "no memory to look at delete files");
    for (size_t i = 0; i < plan->delete_count; i++)
        look.planned[i] = place_of(plan->deletes[i]);
    if (plan->delete_count > 0)
        qsort(look.planned, plan->delete_count, sizeof *look.planned, by_place);
    TRY(json_need_i32(head->metadata, "format-version", "table metadata", diag, &version));
    out->is_other = version != plan->format_version;
    TRY(read_all_live(&look, remote_table_snapshot(head)));
    if (out->delete_count > 0)
        qsort(out->deletes, out->delete_count, sizeof *out->deletes, by_place);
    return OK;
}

/* No other delete can replace an equality delete: when it is gone, its rows are live again. */
static bool is_by_key(const struct data_entry *delete)
{
    return delete->file.content == MANIFEST_FILE_EQUALITY_DELETES;
}

/* A newer deletion vector replaces the older one, and a writer may merge files of position deletes
 * into a new one. */
static bool is_replaced(const struct late *late, size_t input)
{
    return positions_is_subset(&late->made->deleted[input], &late->made->now[input]);
}

static void check_applied(struct late *late)
{
    struct compact_made *made = late->made;
    const struct compact_head *head = late->head;
    for (size_t i = 0; i < made->input_count && !made->is_lost; i++) {
        bool lacks_positions = false;
        for (size_t j = 0; j < made->inputs[i]->delete_count; j++) {
            const struct data_entry *applied = made->inputs[i]->deletes[j];
            if (has(head->deletes, head->delete_count, applied))
                continue;
            made->is_lost |= is_by_key(applied);
            lacks_positions = true;
        }
        made->is_lost |= lacks_positions && !is_replaced(late, i);
    }
}

/* --- L1 --- */

static status read_late(struct late *late)
{
    struct compact_made *made = late->made;
    struct replace_file *files = ARENA_ARRAY(late->arena, struct replace_file, made->input_count);
    const struct data_entry **pointers;
    if (files == NULL)
        return FAIL(late->diag, NOMEM, "no memory to look for deletes");
    for (size_t i = 0; i < made->input_count; i++)
        files[i] = (struct replace_file){.path = made->inputs[i]->path,
                                         .sequence_number = made->inputs[i]->sequence_number};
    TRY(replace_late_deletes(remote_table_snapshot(late->head->table), files, made->input_count,
                             late->job->snapshot.sequence_number, &late->job->cache.reader,
                             late->arena, late->diag, &late->entries, &late->count));
    pointers = ARENA_ARRAY(late->arena, const struct data_entry *, late->count + 1);
    if (pointers == NULL)
        return FAIL(late->diag, NOMEM, "no memory to look for deletes");
    for (size_t i = 0; i < late->count; i++)
        pointers[i] = &late->entries[i];
    return compact_add_deleted(late->job, made, pointers, late->count, made->now, late->arena,
                               late->diag);
}

status compact_look_late(struct compact_job *job, const struct compact_head *head,
                         struct compact_made *made, struct arena *arena, struct diag *diag)
{
    struct late late = {.job = job, .made = made, .head = head, .arena = arena, .diag = diag};
    made->now = ARENA_ARRAY(arena, struct positions, made->input_count);
    if (made->now == NULL)
        return FAIL(diag, NOMEM, "no memory to look for deletes");
    for (size_t i = 0; i < made->input_count; i++)
        positions_init(&made->now[i], arena);
    TRY(read_late(&late));
    made->is_lost |= late.count > 0 && !made->in_order && made->moves == NULL;
    check_applied(&late);
    /* Copied row groups still have the rows that were deleted before. */
    for (size_t i = 0; i < made->input_count && made->dropped == NULL; i++)
        TRY(positions_add_all(&made->now[i], &made->deleted[i], 0, diag));
    return OK;
}
