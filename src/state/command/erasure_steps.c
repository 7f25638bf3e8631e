/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erasure_steps.c - the steps of an erasure's items.
 *
 * Each call does a bounded piece of work, and either makes a task or sets the time of the next
 * call. A task is removed as soon as its result is taken, with its log, because a message may
 * name a file whose folder has the erased value. Any step may be repeated.
 */
#include "state/command/erasure_steps.h"

#include "state/catalog/delta/delta.h"
#include "state/catalog/ident.h"
#include "state/catalog/removal/holdings.h"
#include "state/catalog/rows.h"
#include "state/jobs/kinds.h"

#include <inttypes.h>

enum { FIRST_PAUSE_MS = 250, PAUSE_DOUBLINGS_MAX = 16, TASK_ATTEMPTS = 3, PROBLEM_BYTES = 2000 };
static const uint64_t hour_ms = ERASURE_DAY_MS / 24;

struct stepping {
    struct catalog_context *catalog;
    struct jobs_context *jobs;
    struct erasure erasure;
    struct erasure_item item;
    struct catalog_warehouse warehouse;
    struct catalog_holding table;
    struct catalog_ident ident;
    uint64_t now_ms;
};

static bool is_due(const struct stepping *self)
{
    return self->now_ms >= self->erasure.due_ms;
}

static bool is_writable(const struct stepping *self)
{
    return self->warehouse.role == ROLE_WRITABLE;
}

static status go_to(struct stepping *self, enum erasure_step step)
{
    self->item.step = step;
    self->item.next_ms = 0;
    if (erasure_item_is_open(&self->item))
        return OK;
    self->item.ended_ms = self->now_ms;
    self->item.problem = STR("");
    return OK;
}

/* The pause doubles, up to some hours, and ends when the erasure becomes due. */
static status pause_item(struct stepping *self)
{
    const uint64_t pause_ms = (uint64_t)FIRST_PAUSE_MS
                              << u64_min(self->item.tries++, PAUSE_DOUBLINGS_MAX);
    self->item.next_ms = self->now_ms + pause_ms;
    if (!is_due(self))
        self->item.next_ms = u64_min(self->item.next_ms, self->erasure.due_ms);
    return OK;
}

static status have_problem(struct stepping *self, struct str problem)
{
    TRY(TEXT_COPY(self->catalog->arena, self->item.problem, str_cut(problem, PROBLEM_BYTES),
                  self->catalog->diag));
    return pause_item(self);
}

/* --- tasks --- */

static void write_input(const struct stepping *self, enum jobs_kind_id kind, struct buf *out)
{
    struct json_writer w;
    json_writer_init(&w, out);
    jw_object(&w);
    jw_put_str(&w, "warehouse", self->warehouse.name);
    if (!self->item.is_dropped) {
        jw_key(&w, "namespace");
        catalog_levels_write(&w, self->ident.levels, self->ident.level_count);
        jw_put_str(&w, "table", self->ident.name);
    }
    jw_put_u64(&w, "erasure", self->erasure.id);
    if (kind == JOBS_KIND_DELTA_TIDY)
        jw_put_u64(&w, "erased-versions", self->item.delta_versions);
    else
        jw_put_u64(&w, "table-id", self->item.place.table);
    jw_end(&w);
}

static status submit(struct stepping *self, enum jobs_kind_id kind)
{
    const struct str name = str_from(jobs_kind_name(kind));
    struct jobs_work work = {.kind = name,
                             .queue = str_from(jobs_kind_queue(name)),
                             .band = JOBS_INTERACTIVE,
                             .attempts_max = TASK_ATTEMPTS};
    struct buf input = rows__buf(self->catalog);
    struct jobs_task task;
    write_input(self, kind, &input);
    TRY(buf_finish(&input, "the input of a task", self->catalog->diag));
    work.input = buf_view(&input);
    TRY(jobs_submit(self->jobs, &work, 0, &task));
    self->item.task = task.id;
    self->item.next_ms = 0;
    return OK;
}

static status find_task(struct jobs_context *jobs, uint64_t id, struct jobs_task *out)
{
    const status found = jobs_get_task(jobs, id, out);
    if (found.code != STATUS_NOT_FOUND)
        return found;
    diag_reset(jobs->diag);
    *out = (struct jobs_task){.state = JOBS_CANCELLED};
    return OK;
}

