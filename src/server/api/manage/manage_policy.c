/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_policy.c - policies over HTTP, in the format of Apache Polaris:
 * https://github.com/apache/polaris/blob/main/spec/polaris-catalog-apis/policy-apis.yaml
 */
#include "server/api/manage/manage_internal.h"
#include "state/access/work.h"
#include "state/catalog/ident.h"
#include "state/catalog/maintenance/policy.h"
#include "state/jobs/input.h"
#include "table/clustering/keys.h"

static struct catalog_context reading(struct manage_call *call)
{
    return (struct catalog_context){.view = &call->snapshot->reader,
                                    .arena = call->exchange->arena,
                                    .stamp = call->snapshot->meta.stamp,
                                    .options = call->api->options,
                                    .diag = &call->diag};
}

static void write_members(struct json_writer *w, const struct catalog_policy *policy)
{
    jw_put_cstr(w, "policy-type", policy_type_name(policy->type));
    jw_put_bool(w, "inheritable", true);
    jw_put_str(w, "name", policy->name);
    jw_put_str(w, "description", policy->description);
    jw_put_str(w, "content", policy->content);
    jw_put_u64(w, "version", policy->version);
}

static status answer(struct manage_call *call, const struct catalog_policy *policy)
{
    struct json_writer w;
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_object(&w, "policy");
    write_members(&w, policy);
    jw_end(&w);
    jw_end(&w);
    return OK;
}

static status check_target(struct manage_call *call, const struct policy_target *target,
                           uint32_t privilege)
{
    return manage__need(call, target->kind == POLICY_ON_TABLE ? ACCESS_TABLE : ACCESS_NAMESPACE,
                        &target->ident, privilege);
}

/* A policy at one target, for access_as_owner. */
struct attachment {
    struct manage_call *call;
    const struct policy_target *target;
    bool removes_refs;
    struct jobs_owner owner; /* that it gets; empty: none, or it is removed */
};

static status check_effect(struct access_context *access, const void *user)
{
    const struct attachment *attachment = user;
    const struct policy_target *target = attachment->target;
    struct catalog_warehouse found;
    struct access_object object;
    TRY(manage__warehouse(attachment->call, access->catalog.view, access->catalog.arena, &found));
    struct access_object warehouse = access_warehouse_of(&found);
    TRY(access_find(access, &warehouse,
                    target->kind == POLICY_ON_TABLE ? ACCESS_TABLE : ACCESS_NAMESPACE,
                    &target->ident, &object));
    TRY(access_need(access, &object, PRIVILEGE_MAINTAIN));
    return attachment->removes_refs ? access_need(access, &object, PRIVILEGE_WRITE) : OK;
}

static status check_attachment(const struct attachment *attachment)
{
    struct access_context *access = attachment->call->access;
    if (!access->is_enforced)
        return OK;
    TRY(check_effect(access, attachment));
    return manage__as_owner(attachment->call, &attachment->owner, check_effect, attachment);
}

/* A change of a policy changes what happens at its targets, which the caller may not see. */
static status check_attached(void *user, const struct policy_target *target)
{
    struct attachment *attachment = user;
    struct diag *diag = &attachment->call->diag;
    attachment->target = target;
    status result = check_attachment(attachment);
    if (status_class_of(result.code) != CLASS_NOT_FOUND)
        return result;
    diag_reset(diag);
    return FAIL(diag, DENIED,
                "the policy is attached to something on which you lack the privilege maintain: "
                "have it detached there first");
}

/* --- looking --- */

/* An unknown type matches no policy. */
static bool is_wanted(const struct manage_call *call, const struct catalog_policy *policy)
{
    return call->policy_type.size == 0 || str_is(call->policy_type, policy_type_name(policy->type));
}

status manage__policies(struct manage_call *call)
{
    struct catalog_context context = reading(call);
    struct catalog_policy *list;
    struct json_writer w;
    size_t count = 0;
    TRY(catalog_policy_list(&context, call->warehouse, &call->ident, &list, &count));
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_array(&w, "identifiers");
    for (size_t i = 0; i < count; i++) {
        if (!is_wanted(call, &list[i]))
            continue;
        const struct catalog_ident ident = {
            .levels = list[i].levels, .level_count = list[i].level_count, .name = list[i].name};
        jw_object(&w);
        catalog_ident_write(&w, &ident, "name");
        jw_end(&w);
    }
    jw_end(&w);
    jw_end(&w);
    return OK;
}

