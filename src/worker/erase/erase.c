/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erase.c - the task tarn.erase-rows. The management API's object ErasureFindings describes its
 * result. For the leader it also has "ranges" and "strays" (table/iceberg/erased.h), the newest
 * position that it has seen as "through", and the work that it has done.
 */
#include "table/iceberg/erased.h"
#include "worker/erase/erase_internal.h"

#include <inttypes.h>
#include <stdlib.h>

enum { PASSES_MAX = 5, RANGES_MAX = 500, BRANCHES_SHOWN = 20, NAME_BYTES = 48, BRANCH_BYTES = 200 };

/* One survey of all snapshots. */
struct pass {
    struct erase_sum *sums; /* in the order of the table's snapshots */
    struct buf ranges;
    struct buf unclean; /* of struct str: the branches that need a commit */
    uint64_t through;
};

static status ask_order(struct erase *self, struct diag *diag)
{
    struct worker_task *task = self->task;
    struct remote_reply reply;
    struct str path;
    struct str body;
    TRY(TEXT_PRINTF(task->arena, path, diag, "/tasks/%" PRIu64 "/erasure", task->fence.task));
    TRY(TEXT_PRINTF(task->arena, body, diag, "{\"fence\":%" PRIu64 "}", task->fence.fence));
    TRY(remote_manage(task->remote, "POST", path, body, task->arena, diag, &reply));
    if (reply.http != 200)
        return remote_refused(&reply, "POST", path, diag);
    self->order = reply.json;
    return OK;
}

/* --- what the compaction asks --- */

static bool takes(struct compact_erasing *erasing, struct str path)
{
    const struct erase *self = CONTAINER_OF(erasing, struct erase, erasing);
    const struct erase_verdict *verdict = hash_table_find(&self->verdicts, hash128(path, 0));
    return verdict != NULL && erase_has_rows(verdict);
}

static status find_rows(struct compact_erasing *erasing, struct compact_made *made,
                        const struct engine_input *inputs, struct diag *diag)
{
    struct erase *self = CONTAINER_OF(erasing, struct erase, erasing);
    struct positions live;
    ASSERT(made->input_count == 1);
    struct engine_input input = inputs[0];
    input.deleted = positions_count(made->deleted) > 0 ? made->deleted : NULL;
    positions_init(&live, made->arena);
    TRY(erase_find_rows(self, &input, &(struct erase_view){.lacks_columns = false}, diag, &live));
    made->loses_rows = positions_count(&live) > 0;
    if (made->loses_rows)
        TRY(erase_write_changes(self, made, &input, &live, diag));
    return positions_add_all(made->deleted, &live, 0, diag);
}

/* --- the positions of the snapshots with the rows --- */

struct placed {
    uint64_t position;
    bool holds, is_named;
};

/* Of two snapshots with one position, the one with the rows comes last and so decides. */
static int by_position(const void *left, const void *right)
{
    const struct placed *a = left;
    const struct placed *b = right;
    return a->position != b->position ? (a->position > b->position) - (a->position < b->position)
                                      : a->holds - b->holds;
}

static bool is_same_kind(uint64_t a, uint64_t b)
{
    return (a < ERASED_FIRST_TIME) == (b < ERASED_FIRST_TIME);
}

/*
 * A range also covers the gaps up to its neighbours, because a standby may still have the snapshots
 * that have expired here. With `is_rough`, only a snapshot that a ref names ends a range. Returns
 * the number of ranges.
 */
static size_t write_ranges(const struct placed *all, size_t count, bool is_rough, struct buf *out)
{
    size_t ranges = 0;
    buf_clear(out);
    for (size_t first = 0; first < count; first++) {
        if (!all[first].holds)
            continue;
        size_t last = first;
        for (size_t next = first + 1;
             next < count && is_same_kind(all[first].position, all[next].position) &&
             (all[next].holds || (is_rough && !all[next].is_named));
             next++)
            last = all[next].holds ? next : last;
        uint64_t from = all[first].position < ERASED_FIRST_TIME ? 1 : ERASED_FIRST_TIME;
        uint64_t to = all[last].position;
        if (first > 0 && is_same_kind(all[first - 1].position, from))
            from = u64_min(all[first - 1].position + 1, all[first].position);
        if (last + 1 < count && is_same_kind(all[last + 1].position, to))
            to = u64_max(all[last + 1].position - 1, to);
        buf_printf(out, "%s%" PRIu64 "-%" PRIu64, ranges++ > 0 ? "," : "", from, to);
        first = last;
    }
    return ranges;
}

/* NULL: the ref names no snapshot of the table. */
static const struct table_snapshot *snapshot_of(const struct table *table, const struct json *ref)
{
    return table_find_snapshot(table, json_i64_or(ref, "snapshot-id", -1));
}

