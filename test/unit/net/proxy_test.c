/* SPDX-License-Identifier: Apache-2.0 */
/*
 * proxy_test.c - which requests go through a proxy, and what a transport says when one fails.
 *
 * The choice is tested with a mock of the name server. Real requests name public and link-local
 * addresses, so they are made only in a network namespace that has nothing but the loopback device.
 */
#include "io/net/http/proxy.h"

#include "http_test_support.h"
#include "io/net/http/transport.h"
#include "io/net/tls_cert.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#define HOST "store.example.org"
#define PASSWORD "hunter2%2Fhunter2"
#define MINUTE_NS UINT64_C(60000000000)

static bool is_isolated;
static bool is_name_server_down;

static int clear_variables(void **state)
{
    static const char *const names[] = {"http_proxy", "HTTP_PROXY", "https_proxy",  "HTTPS_PROXY",
                                        "no_proxy",   "NO_PROXY",   "AWS_CA_BUNDLE"};
    (void)state;
    for (size_t i = 0; i < COUNTOF(names); i++)
        (void)unsetenv(names[i]);
    return 0;
}

static void set(const char *name, const char *value)
{
    assert_int_equal(setenv(name, value, 1), 0);
}

/* --- the choice --- */

static size_t parse_address(const char *text, struct sockaddr_storage *out)
{
    struct sockaddr_in four = {.sin_family = AF_INET};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6};
    if (inet_pton(AF_INET, text, &four.sin_addr) == 1)
        memcpy(out, &four, sizeof(four));
    else if (inet_pton(AF_INET6, text, &six.sin6_addr) == 1)
        memcpy(out, &six, sizeof(six));
    else
        return 0;
    return 1;
}

static size_t resolve(const char *name, struct sockaddr_storage *out, size_t capacity)
{
    static const char *const records[][2] = {
        {HOST, "203.0.113.7"},
        {"minio.example.org", "10.1.2.3"},
        {"metadata.example.org", "169.254.169.254"},
        {"both.example.org", "203.0.113.8"},
        {"both.example.org", "fd00:ec2::23"},
    };
    size_t count = parse_address(name, out);
    for (size_t i = 0; i < COUNTOF(records) && count < capacity && !is_name_server_down; i++)
        if (strcmp(name, records[i][0]) == 0)
            count += parse_address(records[i][1], out + count);
    return count;
}

/* "" is direct. */
static void assert_chosen(const char *url, const char *wanted)
{
    struct proxies *proxies = NULL;
    const struct proxy *proxy = NULL;
    assert_true(is_ok(proxies_create(resolve, NULL, &proxies)));
    assert_true(is_ok(proxies_choose(proxies, url, 0, NULL, &proxy)));
    if (strcmp(proxy != NULL ? proxy->url : "", wanted) != 0)
        fail_msg("%s goes the wrong way, with NO_PROXY=%s", url, getenv("NO_PROXY"));
    proxies_destroy(proxies);
}

static void each_scheme_has_its_variable(void **state)
{
    (void)state;
    set("HTTPS_PROXY", "ann:" PASSWORD "@upper:3128");
    assert_chosen("https://" HOST, "http://upper:3128");
    assert_chosen("http://" HOST, "");
    set("https_proxy", "https://lower/");
    set("HTTP_PROXY", "http://[fd12::1]:8080");
    set("http_proxy", "");
    assert_chosen("https://" HOST, "https://lower:443");
    assert_chosen("http://" HOST, "http://[fd12::1]:8080");
}

static void only_public_targets_go_through_the_proxy(void **state)
{
    static const char *const direct[] = {"127.0.0.1:9000",
                                         "[::1]",
                                         "localhost",
                                         "a.LOCALHOST.",
                                         "10.0.0.1",
                                         "minio.example.org",
                                         "minio",
                                         "minio.lake.svc",
                                         "minio.lake.svc.cluster.local",
                                         "169.254.169.254",
                                         "169.254.169.254.",
                                         "2852039166",
                                         "0xa9.0xfe.0xa9.0xfe",
                                         "169.254.169.%32%35%34",
                                         "[::ffff:169.254.169.254]",
                                         "[fd00:ec2::23]",
                                         "[fe80::1%25eth0]",
                                         "metadata.example.org",
                                         "both.example.org",
                                         "metadata.google.internal",
                                         "metadata.goog",
                                         "store.example.org@169.254.169.254",
                                         "169.254.169.\357\274\22254"};
    static const char *const proxied[] = {HOST, "unknown.example.org", "203.0.113.9:9000",
                                          "[2a05:d018::1]"};
    char url[128];
    (void)state;
    set("HTTPS_PROXY", "http://proxy:1");
    for (size_t i = 0; i < COUNTOF(direct) + COUNTOF(proxied); i++) {
        bool is_direct = i < COUNTOF(direct);
        (void)snprintf(url, sizeof(url), "https://%s/a",
                       is_direct ? direct[i] : proxied[i - COUNTOF(direct)]);
        assert_chosen(url, is_direct ? "" : "http://proxy:1");
    }
}

