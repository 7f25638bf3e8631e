/* SPDX-License-Identifier: Apache-2.0 */
/*
 * decision.c - the time of one decision of access control, over a state in LMDB with many grants.
 *
 * The state is made by the product's own commands, without a server. Each user has two roles.
 * Grants are on tables and namespaces, for users and roles, and one in twenty is a forbid.
 */
#include "base/hash.h"
#include "bench.h"
#include "replica/storage/lmdb_store.h"
#include "state/access/manage.h"
#include "state/access/tokens.h"

enum { NAMESPACES = 100, USERS = 1000, ROLES = 100, BATCH = 500 };

struct scene {
    struct bench *bench;
    struct diag *diag;
    struct kv_store *store;
    struct kv_snapshot *snapshot;
    struct arena arena;
    struct catalog_options options;
    struct access_caller admin;
    struct access_context access;
    uint32_t tables;
    struct hash128 hashes[USERS][2]; /* they stand for the SHA-256 of each user's token */
};

static status begin(struct scene *scene, bool writes)
{
    struct catalog_context *context = &scene->access.catalog;
    arena_reset(&scene->arena);
    TRY(kv_store_snapshot(scene->store, scene->diag, &scene->snapshot));
    scene->access = (struct access_context){.catalog = {.view = &scene->snapshot->reader,
                                                        .arena = &scene->arena,
                                                        .prng = &scene->bench->prng,
                                                        .stamp = {UINT64_C(1) << 56},
                                                        .options = &scene->options,
                                                        .diag = scene->diag},
                                            .caller = &scene->admin};
    if (!writes)
        return OK;
    TRY(kv_batch_create(&scene->arena, context->view, scene->diag, &context->batch));
    context->view = kv_batch_reader(context->batch);
    return OK;
}

static status apply(struct scene *scene)
{
    struct buf payload;
    buf_init(&payload, &scene->arena, SIZE_MAX);
    kv_payload_encode(scene->access.catalog.batch, scene->access.catalog.stamp, NULL, &payload);
    struct kv_entry entry = {scene->snapshot->meta.applied_index + 1, 1, buf_view(&payload)};
    kv_snapshot_close(scene->snapshot);
    scene->snapshot = NULL;
    TRY(buf_finish(&payload, "a log entry", scene->diag));
    return kv_store_apply(scene->store, &entry, 1, scene->diag);
}

static const struct json *parsed(struct scene *scene, struct str text)
{
    struct json_limits limits = json_limits_request();
    const struct json *json = NULL;
    return is_ok(json_parse(&scene->arena, text, &limits, scene->diag, &json)) ? json : NULL;
}

static struct catalog_ident table_of(struct scene *scene, uint64_t number)
{
    struct str *level = ARENA_NEW(&scene->arena, struct str);
    *level = arena_printf(&scene->arena, "n%u", (unsigned)(number % NAMESPACES));
    return (struct catalog_ident){level, 1, arena_printf(&scene->arena, "t%u", (unsigned)number)};
}

static status make_tables(struct scene *scene)
{
    struct catalog_response response;
    for (uint32_t i = 0; i < scene->tables; i++) {
        struct buf body;
        TRY(begin(scene, true));
        struct catalog_context *context = &scene->access.catalog;
        struct catalog_ident table = table_of(scene, i);
        struct catalog_request request = {
            .op = CATALOG_NAMESPACE_CREATE,
            .body = parsed(scene, arena_printf(&scene->arena, "{\"namespace\":[\"n%u\"]}", i))};
        if (i == 0)
            TRY(catalog_warehouse_put(context, STR("lake"), STR("file:///lake"), PUBLISH_ASYNC));
        if (i < NAMESPACES)
            TRY(catalog_mutate(context, &request, &response));
        buf_init(&body, &scene->arena, SIZE_MAX);
        bench_create_body(&body, table.name.data);
        request = (struct catalog_request){.op = CATALOG_TABLE_CREATE,
                                           .ident = {table.levels, 1},
                                           .body = parsed(scene, buf_view(&body))};
        TRY(catalog_mutate(context, &request, &response));
        TRY(apply(scene));
    }
    return OK;
}

static struct access_new_token token_of(const struct scene *scene, uint64_t user)
{
    return (struct access_new_token){STR("-"),
                                     {(const char *)scene->hashes[user], ACCESS_HASH_SIZE}};
}

/* The first user is the administrator. */
static status make_users(struct scene *scene)
{
    struct access_context *access = &scene->access;
    struct buf answer;
    TRY(begin(scene, true));
    buf_init(&answer, &scene->arena, SIZE_MAX);
    scene->admin.proof = PROOF_BOOTSTRAP;
    TRY(access_begin(access, RULE_ACCESS_INIT));
    struct access_new_token token = token_of(scene, 0);
    TRY(access_init(access, NULL, &token, &answer));
    TRY(apply(scene));
    scene->admin = (struct access_caller){PROOF_TOKEN, .token_hash = token.hash};
    TRY(begin(scene, true));
    buf_init(&answer, &scene->arena, SIZE_MAX);
    TRY(access_begin(access, RULE_TOKEN_CREATE));
    for (unsigned i = 1; i < USERS; i++) {
        struct str body = arena_printf(&scene->arena, "{\"user\":\"u%u\"}", i);
        scene->hashes[i][0] = hash128(body, 0);
        token = token_of(scene, i);
        TRY(access_token_create(access, parsed(scene, body), &token, &answer));
    }
    return apply(scene);
}