static status find_ranges(struct erase *self, struct pass *pass, struct diag *diag)
{
    const struct table *table = self->job.table.metadata;
    const struct json *ref = NULL;
    struct placed *all = NULL;
    TRY(ALLOCATE(&self->job.view.arena, all, table->snapshot_count + 1, diag));
    for (size_t i = 0; i < table->snapshot_count; i++) {
        all[i].position = erased_position_of(table->snapshots[i].json);
        all[i].holds = erase_sum_holds(&pass->sums[i]);
        if (table->format_version == 1)
            pass->through = u64_max(pass->through, all[i].position);
    }
    pass->through = u64_max(pass->through, (uint64_t)table->last_sequence_number);
    for (struct json_iter iter = json_iter(table->refs); json_next(&iter, NULL, &ref);)
        if (snapshot_of(table, ref) != NULL)
            all[snapshot_of(table, ref) - table->snapshots].is_named = true;
    qsort(all, table->snapshot_count, sizeof(*all), by_position);
    if (write_ranges(all, table->snapshot_count, false, &pass->ranges) > RANGES_MAX)
        (void)write_ranges(all, table->snapshot_count, true, &pass->ranges);
    return buf_finish(&pass->ranges, "the snapshots with the rows", diag);
}

/* --- one pass --- */

static const struct table_snapshot *head_of(const struct table *table, const struct json *ref)
{
    return str_is(json_text(ref, "type"), "branch") ? snapshot_of(table, ref) : NULL;
}

static status find_unclean(struct erase *self, struct pass *pass, struct diag *diag)
{
    const struct table *table = self->job.table.metadata;
    const struct json *ref = NULL;
    struct str name;
    for (struct json_iter iter = json_iter(table->refs); json_next(&iter, &name, &ref);) {
        const struct table_snapshot *head = head_of(table, ref);
        if (head == NULL)
            continue;
        const uint64_t position = erased_position_of(head->json);
        if (!pass->sums[head - table->snapshots].may_have_bounds &&
            !erased_ranges_have(buf_view(&pass->ranges), position) &&
            !erased_ranges_have(json_text(self->order, "ranges"), position))
            continue;
        TRY(TEXT_COPY(self->task->arena, name, name, diag));
        buf_append(&pass->unclean, &name, sizeof(name));
    }
    return buf_finish(&pass->unclean, "the branches with the rows", diag);
}

/* The filter outlives the view, so it borrows from a copy of the table's metadata. */
static status open_filter(struct erase *self, struct diag *diag)
{
    struct arena *arena = self->task->arena;
    const struct table *table = self->job.table.metadata;
    const struct json *schema = NULL;
    struct schema *parsed = NULL;
    struct table *kept = NULL;
    TRY(ALLOCATE(arena, kept, 1, diag));
    TRY(json_copy(arena, table->schema_json, diag, &schema));
    TRY(schema_parse(arena, schema, diag, &parsed));
    kept->schema = parsed;
    if (table->properties != NULL)
        TRY(json_copy(arena, table->properties, diag, &kept->properties));
    return erase_filter_open(self->order, kept, arena, diag, &self->filter);
}

static status survey_all(struct erase *self, struct pass *pass, struct diag *diag)
{
    *pass = (struct pass){.through = 0};
    buf_init(&pass->ranges, self->task->arena, SIZE_MAX);
    buf_init(&pass->unclean, self->task->arena, SIZE_MAX);
    TRY(erase_open_view(self, STR(""), diag));
    const struct table *table = self->job.table.metadata;
    if (self->filter.expr == NULL)
        TRY(open_filter(self, diag));
    TRY(ALLOCATE(&self->job.view.arena, pass->sums, table->snapshot_count + 1, diag));
    TRY(erase_survey(self, table->snapshots, table->snapshot_count, diag, pass->sums));
    TRY(find_ranges(self, pass, diag));
    return find_unclean(self, pass, diag);
}

static struct erase_sum sum_of_main(const struct erase *self, const struct pass *pass)
{
    const struct table *table = self->job.table.metadata;
    return table->current == NULL ? (struct erase_sum){.rows = 0}
                                  : pass->sums[table->current - table->snapshots];
}

/* --- the result --- */

static void write_branches(const struct erase *self, const struct pass *pass, struct json_writer *w)
{
    const struct table *table = self->job.table.metadata;
    const struct json *ref = NULL;
    struct str name;
    size_t shown = 0;
    jw_put_array(w, "branches");
    for (struct json_iter iter = json_iter(table->refs);
         shown < BRANCHES_SHOWN && json_next(&iter, &name, &ref);) {
        const struct table_snapshot *head = head_of(table, ref);
        if (head == NULL || !erase_sum_holds(&pass->sums[head - table->snapshots]))
            continue;
        shown++;
        jw_object(w);
        jw_put_str(w, "name", str_cut(name, BRANCH_BYTES));
        jw_put_u64(w, "rows", pass->sums[head - table->snapshots].rows);
        jw_end(w);
    }
    jw_end(w);
}