static void no_proxy_names_the_exceptions(void **state)
{
    static const char *const matching[] = {"*",
                                           HOST,
                                           "example.org",
                                           ".example.org",
                                           "*.EXAMPLE.org.",
                                           "a.b, example.org:443",
                                           "a.b example.org",
                                           ",,203.0.113.7",
                                           "203.0.113.0/29",
                                           "0.0.0.0/0"};
    static const char *const others[] = {"",
                                         ".",
                                         ",",
                                         "ample.org",
                                         "a.store.example.org",
                                         "example.org:80",
                                         "203.0.113.8/29",
                                         "203.0.113.7/33",
                                         "203.0.113.7/",
                                         "::/0"};
    (void)state;
    set("HTTPS_PROXY", "http://proxy:1");
    for (size_t i = 0; i < COUNTOF(matching); i++) {
        set("NO_PROXY", matching[i]);
        assert_chosen("https://" HOST, "");
    }
    for (size_t i = 0; i < COUNTOF(others); i++) {
        set("NO_PROXY", others[i]);
        assert_chosen("https://" HOST, "http://proxy:1");
    }
    set("no_proxy", "2a05:d018::/32,[2a06::1]:443,2a07::1");
    assert_chosen("https://[2a05:d018::1]", "");
    assert_chosen("https://[2a06::1]", "");
    assert_chosen("https://[2a07::1]", "");
    assert_chosen("https://[2a05:d019::1]", "http://proxy:1");
}

static void a_private_store_stays_direct_while_its_name_server_fails(void **state)
{
    struct proxies *proxies = NULL;
    const struct proxy *proxy = NULL;
    (void)state;
    set("HTTP_PROXY", "http://proxy:1");
    assert_true(is_ok(proxies_create(resolve, NULL, &proxies)));
    for (uint64_t i = 0; i < 3; i++) {
        is_name_server_down = i == 1;
        assert_true(is_ok(
            proxies_choose(proxies, "http://minio.example.org", 2 * i * MINUTE_NS, NULL, &proxy)));
        assert_null(proxy);
    }
    proxies_destroy(proxies);
}

static void a_wrong_value_is_not_shown(void **state)
{
    static const char *const values[] = {"http://ann:4711/hunter2@proxy", "ann:hunter2#@proxy",
                                         "socks5://ann:hunter2@proxy", "http://ann:hunter2@"};
    (void)state;
    for (size_t i = 0; i < COUNTOF(values); i++) {
        struct proxies *proxies = NULL;
        const struct proxy *proxy = NULL;
        struct diag diag = {.count = 0};
        set("HTTPS_PROXY", values[i]);
        assert_true(is_ok(proxies_create(resolve, NULL, &proxies)));
        assert_true(is_ok(proxies_choose(proxies, "https://10.0.0.1", 0, NULL, &proxy)));
        assert_int_equal(proxies_choose(proxies, "https://" HOST, 0, &diag, &proxy).code,
                         STATUS_INVALID);
        assert_non_null(strstr(diag_message(&diag, STATUS_INVALID), "HTTPS_PROXY"));
        assert_null(strstr(diag_message(&diag, STATUS_INVALID), "hunter2"));
        proxies_destroy(proxies);
    }
}

/* --- requests --- */

/* A proxy, and behind it a server with TLS that has a certificate for HOST. */
struct world {
    struct arena arena;
    struct diag diag;
    enum transport_failure failure;
    char ca[64], own[64];
    struct tls_context *tls;
    struct fixture server;
    int listener;
    pthread_t thread;
    _Atomic int answer; /* the proxy's HTTP status */
    _Atomic int requests;
    char head[2048]; /* of the last request; written before `requests` grows */
};

