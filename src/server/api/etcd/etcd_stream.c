/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_stream.c - turns, messages and the end of a call that stays open (see etcd_stream.h).
 *
 * The gateway sends each message of a stream as {"result":...} and a newline.
 */
#include "server/api/etcd/etcd_stream.h"

#include "io/net/http/http_live.h"
#include "server/api/etcd/etcd_call.h"

enum { LEADERLESS_TIMEOUTS = 10, MESSAGE_BYTES_MAX = 1 << 30 };

static void stop_with(struct etcd_stream *stream, enum grpc_code code, const char *text)
{
    if (stream->stop.code == GRPC_OK)
        stream->stop = (struct grpc_error){code, text};
}

static void stop_for_memory(struct etcd_stream *stream)
{
    stop_with(stream, GRPC_RESOURCE_EXHAUSTED,
              "the message needs more memory than a request may take");
}

/* --- messages --- */

static bool receive_json(struct etcd_stream *stream, void *out)
{
    struct str text;
    if (!wire_json_take(&stream->input, &text)) {
        if (stream->has_received || stream->method->streams_requests)
            return false;
        text = STR("{}");
    }
    status result =
        wire_json_decode(stream->method->request, text, stream->arena, &stream->diag, out);
    if (!is_ok(result))
        stop_with(stream, GRPC_INVALID_ARGUMENT, diag_message(&stream->diag, result.code));
    return is_ok(result);
}

static bool receive_grpc(struct etcd_stream *stream, void *out)
{
    struct grpc_error error;
    struct str bytes;
    if (!grpc_take_message(stream->exchange, &stream->input, ETCD_MESSAGE_BYTES_MAX, &bytes,
                           &error)) {
        bool is_missing = !stream->has_received && !stream->method->streams_requests;
        if (error.code != GRPC_OK)
            stop_with(stream, error.code, error.message);
        else if (stream->input_ended && (stream->input.size > 0 || is_missing))
            stop_with(stream, GRPC_INTERNAL, "the message is cut off");
        return false;
    }
    if (!is_ok(wire_decode(stream->method->request, bytes, stream->arena, NULL, out)))
        stop_with(stream, GRPC_INTERNAL, "grpc: error unmarshalling request");
    return stream->stop.code == GRPC_OK;
}

bool etcd_stream_receive(struct etcd_stream *stream, void *out)
{
    if (stream->stop.code != GRPC_OK)
        return false;
    bool is_received = stream->is_json ? receive_json(stream, out) : receive_grpc(stream, out);
    stream->has_received |= is_received;
    return is_received;
}

static bool send_text(struct etcd_stream *stream, struct str text)
{
    struct http_live *live = stream->exchange->live;
    http_live_open(live, STR("application/json"));
    char *out = text.size == 0 ? NULL : http_live_reserve(live, text.size);
    if (out != NULL)
        memcpy(out, text.data, text.size);
    return out != NULL;
}

static bool send_json(struct etcd_stream *stream, const struct wire_message *message,
                      const void *response)
{
    bool is_many = stream->method->streams_responses;
    struct buf text;
    buf_init(&text, is_many ? stream->arena : stream->exchange->arena, MESSAGE_BYTES_MAX);
    buf_str(&text, is_many ? STR("{\"result\":") : STR(""));
    wire_json_encode(message, response, &text);
    buf_str(&text, is_many ? STR("}\n") : STR(""));
    if (!is_many)
        stream->json_answer = buf_view(&text);
    return text.failed == STATUS_OK && (!is_many || send_text(stream, buf_view(&text)));
}

static bool send_grpc(struct etcd_stream *stream, const struct wire_message *message,
                      const void *response, struct str rest)
{
    struct http_live *live = stream->exchange->live;
    size_t size = wire_size(message, response) + rest.size;
    http_live_open(live, STR("application/grpc"));
    char *out = size > MESSAGE_BYTES_MAX ? NULL : http_live_reserve(live, GRPC_PREFIX_SIZE + size);
    if (out == NULL)
        return false;
    grpc_write_prefix(out, size);
    grpc_count_sent(stream->exchange, size);
    char *end = out + GRPC_PREFIX_SIZE + size - rest.size;
    wire_encode(message, response, end);
    memcpy(end, rest.data, rest.size);
    return true;
}

/* After a message that was lost, no later one may arrive. */
void etcd_stream_send_as(struct etcd_stream *stream, const struct wire_message *message,
                         void *response, struct str rest)
{
    if (stream->stop.code != GRPC_OK || stream->is_finished)
        return;
    etcd__sign(stream->etcd, message, response);
    if (!(stream->is_json ? send_json(stream, message, response)
                          : send_grpc(stream, message, response, rest)))
        stop_for_memory(stream);
}

void etcd_stream_send(struct etcd_stream *stream, void *response)
{
    etcd_stream_send_as(stream, stream->method->response, response, STR(""));
}

