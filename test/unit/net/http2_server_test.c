/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http2_server_test.c - requests and answers over HTTP/2: the same handler, many streams, bodies,
 * trailers, resets, the end of a connection.
 */
#include "http2_test_client.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static void expect_text(struct h2_client *client, int32_t id, int code, const char *body)
{
    struct h2_answer *answer = h2_answer(client, id);
    assert_true(answer->is_closed);
    assert_int_equal(answer->error_code, NGHTTP2_NO_ERROR);
    assert_int_equal(answer->code, code);
    assert_string_equal(answer->body == NULL ? "" : answer->body, body);
}

static void test_answers_and_keeps_the_connection(void **state)
{
    struct fixture f;
    struct h2_client client;
    (void)state;
    fixture_open(&f, NULL, 2);
    h2_open(&client, &f);
    for (int i = 0; i < 3; i++) {
        int32_t id = h2_get(&client, "/echo/%20x?a=1&b");
        h2_run(&client);
        expect_text(&client, id, 200, "GET|/echo/%20x|a=1&b|0|");
        const char *headers = h2_answer(&client, id)->headers;
        assert_non_null(strstr(headers, "content-type: text/plain\n"));
        assert_non_null(strstr(headers, "content-length: 23\n"));
        assert_non_null(strstr(headers, "x-request-id: "));
        assert_non_null(strstr(headers, "x-tarn-trace-id: "));
        assert_non_null(strstr(headers, "date: "));
    }
    h2_close(&client);
    assert_int_equal(metric_read(f.metrics, METRIC_HTTP_SERVER_REQUEST_DURATION,
                                 metric_labels(HTTP_METHOD_GET, 0, metric_http_code(200))),
                     3);
    fixture_close(&f);
}

static void test_headers_reach_the_handler(void **state)
{
    struct fixture f;
    struct h2_client client;
    (void)state;
    fixture_open(&f, NULL, 1);
    h2_open(&client, &f);
    int32_t host = h2_get(&client, "/host");
    int32_t test = h2_ask(&client, "GET", "/header", "x-test", "some value");
    int32_t with_id = h2_ask(&client, "GET", "/echo", "x-request-id", "mine");
    int32_t inject = h2_get(&client, "/inject");
    h2_run(&client);
    expect_text(&client, host, 200, "t.example");
    expect_text(&client, test, 200, "some value");
    assert_non_null(strstr(h2_answer(&client, with_id)->headers, "x-request-id: mine\n"));
    assert_non_null(strstr(h2_answer(&client, inject)->headers, "x-good: yes\n"));
    assert_null(strstr(h2_answer(&client, inject)->headers, "evil"));
    h2_close(&client);
    fixture_close(&f);
}

static void test_the_preface_may_come_in_pieces(void **state)
{
    struct fixture f;
    (void)state;
    fixture_open(&f, NULL, 1);
    for (size_t cut = 1; cut < 60; cut++) {
        struct h2_client client;
        const uint8_t *data;
        char bytes[256];
        size_t size = 0;
        h2_open(&client, &f);
        int32_t id = h2_get(&client, "/echo");
        ssize_t n;
        while ((n = nghttp2_session_mem_send(client.session, &data)) > 0) {
            assert_true(size + (size_t)n < sizeof(bytes));
            memcpy(bytes + size, data, (size_t)n);
            size += (size_t)n;
        }
        assert_true(cut < size);
        raw_send_bytes(client.fd, bytes, cut);
        usleep(300);
        raw_send_bytes(client.fd, bytes + cut, size - cut);
        h2_run(&client);
        expect_text(&client, id, 200, "GET|/echo||0|");
        h2_close(&client);
    }
    fixture_close(&f);
}

