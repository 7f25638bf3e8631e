/* SPDX-License-Identifier: Apache-2.0 */
/*
 * collect.c - asks each node for its records. Every request has a time limit, and none needs a
 * leader.
 *
 * Members know each other's API addresses. The API port of each says where its admin port is.
 */
#include "cli/debug/collect.h"

#include "base/redact.h"
#include "cli/access/bearer.h"
#include "cli/access/destination.h"
#include "cli/args.h"
#include "cli/client.h"
#include "cli/settings.h"
#include "io/net/http/http_client.h"
#include "server/recorder/record_json.h"
#include "server/recorder/ring.h"

#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

enum { TIMEOUT_MS = 5000, ANSWER_BYTES_MAX = 16 << 20, PAGES_MAX = 64 };

struct collector {
    struct cli *cli;
    struct bundle *bundle;
    bool with_texts;
    uint32_t timeout_ms;
};

#define SAY(...) arena_printf(collector->cli->arena, __VA_ARGS__)

static struct str clean(const struct collector *collector, struct str text)
{
    char *out = arena_alloc(collector->cli->arena, redact_capacity(text));
    return out == NULL ? STR("") : redact(NULL, text, out, redact_capacity(text));
}

static struct bundle_node *begin_node(struct collector *collector, const char *source)
{
    struct bundle_node *node = &collector->bundle->nodes[collector->bundle->count++];
    ASSERT(collector->bundle->count <= BUNDLE_NODES_MAX);
    *node =
        (struct bundle_node){.source = clean(collector, str_from(source)), .state = BUNDLE_MISSING};
    node->name = node->source;
    if (isatty(fileno(collector->cli->err)) == 1) {
        fprintf(collector->cli->err, "node %zu: reading ", collector->bundle->count);
        print_safe(collector->cli->err, node->source);
        fputc('\n', collector->cli->err);
    }
    return node;
}

/* Keeps the first problem. */
static bool went_well(const struct collector *collector, struct bundle_node *node, status result,
                      struct diag *diag)
{
    if (!is_ok(result) && node->problem.size == 0)
        node->problem = clean(collector, str_from(diag_message(diag, result.code)));
    diag_reset(diag);
    return is_ok(result);
}

static void take_records(const struct collector *collector, struct bundle_node *node,
                         struct str bytes)
{
    struct arena *arena = collector->cli->arena;
    struct diag diag = {.count = 0};
    (void)went_well(collector, node, records_find(bytes, arena, &diag, &node->records), &diag);
    struct str name =
        member_text(record_json(records_last(node->records, RECORD_ABOUT), arena), "name");
    if (name.size > 0)
        node->name = name;
}

static void from_folder(struct collector *collector, const char *folder)
{
    struct cli *cli = collector->cli;
    struct bundle_node *node = begin_node(collector, folder);
    struct diag diag = {.count = 0};
    struct ring_part part;
    struct str path = SAY("%s/" RING_FILE_NAME, folder);
    if (path.data == NULL ||
        !went_well(collector, node,
                   ring_read(cli->env, path.data, UINT64_MAX, RING_BYTES, cli->arena, &diag, &part),
                   &diag))
        return;
    take_records(collector, node, part.bytes);
    if (node->records.count == 0)
        node->problem = SAY("%.*s has no records", STR_ARG(path));
    else
        node->state = ring_is_held(cli->env, path.data) ? BUNDLE_RUNNING : BUNDLE_STOPPED;
}

/* --- running nodes --- */

struct port {
    struct cli *cli;
    struct str uri;
    struct http_client *http;
    struct http_header authorization;
};

/* `is_trusted`: the port belongs to the profile's cluster, and may get its token. */
static status port_open(const struct collector *collector, const char *uri, bool is_trusted,
                        struct diag *diag, struct port *out)
{
    struct cli as = *collector->cli;
    struct remote_options options = {.uri = uri};
    const struct http_client_config config = {.connect_timeout_ms = collector->timeout_ms,
                                              .timeout_ms = collector->timeout_ms,
                                              .body_bytes_max = ANSWER_BYTES_MAX,
                                              .tls = client_tls(&as)};
    *out = (struct port){.cli = collector->cli, .uri = str_from(uri)};
    if (uri == NULL)
        return FAIL(diag, NOMEM, "memory is exhausted");
    while (str_ends(out->uri, STR("/")))
        out->uri.size--;
    as.profile = is_trusted ? as.profile : NULL;
    TRY(bearer_choose(&as, &options, diag));
    collector->cli->token = as.token;
    if (options.token != NULL)
        out->authorization =
            (struct http_header){STR("authorization"), SAY("Bearer %s", options.token)};
    return http_client_open(&config, diag, &out->http);
}

