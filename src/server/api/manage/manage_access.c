/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_access.c - the routes of docs/reference/access-api.md. state/access/ does their work.
 */
#include "server/api/manage/manage_internal.h"
#include "server/auth/credentials.h"
#include "state/access/administrators.h"
#include "state/access/manage.h"
#include "state/access/restrictions.h"

enum { AUDIT_PAGE_MAX = 1000 };

status manage__access_status(struct manage_call *call)
{
    const struct access_context *access = call->access;
    bool is_administered = false;
    TRY(access_is_administered(access->catalog.view, access->catalog.arena, &call->diag,
                               &is_administered));
    buf_printf(&call->answer, "{\"enabled\":%s,\"initialized\":%s}",
               access->is_on || access->caller->is_demanded ? "true" : "false",
               is_administered ? "true" : "false");
    return OK;
}

status manage__access_switch(struct manage_call *call)
{
    bool is_on = false;
    if (!json_as_bool(json_get(call->body, "enabled"), &is_on))
        return FAIL(&call->diag, INVALID, "the body needs \"enabled\": true or false");
    TRY(access_switch(call->access, is_on));
    return manage__access_status(call);
}

status manage__access_init(struct manage_call *call)
{
    return access_init(call->access, call->body, &call->token, &call->answer);
}

status manage__logins(struct manage_call *call)
{
    struct json_writer w;
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_key(&w, "issuers");
    oidc_write_logins(call->api->checking.oidc, &w);
    jw_end(&w);
    return OK;
}

status manage__whoami(struct manage_call *call)
{
    struct access_context *access = call->access;
    struct access_caller demanding = *access->caller;
    /* While access control is off, a client can still try its credentials here. */
    if (!access->is_enforced && demanding.proof != PROOF_NONE) {
        demanding.is_demanded = true;
        access->caller = &demanding;
        status result = access_begin(access, RULE_ACCESS_WHOAMI);
        access->caller = call->exchange->caller;
        TRY(result);
    }
    access_whoami(access, &call->answer);
    return OK;
}

status manage__token_prepare(struct manage_call *call)
{
    return credentials_make(FORM_TOKEN, call->api->env, call->exchange->arena, &call->diag,
                            &call->token);
}

status manage__token_create(struct manage_call *call)
{
    return access_token_create(call->access, call->body, &call->token, &call->answer);
}

status manage__tokens(struct manage_call *call)
{
    return access_token_list(call->access, &call->answer);
}

status manage__token_revoke(struct manage_call *call)
{
    return access_token_revoke(call->access, call->ident.name);
}

status manage__tenants(struct manage_call *call)
{
    return access_tenant_list(call->access, &call->answer);
}

status manage__roles(struct manage_call *call)
{
    return access_role_list(call->access, &call->answer);
}

status manage__access_change(struct manage_call *call)
{
    return access_change_with_care(call->access, call->body, oidc_names(call->api->checking.oidc),
                                   &call->answer);
}

status manage__grants(struct manage_call *call)
{
    return access_list(call->access, call->body, &call->answer);
}

status manage__restrictions(struct manage_call *call)
{
    return waiting_list(call->access, call->body, &call->answer);
}

status manage__restriction_remove(struct manage_call *call)
{
    return waiting_remove(call->access, call->body);
}

status manage__explain(struct manage_call *call)
{
    return access_explain(call->access, call->body, &call->answer);
}

status manage__who_can(struct manage_call *call)
{
    return access_who_can(call->access, call->body, &call->answer);
}

status manage__audit(struct manage_call *call)
{
    uint64_t max = call->page_size == 0 ? AUDIT_PAGE_MAX : u64_min(call->page_size, AUDIT_PAGE_MAX);
    return audit_read(call->access, call->after, (size_t)max, &call->answer);
}
