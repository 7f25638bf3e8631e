/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http1_conn.c - a connection that uses HTTP/1.1: parse, call the handler, continue, time out.
 *
 *     IDLE -> READING -> HANDLING -> WRITING -> IDLE ...            -> LINGER -> CLOSED
 *                 \____ refused ____/   \___ must_close _______________/   (or at once)
 *
 * I1  One request at a time. Input after it waits in `pending`, at most as much as one read
 *     returns; then the socket is not read any more. So answers are sent in the order of the
 *     requests.
 * I2  A handler may have a request while libuv still writes earlier answers. Its answer then waits
 *     for them.
 * I3  Reading continues during HANDLING until bytes arrive. So a disconnected client is noticed
 *     early, and each request saves two system calls.
 */
#include "io/net/http/http1_internal.h"
#include "io/net/http/http2_internal.h"

enum { BARE_PROBE_AFTER_S = 60 };

static void resume(struct http_conn *conn);

/* Whether this is the loop thread and no other connection uses the scratch buffer now. */
static bool can_answer_here(const struct http_conn *conn)
{
    const struct http_loop *loop = conn->loop;
    return pthread_equal(pthread_self(), loop->self) != 0 &&
           (loop->at_work == NULL || loop->at_work == conn);
}

static struct http_conn *conn_of(const struct http_exchange *exchange)
{
    return (struct http_conn *)((uintptr_t)exchange - offsetof(struct http_conn, exchange));
}

/* --- the exchange --- */

void http1__respond(struct http_conn *conn)
{
    conn->answer_waits = conn->write_pending;
    if (conn->answer_waits) {
        if (conn->state != CONN_CLOSED)
            http__conn_enter(conn, CONN_WRITING); /* the client has to read now */
        return;
    }
    conn->is_answered = true;
    if (conn->state == CONN_CLOSED) {
        http1__answer_finish(conn);
        return;
    }
    struct http_conn *before = conn->loop->at_work;
    conn->loop->at_work = conn;
    http1__answer(conn);
    conn->loop->at_work = before;
    if (!conn->in_feed)
        resume(conn);
}

static void answer_on_loop(struct http_exchange *exchange)
{
    http1__respond(conn_of(exchange));
}

static void respond(struct http_exchange *exchange, const struct http_response *response)
{
    struct http_conn *conn = conn_of(exchange);
    ASSERT(conn->exchange_count > 0 && conn->response.status_code == 0);
    http__response_copy(exchange->arena, response, &conn->response);
    if (can_answer_here(conn))
        http1__respond(conn);
    else
        http__loop_post(conn->loop, &conn->post, exchange, answer_on_loop);
}

static void post(struct http_exchange *exchange, void (*fn)(struct http_exchange *exchange))
{
    struct http_conn *conn = conn_of(exchange);
    http__loop_post(conn->loop, &conn->post, exchange, fn);
}

static void gather(struct http_exchange *exchange, void (*fn)(struct http_exchange *first))
{
    http__loop_gather(conn_of(exchange)->loop, exchange, fn);
}

static bool is_abandoned(const struct http_exchange *exchange)
{
    const struct http_conn *conn = conn_of(exchange);
    return conn->state == CONN_CLOSED || (exchange->live != NULL && conn->peer_ended);
}

static const struct http_exchange_ops exchange_ops = {respond, post, gather, is_abandoned,
                                                      .go_live = http1__go_live};

/* --- requests --- */

static void fill_exchange(struct http_conn *conn)
{
    struct http_request *request = &conn->request;
    conn->exchange = (struct http_exchange){
        .ops = &exchange_ops,
        .method = request->method,
        .headers = request->headers,
        .header_count = request->header_count,
        .body = {request->body == NULL ? "" : request->body, request->body_size},
        .arena = &conn->arena,
        .channel = conn->channel,
        .client_address = str_from(conn->address_text)};
    conn->response = (struct http_response){.status_code = 0};
    http_request_split_target(request, &conn->exchange.path, &conn->exchange.query);
    http__exchange_identify(&conn->exchange, &conn->loop->prng, conn->request_id_text);
}

static void dispatch(struct http_conn *conn)
{
    struct http_server *server = conn->loop->server;
    fill_exchange(conn);
    conn->exchange_count = 1;
    http__conn_enter(conn, CONN_HANDLING);
    http__count_begin(server, &conn->exchange);
    server->handler(http__context_of(conn), &conn->exchange);
}

/* Sends the server's own error answer. The connection ends after it. */
static void refuse(struct http_conn *conn, int code, const char *text)
{
    conn->exchange = (struct http_exchange){.ops = &exchange_ops, .arena = &conn->arena};
    http__exchange_identify(&conn->exchange, &conn->loop->prng, conn->request_id_text);
    conn->response = http__refusal(conn, &conn->arena, code, text);
    conn->request.keep_alive = false;
    conn->must_close = true;
    conn->must_linger = true;
    conn->exchange_count = 1;
    http1__respond(conn);
}