static status drop_task(struct jobs_context *jobs, struct erasure_item *item)
{
    struct jobs_task task = {.id = 0};
    if (item->task != 0)
        TRY(find_task(jobs, item->task, &task));
    item->task = 0;
    if (task.id == 0)
        return OK;
    TRY(jobs_cancel(jobs, task.id));
    return jobs_forget(jobs, task.id);
}

status erasure_is_ready(struct jobs_context *jobs, const struct erasure_due *due, bool *out)
{
    struct jobs_task task = {.state = JOBS_DONE};
    if (due->task != 0)
        TRY(find_task(jobs, due->task, &task));
    *out = task.state >= JOBS_DONE;
    return OK;
}

status erasure_of_task(struct catalog_context *context, const struct jobs_task *task,
                       struct erasure *out_erasure, struct erasure_item *out_item)
{
    struct catalog_warehouse warehouse;
    const struct json *input = NULL;
    TRY(json_parse_document(context->arena,
                            task->work.input.size > 0 ? task->work.input : STR("{}"), context->diag,
                            &input));
    TRY(catalog_warehouse_get(context->view, context->arena, json_text(input, "warehouse"),
                              context->options, context->diag, &warehouse));
    const struct erasure_place place = {warehouse.id, json_u64_or(input, "table-id", 0)};
    TRY(erasure_get(context, json_u64_or(input, "erasure", 0), out_erasure));
    TRY(erasure_item_get(context, out_erasure->id, place, out_item));
    if (out_item->erasure != 0 && out_item->task == task->id &&
        out_erasure->state <= ERASURE_RUNNING)
        return OK;
    return FAIL(context->diag, NOT_FOUND,
                "No erasure waits for this task. Use `tarn erase` to erase rows");
}

/* --- the mark --- */

static status write_mark(struct stepping *self, struct str ranges)
{
    const struct erased_entry entry = {self->erasure.id, self->erasure.due_ms, ranges};
    self->item.ranges = ranges;
    self->item.marked_due_ms = self->erasure.due_ms;
    /* The mark of a standby is that of its source. */
    return is_writable(self) && self->table.standing == CATALOG_NAMED
               ? erasure_mark_put(self->catalog, &self->warehouse, &self->ident, &entry)
               : OK;
}

static status add_to_mark(struct stepping *self, struct str more)
{
    struct buf all = rows__buf(self->catalog);
    struct str ranges;
    TRY(erasure_ranges_of(self->catalog, &self->item, &ranges));
    erased_ranges_join(ranges, more, &all);
    TRY(buf_finish(&all, "the mark of a table", self->catalog->diag));
    return write_mark(self, buf_view(&all));
}

static status note_delta_log(struct stepping *self)
{
    struct catalog_delta_log log;
    TRY(catalog_delta_get(self->catalog, self->warehouse.id, self->table.id, &log));
    self->item.delta_versions = self->table.has_delta_log ? (uint64_t)(log.state.version + 1) : 0;
    return OK;
}

/* --- what a task has found --- */

static bool has_strays(const struct json *found)
{
    return json_u64_or(found, "stray-files", 0) + json_u64_or(found, "opaque-files", 0) > 0;
}

static status after_erase(struct stepping *self, const struct json *found)
{
    struct erasure_item *item = &self->item;
    struct str ranges = json_text(found, "ranges");
    bool has_returned = false;
    item->erased_rows += json_u64_or(found, "erased-rows", 0);
    item->rewritten_files += json_u64_or(found, "rewritten-files", 0);
    item->rewritten_bytes += json_u64_or(found, "rewritten-bytes", 0);
    item->outside_files = u64_max(item->outside_files, json_u64_or(found, "outside-files", 0));
    item->since_ms = self->now_ms;
    item->free_ms = 0;
    TRY(note_delta_log(self));
    if (ranges.size == 0 && (has_strays(found) || item->delta_versions > 0))
        ranges = STR(ERASED_NO_SNAPSHOT);
    TRY(add_to_mark(self, ranges));
    TRY(erasure_has_returned(self->catalog, item, json_u64_or(found, "through", 0), &has_returned));
    if (has_returned)
        return pause_item(self);
    item->tries = 0;
    return go_to(self, item->ranges.size == 0 ? ERASURE_DONE : ERASURE_WAIT);
}

