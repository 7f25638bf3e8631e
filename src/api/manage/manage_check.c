/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_check.c - the privileges for the routes of the management API.
 *
 * A task of one of tarn's own kinds runs with the privileges of a worker. So the client that asks
 * for it needs `maintain` on its table. A job outlives the grants of its author, and a task without
 * a table reaches every table: both need `maintain` on the server.
 */
#include "api/manage/manage_internal.h"
#include "catalog/ident.h"
#include "services/maintenance.h"

#include <inttypes.h>

static status find_warehouse(struct manage_call *call, struct access_object *out)
{
    struct catalog_context *context = &call->access->catalog;
    struct catalog_warehouse *warehouse = ARENA_NEW(context->arena, struct catalog_warehouse);
    if (warehouse == NULL)
        return FAIL(&call->diag, NOMEM, "could not check a request: no memory");
    TRY(manage__warehouse(call, context->view, context->arena, warehouse));
    *out = access_warehouse_of(warehouse);
    return OK;
}

/* A path may have the id of a hidden warehouse. The error must not tell its name. */
static status as_in_path(struct manage_call *call, status result)
{
    if (result.code != STATUS_NO_SUCH_WAREHOUSE)
        return result;
    diag_reset(&call->diag);
    return FAIL(&call->diag, NO_SUCH_WAREHOUSE, "Warehouse does not exist: %.*s",
                STR_ARG(call->warehouse));
}

status manage__need(struct manage_call *call, enum access_kind kind,
                    const struct catalog_ident *ident, uint32_t set)
{
    struct access_object warehouse;
    struct access_object object;
    if (!call->access->is_enforced)
        return OK;
    TRY(find_warehouse(call, &warehouse));
    TRY(access_find(call->access, &warehouse, kind, ident, &object));
    access_note(call->access, &object);
    return as_in_path(call, access_need(call->access, &object, set));
}

/* --- tasks and jobs --- */

/* *out_found is false if the work is not of tarn's own kinds, or names no table. */
static status table_of(struct manage_call *call, const struct jobs_work *work,
                       struct access_object *out, bool *out_found)
{
    struct arena *arena = call->access->catalog.arena;
    struct json_limits limits = json_limits_request();
    const struct json *input = NULL;
    struct catalog_ident ident;
    struct access_object warehouse;
    struct str name = {"", 0};
    *out_found = maintenance_queue_of(work->kind) != NULL &&
                 is_ok(json_parse(arena, work->input, &limits, NULL, &input)) &&
                 is_ok(catalog_ident_read(input, "table", "a task", arena, NULL, &ident));
    if (!*out_found)
        return OK;
    (void)json_as_str(json_get(input, "warehouse"), &name);
    TRY(access_warehouse(call->access, name, &warehouse));
    return access_find(call->access, &warehouse, ACCESS_TABLE, &ident, out);
}

status manage__check_work(struct manage_call *call, const struct jobs_work *work, bool is_job)
{
    struct access_object table;
    bool has_table = false;
    if (!call->access->is_enforced)
        return OK;
    if (!is_job)
        TRY(table_of(call, work, &table, &has_table));
    if (has_table) {
        access_note(call->access, &table);
        return access_need(call->access, &table, PRIVILEGE_MAINTAIN);
    }
    return access_need(call->access, ACCESS_THE_SERVER,
                       maintenance_queue_of(work->kind) != NULL ? PRIVILEGE_MAINTAIN
                                                                : PRIVILEGE_WORK);
}

static status maintains_table(struct manage_call *call, const struct jobs_work *work, bool *out)
{
    struct access_object table;
    struct access_held held = {.privileges = 0};
    bool has_table = false;
    status found = table_of(call, work, &table, &has_table);
    enum status_class class = status_class_of(found.code);
    if (is_ok(found) && has_table)
        TRY(access_held(call->access, &table, &held));
    else if (class != CLASS_NOT_FOUND && class != CLASS_INVALID)
        TRY(found);
    diag_reset(&call->diag);
    *out = (held.privileges & PRIVILEGE_MAINTAIN) != 0;
    return OK;
}