static const struct json *json_of(struct arena *arena, struct str text)
{
    const struct json_limits limits = json_limits_request();
    const struct json *value = NULL;
    return is_ok(json_parse(arena, text, &limits, NULL, &value)) ? value : NULL;
}

/* INVALID: the port has answered with another status than 200. */
static status port_get(const struct port *port, const char *path, struct diag *diag,
                       struct http_client_answer *out)
{
    struct arena *arena = port->cli->arena;
    const struct http_client_request request = {
        .method = "GET",
        .url = arena_printf(arena, "%.*s%s", STR_ARG(port->uri), path).data,
        .headers = &port->authorization,
        .header_count = port->authorization.value.size > 0 ? 1 : 0};
    *out = (struct http_client_answer){.body = STR("")};
    if (request.url == NULL)
        return FAIL(diag, NOMEM, "memory is exhausted");
    TRY(http_client_call(port->http, &request, arena, diag, out));
    if (out->status_code == 200)
        return OK;
    return FAIL(diag, INVALID, "HTTP %d from %s: %.*s", out->status_code, request.url,
                STR_ARG(member_text(json_get(json_of(arena, out->body), "error"), "message")));
}

/* The memory has the newest records, and answers also while the disk hangs. The file is read from
 * its end, page by page, as far as that works. */
static void fetch_records(const struct collector *collector, const struct port *port,
                          struct bundle_node *node)
{
    struct diag diag = {.count = 0};
    struct http_client_answer answer;
    struct str parts[PAGES_MAX];
    struct buf all;
    size_t count = 0;
    if (went_well(collector, node, port_get(port, "/v1/debug/recorder", &diag, &answer), &diag))
        parts[count++] = answer.body;
    bool has_file = answer.status_code == 200 || answer.status_code == 503;
    for (uint64_t before = UINT64_MAX, bytes = 0; has_file && before > 0 && bytes < RING_BYTES;) {
        char path[64];
        (void)snprintf(path, sizeof(path), "/v1/debug/recorder?before=%" PRIu64, before);
        if (count == PAGES_MAX ||
            !went_well(collector, node, port_get(port, path, &diag, &answer), &diag) ||
            answer.body.size == 0 ||
            !str_to_u64(http_client_header(&answer, "tarn-position"), &before))
            break;
        parts[count++] = answer.body;
        bytes += answer.body.size;
    }
    buf_init(&all, collector->cli->arena, SIZE_MAX);
    while (count > 0)
        buf_str(&all, parts[--count]);
    take_records(collector, node, buf_view(&all));
}

/* /healthz and not /readyz, whose callers the node takes for load balancers. */
static void fetch_texts(const struct collector *collector, const struct port *port,
                        struct bundle_node *node)
{
    struct http_client_answer answer;
    (void)is_ok(port_get(port, "/healthz?verbose", NULL, &answer));
    node->texts[BUNDLE_HEALTH] = clean(collector, answer.body);
    if (is_ok(port_get(port, "/metrics", NULL, &answer)))
        node->texts[BUNDLE_METRICS] = clean(collector, answer.body);
}

/* Returns the node's list of members, or NULL. */
static const struct json *from_port(struct collector *collector, struct bundle_node *node,
                                    const char *uri, bool is_trusted)
{
    struct diag diag = {.count = 0};
    struct http_client_answer answer;
    struct port port;
    const struct json *members = NULL;
    if (!went_well(collector, node, port_open(collector, uri, is_trusted, &diag, &port), &diag))
        return NULL;
    if (went_well(collector, node, port_get(&port, "/v1/cluster", &diag, &answer), &diag)) {
        node->state = BUNDLE_RUNNING;
        node->texts[BUNDLE_CLUSTER] = clean(collector, answer.body);
        members = json_get(json_of(collector->cli->arena, answer.body), "members");
        for (size_t i = 0; i < json_size(members); i++)
            if (json_bool_or(json_at(members, i), "is-self", false) &&
                member_text(json_at(members, i), "name").size > 0)
                node->name = member_text(json_at(members, i), "name");
        fetch_records(collector, &port, node);
        if (collector->with_texts)
            fetch_texts(collector, &port, node);
    }
    http_client_close(port.http);
    return members;
}

