/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_live.c - what open exchanges of HTTP/1.1 and HTTP/2 have in common: turns and buffers.
 *
 * Every turn runs from the loop's inbox. So a handler is never called from within nghttp2 or
 * libuv's write, and all input of one pass is handled in one turn. An idle exchange has no buffer.
 */
#include "io/net/http/http_internal.h"

#include <stdio.h>

enum { ROOM_BYTES = 64 << 10, CAPACITY_MIN = 1024, CHUNK_HEAD_MAX = 20, PROBE_AFTER_S = 60 };

static void run_turn(struct http_exchange *exchange)
{
    struct http_live *live = exchange->live;
    atomic_store(&live->is_woken, false);
    if (!live->is_ended)
        live->turn(live->context);
    live->is_released = live->is_ended && !atomic_load(&live->is_woken);
    live->flush(live);
}

void http_live_wake(struct http_live *live)
{
    if (!atomic_exchange(&live->is_woken, true))
        http__loop_post(live->conn->loop, &live->post, live->exchange, run_turn);
}

void http__live_poke(struct http_live *live)
{
    if (live != NULL && !live->is_ended)
        http_live_wake(live);
}

struct http_live *http_live_begin(struct http_exchange *exchange, void (*turn)(void *context),
                                  void *context)
{
    struct http_live *live =
        exchange->ops->go_live == NULL ? NULL : ARENA_NEW(exchange->arena, struct http_live);
    if (live == NULL)
        return NULL;
    live->exchange = exchange;
    live->turn = turn;
    live->context = context;
    exchange->live = live;
    exchange->ops->go_live(live);
    if (live->conn->state != CONN_CLOSED && !live->conn->is_probed)
        live->conn->is_probed = uv_tcp_keepalive(&live->conn->tcp, 1, PROBE_AFTER_S) == 0;
    http_live_wake(live);
    return live;
}

struct str http_live_input(struct http_live *live, bool *out_ended)
{
    return live->input(live, out_ended);
}

void http_live_consume(struct http_live *live, size_t size)
{
    if (size > 0)
        live->consume(live, size);
}

bool http_live_must_end(const struct http_live *live)
{
    return live->conn->loop->phase >= LOOP_DRAINS;
}

/* --- the answer --- */

void http_live_open(struct http_live *live, struct str content_type)
{
    if (!live->is_open)
        live->response = (struct http_response){.status_code = 200, .content_type = content_type};
    live->is_open = true;
}

bool http_live_is_open(const struct http_live *live)
{
    return live->is_open;
}

static char *extend(struct http_live_bytes *bytes, size_t size)
{
    if (size > bytes->capacity - bytes->size) {
        size_t capacity = u64_max(bytes->size + size, u64_max(2 * bytes->capacity, CAPACITY_MIN));
        char *data = mem_realloc(bytes->data, capacity);
        if (data == NULL)
            return NULL;
        bytes->data = data;
        bytes->capacity = capacity;
    }
    bytes->size += size;
    return bytes->data + bytes->size - size;
}

/* A chunk without bytes ends the body. */
static char *add_chunk(struct http_live *live, size_t size)
{
    char head[CHUNK_HEAD_MAX];
    size_t head_size = (size_t)snprintf(head, sizeof(head), "%zx\r\n", size);
    char *at = extend(&live->waiting, head_size + size + 2);
    if (at == NULL)
        return NULL;
    memcpy(at, head, head_size);
    memcpy(at + head_size + size, "\r\n", 2);
    return at + head_size;
}

char *http_live_reserve(struct http_live *live, size_t size)
{
    ASSERT(live->is_open && !live->is_ended && size > 0);
    return live->is_chunked ? add_chunk(live, size) : extend(&live->waiting, size);
}

bool http_live_has_room(struct http_live *live)
{
    live->was_full = live->waiting.size >= ROOM_BYTES + live->more_room;
    return !live->was_full;
}

void http_live_add_room(struct http_live *live, size_t bytes)
{
    live->more_room = bytes;
}

void http_live_end(struct http_live *live, const struct http_response *response)
{
    struct http_response copy;
    ASSERT(!live->is_ended);
    http__response_copy(live->exchange->arena, response, &copy);
    live->is_ended = true;
    if (!live->is_open) {
        live->response = copy;
        return;
    }
    live->response.trailers = copy.trailers;
    live->response.trailer_count = copy.trailer_count;
    if (live->is_chunked && add_chunk(live, 0) == NULL)
        live->conn->must_close = true;
}

struct str http__live_next(struct http_live *live)
{
    mem_free(live->sending.data);
    live->sending = live->waiting;
    live->waiting = (struct http_live_bytes){.size = 0};
    if (live->was_full)
        http__live_poke(live);
    live->was_full = false;
    return live->sending.size == 0 ? STR("") : (struct str){live->sending.data, live->sending.size};
}

void http__live_free(struct http_exchange *exchange)
{
    if (exchange->live == NULL)
        return;
    mem_free(exchange->live->waiting.data);
    mem_free(exchange->live->sending.data);
    exchange->live = NULL;
}