static void test_what_only_begins_like_the_preface_is_http1(void **state)
{
    static const char post[] = "POST /echo HTTP/1.1\r\nHost: t\r\nContent-Length: 2\r\n\r\nhi";
    static const char almost[] = "PRI * HTTP/2.0\r\n\r\nSX";
    struct fixture f;
    char body[512];
    (void)state;
    fixture_open(&f, NULL, 1);
    int fd = raw_connect(&f);
    raw_send_bytes(fd, post, 1);
    usleep(20000);
    raw_send(fd, post + 1);
    assert_int_equal(raw_read_answer(fd, body, sizeof(body)), 200);
    assert_string_equal(body, "POST|/echo||2|hi");
    (void)close(fd);
    fd = raw_connect(&f);
    raw_send_bytes(fd, almost, 16);
    usleep(20000);
    raw_send(fd, almost + 16);
    assert_int_equal(raw_read_answer(fd, body, sizeof(body)), 400);
    (void)close(fd);
    fixture_close(&f);
}

/* Sends all that was asked with one write, so that the server finds it at once. */
static void run_as_one_burst(struct h2_client *client)
{
    enum { BYTES_MAX = 30 << 10 };
    const uint8_t *data;
    char *bytes = test_alloc(BYTES_MAX);
    size_t size = 0;
    for (ssize_t n; (n = nghttp2_session_mem_send(client->session, &data)) > 0; size += (size_t)n) {
        assert_true(size + (size_t)n < BYTES_MAX);
        memcpy(bytes + size, data, (size_t)n);
    }
    raw_send_bytes(client->fd, bytes, size);
    free(bytes);
    h2_run(client);
}

static void test_what_one_read_brought_can_be_done_together(void **state)
{
    struct fixture f;
    struct h2_client client;
    int32_t ids[3];
    (void)state;
    fixture_open(&f, NULL, 1);
    h2_open(&client, &f);
    for (size_t i = 0; i < COUNTOF(ids); i++)
        ids[i] = h2_get(&client, "/together");
    run_as_one_burst(&client);
    for (size_t i = 0; i < COUNTOF(ids); i++)
        expect_text(&client, ids[i], 200, "3");
    int32_t alone = h2_get(&client, "/together");
    h2_run(&client);
    expect_text(&client, alone, 200, "1");
    h2_close(&client);
    fixture_close(&f);
}

/* nghttp2's client sends all heads before the first body. */
static void test_a_burst_of_heads_and_then_bodies_is_cut_into_waves(void **state)
{
    enum { COUNT = 800 };
    struct fixture f;
    struct h2_client client;
    int32_t ids[COUNT];
    (void)state;
    fixture_open(&f, NULL, 1);
    h2_open(&client, &f);
    (void)h2_get(&client, "/together"); /* the client learns how many streams it may open */
    h2_run(&client);
    for (int burst = 0; burst < 2; burst++) { /* the first one shows the size of a request */
        for (int i = 0; i < COUNT; i++)
            ids[i] = h2_post(&client, "/together", "x", 1, NULL, NULL);
        run_as_one_burst(&client);
    }
    for (int i = 0; i < COUNT; i++) {
        const struct h2_answer *answer = h2_answer(&client, ids[i]);
        uint64_t together = 0;
        assert_true(str_to_u64((struct str){answer->body, answer->body_size}, &together));
        assert_in_range(together, 1, COUNT / 2);
    }
    h2_close(&client);
    fixture_close(&f);
}

static void test_many_streams_at_once(void **state)
{
    enum { COUNT = 1000 };
    struct fixture f;
    struct h2_client client;
    int32_t ids[COUNT];
    char path[64];
    char expected[96];
    (void)state;
    fixture_open(&f, NULL, 1);
    h2_open(&client, &f);
    for (int i = 0; i < COUNT; i++) {
        (void)snprintf(path, sizeof(path), i % 50 == 0 ? "/thread" : "/echo/%d", i);
        ids[i] = h2_get(&client, path);
    }
    h2_run(&client);
    for (int i = 0; i < COUNT; i++) {
        (void)snprintf(path, sizeof(path), i % 50 == 0 ? "/thread" : "/echo/%d", i);
        (void)snprintf(expected, sizeof(expected), "GET|%s||0|", path);
        expect_text(&client, ids[i], 200, expected);
    }
    h2_close(&client);
    fixture_close(&f);
}

