/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_route.c - finds a request's row of routes.def. A path is split before anything is decoded.
 */
#include "server/api/manage/manage_internal.h"
#include "server/api/rest/route.h"

enum { METHODS_SIZE_MAX = 128 };

static status authorize(struct command *command, struct access_context *access)
{
    struct manage_call *call = command->user;
    TRY(manage__authorize(call, access));
    if (call->is_unprepared)
        return FAIL(&call->diag, UNAVAILABLE, "the grants have changed meanwhile; try again");
    return OK;
}

static status apply(struct command *command, struct command_context *context)
{
    struct manage_call *call = command->user;
    const struct manage_route *route = call->route;
    /* Starts anew, since the change may be evaluated again in a later term. */
    buf_init(&call->answer, context->catalog.arena, MANAGE_ANSWER_MAX);
    if (route->change_access != NULL)
        return route->change_access(call);
    if (route->change_jobs != NULL)
        return route->change_jobs(call, &context->jobs);
    if (route->change_streams != NULL) {
        struct pipelines_context streams = {.catalog = &context->catalog, .jobs = &context->jobs};
        TRY(manage__warehouse(call, context->catalog.view, context->catalog.arena,
                              &streams.warehouse));
        return route->change_streams(call, &streams);
    }
    TRY(route->change(call, &context->catalog));
    if (route->rule != RULE_WAREHOUSE_CREATE)
        return OK;
    struct access_object warehouse;
    TRY(access_warehouse(call->access, call->wanted.name, &warehouse));
    access_note(call->access, &warehouse);
    return access_created(call->access, &warehouse);
}

#define AS_READ(rule, handler) .read = handler
#define AS_READ_LOCAL(rule, handler) .is_local = true, .read = handler
#define AS_CHECK(rule, handler) .check = handler
#define AS_CHECK_ON_LEADER(rule, handler) .is_of_leader = true, .check = handler
#define AS_FLOW(rule, handler) .flow = handler
#define OPERATION(rule) .operation = {#rule, apply, authorize}
#define AS_CATALOG(rule, handler) OPERATION(rule), .change = handler
#define AS_JOBS(rule, handler) OPERATION(rule), .change_jobs = handler
#define AS_PIPELINES(rule, handler) OPERATION(rule), .change_streams = handler
#define AS_ACCESS(rule, handler) OPERATION(rule), .change_access = handler

