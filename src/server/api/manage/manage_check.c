/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_check.c - the privileges for the routes of the management API.
 */
#include "server/api/manage/manage_internal.h"
#include "state/access/requests.h"

static status find_warehouse(struct manage_call *call, struct access_object *out)
{
    struct catalog_context *context = &call->access->catalog;
    struct catalog_warehouse *warehouse = ARENA_NEW(context->arena, struct catalog_warehouse);
    if (warehouse == NULL)
        return NO_MEMORY(&call->diag);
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

void manage__take_below_window(struct manage_call *call, struct catalog_context *context)
{
    context->is_below_window = call->below_window;
    if (call->below_window)
        access_note_below_window(call->access);
}

status manage__as_owner(struct manage_call *call, const struct jobs_owner *owner,
                        access_check *check, const void *user)
{
    struct access_context *access = call->access;
    status result = access_as_owner(&access->catalog, owner, check, user);
    access->owner = owner->user;
    access->was_refused = access->is_enforced && result.code == STATUS_DENIED;
    return result;
}

/* The rule's own refusal would not say why an owner of the warehouse needs more. */
static status check_private(struct manage_call *call, bool is_private)
{
    struct diag *diag = call->access->catalog.diag;
    status result = is_private ? access_need(call->access, ACCESS_THE_SERVER, PRIVILEGE_OWN) : OK;
    if (result.code != STATUS_DENIED)
        return result;
    struct diag why = *diag;
    diag_reset(diag);
    return FAIL(diag, DENIED, "%s. Only an administrator may point tarn at a private address",
                diag_message(&why, result.code));
}

/* What the column `more` of a rule says, unless it needs the route's own parser. */
static status check_more(struct manage_call *call)
{
    bool is_private = false;
    switch ((int)call->route->rule) {
    case RULE_WEBHOOK_CREATE:
        (void)json_as_bool(json_get(call->body, "allow-private-endpoint"), &is_private);
        return check_private(call, is_private);
    case RULE_PIPELINE_CREATE:
    case RULE_PIPELINE_REPLACE: return check_private(call, manage__pipeline_is_private(call));
    case RULE_REPLICA_FENCE:
        TRY(manage__need(call, ACCESS_NAMESPACE, &call->ident, PRIVILEGE_MAINTAIN));
        return manage__need(call, ACCESS_NAMESPACE, &call->ident, PRIVILEGE_AUDIT);
    case RULE_REPLICA_REPORT:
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
