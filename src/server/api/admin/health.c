/* SPDX-License-Identifier: Apache-2.0 */
/*
 * health.c - runs the health checks behind /livez, /readyz and /startupz.
 */
#include "server/api/admin/health.h"

#include "replica/node/outlook.h"

struct check {
    const char *name;
    const char *trouble; /* what is wrong and what to do, when it fails */
    unsigned endpoints;
    bool passes;
};

enum { CHECK_COUNT = 7 };

/* Fills in `node`; the texts of checks may point into it. */
static void run_checks(const struct admin *admin, struct node_status *node,
                       struct check out[CHECK_COUNT])
{
    node_status(admin->api->node, node);
    const struct check checks[CHECK_COUNT] = {
        {"started",
         "the node is still recovering its log, or waits for its cluster or a configured "
         "warehouse; its log output shows the cause",
         CHECK_READY | CHECK_START, atomic_load(admin->started)},
        {"log", "the write-ahead log cannot be written; see the logs, fix the disk, restart",
         CHECK_LIVE | CHECK_READY, !node->has_failed},
        {"leader", node->waits_for[0] != 0 ? node->waits_for : "no leader is known", CHECK_READY,
         node->is_ready},
        {"member",
         "this node is still joining its cluster, or far behind; stop no other node until it is "
         "done",
         CHECK_READY, !node->is_ready || !node->is_joining},
        {"disk", "the disk is nearly full: writes are refused until space is freed", CHECK_READY,
         !node->disk_full || outlook_tolerance(node) >= 0},
        {"publish", "metadata files pile up: the warehouses' storage is slow or failing",
         CHECK_READY, !publisher_is_stuck(admin->api->publisher)},
        {"drain", "the node is shutting down", CHECK_READY, !atomic_load(admin->draining)},
    };
    memcpy(out, checks, sizeof(checks));
}

/* Everybody may ask, so only the kinds are named. No condition makes a node unready: its cause may
 * be the same on all nodes, and they serve many clients in spite of it. */
static void list_conditions(const struct admin *admin, struct buf *text)
{
    struct buf all;
    board_read_all(admin->api->board, text->arena, &all);
    const struct finding *findings = BUF_ITEMS(all, struct finding);
    for (size_t i = 0; i < BUF_COUNT(all, struct finding); i++) {
        const struct condition_facts *facts = condition_facts(findings[i].kind);
        if (i == 0 || findings[i - 1].kind != findings[i].kind)
            buf_printf(text, "[%s] %s: see `tarn conditions`\n",
                       condition_severity_name(facts->severity), facts->name);
    }
}

void health_answer(const struct admin *admin, struct http_exchange *exchange, unsigned endpoint)
{
    struct check checks[CHECK_COUNT];
    struct node_status node;
    struct buf text;
    bool passes = true;
    buf_init(&text, exchange->arena, 16384);
    run_checks(admin, &node, checks);
    for (size_t i = 0; i < CHECK_COUNT; i++)
        passes = passes && ((checks[i].endpoints & endpoint) == 0 || checks[i].passes);
    bool verbose = !passes || str_starts(exchange->query, STR("verbose"));
    for (size_t i = 0; i < CHECK_COUNT && verbose; i++) {
        if ((checks[i].endpoints & endpoint) == 0)
            continue;
        buf_printf(&text, "[%s] %s%s%s\n", checks[i].passes ? "ok" : "FAIL", checks[i].name,
                   checks[i].passes ? "" : ": ", checks[i].passes ? "" : checks[i].trouble);
    }
    if (verbose && endpoint == CHECK_READY)
        list_conditions(admin, &text);
    buf_str(&text, passes ? STR("ok\n") : STR("failed\n"));
    const struct http_response response = {.status_code = passes ? 200 : 503,
                                           .content_type = STR("text/plain; charset=utf-8"),
                                           .body = buf_view(&text)};
    http_respond(exchange, &response);
}

/* Indices of LABEL_ENDPOINT. */
enum { ENDPOINT_LIVE, ENDPOINT_READY };

void health_set_metrics(const struct admin *admin)
{
    struct check checks[CHECK_COUNT];
    struct node_status node;
    run_checks(admin, &node, checks);
    for (size_t i = 0; i < CHECK_COUNT; i++) {
        uint32_t name = metrics_label(admin->metrics, LABEL_CHECK, str_from(checks[i].name));
        if ((checks[i].endpoints & CHECK_LIVE) != 0)
            metric_set(admin->metrics, METRIC_HEALTH_CHECK, metric_labels(ENDPOINT_LIVE, name, 0),
                       checks[i].passes);
        if ((checks[i].endpoints & CHECK_READY) != 0)
            metric_set(admin->metrics, METRIC_HEALTH_CHECK, metric_labels(ENDPOINT_READY, name, 0),
                       checks[i].passes);
    }
}