static void say_continue(struct http_conn *conn)
{
    static const char text[] = "HTTP/1.1 100 Continue\r\n\r\n";
    struct http_loop *loop = conn->loop;
    conn->request.expects_continue = false;
    if (conn->request.body_size > 0 || OUT_SCRATCH_SIZE - loop->out_size < sizeof(text))
        return; /* the client did not wait */
    memcpy(loop->out + loop->out_size, text, sizeof(text) - 1);
    loop->out_size += sizeof(text) - 1;
}

static void feed_step(struct http_conn *conn)
{
    switch (conn->request.phase) {
    case HTTP_PHASE_START:
    case HTTP_PHASE_HEAD: break;
    case HTTP_PHASE_BODY:
        if (conn->request.expects_continue)
            say_continue(conn);
        if (conn->window_ms == 0) {
            conn->window_ms = http__now_ms(conn);
            conn->window_bytes = conn->moved_bytes;
        }
        break;
    case HTTP_PHASE_COMPLETE: dispatch(conn); break;
    case HTTP_PHASE_REFUSED:
        refuse(conn, conn->request.refuse_code, conn->request.refuse_text);
        break;
    }
}

static bool can_parse(const struct http_conn *conn)
{
    return (conn->state == CONN_IDLE || conn->state == CONN_READING) && !conn->must_close;
}

/* Parses and dispatches; returns how many bytes were used. */
static size_t feed(struct http_conn *conn, const char *data, size_t size)
{
    struct http_conn *before = conn->loop->at_work;
    size_t used = 0;
    conn->loop->at_work = conn;
    conn->in_feed = true;
    while (used < size && can_parse(conn)) {
        if (conn->state == CONN_IDLE)
            http__conn_enter(conn, CONN_READING);
        const struct http_bare *bare = conn->port->bare;
        size_t n = bare == NULL
                       ? http_request_feed(&conn->request, data + used, size - used)
                       : http_request_feed_bare(&conn->request, bare, data + used, size - used);
        used += n;
        conn->moved_bytes += n;
        feed_step(conn);
        if (conn->loop->out_size > OUT_SCRATCH_SIZE - ANSWER_ROOM)
            http1__answer_flush(conn);
    }
    http1__answer_flush(conn);
    conn->in_feed = false;
    conn->loop->at_work = before;
    return used;
}

/* --- input --- */

/* After feed(): decides whether the connection ends, and whether it reads on. */
static void settle(struct http_conn *conn)
{
    bool has_pending = conn->pending != NULL;
    if (conn->state == CONN_CLOSED)
        return;
    if (conn->state == CONN_IDLE && conn->must_close)
        http__conn_end(conn);
    else if (conn->peer_ended && !has_pending &&
             (conn->state == CONN_IDLE || conn->state == CONN_READING))
        http__conn_abort(conn);
    if (conn->state != CONN_CLOSED)
        http__conn_want_input(conn, !conn->peer_ended && !has_pending);
}

static void keep_pending(struct http_conn *conn, const char *data, size_t size)
{
    ASSERT(conn->pending == NULL);
    conn->pending = mem_alloc(size);
    if (conn->pending == NULL) {
        http__conn_abort(conn);
        return;
    }
    memcpy(conn->pending, data, size);
    conn->pending_at = 0;
    conn->pending_size = size;
}

static void parse_input(struct http_conn *conn, const char *data, size_t size)
{
    size_t used = feed(conn, data, size);
    bool is_waiting = conn->state == CONN_HANDLING || conn->state == CONN_WRITING;
    if (used < size && is_waiting && !conn->must_close)
        keep_pending(conn, data + used, size - used);
    settle(conn);
}

/*
 * Handles the first bytes of a connection. While they match HTTP/2's preface, they are only
 * counted. If a later byte differs, the counted bytes are parsed as HTTP/1.1; they are the
 * beginning of the preface.
 */
static void on_first_input(struct http_conn *conn, const char *data, size_t size)
{
    size_t before = conn->preface_size;
    size_t matched = http2__match_preface(before, data, size);
    conn->preface_size = (uint8_t)(before + matched);
    if (conn->preface_size == HTTP2_PREFACE_SIZE) {
        http2__begin(conn, data + matched, size - matched);
        return;
    }
    if (matched == size) {
        if (conn->state == CONN_IDLE)
            http__conn_enter(conn, CONN_READING);
        return;
    }
    conn->is_http1 = true;
    if (before > 0)
        (void)feed(conn, http2_preface, before); /* too short for a request, but may be refused */
    if (can_parse(conn))
        parse_input(conn, data, size);
    else
        settle(conn);
}