static void test_bodies_of_all_sizes(void **state)
{
    static const size_t sizes[] = {0, 1, 4095, 4096, 4097, 65535, 65536, 300000, 3 << 20};
    struct fixture f;
    struct h2_client client;
    char prefix[64];
    (void)state;
    fixture_open(&f, NULL, 1);
    h2_open(&client, &f);
    char *text = test_alloc(3 << 20);
    for (size_t i = 0; i < 3 << 20; i++)
        text[i] = (char)('a' + i % 23);
    for (size_t i = 0; i < 2 * COUNTOF(sizes); i++) {
        size_t size = sizes[i / 2];
        (void)snprintf(prefix, sizeof(prefix), "%zu", size);
        int32_t id =
            h2_post(&client, "/echo", text, size, i % 2 == 0 ? "content-length" : NULL, prefix);
        h2_run(&client);
        struct h2_answer *answer = h2_answer(&client, id);
        int at = snprintf(prefix, sizeof(prefix), "POST|/echo||%zu|", size);
        assert_int_equal(answer->code, 200);
        assert_int_equal(answer->body_size, (size_t)at + size);
        assert_memory_equal(answer->body, prefix, (size_t)at);
        assert_memory_equal(answer->body + at, text, size);
    }
    h2_close(&client);
    free(text);
    fixture_close(&f);
}

static void test_answers_without_a_body(void **state)
{
    struct fixture f;
    struct h2_client client;
    (void)state;
    fixture_open(&f, NULL, 1);
    h2_open(&client, &f);
    int32_t empty = h2_get(&client, "/empty");
    int32_t head = h2_ask(&client, "HEAD", "/big", NULL, NULL);
    int32_t head_stream = h2_ask(&client, "HEAD", "/stream-sized/100000", NULL, NULL);
    int32_t options = h2_ask(&client, "OPTIONS", "*", NULL, NULL);
    h2_run(&client);
    expect_text(&client, empty, 204, "");
    assert_null(strstr(h2_answer(&client, empty)->headers, "content-length"));
    expect_text(&client, head, 200, "");
    assert_non_null(strstr(h2_answer(&client, head)->headers, "content-length: 1048576\n"));
    expect_text(&client, head_stream, 200, "");
    assert_non_null(strstr(h2_answer(&client, head_stream)->headers, "content-length: 100000\n"));
    expect_text(&client, options, 200, "OPTIONS|*||0|");
    h2_close(&client);
    fixture_close(&f);
}

static void check_pattern(const struct h2_answer *answer, size_t size)
{
    assert_int_equal(answer->body_size, size);
    for (size_t i = 0; i < size; i++)
        assert_int_equal(answer->body[i], (char)('a' + i % 23));
}

static void test_streamed_bodies(void **state)
{
    static const size_t sizes[] = {1, 7777, 16384, 16385, 100000, 1000000};
    struct fixture f;
    struct h2_client client;
    char path[64];
    (void)state;
    fixture_open(&f, NULL, 1);
    h2_open(&client, &f);
    for (size_t i = 0; i < COUNTOF(sizes); i++) {
        (void)snprintf(path, sizeof(path), "/stream/%zu", sizes[i]);
        int32_t id = h2_get(&client, path);
        (void)snprintf(path, sizeof(path), "/stream-sized/%zu", sizes[i]);
        int32_t sized = h2_get(&client, path);
        h2_run(&client);
        check_pattern(h2_answer(&client, id), sizes[i]);
        check_pattern(h2_answer(&client, sized), sizes[i]);
        (void)snprintf(path, sizeof(path), "content-length: %zu\n", sizes[i]);
        assert_non_null(strstr(h2_answer(&client, sized)->headers, path));
    }
    int32_t early = h2_get(&client, "/stream-fails/5");
    int32_t late = h2_get(&client, "/stream-fails/500000");
    int32_t good = h2_get(&client, "/echo");
    h2_run(&client);
    assert_int_equal(h2_answer(&client, early)->code, 500);
    assert_int_equal(h2_answer(&client, early)->error_code, NGHTTP2_NO_ERROR);
    assert_int_equal(h2_answer(&client, late)->code, 200);
    assert_int_equal(h2_answer(&client, late)->error_code, NGHTTP2_INTERNAL_ERROR);
    expect_text(&client, good, 200, "GET|/echo||0|");
    h2_close(&client);
    fixture_close(&f);
}

