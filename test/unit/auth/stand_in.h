/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * stand_in.h - an identity provider on the loopback, its keys and tokens, and a clock that the test
 * moves. In the texts of JSON that these functions take, ' stands for ".
 */
#include "io/net/http/http_server.h"
#include "server/auth/oidc.h"

#include <openssl/evp.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>

/* cmocka needs the headers above. */
#include <cmocka.h>

#define START_S 1800000000 /* the clock at the start of each test */

struct stand_in {
    struct env env; /* first, so that the clock finds the mock */
    struct env_ops ops;
    _Atomic uint64_t elapsed_ms;
    struct log log;
    char warning[DIAG_TEXT]; /* the error in the last warning */
    struct arena arena;
    struct diag diag;
    char folder[64];

    struct http_server *server;
    const char *url;
    const char *discovery;
    const char *keys;
    const char *bearer; /* the header that a request must have; NULL: it must have none */
    _Atomic int status_code;
    _Atomic int discovery_count;
    _Atomic int keys_count;
    _Atomic bool holds_answer; /* the next request for keys waits in `held` */
    struct http_exchange *_Atomic held;

    struct oidc *oidc;
    struct oidc_identity identity; /* of the last token that was accepted */
};

int stand_in_setup(void **state);
int stand_in_teardown(void **state);
#define STAND_IN_TEST(test) cmocka_unit_test_setup_teardown(test, stand_in_setup, stand_in_teardown)

TN_PRINTF(2, 3) const char *stand_in_text(struct stand_in *s, const char *format, ...);
/* Returns the path of the file. */
const char *stand_in_write_file(struct stand_in *s, const char *name, const char *text);
/* Opens s->oidc with the mock as the issuer `corp`, the audience `tarn`, and the options. */
void stand_in_trust(struct stand_in *s, const char *options);
void stand_in_release_answer(struct stand_in *s);

/* The public key with further members, such as "'kid':'a'". */
const char *stand_in_jwk(struct stand_in *s, EVP_PKEY *key, const char *members);
/* `jwks` are keys with commas between them. */
void stand_in_publish(struct stand_in *s, const char *jwks);
/* Signs by `algorithm`, whatever the header says. */
struct str stand_in_sign(struct stand_in *s, EVP_PKEY *key, const char *algorithm,
                         const char *header, const char *claims);
/* The claims of a token that is valid for a week. */
const char *stand_in_claims(struct stand_in *s);

/* Verifies a token as the server does: it fetches the keys if they are wanted. */
int32_t stand_in_ask(struct stand_in *s, struct str token);
#define assert_accepted(s, token) assert_int_equal(stand_in_ask((s), (token)), STATUS_OK)
#define assert_refused(s, token, reason)                                                           \
    do {                                                                                           \
        assert_int_equal(stand_in_ask((s), (token)), STATUS_UNAUTHENTICATED);                      \
        assert_has(diag_message(&(s)->diag, 0), (reason));                                         \
    } while (0)
#define assert_has(text, part)                                                                     \
    do {                                                                                           \
        if (strstr((text), (part)) == NULL)                                                        \
            fail_msg("'%s' is not in '%s'", (part), (text));                                       \
    } while (0)
