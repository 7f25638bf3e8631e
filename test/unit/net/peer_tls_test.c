/* SPDX-License-Identifier: Apache-2.0 */
/* peer_tls_test.c - who may speak with whom: certificates made here, checked by real handshakes. */
#include "io/net/tls_cert.h"
#include "peer_test_support.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define COUNTER(name) offsetof(struct peer_counters, name)

struct files {
    char folder[64];
    char ca[96];
    char cert[96];
    char key[96];
};

struct fixture {
    struct arena arena;
    struct tls_pair ca;
    struct peer_test_node a;
    struct peer_test_node b;
    struct files a_files;
    struct files b_files;
};

static void write_text(const char *path, struct str text)
{
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    assert_int_equal(fwrite(text.data, 1, text.size, file), text.size);
    (void)fclose(file);
}

static void make_ca(struct fixture *f, struct tls_pair *out)
{
    struct diag diag = {.count = 0};
    assert_true(
        is_ok(tls_cert_make_ca(&f->arena, "test CA", (uint64_t)time(NULL), 10, &diag, out)));
}

static void issue(struct fixture *f, const struct tls_pair *ca, const char *cluster,
                  const char *name, struct files *files)
{
    static const char *const hosts[] = {"127.0.0.1", "localhost"};
    struct tls_cert_node node = {name, cluster, hosts, 2, 5};
    struct tls_pair pair;
    struct diag diag = {.count = 0};
    assert_true(
        is_ok(tls_cert_make_node(&f->arena, ca, &node, (uint64_t)time(NULL), &diag, &pair)));
    write_text(files->cert, pair.cert_pem);
    write_text(files->key, pair.key_pem);
}

static void make_files(struct fixture *f, struct peer_test_node *node, struct files *files)
{
    const char *base = getenv("TMPDIR");
    (void)snprintf(files->folder, sizeof(files->folder), "%s/tarn-tls-XXXXXX",
                   base == NULL || strlen(base) > 30 ? "/tmp" : base);
    assert_non_null(mkdtemp(files->folder));
    (void)snprintf(files->ca, sizeof(files->ca), "%s/ca.crt", files->folder);
    (void)snprintf(files->cert, sizeof(files->cert), "%s/node.crt", files->folder);
    (void)snprintf(files->key, sizeof(files->key), "%s/node.key", files->folder);
    write_text(files->ca, f->ca.cert_pem);
    issue(f, &f->ca, "east", node->config.name, files);
    node->config.tls = (struct tls_files){files->ca, files->cert, files->key};
}

static int set_up(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    arena_init(&f->arena, allocator_heap(), 1 << 20);
    make_ca(f, &f->ca);
    peer_test_init(&f->a, 1);
    peer_test_init(&f->b, 2);
    make_files(f, &f->a, &f->a_files);
    make_files(f, &f->b, &f->b_files);
    *state = f;
    return 0;
}

static void remove_files(const struct files *files)
{
    (void)unlink(files->ca);
    (void)unlink(files->cert);
    (void)unlink(files->key);
    (void)rmdir(files->folder);
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    peer_test_close(&f->a);
    peer_test_close(&f->b);
    remove_files(&f->a_files);
    remove_files(&f->b_files);
    arena_deinit(&f->arena);
    free(f);
    return 0;
}

static void expect_refusal(struct fixture *f)
{
    peer_test_open(&f->a);
    peer_test_open(&f->b);
    peer_test_dial(&f->a, &f->b);
    peer_test_wait_counter(&f->b, COUNTER(refused), 1);
    peer_test_wait_counter(&f->a, COUNTER(dialed), 4);
    assert_int_equal(peer_test_read(&f->a, &f->a.connected), 0);
    assert_int_equal(peer_test_read(&f->b, &f->b.connected), 0);
    assert_int_equal(peer_test_read(&f->b, &f->b.hellos), 0);
}

static void test_a_client_is_no_node(void **state)
{
    struct fixture *f = *state;
    struct tls_pair pair;
    assert_true(is_ok(tls_cert_make_client(&f->arena, &f->ca, f->a.config.name, 5,
                                           (uint64_t)time(NULL), NULL, &pair)));
    write_text(f->a_files.cert, pair.cert_pem);
    write_text(f->a_files.key, pair.key_pem);
    expect_refusal(f);
}

static void test_messages_of_all_sizes(void **state)
{
    static const size_t sizes[] = {0, 1, 4000, 4096, 16384, 100000, PEER_CONTROL_FRAME_MAX - 8};
    struct fixture *f = *state;
    char *bytes = calloc(1, PEER_CONTROL_FRAME_MAX);
    peer_test_open(&f->a);
    peer_test_open(&f->b);
    peer_test_pair(&f->a, &f->b);
    for (uint64_t i = 0; i < COUNTOF(sizes); i++) {
        const struct str parts[] = {{(const char *)&i, sizeof(i)}, {bytes, sizes[i]}};
        assert_true(peer_transport_send(f->a.transport, 2, PEER_CONTROL, parts, 2));
    }
    peer_test_wait(&f->b, &f->b.messages, COUNTOF(sizes));
    assert_int_equal(f->b.out_of_order, 0);
    assert_int_equal(f->b.last_size, PEER_CONTROL_FRAME_MAX);
    free(bytes);
}