static status after_wait(struct stepping *self, const struct json *found)
{
    struct erasure_item *item = &self->item;
    if (json_u64_or(found, "branches", 0) > 0 && !item->is_blind && is_writable(self))
        return go_to(self, ERASURE_ERASE);
    if (json_u64_or(found, "removed-snapshots", 0) > 0)
        return OK;
    const bool is_free = json_u64_or(found, "snapshots", 0) == 0;
    if (is_free && item->free_ms == 0)
        item->free_ms = self->now_ms;
    /* Until the erasure is due, the files get their usual delay, and a Delta log its history. */
    const bool has_rested =
        item->delta_versions == 0 && self->now_ms >= item->free_ms + ERASURE_DAY_MS;
    if (is_free && (is_due(self) || has_rested)) {
        item->purged_through = 0;
        return go_to(self, ERASURE_PURGE);
    }
    if (is_due(self))
        return pause_item(self);
    item->next_ms = u64_min(self->now_ms + ERASURE_DAY_MS, self->erasure.due_ms);
    return OK;
}

/* New rows may be new data about the same person, so only the user can decide to erase them. */
static status after_check(struct stepping *self, const struct json *found)
{
    const struct json *branch = json_at(json_get(found, "branches"), 0);
    const struct str ranges = json_text(found, "ranges");
    struct str problem;
    if (branch != NULL) {
        TRY(TEXT_PRINTF(self->catalog->arena, problem, self->catalog->diag,
                        "Rows that match the filter were written to the branch %.*s after the "
                        "erasure. Stop their writer and run the same `tarn erase` again, or keep "
                        "them with `tarn erase cancel %" PRIu64 "`",
                        STR_ARG(json_text(branch, "name")), self->erasure.id));
        return have_problem(self, problem);
    }
    if (ranges.size == 0 && !has_strays(found))
        return go_to(self, ERASURE_DONE);
    if (ranges.size > 0) {
        TRY(add_to_mark(self, ranges));
        TRY(note_delta_log(self));
    }
    TRY(go_to(self, ERASURE_WAIT));
    if (self->item.tries < 2 || ranges.size > 0)
        return pause_item(self);
    return have_problem(self,
                        STR("Files that no snapshot of the table references may have the rows, and "
                            "could not be deleted. `tarn table borrowers` names other tables that "
                            "need them, `tarn files ls` the paths that were restored, and `tarn "
                            "undrop list` a dropped table that had the same folder"));
}

static status after_dropped(struct stepping *self, const struct json *found)
{
    const uint64_t files = json_u64_or(found, "remaining-files", 0);
    struct str problem;
    if (self->item.step == ERASURE_SWEEP)
        return go_to(self, ERASURE_PURGE);
    if (files == 0)
        return go_to(self, ERASURE_DONE);
    TRY(TEXT_PRINTF(
        self->catalog->arena, problem, self->catalog->diag,
        "The table is gone, but %" PRIu64
        " files remain in %.*s. `tarn files why` says whether another table needs one. Erase the "
        "rows there, or run `tarn undrop purge` if the table was dropped without a purge",
        files, STR_ARG(self->item.location)));
    return have_problem(self, problem);
}

static status take_result(struct stepping *self, const struct jobs_task *task)
{
    struct erasure_item *item = &self->item;
    const struct json *found = NULL;
    if (task->state != JOBS_DONE)
        return have_problem(self,
                            task->error.size > 0 ? task->error : STR("Its task was cancelled"));
    TRY(rows__parse(self->catalog, task->result.size > 0 ? task->result : STR("{}"), &found));
    item->problem = STR("");
    if (item->is_dropped)
        return after_dropped(self, found);
    if (item->step <= ERASURE_ERASE || item->step == ERASURE_CHECK)
        item->found = task->result;
    switch (item->step) {
    case ERASURE_SURVEY:
        item->ranges = json_text(found, "ranges");
        return go_to(self, ERASURE_PLANNED);
    case ERASURE_ERASE: return after_erase(self, found);
    case ERASURE_WAIT: return after_wait(self, found);
    case ERASURE_CUT: return go_to(self, ERASURE_SWEEP);
    case ERASURE_SWEEP: return go_to(self, item->is_blind ? ERASURE_DONE : ERASURE_CHECK);
    default: return after_check(self, found);
    }
}

/* --- the next piece of work --- */

/* It must be over before a sweep, which would delete the manifests that the purge still needs. */
static status purge_expired(struct stepping *self, bool *out_is_over)
{
    TRY(erasure_purge_expired(self->catalog, &self->item, out_is_over));
    if (*out_is_over)
        return OK;
    self->item.free_ms = self->item.free_ms == 0 ? self->now_ms : self->item.free_ms;
    /* Waiting is no failure, so the pause follows the age of the erasure's work. */
    self->item.next_ms =
        self->now_ms +
        u64_min(FIRST_PAUSE_MS + (self->now_ms - self->item.free_ms) / 8, hour_ms / 60);
    return OK;
}