static void relay(int client, int server)
{
    struct pollfd ends[2] = {{client, POLLIN}, {server, POLLIN}};
    char bytes[4096];
    while (poll(ends, 2, -1) > 0) {
        int from = ends[0].revents != 0 ? 0 : 1;
        ssize_t size = read(ends[from].fd, bytes, sizeof(bytes));
        if (size <= 0 || send(ends[1 - from].fd, bytes, (size_t)size, MSG_NOSIGNAL) != size)
            break;
    }
    (void)close(server);
}

static void *serve_proxy(void *argument)
{
    struct world *w = argument;
    for (int fd; (fd = accept(w->listener, NULL, NULL)) >= 0; (void)close(fd)) {
        ssize_t size = read(fd, w->head, sizeof(w->head) - 1);
        w->head[size < 0 ? 0 : size] = '\0';
        bool is_tunnel = str_starts(str_from(w->head), STR("CONNECT ")) && w->answer == 200;
        w->requests++;
        (void)dprintf(fd, "HTTP/1.1 %d X\r\nContent-Length: 0\r\n\r\n", w->answer);
        if (is_tunnel)
            relay(fd, raw_connect(&w->server));
    }
    return NULL;
}

static void write_temporary(char path[64], struct str text)
{
    (void)snprintf(path, 64, "/tmp/tarn-proxy-XXXXXX");
    int fd = mkstemp(path);
    assert_int_equal(write(fd, text.data, text.size), text.size);
    (void)close(fd);
}

static void start_server(struct world *w)
{
    static const char *const hosts[] = {HOST};
    const struct tls_cert_node node = {.name = "n1", .hosts = hosts, .host_count = 1, .days = 1};
    const struct tls_files files = {w->ca, w->own, w->own};
    struct tls_pair ca;
    struct tls_pair own;
    assert_true(is_ok(tls_cert_make_ca(&w->arena, "CA", (uint64_t)time(NULL), 1, NULL, &ca)));
    assert_true(is_ok(tls_cert_make_node(&w->arena, &ca, &node, (uint64_t)time(NULL), NULL, &own)));
    write_temporary(w->ca, ca.cert_pem);
    write_temporary(w->own, arena_printf(&w->arena, "%s%s", own.cert_pem.data, own.key_pem.data));
    assert_true(is_ok(tls_context_open(&files, TLS_API, NULL, NULL, &w->tls)));
    fixture_open_tls(&w->server, NULL, 1, w->tls);
}

