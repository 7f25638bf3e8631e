/* SPDX-License-Identifier: Apache-2.0 */
/*
 * operations.c - what is known of each operation (operations.def), and the steps that all of them
 * share: the body of a request, the changes of a commit, a finished answer.
 *
 * dispatch.c calls the operations; they call this file, and never dispatch.c.
 */
#include "state/catalog/operations.h"

struct operation {
    const char *name;
    const char *verb;
    const char *path;
    bool mutates;
};

static const struct operation operations[] = {
#define CATALOG_OP(name, mutates_, verb_, path_) [CATALOG_##name] = {#name, verb_, path_, mutates_},
#include "state/catalog/operations.def"
#undef CATALOG_OP
};

bool catalog_op_mutates(enum catalog_op op)
{
    ASSERT(op < CATALOG_OP_COUNT);
    return operations[op].mutates;
}

const char *catalog_op_name(enum catalog_op op)
{
    ASSERT(op < CATALOG_OP_COUNT);
    return operations[op].name;
}

const char *catalog_op_verb(enum catalog_op op)
{
    ASSERT(op < CATALOG_OP_COUNT);
    return operations[op].verb;
}

const char *catalog_op_path(enum catalog_op op)
{
    ASSERT(op < CATALOG_OP_COUNT);
    return operations[op].path;
}

status operation__json(struct catalog_context *context, const struct buf *buf,
                       struct catalog_response *out)
{
    TRY(buf_finish(buf, "an answer", context->diag));
    out->http = 200;
    out->body = CATALOG_BODY_JSON;
    out->json = buf_view(buf);
    return OK;
}

status operation__body(struct catalog_context *context, const struct catalog_request *request,
                       const struct json **out)
{
    if (!json_is(request->body, JSON_OBJECT))
        return FAIL(context->diag, INVALID, "The request needs a JSON object as its body");
    *out = request->body;
    return OK;
}

status operation__changes(struct catalog_context *context, const struct json *body,
                          const char *what, struct table__commit_request *out)
{
    const struct json *requirements = json_get(body, "requirements");
    const struct json *updates = NULL;
    TRY(json_need_array(body, "updates", what, context->diag, &updates));
    if (!json_is_null(requirements) && !json_is(requirements, JSON_ARRAY))
        return FAIL(context->diag, INVALID, "cannot parse %s: requirements must be an array", what);
    *out = (struct table__commit_request){
        .requirements = json_is_null(requirements) ? NULL : requirements, .updates = updates};
    return OK;
}