static struct str host_in(struct str address)
{
    return str_slice(address, 0, (size_t)i64_max(str_rfind(address, ':'), 0));
}

static bool is_any_host(struct str host)
{
    return str_is(host, "0.0.0.0") || str_is(host, "[::]") || str_is(host, "::");
}

static bool is_local(const struct collector *collector, struct str host)
{
    struct str uri = SAY("http://%.*s", STR_ARG(host));
    return str_is(host, "::1") || (uri.data != NULL && destination_is_private(uri.data));
}

/* HOST:PORT. A node that listens on all addresses has the host of its peer address. */
static struct str api_address_of(const struct collector *collector, const struct json *member)
{
    struct str address = member_text(member, "api-address");
    if (str_find(address, ',') >= 0)
        address.size = (size_t)str_find(address, ',');
    if (str_starts(address, STR("http://")) || str_starts(address, STR("https://")))
        address = str_from_pos(address, (size_t)str_find(address, '/') + 2);
    if (!is_any_host(host_in(address)))
        return address;
    return SAY("%.*s%.*s", STR_ARG(host_in(member_text(member, "peer-address"))),
               STR_ARG(str_from_pos(address, host_in(address).size)));
}

static status find_admin_port(const struct collector *collector, const char *scheme,
                              struct str address, struct diag *diag, const char **out)
{
    struct http_client_answer answer;
    struct port port;
    if (address.size == 0)
        return FAIL(diag, NOT_FOUND, "its address is not known; name its admin port or its folder");
    TRY(port_open(collector, SAY("%s://%.*s", scheme, STR_ARG(address)).data, true, diag, &port));
    status asked = port_get(&port, "/management/v1/admin-address", diag, &answer);
    http_client_close(port.http);
    if (answer.status_code != 404)
        TRY(asked);
    diag_reset(diag);
    const struct json *admin = json_of(collector->cli->arena, answer.body);
    struct str host = member_text(admin, "host");
    if (json_u64_or(admin, "port", 0) == 0)
        return FAIL(diag, NOT_FOUND, "it does not say where its admin port is; name that port");
    if (is_local(collector, host) && !is_local(collector, host_in(address)))
        return FAIL(diag, UNAVAILABLE,
                    "its admin port listens only on its own machine; run the command there");
    bool is_v6 = !is_any_host(host) && str_find(host, ':') >= 0;
    *out = SAY("%s://%s%.*s%s:%" PRIu64, scheme, is_v6 ? "[" : "",
               STR_ARG(is_any_host(host) ? host_in(address) : host), is_v6 ? "]" : "",
               json_u64_or(admin, "port", 0))
               .data;
    return *out == NULL ? FAIL(diag, NOMEM, "memory is exhausted") : OK;
}

static void from_cluster(struct collector *collector)
{
    const char *first = destination_admin_uri(collector->cli);
    const char *scheme = str_starts(str_from(first), STR("https:")) ? "https" : "http";
    const struct json *members = from_port(collector, begin_node(collector, first), first, true);
    for (size_t i = 0; i < json_size(members) && collector->bundle->count < BUNDLE_NODES_MAX; i++) {
        const struct json *member = json_at(members, i);
        struct str address = api_address_of(collector, member);
        struct diag diag = {.count = 0};
        const char *uri = NULL;
        if (json_bool_or(member, "is-self", false))
            continue;
        struct bundle_node *node = begin_node(collector, SAY("%.*s", STR_ARG(address)).data);
        node->name = member_text(member, "name");
        if (!went_well(collector, node, find_admin_port(collector, scheme, address, &diag, &uri),
                       &diag))
            continue;
        node->source = clean(collector, str_from(uri));
        (void)from_port(collector, node, uri, true);
    }
}

/* --- the arguments --- */