static int set_up(void **state)
{
    struct world *w = test_alloc(sizeof(*w));
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof(address);
    arena_init(&w->arena, allocator_heap(), 16 << 20);
    start_server(w);
    w->answer = 200;
    w->listener = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(w->listener, (struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(w->listener, 8), 0);
    assert_int_equal(getsockname(w->listener, (struct sockaddr *)&address, &size), 0);
    assert_int_equal(pthread_create(&w->thread, NULL, serve_proxy, w), 0);
    struct str url =
        arena_printf(&w->arena, "http://ann:%s@127.0.0.1:%u", PASSWORD, ntohs(address.sin_port));
    (void)clear_variables(state);
    set("HTTP_PROXY", url.data);
    set("HTTPS_PROXY", url.data);
    *state = w;
    return 0;
}

static int tear_down(void **state)
{
    struct world *w = *state;
    (void)shutdown(w->listener, SHUT_RDWR);
    pthread_join(w->thread, NULL);
    (void)close(w->listener);
    fixture_close(&w->server);
    tls_context_close(w->tls);
    (void)unlink(w->ca);
    (void)unlink(w->own);
    arena_deinit(&w->arena);
    free(w);
    return 0;
}

static int32_t get(struct world *w, struct transport_config config, const char *url)
{
    const struct transport_request request = {.method = "GET", .url = url, .answer_bytes_max = 999};
    struct transport *transport = NULL;
    struct transport_answer answer;
    if (!is_isolated)
        skip();
    diag_reset(&w->diag);
    assert_true(is_ok(transport_open(&config, &w->diag, &transport)));
    status result = transport_call(transport, &request, &w->arena, &w->diag, &answer, &w->failure);
    transport_close(transport);
    return result.code;
}

static const struct transport_config obeying = {.obeys_proxy_variables = true};

static void assert_fails(struct world *w, const char *url, const char *words)
{
    assert_int_equal(get(w, obeying, url), STATUS_UNAVAILABLE);
    const char *message = diag_message(&w->diag, STATUS_UNAVAILABLE);
    if (strstr(message, words) == NULL || strstr(message, "hunter2") != NULL)
        fail_msg("%s", message);
    assert_int_equal(w->failure, TRANSPORT_FAILED_BEFORE);
}

static void requests_reach_a_proxy_at_a_private_address(void **state)
{
    struct world *w = *state;
    struct transport_config config = obeying;
    config.tls.ca = w->ca;
    assert_int_equal(get(w, config, "https://" HOST "/empty"), STATUS_OK);
    assert_int_equal(w->requests, 1);
    assert_non_null(strstr(w->head, "CONNECT " HOST ":443 "));
    assert_non_null(strstr(w->head, "Basic YW5uOmh1bnRlcjIvaHVudGVyMg==")); /* decoded once */
    assert_int_equal(get(w, config, "http://" HOST "/a"), STATUS_OK);
    assert_int_equal(w->requests, 2);
    assert_non_null(strstr(w->head, "GET http://" HOST "/a "));
    config.obeys_proxy_variables = false;
    assert_int_equal(get(w, config, "http://" HOST "/a"), STATUS_UNAVAILABLE);
    assert_int_equal(w->requests, 2);
}

static void the_proxy_is_no_way_around_the_address_rules(void **state)
{
    struct world *w = *state;
    struct transport_config private = obeying;
    private.allow_private = true;
    assert_int_equal(get(w, obeying, "http://10.0.0.1/"), STATUS_DENIED);
    assert_int_equal(get(w, obeying, "http://localhost/"), STATUS_DENIED);
    assert_int_equal(get(w, private, "http://169.254.169.254/"), STATUS_DENIED);
    assert_int_equal(get(w, private, "https://2852039166/"), STATUS_DENIED);
    assert_int_equal(get(w, private, "http://[fd00:ec2::23]/"), STATUS_DENIED);
    assert_int_equal(get(w, private, "http://10.0.0.1/"), STATUS_UNAVAILABLE); /* no route */
    assert_int_equal(w->requests, 0);
}

static void failures_name_the_proxy(void **state)
{
    struct world *w = *state;
    w->answer = 407;
    assert_fails(w, "https://" HOST, "refused the user and the password (HTTP status 407)");
    assert_fails(w, "http://" HOST, "(HTTP status 407); check HTTP_PROXY");
    w->answer = 403;
    assert_fails(w, "https://" HOST, "from HTTPS_PROXY refused to connect (HTTP status 403)");
    set("HTTPS_PROXY", "http://ann:" PASSWORD "@127.0.0.1:1");
    assert_fails(w, "https://" HOST, "through the proxy http://127.0.0.1:1 from HTTPS_PROXY");
}

static void aws_ca_bundle_applies_only_to_aws(void **state)
{
    struct world *w = *state;
    struct transport_config aws = obeying;
    aws.is_aws = true;
    assert_int_equal(get(w, aws, "https://" HOST "/empty"), STATUS_UNAVAILABLE);
    set("AWS_CA_BUNDLE", w->ca);
    assert_int_equal(get(w, aws, "https://" HOST "/empty"), STATUS_OK);
    assert_fails(w, "https://" HOST "/empty", "certificate");
}

/* False: the system allows this user no network namespace. */
static bool isolate(void)
{
    struct ifreq loopback = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    /* A chroot and many containers forbid a user namespace, but root needs none. */
    if (unshare(CLONE_NEWNET) != 0 && unshare(CLONE_NEWUSER | CLONE_NEWNET) != 0)
        return false;
    int fd = socket(AF_INET, SOCK_DGRAM, 0);
    bool is_up = ioctl(fd, SIOCSIFFLAGS, &loopback) == 0;
    (void)close(fd);
    return is_up;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(each_scheme_has_its_variable, clear_variables),
        cmocka_unit_test_setup(only_public_targets_go_through_the_proxy, clear_variables),
        cmocka_unit_test_setup(no_proxy_names_the_exceptions, clear_variables),
        cmocka_unit_test_setup(a_private_store_stays_direct_while_its_name_server_fails,
                               clear_variables),
        cmocka_unit_test_setup(a_wrong_value_is_not_shown, clear_variables),
        cmocka_unit_test_setup_teardown(requests_reach_a_proxy_at_a_private_address, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(the_proxy_is_no_way_around_the_address_rules, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(failures_name_the_proxy, set_up, tear_down),
        cmocka_unit_test_setup_teardown(aws_ca_bundle_applies_only_to_aws, set_up, tear_down),
    };
    is_isolated = isolate();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
