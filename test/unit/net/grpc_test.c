/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grpc_test.c - messages, timeouts and outcomes of gRPC calls; each exchange is a fake that keeps
 * what it is answered.
 */
#include "io/net/http/grpc.h"

#include "base/alloc.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

struct fake {
    struct http_exchange exchange;
    struct arena arena;
    struct http_header headers[4];
    char answer[4096]; /* "code type |header=value ...|body in hex|trailer=value ..." */
};

static void put_headers(struct fake *fake, const struct http_header *headers, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        size_t at = strlen(fake->answer);
        (void)snprintf(fake->answer + at, sizeof(fake->answer) - at, "%.*s=%.*s ",
                       STR_ARG(headers[i].name), STR_ARG(headers[i].value));
    }
    (void)strncat(fake->answer, "|", 2);
}

static void keep_answer(struct http_exchange *exchange, const struct http_response *response)
{
    struct fake *fake = CONTAINER_OF(exchange, struct fake, exchange);
    (void)snprintf(fake->answer, sizeof(fake->answer), "%d %.*s|", response->status_code,
                   STR_ARG(response->content_type));
    put_headers(fake, response->headers, response->header_count);
    for (size_t i = 0; i < response->body.size; i++) {
        size_t at = strlen(fake->answer);
        (void)snprintf(fake->answer + at, sizeof(fake->answer) - at, "%02x",
                       (unsigned char)response->body.data[i]);
    }
    (void)strncat(fake->answer, "|", 2);
    put_headers(fake, response->trailers, response->trailer_count);
}

static const struct http_exchange_ops with_trailers = {.respond = keep_answer,
                                                       .has_trailers = true};
static const struct http_exchange_ops without_trailers = {.respond = keep_answer};

static void fake_open(struct fake *fake, const char *content_type)
{
    memset(fake, 0, sizeof(*fake));
    arena_init(&fake->arena, allocator_heap(), 1 << 20);
    fake->headers[0] = (struct http_header){STR("content-type"), str_from(content_type)};
    fake->exchange = (struct http_exchange){.ops = &with_trailers,
                                            .method = HTTP_METHOD_POST,
                                            .headers = fake->headers,
                                            .header_count = 1,
                                            .arena = &fake->arena};
}

static void test_which_requests_are_calls(void **state)
{
    static const struct {
        const char *type;
        bool is_call;
    } rows[] = {{"application/grpc", true},     {"application/grpc+proto", true},
                {"application/GRPC;x=y", true}, {"application/grpc-web", false},
                {"application/grpcx", false},   {"application/json", false},
                {"application/grp", false},     {"", false}};
    struct fake fake;
    (void)state;
    for (size_t i = 0; i < COUNTOF(rows); i++) {
        fake_open(&fake, rows[i].type);
        assert_int_equal(grpc_is_request(&fake.exchange), rows[i].is_call);
        arena_deinit(&fake.arena);
    }
    fake_open(&fake, "application/grpc");
    fake.exchange.method = HTTP_METHOD_GET;
    assert_false(grpc_is_request(&fake.exchange));
    fake.exchange.method = HTTP_METHOD_POST;
    fake.exchange.ops = &without_trailers;
    assert_false(grpc_is_request(&fake.exchange));
    arena_deinit(&fake.arena);
}

static void test_messages_are_taken_out_of_their_frame(void **state)
{
    static const struct {
        const char *bytes;
        size_t size;
        const char *encoding;
        int code; /* 0: the message is what follows the prefix */
    } rows[] = {
        {"\0\0\0\0\3abc", 8, NULL, GRPC_OK},
        {"\0\0\0\0\0", 5, NULL, GRPC_OK},
        {"\0\0\0\0\3abc", 8, "gzip", GRPC_OK}, /* may be left plain */
        {"", 0, NULL, GRPC_INTERNAL},
        {"\0\0\0\0", 4, NULL, GRPC_INTERNAL},
        {"\0\0\0\0\4abc", 8, NULL, GRPC_INTERNAL},
        {"\0\xff\xff\xff\xff"
         "abc",
         8, NULL, GRPC_INTERNAL},
        {"\0\0\0\0\1a\0\0\0\0\1b", 12, NULL, GRPC_INTERNAL},
        {"\1\0\0\0\3abc", 8, "gzip", GRPC_UNIMPLEMENTED},
        {"\1\0\0\0\3abc", 8, "identity", GRPC_INTERNAL},
        {"\1\0\0\0\3abc", 8, NULL, GRPC_INTERNAL},
        {"\2\0\0\0\3abc", 8, "gzip", GRPC_INTERNAL},
    };
    (void)state;
    for (size_t i = 0; i < COUNTOF(rows); i++) {
        struct fake fake;
        struct str message = {NULL, 0};
        struct grpc_error error = {GRPC_OK, NULL};
        fake_open(&fake, "application/grpc");
        fake.exchange.body = (struct str){rows[i].bytes, rows[i].size};
        fake.headers[1] = (struct http_header){STR("grpc-encoding"), str_from(rows[i].encoding)};
        fake.exchange.header_count = rows[i].encoding == NULL ? 1 : 2;
        bool is_read = grpc_read_message(&fake.exchange, &message, &error);
        assert_int_equal(is_read, rows[i].code == GRPC_OK);
        assert_int_equal(error.code, rows[i].code);
        if (is_read)
            assert_true(str_eq(message, str_from_pos(fake.exchange.body, 5)));
        else
            assert_non_null(error.message);
        arena_deinit(&fake.arena);
    }
}

