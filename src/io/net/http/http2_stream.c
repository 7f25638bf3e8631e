/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http2_stream.c - one request of an HTTP/2 connection: stores headers and body, calls the handler,
 * and ends the stream.
 *
 * I1  Everything the exchange points to lies in the stream's arena, in `body`, or is static.
 * I2  The server's budget counts exactly body_capacity, unless the body lies in the arena.
 * I3  A stream is finished exactly once: after nghttp2 has closed it (or the connection has ended)
 *     and no handler holds it. Its memory is then reused for the next stream of the loop.
 */
#include "io/net/http/http2_internal.h"

enum { HEADERS_FIRST = 16, BODY_IN_ARENA_MAX = 4 << 10, BODY_FIRST = 64 << 10 };
/* Kept for the next streams, with a chunk of memory each. */
enum { SPARE_MAX = 512, SPARE_ARENA_MAX = 8 << 10 };

static struct http2_stream *stream_of(const struct http_exchange *exchange)
{
    return (struct http2_stream *)((uintptr_t)exchange - offsetof(struct http2_stream, exchange));
}

/* --- memory --- */

struct http2_stream *http2__stream_open(struct http_conn *conn, int32_t id)
{
    struct http_loop *loop = conn->loop;
    struct http2 *h2 = conn->h2;
    struct http2_stream *stream = loop->h2_spare;
    struct arena arena;
    if (stream == NULL) {
        stream = mem_alloc(sizeof(*stream));
        if (stream == NULL)
            return NULL;
        arena_init(&arena, allocator_heap(), loop->server->limits.arena_bytes_max);
    } else {
        loop->h2_spare = stream->next;
        loop->h2_spare_count--;
        arena = stream->arena;
    }
    *stream = (struct http2_stream){
        .conn = conn, .id = id, .is_open = true, .arena = arena, .next = h2->streams};
    stream->window_ms = http__now_ms(conn);
    if (h2->streams != NULL)
        h2->streams->prev = stream;
    h2->streams = stream;
    conn->exchange_count++;
    return stream;
}

static void free_body(struct http2_stream *stream)
{
    if (stream->body == NULL || stream->body_in_arena)
        return;
    mem_free(stream->body);
    atomic_fetch_sub_explicit(&stream->conn->loop->server->budget_used, stream->body_capacity,
                              memory_order_relaxed);
}

static void finish(struct http2_stream *stream)
{
    struct http_conn *conn = stream->conn;
    struct http_loop *loop = conn->loop;
    struct http2 *h2 = conn->h2;
    ASSERT(!stream->is_open && !stream->is_held);
    if (stream->response.stream != NULL)
        stream->response.stream->close(stream->response.stream);
    http__count_end(loop->server, &stream->exchange, &stream->response);
    h2->live_count -= stream->exchange.live != NULL ? 1 : 0;
    http__live_free(&stream->exchange);
    mem_free(stream->buffer);
    free_body(stream);
    if (stream->prev != NULL)
        stream->prev->next = stream->next;
    else
        h2->streams = stream->next;
    if (stream->next != NULL)
        stream->next->prev = stream->prev;
    conn->exchange_count--;
    if (loop->h2_spare_count < SPARE_MAX) {
        arena_rewind(&stream->arena, SPARE_ARENA_MAX);
        stream->next = loop->h2_spare;
        loop->h2_spare = stream;
        loop->h2_spare_count++;
    } else {
        arena_deinit(&stream->arena);
        mem_free(stream);
    }
    if (conn->state == CONN_CLOSED)
        http__conn_release(conn);
}

void http2__streams_free(struct http_loop *loop)
{
    while (loop->h2_spare != NULL) {
        struct http2_stream *stream = loop->h2_spare;
        loop->h2_spare = stream->next;
        arena_deinit(&stream->arena);
        mem_free(stream);
    }
}

void http2__stream_closed(struct http2_stream *stream)
{
    ASSERT(stream->is_open);
    stream->is_open = false;
    if (stream->is_held)
        http__live_poke(stream->exchange.live);
    else
        finish(stream);
}

bool http2__stream_release(struct http2_stream *stream)
{
    bool is_open = stream->is_open;
    stream->is_held = false;
    if (!is_open)
        finish(stream);
    return is_open;
}

/* --- the exchange --- */

static void answer(struct http_exchange *exchange)
{
    struct http2_stream *stream = stream_of(exchange);
    if (http2__stream_release(stream))
        http2__answer(stream);
}

static void respond(struct http_exchange *exchange, const struct http_response *response)
{
    struct http2_stream *stream = stream_of(exchange);
    struct http_loop *loop = stream->conn->loop;
    ASSERT(stream->is_held && stream->response.status_code == 0);
    http__response_copy(&stream->arena, response, &stream->response);
    if (pthread_equal(pthread_self(), loop->self) != 0)
        answer(exchange);
    else
        http__loop_post(loop, &stream->post, exchange, answer);
}