static void test_a_flood_both_ways(void **state)
{
    enum { MESSAGES = 3000 };
    static const char filler[2000];
    struct fixture *f = *state;
    f->b.echoes = true;
    peer_test_open(&f->a);
    peer_test_open(&f->b);
    peer_test_pair(&f->a, &f->b);
    for (uint64_t i = 0; i < MESSAGES; i++) {
        const struct str parts[] = {{(const char *)&i, sizeof(i)}, {filler, (size_t)(i % 2000)}};
        assert_true(peer_transport_send(f->a.transport, 2, PEER_CONTROL, parts, 2));
    }
    peer_test_wait(&f->b, &f->b.messages, MESSAGES);
    peer_test_wait(&f->a, &f->a.messages, MESSAGES);
    assert_int_equal(f->a.out_of_order, 0);
    assert_int_equal(f->b.out_of_order, 0);
}

static void test_an_end_is_told_at_once(void **state)
{
    struct fixture *f = *state;
    peer_test_open(&f->a);
    peer_test_open(&f->b);
    peer_test_pair(&f->a, &f->b);
    uint64_t before_ms = peer_test_now_ms();
    peer_test_close(&f->b);
    peer_test_wait(&f->a, &f->a.lost, 1);
    assert_true(peer_test_now_ms() - before_ms < 2500); /* and not after a silence */
    assert_int_equal(f->a.last_loss, PEER_LOSS_CLOSED);
}

static void test_no_certificate_no_entry(void **state)
{
    struct fixture *f = *state;
    f->a.config.tls = (struct tls_files){NULL, NULL, NULL};
    expect_refusal(f);
}

static void test_another_authority_is_refused(void **state)
{
    struct fixture *f = *state;
    struct tls_pair other;
    make_ca(f, &other);
    write_text(f->a_files.ca, other.cert_pem);
    issue(f, &other, "east", "n1", &f->a_files);
    expect_refusal(f);
}

/* a accepts b's certificate; b must refuse a's all the same. */
static void test_a_certificate_of_another_authority_is_refused(void **state)
{
    struct fixture *f = *state;
    struct tls_pair other;
    make_ca(f, &other);
    issue(f, &other, "east", "n1", &f->a_files);
    expect_refusal(f);
}

struct refusals {
    struct log log;
    _Atomic unsigned count;
};

static void count_refusal(struct log *log, const struct log_event *event)
{
    struct refusals *refusals = (struct refusals *)log;
    refusals->count += strcmp(event->name, "peer.refused") == 0 ? 1 : 0;
}

/* Two reasons in turn, one for each who dials: either is logged once. */
static void test_a_refusal_is_logged_once(void **state)
{
    struct fixture *f = *state;
    struct refusals refusals = {.log = {count_refusal, LOG_INFO}};
    struct tls_pair other;
    make_ca(f, &other);
    write_text(f->a_files.ca, other.cert_pem);
    issue(f, &other, "east", "n1", &f->a_files);
    f->b.log = &refusals.log;
    peer_test_open(&f->a);
    peer_test_open(&f->b);
    peer_test_dial(&f->a, &f->b);
    peer_test_dial(&f->b, &f->a);
    peer_test_wait_counter(&f->b, COUNTER(refused), 12);
    assert_in_range(refusals.count, 1, 2);
    peer_test_close(&f->b);
}

static void test_a_certificate_for_another_name(void **state)
{
    struct fixture *f = *state;
    issue(f, &f->ca, "east", "n3", &f->a_files);
    expect_refusal(f);
}

static void test_new_certificates_are_taken(void **state)
{
    struct fixture *f = *state;
    struct tls_pair other;
    issue(f, &f->ca, "east", "n3", &f->a_files); /* not yet the right one */
    peer_test_open(&f->a);
    peer_test_open(&f->b);
    peer_test_dial(&f->a, &f->b);
    peer_test_wait_counter(&f->b, COUNTER(refused), 2);
    make_ca(f, &other);
    issue(f, &f->ca, "east", "n1", &f->a_files);
    peer_test_wait_connected(&f->a, 2, PEER_CONTROL, true);
    /* What cannot be used leaves the old ones in place. */
    write_text(f->b_files.cert, STR("not a certificate"));
    peer_test_dial(&f->b, &f->a);
    peer_test_wait(&f->b, &f->b.hellos, 4);
    peer_test_wait_connected(&f->b, 1, PEER_CONTROL, true);
}

