/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oidc_keys_test.c - when keys are fetched, from where, and how long they serve.
 */
#include "stand_in.h"

#include <openssl/ec.h>
#include <time.h>

enum { SECOND = 1000, MINUTE = 60 * SECOND, HOUR = 60 * MINUTE };
enum key_name { OLD, NEW };

static EVP_PKEY *keys[2];

static void publish(struct stand_in *s, enum key_name key)
{
    stand_in_publish(s, stand_in_jwk(s, keys[key], stand_in_text(s, "'kid':'%d'", (int)key)));
}

static struct str token_of(struct stand_in *s, enum key_name key)
{
    const char *header = stand_in_text(s, "{'alg':'ES256','kid':'%d'}", (int)key);
    return stand_in_sign(s, keys[key], "ES256", header, stand_in_claims(s));
}

/* Returns a token that has been accepted. */
static struct str begin(struct stand_in *s, const char *options)
{
    struct str token = token_of(s, OLD);
    publish(s, OLD);
    stand_in_trust(s, options);
    assert_accepted(s, token);
    return token;
}

static void assert_fetch_fails(struct stand_in *s, const char *options, const char *warning)
{
    stand_in_trust(s, options);
    assert_int_equal(stand_in_ask(s, token_of(s, OLD)), STATUS_UNAVAILABLE);
    assert_has(s->warning, warning);
}

static void one_request_refreshes_old_keys(void **state)
{
    struct stand_in *s = *state;
    struct str token = begin(s, "");
    s->elapsed_ms = 10 * MINUTE - 1;
    assert_null(oidc_wants_keys(s->oidc, token, &s->arena));
    s->elapsed_ms += 1;
    assert_non_null(oidc_wants_keys(s->oidc, token, &s->arena));
    assert_accepted(s, token);
    assert_int_equal(s->keys_count, 1);
    s->elapsed_ms += 2 * SECOND; /* the chosen request has not fetched them */
    assert_accepted(s, token);
    assert_int_equal(s->keys_count, 2);
}

static void a_removed_key_stops_working(void **state)
{
    struct stand_in *s = *state;
    struct str token = begin(s, "");
    stand_in_publish(s, "");
    assert_accepted(s, token);
    s->elapsed_ms = 10 * MINUTE;
    assert_refused(s, token, "no usable key");
}

static void a_replaced_key_voids_verified_tokens(void **state)
{
    struct stand_in *s = *state;
    struct str token = begin(s, "");
    stand_in_publish(s, stand_in_jwk(s, keys[NEW], "'kid':'0'"));
    s->elapsed_ms = 10 * MINUTE;
    assert_refused(s, token, "signature is wrong");
}

static void an_unknown_key_is_fetched_once_in_ten_seconds(void **state)
{
    struct stand_in *s = *state;
    struct str token = begin(s, "");
    assert_refused(s, token_of(s, NEW), "no usable key");
    assert_int_equal(s->keys_count, 2);
    publish(s, NEW);
    s->elapsed_ms = 10 * SECOND - 1;
    assert_refused(s, token_of(s, NEW), "no usable key");
    s->elapsed_ms += 1;
    assert_accepted(s, token_of(s, NEW));
    assert_refused(s, token, "no usable key");
    assert_int_equal(s->keys_count, 3);
}

static void a_failed_fetch_is_repeated_after_two_seconds(void **state)
{
    struct stand_in *s = *state;
    publish(s, OLD);
    s->status_code = 500;
    assert_fetch_fails(s, "", "status 500");
    s->status_code = 200;
    s->elapsed_ms = 2 * SECOND - 1;
    assert_int_equal(stand_in_ask(s, token_of(s, OLD)), STATUS_UNAVAILABLE);
    assert_int_equal(s->discovery_count, 1);
    s->elapsed_ms += 1;
    assert_accepted(s, token_of(s, OLD));
}

static void kept_keys_serve_for_a_day(void **state)
{
    struct stand_in *s = *state;
    struct str token = begin(s, "");
    s->status_code = 503;
    s->elapsed_ms = 24 * HOUR - 1;
    assert_accepted(s, token_of(s, OLD));
    assert_int_equal(s->discovery_count, 2);
    assert_int_equal(stand_in_ask(s, token_of(s, NEW)), STATUS_UNAVAILABLE);
    s->elapsed_ms += 1;
    assert_int_equal(stand_in_ask(s, token), STATUS_UNAVAILABLE);
    s->status_code = 200;
    s->elapsed_ms += 2 * SECOND;
    assert_accepted(s, token);
}

static void wrong_documents_bring_no_keys(void **state)
{
    struct stand_in *s = *state;
    s->keys = "<html>";
    assert_fetch_fails(s, "", "as JSON");
    s->keys = "{}";
    assert_fetch_fails(s, "", "no list `keys`");
    s->keys = arena_printf(&s->arena, "%1048577d", 0).data;
    assert_fetch_fails(s, "", "");
    publish(s, OLD);
    s->discovery = stand_in_text(s, "{'issuer':'%s/','jwks_uri':'%s/keys'}", s->url, s->url);
    assert_fetch_fails(s, "", "names the issuer");
    s->discovery = stand_in_text(s, "{'issuer':'%s'}", s->url);
    assert_fetch_fails(s, "", "jwks_uri");
    s->discovery = stand_in_text(s, "{'issuer':'%s','jwks_uri':'%s'}", s->url,
                                 stand_in_write_file(s, "keys", s->keys));
    assert_fetch_fails(s, "", "is no https:// URL");
    s->status_code = 302;
    s->keys_count = 0;
    assert_fetch_fails(s, "", "status 302");
    assert_int_equal(s->keys_count, 0);
}

