/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_local.c - exchanges without a connection.
 *
 * I1  At most in_flight_max exchanges exist, each with at most one task in the pool's queue, which
 *     has room for as many: submitting cannot fail.
 * I2  A posted function has one task. It may post again, because the pool no longer uses the task
 *     when it runs.
 */
#include "io/net/http/http_local.h"

#include "io/env/env.h"
#include "io/net/http/http_internal.h"
#include "io/net/pool.h"

enum { PIECE = 32 << 10 }; /* of a streamed body */

struct http_local {
    struct http_local_config config;
    http_handler handler;
    void *context;
    struct pool *pool;
    pthread_mutex_t lock;
    pthread_cond_t idle;
    uint32_t in_flight; /* under lock, like prng */
    struct prng prng;
};

struct local_exchange {
    struct http_exchange exchange;
    struct http_response response;
    struct http_local *local;
    struct arena arena;
    struct pool_task task;
    void (*fn)(struct http_exchange *exchange); /* what the task runs; NULL: none is queued */
    http_local_done done;
    void *context;
    char request_id_text[REQUEST_ID_TEXT_SIZE];
};

struct http_local_config http_local_config_default(void)
{
    return (struct http_local_config){.threads = 2,
                                      .in_flight_max = 4096,
                                      .response_bytes_max = 64 << 20,
                                      .arena_bytes_max = (size_t)1 << 30};
}

static struct local_exchange *local_of(const struct http_exchange *exchange)
{
    return (struct local_exchange *)((uintptr_t)exchange -
                                     offsetof(struct local_exchange, exchange));
}

/* --- answers --- */

static void leave(struct http_local *local)
{
    (void)pthread_mutex_lock(&local->lock);
    if (--local->in_flight == 0)
        (void)pthread_cond_broadcast(&local->idle);
    (void)pthread_mutex_unlock(&local->lock);
}

static void destroy(struct local_exchange *x)
{
    struct http_local *local = x->local;
    if (x->response.stream != NULL)
        x->response.stream->close(x->response.stream);
    arena_deinit(&x->arena);
    mem_free(x);
    leave(local);
}

static void finish(struct local_exchange *x)
{
    const struct http_response *response = &x->response;
    const struct http_local_response complete = {.status_code = response->status_code,
                                                 .content_type = response->content_type,
                                                 .headers = response->headers,
                                                 .header_count = response->header_count,
                                                 .trailers = response->trailers,
                                                 .trailer_count = response->trailer_count,
                                                 .body = response->body};
    if (x->local->config.tracer != NULL)
        (void)http__span_end(x->local->config.metrics, &x->exchange, response, uv_hrtime());
    x->done(x->context, &complete);
    destroy(x);
}

static status collect(struct local_exchange *x, struct buf *buf)
{
    struct http_body *stream = x->response.stream;
    bool is_end = false;
    while (!is_end) {
        size_t filled = 0;
        char *piece = buf_reserve(buf, PIECE);
        if (piece == NULL)
            return buf_finish(buf, "answer", NULL);
        TRY(stream->fill(stream, piece, PIECE, &filled, &is_end));
        ASSERT(filled <= PIECE);
        if (filled == 0 && !is_end)
            return FAIL(NULL, INTERNAL, "a streamed body returned no bytes");
        buf->size += filled;
    }
    if (buf->size > x->local->config.response_bytes_max)
        return FAIL(NULL, TOO_LARGE, "the answer is too large");
    if (x->response.has_content_length && x->response.content_length != buf->size)
        return FAIL(NULL, INTERNAL, "a body stream differs from its content length");
    return OK;
}

static void collect_and_finish(struct http_exchange *exchange)
{
    struct local_exchange *x = local_of(exchange);
    struct buf buf;
    buf_init(&buf, &x->arena, x->local->config.response_bytes_max + PIECE);
    status result = collect(x, &buf);
    x->response.body = buf_view(&buf);
    x->response.stream->close(x->response.stream);
    x->response.stream = NULL;
    if (!is_ok(result)) {
        int32_t code = result.code == STATUS_TOO_LARGE ? STATUS_INTERNAL : result.code;
        const char *text = result.code == STATUS_TOO_LARGE
                               ? "the answer is too large to be passed on"
                               : status_text(code);
        x->response = (struct http_response){
            .status_code = status_http(code),
            .content_type = STR("application/json"),
            .body = http_error_body(&x->arena, status_http(code), status_iceberg_type(code), text)};
    }
    finish(x);
}

static void run_task(struct pool_task *task)
{
    struct local_exchange *x = CONTAINER_OF(task, struct local_exchange, task);
    void (*fn)(struct http_exchange *exchange) = x->fn;
    x->fn = NULL;
    fn(&x->exchange);
}

static void post(struct http_exchange *exchange, void (*fn)(struct http_exchange *exchange))
{
    struct local_exchange *x = local_of(exchange);
    ASSERT(x->fn == NULL);
    x->fn = fn;
    x->task.run = run_task;
    status result = pool_submit(x->local->pool, &x->task, NULL);
    ASSERT(is_ok(result));
}

