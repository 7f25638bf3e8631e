/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_access_command.c - what a node does for users and for the administrator. It calls
 * src/state/access and src/state/command in the order in which src/server/api does.
 *
 * The tables are in a warehouse of their own, so the model of world_catalog.c never meets them.
 */
#include "base/hash.h"
#include "sim/world_access_internal.h"
#include "state/access/manage.h"
#include "state/access/tokens.h"
#include "state/kv/cluster_version.h"
#include "state/kv/keys.h"

#include <inttypes.h>

static const struct catalog_options options = {.default_warehouse = {"guarded", 7},
                                               .idempotency_lifetime_ms =
                                                   UINT64_C(24) * 3600 * 1000,
                                               .page_size_max = 1000};
static const struct str level = {"n", 1};
static const char *const tables[USERS] = {"t0", "t1", "t2"};

/* --- callers --- */

status deed_hash(struct str data, struct diag *diag, unsigned char out[ACCESS_HASH_SIZE])
{
    const struct hash128 halves[] = {hash128(data, 1), hash128(data, 2)};
    (void)diag;
    memcpy(out, halves, ACCESS_HASH_SIZE);
    return OK;
}

const char *deed_subject(uint32_t actor)
{
    static const char *const subjects[] = {"user:u0", "user:acme/u1", "user:corp~u2", "user:admin"};
    ASSERT(actor < COUNTOF(subjects));
    return subjects[actor];
}

/* A token that is made again after its revocation is the same token. */
static struct access_new_token token_of(struct arena *arena, uint32_t actor)
{
    struct str text = str_from(deed_subject(actor));
    unsigned char *hash = arena_alloc(arena, ACCESS_HASH_SIZE);
    if (hash == NULL || !is_ok(deed_hash(text, NULL, hash)))
        ASSERT(false);
    return (struct access_new_token){text, {(const char *)hash, ACCESS_HASH_SIZE}};
}

void deed_identify(struct deed_call *call)
{
    static const struct str group = {"corp~team", 9};
    const struct deed *deed = call->try->deed;
    if (deed->kind == DEED_SET && deed->fact == FACT_INITIALIZED)
        call->caller = (struct access_caller){.proof = PROOF_BOOTSTRAP};
    else if (deed->actor == USER_OF_PROVIDER)
        call->caller = (struct access_caller){
            .proof = PROOF_OIDC, .user = STR("corp~u2"), .groups = &group, .group_count = 1};
    else
        call->caller = (struct access_caller){
            .proof = PROOF_TOKEN, .token_hash = token_of(&call->arena, deed->actor).hash};
    call->caller.address = STR("192.0.2.1");
}

static const struct json *parse(struct deed_call *call, struct str text)
{
    struct json_limits limits = json_limits_request();
    const struct json *value = NULL;
    if (!is_ok(json_parse(&call->arena, text, &limits, NULL, &value)))
        ASSERT(false);
    return value;
}

/* --- the tables: tarn's own work --- */

