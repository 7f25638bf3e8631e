/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_span.c - the span of an exchange, with the names of OpenTelemetry's conventions
 * (https://opentelemetry.io/docs/specs/semconv/http/http-spans/).
 *
 * The query is never recorded, and the path only if it matches a route: both may hold a secret.
 */
#include "io/net/http/grpc.h"
#include "io/net/http/http_internal.h"

#include <stdio.h>

struct trace_scope http_exchange_scope(struct http_exchange *exchange)
{
    return span_share(&exchange->tracing.span);
}

void http__span_begin(struct tracer *tracer, struct http_exchange *exchange)
{
    struct http_tracing *tracing = &exchange->tracing;
    if (tracer == NULL)
        return;
    tracing->span =
        span_begin_root(tracer, tracing->has_parent ? &exchange->trace : NULL, exchange->start_ns);
    exchange->trace = tracing->span.scope.context;
}

/* An error of gRPC has only headers. The texts of a live exchange may be gone. */
static struct str grpc_error_of(const struct http_exchange *exchange,
                                const struct http_response *response)
{
    if (exchange->live != NULL || !exchange->ops->has_trailers || response->header_count == 0)
        return STR("");
    struct str code =
        http_headers_find(response->headers, response->header_count, STR("grpc-status"));
    return code.data == NULL || str_is(code, "0") ? STR("") : code;
}

/* Most refusals are the client's failure, not the server's. */
static enum span_worth worth_of_answer(int http, struct str grpc_error)
{
    uint64_t grpc = GRPC_OK;
    if (grpc_error.size > 0)
        (void)str_to_u64(grpc_error, &grpc);
    if (http == 409 || grpc == GRPC_ABORTED)
        return SPAN_CONFLICT;
    bool failed = http >= 500 || http == 429 || grpc == GRPC_UNKNOWN ||
                  grpc == GRPC_DEADLINE_EXCEEDED || grpc == GRPC_RESOURCE_EXHAUSTED ||
                  (grpc >= GRPC_UNIMPLEMENTED && grpc <= GRPC_DATA_LOSS);
    return failed ? SPAN_FAILED : SPAN_ORDINARY;
}

/* etcd's locks and elections answer when their turn has come. */
static bool waits_on_purpose(const struct http_exchange *exchange)
{
    return exchange->tracing.waits || exchange->live != NULL ||
           str_ends(exchange->path, STR("Lock/Lock")) ||
           str_ends(exchange->path, STR("/lock/lock")) ||
           str_ends(exchange->path, STR("Election/Campaign")) ||
           str_ends(exchange->path, STR("/election/campaign"));
}

static enum span_worth worth_of_time(const struct http_exchange *exchange, uint64_t ended_ns)
{
    const struct http_tracing *tracing = &exchange->tracing;
    if (ended_ns - exchange->start_ns < 1000000 || waits_on_purpose(exchange))
        return SPAN_ORDINARY;
    uint64_t route = exchange->route != 0 ? exchange->route : (uintptr_t)tracing->route_rest;
    return span_worth_of_time(&tracing->span, route * 8 + exchange->method, ended_ns, true);
}

enum { ROUTE_MAX = 200 };
static struct str route_of(const struct metrics *metrics, const struct http_exchange *exchange,
                           char text[ROUTE_MAX])
{
    const struct http_tracing *tracing = &exchange->tracing;
    if (tracing->route_root == NULL)
        return exchange->route == 0
                   ? STR("")
                   : metrics_label_value(metrics, LABEL_HTTP_ROUTE, exchange->route);
    (void)snprintf(text, ROUTE_MAX, "%s%s", tracing->route_root, tracing->route_rest);
    return str_from(text);
}

struct ending {
    int http; /* 0: the client has left without an answer */
    struct str grpc_error;
    enum span_worth worth;
    bool is_sampled;
    uint64_t ended_ns;
};

static void export(const struct metrics *metrics, const struct http_exchange *exchange,
                   const struct ending *end)
{
    static const char *const reasons[SPAN_WORTHS] = {"", "error", "conflict", "slow"};
    char route_text[ROUTE_MAX];
    char error[16] = "";
    struct str route = route_of(metrics, exchange, route_text);
    bool is_known = exchange->method != HTTP_METHOD_OTHER;
    struct str method = is_known ? str_from(http_method_name(exchange->method)) : STR("_OTHER");
    if (end->worth == SPAN_FAILED && end->http != 429)
        (void)snprintf(error, sizeof(error), "%d", end->http);
    const struct span_attribute attributes[] = {
        SPAN_TEXT("http.request.method", method),
        SPAN_TEXT("http.route", route),
        SPAN_TEXT("url.path", route.size > 0 ? exchange->path : STR("")),
        SPAN_TEXT("url.scheme", exchange->channel.has_tls ? STR("https") : STR("http")),
        SPAN_TEXT("client.address", exchange->client_address),
        SPAN_TEXT("user_agent.original", http_header_get(exchange, "user-agent")),
        SPAN_TEXT("tarn.request.id", exchange->request_id),
        SPAN_TEXT("tarn.grpc.status", end->grpc_error),
        SPAN_TEXT("tarn.kept", str_from(end->is_sampled ? "" : reasons[end->worth])),
        end->http != 0 ? SPAN_NUMBER("http.response.status_code", (uint64_t)end->http)
                       : SPAN_TEXT("tarn.unanswered", STR("true"))};
    bool has_parent = exchange->tracing.has_parent;
    span_end(&exchange->tracing.span,
             &(struct span_facts){
                 .name = is_known ? method : STR("HTTP"),
                 .subject = route,
                 .kind = SPAN_SERVER,
                 .ended_ns = end->ended_ns,
                 .error = error[0] != '\0' && end->grpc_error.size > 0 ? end->grpc_error
                                                                       : str_from(error),
                 .attributes = attributes,
                 .attribute_count = COUNTOF(attributes),
                 .trace_state = has_parent ? http_header_get(exchange, "tracestate") : STR("")});
}

bool http__span_end(const struct metrics *metrics, struct http_exchange *exchange,
                    const struct http_response *response, uint64_t ended_ns)
{
    struct span *span = &exchange->tracing.span;
    if (!span_is_recorded(span))
        return false;
    struct ending end = {.http = response->status_code,
                         .grpc_error = grpc_error_of(exchange, response),
                         .is_sampled = trace_is_sampled(&span->scope.context),
                         .ended_ns = ended_ns};
    end.worth = worth_of_answer(end.http, end.grpc_error);
    if (end.worth == SPAN_ORDINARY)
        end.worth = worth_of_time(exchange, ended_ns);
    if (!span_settle(span, end.worth))
        return false;
    export(metrics, exchange, &end);
    return true;
}
