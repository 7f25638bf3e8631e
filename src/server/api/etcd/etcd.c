/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd.c - opens etcd's API, and gives each request to a call or a stream.
 */
#include "server/api/etcd/etcd.h"

#include "server/api/etcd/etcd_call.h"
#include "server/api/etcd/etcd_keeper.h"
#include "server/api/etcd/etcd_stream.h"
#include "server/api/etcd/users/etcd_password.h"
#include "server/api/forward.h"

/* A new leader usually comes much sooner. A client that were told "no leader" meanwhile would read
 * all its keys again. */
enum { LEADERLESS_TIMEOUTS = 3 };

status etcd_open(struct etcd *etcd, const struct checking *checking,
                 const struct etcd_options *options, struct diag *diag)
{
    const struct etcd_method *method;
    etcd->node = checking->node;
    etcd->env = checking->env;
    etcd->log = checking->log;
    etcd->checking = checking;
    etcd->options = *options;
    for (size_t i = 0; (method = etcd_method_at(i)) != NULL; i++) {
        ASSERT(i < ETCD_METHODS_MAX);
        etcd->route_labels[i] = metrics_label(checking->metrics, LABEL_HTTP_ROUTE, method->path);
    }
    etcd->probe_label = metrics_label(checking->metrics, LABEL_HTTP_ROUTE, STR("/{probe}"));
    TRY(etcd_passwords_open(etcd, diag));
    TRY(etcd__deadlines_open(etcd->env, diag, &etcd->deadlines));
    return etcd_keeper_open(etcd, diag, &etcd->keeper);
}

void etcd_stop(struct etcd *etcd)
{
    etcd_keeper_stop(etcd->keeper);
}

void etcd_close(struct etcd *etcd)
{
    etcd_keeper_close(etcd->keeper);
    etcd__deadlines_close(etcd->deadlines);
    etcd_passwords_close(etcd);
    etcd->keeper = NULL;
    etcd->deadlines = NULL;
}

static struct grpc_error check_head(struct etcd *etcd, const struct http_exchange *exchange,
                                    bool needs_leader)
{
    struct grpc_error error = {GRPC_OK, ""};
    if (exchange->method != HTTP_METHOD_POST)
        return (struct grpc_error){GRPC_UNIMPLEMENTED, "Method Not Allowed"};
    if (!str_is_utf8(http_header_get(exchange, "client-api-version")))
        return (struct grpc_error){GRPC_INVALID_ARGUMENT, "etcdserver: invalid client api version"};
    if (needs_leader && node_lacks_leader(etcd->node, LEADERLESS_TIMEOUTS))
        return etcd__error_of(STATUS_NOT_LEADER, NULL);
    (void)grpc_check_timeout(exchange, &error);
    return error;
}

void etcd_handle(void *context, struct http_exchange *exchange)
{
    struct etcd *etcd = context;
    size_t number = 0;
    bool is_json = !grpc_is_request(exchange);
    const struct etcd_method *method = etcd_method_of(exchange, &number);
    if (method == NULL) {
        struct str text = arena_printf(exchange->arena, "tarn does not offer the method %.*s",
                                       STR_ARG(exchange->path));
        etcd__respond_error(exchange, is_json ? GRPC_NOT_FOUND : GRPC_UNIMPLEMENTED,
                            is_json ? STR("Not Found") : text);
        return;
    }
    exchange->route = etcd->route_labels[number];
    if (!is_json && forward_may(exchange)) /* else the node that has the client counts it */
        grpc_count_start(exchange, &etcd->tallies[number]);
    bool needs_leader = str_is(
        http_header_get(exchange, is_json ? "grpc-metadata-hasleader" : "hasleader"), "true");
    struct grpc_error error = check_head(etcd, exchange, needs_leader);
    if (error.code != GRPC_OK)
        etcd__respond_error(exchange, error.code, str_from(error.message));
    else if (method->stream != NULL || is_json)
        etcd_stream_begin(etcd, method, exchange, needs_leader);
    else
        etcd__call(etcd, method, exchange);
}