/* Each user gets a job and a pipeline, and one worker gets their tasks. */
static status prepare_work(struct deed_call *call, struct command_context *context)
{
    struct world_access *access = call->world->access;
    struct jobs_context jobs = context->jobs;
    struct pipelines_context streams = {.catalog = &context->catalog, .jobs = &jobs};
    struct jobs_worker worker = {.name = STR("w"),
                                 .queues = {STR("q"), STR(JOBS_STREAMS_QUEUE)},
                                 .queue_count = 2,
                                 .capacity.of[JOBS_CPU_MILLI] = 1000 * (USERS + 1)};
    struct pipelines_row pipeline;
    struct jobs_task task, *given = NULL;
    size_t count = 0;
    jobs.guard = (struct jobs_guard){.self = NULL}; /* the owners have no grants yet */
    TRY(catalog_warehouse_get(jobs.view, &call->arena, STR(""), &options, jobs.diag,
                              &streams.warehouse));
    for (uint32_t i = 0; i < USERS; i++) {
        struct str name = str_from(tables[i]);
        streams.owner.user = str_from(deed_subject(i));
        streams.owner.facts =
            i == USER_OF_PROVIDER ? STR("{\"groups\":[\"corp~team\"]}") : STR("{}");
        const struct jobs_definition job = {
            .name = name, .work = {.kind = STR("load"), .queue = STR("q"), .owner = streams.owner}};
        struct str body = arena_printf(&call->arena,
                                       "{\"name\":\"%s\",\"brokers\":\"b:1\",\"topics\":[\"c\"],"
                                       "\"namespace\":[\"n\"],\"table\":\"%s\"}",
                                       tables[i], tables[i]);
        TRY(jobs_define(&jobs, &job));
        TRY(jobs_run(&jobs, name, &task));
        jobs.index = i + 1; /* it becomes the pipeline's id */
        TRY(pipelines_create(&streams, parse(call, body), STR("")));
        TRY(pipelines_get(&streams, name, &pipeline));
        access->tasks[WAY_JOB][i] = task.id;
        access->tasks[WAY_PIPELINE][i] = pipeline.slots.items[0].task;
    }
    jobs.index = context->jobs.index;
    TRY(jobs_register(&jobs, &worker, &worker));
    TRY(jobs_claim(&jobs, worker.name, worker.session, 2 * USERS, &given, &count));
    ASSERT(count == 2 * USERS);
    access->fence_base = given[0].fence - jobs.index;
    return OK;
}

static status create_table(struct deed_call *call, struct command_context *context, uint32_t user)
{
    struct catalog_response response;
    struct str body = arena_printf(
        &call->arena, "{\"name\":\"%s\",\"schema\":{\"type\":\"struct\",\"fields\":[]}}",
        tables[user]);
    const struct catalog_request request = {
        .op = CATALOG_TABLE_CREATE, .ident = {&level, 1, STR("")}, .body = parse(call, body)};
    return catalog_mutate(&context->catalog, &request, &response);
}

/* A7 */
static status rebuild_table(struct deed_call *call, struct command_context *context, uint32_t user)
{
    struct catalog_response response;
    const struct catalog_request drop = {.op = CATALOG_TABLE_DROP,
                                         .ident = {&level, 1, str_from(tables[user])}};
    TRY(catalog_mutate(&context->catalog, &drop, &response));
    call->world->result->rare[SIM_RARE_WORLD_ACCESS_REBUILT] +=
        deed_fact_holds(&call->world->access->model, FACT_HIDDEN, user);
    return create_table(call, context, user);
}

static status prepare(struct command *command, struct command_context *context)
{
    struct deed_call *call = command->user;
    struct catalog_warehouse warehouse;
    struct catalog_response response;
    struct catalog_request request = {.op = CATALOG_NAMESPACE_CREATE,
                                      .body = parse(call, STR("{\"namespace\":[\"n\"]}"))};
    if (is_ok(catalog_warehouse_get(context->catalog.view, &call->arena, STR(""), &options, NULL,
                                    &warehouse)))
        return OK;
    TRY(catalog_warehouse_put(&context->catalog, options.default_warehouse, STR("file:///guarded"),
                              PUBLISH_ASYNC));
    TRY(catalog_mutate(&context->catalog, &request, &response));
    for (uint32_t i = 0; i < USERS; i++)
        TRY(create_table(call, context, i));
    request = (struct catalog_request){.op = CATALOG_VIEW_CREATE, .ident = {&level, 1, STR("")}};
    request.body = parse(call, STR("{\"name\":\"v\",\"schema\":{\"type\":\"struct\",\"fields\":[]},"
                                   "\"properties\":{},\"view-version\":{\"version-id\":1,"
                                   "\"timestamp-ms\":1,\"schema-id\":0,\"summary\":{},"
                                   "\"default-namespace\":[],\"representations\":[{\"type\":"
                                   "\"sql\",\"sql\":\"select 1\",\"dialect\":\"spark\"}]}}"));
    TRY(catalog_mutate(&context->catalog, &request, &response));
    return prepare_work(call, context);
}

/* --- changes of tokens, roles and grants --- */