static void test_trailers(void **state)
{
    struct fixture f;
    struct h2_client client;
    char *text = test_alloc(4096);
    (void)state;
    fixture_open(&f, NULL, 1);
    h2_open(&client, &f);
    int32_t id = h2_get(&client, "/trailers");
    h2_run(&client);
    expect_text(&client, id, 200, "body");
    assert_string_equal(h2_answer(&client, id)->trailers, "x-after: yes\n");
    h2_close(&client);
    int fd = raw_connect(&f); /* HTTP/1.1 leaves them out */
    raw_send(fd, "GET /trailers HTTP/1.1\r\nHost: t\r\nConnection: close\r\n\r\n");
    (void)raw_read_all(fd, text, 4096);
    assert_non_null(strstr(text, "content-length: 4\r\n"));
    assert_null(strstr(text, "x-after"));
    (void)close(fd);
    free(text);
    fixture_close(&f);
}

static void answer_parked(struct fixture *f, const char *text)
{
    const struct http_response response = {.status_code = 200, .body = str_from(text)};
    http_respond(f->parked, &response);
}

static void test_a_reset_stream_leaves_the_others_alone(void **state)
{
    struct fixture f;
    struct h2_client client;
    (void)state;
    fixture_open(&f, NULL, 1);
    h2_open(&client, &f);
    int32_t parked = h2_get(&client, "/park");
    assert_int_equal(nghttp2_session_send(client.session), 0);
    fixture_wait_handled(&f, 1);
    int32_t big = h2_get(&client, "/stream/10000000");
    assert_true(h2_pump(&client));
    assert_int_equal(
        nghttp2_submit_rst_stream(client.session, NGHTTP2_FLAG_NONE, parked, NGHTTP2_CANCEL), 0);
    assert_int_equal(
        nghttp2_submit_rst_stream(client.session, NGHTTP2_FLAG_NONE, big, NGHTTP2_CANCEL), 0);
    int32_t next = h2_get(&client, "/echo");
    h2_run(&client);
    expect_text(&client, next, 200, "GET|/echo||0|");
    for (int i = 0; i < WAIT_TRIES && f.streams_open > 0; i++)
        usleep(10000);
    assert_int_equal(f.streams_open, 0);
    answer_parked(&f, "nobody reads this");
    int32_t last = h2_get(&client, "/echo");
    h2_run(&client);
    expect_text(&client, last, 200, "GET|/echo||0|");
    h2_close(&client);
    fixture_close(&f);
}

static void test_a_client_that_vanishes_while_a_handler_works(void **state)
{
    struct fixture f;
    struct h2_client client;
    (void)state;
    fixture_open(&f, NULL, 1);
    h2_open(&client, &f);
    (void)h2_get(&client, "/park");
    (void)h2_get(&client, "/stream/10000000");
    assert_int_equal(nghttp2_session_send(client.session), 0);
    fixture_wait_handled(&f, 2);
    h2_close(&client);
    for (int i = 0; i < WAIT_TRIES && f.streams_open > 0; i++)
        usleep(10000);
    assert_int_equal(f.streams_open, 0);
    answer_parked(&f, "nobody reads this");
    fixture_close(&f);
}

struct drain {
    struct fixture *f;
    bool was_ok;
};

static void *drain_in_thread(void *argument)
{
    struct drain *drain = argument;
    drain->was_ok = is_ok(http_server_drain(drain->f->server, 5000, NULL));
    return NULL;
}

static void test_drain_lets_streams_finish(void **state)
{
    struct fixture f;
    struct h2_client client;
    struct h2_client idle;
    struct drain drain = {.f = &f};
    pthread_t thread;
    (void)state;
    fixture_open(&f, NULL, 1);
    h2_open(&idle, &f);
    (void)h2_get(&idle, "/echo");
    h2_run(&idle);
    h2_open(&client, &f);
    int32_t parked = h2_get(&client, "/park");
    assert_int_equal(nghttp2_session_send(client.session), 0);
    fixture_wait_handled(&f, 2);
    assert_int_equal(pthread_create(&thread, NULL, drain_in_thread, &drain), 0);
    usleep(50000);
    int32_t crossing = h2_get(&client, "/echo"); /* before the client has read the GOAWAY */
    assert_int_equal(nghttp2_session_send(client.session), 0);
    while (!client.got_goaway)
        assert_true(h2_pump(&client));
    while (h2_pump(&idle)) {
    }
    assert_true(idle.got_goaway);
    h2_close(&idle);
    answer_parked(&f, "done");
    h2_run(&client);
    expect_text(&client, parked, 200, "done");
    expect_text(&client, crossing, 200, "GET|/echo||0|");
    while (h2_pump(&client)) { /* the server closes by itself */
    }
    h2_close(&client);
    (void)pthread_join(thread, NULL);
    assert_true(drain.was_ok);
    fixture_close(&f);
}