static const struct manage_route routes[] = {
#define PREPARED_ROUTE(api, method, path, rule, kind, handler, prepare_)                           \
    {MANAGE_##api, HTTP_METHOD_##method, path,                                                     \
     RULE_##rule,  .prepare = prepare_,  AS_##kind(rule, handler)},
#define ROUTE(...) PREPARED_ROUTE(__VA_ARGS__, NULL)
#include "server/api/manage/routes.def"
};

static const struct root {
    const char *path;
    enum manage_api api;
} roots[] = {{"/management/v1/", MANAGE_OWN},
             {"/api/management/v1/", MANAGE_POLARIS},
             {"/polaris/v1/", MANAGE_POLICY},
             {"/api/catalog/polaris/v1/", MANAGE_POLICY}};

bool manage__is_path(struct str path)
{
    return str_starts(path, STR("/management/")) || str_starts(path, STR("/api/management/")) ||
           str_starts(path, STR("/polaris/")) || str_starts(path, STR("/api/catalog/polaris/"));
}

/* Finds the routes for a path, and removes their root from it. NULL: none. */
static const struct root *find_root(struct str *path)
{
    for (size_t i = 0; i < COUNTOF(roots); i++) {
        struct str root = str_from(roots[i].path);
        if (!str_starts(*path, root))
            continue;
        *path = str_from_pos(*path, root.size);
        return &roots[i];
    }
    return NULL;
}

static bool next(struct str *rest, struct str *out)
{
    return rest->size > 0 && str_split(rest, '/', out);
}

static bool matches(const char *template, struct str path)
{
    struct str rest = str_from(template);
    struct str wanted;
    struct str part;
    while (next(&rest, &wanted)) {
        bool same = next(&path, &part) && (wanted.data[0] == '{' || str_eq(part, wanted));
        if (!same || part.size == 0)
            return false;
    }
    return path.size == 0;
}

static status read_names(struct manage_call *call, struct str path)
{
    struct arena *arena = call->exchange->arena;
    struct str rest = str_from(call->route->path);
    struct str word;
    struct str part;
    while (next(&rest, &word) && next(&path, &part)) {
        if (str_is(word, "{w}"))
            TRY(api_decode(arena, part, &call->diag, &call->warehouse));
        else if (str_is(word, "{ns}"))
            TRY(api_decode_namespace(arena, part, &call->diag, &call->ident));
        else if (str_is(word, "{t}") || str_is(word, "{v}") || str_is(word, "{n}"))
            TRY(api_decode(arena, part, &call->diag, &call->ident.name));
    }
    return OK;
}

static status read_parameter(struct manage_call *call, struct str name, struct str value)
{
    if (str_is(name, "force"))
        call->force = str_is(value, "true");
    if (str_is(name, "below-window"))
        call->below_window = str_is(value, "true");
    if (str_is(name, "namespace"))
        return api_split_namespace(call->exchange->arena, value, &call->diag, &call->ident);
    if (str_is(name, "target-name"))
        call->ident.name = value;
    if (str_is(name, "policyType"))
        call->policy_type = value;
    if (str_is(name, "detach-all"))
        call->force = str_is(value, "true");
    if (str_is(name, "job"))
        call->ident.name = value;
    if (str_is(name, "after") && call->route->rule == RULE_AUDIT_READ &&
        !str_to_u64(value, &call->after))
        return FAIL(&call->diag, INVALID, "parameter after must be the number of a record");
    if (str_is(name, "pageToken"))
        call->page_token = value;
    if (str_is(name, "pageSize") && (!str_to_u64(value, &call->page_size) || call->page_size == 0))
        return FAIL(&call->diag, INVALID, "parameter pageSize must be a positive number");
    return OK;
}

static status read_query(struct manage_call *call)
{
    struct str rest = call->exchange->query;
    struct str pair;
    while (rest.size > 0 && str_split(&rest, '&', &pair)) {
        struct str value = {"", 0};
        ptrdiff_t equals = str_find(pair, '=');
        if (equals < 0)
            continue;
        TRY(api_decode(call->exchange->arena, str_from_pos(pair, (size_t)equals + 1), &call->diag,
                       &value));
        TRY(read_parameter(call, str_slice(pair, 0, (size_t)equals), value));
    }
    return OK;
}

/* The methods of a path, as the header Allow has them; empty: there is no such path. */
static struct str methods_of(struct arena *arena, const struct root *root, struct str path)
{
    struct buf methods;
    buf_init(&methods, arena, METHODS_SIZE_MAX);
    for (size_t i = 0; root != NULL && i < COUNTOF(routes); i++)
        if (routes[i].api == root->api && matches(routes[i].path, path))
            buf_printf(&methods, "%s%s", methods.size > 0 ? ", " : "",
                       http_method_name(routes[i].method));
    return buf_view(&methods);
}

/* Removes the root from `path`. *out_root and the result may be NULL. */
static const struct manage_route *find_route(const struct http_exchange *exchange, struct str *path,
                                             const struct root **out_root)
{
    const struct root *root = *out_root = find_root(path);
    enum http_method method =
        exchange->method == HTTP_METHOD_HEAD ? HTTP_METHOD_GET : exchange->method;
    if (str_ends(*path, STR("/")))
        path->size--;
    for (size_t i = 0; root != NULL && i < COUNTOF(routes); i++)
        if (routes[i].api == root->api && routes[i].method == method &&
            matches(routes[i].path, *path))
            return &routes[i];
    return NULL;
}

bool manage_is_login(const struct http_exchange *exchange)
{
    struct str path = exchange->path;
    const struct root *root = NULL;
    const struct manage_route *route = find_route(exchange, &path, &root);
    return route != NULL && access_rule(route->rule)->is_open;
}

status manage__parse(struct manage_call *call)
{
    struct http_exchange *exchange = call->exchange;
    struct str path = exchange->path;
    const struct root *root = NULL;
    call->route = find_route(exchange, &path, &root);
    if (call->route == NULL)
        exchange->allow = methods_of(exchange->arena, root, path);
    if (exchange->allow.size > 0)
        return FAIL(&call->diag, METHOD_NOT_ALLOWED, "%s is not allowed here",
                    http_method_name(exchange->method));
    if (call->route == NULL)
        return FAIL(&call->diag, NOT_FOUND, "no such route of the management API: %s %.*s",
                    http_method_name(exchange->method), STR_ARG(exchange->path));
    exchange->tracing.route_root = root->path;
    exchange->tracing.route_rest = call->route->path;
    exchange->tracing.waits = call->route->rule == RULE_WORKER_CLAIM;
    TRY(read_names(call, path));
    TRY(api_refuse_moment(call->warehouse, &call->diag));
    return read_query(call);
}