static status step_named(struct stepping *self)
{
    struct erasure_item *item = &self->item;
    bool is_over = false;
    if (!item->is_blind && item->marked_due_ms > self->erasure.due_ms)
        TRY(add_to_mark(self, STR("")));
    if (item->is_blind && item->delta_versions == 0)
        TRY(note_delta_log(self));
    switch (item->step) {
    case ERASURE_ERASE:
        if (item->is_blind || !is_writable(self))
            return go_to(self, ERASURE_WAIT);
        return submit(self, JOBS_KIND_ERASE);
    case ERASURE_PURGE:
        TRY(purge_expired(self, &is_over));
        return is_over ? go_to(self, item->delta_versions > 0 ? ERASURE_CUT : ERASURE_SWEEP) : OK;
    case ERASURE_CUT: return submit(self, JOBS_KIND_DELTA_TIDY);
    case ERASURE_WAIT:
    case ERASURE_SWEEP: return submit(self, JOBS_KIND_CLEAR);
    default: return submit(self, JOBS_KIND_ERASE);
    }
}

static status step_dropped(struct stepping *self)
{
    struct erasure_item *item = &self->item;
    struct catalog_dropped dropped;
    bool is_over = false;
    TRY(catalog_dropped_get(self->catalog, self->warehouse.id, self->table.id, &dropped));
    if (!dropped.purge && !item->may_purge)
        return have_problem(self, STR("The table was dropped without a purge after the erasure "
                                      "began. Run `tarn undrop purge` for it, or restore it"));
    if (!dropped.purge) {
        item->was_kept = true;
        TRY(erasure_set_purge(self->catalog, &self->warehouse, item, true));
    }
    item->problem = STR("");
    if (item->step != ERASURE_PURGE) {
        item->step = ERASURE_SWEEP;
        TRY(purge_expired(self, &is_over));
        return is_over ? submit(self, JOBS_KIND_CLEAR) : OK;
    }
    if (!is_due(self)) {
        item->next_ms = u64_min(self->now_ms + ERASURE_DAY_MS, self->erasure.due_ms);
        return OK;
    }
    TRY(erasure_check_deletion(self->catalog, &self->warehouse, self->table.id));
    item->tries = 0;
    return erasure_end_dropped(self->catalog, &dropped);
}

static status step_running(struct stepping *self)
{
    if (self->item.is_dropped && !self->item.is_blind)
        TRY(erasure_tell_standbys(self->catalog, &self->erasure, &self->item));
    switch (self->table.standing) {
    case CATALOG_NAMED: return step_named(self);
    case CATALOG_DROPPED: return step_dropped(self);
    case CATALOG_LEAVING: return pause_item(self);
    case CATALOG_GONE: break;
    }
    self->item.step = ERASURE_CHECK;
    return submit(self, JOBS_KIND_CLEAR);
}

static status step_plan(struct stepping *self)
{
    if (self->item.step == ERASURE_SURVEY && !self->item.is_dropped && self->item.problem.size == 0)
        return submit(self, JOBS_KIND_ERASE);
    self->item.step = ERASURE_PLANNED;
    self->item.next_ms = self->erasure.id + ERASURE_DAY_MS;
    return OK;
}

static status give_up(struct stepping *self)
{
    if (self->item.marked_due_ms != 0)
        TRY(write_mark(self, STR("")));
    if (self->item.was_kept && self->table.standing == CATALOG_DROPPED)
        TRY(erasure_set_purge(self->catalog, &self->warehouse, &self->item, false));
    if (self->item.is_dropped && !self->item.is_blind)
        TRY(erasure_tell_standbys(self->catalog, &self->erasure, &self->item));
    return go_to(self, ERASURE_GIVEN_UP);
}

/* A table that is dropped or restored begins again. *out_is_same: its task's result still
 * counts. */
