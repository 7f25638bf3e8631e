/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_route.c - the routes of the management API. A path is split before anything is decoded.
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

/* Each route names its row of state/access/rules.def. */
#define GET HTTP_METHOD_GET
#define POST HTTP_METHOD_POST
#define PUT HTTP_METHOD_PUT
#define DELETE HTTP_METHOD_DELETE
#define ROUTE(method, path, name, ...) {method, path, RULE_##name, __VA_ARGS__}
#define WRITE(method, path, name, ...)                                                             \
    ROUTE(method, path, name, .operation = {#name, apply, authorize}, __VA_ARGS__)
#define READ(path, name, function) ROUTE(GET, path, name, .read = function)
#define PREPARED(method, path, name, prepare_, function)                                           \
    WRITE(method, path, name, .prepare = prepare_, .change = function)
#define CHANGE(method, path, name, function) WRITE(method, path, name, .change = function)
#define JOBS(method, path, name, function) WRITE(method, path, name, .change_jobs = function)
#define STREAMS(method, path, name, function) WRITE(method, path, name, .change_streams = function)
#define ACCESS(method, path, name, function) WRITE(method, path, name, .change_access = function)
#define UPDATE(path)                                                                               \
    PREPARED(POST, path, WAREHOUSE_UPDATE, manage__warehouse_prepare_update,                       \
             manage__warehouse_change)
#define OBJECT(path, kind)                                                                         \
    READ(path, kind##_PROTECTION, manage__protection),                                             \
        CHANGE(POST, path, kind##_PROTECT, manage__protect)

static const struct manage_route own_routes[] = {
    READ("info", INFO, manage__info),
    ROUTE(GET, "conditions", CONDITION_LIST, .is_local = true, .read = manage__conditions),
    READ("warehouse", WAREHOUSE_LIST, manage__warehouse_list),
    PREPARED(POST, "warehouse", WAREHOUSE_CREATE, manage__warehouse_prepare_create,
             manage__warehouse_change),
    READ("warehouse/{w}", WAREHOUSE_SHOW, manage__warehouse_show),
    UPDATE("warehouse/{w}"),
    STREAMS(DELETE, "warehouse/{w}", WAREHOUSE_DROP, manage__warehouse_drop),
    UPDATE("warehouse/{w}/storage"),
    UPDATE("warehouse/{w}/storage-credential"),
    UPDATE("warehouse/{w}/delete-profile"),
    ROUTE(POST, "warehouse/{w}/validate", WAREHOUSE_VALIDATE, .check = manage__validate),
    ROUTE(POST, "warehouse/{w}/storage/validate-access", WAREHOUSE_VALIDATE,
          .check = manage__validate),
    ROUTE(GET, "warehouse/{w}/ownership", WAREHOUSE_OWNERSHIP, .is_of_leader = true,
          .check = manage__ownership),
    ROUTE(GET, "warehouse/{w}/ownership/tables", WAREHOUSE_OWNERSHIP,
          .check = manage__ownership_tables),
    CHANGE(POST, "warehouse/{w}/take-over", WAREHOUSE_TAKE_OVER, manage__take_over),
    READ("warehouse/{w}/deleted-tabulars", DROPPED_LIST, manage__dropped_list),
    CHANGE(POST, "warehouse/{w}/deleted-tabulars/undrop", OBJECT_UNDROP, manage__undrop),
    CHANGE(POST, "warehouse/{w}/deleted-tabulars/expire", DROPPED_EXPIRE, manage__expire),
    ROUTE(POST, "warehouse/{w}/files/why", FILE_WHY, .is_of_leader = true,
          .check = manage__files_why),
    READ("warehouse/{w}/files/restored", FILE_WHY, manage__files_restored),
    CHANGE(POST, "warehouse/{w}/files/restore", FILE_RESTORE, manage__files_restore),
    CHANGE(POST, "warehouse/{w}/files/release", FILE_RESTORE, manage__files_release),
    READ("warehouse/{w}/purges", PURGE_LIST, manage__purges),
    READ("warehouse/{w}/protection", WAREHOUSE_PROTECTION, manage__warehouse_protection),
    CHANGE(POST, "warehouse/{w}/protection", WAREHOUSE_PROTECT, manage__warehouse_protect),
    READ("warehouse/{w}/webhooks", WEBHOOK_LIST, manage__webhooks),
    PREPARED(POST, "warehouse/{w}/webhooks", WEBHOOK_CREATE, manage__webhook_prepare,
             manage__webhook_create),
    READ("warehouse/{w}/webhooks/{n}", WEBHOOK_SHOW, manage__webhook),
    CHANGE(DELETE, "warehouse/{w}/webhooks/{n}", WEBHOOK_DELETE, manage__webhook_delete),
    CHANGE(POST, "warehouse/{w}/webhooks/{n}/pause", WEBHOOK_PAUSE, manage__webhook_pause),
    CHANGE(POST, "warehouse/{w}/webhooks/{n}/resume", WEBHOOK_RESUME, manage__webhook_resume),
    READ("warehouse/{w}/pipelines", PIPELINE_LIST, manage__pipelines),
    WRITE(POST, "warehouse/{w}/pipelines", PIPELINE_CREATE, .prepare = manage__pipeline_prepare,
          .change_streams = manage__pipeline_create),
    READ("warehouse/{w}/pipelines/{n}", PIPELINE_SHOW, manage__pipeline),
    WRITE(PUT, "warehouse/{w}/pipelines/{n}", PIPELINE_REPLACE, .prepare = manage__pipeline_prepare,
          .change_streams = manage__pipeline_replace),
    STREAMS(DELETE, "warehouse/{w}/pipelines/{n}", PIPELINE_DELETE, manage__pipeline_delete),
    STREAMS(POST, "warehouse/{w}/pipelines/{n}/pause", PIPELINE_PAUSE, manage__pipeline_pause),
    STREAMS(POST, "warehouse/{w}/pipelines/{n}/resume", PIPELINE_RESUME, manage__pipeline_resume),
    STREAMS(POST, "warehouse/{w}/pipelines/{n}/rewind", PIPELINE_REWIND, manage__pipeline_rewind),
    STREAMS(POST, "warehouse/{w}/pipelines/{n}/replay", PIPELINE_REPLAY, manage__pipeline_replay),
    STREAMS(POST, "warehouse/{w}/pipelines/{n}/report", PIPELINE_REPORT, manage__pipeline_report),
    OBJECT("warehouse/{w}/namespaces/{ns}/protection", NAMESPACE),
    OBJECT("warehouse/{w}/namespaces/{ns}/tables/{t}/protection", TABLE),
    OBJECT("warehouse/{w}/namespaces/{ns}/views/{v}/protection", VIEW),
    READ("warehouse/{w}/namespaces/{ns}/tables/{t}/advice", TABLE_ADVICE, manage__advice),
    READ("warehouse/{w}/namespaces/{ns}/tables/{t}/delta-log", TABLE_DELTA_LOG, manage__delta_log),
    ROUTE(GET, "warehouse/{w}/namespaces/{ns}/tables/{t}/borrowers", BORROWER_LIST,
          .is_of_leader = true, .check = manage__borrowers),
    CHANGE(POST, "warehouse/{w}/namespaces/{ns}/tables/{t}/borrowers", BORROWER_REVOKE,
           manage__borrower_revoke),
    ROUTE(GET, "cost", COST_REPORT, .check = manage__cost),
    ROUTE(GET, "cost/focus", COST_REPORT, .check = manage__cost_focus),
    ROUTE(GET, "cost/focus/columns", COST_PRICES, .check = manage__cost_columns),
    READ("cost/prices", COST_PRICES, manage__prices),
    CHANGE(PUT, "cost/prices", COST_PRICES_SET, manage__prices_set),
    CHANGE(DELETE, "cost/prices", COST_PRICES_SET, manage__prices_set),
    READ("jobs", JOB_LIST, manage__jobs),
    JOBS(POST, "jobs", JOB_DEFINE, manage__job_define),
    READ("jobs/{n}", JOB_SHOW, manage__job),
    JOBS(DELETE, "jobs/{n}", JOB_DROP, manage__job_drop),
    JOBS(POST, "jobs/{n}/run", JOB_RUN, manage__job_run),
    JOBS(POST, "jobs/{n}/pause", JOB_PAUSE, manage__job_pause),
    JOBS(POST, "jobs/{n}/resume", JOB_RESUME, manage__job_resume),
    READ("tasks", TASK_LIST, manage__tasks),
    JOBS(POST, "tasks", TASK_SUBMIT, manage__task_submit),
    READ("tasks/{n}", TASK_SHOW, manage__task),
    JOBS(DELETE, "tasks/{n}", TASK_FORGET, manage__task_forget),
    READ("tasks/{n}/logs", TASK_LOGS, manage__task_logs),
    JOBS(POST, "tasks/{n}/logs", TASK_LOG, manage__task_say),
    JOBS(POST, "tasks/{n}/cancel", TASK_CANCEL, manage__task_cancel),
    JOBS(POST, "tasks/{n}/retry", TASK_RETRY, manage__task_retry),
    JOBS(POST, "tasks/{n}/checkpoint", TASK_CHECKPOINT, manage__task_checkpoint),
    JOBS(POST, "tasks/{n}/sources", TASK_SOURCES, manage__task_sources),
    JOBS(POST, "tasks/{n}/unneeded", TASK_UNNEEDED, manage__task_unneeded),
    JOBS(POST, "tasks/{n}/complete", TASK_COMPLETE, manage__task_complete),
    JOBS(POST, "tasks/{n}/fail", TASK_FAIL, manage__task_fail),
    READ("workers", WORKER_LIST, manage__workers),
    JOBS(POST, "workers", WORKER_REGISTER, manage__worker_register),
    JOBS(POST, "workers/{n}/heartbeat", WORKER_HEARTBEAT, manage__worker_heartbeat),
    JOBS(POST, "workers/{n}/claim", WORKER_CLAIM, manage__worker_claim),
    JOBS(POST, "pools/{n}", POOL_SIZE, manage__pool),
    JOBS(POST, "tenants/{n}", TENANT_WEIGH, manage__weight),
    READ("access", ACCESS_STATUS, manage__access_status),
    ACCESS(POST, "access", ACCESS_SWITCH, manage__access_switch),
    WRITE(POST, "access/init", ACCESS_INIT, .prepare = manage__token_prepare,
          .change_access = manage__access_init),
    READ("access/login", ACCESS_LOGIN, manage__logins),
    READ("access/whoami", ACCESS_WHOAMI, manage__whoami),
    READ("access/tokens", TOKEN_LIST, manage__tokens),
    WRITE(POST, "access/tokens", TOKEN_CREATE, .prepare = manage__token_prepare,
          .change_access = manage__token_create),
    ACCESS(DELETE, "access/tokens/{n}", TOKEN_REVOKE, manage__token_revoke),
    ROUTE(GET, "access/tenants", TENANT_LIST, .check = manage__tenants),
    READ("access/roles", ROLE_LIST, manage__roles),
    ACCESS(POST, "access/changes", ACCESS_CHANGE, manage__access_change),
    ROUTE(POST, "access/grants", ACCESS_LIST, .check = manage__grants),
    ROUTE(POST, "access/explain", ACCESS_EXPLAIN, .read = manage__explain),
    ROUTE(POST, "access/who-can", ACCESS_WHO_CAN, .check = manage__who_can),
    READ("audit", AUDIT_READ, manage__audit),
};

static const struct manage_route polaris_routes[] = {
    READ("catalogs", WAREHOUSE_LIST, manage__polaris_list),
    PREPARED(POST, "catalogs", WAREHOUSE_CREATE, manage__polaris_prepare, manage__polaris_create),
    READ("catalogs/{w}", WAREHOUSE_SHOW, manage__polaris_show),
    STREAMS(DELETE, "catalogs/{w}", WAREHOUSE_DROP, manage__warehouse_drop),
};

/* The policy API of Apache Polaris. */
static const struct manage_route policy_routes[] = {
    READ("{w}/namespaces/{ns}/policies", POLICY_LIST, manage__policies),
    CHANGE(POST, "{w}/namespaces/{ns}/policies", POLICY_CREATE, manage__policy_create),
    READ("{w}/namespaces/{ns}/policies/{n}", POLICY_SHOW, manage__policy),
    CHANGE(PUT, "{w}/namespaces/{ns}/policies/{n}", POLICY_UPDATE, manage__policy_update),
    CHANGE(DELETE, "{w}/namespaces/{ns}/policies/{n}", POLICY_DROP, manage__policy_drop),
    CHANGE(PUT, "{w}/namespaces/{ns}/policies/{n}/mappings", POLICY_ATTACH, manage__policy_attach),
    CHANGE(POST, "{w}/namespaces/{ns}/policies/{n}/mappings", POLICY_DETACH, manage__policy_detach),
    READ("{w}/applicable-policies", POLICY_APPLICABLE, manage__policies_applicable),
};

static const struct root {
    const char *path;
    const struct manage_route *routes;
    size_t count;
} roots[] = {{"/management/v1/", own_routes, COUNTOF(own_routes)},
             {"/api/management/v1/", polaris_routes, COUNTOF(polaris_routes)},
             {"/polaris/v1/", policy_routes, COUNTOF(policy_routes)},
             {"/api/catalog/polaris/v1/", policy_routes, COUNTOF(policy_routes)}};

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
    for (size_t i = 0; root != NULL && i < root->count; i++)
        if (matches(root->routes[i].path, path))
            buf_printf(&methods, "%s%s", methods.size > 0 ? ", " : "",
                       http_method_name(root->routes[i].method));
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
    for (size_t i = 0; root != NULL && i < root->count; i++)
        if (root->routes[i].method == method && matches(root->routes[i].path, *path))
            return &root->routes[i];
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
    return read_query(call);
}
