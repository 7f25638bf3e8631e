/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_wrk_server.c - the server with a trivial handler, to be measured with wrk and h2load
 * (src/io/net/README.md).
 *
 *     http_wrk_server [threads]      prints its port, serves until stdin ends
 */
#include "io/net/http/grpc.h"
#include "io/net/http/http_server.h"
#include "io/net/pool.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>

struct context {
    struct pool *pool; /* one thread that answers what is asked for under /thread */
};

struct late {
    struct pool_task task;
    struct http_exchange *exchange;
};

static void answer_message(struct http_exchange *exchange, struct str message)
{
    struct buf buf;
    buf_init(&buf, exchange->arena, SIZE_MAX);
    grpc_message_begin(&buf);
    buf_str(&buf, message);
    grpc_respond(exchange, &buf);
}

/* GET answers 150 bytes, a call of gRPC its message, anything else its body. */
static void answer(struct http_exchange *exchange)
{
    static const char text[] =
        "{\"defaults\":{},\"overrides\":{\"prefix\":\"lake\"},\"endpoints\":[\"GET /v1/config\","
        "\"GET /v1/{prefix}/namespaces\",\"POST /v1/{prefix}/namespaces\"],\"n\":123}";
    struct http_response response = {.status_code = 200,
                                     .content_type = STR("application/json"),
                                     .body = {text, sizeof(text) - 1}};
    struct str message;
    struct grpc_error error;
    if (grpc_is_request(exchange)) {
        if (grpc_read_message(exchange, &message, &error))
            answer_message(exchange, message);
        else
            grpc_respond_error(exchange, error.code, str_from(error.message));
        return;
    }
    if (exchange->method != HTTP_METHOD_GET)
        response.body = exchange->body;
    http_respond(exchange, &response);
}

static void answer_late(struct pool_task *task)
{
    answer(CONTAINER_OF(task, struct late, task)->exchange);
}

static void handle(void *context, struct http_exchange *exchange)
{
    struct context *self = context;
    if (!str_is(exchange->path, "/thread")) {
        answer(exchange);
        return;
    }
    struct late *late = ARENA_NEW(exchange->arena, struct late);
    *late = (struct late){.task = {.run = answer_late}, .exchange = exchange};
    if (!is_ok(pool_submit(self->pool, &late->task, NULL)))
        answer(exchange);
}

static uint64_t answered(const struct metrics *metrics, enum http_method method)
{
    return metric_read(metrics, METRIC_HTTP_SERVER_REQUEST_DURATION,
                       metric_labels(method, 0, metric_http_code(200)));
}

int main(int argc, char **argv)
{
    struct diag diag = {.count = 0};
    struct metrics *metrics;
    struct http_server *server;
    struct context context;
    struct http_server_config config = {.host = "127.0.0.1",
                                        .threads = argc > 1 ? (uint32_t)atoi(argv[1]) : 1,
                                        .limits = http_limits_default()};
    if (!is_ok(metrics_create(&diag, &metrics)) ||
        !is_ok(pool_open(1, 1 << 16, &diag, &context.pool)) ||
        !is_ok(http_server_open(&config, handle, &context, NULL, metrics, &diag, &server))) {
        fprintf(stderr, "%s\n", diag.frames[0].text);
        return 1;
    }
    printf("%u\n", http_server_port(server));
    (void)fflush(stdout);
    while (getchar() != EOF) {
    }
    uint64_t requests = answered(metrics, HTTP_METHOD_GET) + answered(metrics, HTTP_METHOD_POST);
    struct rusage usage;
    (void)getrusage(RUSAGE_SELF, &usage);
    long cpu_us = (usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) * 1000000 +
                  usage.ru_utime.tv_usec + usage.ru_stime.tv_usec;
    printf("%llu requests, %llu ns CPU each\n", (unsigned long long)requests,
           (unsigned long long)cpu_us * 1000 / (requests == 0 ? 1 : requests));
    http_server_close(server);
    pool_close(context.pool);
    metrics_destroy(metrics);
    return 0;
}