static status find_table(struct stepping *self, bool *out_is_same)
{
    struct erasure_item *item = &self->item;
    uint64_t namespace_id = 0;
    bool found = false;
    TRY(catalog_warehouse_by_id(self->catalog, item->place.warehouse, &self->warehouse));
    TRY(catalog_holding_get(self->catalog, item->place.warehouse, item->place.table, &self->table));
    TRY(erasure_item_name(self->catalog, item, &self->ident));
    const bool is_dropped = self->table.standing != CATALOG_NAMED;
    *out_is_same = is_dropped == item->is_dropped;
    if (!*out_is_same) {
        item->is_dropped = is_dropped;
        item->step = self->erasure.state == ERASURE_PLAN ? ERASURE_SURVEY : ERASURE_ERASE;
        item->may_purge = is_dropped && !is_writable(self);
        item->was_kept = item->is_unmarked = false;
        item->tries = item->purged_through = 0;
    }
    if (is_dropped)
        return OK;
    TRY(catalog_table_name(self->catalog, &self->warehouse, self->table.id, &self->ident,
                           &namespace_id, &found));
    return erasure_item_describe(self->catalog, &self->ident, item);
}

static status take_step(struct stepping *self, const struct jobs_task *ended)
{
    bool is_same = false;
    const status found = find_table(self, &is_same);
    if (found.code == STATUS_NO_SUCH_WAREHOUSE) {
        diag_reset(self->catalog->diag);
        return go_to(self, ERASURE_GIVEN_UP);
    }
    TRY(found);
    if (self->erasure.state == ERASURE_CANCELLED)
        return give_up(self);
    if (ended != NULL && is_same)
        TRY(take_result(self, ended));
    if (self->erasure.state == ERASURE_PLAN)
        return step_plan(self);
    return self->item.next_ms == 0 && erasure_item_is_open(&self->item) ? step_running(self) : OK;
}

/* --- the end --- */

static status sum_up(struct stepping *self, struct str *out)
{
    struct buf items = rows__buf(self->catalog);
    uint64_t rows = 0;
    uint64_t read = 0;
    uint64_t listed = 0;
    size_t scanned = 0;
    bool has_exceptions = self->erasure.notes.size > strlen("[]");
    TRY(erasure_items(self->catalog, self->erasure.id, &items));
    for (size_t i = 0; i < BUF_COUNT(items, struct erasure_item); i++) {
        const struct erasure_item *item = &BUF_ITEMS(items, struct erasure_item)[i];
        const struct json *found = NULL;
        if (item->found.size > 0 && !item->is_dropped)
            TRY(rows__parse(self->catalog, item->found, &found));
        rows += item->erased_rows;
        scanned += found != NULL;
        for (size_t k = 0; k < ERASURE_LIMIT_COUNT; k++)
            has_exceptions |= erasure_limit_applies(item, found, k);
        read += json_u64_or(found, "read-files", 0);
        listed += json_u64_or(found, "listed-files", 0);
    }
    return TEXT_PRINTF(self->catalog->arena, *out, self->catalog->diag,
                       "erasure %" PRIu64 " of %zu tables is complete: %" PRIu64 " rows were "
                       "removed; the last scans of %zu tables listed %" PRIu64
                       " files, read %" PRIu64 " that could match, and found no row%s",
                       self->erasure.id, BUF_COUNT(items, struct erasure_item), rows, scanned,
                       listed, read,
                       has_exceptions ? "; its report names places that were out of reach" : "");
}

static status end_erasure(struct stepping *self, struct access_context *access)
{
    static const struct access_caller leader = {.proof = PROOF_WORKER};
    bool is_on = false;
    bool is_initialized = false;
    self->erasure.ended_ms = self->now_ms;
    self->erasure.filter = STR("");
    if (self->erasure.state == ERASURE_CANCELLED)
        return OK;
    self->erasure.state = ERASURE_COMPLETE;
    TRY(access_switch_read(self->catalog->view, self->catalog->diag, &is_on, &is_initialized));
    *access = (struct access_context){.catalog = *self->catalog,
                                      .caller = &leader,
                                      .rule = access_rule(RULE_ERASURE_COMPLETE),
                                      .is_enforced = is_on,
                                      .owner = self->erasure.by,
                                      .objects = rows__buf(self->catalog)};
    if (self->warehouse.id != 0) {
        const struct access_object warehouse = access_warehouse_of(&self->warehouse);
        access_note(access, &warehouse);
    }
    return sum_up(self, &access->detail);
}

