/* SPDX-License-Identifier: Apache-2.0 */
/*
 * copy.c - commits the copy of a table, or switches a table that moves.
 *
 * M1  A move is one log entry. It finds the source at the version that was copied, drops it, and
 *     commits the copy. So each commit to the source is either in the copy or was refused.
 * M2  The drop is an ordinary purge. The old files leave through the gate for deletes after the
 *     warehouse's undrop time, and points keep them.
 * M3  The names come from the task's input, which its owner has chosen. The worker only brings the
 *     metadata.
 */
#include "state/command/copy.h"

#include "base/property.h"
#include "state/access/copying.h"
#include "state/access/owner.h"
#include "state/access/restrictions.h"
#include "state/access/work.h"
#include "state/catalog/copy/copy.h"
#include "state/catalog/erasure/erasure.h"
#include "state/catalog/history/history.h"
#include "state/catalog/ident.h"
#include "state/catalog/removal/owner.h"
#include "state/catalog/standby/standby_objects.h"
#include "state/catalog/table/added_names.h"
#include "state/command/owned.h"
#include "state/jobs/kinds.h"
#include "state/usage/readers.h"

/* Waiting commits give up after ten seconds. */
enum { HOLD_MS = 8000 };

struct side {
    struct catalog_warehouse warehouse;
    struct catalog_ident ident;
};

struct copying {
    struct command *command;
    struct command_context *context;
    struct catalog_context *catalog;
    struct jobs_task task;
    const struct json *input;
    bool is_move, keeps_name;
    bool may_grant; /* the task's owner has `grant` on the source */
    struct side from, to;
    struct str location; /* that the input gives the target; may be empty */
    struct catalog_copy_source source;
};

static bool is_same_name(const struct side *a, const struct side *b)
{
    return a->warehouse.id == b->warehouse.id && a->ident.level_count == b->ident.level_count &&
           command_is_below(&a->ident, &b->ident) && str_eq(a->ident.name, b->ident.name);
}

static status read_task(struct copying *self, const struct copy_request *request)
{
    struct catalog_context *catalog = self->catalog;
    bool admits = false;
    TRY(jobs_get_own_task(&self->context->jobs, request->task, &self->task));
    TRY(access_admits_task(&self->context->access, &self->task, PRIVILEGE_MAINTAIN, &admits));
    const struct jobs_kind *kind = jobs_kind_find(self->task.work.kind);
    if (!admits || kind == NULL || (kind->id != JOBS_KIND_COPY_TABLE && kind->id != JOBS_KIND_MOVE))
        return FAIL(catalog->diag, COMMIT_FAILED,
                    "this route is for tasks that copy or move a table");
    TRY(jobs_check(&self->context->jobs, request->task, request->fence));
    TRY(json_parse_document(catalog->arena, self->task.work.input, catalog->diag, &self->input));
    self->is_move = kind->id == JOBS_KIND_MOVE;
    bool only_looks =
        json_get(self->input, "part") != NULL || property_flag(self->input, "dry-run", false);
    if (request->step != COPY_CHECK &&
        (only_looks || (!self->is_move && request->step != COPY_COMMIT)))
        return FAIL(catalog->diag, INVALID, "this task cannot take that step");
    return command_check_owner(catalog, &self->context->jobs, &self->task);
}

/* M3 */
static status read_names(struct copying *self)
{
    struct catalog_context *catalog = self->catalog;
    struct access_copy_target target;
    TRY(catalog_warehouse_get(catalog->view, catalog->arena, json_text(self->input, "warehouse"),
                              catalog->options, catalog->diag, &self->from.warehouse));
    TRY(catalog_ident_read(self->input, "table", "the task", catalog->arena, catalog->diag,
                           &self->from.ident));
    TRY(access_copy_target_read(self->input, catalog->arena, catalog->diag, &target));
    TRY(catalog_warehouse_get(catalog->view, catalog->arena, target.warehouse, catalog->options,
                              catalog->diag, &self->to.warehouse));
    self->to.ident = target.ident;
    self->location = target.location;
    const struct access_object warehouse = access_warehouse_of(&self->to.warehouse);
    TRY(access_need(&self->context->access, &warehouse, PRIVILEGE_MAINTAIN));
    self->keeps_name = is_same_name(&self->from, &self->to);
    if (self->keeps_name && !(self->is_move && target.location.size > 0))
        return FAIL(catalog->diag, ILLEGAL_ARGUMENT,
                    "The target is the table itself. Choose another warehouse or another name%s",
                    self->is_move ? ", or a new location" : "");
    return catalog_copy_find_source(catalog, &self->from.warehouse, &self->from.ident,
                                    &self->source);
}