static void post(struct http_exchange *exchange, void (*fn)(struct http_exchange *exchange))
{
    struct http2_stream *stream = stream_of(exchange);
    http__loop_post(stream->conn->loop, &stream->post, exchange, fn);
}

static void gather(struct http_exchange *exchange, void (*fn)(struct http_exchange *first))
{
    http__loop_gather(stream_of(exchange)->conn->loop, exchange, fn);
}

static bool is_abandoned(const struct http_exchange *exchange)
{
    return !stream_of(exchange)->is_open;
}

static bool is_alone(const struct http_exchange *exchange)
{
    const struct http_conn *conn = stream_of(exchange)->conn;
    return conn->exchange_count - conn->h2->live_count <= 1;
}

static const struct http_exchange_ops exchange_ops = {
    respond, post, gather, is_abandoned, true, is_alone, http2__go_live};

/* Sends the server's own answer. Further input of this stream is dropped. */
static void refuse(struct http2_stream *stream, int code, const char *text)
{
    struct http_conn *conn = stream->conn;
    if (stream->is_refused)
        return;
    stream->is_refused = true;
    if (stream->is_early) { /* its handler has the answer */
        http__count_rejected(conn->loop->server, "too_large");
        http2__reset(stream, NGHTTP2_ENHANCE_YOUR_CALM);
        return;
    }
    stream->exchange.ops = &exchange_ops;
    stream->exchange.arena = &stream->arena;
    http__exchange_identify(&stream->exchange, &conn->loop->prng, stream->request_id_text);
    stream->response = http__refusal(conn, &stream->arena, code, text);
    http2__answer(stream);
}

/* --- headers --- */

/* Entries of HPACK's static table are always valid; other texts only until the callback returns, so
 * they are copied. */
static struct str keep(struct http2_stream *stream, nghttp2_rcbuf *buf)
{
    nghttp2_vec bytes = nghttp2_rcbuf_get_buf(buf);
    struct str s = {(const char *)bytes.base, bytes.len};
    if (nghttp2_rcbuf_is_static(buf) != 0 || s.size == 0)
        return s.size == 0 ? STR("") : s;
    char *copy = arena_alloc(&stream->arena, s.size);
    if (copy == NULL)
        return (struct str){NULL, 0};
    memcpy(copy, s.data, s.size);
    return (struct str){copy, s.size};
}

static bool add_header(struct http2_stream *stream, struct str name, struct str value)
{
    if (stream->header_count == stream->header_capacity) {
        size_t capacity =
            stream->header_capacity == 0 ? HEADERS_FIRST : stream->header_capacity * 2;
        struct http_header *headers =
            arena_alloc(&stream->arena, capacity * sizeof(struct http_header));
        if (headers == NULL)
            return false;
        if (stream->header_count > 0)
            memcpy(headers, stream->headers, stream->header_count * sizeof(*headers));
        stream->headers = headers;
        stream->header_capacity = capacity;
    }
    stream->headers[stream->header_count++] = (struct http_header){name, value};
    return true;
}

static enum http_method method_of(struct str name)
{
    for (enum http_method method = 0; method < HTTP_METHOD_OTHER; method++) {
        if (str_is(name, http_method_name(method)))
            return method;
    }
    return HTTP_METHOD_OTHER;
}

static void pseudo_header(struct http2_stream *stream, struct str name, nghttp2_rcbuf *value)
{
    nghttp2_vec bytes = nghttp2_rcbuf_get_buf(value);
    struct str *out = NULL;
    if (str_is(name, ":method"))
        stream->exchange.method = method_of((struct str){(const char *)bytes.base, bytes.len});
    else if (str_is(name, ":path"))
        out = &stream->target;
    else if (str_is(name, ":authority"))
        out = &stream->authority;
    if (out == NULL)
        return;
    *out = keep(stream, value);
    if (out->data == NULL)
        refuse(stream, 503, "the memory budget of the request is exhausted");
}