bool etcd_stream_has_room(struct etcd_stream *stream)
{
    return stream->stop.code == GRPC_OK && !stream->is_finished &&
           http_live_has_room(stream->exchange->live);
}

/* --- waiting --- */

void etcd_stream_wake(struct etcd_stream *stream)
{
    http_live_wake(stream->exchange->live);
}

void etcd_stream_suspend(struct etcd_stream *stream)
{
    stream->was_suspended = true;
    stream->is_waiting = true; /* no other thread has the stream yet */
}

/* The stream may end as soon as the lock is released, so the wake-up is sent inside. */
static void hand_back(struct etcd_stream *stream, void (*posted)(struct http_exchange *exchange))
{
    (void)pthread_mutex_lock(&stream->lock);
    stream->posted = posted;
    stream->is_waiting = posted != NULL;
    etcd_stream_wake(stream);
    (void)pthread_mutex_unlock(&stream->lock);
}

void etcd_stream_resume(struct etcd_stream *stream)
{
    hand_back(stream, NULL);
}

/* Runs what a call has posted. */
static bool is_suspended(struct etcd_stream *stream)
{
    for (;;) {
        (void)pthread_mutex_lock(&stream->lock);
        void (*posted)(struct http_exchange *) = stream->posted;
        bool is_waiting = stream->is_waiting;
        stream->posted = NULL;
        (void)pthread_mutex_unlock(&stream->lock);
        if (posted == NULL)
            return is_waiting;
        posted(&stream->inner);
    }
}

/* --- calls of its own: an exchange that the stream carries --- */

static void inner_respond(struct http_exchange *inner, const struct http_response *response)
{
    struct etcd_stream *stream = CONTAINER_OF(inner, struct etcd_stream, inner);
    stream->answer.is_new = true;
    stream->answer.code = grpc_outcome(response, inner->arena, &stream->answer.text);
    if (stream->answer.code == GRPC_OK)
        stream->answer.text = str_from_pos(response->body, GRPC_PREFIX_SIZE);
    etcd_stream_resume(stream);
}

static void inner_post(struct http_exchange *inner, void (*fn)(struct http_exchange *exchange))
{
    hand_back(CONTAINER_OF(inner, struct etcd_stream, inner), fn);
}

static void inner_gather(struct http_exchange *inner, void (*fn)(struct http_exchange *first))
{
    fn(inner);
}

static bool inner_is_never(const struct http_exchange *inner)
{
    (void)inner;
    return false;
}

static const struct http_exchange_ops inner_ops = {.respond = inner_respond,
                                                   .post = inner_post,
                                                   .gather = inner_gather,
                                                   .is_abandoned = inner_is_never,
                                                   .has_trailers = true,
                                                   .is_alone = inner_is_never};

void etcd_stream_call(struct etcd_stream *stream, const struct etcd_method *method,
                      const void *request)
{
    const struct http_exchange *outer = stream->exchange;
    struct str host = http_header_get(outer, "host");
    size_t size = wire_size(method->request, request);
    arena_reset(&stream->inner_arena);
    char *body = arena_alloc(&stream->inner_arena, GRPC_PREFIX_SIZE + size);
    if (body != NULL) {
        grpc_write_prefix(body, size);
        wire_encode(method->request, request, body + GRPC_PREFIX_SIZE + size);
    }
    stream->inner_headers[0] = (struct http_header){STR("content-type"), STR("application/grpc")};
    stream->inner_headers[1] = (struct http_header){STR("host"), host};
    stream->inner = (struct http_exchange){
        .ops = &inner_ops,
        .method = HTTP_METHOD_POST,
        .path = method->path,
        .query = STR(""),
        .headers = stream->inner_headers,
        .header_count = host.data == NULL ? 1 : 2,
        .body = body == NULL ? STR("") : (struct str){body, GRPC_PREFIX_SIZE + size},
        .arena = &stream->inner_arena,
        .client_address = outer->client_address,
        .request_id = outer->request_id,
        .channel = {.has_tls = outer->channel.has_tls},
        .trace = outer->trace,
        .start_ns = stream->etcd->env->ops->monotonic_ns(stream->etcd->env),
        .caller = outer->caller};
    stream->called = method;
    stream->answer.is_new = false;
    etcd_stream_suspend(stream);
    etcd__call(stream->etcd, method, &stream->inner);
}

bool etcd_stream_answer(struct etcd_stream *stream, void *out_response)
{
    const struct etcd_method *method = stream->called;
    stream->answer.is_new = false;
    if (stream->answer.code != GRPC_OK)
        return false;
    if (is_ok(
            wire_decode(method->response, stream->answer.text, stream->arena, NULL, out_response)))
        return true;
    stop_for_memory(stream);
    return false;
}

/* --- the end --- */

void etcd_stream_finish(struct etcd_stream *stream, enum grpc_code code, struct str text)
{
    if (stream->is_finished)
        return;
    stream->is_finished = true;
    if (code == GRPC_OK)
        return; /* a message that could not be sent has set `stop` */
    const char *copy = arena_copy(stream->exchange->arena, text).data;
    stream->stop = (struct grpc_error){code, copy == NULL ? "" : copy};
}

