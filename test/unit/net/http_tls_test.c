/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_tls_test.c - the HTTP server behind TLS: records in any pieces, full sockets, clients that
 * leave. test/clients/test_https.py has the real clients.
 */
#include "base/buf.h"
#include "base/prng.h"
#include "http_test_support.h"
#include "io/net/tls_cert.h"
#include "socket_receive.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define GET(path) "GET " path " HTTP/1.1\r\nhost: x\r\n\r\n"

struct world {
    char ca[64];
    char own[64]; /* certificate and key of both sides */
    struct tls_context *of_server;
    struct tls_context *of_client;
    struct arena arena;
    struct fixture f;
};

struct client {
    int fd;
    struct tls *tls;
    struct buf got;
};

static void write_temporary(char path[64], struct str text)
{
    (void)snprintf(path, 64, "/tmp/tarn-https-XXXXXX");
    int fd = mkstemp(path);
    assert_int_equal(write(fd, text.data, text.size), text.size);
    (void)close(fd);
}

static int set_up(void **state)
{
    const struct tls_cert_node node = {.name = "n1", .days = 1};
    struct world *w = test_alloc(sizeof(*w));
    const struct tls_files files = {w->ca, w->own, w->own};
    struct tls_pair ca;
    struct tls_pair own;
    arena_init(&w->arena, allocator_heap(), 1 << 28);
    assert_true(is_ok(tls_cert_make_ca(&w->arena, "CA", (uint64_t)time(NULL), 1, NULL, &ca)));
    assert_true(is_ok(tls_cert_make_node(&w->arena, &ca, &node, (uint64_t)time(NULL), NULL, &own)));
    write_temporary(w->ca, ca.cert_pem);
    write_temporary(w->own, arena_printf(&w->arena, "%s%s", own.cert_pem.data, own.key_pem.data));
    assert_true(is_ok(tls_context_open(&files, TLS_API, NULL, NULL, &w->of_server)));
    assert_true(is_ok(tls_context_open(&files, TLS_PEER, NULL, NULL, &w->of_client)));
    fixture_open_tls(&w->f, NULL, 1, w->of_server);
    *state = w;
    return 0;
}

static int tear_down(void **state)
{
    struct world *w = *state;
    fixture_close(&w->f);
    tls_context_close(w->of_server);
    tls_context_close(w->of_client);
    (void)unlink(w->ca);
    (void)unlink(w->own);
    arena_deinit(&w->arena);
    free(w);
    return 0;
}

static void restart(struct world *w, const struct http_limits *limits)
{
    fixture_close(&w->f);
    fixture_open_tls(&w->f, limits, 1, w->of_server);
}

static int64_t rejected(struct world *w, const char *reason)
{
    uint32_t label = metrics_label(w->f.metrics, LABEL_REJECT_REASON, str_from(reason));
    return (int64_t)metric_read(w->f.metrics, METRIC_HTTP_REJECTED, metric_labels(label, 0, 0));
}

static void flush(struct client *client)
{
    struct str output = tls_output(client->tls);
    raw_send_bytes(client->fd, output.data, output.size);
    tls_output_clear(client->tls);
}

/* False: the socket has ended. */
static bool fill(struct client *client)
{
    char bytes[4096];
    ssize_t size = socket_receive(client->fd, bytes, sizeof(bytes), 0);
    return size > 0 && tls_feed(client->tls, (struct str){bytes, (size_t)size});
}

/* The end of the handshake is not sent yet: it goes with the first request. */
static struct client client_open(struct world *w)
{
    struct client client = {.fd = raw_connect(&w->f)};
    buf_init(&client.got, &w->arena, 1 << 26);
    assert_true(is_ok(tls_open(w->of_client, false, NULL, &client.tls)));
    while (tls_handshake(client.tls) != TLS_DONE) {
        flush(&client);
        assert_true(fill(&client));
    }
    return client;
}

static void client_close(struct client *client)
{
    (void)close(client->fd);
    tls_close(client->tls);
}

static void say(struct client *client, const char *text)
{
    assert_true(tls_write(client->tls, str_from(text)));
    flush(client);
}