void http2__stream_header(struct http2_stream *stream, nghttp2_rcbuf *name, nghttp2_rcbuf *value)
{
    const struct http_limits *limits = &stream->conn->loop->server->limits;
    nghttp2_vec bytes = nghttp2_rcbuf_get_buf(name);
    size_t value_size = nghttp2_rcbuf_get_buf(value).len;
    if (stream->is_refused)
        return;
    if (bytes.len > 0 && bytes.base[0] == ':') {
        bool is_path = bytes.len == 5 && memcmp(bytes.base, ":path", 5) == 0;
        if (value_size > (is_path ? limits->target_bytes_max : limits->header_bytes_max))
            refuse(stream, is_path ? 414 : 431, "the request target is too long");
        else
            pseudo_header(stream, (struct str){(const char *)bytes.base, bytes.len}, value);
        return;
    }
    stream->header_bytes += bytes.len + value_size + 4;
    if (stream->header_bytes > limits->header_bytes_max) {
        refuse(stream, 431, "the request headers are too large");
        return;
    }
    if (stream->header_count >= limits->header_count_max) {
        refuse(stream, 431, "the request has too many headers");
        return;
    }
    struct str kept_name = keep(stream, name);
    struct str kept_value = keep(stream, value);
    if (kept_name.data == NULL || kept_value.data == NULL ||
        !add_header(stream, kept_name, kept_value))
        refuse(stream, 503, "the memory budget of the request is exhausted");
}

/* --- to the handler --- */

static void fill_exchange(struct http2_stream *stream)
{
    struct http_exchange *exchange = &stream->exchange;
    ptrdiff_t mark = str_find(stream->target, '?');
    size_t at = mark < 0 ? stream->target.size : (size_t)mark;
    exchange->ops = &exchange_ops;
    exchange->path = str_slice(stream->target, 0, at);
    exchange->query = str_from_pos(stream->target, at + (mark < 0 ? 0 : 1));
    exchange->headers = stream->headers;
    exchange->header_count = stream->header_count;
    exchange->body = (struct str){stream->body == NULL ? "" : stream->body, stream->body_size};
    exchange->arena = &stream->arena;
    exchange->channel = stream->conn->channel;
    exchange->client_address = str_from(stream->conn->address_text);
    if (exchange->request_id.size == 0) /* else that was done with the head */
        http__exchange_identify(exchange, &stream->conn->loop->prng, stream->request_id_text);
}

static void hand_over(struct http2_stream *stream)
{
    struct http_server *server = stream->conn->loop->server;
    stream->is_held = true;
    http__count_begin(server, &stream->exchange);
    server->handler(http__context_of(stream->conn), &stream->exchange);
}

/* --- the head --- */

static struct str find(const struct http2_stream *stream, struct str name)
{
    return http_headers_find(stream->headers, stream->header_count, name);
}

static void check_expect(struct http2_stream *stream)
{
    static const char name[] = ":status";
    static const char value[] = "100";
    const nghttp2_nv nv = {(uint8_t *)(uintptr_t)name, (uint8_t *)(uintptr_t)value,
                           sizeof(name) - 1, sizeof(value) - 1, NGHTTP2_NV_FLAG_NONE};
    struct str expect = find(stream, STR("expect"));
    if (expect.data == NULL)
        return;
    if (!str_eq_nocase(expect, STR("100-continue")))
        refuse(stream, 417, "the only expectation understood is 100-continue");
    else if (!stream->is_complete &&
             nghttp2_submit_headers(stream->conn->h2->session, NGHTTP2_FLAG_NONE, stream->id, NULL,
                                    &nv, 1, NULL) != 0)
        stream->conn->h2->is_broken = true;
}

static void check_head(struct http2_stream *stream)
{
    const struct http_limits *limits = &stream->conn->loop->server->limits;
    struct str content = find(stream, STR("content-encoding"));
    struct str length = find(stream, STR("content-length"));
    bool is_star = str_is(stream->target, "*") && stream->exchange.method == HTTP_METHOD_OPTIONS;
    stream->has_content_length = str_to_u64(length, &stream->content_length);
    if (stream->target.size == 0)
        refuse(stream, 405, "CONNECT is not offered");
    else if (stream->target.data[0] != '/' && !is_star)
        refuse(stream, 400, "the request target is not valid");
    else if (content.data != NULL && !str_eq_nocase(content, STR("identity")))
        refuse(stream, 415, "compressed request bodies are not accepted");
    else if (stream->has_content_length && stream->content_length > limits->body_bytes_max)
        refuse(stream, 413, "the request body is too large");
    else
        check_expect(stream);
}

/* The handler takes the request now if it reads the body as it arrives. */
static void offer_head(struct http2_stream *stream)
{
    const struct http_server *server = stream->conn->loop->server;
    fill_exchange(stream);
    if (!server->streams_body(http__context_of(stream->conn), &stream->exchange))
        return;
    stream->is_early = true;
    hand_over(stream);
}

void http2__stream_head(struct http2_stream *stream)
{
    const struct http_server *server = stream->conn->loop->server;
    if (stream->is_refused)
        return;
    if (stream->authority.size > 0 && find(stream, STR("host")).data == NULL &&
        !add_header(stream, STR("host"), stream->authority)) {
        refuse(stream, 503, "the memory budget of the request is exhausted");
        return;
    }
    check_head(stream);
    if (!stream->is_refused && !stream->is_complete && server->streams_body != NULL)
        offer_head(stream);
}

