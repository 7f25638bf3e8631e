/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http2_check_test.c - the server resets the same requests as a session of nghttp2 with its own
 * checks, but for calls of gRPC with an odd authority.
 */
#include "base/prng.h"
#include "http_test_support.h"
#include "socket_receive.h"

#include <nghttp2/nghttp2.h>
#include <sys/socket.h>
#include <unistd.h>

enum { FIELDS_MAX = 12, FRAME_HEAD = 9, FRAME_MAX = 1024, NO_DATA = -1 };

struct field {
    struct str name;
    struct str value;
};
#define F(name, value) {{name, sizeof(name) - 1}, {value, sizeof(value) - 1}}

struct request {
    struct field head[FIELDS_MAX];
    size_t count;
    int data_size;
    const struct field *trailer; /* NULL: none */
    bool goes_on;                /* after the trailer */
};

static const struct request plain = {
    {F(":method", "POST"), F(":scheme", "http"), F(":path", "/none"), F(":authority", "h:1")},
    4,
    NO_DATA};

/* clang-format off */
static const struct field fields[] = {
    F(":method", "GET"), F(":method", "OPTIONS"), F(":method", "CONNECT"), F(":method", ""),
    F(":method", "G T"), F(":scheme", "HTTPS"), F(":scheme", "a+1"), F(":scheme", "1a"),
    F(":scheme", ""), F(":path", "*"), F(":path", "x"), F(":path", ""), F(":path", "/a b"),
    F(":authority", ""), F(":authority", "#initially=[http://h:1]"), F(":authority", "u@[::1]"),
    F(":status", "200"), F(":protocol", "websocket"), F(":Path", "/"), F(":", "x"), F("", "x"),
    F("host", "h"), F("host", ""), F("host", "h/"), F("a", "b"), F("a", ""), F("A", "b"),
    F("a b", "c"), F("a:", "b"), F("a", " b"), F("a", "b\t"), F("a", "b\r\nc: d"), F("a", "b\0"),
    F("connection", "close"), F("keep-alive", "1"), F("proxy-connection", "close"),
    F("transfer-encoding", "chunked"), F("upgrade", "h2c"), F("te", "Trailers"), F("te", "gzip"),
    F("content-length", "0"), F("content-length", "2"), F("content-length", "0002"),
    F("content-length", ""), F("content-length", "+2"), F("content-length", "-1"),
    F("content-length", "2,2"), F("content-length", "9223372036854775808"),
    F("content-length", "18446744073709551618"), F("priority", "u=9,,")};
/* clang-format on */

/* --- frames --- */

struct bytes {
    uint8_t data[4096];
    size_t size;
};

static void add(struct bytes *out, const void *data, size_t size)
{
    assert_true(out->size + size <= sizeof(out->data));
    memcpy(out->data + out->size, data, size);
    out->size += size;
}

static void add_frame(struct bytes *out, int type, int flags, uint32_t id, const struct bytes *body)
{
    const uint8_t head[FRAME_HEAD] = {
        0, (uint8_t)(body->size >> 8), (uint8_t)body->size, (uint8_t)type, (uint8_t)flags,
        0, (uint8_t)(id >> 16),        (uint8_t)(id >> 8),  (uint8_t)id};
    add(out, head, sizeof(head));
    add(out, body->data, body->size);
}

/* As literals of HPACK, which a client library would correct. */
static void add_fields(struct bytes *out, uint32_t id, const struct field *all, size_t count,
                       bool ends)
{
    struct bytes block = {.size = 0};
    for (size_t i = 0; i < count; i++) {
        add(&block, (const uint8_t[]){0, (uint8_t)all[i].name.size}, 2);
        add(&block, all[i].name.data, all[i].name.size);
        add(&block, (const uint8_t[]){(uint8_t)all[i].value.size}, 1);
        add(&block, all[i].value.data, all[i].value.size);
    }
    add_frame(out, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS | (ends ? 1 : 0), id, &block);
}

static void add_request(struct bytes *out, uint32_t id, const struct request *request)
{
    struct bytes body = {.size = request->data_size == NO_DATA ? 0 : (size_t)request->data_size};
    add_fields(out, id, request->head, request->count,
               request->data_size == NO_DATA && request->trailer == NULL);
    if (request->data_size != NO_DATA)
        add_frame(out, NGHTTP2_DATA, request->trailer == NULL ? 1 : 0, id, &body);
    if (request->trailer != NULL)
        add_fields(out, id, request->trailer, 1, !request->goes_on);
}

