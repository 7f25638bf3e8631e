/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_probe.c - /version, /health, /livez and /readyz on the clients' port, with etcd's texts.
 */
#include "server/api/etcd/operations/etcd_operations.h"

enum check { DATA_CORRUPTION, SERIALIZABLE_READ, LINEARIZABLE_READ, NON_LEARNER, CHECK_COUNT };
static const char *const check_names[CHECK_COUNT] = {"data_corruption", "serializable_read",
                                                     "linearizable_read", "non_learner"};
enum { LIVE_CHECKS = 1 << SERIALIZABLE_READ, READY_CHECKS = (1 << CHECK_COUNT) - 1 };
enum { TEXT_BYTES_MAX = 4096 };
static const uint64_t wait_max_ns = UINT64_C(7000000000); /* as for a request */

struct probe {
    struct etcd *etcd;
    unsigned checks;                  /* a bit for each that is asked for; 0: /health */
    const char *trouble[CHECK_COUNT]; /* NULL: it passes */
    struct keyspace_alarms alarms;
    struct node_status node;
    struct api_read read;
    struct diag diag;
};

/* `value` NULL: any. */
static bool has_parameter(struct str query, const char *name, const char *value)
{
    struct str pair;
    while (str_split(&query, '&', &pair)) {
        ptrdiff_t mark = str_find(pair, '=');
        size_t end = mark < 0 ? pair.size : (size_t)mark;
        if (str_is(str_slice(pair, 0, end), name) &&
            (value == NULL || str_is(str_from_pos(pair, end + 1), value)))
            return true;
    }
    return false;
}

/* The checks that a path names; 0: it is no path of checks. */
static unsigned checks_at(struct str path)
{
    bool is_live = str_starts(path, STR("/livez"));
    if (!is_live && !str_starts(path, STR("/readyz")))
        return 0;
    unsigned all = is_live ? LIVE_CHECKS : READY_CHECKS;
    struct str rest = str_from_pos(path, strlen(is_live ? "/livez" : "/readyz"));
    for (unsigned i = 0; i < CHECK_COUNT && str_starts(rest, STR("/")); i++)
        if (str_is(str_from_pos(rest, 1), check_names[i]))
            return all & 1U << i;
    return rest.size == 0 ? all : 0;
}

static void respond(struct http_exchange *exchange, int code, struct str type, struct str body)
{
    const struct http_response response = {.status_code = code, .content_type = type, .body = body};
    if (body.data == NULL)
        http_respond_status(exchange, STATUS_NOMEM, NULL);
    else
        http_respond(exchange, &response);
}

#define PLAIN STR("text/plain; charset=utf-8")

/* --- what this node knows by itself --- */

static void look(struct probe *probe, struct arena *arena)
{
    struct kv_snapshot *snapshot = NULL;
    node_status(probe->etcd->node, &probe->node);
    status result = node_read_applied(probe->etcd->node, NULL, &snapshot);
    if (is_ok(result)) {
        struct keyspace_context context = {.view = &snapshot->reader, .arena = arena};
        result = etcd__alarms(&context, &probe->node, &probe->alarms);
        kv_snapshot_close(snapshot);
    }
    if (!is_ok(result))
        probe->trouble[SERIALIZABLE_READ] = etcd__error_of(result.code, NULL).message;
    if (probe->node.has_failed)
        probe->trouble[SERIALIZABLE_READ] = "etcdserver: server stopped";
    /* It must not be restarted for that. */
    if (probe->node.is_waiting && probe->checks == LIVE_CHECKS)
        probe->trouble[SERIALIZABLE_READ] = NULL;
    for (size_t i = 0; i < probe->alarms.count; i++)
        if (probe->alarms.items[i].type == KEYSPACE_ALARM_CORRUPT)
            probe->trouble[DATA_CORRUPTION] = "alarm activated: CORRUPT";
    if (etcd__is_learner(&probe->node, probe->node.node_id))
        probe->trouble[NON_LEARNER] = "not supported for learner";
}

static bool is_serializable(const struct http_exchange *exchange)
{
    return has_parameter(exchange->query, "serializable", "true");
}

/* Why /health fails, as far as that is known; empty: it does not. */
static struct str health_reason(const struct probe *probe, struct http_exchange *exchange)
{
    for (size_t i = 0; i < probe->alarms.count; i++) {
        const struct keyspace_alarm *alarm = &probe->alarms.items[i];
        if (!has_parameter(exchange->query, "exclude", etcd__alarm_name(alarm->type)))
            return alarm->type == KEYSPACE_ALARM_NOSPACE ? STR("ALARM NOSPACE")
                                                         : STR("ALARM CORRUPT");
    }
    if (probe->node.leader_id == 0 && !is_serializable(exchange))
        return STR("RAFT NO LEADER");
    for (size_t i = SERIALIZABLE_READ; i <= LINEARIZABLE_READ; i++) {
        if (probe->trouble[i] == NULL)
            continue;
        struct str text = arena_printf(exchange->arena, "RANGE ERROR:%s", probe->trouble[i]);
        return text.data == NULL ? STR("RANGE ERROR:") : text;
    }
    return STR("");
}