static void on_input(struct http_conn *conn, const char *data, size_t size)
{
    if (conn->is_http1)
        parse_input(conn, data, size);
    else
        on_first_input(conn, data, size);
}

/* After an answer, continues with the input that waited. */
static void resume(struct http_conn *conn)
{
    if (conn->state == CONN_CLOSED)
        return;
    const char *data = conn->pending == NULL ? "" : conn->pending + conn->pending_at;
    size_t size = conn->pending == NULL ? 0 : conn->pending_size - conn->pending_at;
    size_t used = feed(conn, data, size);
    conn->pending_at += used;
    if (conn->pending != NULL && (used == size || conn->must_close)) {
        mem_free(conn->pending);
        conn->pending = NULL;
    }
    settle(conn);
}

void http1__finish_and_resume(struct http_conn *conn)
{
    bool is_closed = conn->state == CONN_CLOSED;
    http1__answer_finish(conn);
    if (!is_closed)
        resume(conn);
}

static void on_input_ended(struct http_conn *conn)
{
    http__live_poke(conn->exchange.live);
    settle(conn);
}

static void abandon(struct http_conn *conn)
{
    http__live_poke(conn->exchange.live);
    bool has_response = conn->is_answered || conn->answer_waits;
    if (has_response && !conn->write_pending)
        http1__answer_finish(conn);
}

/* The bytes that waited in libuv are written, or the body that paused goes on. */
static void on_written(struct http_conn *conn)
{
    if (conn->exchange.live != NULL) {
        conn->exchange.live->flush(conn->exchange.live);
        return;
    }
    if (conn->answer_waits) {
        http1__respond(conn);
        return;
    }
    if (conn->state == CONN_CLOSED) {
        abandon(conn);
        return;
    }
    if (conn->state == CONN_HANDLING)
        return; /* these were earlier answers */
    if (conn->exchange_count == 0)
        http__conn_enter(conn, conn->request.phase == HTTP_PHASE_START ? CONN_IDLE : CONN_READING);
    else if (conn->response.stream != NULL && !conn->stream_ended)
        http1__stream_continue(conn);
    else
        http1__answer_finish(conn);
    resume(conn);
}

/* --- time --- */

static void sweep_reading(struct http_conn *conn, uint64_t now_ms)
{
    const struct http_limits *limits = &conn->loop->server->limits;
    if (conn->request.phase == HTTP_PHASE_BODY) {
        if (http__conn_is_too_slow(conn, now_ms))
            refuse(conn, 408, "the request body came too slowly");
    } else if (now_ms - conn->since_ms >= limits->header_timeout_ms) {
        refuse(conn, 408, "the request head came too slowly");
    }
}

static void sweep(struct http_conn *conn, uint64_t now_ms)
{
    const struct http_limits *limits = &conn->loop->server->limits;
    switch (conn->state) {
    case CONN_IDLE:
        /* Such a client would take the end of its connection for a call with unknown outcome. */
        if (conn->port->bare != NULL && conn->loop->phase < LOOP_DRAINS)
            break;
        if (http__conn_is_quiet(conn, conn->since_ms,
                                conn->loop->phase >= LOOP_DRAINS ? QUIET_MS
                                                                 : limits->idle_timeout_ms))
            http__conn_abort(conn);
        break;
    case CONN_READING: sweep_reading(conn, now_ms); break;
    case CONN_WRITING:
        if (http__conn_is_too_slow(conn, now_ms) ||
            http__is_overdue(&conn->response, conn->since_ms, now_ms)) {
            http__count_rejected(conn->loop->server, "slow_reader");
            http__conn_abort(conn);
        }
        break;
    case CONN_HANDLING: http__live_poke(conn->exchange.live); break;
    case CONN_HTTP2:
    case CONN_LINGER:
    case CONN_CLOSED: break;
    }
}

/* --- the beginning and the end --- */

static void free_parts(struct http_conn *conn)
{
    mem_free(conn->pending);
    conn->pending = NULL;
    http_request_reset(&conn->request);
    arena_deinit(&conn->arena);
}

static const struct http_protocol protocol = {
    .input = on_input,
    .input_ended = on_input_ended,
    .written = on_written,
    .sweep = sweep,
    .abandon = abandon,
    .free = free_parts,
};

void http1__begin(struct http_conn *conn)
{
    struct http_server *server = conn->loop->server;
    conn->protocol = &protocol;
    conn->is_http1 = conn->port->bare != NULL;
    if (conn->port->bare != NULL)
        conn->is_probed = uv_tcp_keepalive(&conn->tcp, 1, BARE_PROBE_AFTER_S) == 0;
    arena_init(&conn->arena, allocator_heap(), server->limits.arena_bytes_max);
    http_request_init(&conn->request, &conn->arena, &server->limits, &server->budget_used);
    http__conn_enter(conn, CONN_IDLE);
    http__conn_want_input(conn, true);
}