static void add_preface(struct bytes *out)
{
    add(out, NGHTTP2_CLIENT_MAGIC, NGHTTP2_CLIENT_MAGIC_LEN);
    add_frame(out, NGHTTP2_SETTINGS, 0, 0, &(const struct bytes){.size = 0});
}

/* --- the two judges --- */

/* Without this, some versions of nghttp2 reset the stream and others pass over the field. */
static int refuse_field(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                        size_t name_size, const uint8_t *value, size_t value_size, uint8_t flags,
                        void *user)
{
    (void)session, (void)frame, (void)name, (void)name_size;
    (void)value, (void)value_size, (void)flags, (void)user;
    return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
}

static bool nghttp2_resets(const struct request *request)
{
    nghttp2_session_callbacks *callbacks;
    nghttp2_session *session;
    struct bytes in = {.size = 0};
    const uint8_t *frame;
    bool resets = false;
    assert_int_equal(nghttp2_session_callbacks_new(&callbacks), 0);
    nghttp2_session_callbacks_set_on_invalid_header_callback(callbacks, refuse_field);
    assert_int_equal(nghttp2_session_server_new(&session, callbacks, NULL), 0);
    add_preface(&in);
    add_request(&in, 1, request);
    assert_int_equal(nghttp2_session_mem_recv(session, in.data, in.size), in.size);
    while (nghttp2_session_mem_send(session, &frame) > 0)
        resets |= frame[3] == NGHTTP2_RST_STREAM || frame[3] == NGHTTP2_GOAWAY;
    nghttp2_session_del(session);
    nghttp2_session_callbacks_del(callbacks);
    return resets;
}

struct peer {
    struct fixture fixture;
    int fd;
    uint32_t id;
    size_t resets;
};

static void connect_peer(struct peer *peer)
{
    struct bytes out = {.size = 0};
    peer->fd = raw_connect(&peer->fixture);
    peer->id = 1;
    add_preface(&out);
    add_frame(&out, NGHTTP2_WINDOW_UPDATE, 0, 0, &(const struct bytes){{0x70, 0, 0, 0}, 4});
    raw_send_bytes(peer->fd, out.data, out.size);
}

static int open_peer(void **state)
{
    struct peer *peer = *state = test_alloc(sizeof(*peer));
    struct http_limits limits = http_limits_default();
    fixture_open(&peer->fixture, &limits, 1);
    connect_peer(peer);
    return 0;
}

static int close_peer(void **state)
{
    struct peer *peer = *state;
    (void)close(peer->fd);
    fixture_close(&peer->fixture);
    free(peer);
    return 0;
}

/* Else it answers. */
static bool server_resets(struct peer *peer, const struct request *request)
{
    struct bytes out = {.size = 0};
    uint8_t in[FRAME_HEAD + FRAME_MAX];
    if (peer->id > 400) { /* newer versions of nghttp2 end a connection with many faults */
        (void)close(peer->fd);
        connect_peer(peer);
    }
    uint32_t id = peer->id += 2;
    add_request(&out, id, request);
    raw_send_bytes(peer->fd, out.data, out.size);
    for (;;) {
        assert_int_equal(socket_receive(peer->fd, in, FRAME_HEAD, MSG_WAITALL), FRAME_HEAD);
        size_t size = (size_t)in[1] << 8 | in[2];
        assert_true(size <= FRAME_MAX);
        if (size > 0)
            assert_int_equal(socket_receive(peer->fd, in + FRAME_HEAD, size, MSG_WAITALL), size);
        assert_int_not_equal(in[3], NGHTTP2_GOAWAY);
        if (((uint32_t)in[6] << 16 | (uint32_t)in[7] << 8 | in[8]) != id)
            continue;
        if (in[3] == NGHTTP2_RST_STREAM)
            assert_int_equal(in[FRAME_HEAD + 3], NGHTTP2_PROTOCOL_ERROR);
        if (in[3] == NGHTTP2_RST_STREAM || in[3] == NGHTTP2_HEADERS)
            return in[3] == NGHTTP2_RST_STREAM;
    }
}