/* TLS_ENDED: with close_notify; TLS_WANT: without. */
static enum tls_result read_all(struct client *client)
{
    for (;;) {
        char bytes[4096];
        size_t size = 0;
        enum tls_result result = tls_read(client->tls, bytes, sizeof(bytes), &size);
        if (result == TLS_DONE)
            buf_append(&client->got, bytes, size);
        else if (result != TLS_WANT || !fill(client))
            return result;
    }
}

/* Takes one answer with status 200 from the front of `rest`. */
static struct str next_body(struct str *rest)
{
    const char *end = memmem(rest->data, rest->size, "\r\n\r\n", 4);
    const char *length = memmem(rest->data, rest->size, "content-length: ", 16);
    assert_true(str_starts(*rest, STR("HTTP/1.1 200")));
    ASSERT(end != NULL && length != NULL);
    struct str body = {end + 4, strtoull(length + 16, NULL, 10)};
    size_t whole = (size_t)(body.data - rest->data) + body.size;
    assert_true(whole <= rest->size);
    *rest = str_from_pos(*rest, whole);
    return body;
}

static struct str letters(struct world *w, size_t size)
{
    char *data = arena_alloc(&w->arena, size + 1);
    for (size_t i = 0; i < size; i++)
        data[i] = (char)('a' + i % 23);
    return (struct str){data, size};
}

/* The answers come from other threads, so the server stops reading in the middle of records. */
static void test_pipelined_requests_in_random_pieces(void **state)
{
    struct world *w = *state;
    struct str all = letters(w, 70000);
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct client client = client_open(w);
        struct str bodies[6];
        struct prng prng;
        prng_init(&prng, seed);
        for (size_t i = 0; i < COUNTOF(bodies); i++) {
            bodies[i] = str_slice(all, 0, prng_below(&prng, i % 2 == 0 ? 100 : all.size));
            struct str request = arena_printf(
                &w->arena, "POST /thread HTTP/1.1\r\nhost: x\r\ncontent-length: %zu\r\n\r\n%.*s",
                bodies[i].size, STR_ARG(bodies[i]));
            assert_true(tls_write(client.tls, request));
        }
        tls_end(client.tls);
        for (struct str left = tls_output(client.tls); left.size > 0;) {
            size_t size = u64_min(left.size, 1 + prng_below(&prng, UINT64_C(64) << seed % 13));
            raw_send_bytes(client.fd, left.data, size);
            left = str_from_pos(left, size);
        }
        assert_int_equal(read_all(&client), TLS_ENDED);
        struct str rest = buf_view(&client.got);
        for (size_t i = 0; i < COUNTOF(bodies); i++)
            assert_true(str_eq(next_body(&rest), arena_printf(&w->arena, "POST|/thread||%zu|%.*s",
                                                              bodies[i].size, STR_ARG(bodies[i]))));
        assert_int_equal(rest.size, 0);
        client_close(&client);
    }
}

static void test_large_bodies_through_full_sockets(void **state)
{
    struct world *w = *state;
    struct client client = client_open(w);
    struct str all = letters(w, 9000000);
    say(&client, "POST /echo HTTP/1.1\r\nhost: x\r\ncontent-length: 9000000\r\n\r\n");
    assert_true(tls_write(client.tls, all));
    say(&client, "GET /stream-sized/9000000 HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n");
    usleep(200000); /* the server's socket fills up */
    assert_int_equal(read_all(&client), TLS_ENDED);
    struct str rest = buf_view(&client.got);
    assert_true(str_ends(next_body(&rest), all));
    assert_true(str_eq(next_body(&rest), all));
    client_close(&client);
}

static void test_a_cut_answer_has_no_close_notify(void **state)
{
    struct client whole = client_open(*state);
    say(&whole, "GET /stream/1000000 HTTP/1.0\r\n\r\n");
    assert_int_equal(read_all(&whole), TLS_ENDED);
    struct client cut = client_open(*state);
    say(&cut, "GET /stream-fails/1000000 HTTP/1.0\r\n\r\n");
    assert_int_equal(read_all(&cut), TLS_WANT);
    client_close(&whole);
    client_close(&cut);
}