/* So the plan can warn of a table whose erasure would be stuck. */
static void write_refusal(const struct erase *self, const struct pass *pass, struct json_writer *w)
{
    struct diag why = {.count = 0};
    const status result = sum_of_main(self, pass).has_data ? erase_check_types(self, &why) : OK;
    if (result.code == STATUS_UNSUPPORTED)
        jw_put_cstr(w, "refusal", diag_message(&why, result.code));
    else if (self->has_other_format && pass->unclean.size > 0)
        jw_put_cstr(w, "refusal", ERASE_NOT_PARQUET);
}

static void write_result(const struct erase *self, const struct pass *pass)
{
    const struct erase_sum main = sum_of_main(self, pass);
    const struct {
        const char *key;
        uint64_t value;
    } numbers[] = {{"rows", main.rows},
                   {"table-rows", main.all_rows},
                   {"table-bytes", main.all_bytes},
                   {"files", self->files},
                   {"unread-files", self->unread_files},
                   {"stray-files", self->stray_files},
                   {"opaque-files", self->opaque_files},
                   {"listed-files", self->listed_files},
                   {"read-files", self->read_files},
                   {"outside-files", self->outside_files},
                   {"guest-files", self->guest_files},
                   {"position-files", self->position_files},
                   {"other-files", self->other_files},
                   {"shared-folders", json_bool_or(self->order, "shares-folders", false)},
                   {"partition-columns", erase_partition_columns(self)},
                   {"through", pass->through},
                   {"erased-rows", self->erased_rows},
                   {"rewritten-files", self->job.report.removed_files},
                   {"rewritten-bytes", self->job.report.removed_bytes}};
    struct json_writer w;
    json_writer_init(&w, &self->task->result);
    jw_object(&w);
    for (size_t i = 0; i < COUNTOF(numbers); i++)
        jw_put_u64(&w, numbers[i].key, numbers[i].value);
    write_refusal(self, pass, &w);
    write_branches(self, pass, &w);
    jw_put_str(&w, "ranges", buf_view(&pass->ranges));
    jw_put_str(&w, "strays", buf_view(&self->strays));
    jw_end(&w);
}

/* --- the task --- */

static status clean_branches(struct erase *self, const struct pass *pass, struct diag *diag)
{
    struct buf ranges;
    buf_init(&ranges, self->task->arena, SIZE_MAX);
    erased_ranges_join(json_text(self->order, "ranges"), buf_view(&pass->ranges), &ranges);
    TRY(buf_finish(&ranges, "the snapshots with the rows", diag));
    for (size_t i = 0; i < BUF_COUNT(pass->unclean, struct str); i++)
        TRY(erase_clean_branch(self, BUF_ITEMS(pass->unclean, struct str)[i], buf_view(&ranges),
                               diag));
    return OK;
}

static status run_passes(struct erase *self, struct diag *diag)
{
    const bool removes = json_bool_or(self->order, "removes", false);
    for (size_t i = 0; i < PASSES_MAX; i++) {
        struct pass pass;
        status result = survey_all(self, &pass, diag);
        const bool is_last = !removes || pass.unclean.size == 0;
        if (is_ok(result) && is_last)
            result = erase_search_folders(self, diag);
        if (is_ok(result) && is_last)
            write_result(self, &pass);
        if (is_ok(result))
            self->erased_rows += sum_of_main(self, &pass).rows;
        compact_view_close(&self->job);
        if (!is_ok(result) || is_last)
            return result;
        TRY(clean_branches(self, &pass, diag));
    }
    return FAIL(
        diag, ILLEGAL_ARGUMENT,
        "A writer keeps adding rows that match the filter. Stop it, and the erasure goes on");
}

status worker_erase_rows(struct worker_task *task, struct diag *diag)
{
    struct erase self = {.task = task,
                         .erasing = {takes, find_rows, {STR(ERASED_SUMMARY)}},
                         .verdicts = {allocator_heap(), sizeof(struct erase_verdict)},
                         .manifests = {allocator_heap(), sizeof(struct erase_sum)}};
    buf_init(&self.strays, task->arena, SIZE_MAX);
    TRY(TEXT_PRINTF(task->arena, self.erasing.label.value, diag, "%" PRIu64,
                    json_u64_or(task->input, "erasure", 0)));
    TRY(ask_order(&self, diag));
    TRY(compact_job_init(&self.job, task, diag));
    self.job.erasing = &self.erasing;
    self.job.is_divided = true;
    name_set_init(&self.referenced, task->memory_bytes / 2 / NAME_BYTES);
    name_set_init(&self.described, task->memory_bytes / 2 / NAME_BYTES);
    const status result = run_passes(&self, diag);
    engine_close(self.job.engine);
    name_set_deinit(&self.described);
    name_set_deinit(&self.referenced);
    hash_table_deinit(&self.manifests);
    hash_table_deinit(&self.verdicts);
    return result;
}