static struct str statement(struct deed_call *call, const char *action, const char *privilege)
{
    uint32_t user = call->try->deed->user;
    return arena_printf(&call->arena,
                        "\"action\":\"%s\",\"subject\":\"%s\",\"privileges\":[\"%s\"],\"on\":{"
                        "\"type\":\"table\",\"namespace\":[\"n\"],\"name\":\"%s\"}",
                        action, deed_subject(user), privilege, tables[user]);
}

/* The members of a change of docs/reference/access-api.md, or of several with braces between
 * them. */
static struct str change_of(struct deed_call *call)
{
    const struct deed *deed = call->try->deed;
    const char *grant = deed->value ? "grant" : "revoke";
    if (deed->fact == FACT_ROLE)
        return STR("\"action\":\"create-role\",\"role\":\"r\"},{"
                   "\"action\":\"create-tenant\",\"tenant\":\"acme\"},{"
                   "\"action\":\"grant\",\"subject\":\"everyone\",\"privileges\":[\"work\"],"
                   "\"on\":{\"type\":\"server\"}");
    if (deed->fact == FACT_IN_TENANT)
        return arena_printf(
            &call->arena,
            "\"action\":\"set-tenant\",\"tenant\":\"%s\",\"on\":{\"type\":\"warehouse\"}",
            deed->value ? "acme" : "");
    if (deed->fact == FACT_ROLE_GRANTED)
        return arena_printf(&call->arena,
                            "\"action\":\"%s\",\"subject\":\"role:r\",\"privileges\":[\"alter\"],"
                            "\"on\":{\"type\":\"namespace\",\"namespace\":[\"n\"]}",
                            grant);
    if (deed->fact == FACT_MEMBER)
        return arena_printf(&call->arena, "\"action\":\"%s\",\"role\":\"r\",\"subject\":\"%s\"",
                            deed->value ? "add-member" : "remove-member",
                            deed->user == USER_OF_PROVIDER ? "group:corp~team"
                                                           : deed_subject(deed->user));
    if (deed->fact == FACT_GRANTED)
        return statement(call, grant, "alter");
    return statement(call, deed->value ? "forbid" : "unforbid",
                     deed->fact == FACT_HIDDEN ? "describe" : "alter");
}

static enum access_rule_id rule_of(const struct deed *deed)
{
    if (deed->fact == FACT_TOKEN)
        return deed->value ? RULE_TOKEN_CREATE : RULE_TOKEN_REVOKE;
    return deed->fact == FACT_INITIALIZED ? RULE_ACCESS_INIT
           : deed->fact == FACT_ON        ? RULE_ACCESS_SWITCH
                                          : RULE_ACCESS_CHANGE;
}

static status authorize_set(struct command *command, struct access_context *access)
{
    (void)command;
    access->detail = STR("/access");
    return access_check_rule(access, NULL, NULL);
}

static status set(struct command *command, struct command_context *context)
{
    struct deed_call *call = command->user;
    struct arena *arena = &call->arena;
    struct access_context *access = &context->access;
    const struct deed *deed = call->try->deed;
    struct access_new_token token =
        token_of(arena, deed->fact == FACT_INITIALIZED ? ADMINISTRATOR : deed->user);
    struct buf answer;
    buf_init(&answer, arena, SIZE_MAX);
    if (command->rule == RULE_ACCESS_INIT)
        return access_init(access, parse(call, STR("{\"enabled\":false}")), &token, &answer);
    if (command->rule == RULE_ACCESS_SWITCH)
        return access_switch(access, deed->value);
    if (command->rule == RULE_TOKEN_REVOKE)
        return access_token_revoke(access,
                                   arena_printf(arena, "%016" PRIx64, key_read_u64(token.hash, 0)));
    if (command->rule == RULE_TOKEN_CREATE) {
        struct str body = arena_printf(arena, "{\"user\":\"%s\"}", deed_subject(deed->user));
        return access_token_create(access, parse(call, body), &token, &answer);
    }
    bool may_rebuild = false;
    if (deed->rebuilds)
        TRY(cluster_version_reached(context->catalog.view, CLUSTER_VERSION_0_5_1,
                                    context->catalog.diag, &may_rebuild));
    if (may_rebuild)
        return rebuild_table(call, context, deed->user);
    struct str change = change_of(call);
    struct str body = arena_printf(arena, "{\"changes\":[{%.*s}]}", STR_ARG(change));
    return access_change(access, parse(call, body), &answer);
}