status erasure_advance(struct command_context *context, const struct erasure_due *due)
{
    struct catalog_context *catalog = &context->catalog;
    struct stepping self = {catalog, &context->jobs, .now_ms = (uint64_t)catalog_now_ms(catalog)};
    struct jobs_task task = {.state = JOBS_DONE};
    TRY(erasure_get(catalog, due->erasure, &self.erasure));
    TRY(erasure_item_get(catalog, due->erasure, due->place, &self.item));
    const bool had_task = self.item.task != 0;
    if (had_task)
        TRY(find_task(self.jobs, self.item.task, &task));
    if (self.item.erasure == 0 || !erasure_item_is_open(&self.item) || task.state < JOBS_DONE)
        return OK;
    if (self.erasure.state == ERASURE_PLAN && self.now_ms >= self.erasure.id + ERASURE_DAY_MS)
        return erasure_cancel(catalog, self.jobs, &self.erasure);
    catalog->is_for_standby = true;
    TRY(drop_task(self.jobs, &self.item));
    self.item.next_ms = 0;
    const struct erasure_item before = self.item;
    const size_t mark = kv_batch_mark(catalog->batch);
    const status stepped = take_step(&self, had_task ? &task : NULL);
    if (!is_ok(stepped)) {
        kv_batch_rewind(catalog->batch, mark);
        self.item = before;
        TRY(have_problem(&self, str_from(diag_message(catalog->diag, stepped.code))));
        diag_reset(catalog->diag);
    }
    TRY(erasure_item_put(catalog, &self.erasure, &self.item));
    if (self.erasure.open_items == 0)
        TRY(end_erasure(&self, &context->access));
    return erasure_put(catalog, &self.erasure);
}

/* --- what users ask for --- */

status erasure_plan(struct catalog_context *context, struct erasure *erasure,
                    const struct erasure_item *items, size_t count)
{
    struct erasure other = {.id = (uint64_t)catalog_now_ms(context) - 1};
    ASSERT(count > 0 && erasure->state == ERASURE_PLAN);
    while (other.id != 0) {
        erasure->id = other.id + 1;
        TRY(erasure_get(context, erasure->id, &other));
    }
    for (size_t i = 0; i < count; i++) {
        struct erasure_item item = items[i];
        item.erasure = erasure->id;
        TRY(erasure_item_put(context, erasure, &item));
    }
    return erasure_put(context, erasure);
}

/* With `jobs`, it also cancels their tasks. */
static status wake_all(struct catalog_context *context, struct jobs_context *jobs,
                       struct erasure *erasure)
{
    struct buf items = rows__buf(context);
    TRY(erasure_items(context, erasure->id, &items));
    for (size_t i = 0; i < BUF_COUNT(items, struct erasure_item); i++) {
        struct erasure_item *item = &BUF_ITEMS(items, struct erasure_item)[i];
        if (!erasure_item_is_open(item))
            continue;
        if (jobs != NULL)
            TRY(drop_task(jobs, item));
        if (item->step == ERASURE_SURVEY && erasure->state == ERASURE_RUNNING)
            return FAIL(context->diag, COMMIT_FAILED, "The plan is not finished yet");
        if (item->step == ERASURE_PLANNED && erasure->state == ERASURE_RUNNING)
            item->step = ERASURE_ERASE;
        item->next_ms = item->tries = 0;
        item->problem = STR("");
        TRY(erasure_item_put(context, erasure, item));
    }
    return erasure_put(context, erasure);
}

status erasure_start(struct catalog_context *context, struct erasure *erasure, uint64_t within_ms)
{
    const uint64_t now_ms = (uint64_t)catalog_now_ms(context);
    /* Deleting and scanning take time, so they begin before the deadline. */
    const uint64_t due_ms = now_ms + within_ms - u64_min(within_ms / 2, ERASURE_DAY_MS);
    const uint64_t deadline_ms = now_ms + (within_ms > 0 ? within_ms : ERASURE_DAY_MS);
    const bool is_plan = erasure->state == ERASURE_PLAN;
    ASSERT(erasure->state <= ERASURE_RUNNING && within_ms <= ERASURE_WITHIN_MS_MAX);
    erasure->state = ERASURE_RUNNING;
    erasure->started_ms = is_plan ? now_ms : erasure->started_ms;
    erasure->due_ms = is_plan ? due_ms : u64_min(erasure->due_ms, due_ms);
    erasure->deadline_ms = is_plan ? deadline_ms : u64_min(erasure->deadline_ms, deadline_ms);
    return wake_all(context, NULL, erasure);
}

status erasure_cancel(struct catalog_context *context, struct jobs_context *jobs,
                      struct erasure *erasure)
{
    const bool is_plan = erasure->state == ERASURE_PLAN;
    ASSERT(erasure->state <= ERASURE_RUNNING);
    erasure->state = ERASURE_CANCELLED;
    erasure->filter = STR("");
    TRY(wake_all(context, jobs, erasure));
    return is_plan ? erasure_forget(context, erasure->id) : OK;
}
