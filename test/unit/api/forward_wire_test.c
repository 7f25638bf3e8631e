/* SPDX-License-Identifier: Apache-2.0 */
/* forward_wire_test.c - a forwarded request and its answer arrive as they were sent, or not at
 * all. */
#include "server/api/forward_wire.h"

#include "state/access/caller.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define assert_text(text, expected) assert_true(str_eq((text), STR(expected)))

static struct str header(const struct http_header *headers, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (str_is(headers[i].name, name))
            return headers[i].value;
    return (struct str){NULL, 0};
}

static struct str write_request(struct arena *arena, const struct http_header *headers,
                                size_t header_count)
{
    struct http_exchange exchange = {.method = HTTP_METHOD_POST,
                                     .path = STR("/v1/lake/namespaces/a%1Fb/tables/t"),
                                     .query = STR("force=true"),
                                     .headers = headers,
                                     .header_count = header_count,
                                     .body = STR("{\"updates\":[]}"),
                                     .arena = arena,
                                     .client_address = STR("127.0.0.1"),
                                     .request_id = STR("r-7")};
    struct diag diag = {0};
    struct str bytes;
    assert_true(is_ok(forward_wire_write_request(&exchange, FORWARD_ADMIN, &diag, &bytes)));
    return bytes;
}

static void test_a_request_arrives_as_it_was_sent(void **state)
{
    const struct http_header headers[] = {{STR("tarn-task"), STR("17:3")},
                                          {STR("x-request-id"), STR("of the client")}};
    struct http_local_request request;
    enum forward_port port = FORWARD_API;
    struct arena arena;
    (void)state;
    arena_init(&arena, allocator_heap(), 1 << 20);
    struct str bytes = write_request(&arena, headers, COUNTOF(headers));
    assert_true(is_ok(forward_wire_read_request(bytes, &arena, &request, &port)));
    assert_int_equal(port, FORWARD_ADMIN);
    assert_int_equal(request.method, HTTP_METHOD_POST);
    assert_text(request.path, "/v1/lake/namespaces/a%1Fb/tables/t");
    assert_text(request.query, "force=true");
    assert_text(request.client_address, "127.0.0.1");
    assert_text(request.body, "{\"updates\":[]}");
    assert_text(header(request.headers, request.header_count, "tarn-task"), "17:3");
    assert_text(header(request.headers, request.header_count, "x-request-id"), "r-7");
    assert_text(header(request.headers, request.header_count, "tarn-forwarded"), "1");
    assert_int_equal(request.header_count, 4); /* with traceparent */
    arena_deinit(&arena);
}

static void test_only_a_node_names_the_caller(void **state)
{
    const struct http_header forged = {STR("tarn-caller"), STR("forged")};
    const struct str groups[] = {STR("x~g"), STR("x~h")};
    struct access_caller sent = {PROOF_OIDC, STR("x~bob"), groups, 2, .is_demanded = true};
    struct access_caller caller;
    struct http_local_request request;
    enum forward_port port;
    struct arena arena;
    (void)state;
    arena_init(&arena, allocator_heap(), 1 << 20);
    struct str bytes = write_request(&arena, &forged, 1); /* as a node without callers sends it */
    assert_true(is_ok(forward_wire_read_request(bytes, &arena, &request, &port)));
    assert_int_equal(request.envelope.size, 0);
    struct http_exchange exchange = {
        .headers = &forged, .header_count = 1, .arena = &arena, .caller = &sent};
    assert_true(is_ok(forward_wire_write_request(&exchange, FORWARD_API, NULL, &bytes)));
    assert_true(is_ok(forward_wire_read_request(bytes, &arena, &request, &port)));
    assert_true(is_ok(access_caller_decode(request.envelope, &arena, NULL, &caller)));
    assert_true(caller.proof == PROOF_OIDC && caller.is_demanded && caller.group_count == 2);
    assert_text(caller.user, "x~bob");
    assert_text(caller.groups[1], "x~h");
    arena_deinit(&arena);
}

static void test_a_damaged_request_is_refused(void **state)
{
    const struct http_header headers[] = {{STR("tarn-task"), STR("17:3")}};
    struct http_header many[200];
    struct http_local_request request;
    enum forward_port port;
    struct arena arena;
    (void)state;
    arena_init(&arena, allocator_heap(), 16 << 20);
    struct str bytes = write_request(&arena, headers, COUNTOF(headers));
    for (size_t size = 0; size < bytes.size; size++)
        assert_int_equal(
            forward_wire_read_request(str_slice(bytes, 0, size), &arena, &request, &port).code,
            STATUS_CORRUPT);
    struct str longer = arena_printf(&arena, "%.*s!", STR_ARG(bytes));
    assert_int_equal(forward_wire_read_request(longer, &arena, &request, &port).code,
                     STATUS_CORRUPT);
    for (size_t i = 0; i < COUNTOF(many); i++)
        many[i] = headers[0];
    bytes = write_request(&arena, many, COUNTOF(many));
    assert_int_equal(forward_wire_read_request(bytes, &arena, &request, &port).code,
                     STATUS_CORRUPT);
    arena_deinit(&arena);
}

static void test_an_answer_arrives_as_it_was_sent(void **state)
{
    const struct http_header headers[] = {{STR("etag"), STR("\"5\"")}};
    const struct http_header trailers[] = {{STR("grpc-status"), STR("0")}};
    const struct http_local_response sent = {.status_code = 409,
                                             .content_type = STR("application/json"),
                                             .headers = headers,
                                             .header_count = 1,
                                             .trailers = trailers,
                                             .trailer_count = 1,
                                             .body = STR("{}")};
    struct http_response response;
    struct arena arena;
    struct diag diag = {0};
    struct str bytes;
    (void)state;
    arena_init(&arena, allocator_heap(), 1 << 20);
    assert_true(is_ok(forward_wire_write_answer(&sent, &arena, &diag, &bytes)));
    assert_true(is_ok(forward_wire_read_answer(bytes, &arena, &diag, &response)));
    assert_int_equal(response.status_code, 409);
    assert_text(response.content_type, "application/json");
    assert_text(header(response.headers, response.header_count, "etag"), "\"5\"");
    assert_text(header(response.trailers, response.trailer_count, "grpc-status"), "0");
    assert_text(response.body, "{}");
    /* The request may have been carried out, so its outcome is unknown. */
    for (size_t size = 0; size < bytes.size; size++)
        assert_int_equal(
            forward_wire_read_answer(str_slice(bytes, 0, size), &arena, &diag, &response).code,
            STATUS_COMMIT_UNKNOWN);
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_request_arrives_as_it_was_sent),
        cmocka_unit_test(test_only_a_node_names_the_caller),
        cmocka_unit_test(test_a_damaged_request_is_refused),
        cmocka_unit_test(test_an_answer_arrives_as_it_was_sent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