static void write_change(struct scene *scene, uint32_t number, struct buf *out)
{
    struct prng *prng = &scene->bench->prng;
    unsigned role = (unsigned)prng_below(prng, ROLES);
    if (number < ROLES) {
        buf_printf(out, "{\"action\":\"create-role\",\"role\":\"r%u\"}", number);
    } else if (number < ROLES + 2 * USERS) {
        buf_printf(out, "{\"action\":\"add-member\",\"role\":\"r%u\",\"subject\":\"u%u\"}", role,
                   number % USERS);
    } else {
        struct catalog_ident table = table_of(scene, prng_below(prng, scene->tables));
        bool is_user = prng_below(prng, 2) == 0;
        buf_printf(out,
                   "{\"action\":\"%s\",\"subject\":\"%s%u\",\"privileges\":[\"append\"],\"on\":{"
                   "\"type\":\"%s\",\"namespace\":[\"%s\"],\"name\":\"%s\"}}",
                   prng_below(prng, 20) == 0 ? "forbid" : "grant", is_user ? "u" : "role:r",
                   is_user ? (unsigned)prng_below(prng, USERS) : role,
                   prng_below(prng, 20) == 0 ? "namespace" : "table", table.levels[0].data,
                   table.name.data);
    }
}

static status make_grants(struct scene *scene, uint32_t grants)
{
    for (uint32_t first = 0; first < ROLES + 2 * USERS + grants; first += BATCH) {
        struct buf body;
        TRY(begin(scene, true));
        buf_init(&body, &scene->arena, SIZE_MAX);
        for (uint32_t i = first; i < first + BATCH; i++) {
            buf_str(&body, i == first ? STR("{\"changes\":[") : STR(","));
            write_change(scene, i, &body);
        }
        buf_str(&body, STR("]}"));
        TRY(access_begin(&scene->access, RULE_ACCESS_CHANGE));
        TRY(access_change(&scene->access, parsed(scene, buf_view(&body)), &body));
        TRY(apply(scene));
    }
    return OK;
}

enum { DECISION, CHECK, PARTS };

/* A random user asks for `append` on a random table. */
static status decide_once(struct scene *scene, struct bench_samples samples[PARTS], size_t *allowed)
{
    struct bench *bench = scene->bench;
    struct access_caller caller = {
        PROOF_TOKEN, .token_hash = token_of(scene, 1 + prng_below(&bench->prng, USERS - 1)).hash};
    struct access_context access = {.catalog = scene->access.catalog, .caller = &caller};
    struct access_object warehouse;
    struct access_object table;
    struct access_held held;
    arena_rewind(&scene->arena, 64 << 10);
    struct catalog_ident ident = table_of(scene, prng_below(&bench->prng, scene->tables));
    uint64_t begun_ns = bench_now_ns(bench);
    TRY(access_begin(&access, RULE_TABLE_COMMIT));
    TRY(access_warehouse(&access, STR("lake"), &warehouse));
    TRY(access_find(&access, &warehouse, ACCESS_TABLE, &ident, &table));
    uint64_t found_ns = bench_now_ns(bench);
    TRY(access_held(&access, &table, &held));
    uint64_t ended_ns = bench_now_ns(bench);
    *allowed += (held.privileges & PRIVILEGE_APPEND) != 0 ? 1 : 0;
    bench_samples_add(&samples[DECISION], (double)(ended_ns - found_ns) / 1000);
    bench_samples_add(&samples[CHECK], (double)(ended_ns - begun_ns) / 1000);
    return OK;
}

static status measure(struct scene *scene, uint32_t grants)
{
    struct bench *bench = scene->bench;
    struct bench_samples samples[PARTS] = {{.count = 0}};
    struct str name = bench_text(bench, "%u grants", grants);
    size_t allowed = 0;
    status result = OK;
    for (uint32_t i = 0; i < 2 * grants && is_ok(result); i++)
        result = decide_once(scene, samples, &allowed);
    bench_record(bench, name, "decision_p50_us", bench_samples_rank(&samples[DECISION], 0.5), "us");
    bench_record(bench, name, "decision_p99_us", bench_samples_rank(&samples[DECISION], 0.99),
                 "us");
    bench_record(bench, name, "check_p50_us", bench_samples_rank(&samples[CHECK], 0.5), "us");
    bench_record(bench, name, "check_p99_us", bench_samples_rank(&samples[CHECK], 0.99), "us");
    bench_record(bench, name, "allowed", (double)allowed / (2.0 * grants), "ratio");
    for (size_t i = 0; i < PARTS; i++)
        bench_samples_deinit(&samples[i]);
    return result;
}

status bench_measure_decisions(struct bench *bench, struct diag *diag)
{
    const struct lmdb_store_options options = {.create = true};
    uint32_t grants = bench->quick ? 1000 : 100000;
    struct scene *scene = ARENA_NEW(bench->arena, struct scene);
    status result;
    if (scene == NULL)
        return FAIL(diag, NOMEM, "no memory for the benchmark");
    scene->bench = bench;
    scene->diag = diag;
    scene->options.default_warehouse = STR("lake");
    scene->tables = grants / 10;
    arena_init(&scene->arena, allocator_heap(), 1 << 30);
    bench_progress(bench, "making %u grants", grants);
    TRY_OUT(result, lmdb_store_open(bench->env, bench_text(bench, "%s/grants", bench->folder).data,
                                    &options, allocator_heap(), diag, &scene->store));
    TRY_OUT(result, make_tables(scene));
    TRY_OUT(result, make_users(scene));
    TRY_OUT(result, make_grants(scene, grants));
    TRY_OUT(result, begin(scene, false));
    for (uint32_t round = 0; round < bench->repeat; round++)
        TRY_OUT(result, measure(scene, grants));
out:
    kv_snapshot_close(scene->snapshot);
    kv_store_close(scene->store);
    arena_deinit(&scene->arena);
    return result;
}