/* The owner's privileges were checked for today's table, so the worker must read no other one. */
static status check_moment(struct copying *self)
{
    struct catalog_context past = *self->catalog;
    struct str at = json_text(self->input, "at");
    struct history_moment moment;
    struct catalog_copy_source then;
    if (at.size == 0)
        return OK;
    if (self->is_move)
        return FAIL(past.diag, ILLEGAL_ARGUMENT, "Only today's table can move");
    TRY(history_moment_find(&past, &self->from.warehouse, at, 0, &moment));
    if (moment.point != NULL && !str_eq(at, moment.pinned))
        return FAIL(past.diag, ILLEGAL_ARGUMENT,
                    "The name of a point may later mean another moment. Set \"at\" to %.*s",
                    STR_ARG(moment.pinned));
    TRY(history_reader_open(self->catalog, self->from.warehouse.id, &moment, &past.view));
    past.batch = NULL;
    TRY(catalog_copy_find_source(&past, &self->from.warehouse, &self->from.ident, &then));
    if (then.id == self->source.id)
        return OK;
    return FAIL(past.diag, ILLEGAL_ARGUMENT,
                "Another table had this name at that moment, or the table has moved since. Bring "
                "the earlier one back under a new name with `tarn undrop restore`");
}

/* --- the source of a move --- */

/* A pipeline would create the table again, and its rows would lie in two tables. */
static status refuse_pipelines(struct copying *self)
{
    struct pipelines_writer writer = {{self->catalog, &self->context->jobs, self->from.warehouse}};
    struct str *names = NULL;
    size_t count = 0;
    TRY(pipelines_list(&writer.context, &names, &count));
    for (size_t i = 0; i < count; i++) {
        TRY(pipelines_get(&writer.context, names[i], &writer.pipeline));
        if (pipelines_writer_has_table(&writer, self->from.warehouse.name, &self->from.ident))
            return FAIL(self->catalog->diag, ILLEGAL_ARGUMENT,
                        "The table cannot move, because the pipeline %.*s may write to it. Delete "
                        "the pipeline first, and create it again at its offsets afterwards",
                        STR_ARG(names[i]));
    }
    return OK;
}

/* M2 */
static status drop_source(struct copying *self)
{
    struct catalog_context catalog = *self->catalog;
    struct catalog_response response = {.http = 0};
    const struct catalog_request drop = {CATALOG_TABLE_DROP,    self->from.warehouse.name,
                                         self->from.ident,      .purge = true,
                                         .client = STR("tarn"), .guard = catalog.guard};
    if (self->source.is_followed)
        return FAIL(catalog.diag, ILLEGAL_ARGUMENT,
                    "The table cannot move, because its writers use its folder directly and tarn "
                    "cannot stop them. Run `tarn table adopt` first");
    TRY(owner_check_deletion(&catalog, &self->from.warehouse, self->source.id, "A move"));
    TRY(refuse_pipelines(self));
    return catalog_mutate(&catalog, &drop, &response);
}

static status check_location(struct copying *self)
{
    struct catalog_context quiet = *self->catalog;
    struct catalog_copy_source copy;
    quiet.diag = NULL;
    if (self->location.size == 0 ||
        !is_ok(catalog_copy_find_source(&quiet, &self->to.warehouse, &self->to.ident, &copy)) ||
        (catalog_is_within(&quiet, self->location, copy.location) &&
         catalog_is_within(&quiet, copy.location, self->location)))
        return OK;
    return FAIL(self->catalog->diag, ILLEGAL_ARGUMENT,
                "An earlier copy of the table has the location %.*s. Leave the location out to "
                "continue from that copy, or drop it",
                STR_ARG(str_cut(copy.location, 300)));
}

static status check(struct copying *self)
{
    struct kv_batch *batch = self->catalog->batch;
    size_t mark = kv_batch_mark(batch);
    TRY(standby_need_writable(&self->to.warehouse, self->catalog->diag));
    if (self->is_move) {
        TRY(standby_need_writable(&self->from.warehouse, self->catalog->diag));
        TRY(drop_source(self));
    }
    status result = catalog_copy_check_name(self->catalog, &self->to.warehouse, &self->to.ident,
                                            self->source.uuid);
    if (is_ok(result))
        result = check_location(self);
    kv_batch_rewind(batch, mark);
    /* The command line creates the namespace, but not for a dry run. */
    if (result.code != STATUS_NO_SUCH_NAMESPACE || !property_flag(self->input, "dry-run", false))
        return result;
    diag_reset(self->catalog->diag);
    return OK;
}

/* --- the commit --- */

static status find_object(struct copying *self, const struct side *side, struct access_object *out)
{
    const struct access_object warehouse = access_warehouse_of(&side->warehouse);
    return access_find(&self->context->access, &warehouse, ACCESS_TABLE, &side->ident, out);
}

static status need_grant(struct access_context *access, const void *source)
{
    return access_need(access, source, PRIVILEGE_GRANT);
}

static status find_may_grant(struct copying *self, const struct access_object *source)
{
    status held = access_as_owner(self->catalog, &self->task.work.owner, need_grant, source);
    self->may_grant = is_ok(held);
    if (held.code != STATUS_DENIED)
        return held;
    diag_reset(self->catalog->diag);
    return OK;
}

