/* SPDX-License-Identifier: Apache-2.0 */
/*
 * origin_test.c - who is let in, by what browsers and engines send.
 */
#include "server/api/origin.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static const struct http_exchange_ops http1 = {.has_trailers = false};
static const struct http_exchange_ops http2 = {.has_trailers = true};

struct row {
    const char *host;
    const char *origin;
    const char *site; /* Sec-Fetch-Site */
    bool is_refused;
};

static void add(struct http_exchange *exchange, struct http_header *to, const char *name,
                const char *value)
{
    if (value != NULL)
        to[exchange->header_count++] = (struct http_header){str_from(name), str_from(value)};
}

static status ask(const struct row *row, const char *hosts, struct diag *diag)
{
    struct http_header headers[3];
    struct http_exchange exchange = {
        .ops = &http1, .method = HTTP_METHOD_POST, .path = STR("/v1/x"), .headers = headers};
    add(&exchange, headers, "Host", row->host);
    add(&exchange, headers, "Origin", row->origin);
    add(&exchange, headers, "Sec-Fetch-Site", row->site);
    return origin_check(&exchange, hosts, diag);
}

static void check_rows(const struct row *rows, size_t count, const char *hosts)
{
    for (size_t i = 0; i < count; i++) {
        struct diag diag = {0};
        status result = ask(&rows[i], hosts, &diag);
        if (result.code != (rows[i].is_refused ? STATUS_DENIED : STATUS_OK))
            fail_msg("row %zu, host %s: %s", i, rows[i].host, diag_message(&diag, result.code));
    }
}

static void test_pages_of_other_origins_are_refused(void **state)
{
    static const struct row rows[] = {
        {"127.0.0.1:8181", "https://evil.example", "cross-site", true},
        {"127.0.0.1:8181", "https://evil.example", NULL, true},
        {"127.0.0.1:8181", NULL, "cross-site", true},
        {"127.0.0.1:8181", "null", NULL, true}, /* a sandboxed frame, a local file */
        {"127.0.0.1:8181", "", NULL, true},
        {"127.0.0.1:8181", "127.0.0.1:8181", NULL, true},
        {"localhost:8181", "http://localhost:3000", "same-site", true},
        {"localhost:8181", "http://localhost", NULL, true},
        {"localhost:8181", "chrome-extension://localhost:8181", NULL, true},
        {NULL, "http://", NULL, true},
        {"localhost:8181", "http://localhost:8181", "same-origin", false},
        {"localhost:8181", "http://LocalHost:8181", NULL, false},
        {"localhost:8181", NULL, "none", false}, /* typed into the address bar */
        {"localhost:8181", NULL, NULL, false},   /* an engine */
        {NULL, NULL, NULL, false},               /* HTTP/1.0 */
    };
    (void)state;
    check_rows(rows, COUNTOF(rows), "");
    check_rows(rows, COUNTOF(rows), NULL);
}

static void test_names_that_may_point_anywhere_are_refused_on_the_loopback(void **state)
{
    static const struct row rows[] = {
        {"evil.example:8181", NULL, NULL, true},
        {"evil.example:8181", "http://evil.example:8181", "same-origin", true},
        {"127.0.0.1.evil.example", NULL, NULL, true},
        {"127.evil.example:8181", NULL, NULL, true},
        {"localhost.evil.example", NULL, NULL, true},
        {"evillocalhost", NULL, NULL, true},
        {".localhost", NULL, NULL, true},
        {"", NULL, NULL, true},
        {":8181", NULL, NULL, true},
        {"localhost", NULL, NULL, false},
        {"LOCALHOST:8181", NULL, NULL, false},
        {"localhost.:8181", NULL, NULL, false},
        {"catalog.localhost:8181", NULL, NULL, false},
        {"127.0.0.1:8181", NULL, NULL, false},
        {"127.1.2.3", NULL, NULL, false},
        {"[::1]:8181", NULL, NULL, false},
        {"[::1]", NULL, NULL, false},
        {"10.0.2.2:8181", NULL, NULL, false}, /* the host's loopback, from a rootless container */
        {"host.docker.internal:8181", NULL, NULL, false},
        {"host.containers.internal:8181", NULL, NULL, false},
    };
    (void)state;
    check_rows(rows, COUNTOF(rows), "");
}