status manage__policy(struct manage_call *call)
{
    struct catalog_context context = reading(call);
    struct catalog_policy policy;
    TRY(catalog_policy_get(&context, call->warehouse, &call->ident, &policy));
    return answer(call, &policy);
}

status manage__policies_applicable(struct manage_call *call)
{
    struct catalog_context context = reading(call);
    struct catalog_policy list[POLICY_TYPES];
    struct policy_target target = {.kind = POLICY_ON_CATALOG, .ident = call->ident};
    struct json_writer w;
    size_t count = 0;
    if (call->ident.level_count > 0)
        target.kind = call->ident.name.size > 0 ? POLICY_ON_TABLE : POLICY_ON_NAMESPACE;
    TRY(check_target(call, &target, PRIVILEGE_DESCRIBE));
    TRY(catalog_policy_applicable(&context, call->warehouse, &target, list, &count));
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_array(&w, "applicable-policies");
    for (size_t i = 0; i < count; i++) {
        if (!is_wanted(call, &list[i]))
            continue;
        jw_object(&w);
        write_members(&w, &list[i]);
        if (list[i].owner.user.size > 0)
            jw_put_str(&w, "owner", list[i].owner.user);
        jw_put_bool(&w, "inherited", list[i].is_inherited);
        jw_key(&w, "namespace");
        catalog_levels_write(&w, list[i].levels, list[i].level_count);
        jw_end(&w);
    }
    jw_end(&w);
    jw_end(&w);
    return OK;
}

/* --- changing --- */

static status opt_text(struct manage_call *call, const char *name, struct str *out)
{
    bool found = false;
    return json_opt_str(call->body, name, "the policy", &call->diag, out, &found);
}