void etcd_stream_fail(struct etcd_stream *stream, status result)
{
    struct grpc_error error = etcd__error_for(stream->exchange->caller, result.code, &stream->diag);
    etcd_stream_finish(stream, error.code, str_from(error.message));
}

static void end_json(struct etcd_stream *stream)
{
    struct http_exchange *exchange = stream->exchange;
    struct http_response last = {
        .status_code = 200, .content_type = STR("application/json"), .body = stream->json_answer};
    if (stream->stop.code != GRPC_OK)
        last = etcd__json_error(exchange->arena, stream->stop.code, str_from(stream->stop.message),
                                stream->method->streams_responses);
    if (stream->stop.code != GRPC_OK && http_live_is_open(exchange->live))
        (void)send_text(stream, last.body);
    http_live_end(exchange->live, &last);
}

static void end(struct etcd_stream *stream)
{
    if (stream->type->close != NULL)
        stream->type->close(stream);
    arena_deinit(&stream->inner_arena);
    (void)pthread_mutex_destroy(&stream->lock);
    if (stream->is_json)
        end_json(stream);
    else
        grpc_end(stream->exchange, stream->stop.code, str_from(stream->stop.message));
}

/* --- turns --- */

/* A unary call of the gateway is short, and the server waits for it as for any other request. */
static void look_for_stop(struct etcd_stream *stream)
{
    struct http_exchange *exchange = stream->exchange;
    if (stream->method->stream == NULL)
        return;
    if (http_exchange_is_abandoned(exchange))
        stop_with(stream, GRPC_CANCELLED, "context canceled");
    else if (http_live_must_end(exchange->live))
        stop_with(stream, GRPC_UNAVAILABLE, "etcdserver: server stopped");
    else if (stream->needs_leader && node_lacks_leader(stream->etcd->node, LEADERLESS_TIMEOUTS))
        stop_with(stream, GRPC_UNAVAILABLE, "etcdserver: no leader");
    else if (grpc_is_late(exchange))
        stop_with(stream, GRPC_DEADLINE_EXCEEDED, "context deadline exceeded");
}

static bool is_over(const struct etcd_stream *stream)
{
    return stream->is_finished || (stream->stop.code != GRPC_OK && !stream->type->cleans_up);
}

static void take_turn(void *context)
{
    struct etcd_stream *stream = context;
    struct http_exchange *exchange = stream->exchange;
    struct arena arena;
    if (is_suspended(stream))
        return;
    look_for_stop(stream);
    if (!is_over(stream)) {
        arena_init(&arena, allocator_heap(), exchange->arena->budget_bytes);
        stream->arena = &arena;
        stream->was_suspended = false;
        struct str input = stream->input = http_live_input(exchange->live, &stream->input_ended);
        stream->type->turn(stream);
        http_live_consume(exchange->live, (size_t)(stream->input.data - input.data));
        arena_deinit(&arena);
    }
    if (is_over(stream) && !is_suspended(stream))
        end(stream);
}

/* A unary method at the gateway. */
static void relay_turn(struct etcd_stream *stream)
{
    const struct etcd_method *method = stream->method;
    void *message =
        arena_alloc(stream->arena, u64_max(method->request->size, method->response->size));
    if (message == NULL) {
        stop_for_memory(stream);
    } else if (stream->answer.is_new) {
        if (etcd_stream_answer(stream, message))
            etcd_stream_send(stream, message);
        etcd_stream_finish(stream, stream->answer.code, stream->answer.text);
    } else if (etcd_stream_receive(stream, message)) {
        etcd_stream_call(stream, method, message);
    }
}

static const struct etcd_stream_type relay = {.turn = relay_turn};

void etcd_stream_begin(struct etcd *etcd, const struct etcd_method *method,
                       struct http_exchange *exchange, bool needs_leader)
{
    const struct etcd_stream_type *type = method->stream != NULL ? method->stream : &relay;
    struct etcd_stream *stream = arena_alloc(exchange->arena, sizeof(*stream));
    void *state = arena_zalloc(exchange->arena, type->size + 1);
    if (stream == NULL || state == NULL || http_live_begin(exchange, take_turn, stream) == NULL) {
        etcd__respond_error(exchange, GRPC_RESOURCE_EXHAUSTED, STR("out of memory"));
        return;
    }
    memset(stream, 0, offsetof(struct etcd_stream, diag));
    diag_reset(&stream->diag);
    stream->etcd = etcd;
    stream->method = method;
    stream->exchange = exchange;
    stream->state = state;
    stream->stop.message = "";
    stream->type = type;
    stream->is_json = !grpc_is_request(exchange);
    stream->needs_leader = needs_leader;
    (void)pthread_mutex_init(&stream->lock, NULL);
    arena_init(&stream->inner_arena, allocator_heap(), exchange->arena->budget_bytes);
}