static void an_issuer_may_end_with_a_slash(void **state)
{
    struct stand_in *s = *state;
    s->discovery = stand_in_text(s, "{'issuer':'%s/','jwks_uri':'%s/keys'}", s->url, s->url);
    s->url = stand_in_text(s, "%s/", s->url);
    (void)begin(s, "");
}

static void keys_come_from_a_url_or_a_file(void **state)
{
    struct stand_in *s = *state;
    (void)begin(s, stand_in_text(s, ",jwks=%s/keys", s->url));
    assert_fetch_fails(s, stand_in_text(s, ",jwks=%s/keys", s->folder), s->folder);
    (void)begin(s, stand_in_text(s, ",jwks=%s", stand_in_write_file(s, "keys", s->keys)));
    publish(s, NEW);
    (void)stand_in_write_file(s, "keys", s->keys);
    assert_accepted(s, token_of(s, NEW));
    assert_int_equal(s->discovery_count, 0);
    assert_int_equal(s->keys_count, 1);
}

static void the_token_file_is_read_for_each_fetch(void **state)
{
    struct stand_in *s = *state;
    const char *options =
        stand_in_text(s, ",token-file=%s", stand_in_write_file(s, "token", "first\n"));
    s->bearer = "Bearer first";
    (void)begin(s, options);
    s->bearer = "Bearer second";
    (void)stand_in_write_file(s, "token", "second");
    publish(s, NEW);
    assert_accepted(s, token_of(s, NEW));
    (void)stand_in_write_file(s, "token", "two\nlines");
    assert_fetch_fails(s, options, "one line with a token");
}

static void each_issuer_has_its_own_keys(void **state)
{
    struct stand_in *s = *state;
    publish(s, NEW);
    const char *file = stand_in_write_file(s, "keys", s->keys);
    (void)begin(s, stand_in_text(s, ";lab=%s/lab,audience=tarn,jwks=%s", s->url, file));
    assert_refused(s, token_of(s, NEW), "no usable key");
    s->url = stand_in_text(s, "%s/lab", s->url);
    assert_refused(s, token_of(s, OLD), "no usable key");
    assert_accepted(s, token_of(s, NEW));
    assert_true(str_is(s->identity.user, "lab~etl"));
}

struct request {
    pthread_t thread;
    struct oidc *oidc;
    struct str token;
    int32_t code;
};

static void *run_request(void *context)
{
    struct request *request = context;
    struct oidc_identity identity;
    struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 20);
    if (oidc_wants_keys(request->oidc, request->token, &arena) != NULL)
        oidc_fetch_keys(request->oidc, request->token, &arena);
    request->code = oidc_verify(request->oidc, request->token, &arena, NULL, &identity).code;
    arena_deinit(&arena);
    return NULL;
}

static void requests_wait_for_the_running_fetch(void **state)
{
    struct stand_in *s = *state;
    const struct timespec pause = {.tv_nsec = 20 * 1000 * 1000};
    struct request requests[4];
    struct str old_token = begin(s, "");
    publish(s, NEW);
    s->holds_answer = true;
    for (size_t i = 0; i < COUNTOF(requests); i++) {
        requests[i] = (struct request){.oidc = s->oidc, .token = token_of(s, NEW)};
        assert_int_equal(pthread_create(&requests[i].thread, NULL, run_request, &requests[i]), 0);
    }
    for (int i = 0; i < 250 && (i == 0 || s->held == NULL); i++)
        (void)nanosleep(&pause, NULL);
    assert_accepted(s, old_token); /* its key is there, so it does not wait */
    stand_in_release_answer(s);
    for (size_t i = 0; i < COUNTOF(requests); i++) {
        assert_int_equal(pthread_join(requests[i].thread, NULL), 0);
        assert_int_equal(requests[i].code, STATUS_OK);
    }
    assert_int_equal(s->keys_count, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STAND_IN_TEST(one_request_refreshes_old_keys),
        STAND_IN_TEST(a_removed_key_stops_working),
        STAND_IN_TEST(a_replaced_key_voids_verified_tokens),
        STAND_IN_TEST(an_unknown_key_is_fetched_once_in_ten_seconds),
        STAND_IN_TEST(a_failed_fetch_is_repeated_after_two_seconds),
        STAND_IN_TEST(kept_keys_serve_for_a_day),
        STAND_IN_TEST(wrong_documents_bring_no_keys),
        STAND_IN_TEST(an_issuer_may_end_with_a_slash),
        STAND_IN_TEST(keys_come_from_a_url_or_a_file),
        STAND_IN_TEST(the_token_file_is_read_for_each_fetch),
        STAND_IN_TEST(each_issuer_has_its_own_keys),
        STAND_IN_TEST(requests_wait_for_the_running_fetch),
    };
    keys[OLD] = EVP_EC_gen("P-256");
    keys[NEW] = EVP_EC_gen("P-256");
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    EVP_PKEY_free(keys[OLD]);
    EVP_PKEY_free(keys[NEW]);
    return failed;
}