/* A moved table keeps its grants. A table with a new name belongs to the task's owner only if that
 * user could have opened the source to others too. */
static status give_grants(struct copying *self, const struct access_object *source,
                          const struct restrictions *restrictions, bool is_new)
{
    struct access_context *access = &self->context->access;
    struct access_context owner = *access;
    struct access_object target;
    TRY(find_object(self, &self->to, &target));
    access_note(access, source);
    access_note(access, &target);
    access->owner = owner.user = self->task.work.owner.user;
    access->effect = access_effect_of_work(&self->task.work);
    if (self->is_move)
        TRY(access_moved(access, source, &target));
    TRY(restrictions_give(access, restrictions, &target, self->keeps_name));
    if (self->is_move)
        TRY(restrictions_moved(access, source, &target));
    if (!is_new || self->keeps_name || owner.user.size == 0)
        return OK;
    return self->may_grant ? access_created(&owner, &target) : access_made_from(&owner, &target);
}

static status carry_names(struct copying *self)
{
    struct catalog_copy_source target;
    TRY(catalog_copy_find_source(self->catalog, &self->to.warehouse, &self->to.ident, &target));
    return added_names_carry(self->catalog,
                             (struct added_names_table){self->from.warehouse.id, self->source.id},
                             (struct added_names_table){self->to.warehouse.id, target.id});
}

/* Readers by path, and a take-over, learn of the commit only from these files. */
static status await_files(struct copying *self, const struct catalog_response *source,
                          const struct catalog_response *target)
{
    struct catalog_version *all = NULL;
    size_t count = source->await_count + target->await_count;
    TRY(ALLOCATE(self->catalog->arena, all, count + 1, self->catalog->diag));
    for (size_t i = 0; i < count; i++)
        all[i] =
            i < source->await_count ? source->await[i] : target->await[i - source->await_count];
    self->command->await = all;
    self->command->await_count = count;
    return OK;
}

static status commit(struct copying *self, const struct copy_request *request)
{
    struct catalog_context *catalog = self->catalog;
    struct catalog_copy copy = {request->commit, .ends_mark = self->is_move,
                                .takes_name = self->is_move, .arrived_ms = self->source.arrived_ms,
                                .arrived_count = self->source.arrived_count};
    struct catalog_response response, left = {.http = 0};
    struct restrictions restrictions;
    struct access_object source;
    if (!str_eq(json_text(request->commit, "of"), self->source.uuid))
        return FAIL(catalog->diag, COMMIT_FAILED, "The source was replaced while it was copied");
    if (self->is_move && !str_eq(json_text(request->commit, "at"), self->source.metadata_location))
        return FAIL(catalog->diag, COMMIT_FAILED, "The source has changed while it was copied");
    TRY(find_object(self, &self->from, &source));
    TRY(restrictions_of(&self->context->access, &source, true, &restrictions));
    TRY(find_may_grant(self, &source));
    if (self->is_move) {
        /* An undrop must not bring the hold back. */
        TRY(catalog_copy_hold(catalog, self->from.warehouse.id, self->source.id, 0));
        TRY(catalog_copy_origin(catalog, self->from.warehouse.id, self->source.id, &copy.origin));
        TRY(catalog_copy_leave(catalog, &self->from.warehouse, &self->from.ident, request->commit,
                               &left));
        TRY(drop_source(self));
    }
    TRY(catalog_copy_commit(catalog, &self->to.warehouse, &self->to.ident, &copy, &response));
    TRY(erasure_follow_copy(
        catalog, (struct erasure_place){self->from.warehouse.id, self->source.id},
        (struct erasure_place){response.warehouse, response.object_id}, &self->to.ident));
    if (self->is_move) {
        TRY(carry_names(self));
        TRY(readers_move(catalog, &(struct reader){self->from.warehouse.id, self->source.id},
                         &(struct reader){response.warehouse, response.object_id}));
    }
    TRY(give_grants(self, &source, &restrictions, json_text(request->commit, "base").size == 0));
    self->command->commits = response.commits;
    self->command->commit_count = response.commit_count;
    TRY(await_files(self, &left, &response));
    return jobs_complete(&self->context->jobs, request->task, request->fence, request->result);
}

status command_copy(struct command *command, struct command_context *context,
                    const struct copy_request *request)
{
    struct copying self = {command, context, &context->catalog};
    TRY(read_task(&self, request));
    TRY(read_names(&self));
    TRY(check_moment(&self));
    self.catalog->guard =
        (struct catalog_guard){context->access.is_initialized, self.task.work.owner.user};
    self.catalog->task = self.task.id;
    self.catalog->task_owner = self.task.work.owner.user;
    if (request->step == COPY_CHECK)
        return check(&self);
    if (request->step == COPY_COMMIT)
        return commit(&self, request);
    return catalog_copy_hold(self.catalog, self.from.warehouse.id, self.source.id,
                             request->step == COPY_HOLD ? HOLD_MS : 0);
}