/* The server takes a user in an authority, as nghttp2 1.52 does. Later versions refuse it. */
static bool names_a_user(const struct request *request)
{
    for (size_t i = 0; i < request->count; i++)
        if (str_is(request->head[i].name, ":authority") &&
            str_find(request->head[i].value, '@') >= 0)
            return true;
    return false;
}

static void compare(struct peer *peer, const struct request *request)
{
    int handled = peer->fixture.handled;
    bool resets = server_resets(peer, request);
    peer->resets += resets ? 1 : 0;
    bool agrees = resets == nghttp2_resets(request) || (!resets && names_a_user(request));
    if (agrees && (!resets || handled == peer->fixture.handled))
        return;
    for (size_t i = 0; i < request->count; i++)
        print_error("'%.*s' '%.*s'\n", STR_ARG(request->head[i].name),
                    STR_ARG(request->head[i].value));
    fail_msg("reset: %d; data: %d; trailer: %s", resets, request->data_size,
             request->trailer == NULL ? "none" : request->trailer->name.data);
}

/* --- tests --- */

static void change(struct request *request, struct prng *prng)
{
    const struct field *field = &fields[prng_below(prng, COUNTOF(fields))];
    size_t at = prng_below(prng, request->count);
    switch (prng_below(prng, 7)) {
    case 0:
        memmove(&request->head[at], &request->head[at + 1],
                (--request->count - at) * sizeof(*field));
        break;
    case 1: request->head[request->count++] = request->head[at]; break;
    case 2: request->head[at] = *field; break;
    case 3: request->head[request->count++] = *field; break;
    case 4:
        request->trailer = field;
        request->goes_on = prng_below(prng, 4) == 0;
        break;
    default:
        while (at < request->count && !str_eq(request->head[at].name, field->name))
            at++;
        request->head[at] = *field;
        request->count += at == request->count ? 1 : 0;
    }
}

static void test_random_requests(void **state)
{
    enum { ROUNDS = 6000 };
    struct peer *peer = *state;
    struct prng prng;
    prng_init(&prng, 9113);
    for (int round = 0; round < ROUNDS; round++) {
        struct request request = plain;
        request.data_size = (int)prng_below(&prng, 5) + NO_DATA;
        for (int changes = round % 3; changes >= 0; changes--)
            change(&request, &prng);
        compare(peer, &request);
    }
    assert_in_range(peer->resets, ROUNDS / 2, ROUNDS - 200);
}

static void test_every_byte_in_every_field(void **state)
{
    for (size_t at = 0; at < 6; at++) {
        for (int byte = 0; byte < 256; byte++) {
            const char text[] = {at == 2 ? '/' : 'a', (char)byte, 'a'};
            struct request request = plain;
            request.head[request.count++] = (struct field)F("a", "b");
            *(at == 5 ? &request.head[4].name : &request.head[at].value) = (struct str){text, 3};
            compare(*state, &request);
        }
    }
}

static void test_connect_and_options(void **state)
{
    struct request request = {{F(":method", "CONNECT"), F(":authority", "h:1")}, 2, NO_DATA};
    assert_false(server_resets(*state, &request));
    request.head[1] = (struct field)F("host", "h:1");
    assert_true(server_resets(*state, &request) && nghttp2_resets(&request));
    request = plain;
    request.head[2] = (struct field)F(":path", "*");
    assert_true(server_resets(*state, &request));
    request.head[0] = (struct field)F(":method", "OPTIONS");
    assert_false(server_resets(*state, &request));
}

static void test_grpc_may_have_an_odd_authority(void **state)
{
    struct request request = plain;
    request.head[3] = (struct field)F(":authority", "#initially=[http://127.0.0.1:2379]");
    assert_true(server_resets(*state, &request));
    request.head[request.count++] = (struct field)F("content-type", "application/grpc");
    assert_true(nghttp2_resets(&request));
    assert_false(server_resets(*state, &request));
    struct request other = request;
    other.head[0] = (struct field)F(":method", "GET");
    assert_true(server_resets(*state, &other));
    request.head[3] = (struct field)F(":authority", "a\r\nb");
    assert_true(server_resets(*state, &request));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_random_requests, open_peer, close_peer),
        cmocka_unit_test_setup_teardown(test_every_byte_in_every_field, open_peer, close_peer),
        cmocka_unit_test_setup_teardown(test_connect_and_options, open_peer, close_peer),
        cmocka_unit_test_setup_teardown(test_grpc_may_have_an_odd_authority, open_peer, close_peer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