static void test_timeouts(void **state)
{
    static const struct {
        const char *text;
        uint64_t ns; /* 0: malformed */
    } rows[] = {{"1H", 3600000000000},
                {"2M", 120000000000},
                {"3S", 3000000000},
                {"250m", 250000000},
                {"7u", 7000},
                {"99999999n", 99999999},
                {"99999999H", UINT64_MAX},
                {"", 0},
                {"m", 0},
                {"5", 0},
                {"5x", 0},
                {"-5m", 0},
                {"123456789m", 0},
                {"5 m", 0}};
    struct fake fake;
    struct grpc_error error;
    uint64_t ns = 0;
    (void)state;
    for (size_t i = 0; i < COUNTOF(rows); i++) {
        ns = 0;
        assert_int_equal(grpc_parse_timeout(str_from(rows[i].text), &ns), rows[i].ns != 0);
        assert_true(ns == rows[i].ns || rows[i].ns == UINT64_MAX);
    }
    fake_open(&fake, "application/grpc");
    assert_true(grpc_check_timeout(&fake.exchange, &error));
    assert_true(grpc_deadline_ns(&fake.exchange) == UINT64_MAX);
    assert_false(grpc_is_late(&fake.exchange));
    fake.headers[fake.exchange.header_count++] =
        (struct http_header){STR("grpc-timeout"), STR("1S")};
    assert_true(grpc_check_timeout(&fake.exchange, &error));
    fake.exchange.start_ns = 5;
    assert_true(grpc_deadline_ns(&fake.exchange) == 1000000005);
    assert_true(grpc_is_late(&fake.exchange)); /* this machine has run for longer */
    fake.exchange.start_ns = UINT64_MAX - 1;
    assert_true(grpc_deadline_ns(&fake.exchange) == UINT64_MAX);
    fake.headers[1].value = STR("soon");
    assert_false(grpc_check_timeout(&fake.exchange, &error));
    assert_int_equal(error.code, GRPC_INTERNAL);
    assert_false(grpc_is_late(&fake.exchange));
    arena_deinit(&fake.arena);
}

static void test_answers(void **state)
{
    struct fake fake;
    struct buf buf;
    (void)state;
    fake_open(&fake, "application/grpc");
    buf_init(&buf, &fake.arena, 1000);
    grpc_message_begin(&buf);
    buf_str(&buf, STR("abc"));
    grpc_respond(&fake.exchange, &buf);
    assert_string_equal(fake.answer, "200 application/grpc||0000000003616263|grpc-status=0 |");
    buf_init(&buf, &fake.arena, 1000);
    grpc_message_begin(&buf);
    grpc_respond(&fake.exchange, &buf);
    assert_string_equal(fake.answer, "200 application/grpc||0000000000|grpc-status=0 |");
    buf_init(&buf, &fake.arena, 1000);
    grpc_message_begin(&buf);
    for (int i = 0; i < 300; i++)
        buf_byte(&buf, 'x');
    grpc_respond(&fake.exchange, &buf);
    assert_int_equal(strncmp(fake.answer, "200 application/grpc||000000012c78", 34), 0);
    buf_init(&buf, &fake.arena, 6); /* too small for the message */
    grpc_message_begin(&buf);
    buf_str(&buf, STR("abc"));
    grpc_respond(&fake.exchange, &buf);
    assert_non_null(strstr(fake.answer, "|grpc-status=8 grpc-message="));
    arena_deinit(&fake.arena);
}

static void test_errors_are_trailers_only(void **state)
{
    struct fake fake;
    struct diag diag = {.count = 0};
    (void)state;
    fake_open(&fake, "application/grpc");
    grpc_respond_error(&fake.exchange, GRPC_NOT_FOUND, STR("no 100% \xc3\xa4\n key"));
    assert_string_equal(fake.answer, "200 application/grpc|grpc-status=5 "
                                     "grpc-message=no 100%25 %C3%A4%0A key |||");
    grpc_respond_error(&fake.exchange, GRPC_UNIMPLEMENTED, STR("no"));
    assert_non_null(strstr(fake.answer, "grpc-accept-encoding=identity"));
    status failed = FAIL(&diag, EXHAUSTED, "too many keys");
    grpc_respond_status(&fake.exchange, failed.code, &diag);
    assert_non_null(strstr(fake.answer, "grpc-status=8 grpc-message=too many keys "));
    grpc_respond_status(&fake.exchange, STATUS_NOT_LEADER, NULL);
    assert_non_null(strstr(fake.answer, "grpc-status=14 "));
    arena_deinit(&fake.arena);
}

static void test_codes_of_statuses(void **state)
{
    (void)state;
    assert_int_equal(grpc_code_of(STATUS_OK), GRPC_OK);
    assert_int_equal(grpc_code_of(STATUS_INVALID), GRPC_INVALID_ARGUMENT);
    assert_int_equal(grpc_code_of(STATUS_UNAUTHENTICATED), GRPC_UNAUTHENTICATED);
    assert_int_equal(grpc_code_of(STATUS_DENIED), GRPC_PERMISSION_DENIED);
    assert_int_equal(grpc_code_of(STATUS_NOT_FOUND), GRPC_NOT_FOUND);
    assert_int_equal(grpc_code_of(STATUS_COMMIT_FAILED), GRPC_FAILED_PRECONDITION);
    assert_int_equal(grpc_code_of(STATUS_COMMIT_UNKNOWN), GRPC_UNKNOWN);
    assert_int_equal(grpc_code_of(STATUS_CANCELLED), GRPC_CANCELLED);
    assert_int_equal(grpc_code_of(STATUS_IO), GRPC_INTERNAL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_which_requests_are_calls),
        cmocka_unit_test(test_messages_are_taken_out_of_their_frame),
        cmocka_unit_test(test_timeouts),
        cmocka_unit_test(test_answers),
        cmocka_unit_test(test_errors_are_trailers_only),
        cmocka_unit_test(test_codes_of_statuses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