/* The config of a compaction policy becomes the input of its tasks. */
static status check_options(struct catalog_context *context, const struct catalog_policy *policy)
{
    static const char *const of_leader[] = {"target_file_size_bytes", CLUSTERING_OPTION, NULL};
    struct json_limits limits = json_limits_request();
    const struct json *json = NULL;
    struct diag why = {.count = 0};
    struct json_writer w;
    struct buf text;
    if (policy->type != POLICY_DATA_COMPACTION)
        return OK;
    TRY(json_parse(context->arena, policy->content, &limits, context->diag, &json));
    struct str keys = json_text(json_get(json, "config"), CLUSTERING_OPTION);
    struct clustering_names names;
    buf_init(&text, context->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    (void)jw_members(&w, json_get(json, "config"), of_leader);
    jw_end(&w);
    TRY(buf_finish(&text, "the config of a policy", context->diag));
    TRY(json_parse(context->arena, buf_view(&text), &limits, context->diag, &json));
    status checked = jobs_input_check(STR("compact"), json, JOBS_READ_BY_TARN, &why);
    if (is_ok(checked) && clustering_mode_of(keys) == CLUSTERING_DECLARED)
        checked = clustering_names_parse(keys, context->arena, &why, &names);
    if (is_ok(checked))
        return OK;
    return FAIL(context->diag, INVALID_POLICY,
                "The policy's \"config\" becomes the input of its tasks. %s",
                diag_message(&why, checked.code));
}

status manage__policy_create(struct manage_call *call, struct catalog_context *context)
{
    struct catalog_policy policy = {.description = {"", 0}, .content = {"", 0}};
    struct str type;
    TRY(json_need_str(call->body, "name", "the policy", &call->diag, &call->ident.name));
    TRY(json_need_str(call->body, "type", "the policy", &call->diag, &type));
    TRY(opt_text(call, "description", &policy.description));
    TRY(opt_text(call, "content", &policy.content));
    if (!policy_type_named(type, &policy.type))
        return FAIL(&call->diag, ILLEGAL_ARGUMENT, "Unknown policy type: %.*s",
                    (int)u64_min(type.size, 100), type.data);
    TRY(catalog_policy_create(context, call->warehouse, &call->ident, &policy));
    TRY(check_options(context, &policy));
    return answer(call, &policy);
}

status manage__policy_update(struct manage_call *call, struct catalog_context *context)
{
    struct catalog_policy policy = {.description = {NULL, 0}, .content = {NULL, 0}};
    if (!json_as_u64(json_get(call->body, "current-policy-version"), &policy.version))
        return FAIL(&call->diag, INVALID, "the request needs a number \"current-policy-version\"");
    TRY(opt_text(call, "description", &policy.description));
    TRY(opt_text(call, "content", &policy.content));
    bool has_content = policy.content.data != NULL;
    TRY(catalog_policy_update(context, call->warehouse, &call->ident, &policy));
    if (!has_content)
        return answer(call, &policy);
    TRY(check_options(context, &policy));
    struct attachment attachment = {.call = call,
                                    .removes_refs = catalog_policy_removes_refs(context, &policy)};
    TRY(access_owner_of_caller(call->access, true, &attachment.owner));
    const struct policy_owner owner = {attachment.owner.user, attachment.owner.facts};
    TRY(catalog_policy_take_over(context, call->warehouse, &call->ident, &owner, check_attached,
                                 &attachment));
    return answer(call, &policy);
}

status manage__policy_drop(struct manage_call *call, struct catalog_context *context)
{
    if (call->force)
        TRY(catalog_policy_take_over(context, call->warehouse, &call->ident, NULL, check_attached,
                                     &(struct attachment){.call = call}));
    return catalog_policy_drop(context, call->warehouse, &call->ident, call->force);
}

/* {"target": {"type": "table-like", "path": ["ns", "table"]}} */
static status read_target(struct manage_call *call, struct policy_target *out)
{
    static const char *const kinds[] = {"catalog", "namespace", "table-like"};
    const struct json *target = json_get(call->body, "target");
    struct catalog_ident path = {.name = {"", 0}};
    struct str type;
    int kind = -1;
    TRY(json_need_str(target, "type", "the target", &call->diag, &type));
    for (size_t i = 0; i < COUNTOF(kinds); i++)
        if (str_is(type, kinds[i]))
            kind = (int)i;
    TRY(catalog_levels_read(json_get(target, "path"), "the target's \"path\"",
                            call->exchange->arena, &call->diag, &path));
    if (kind < 0 || (kind == POLICY_ON_CATALOG) != (path.level_count == 0) ||
        (kind == POLICY_ON_TABLE && path.level_count < 2))
        return FAIL(&call->diag, INVALID,
                    "a target is a catalog without a path, a namespace, or a table-like with its "
                    "namespace and name");
    if (kind == POLICY_ON_TABLE)
        path.name = path.levels[--path.level_count];
    *out = (struct policy_target){.kind = (enum policy_target_kind)kind, .ident = path};
    status allowed = check_target(call, out, PRIVILEGE_MAINTAIN);
    if (status_class_of(allowed.code) != CLASS_NOT_FOUND ||
        allowed.code == STATUS_NO_SUCH_WAREHOUSE)
        return allowed;
    diag_reset(&call->diag); /* the same answer as without access control */
    return catalog_policy_no_target(&call->diag);
}

status manage__policy_attach(struct manage_call *call, struct catalog_context *context)
{
    struct policy_target target;
    struct catalog_policy policy;
    struct attachment attachment = {.call = call, .target = &target};
    TRY(read_target(call, &target));
    TRY(catalog_policy_get(context, call->warehouse, &call->ident, &policy));
    attachment.removes_refs = catalog_policy_removes_refs(context, &policy);
    TRY(access_owner_of_caller(call->access, true, &attachment.owner));
    TRY(check_attachment(&attachment));
    target.owner = (struct policy_owner){attachment.owner.user, attachment.owner.facts};
    return catalog_policy_attach(context, call->warehouse, &call->ident, &target);
}

status manage__policy_detach(struct manage_call *call, struct catalog_context *context)
{
    struct policy_target target;
    TRY(read_target(call, &target));
    return catalog_policy_detach(context, call->warehouse, &call->ident, &target);
}