status manage__shows_task(struct manage_call *call, const struct jobs_task *task, bool *out)
{
    struct access_held held;
    TRY(access_held(call->access, ACCESS_THE_SERVER, &held));
    *out = (held.privileges & PRIVILEGE_WORK) != 0;
    return *out ? OK : maintains_table(call, &task->work, out);
}

status manage__need_task(struct manage_call *call, const struct jobs_task *task)
{
    bool shows = false;
    TRY(manage__shows_task(call, task, &shows));
    call->access->was_refused = !shows;
    return shows ? OK
                 : FAIL(&call->diag, NOT_FOUND, "the task %" PRIu64 " does not exist", task->id);
}

static struct jobs_context jobs_of(struct manage_call *call)
{
    const struct catalog_context *context = &call->access->catalog;
    return (struct jobs_context){.view = context->view,
                                 .arena = context->arena,
                                 .stamp = context->stamp,
                                 .diag = &call->diag};
}

/* The route refuses a name that is no number. */
static status check_task(struct manage_call *call)
{
    struct jobs_context jobs = jobs_of(call);
    struct jobs_task task;
    uint64_t id = 0;
    bool maintains = false;
    if (!str_to_u64(call->ident.name, &id))
        return OK;
    TRY(jobs_get_task(&jobs, id, &task));
    TRY(manage__need_task(call, &task));
    if (call->route->rule != RULE_TASK_RETRY)
        return OK;
    /* `work` shows the task, but maybe not its table. */
    TRY(maintains_table(call, &task.work, &maintains));
    return maintains ? OK : manage__check_work(call, &task.work, true);
}

/* The route decides what happens if there is no such job. */
static status check_job(struct manage_call *call, struct str name)
{
    struct jobs_context jobs = jobs_of(call);
    struct jobs_definition definition;
    status found = jobs_get_definition(&jobs, name, &definition);
    if (is_ok(found))
        return manage__check_work(call, &definition.work, true);
    if (found.code != STATUS_NOT_FOUND && found.code != STATUS_INVALID)
        return found;
    diag_reset(&call->diag);
    return OK;
}

/* What the column `more` of a rule says, unless it needs the route's own parser. */
static status check_more(struct manage_call *call)
{
    struct str name = {"", 0};
    bool is_private = false;
    switch ((int)call->route->rule) {
    case RULE_TASK_SHOW:
    case RULE_TASK_LOGS:
    case RULE_TASK_CANCEL:
    case RULE_TASK_RETRY:
    case RULE_TASK_FORGET: return check_task(call);
    case RULE_JOB_DROP:
    case RULE_JOB_RUN:
    case RULE_JOB_PAUSE:
    case RULE_JOB_RESUME: return check_job(call, call->ident.name);
    case RULE_JOB_DEFINE: /* it replaces the job that has the name */
        return json_as_str(json_get(call->body, "name"), &name) ? check_job(call, name) : OK;
    case RULE_WEBHOOK_CREATE:
        (void)json_as_bool(json_get(call->body, "allow-private-endpoint"), &is_private);
        return is_private ? access_need(call->access, ACCESS_THE_SERVER, PRIVILEGE_OWN) : OK;
    case RULE_PIPELINE_CREATE:
    case RULE_PIPELINE_REPLACE:
        is_private = manage__pipeline_is_private(call);
        return is_private ? access_need(call->access, ACCESS_THE_SERVER, PRIVILEGE_OWN) : OK;
    case RULE_PIPELINE_REPORT: return access_need(call->access, ACCESS_THE_SERVER, PRIVILEGE_WORK);
    default: return OK;
    }
}

status manage__authorize(struct manage_call *call, struct access_context *access)
{
    enum access_kind kind = access->rule->object;
    struct access_object warehouse = {.kind = ACCESS_WAREHOUSE};
    call->access = access;
    if (!access->is_enforced)
        return OK;
    access->detail = call->exchange->path;
    if (kind != ACCESS_SERVER && kind != ACCESS_KINDS)
        TRY(as_in_path(call, find_warehouse(call, &warehouse)));
    TRY(as_in_path(call, access_check_rule(access, &warehouse, &call->ident)));
    return check_more(call);
}
