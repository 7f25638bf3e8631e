/* SPDX-License-Identifier: Apache-2.0 */
/*
 * admin.c - requests to the brokers' admin API. https://pulsar.apache.org/admin-rest-api/
 */
#include "base/hash.h"
#include "io/pulsar/pulsar_internal.h"

enum { TIMEOUT_MS = 15000, REDIRECTS_MAX = 5, NO_SCHEMA_MS = 10000 };
/* Brokers describe an entry's transaction since https://github.com/apache/pulsar/pull/22762. */
enum { OLDEST_MAJOR = 4, VERSION_BYTES_MAX = 32 };

/* --- addresses --- */

static bool is_host(struct str host)
{
    for (size_t i = 0; i < host.size; i++) {
        char c = host.data[i], small = (char)(c | ('a' - 'A'));
        if (!(small >= 'a' && small <= 'z') && !(c >= '0' && c <= '9') && c != '.' && c != '-' &&
            c != '_')
            return false;
    }
    return host.size > 0;
}

/* The library throws an exception for a bad address, which would end the process. */
static status take_broker(struct pulsar *pulsar, struct str broker, struct diag *diag)
{
    ptrdiff_t colon = str_rfind(broker, ':');
    struct str host = colon < 0 ? broker : str_slice(broker, 0, (size_t)colon);
    uint64_t port = 1;
    if (!is_host(host) ||
        (colon >= 0 && !str_to_u64(str_from_pos(broker, (size_t)colon + 1), &port)) || port == 0 ||
        port > UINT16_MAX)
        return FAIL(diag, INVALID,
                    "\"%.*s\" is not the address of a broker: write pulsar://host:port,host:port",
                    STR_ARG(str_cut(broker, 200)));
    if (pulsar->options.admin_urls.size > 0)
        return OK;
    struct str url = arena_printf(
        &pulsar->arena, pulsar->has_tls ? "https://%.*s:8443" : "http://%.*s:8080", STR_ARG(host));
    buf_append(&pulsar->admin_urls, &url, sizeof(url));
    return url.data == NULL ? NO_MEMORY(diag) : OK;
}

static struct str without_slash(struct str url)
{
    while (str_ends(url, STR("/")))
        url.size--;
    return url;
}

status pulsar__admin_open(struct pulsar *pulsar, struct diag *diag)
{
    const struct pulsar_options *o = &pulsar->options;
    const struct http_client_config config = {.timeout_ms = TIMEOUT_MS,
                                              .tls = {.ca_text = o->ca_certificate,
                                                      .cert_text = o->client_certificate,
                                                      .key_text = o->client_key}};
    struct str one, rest = str_from_pos(o->brokers, (size_t)str_find(o->brokers, '/') + 2);
    buf_init(&pulsar->admin_urls, &pulsar->arena, SIZE_MAX);
    for (rest = without_slash(rest); str_split(&rest, ',', &one);)
        TRY(take_broker(pulsar, one, diag));
    for (rest = o->admin_urls; rest.size > 0 && str_split(&rest, ',', &one);) {
        one = without_slash(one);
        buf_append(&pulsar->admin_urls, &one, sizeof(one));
    }
    TRY(buf_finish(&pulsar->admin_urls, "the addresses of Pulsar", diag));
    TRY(TEXT_PRINTF(&pulsar->arena, pulsar->authorization, diag, "Bearer %s", o->token.data));
    return http_client_open(&config, diag, &pulsar->http);
}

/* --- requests --- */

static bool is_redirect(const struct http_client_answer *answer)
{
    return answer->status_code == 307 || answer->status_code == 308;
}

/* A broker names the one that has the topic. The token follows, but never from TLS to none. */
static status call(struct pulsar *pulsar, struct http_client_request request, struct diag *diag,
                   struct http_client_answer *out)
{
    for (int i = 0;; i++) {
        if (request.url == NULL)
            return NO_MEMORY(diag);
        TRY(http_client_call(pulsar->http, &request, &pulsar->scrap, diag, out));
        if (!is_redirect(out) || i == REDIRECTS_MAX)
            return OK;
        struct str next = http_client_header(out, "location");
        if (str_starts(str_from(request.url), STR("https://")) &&
            !str_starts(next, STR("https://")))
            return FAIL(diag, UNAVAILABLE, "it names another broker, without TLS");
        request.url = arena_copy(&pulsar->scrap, next).data;
    }
}

status pulsar__refuse(struct pulsar *pulsar, struct str about,
                      const struct http_client_answer *answer, struct diag *diag)
{
    const struct json *json = NULL;
    struct str reason = STR("");
    if (is_ok(json_parse_document(&pulsar->scrap, answer->body, NULL, &json)))
        (void)json_as_str(json_get(json, "reason"), &reason);
    const char *start = memmem(reason.data, reason.size, "Message: ", strlen("Message: "));
    if (start != NULL) /* before it is a title, and behind it a trace */
        reason = str_from_pos(reason, (size_t)(start - reason.data) + strlen("Message: "));
    if (str_find(reason, '\n') >= 0)
        reason.size = (size_t)str_find(reason, '\n');
    bool is_denied = answer->status_code == 401 || answer->status_code == 403;
    return FAIL(diag, UNAVAILABLE, "Pulsar's admin API answers %d for %.*s%.*s%s%.*s%s",
                answer->status_code, STR_ARG(pulsar->options.namespace),
                STR_ARG(str_cut(about, 150)), reason.size > 0 ? ": " : "",
                STR_ARG(str_cut(reason, 200)),
                is_denied      ? "; the pipeline needs a valid login that may consume there"
                : json == NULL ? "; check \"pulsar-admin\""
                               : "");
}