static void test_a_narrow_window_gets_everything(void **state)
{
    struct fixture f;
    struct h2_client client;
    (void)state;
    fixture_open(&f, NULL, 1);
    h2_open_narrow(&client, &f, 1000);
    int32_t stream = h2_get(&client, "/stream/50001");
    int32_t plain = h2_get(&client, "/big");
    h2_run(&client);
    check_pattern(h2_answer(&client, stream), 50001);
    assert_int_equal(h2_answer(&client, plain)->body_size, 1 << 20);
    h2_close(&client);
    fixture_close(&f);
}

static void test_continue_is_said_to_who_waits(void **state)
{
    struct fixture f;
    struct h2_client client;
    (void)state;
    fixture_open(&f, NULL, 1);
    h2_open(&client, &f);
    int32_t good = h2_post(&client, "/echo", "hello", 5, "expect", "100-continue");
    int32_t none = h2_ask(&client, "POST", "/echo", "expect", "100-continue");
    int32_t bad = h2_ask(&client, "POST", "/echo", "expect", "magic");
    h2_run(&client);
    assert_true(h2_answer(&client, good)->was_continued);
    expect_text(&client, good, 200, "POST|/echo||5|hello");
    assert_false(h2_answer(&client, none)->was_continued); /* it has no body to wait with */
    expect_text(&client, none, 200, "POST|/echo||0|");
    assert_int_equal(h2_answer(&client, bad)->code, 417);
    h2_close(&client);
    fixture_close(&f);
}

static void test_who_streams_body_answers_before_the_end(void **state)
{
    struct fixture f;
    struct h2_client client;
    (void)state;
    fixture_open(&f, NULL, 1);
    h2_open(&client, &f);
    for (size_t size = 0; size < 20; size += 5) {
        int32_t id = h2_post_without_end(&client, "/no-body", "some bytes come later", size);
        h2_run(&client);
        expect_text(&client, id, 200, "POST|/no-body||0|");
    }
    int32_t whole = h2_post(&client, "/no-body", "hello", 5, NULL, NULL);
    int32_t empty = h2_ask(&client, "POST", "/no-body", NULL, NULL);
    h2_run(&client);
    expect_text(&client, whole, 200, "POST|/no-body||0|");
    expect_text(&client, empty, 200, "POST|/no-body||0|");
    h2_close(&client);
    fixture_wait_handled(&f, 6);
    fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_answers_and_keeps_the_connection),
        cmocka_unit_test(test_headers_reach_the_handler),
        cmocka_unit_test(test_the_preface_may_come_in_pieces),
        cmocka_unit_test(test_what_only_begins_like_the_preface_is_http1),
        cmocka_unit_test(test_what_one_read_brought_can_be_done_together),
        cmocka_unit_test(test_a_burst_of_heads_and_then_bodies_is_cut_into_waves),
        cmocka_unit_test(test_many_streams_at_once),
        cmocka_unit_test(test_bodies_of_all_sizes),
        cmocka_unit_test(test_answers_without_a_body),
        cmocka_unit_test(test_streamed_bodies),
        cmocka_unit_test(test_trailers),
        cmocka_unit_test(test_a_reset_stream_leaves_the_others_alone),
        cmocka_unit_test(test_a_client_that_vanishes_while_a_handler_works),
        cmocka_unit_test(test_drain_lets_streams_finish),
        cmocka_unit_test(test_a_narrow_window_gets_everything),
        cmocka_unit_test(test_continue_is_said_to_who_waits),
        cmocka_unit_test(test_who_streams_body_answers_before_the_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
