/* SPDX-License-Identifier: Apache-2.0 */
/*
 * admin.c - the routes of the admin port.
 */
#include "server/api/admin/admin.h"

#include "server/api/admin/cluster.h"
#include "server/api/admin/health.h"
#include "server/api/console/console.h"
#include "server/api/debug/debug.h"

static void expose_metrics(const struct admin *admin, struct http_exchange *exchange)
{
    struct buf text;
    struct diag diag = {0};
    struct str accept = http_header_get(exchange, "accept");
    enum metrics_format format =
        metrics_format_of(accept.data == NULL ? (struct str){"", 0} : accept);
    buf_init(&text, exchange->arena, 8 << 20);
    admin_write_metrics(admin, format, &text);
    status result = buf_finish(&text, "the metrics", &diag);
    if (!is_ok(result)) {
        http_respond_status(exchange, result.code, &diag);
        return;
    }
    const struct http_response response = {.status_code = 200,
                                           .content_type = str_from(metrics_content_type(format)),
                                           .body = buf_view(&text)};
    http_respond(exchange, &response);
}

bool admin_is_probe(const struct http_exchange *exchange)
{
    return (exchange->method == HTTP_METHOD_GET || exchange->method == HTTP_METHOD_HEAD) &&
           !str_starts(exchange->path, STR("/v1/")) && !console_owns(exchange);
}

void admin_handle(void *context, struct http_exchange *exchange)
{
    const struct admin *admin = context;
    struct diag diag = {0};
    if (cluster_handle(admin, exchange) || debug_handle(admin->debug, exchange) ||
        console_handle(admin->console, exchange))
        return;
    if (exchange->method != HTTP_METHOD_GET && exchange->method != HTTP_METHOD_HEAD) {
        http_respond_status(exchange, STATUS_METHOD_NOT_ALLOWED, NULL);
    } else if (str_is(exchange->path, "/livez")) {
        health_answer(admin, exchange, CHECK_LIVE);
    } else if (str_is(exchange->path, "/readyz") || str_is(exchange->path, "/healthz")) {
        health_answer(admin, exchange, CHECK_READY);
    } else if (str_is(exchange->path, "/startupz")) {
        health_answer(admin, exchange, CHECK_START);
    } else if (str_is(exchange->path, "/metrics")) {
        expose_metrics(admin, exchange);
    } else {
        status none = FAIL(
            &diag, NOT_FOUND,
            "no such route on the admin port; try /livez /readyz /startupz /metrics /v1/cluster");
        http_respond_status(exchange, none.code, &diag);
    }
}
