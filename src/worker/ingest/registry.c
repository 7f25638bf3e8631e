/* SPDX-License-Identifier: Apache-2.0 */
/*
 * registry.c - GET requests to a schema registry.
 *
 * I1  NOT_FOUND rejects a message, so only the registry's own word counts: a 404 with one of its
 *     error codes for a missing schema, subject or version. A wrong URL or a proxy gives a 404,
 *     too.
 * I2  Such an answer is remembered for MISSING_MS, so that a run of bad messages costs one request.
 *
 * API: https://docs.confluent.io/platform/current/schema-registry/develop/api.html
 */
#include "worker/ingest/registry.h"

#include "base/base64.h"
#include "base/hash.h"
#include "io/env/env.h"
#include "io/net/http/http_client.h"

enum {
    ANSWER_BYTES_MAX = 8 << 20,
    TIMEOUT_MS = 10000,
    MISSING_MS = 10000,
    MISSING_MAX = 256,
    CODE_NO_SUBJECT = 40401,
    CODE_NO_SCHEMA = 40403 /* between them: no such version */
};

struct missing {
    uint64_t path_hash;
    uint64_t until_ns;
};
struct registry {
    struct format_registry base;
    const struct pipeline_definition *definition;
    /* The definition's authority is that of the brokers. The registry's certificate may come from
     * it or from a public one, so there is a client for each. The first is the last that worked. */
    struct http_client *client, *other_client;
    struct missing missing[MISSING_MAX];
};

static status authorization_of(const struct pipeline_definition *definition, struct arena *arena,
                               struct diag *diag, struct str *out)
{
    struct str text = arena_printf(
        arena, "%.*s:%.*s", STR_ARG(definition->registry_user),
        (int)definition->registry_password.size,
        definition->registry_password.size > 0 ? definition->registry_password.data : "");
    if (text.data != NULL)
        text = base64_encode(arena, text.data, text.size);
    if (text.data != NULL)
        text = arena_printf(arena, "Basic %.*s", STR_ARG(text));
    if (text.data == NULL)
        return FAIL(diag, NOMEM, "could not allocate a request to the schema registry");
    *out = text;
    return OK;
}

static status call(struct registry *r, struct str path, struct arena *arena, struct diag *diag,
                   struct http_client_answer *out)
{
    struct http_header headers[2] = {
        {STR("Accept"), STR("application/vnd.schemaregistry.v1+json, application/json")},
        {STR("Authorization"), STR("")}};
    struct str base = r->definition->registry;
    while (str_ends(base, STR("/")))
        base.size--;
    struct http_client_request request = {
        .method = "GET",
        .url = arena_printf(arena, "%.*s%.*s", STR_ARG(base), STR_ARG(path)).data,
        .headers = headers,
        .header_count = r->definition->registry_user.size > 0 ? 2 : 1};
    if (request.url == NULL)
        return FAIL(diag, NOMEM, "could not allocate a request to the schema registry");
    if (request.header_count == 2)
        TRY(authorization_of(r->definition, arena, diag, &headers[1].value));
    struct diag why = {.count = 0};
    status result = http_client_call(r->client, &request, arena, &why, out);
    if (result.code == STATUS_UNAVAILABLE && r->other_client != NULL &&
        is_ok(http_client_call(r->other_client, &request, arena, NULL, out))) {
        struct http_client *worked = r->other_client;
        r->other_client = r->client;
        r->client = worked;
        return OK;
    }
    if (!is_ok(result))
        return FAIL(diag, UNAVAILABLE, "could not ask the schema registry: %s",
                    diag_message(&why, result.code));
    return OK;
}

static bool says_missing(const struct http_client_answer *answer, struct arena *arena)
{
    const struct json_limits limits = json_limits_request();
    const struct json *error = NULL;
    int64_t code = 0;
    return answer->status_code == 404 &&
           is_ok(json_parse(arena, answer->body, &limits, NULL, &error)) &&
           json_as_i64(json_get(error, "error_code"), &code) && code >= CODE_NO_SUBJECT &&
           code <= CODE_NO_SCHEMA;
}

static status get(struct format_registry *self, struct str path, struct arena *arena,
                  struct diag *diag, struct str *out_body)
{
    struct registry *r = CONTAINER_OF(self, struct registry, base);
    struct env *env = env_linux();
    uint64_t hash = hash128(path, 0).low;
    struct missing *missing = &r->missing[hash % MISSING_MAX];
    struct http_client_answer answer;
    if (missing->path_hash == hash && env->ops->monotonic_ns(env) < missing->until_ns)
        return FAIL(diag, NOT_FOUND, "the schema registry does not have %.*s", STR_ARG(path));
    TRY(call(r, path, arena, diag, &answer));
    if (says_missing(&answer, arena)) {
        *missing =
            (struct missing){hash, env->ops->monotonic_ns(env) + MISSING_MS * UINT64_C(1000000)};
        return FAIL(diag, NOT_FOUND, "the schema registry does not have %.*s", STR_ARG(path));
    }
    if (answer.status_code == 401 || answer.status_code == 403)
        return FAIL(diag, DENIED,
                    "the schema registry refuses GET %.*s with status %d; check \"registry-user\" "
                    "and \"registry-password\"",
                    STR_ARG(path), answer.status_code);
    if (answer.status_code != 200)
        return FAIL(diag, UNAVAILABLE, "the schema registry answers GET %.*s with status %d%s",
                    STR_ARG(path), answer.status_code,
                    answer.status_code < 500 && answer.status_code != 429
                        ? "; check the URL in \"registry\""
                        : "");
    *out_body = answer.body;
    return OK;
}

status registry_open(const struct pipeline_definition *definition, struct diag *diag,
                     struct format_registry **out)
{
    struct http_client_config config = {.timeout_ms = TIMEOUT_MS,
                                        .body_bytes_max = ANSWER_BYTES_MAX,
                                        .tls = {.ca_text = definition->ca_certificate}};
    struct registry *r = mem_zalloc(sizeof(*r));
    if (r == NULL)
        return FAIL(diag, NOMEM, "could not allocate the client of the schema registry");
    r->base.get = get;
    r->definition = definition;
    status result = http_client_open(&config, diag, &r->client);
    if (is_ok(result) && config.tls.ca_text.size > 0 &&
        str_starts(definition->registry, STR("https://"))) {
        config.tls.ca_text = STR("");
        result = http_client_open(&config, diag, &r->other_client);
    }
    if (is_ok(result))
        *out = &r->base;
    else
        registry_close(&r->base);
    return result;
}

void registry_close(struct format_registry *registry)
{
    if (registry == NULL)
        return;
    struct registry *r = CONTAINER_OF(registry, struct registry, base);
    http_client_close(r->client);
    http_client_close(r->other_client);
    mem_free(r);
}
