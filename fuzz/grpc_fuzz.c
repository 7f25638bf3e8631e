/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grpc_fuzz.c - any body and any timeout of a call. The first byte says how long the timeout is. A
 * message that is read lies behind its prefix and is the rest of the body; an answer made of it
 * reads back as the same message.
 */
#include "base/alloc.h"
#include "io/net/http/grpc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct fake {
    struct http_exchange exchange;
    struct str body; /* what it was answered */
};

static void keep_answer(struct http_exchange *exchange, const struct http_response *response)
{
    struct fake *fake = CONTAINER_OF(exchange, struct fake, exchange);
    fake->body = response->body;
    for (size_t i = 0; i < response->header_count; i++) {
        struct str value = response->headers[i].value;
        for (size_t n = 0; n < value.size; n++)
            ASSERT(value.data[n] >= ' ' && value.data[n] <= '~');
    }
}

static const struct http_exchange_ops ops = {.respond = keep_answer, .has_trailers = true};

static void check_call(struct fake *fake)
{
    struct buf buf;
    struct http_exchange *exchange = &fake->exchange;
    struct str message = {NULL, 0};
    struct str again;
    struct grpc_error error = {GRPC_OK, NULL};
    if (!grpc_read_message(exchange, &message, &error)) {
        ASSERT(error.code != GRPC_OK && error.message != NULL);
        return;
    }
    ASSERT(message.size + 5 == exchange->body.size);
    buf_init(&buf, exchange->arena, SIZE_MAX);
    grpc_message_begin(&buf);
    buf_str(&buf, message);
    grpc_respond(exchange, &buf);
    exchange->body = fake->body;
    ASSERT(grpc_read_message(exchange, &again, &error) && str_eq(again, message));
    grpc_respond_error(exchange, GRPC_UNKNOWN, message);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct grpc_error error;
    if (size < 1)
        return 0;
    struct str rest = {(const char *)data + 1, size - 1};
    struct str timeout = str_slice(rest, 0, u64_min(data[0] % 16, rest.size));
    const struct http_header headers[] = {{STR("grpc-timeout"), timeout},
                                          {STR("grpc-encoding"), STR("gzip")}};
    arena_init(&arena, allocator_heap(), 4 << 20);
    struct fake fake = {.exchange = {.ops = &ops,
                                     .headers = headers,
                                     .header_count = COUNTOF(headers),
                                     .body = str_from_pos(rest, timeout.size),
                                     .arena = &arena}};
    if (grpc_check_timeout(&fake.exchange, &error))
        ASSERT(timeout.size >= 2 && timeout.size <= 9);
    check_call(&fake);
    arena_deinit(&arena);
    return 0;
}
