/* SPDX-License-Identifier: Apache-2.0 */
/*
 * actions_policies.c - creates, attaches, detaches and drops maintenance policies.
 */
#include "server/api/console/action.h"

/* `id` is the policy, with its namespace. */
static bool find_policy(struct action *action, const char *behind)
{
    struct visit *visit = action->visit;
    struct name policy;
    if (!is_ok(name_parse_object(visit->arena, action->query->id, NULL, &policy)))
        return action__refuse(visit, 400, "the address has no policy");
    action->target = visit_printf(
        visit, "%s%s", visit_object_path(visit, "/polaris/v1", "policies", &policy), behind);
    return true;
}

/* `subject` is the policy's name, `id` its type, and `value` its content. */
bool action__plan_create_policy(struct action *action)
{
    const struct visit_query *query = action->query;
    struct visit *visit = action->visit;
    struct name namespace;
    action->what = visit_printf(visit, "Create the policy %.*s in %.*s", STR_ARG(query->subject),
                                STR_ARG(query->name));
    action->means = visit_printf(visit,
                                 "Its type is %.*s, and its content %.*s. It has no effect "
                                 "until you attach it.",
                                 STR_ARG(query->id), STR_ARG(query->value))
                        .data;
    if (!is_ok(name_parse(visit->arena, query->name, NULL, &namespace)))
        return action__refuse(visit, 400, "the address has no namespace");
    action->target = visit_printf(visit, "/polaris/v1/%s/namespaces/%s/policies",
                                  visit_encoded(visit, query->warehouse),
                                  visit_levels(visit, &namespace, namespace.count));
    action__add_text(action, "{\"name\":", query->subject);
    action__add_text(action, ",\"type\":", query->id);
    action__add_text(action, ",\"content\":", query->value);
    buf_byte(&action->body, '}');
    return true;
}

bool action__plan_attach(struct action *action)
{
    const struct visit_query *query = action->query;
    struct visit *visit = action->visit;
    bool attaches = str_is(query->kind, "attach");
    struct name target;
    action->what = visit_printf(visit, "%s the policy %.*s %s %.*s", attaches ? "Attach" : "Detach",
                                STR_ARG(query->id), attaches ? "to" : "from", STR_ARG(query->name));
    action->means = attaches ? "Maintenance follows the policy from now on, and may delete what it "
                               "does not keep."
                             : "Maintenance then follows an inherited policy, or the properties of "
                               "each table. It may delete what only this policy has kept.";
    action->method = attaches ? HTTP_METHOD_PUT : HTTP_METHOD_POST;
    if (!is_ok(name_parse(visit->arena, query->name, NULL, &target)) || target.count == 0)
        return action__refuse(visit, 400, "the address has no namespace or table");
    action__add_text(action, "{\"target\":{\"type\":",
                     str_is(query->type, "namespace") ? STR("namespace") : STR("table-like"));
    for (size_t i = 0; i < target.count; i++)
        action__add_text(action, i == 0 ? ",\"path\":[" : ",", target.levels[i]);
    buf_str(&action->body, STR("]}}"));
    return find_policy(action, "/mappings");
}

bool action__plan_drop_policy(struct action *action)
{
    action->what = visit_printf(action->visit, "Drop the policy %.*s", STR_ARG(action->query->id));
    action->means = "A policy that is still attached somewhere is not dropped.";
    action->method = HTTP_METHOD_DELETE;
    return find_policy(action, "");
}