static void wait_for_no_stream(struct world *w, struct client *client)
{
    for (int i = 0; i < WAIT_TRIES && w->f.streams_open > 0; i++)
        usleep(10000);
    assert_int_equal(w->f.streams_open, 0);
    if (client != NULL)
        client_close(client);
}

static struct client begin_endless_answer(struct world *w)
{
    struct client client = client_open(w);
    say(&client, GET("/stream/100000000000"));
    assert_true(fill(&client));
    return client;
}

static void test_an_answer_ends_with_its_connection(void **state)
{
    struct world *w = *state;
    struct client leaves = begin_endless_answer(w);
    client_close(&leaves);
    wait_for_no_stream(w, NULL);
    struct client garbles = begin_endless_answer(w);
    raw_send(garbles.fd, "this is no record");
    wait_for_no_stream(w, &garbles);
    struct client stays = begin_endless_answer(w);
    restart(w, NULL);
    client_close(&stays);
}

static void test_a_client_that_does_not_read_is_cut(void **state)
{
    struct world *w = *state;
    struct http_limits limits = http_limits_default();
    limits.idle_timeout_ms = 2000;
    restart(w, &limits);
    struct client client = begin_endless_answer(w);
    wait_for_no_stream(w, &client);
    assert_int_equal(rejected(w, "slow_reader"), 1);
}

static void test_a_handshake_has_the_time_of_a_head(void **state)
{
    struct world *w = *state;
    struct http_limits limits = http_limits_default();
    limits.header_timeout_ms = 100;
    restart(w, &limits);
    int fd = raw_connect(&w->f);
    raw_send(fd, "\26\3\1");
    assert_true(raw_is_closed(fd));
    assert_int_equal(rejected(w, "timeout"), 1);
    (void)close(fd);
}

static void test_no_handler_gets_a_plain_request(void **state)
{
    struct world *w = *state;
    char answer[512];
    int fd = raw_connect(&w->f);
    raw_send(fd, GET("/echo"));
    (void)raw_read_all(fd, answer, sizeof(answer));
    assert_non_null(strstr(answer, "HTTP/1.1 400"));
    assert_non_null(strstr(answer, "https://"));
    assert_int_equal(rejected(w, "tls"), 1);
    assert_int_equal(w->f.handled, 0);
    (void)close(fd);
}

static void test_no_handler_gets_a_changed_byte(void **state)
{
    enum { CHANGE_CIPHER_SPEC_SIZE = 6 }; /* a record that TLS 1.3 ignores */
    struct world *w = *state;
    struct prng prng;
    prng_init(&prng, 1);
    for (int round = 0; round < 60; round++) {
        struct client client = client_open(w);
        assert_true(tls_write(client.tls, STR(GET("/echo"))));
        struct str bytes = str_from_pos(tls_output(client.tls), CHANGE_CIPHER_SPEC_SIZE);
        size_t at = prng_below(&prng, bytes.size);
        char changed = (char)~bytes.data[at];
        raw_send_bytes(client.fd, bytes.data, at);
        raw_send_bytes(client.fd, &changed, 1);
        raw_send_bytes(client.fd, bytes.data + at + 1, bytes.size - at - 1);
        (void)shutdown(client.fd, SHUT_WR);
        (void)read_all(&client);
        assert_int_equal(client.got.size, 0);
        client_close(&client);
    }
    assert_int_equal(w->f.handled, 0);
    assert_true(rejected(w, "tls") > 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_pipelined_requests_in_random_pieces),
        TEST(test_large_bodies_through_full_sockets),
        TEST(test_a_cut_answer_has_no_close_notify),
        TEST(test_an_answer_ends_with_its_connection),
        TEST(test_a_client_that_does_not_read_is_cut),
        TEST(test_a_handshake_has_the_time_of_a_head),
        TEST(test_no_handler_gets_a_plain_request),
        TEST(test_no_handler_gets_a_changed_byte),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