/* --- commits and loads --- */

static void name_object(struct deed_call *call, enum catalog_op of_table, enum catalog_op of_view)
{
    const struct deed *deed = call->try->deed;
    bool is_view = deed->way == WAY_VIEW;
    call->request = (struct catalog_request){
        .op = is_view ? of_view : of_table,
        .ident = {&level, 1, str_from(is_view ? "v" : tables[deed->user])}};
}

/* The value is new, so a commit that is allowed always changes the table. */
static void write_commit(struct deed_call *call)
{
    const struct deed *deed = call->try->deed;
    struct str body = arena_printf(&call->arena,
                                   "{\"requirements\":[],\"updates\":[{\"action\":"
                                   "\"set-properties\",\"updates\":{\"p\":\"%td\"}}]}",
                                   deed - call->world->access->deeds);
    struct hash128 hash = hash128(body, deed->user);
    name_object(call, CATALOG_TABLE_COMMIT, CATALOG_VIEW_REPLACE);
    call->request.body = parse(call, body);
    call->request.has_idempotency_key = deed->key != 0;
    memcpy(call->request.idempotency_key.bytes, &deed->key, sizeof(deed->key));
    memcpy(call->request.fingerprint, &hash, sizeof(call->request.fingerprint));
}

static status authorize_commit(struct command *command, struct access_context *access)
{
    struct deed_call *call = command->user;
    call->run->committed = call->world->next_index - 1;
    return access_check_request(access, &call->request, command->fence.task != 0, &call->outcome);
}

static status commit(struct command *command, struct command_context *context)
{
    struct deed_call *call = command->user;
    struct catalog_response response = {0};
    TRY(command_request(command, context, &call->request, &response));
    return access_follow_request(&context->access, &response, &call->outcome);
}

/* The first entry of the model has made the tasks. */
static struct command_fence fence_of(const struct deed_call *call)
{
    const struct world_access *access = call->world->access;
    const struct deed *deed = call->try->deed;
    if (!deed_is_work(deed))
        return (struct command_fence){.task = 0};
    return (struct command_fence){.task = access->tasks[deed->way][deed->user],
                                  .fence = access->fence_base + access->model.states[1].index};
}

struct command deed_command(struct deed_call *call)
{
    static const struct command_operation prepares = {"ACCESS_PREPARE", prepare, NULL};
    static const struct command_operation sets = {"ACCESS_SET", set, authorize_set};
    static const struct command_operation commits = {"ACCESS_COMMIT", commit, authorize_commit};
    const struct deed *deed = call->try->deed;
    bool is_commit = deed->kind == DEED_COMMIT;
    if (!is_commit && deed->fact == FACT_PREPARED)
        return (struct command){.operation = &prepares, .user = call, .options = &options};
    if (is_commit)
        write_commit(call);
    return (struct command){.operation = is_commit ? &commits : &sets,
                            .user = call,
                            .options = &options,
                            .caller = &call->caller,
                            .rule = is_commit ? access_rule_of(call->request.op) : rule_of(deed),
                            .fence = fence_of(call),
                            .audit = &call->world->access->audit};
}

status deed_load(struct deed_call *call, struct kv_snapshot *snapshot)
{
    struct catalog_response response;
    struct access_context access = {.catalog = {.view = &snapshot->reader,
                                                .arena = &call->arena,
                                                .prng = &call->world->access->prng,
                                                .stamp = snapshot->meta.stamp,
                                                .options = &options,
                                                .diag = &call->diag},
                                    .caller = &call->caller};
    name_object(call, CATALOG_TABLE_LOAD, CATALOG_VIEW_LOAD);
    TRY(access_begin(&access, access_rule_of(call->request.op)));
    TRY(access_check_request(&access, &call->request, false, &call->outcome));
    return catalog_read(&access.catalog, &call->request, &response);
}