/* --- answers --- */

static void answer_health(const struct probe *probe, struct http_exchange *exchange)
{
    struct str reason = health_reason(probe, exchange);
    bool passes = reason.size == 0;
    respond(exchange, passes ? 200 : 503, PLAIN,
            arena_printf(exchange->arena, "{\"health\":\"%s\",\"reason\":\"%.*s\"}%s",
                         passes ? "true" : "false", STR_ARG(reason), passes ? "" : "\n"));
}

static bool is_asked(const struct probe *probe, const struct http_exchange *exchange,
                     unsigned check)
{
    bool is_alone = str_rfind(exchange->path, '/') > 0;
    return (probe->checks & 1U << check) != 0 &&
           (is_alone || !has_parameter(exchange->query, "exclude", check_names[check]));
}

static void answer_checks(const struct probe *probe, struct http_exchange *exchange)
{
    struct buf text;
    bool passes = true;
    buf_init(&text, exchange->arena, TEXT_BYTES_MAX);
    for (unsigned i = 0; i < CHECK_COUNT; i++) {
        if (!is_asked(probe, exchange, i))
            continue;
        if (probe->trouble[i] == NULL)
            buf_printf(&text, "[+]%s ok\n", check_names[i]);
        else
            buf_printf(&text, "[-]%s failed: %s\n", check_names[i], probe->trouble[i]);
        passes = passes && probe->trouble[i] == NULL;
    }
    if (passes && !has_parameter(exchange->query, "verbose", NULL))
        buf_clear(&text);
    buf_str(&text, passes ? STR("ok\n") : STR("\n"));
    respond(exchange, passes ? 200 : 503, PLAIN, buf_view(&text));
}

static void answer(struct http_exchange *exchange)
{
    struct probe *probe = exchange->user;
    if (!is_ok(probe->read.result))
        probe->trouble[LINEARIZABLE_READ] =
            probe->read.result.code == STATUS_UNAVAILABLE
                ? "etcdserver: request timed out"
                : etcd__error_of(probe->read.result.code, NULL).message;
    if (probe->checks == 0)
        answer_health(probe, exchange);
    else
        answer_checks(probe, exchange);
}

static void check(struct etcd *etcd, struct http_exchange *exchange)
{
    struct probe *probe = ARENA_NEW(exchange->arena, struct probe);
    if (probe == NULL) {
        http_respond_status(exchange, STATUS_NOMEM, NULL);
        return;
    }
    exchange->user = probe;
    probe->etcd = etcd;
    probe->checks = checks_at(exchange->path);
    look(probe, exchange->arena);
    bool reads = probe->checks == 0
                     ? !is_serializable(exchange) && health_reason(probe, exchange).size == 0
                     : is_asked(probe, exchange, LINEARIZABLE_READ);
    if (reads && probe->node.leader_id == 0) {
        probe->trouble[LINEARIZABLE_READ] = "etcdserver: no leader";
        reads = false;
    }
    probe->read.borrows = true;
    probe->read.read.deadline_ns = exchange->start_ns + wait_max_ns;
    if (reads)
        reading_start(etcd->node, exchange, &probe->read, &probe->diag, answer);
    else
        answer(exchange);
}

/* --- entry --- */

bool etcd_is_probe(const struct http_exchange *exchange)
{
    return str_is(exchange->path, "/version") || str_is(exchange->path, "/health") ||
           str_is(exchange->path, "/metrics") || checks_at(exchange->path) != 0;
}

void etcd_probe(struct etcd *etcd, struct http_exchange *exchange)
{
    exchange->allow = STR("GET");
    exchange->route = etcd->probe_label;
    if (exchange->method != HTTP_METHOD_GET)
        respond(exchange, 405, PLAIN, STR("Method Not Allowed\n"));
    else if (str_is(exchange->path, "/version"))
        respond(exchange, 200, STR("application/json"),
                STR("{\"etcdserver\":\"" ETCD_VERSION "\",\"etcdcluster\":\"" ETCD_VERSION
                    "\",\"storage\":\"" ETCD_VERSION "\"}"));
    else if (str_is(exchange->path, "/metrics"))
        etcd__metrics(etcd, exchange);
    else
        check(etcd, exchange);
}
