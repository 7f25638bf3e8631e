/* SPDX-License-Identifier: Apache-2.0 */
/*
 * begin.c - the first step of each request: whether access control holds, and who the caller is.
 */
#include "state/access/rows.h"
#include "state/access/tokens.h"

status access_switch_read(struct kv_reader *view, struct diag *diag, bool *out_on,
                          bool *out_initialized)
{
    struct key key = key_access(KEY_ACCESS_SWITCH);
    struct str value = {"", 0};
    TRY(kv_get(view, key_str(&key), diag, &value, out_initialized));
    *out_on = *out_initialized && !str_is(value, "off");
    return OK;
}

static struct str joined(struct arena *arena, struct str kind, struct str name)
{
    char *text = arena_alloc(arena, kind.size + name.size);
    if (text == NULL)
        return (struct str){NULL, 0};
    memcpy(text, kind.data, kind.size);
    if (name.size > 0)
        memcpy(text + kind.size, name.data, name.size);
    return (struct str){text, kind.size + name.size};
}

static status find_user(struct access_context *access)
{
    const struct access_caller *caller = access->caller;
    struct diag *diag = access->catalog.diag;
    access->expires_ms = caller->expires_ms;
    switch (caller->proof) {
    case PROOF_TOKEN: return access_token_user(access);
    case PROOF_OIDC:
    case PROOF_CERTIFICATE:
    case PROOF_LISTENER:
    case PROOF_WORKER:
        access->user = joined(access->catalog.arena, STR("user:"), caller->user);
        return access->user.data != NULL ? OK : NO_MEMORY(diag);
    case PROOF_BOOTSTRAP:
    case PROOF_RECOVERY:
        return FAIL(diag, UNAUTHENTICATED,
                    "the token of the data folder is only for `tarn auth init`");
    case PROOF_NONE:
    case PROOF_COUNT: break;
    }
    if (caller->refusal.size > 0)
        return FAIL(diag, UNAUTHENTICATED, "%.*s", STR_ARG(caller->refusal));
    return FAIL(diag, UNAUTHENTICATED, "this request needs a token, and the client has sent none%s",
                access->is_initialized ? "" : "; `tarn auth init` creates the first one");
}

status access_find_subjects(struct access_context *access)
{
    const struct access_caller *caller = access->caller;
    struct str *names = ARENA_ARRAY(access->catalog.arena, struct str, caller->group_count + 2);
    bool has_memory = names != NULL;
    for (size_t i = 0; has_memory && i < caller->group_count; i++) {
        names[i + 2] = joined(access->catalog.arena, STR("group:"), caller->groups[i]);
        has_memory = names[i + 2].data != NULL;
    }
    if (!has_memory)
        return NO_MEMORY(access->catalog.diag);
    names[0] = access->user;
    names[1] = STR("everyone");
    TRY(access__subjects_collect(access, names, caller->group_count + 2));
    return caller->unknown_groups.size > 0 ? access__subjects_add_doubtful(access) : OK;
}

/* Here, so that it also holds for the operations that need no privilege. */
static status refuse_stopped(struct access_context *access)
{
    bool is_stopped = false;
    TRY(access_is_stopped(access, &is_stopped));
    if (!is_stopped)
        return OK;
    access->was_refused = true;
    return access__tell_doubt(
        access, FAIL(access->catalog.diag, UNAUTHENTICATED,
                     "%.*s is stopped by a forbid of all privileges on the server; an "
                     "administrator can revoke it",
                     STR_ARG(str_cut(access->user, 128))));
}

status access_begin(struct access_context *access, enum access_rule_id id)
{
    const struct access_rule *rule = access->rule = access_rule(id);
    struct access_object manager;
    ASSERT(access->caller != NULL);
    TRY(access_switch_read(access->catalog.view, access->catalog.diag, &access->is_on,
                           &access->is_initialized));
    access->is_enforced = access->is_on || access->caller->is_demanded || rule->always_holds;
    if (!access->is_enforced)
        return OK;
    /* The stamp of a snapshot is that of the last change, which may be old. */
    access->now_ms = u64_max(hlc_ms(access->catalog.stamp), access->caller->now_ms);
    buf_init(&access->objects, access->catalog.arena, SIZE_MAX);
    access->is_unclaimed =
        rule->may_claim && !access->is_initialized && !access->caller->is_demanded;
    if (access->is_unclaimed)
        access->user = STR("");
    if (rule->is_open || access->is_unclaimed)
        return OK;
    TRY(find_user(access));
    TRY(access__manager_of(access, access->user, &manager));
    if (!manager.exists)
        return FAIL(access->catalog.diag, UNAUTHENTICATED,
                    "the tenant of this token was dropped, or has not been created");
    TRY(access_find_subjects(access));
    return refuse_stopped(access);
}