/* A streamed body is collected on the pool, since it may take a while. */
static void respond(struct http_exchange *exchange, const struct http_response *response)
{
    struct local_exchange *x = local_of(exchange);
    ASSERT(x->response.status_code == 0);
    http__response_copy(&x->arena, response, &x->response);
    if (x->response.stream != NULL)
        post(exchange, collect_and_finish);
    else
        finish(x);
}

static void gather(struct http_exchange *exchange, void (*fn)(struct http_exchange *first))
{
    fn(exchange);
}

/* It is not known whether the other node still waits; that node ends its request at the
 * deadline. */
static bool is_abandoned(const struct http_exchange *exchange)
{
    (void)exchange;
    return false;
}

static const struct http_exchange_ops exchange_ops = {respond, post, gather, is_abandoned,
                                                      .has_trailers = true};

/* --- requests --- */

static bool copy_str(struct arena *arena, struct str s, struct str *out)
{
    *out = arena_copy(arena, s);
    return out->data != NULL;
}

static bool copy_request(struct local_exchange *x, const struct http_local_request *request)
{
    struct http_exchange *exchange = &x->exchange;
    struct http_header *headers =
        ARENA_ARRAY(&x->arena, struct http_header, request->header_count + 1);
    bool copied = headers != NULL;
    for (size_t i = 0; copied && i < request->header_count; i++)
        copied = copy_str(&x->arena, request->headers[i].name, &headers[i].name) &&
                 copy_str(&x->arena, request->headers[i].value, &headers[i].value);
    exchange->method = request->method;
    exchange->headers = headers;
    exchange->header_count = request->header_count;
    return copied && copy_str(&x->arena, request->path, &exchange->path) &&
           copy_str(&x->arena, request->query, &exchange->query) &&
           copy_str(&x->arena, request->envelope, &exchange->channel.envelope) &&
           copy_str(&x->arena, request->body, &exchange->body) &&
           copy_str(&x->arena, request->client_address, &exchange->client_address);
}

static void run_handler(struct http_exchange *exchange)
{
    struct http_local *local = local_of(exchange)->local;
    exchange->start_ns = uv_hrtime();
    http__span_begin(local->config.tracer, exchange);
    local->handler(local->context, exchange);
}

static bool enter(struct http_local *local)
{
    (void)pthread_mutex_lock(&local->lock);
    bool entered = local->in_flight < local->config.in_flight_max;
    if (entered)
        local->in_flight++;
    (void)pthread_mutex_unlock(&local->lock);
    return entered;
}

static void identify(struct local_exchange *x)
{
    (void)pthread_mutex_lock(&x->local->lock);
    http__exchange_identify(&x->exchange, &x->local->prng, x->request_id_text);
    (void)pthread_mutex_unlock(&x->local->lock);
}

status http_local_call(struct http_local *local, const struct http_local_request *request,
                       http_local_done done, void *context, struct diag *diag)
{
    if (!enter(local))
        return FAIL(diag, EXHAUSTED, "could not take the request: %u are in flight already",
                    local->config.in_flight_max);
    struct local_exchange *x = mem_zalloc(sizeof(*x));
    if (x == NULL) {
        leave(local);
        return FAIL(diag, NOMEM, "could not allocate a local request");
    }
    x->local = local;
    x->done = done;
    x->context = context;
    x->exchange.ops = &exchange_ops;
    x->exchange.arena = &x->arena;
    arena_init(&x->arena, allocator_heap(), local->config.arena_bytes_max);
    if (!copy_request(x, request)) {
        destroy(x);
        return FAIL(diag, NOMEM, "could not copy a local request");
    }
    identify(x);
    post(&x->exchange, run_handler);
    return OK;
}

status http_local_open(const struct http_local_config *config, http_handler handler, void *context,
                       struct diag *diag, struct http_local **out)
{
    uint64_t seed;
    if (config->in_flight_max < 1)
        return FAIL(diag, INVALID, "cannot serve local requests without room for one");
    struct http_local *local = mem_zalloc(sizeof(*local));
    if (local == NULL)
        return FAIL(diag, NOMEM, "could not allocate the server of local requests");
    local->config = *config;
    local->handler = handler;
    local->context = context;
    env_linux()->ops->random(env_linux(), &seed, sizeof(seed));
    prng_init(&local->prng, seed);
    status result = pool_open(config->threads, config->in_flight_max, diag, &local->pool);
    if (!is_ok(result)) {
        mem_free(local);
        return result;
    }
    (void)pthread_mutex_init(&local->lock, NULL);
    (void)pthread_cond_init(&local->idle, NULL);
    *out = local;
    return OK;
}

void http_local_close(struct http_local *local)
{
    if (local == NULL)
        return;
    (void)pthread_mutex_lock(&local->lock);
    while (local->in_flight > 0)
        (void)pthread_cond_wait(&local->idle, &local->lock);
    (void)pthread_mutex_unlock(&local->lock);
    pool_close(local->pool);
    (void)pthread_cond_destroy(&local->idle);
    (void)pthread_mutex_destroy(&local->lock);
    mem_free(local);
}