static status read_file(struct cli *cli, const char *path, size_t size, struct diag *diag,
                        struct str *out)
{
    struct env_file *file = NULL;
    if (size > BUNDLE_BYTES_MAX)
        return FAIL(diag, TOO_LARGE, "it is larger than %d MiB", BUNDLE_BYTES_MAX >> 20);
    char *data = arena_alloc(cli->arena, size + 1);
    if (data == NULL)
        return FAIL(diag, NOMEM, "memory is exhausted");
    TRY(cli->env->ops->file_open(cli->env, path, 0, diag, &file));
    out->data = data;
    status result = cli->env->ops->file_read(cli->env, file, 0, data, size, diag, &out->size);
    cli->env->ops->file_close(cli->env, file);
    return result;
}

static int from_archive(struct collector *collector, const char *path, size_t size)
{
    struct cli *cli = collector->cli;
    struct diag diag = {.count = 0};
    struct str bytes = STR("");
    if (cli->args->word_count > 1)
        return print_problem(cli, CLI_USAGE, SAY("%s is a file", path).data, NULL,
                             "give one bundle, or any number of data folders and URLs");
    status result = read_file(cli, path, size, &diag, &bytes);
    if (is_ok(result))
        result = bundle_read(bytes, cli->arena, &diag, collector->bundle);
    if (is_ok(result))
        return CLI_OK;
    return print_problem(cli, CLI_FAILURE, SAY("cannot read the bundle %s", path).data,
                         diag_message(&diag, result.code),
                         "give a file that `tarn debug bundle` has made, a data folder or a URL");
}

static int from_word(struct collector *collector, const char *word)
{
    struct cli *cli = collector->cli;
    struct stat facts;
    if (str_starts(str_from(word), STR("http://")) || str_starts(str_from(word), STR("https://"))) {
        bool is_trusted =
            args_has(cli->args, "profile") || destination_is_same(word, destination_admin_uri(cli));
        (void)from_port(collector, begin_node(collector, word), word, is_trusted);
    } else if (stat(word, &facts) != 0) {
        return print_problem(cli, CLI_NOT_FOUND, SAY("there is no file or folder %s", word).data,
                             NULL,
                             "name a bundle, a data folder, or an admin port as http://HOST:PORT");
    } else if (S_ISDIR(facts.st_mode)) {
        from_folder(collector, word);
    } else {
        return from_archive(collector, word, (size_t)facts.st_size);
    }
    return CLI_OK;
}

int collect(struct cli *cli, bool with_texts, struct bundle **out)
{
    const char *timeout = args_get(cli->args, "timeout");
    uint64_t timeout_ms = TIMEOUT_MS;
    int exit_code = CLI_OK;
    if (timeout != NULL &&
        (!settings_duration_ms(timeout, &timeout_ms) || timeout_ms == 0 || timeout_ms > INT32_MAX))
        return print_problem(cli, CLI_USAGE, "--timeout takes a time such as 500ms or 10s", NULL,
                             NULL);
    struct collector collector = {cli, ARENA_NEW(cli->arena, struct bundle), with_texts,
                                  (uint32_t)timeout_ms};
    if (collector.bundle == NULL)
        return print_problem(cli, CLI_FAILURE, "memory is exhausted", NULL, NULL);
    collector.bundle->taken_ms = cli->env->ops->wall_ns(cli->env) / 1000000;
    if (cli->args->word_count == 0)
        from_cluster(&collector);
    for (size_t i = 0; i < cli->args->word_count && exit_code == CLI_OK; i++)
        exit_code = from_word(&collector, cli->args->words[i]);
    *out = collector.bundle;
    return exit_code;
}

int collect_need_any(struct cli *cli, const struct bundle *bundle)
{
    struct str problem = bundle->count > 0 ? bundle->nodes[0].problem : STR("");
    for (size_t i = 0; i < bundle->count; i++)
        if (bundle->nodes[i].state != BUNDLE_MISSING)
            return CLI_OK;
    bool is_denied = str_starts(problem, STR("HTTP 401")) || str_starts(problem, STR("HTTP 403"));
    return print_problem(
        cli, is_denied ? CLI_DENIED : CLI_UNAVAILABLE, "no node has given its records",
        arena_copy(cli->arena, problem).data,
        is_denied ? "give a token with the privilege `operate`: --token or --profile"
                  : "name the admin port of a running node, or the data folder of a stopped one");
}