/* --- body --- */

static bool budget_take(struct http_server *server, size_t bytes)
{
    size_t used = atomic_fetch_add_explicit(&server->budget_used, bytes, memory_order_relaxed);
    if (used + bytes <= server->limits.request_bytes_budget)
        return true;
    atomic_fetch_sub_explicit(&server->budget_used, bytes, memory_order_relaxed);
    return false;
}

static char *alloc_body(struct http2_stream *stream, bool in_arena, size_t capacity)
{
    struct http_server *server = stream->conn->loop->server;
    if (in_arena)
        return arena_alloc(&stream->arena, capacity);
    if (!budget_take(server, capacity))
        return NULL;
    char *body = mem_alloc(capacity);
    if (body == NULL)
        atomic_fetch_sub_explicit(&server->budget_used, capacity, memory_order_relaxed);
    return body;
}

/* Small bodies lie in the arena, which costs nothing, unless a handler has the arena already.
 * Others are charged to the budget. */
static bool grow_body(struct http2_stream *stream, size_t need)
{
    size_t goal = stream->conn->loop->server->limits.body_bytes_max;
    if (stream->has_content_length)
        goal = stream->content_length;
    bool in_arena = need <= BODY_IN_ARENA_MAX && !stream->is_early;
    size_t capacity =
        u64_max(stream->body_capacity * 2, need <= BODY_IN_ARENA_MAX ? 0 : BODY_FIRST);
    capacity = u64_max(u64_min(capacity, goal), need);
    char *body = alloc_body(stream, in_arena, capacity);
    if (body == NULL)
        return false;
    if (stream->body_size > 0)
        memcpy(body, stream->body, stream->body_size);
    free_body(stream);
    stream->body = body;
    stream->body_capacity = capacity;
    stream->body_in_arena = in_arena;
    return true;
}

void http2__stream_data(struct http2_stream *stream, const char *data, size_t size)
{
    if (stream->is_refused || (stream->is_early && !stream->is_held) || size == 0)
        return;
    if (size > stream->conn->loop->server->limits.body_bytes_max - stream->body_size) {
        refuse(stream, 413, "the request body is too large");
        return;
    }
    if (size > stream->body_capacity - stream->body_size &&
        !grow_body(stream, stream->body_size + size)) {
        refuse(stream, 503, "too many request bytes are in flight");
        return;
    }
    memcpy(stream->body + stream->body_size, data, size);
    stream->body_size += size;
    http__live_poke(stream->exchange.live);
}

void http2__stream_consume(struct http2_stream *stream, size_t size)
{
    ASSERT(size <= stream->body_size);
    stream->body_size -= size;
    if (stream->body_size > 0) {
        memmove(stream->body, stream->body + size, stream->body_size);
        return;
    }
    free_body(stream);
    stream->body = NULL;
    stream->body_capacity = 0;
}

/* --- the end --- */

void http2__stream_complete(struct http2_stream *stream)
{
    ASSERT(stream->is_complete);
    http__live_poke(stream->exchange.live);
    if (stream->is_refused || stream->is_early)
        return;
    fill_exchange(stream);
    hand_over(stream);
}

/* --- time --- */

static void sweep_upload(struct http2_stream *stream, uint64_t now_ms)
{
    const struct http_limits *limits = &stream->conn->loop->server->limits;
    uint64_t elapsed_ms = now_ms - stream->window_ms;
    if (elapsed_ms < limits->rate_window_ms)
        return;
    uint64_t bytes = stream->body_size - stream->window_bytes;
    stream->window_ms = now_ms;
    stream->window_bytes = stream->body_size;
    if (bytes * 1000 < limits->min_rate_bytes_per_second * elapsed_ms)
        refuse(stream, 408, "the request body came too slowly");
}

void http2__stream_sweep(struct http2_stream *stream, uint64_t now_ms)
{
    if (!stream->is_open)
        return;
    if (stream->exchange.live != NULL && stream->is_held) {
        http__live_poke(stream->exchange.live);
    } else if (!stream->is_answered) {
        if (!stream->is_complete && !stream->is_early)
            sweep_upload(stream, now_ms);
    } else if (http2__is_read_too_slowly(stream, now_ms) ||
               http__is_overdue(&stream->response, stream->answered_ms, now_ms)) {
        stream->answered_ms = now_ms; /* until the reset is sent */
        http__count_rejected(stream->conn->loop->server, "slow_reader");
        http2__reset(stream, NGHTTP2_CANCEL);
    }
}