static void expect_unusable(struct fixture *f, const char *words)
{
    static const struct peer_handlers none;
    struct diag diag = {.count = 0};
    struct peer_transport *transport = NULL;
    status opened = peer_transport_open(&f->a.config, &none, NULL, NULL, NULL, &diag, &transport);
    assert_int_equal(opened.code, STATUS_INVALID);
    assert_non_null(strstr(diag_message(&diag, opened.code), words));
    assert_null(transport);
}

static void test_files_that_cannot_be_used(void **state)
{
    struct fixture *f = *state;
    write_text(f->a_files.ca, STR("nothing"));
    expect_unusable(f, "as a CA");
    write_text(f->a_files.ca, f->ca.cert_pem);
    write_text(f->a_files.key, f->ca.key_pem);
    expect_unusable(f, "private key");
    f->a.config.tls.cert = "/nowhere/node.crt";
    expect_unusable(f, "/nowhere/node.crt");
}

static void expect_own(struct fixture *f, const char *name, const char *words)
{
    struct diag diag = {.count = 0};
    int64_t expiry_s;
    status checked = tls_files_check(&f->a.config.tls, name, &diag);
    if (is_ok(checked))
        checked = tls_files_verify(&f->a.config.tls, &diag, &expiry_s);
    assert_int_equal(checked.code, words == NULL ? STATUS_OK : STATUS_INVALID);
    if (words != NULL)
        assert_non_null(strstr(diag_message(&diag, checked.code), words));
}

static void test_own_files(void **state)
{
    struct fixture *f = *state;
    struct tls_cert_node past = {"n1", "", NULL, 0, 5};
    struct diag diag = {.count = 0};
    struct tls_pair pair;
    expect_own(f, "n1", NULL);
    expect_own(f, "n2", "the certificate of node n1, and this node's name is n2");
    write_text(f->a_files.cert, f->ca.cert_pem); /* names no node: it fits every one */
    write_text(f->a_files.key, f->ca.key_pem);
    expect_own(f, "n2", NULL);
    uint64_t year_ago = (uint64_t)time(NULL) - UINT64_C(365) * 86400;
    assert_true(is_ok(tls_cert_make_node(&f->arena, &f->ca, &past, year_ago, &diag, &pair)));
    write_text(f->a_files.cert, pair.cert_pem);
    write_text(f->a_files.key, pair.key_pem);
    expect_own(f, "n1", "certificate has expired");
}

static void test_what_a_certificate_says(void **state)
{
    struct fixture *f = *state;
    struct diag diag = {.count = 0};
    struct tls_cert_facts facts;
    struct tls_pair pair;
    uint64_t now = (uint64_t)time(NULL);
    const char *hosts[] = {"a.example", "10.0.0.1", "::1"};
    struct tls_cert_node node = {"n1", "", hosts, 3, 400}; /* longer than the CA lives */
    assert_true(is_ok(tls_cert_make_node(&f->arena, &f->ca, &node, now, &diag, &pair)));
    assert_true(is_ok(tls_cert_read(&f->arena, pair.cert_pem, 0, &diag, &facts)));
    assert_true(str_is(facts.names, "tarn://cluster/any/node/n1, a.example, 10.0.0.1, ::1"));
    assert_true(str_is(facts.issuer, "CN=test CA,O=tarn"));
    assert_false(facts.is_ca);
    int64_t left = facts.not_after_s - (int64_t)now;
    assert_true(left > 9 * 86400 && left <= 10 * 86400);
    assert_int_equal(tls_cert_read(&f->arena, pair.cert_pem, 1, &diag, &facts).code,
                     STATUS_NOT_FOUND);
    assert_true(is_ok(tls_cert_read(&f->arena, f->ca.cert_pem, 0, &diag, &facts)));
    assert_true(facts.is_ca);
    hosts[0] = "a b";
    assert_int_equal(tls_cert_make_node(&f->arena, &f->ca, &node, now, &diag, &pair).code,
                     STATUS_INVALID);
    hosts[0] = "a";
    assert_int_equal(tls_cert_make_node(&f->arena, &pair, &node, now, &diag, &pair).code,
                     STATUS_INVALID);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        CASE(test_messages_of_all_sizes),
        CASE(test_a_client_is_no_node),
        CASE(test_a_flood_both_ways),
        CASE(test_an_end_is_told_at_once),
        CASE(test_no_certificate_no_entry),
        CASE(test_another_authority_is_refused),
        CASE(test_a_certificate_of_another_authority_is_refused),
        CASE(test_a_refusal_is_logged_once),
        CASE(test_a_certificate_for_another_name),
        CASE(test_own_files),
        CASE(test_new_certificates_are_taken),
        CASE(test_files_that_cannot_be_used),
        CASE(test_what_a_certificate_says),
    };
#undef CASE
    return cmocka_run_group_tests(tests, NULL, NULL);
}
