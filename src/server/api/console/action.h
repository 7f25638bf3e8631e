/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * action.h - the plan of one action, which the files actions*.c make from a page's parameters.
 */
#include "server/api/console/visit.h"

struct action {
    struct visit *visit;
    const struct visit_query *query;
    bool acts;         /* the visitor has confirmed */
    struct str what;   /* the question, without its mark */
    const char *means; /* the effect, in a sentence */
    const char *asks;  /* the label of an input for the parameter `subject`; may be NULL */
    enum http_method method;
    struct str target;
    struct buf body;
    bool is_needless; /* it would change nothing, so no confirmation is offered */
    bool plans_again; /* a conflict shows the plan of today below the refusal */
    /* The page after the action, in the exchange's arena. NULL: the parameter `next`. */
    struct str (*leads_to)(struct action *action, const struct json *answer);
};

static inline void action__add_text(struct action *action, const char *before, struct str text)
{
    buf_str(&action->body, str_from(before));
    json_write_string(&action->body, text);
}

static inline bool action__refuse(struct visit *visit, int code, const char *why)
{
    visit->refusal_code = code;
    visit->refusal = str_from(why);
    return false;
}

/* Each plan returns false if the action is refused; the visit then has the reason. */

/* actions_versions.c: `name` is the table. */
bool action__plan_rollback(struct action *action);
bool action__plan_tag(struct action *action);
bool action__plan_drop_ref(struct action *action);
/* actions_policies.c: `name` is the namespace or, without `type`, the table. */
bool action__plan_create_policy(struct action *action);
bool action__plan_attach(struct action *action);
bool action__plan_drop_policy(struct action *action);
/* actions_points.c */
bool action__plan_create_point(struct action *action);
bool action__plan_drop_point(struct action *action);
bool action__plan_restore_to(struct action *action);