static void test_any_name_will_do_elsewhere(void **state)
{
    static const struct row rows[] = {
        {"catalog.example", NULL, NULL, false},
        {"catalog.example", "https://catalog.example", "same-origin", false},
        {"catalog.example", "https://evil.example", NULL, true},
    };
    (void)state;
    check_rows(rows, COUNTOF(rows), NULL);
}

static void test_names_of_proxies_can_be_allowed(void **state)
{
    static const struct row rows[] = {
        {"catalog.example", NULL, NULL, false},
        {"Catalog.Example.:443", NULL, NULL, false},
        {"catalog.example", "https://catalog.example", "same-origin", false},
        {"catalog.example", "https://evil.example", NULL, true},
        {"a.internal.example:8181", NULL, NULL, false},
        {"a.b.internal.example", NULL, NULL, false},
        {"internal.example", NULL, NULL, true},
        {".internal.example", NULL, NULL, true},
        {"evilinternal.example", NULL, NULL, true},
        {"x.catalog.example", NULL, NULL, true},
        {"catalog.example.evil", NULL, NULL, true},
        {"", NULL, NULL, true},
        {"localhost:8181", NULL, NULL, false},
    };
    static const struct row any[] = {{"whatever.example:1", NULL, NULL, false},
                                     {"whatever.example", "https://evil.example", NULL, true}};
    (void)state;
    check_rows(rows, COUNTOF(rows), "catalog.example,*.internal.example");
    check_rows(any, COUNTOF(any), "catalog.example,*");
}

static void test_what_no_host_can_be_is_refused_as_one(void **state)
{
    static const char *const good[] = {"*", "a", "catalog.example,*.x_y.example", "10.0.0.1"};
    static const char *const bad[] = {"https://catalog.example",
                                      "catalog.example:443",
                                      "a, b",
                                      "a,,b",
                                      ",a",
                                      "*.",
                                      "*a.example",
                                      "a.*.example",
                                      ".example",
                                      "example."};
    (void)state;
    for (size_t i = 0; i < COUNTOF(good); i++)
        assert_true(is_ok(origin_hosts_check(good[i], NULL)));
    for (size_t i = 0; i < COUNTOF(bad); i++)
        if (origin_hosts_check(bad[i], NULL).code != STATUS_INVALID)
            fail_msg("taken for names: %s", bad[i]);
}

/* etcd's Go client names the list of its endpoints there. */
static void test_grpc_may_have_any_authority(void **state)
{
    const struct http_header headers[] = {{STR("content-type"), STR("application/grpc")},
                                          {STR("host"), STR("#initially=[127.0.0.1:8181]")},
                                          {STR("origin"), STR("https://evil.example")}};
    struct http_exchange exchange = {
        .ops = &http2, .method = HTTP_METHOD_POST, .headers = headers, .header_count = 2};
    (void)state;
    assert_true(is_ok(origin_check(&exchange, "", NULL)));
    exchange.header_count = 3;
    assert_int_equal(origin_check(&exchange, "", NULL).code, STATUS_DENIED);
    exchange.header_count = 2;
    exchange.ops = &http1; /* a page can say that it is gRPC */
    assert_int_equal(origin_check(&exchange, "", NULL).code, STATUS_DENIED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_pages_of_other_origins_are_refused),
        cmocka_unit_test(test_names_that_may_point_anywhere_are_refused_on_the_loopback),
        cmocka_unit_test(test_any_name_will_do_elsewhere),
        cmocka_unit_test(test_names_of_proxies_can_be_allowed),
        cmocka_unit_test(test_what_no_host_can_be_is_refused_as_one),
        cmocka_unit_test(test_grpc_may_have_any_authority),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