status pulsar__ask(struct pulsar *pulsar, const char *method, const char *kind, struct str rest,
                   struct str body, struct diag *diag, struct http_client_answer *out)
{
    const struct http_header headers[] = {{STR("Content-Type"), STR("application/json")},
                                          {STR("Authorization"), pulsar->authorization}};
    struct http_client_request request = {method, NULL, headers,
                                          1 + (pulsar->options.token.size > 0), body};
    size_t count = BUF_COUNT(pulsar->admin_urls, struct str);
    struct diag why;
    struct str base;
    status result;
    if (rest.data == NULL || body.data == NULL)
        return NO_MEMORY(diag);
    for (size_t tries = 0;; pulsar->admin_at = (pulsar->admin_at + 1) % count) {
        base = BUF_ITEMS(pulsar->admin_urls, struct str)[pulsar->admin_at];
        request.url = arena_printf(&pulsar->scrap, "%.*s/admin/v2/%s/%.*s%.*s", STR_ARG(base), kind,
                                   STR_ARG(pulsar->options.namespace), STR_ARG(rest))
                          .data;
        why.count = 0;
        result = call(pulsar, request, &why, out);
        if (is_ok(result) || ++tries == count)
            break;
    }
    if (!is_ok(result)) {
        out->status_code = 0;
        return FAIL(diag, UNAVAILABLE,
                    "no answer from Pulsar's admin API at %.*s (\"pulsar-admin\"): %s%s",
                    STR_ARG(str_cut(base, 200)), diag_message(&why, result.code),
                    str_starts(base, STR("https://"))
                        ? "; also check --pulsar-ca-cert, --pulsar-cert and --pulsar-key"
                        : "");
    }
    int code = out->status_code;
    return code / 100 == 2 || code == 404 || code == 409 || code / 100 == 5
               ? OK
               : pulsar__refuse(pulsar, rest, out, diag);
}

struct str pulsar__old_version(struct pulsar *pulsar)
{
    const struct http_header header = {STR("Authorization"), pulsar->authorization};
    struct str base = BUF_ITEMS(pulsar->admin_urls, struct str)[pulsar->admin_at], major;
    const struct http_client_request request = {
        "GET", arena_printf(&pulsar->scrap, "%.*s/admin/v2/brokers/version", STR_ARG(base)).data,
        &header, pulsar->options.token.size > 0, STR("")};
    struct http_client_answer answer;
    uint64_t number;
    if (!is_ok(call(pulsar, request, NULL, &answer)) || answer.status_code != 200)
        return STR("");
    struct str version = str_cut(str_trim(answer.body), VERSION_BYTES_MAX), rest = version;
    return is_host(version) && str_split(&rest, '.', &major) && str_to_u64(major, &number) &&
                   number < OLDEST_MAJOR
               ? version
               : STR("");
}

/* Another server says 404, too, but gives no reason. */
static bool is_absent(const struct http_client_answer *answer)
{
    return answer->status_code == 404 && str_starts(answer->body, STR("{\"reason\""));
}

status pulsar__get(struct pulsar *pulsar, const char *kind, struct str rest, struct diag *diag,
                   const struct json **out)
{
    struct http_client_answer answer;
    *out = NULL;
    TRY(pulsar__ask(pulsar, "GET", kind, rest, STR(""), diag, &answer));
    if (is_absent(&answer) && rest.size > 0)
        return OK;
    if (answer.status_code != 200 ||
        !is_ok(json_parse_document(&pulsar->scrap, answer.body, NULL, out)))
        return pulsar__refuse(pulsar, rest, &answer, diag);
    return OK;
}

/* A run of messages whose schema is gone costs one request. */
status pulsar__get_schema(struct source *self, struct str path, struct arena *arena,
                          struct diag *diag, struct str *out_body)
{
    struct pulsar *pulsar = pulsar__of(self);
    struct http_client_answer answer;
    uint64_t hash = hash128(path, 0).low;
    if (hash != pulsar->no_schema || pulsar__now_ms() >= pulsar->no_schema_ms) {
        arena_reset(&pulsar->scrap);
        struct str rest = arena_printf(&pulsar->scrap, "/%.*s", STR_ARG(path));
        TRY(pulsar__ask(pulsar, "GET", "schemas", rest, STR(""), diag, &answer));
        if (answer.status_code == 200) {
            return TEXT_COPY(arena, *out_body, answer.body, diag);
        }
        if (!is_absent(&answer))
            return pulsar__refuse(pulsar, rest, &answer, diag);
        pulsar->no_schema = hash;
        pulsar->no_schema_ms = pulsar__now_ms() + NO_SCHEMA_MS;
    }
    return FAIL(diag, NOT_FOUND, "Pulsar does not have %.*s", STR_ARG(path));
}
