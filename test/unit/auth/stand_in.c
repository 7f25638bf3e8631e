/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stand_in.c - the provider's two documents, and tokens signed with OpenSSL.
 */
#include "stand_in.h"

#include "base/base64.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/rsa.h>
#include <stdio.h>
#include <stdlib.h>

enum { TEXT_MAX = 64 * 1024, NUMBER_MAX = 1100 };

const char *stand_in_text(struct stand_in *s, const char *format, ...)
{
    va_list arguments;
    char *text = arena_alloc(&s->arena, TEXT_MAX);
    assert_non_null(text);
    va_start(arguments, format);
    int size = vsnprintf(text, TEXT_MAX, format, arguments);
    va_end(arguments);
    assert_in_range(size, 0, TEXT_MAX - 1);
    for (char *c = strchr(text, '\''); c != NULL; c = strchr(c, '\''))
        *c = '"';
    return text;
}

const char *stand_in_write_file(struct stand_in *s, const char *name, const char *text)
{
    const char *path = stand_in_text(s, "%s/%s", s->folder, name);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
    return path;
}

/* --- the provider --- */

static void answer(struct http_exchange *exchange, int status_code, const char *body)
{
    static const struct http_header elsewhere = {{"location", 8}, {"/keys", 5}};
    http_respond(exchange, &(struct http_response){.status_code = status_code,
                                                   .headers = &elsewhere,
                                                   .header_count = 1,
                                                   .body = str_from(body)});
}

static void serve(void *context, struct http_exchange *exchange)
{
    struct stand_in *s = context;
    bool is_keys = str_is(exchange->path, "/keys");
    bool is_discovery = str_is(exchange->path, "/.well-known/openid-configuration");
    s->keys_count += is_keys;
    s->discovery_count += is_discovery;
    if (!is_keys && !is_discovery)
        answer(exchange, 404, "");
    else if (!str_is(http_header_get(exchange, "authorization"), s->bearer))
        answer(exchange, 401, "");
    else if (is_keys && atomic_exchange(&s->holds_answer, false))
        s->held = exchange;
    else
        answer(exchange, s->status_code, is_keys ? s->keys : s->discovery);
}

void stand_in_release_answer(struct stand_in *s)
{
    answer(atomic_exchange(&s->held, NULL), 200, s->keys);
}

static uint64_t monotonic_ns(struct env *env)
{
    return ((struct stand_in *)env)->elapsed_ms * 1000000;
}

static uint64_t wall_ns(struct env *env)
{
    return START_S * UINT64_C(1000000000) + monotonic_ns(env);
}

static void keep_warning(struct log *log, const struct log_event *event)
{
    struct stand_in *s = (void *)((char *)log - offsetof(struct stand_in, log));
    (void)snprintf(s->warning, sizeof s->warning, "%.*s", STR_ARG(event->fields[1].value.str));
}

int stand_in_setup(void **state)
{
    struct stand_in *s = mem_zalloc(sizeof *s);
    const struct http_server_config config = {
        .host = "127.0.0.1", .threads = 1, .limits = http_limits_default()};
    assert_non_null(s);
    s->ops = *env_linux()->ops;
    s->ops.wall_ns = wall_ns;
    s->ops.monotonic_ns = monotonic_ns;
    s->env.ops = &s->ops;
    s->log = (struct log){keep_warning, LOG_WARN};
    s->status_code = 200;
    arena_init(&s->arena, allocator_heap(), 256 << 20);
    (void)snprintf(s->folder, sizeof s->folder, "/tmp/tarn-oidc-XXXXXX");
    assert_non_null(mkdtemp(s->folder));
    assert_true(is_ok(http_server_open(&config, serve, s, NULL, NULL, NULL, &s->server)));
    s->url = stand_in_text(s, "http://127.0.0.1:%u", (unsigned)http_server_port(s->server));
    s->discovery = stand_in_text(s, "{'issuer':'%s','jwks_uri':'%s/keys'}", s->url, s->url);
    stand_in_publish(s, "");
    *state = s;
    return 0;
}

int stand_in_teardown(void **state)
{
    struct stand_in *s = *state;
    struct str *names = NULL;
    size_t count = 0;
    oidc_close(s->oidc);
    http_server_close(s->server);
    assert_true(is_ok(s->ops.dir_list(&s->env, &s->arena, s->folder, NULL, &names, &count)));
    for (size_t i = 0; i < count; i++)
        assert_int_equal(remove(stand_in_text(s, "%s/%.*s", s->folder, STR_ARG(names[i]))), 0);
    assert_int_equal(remove(s->folder), 0);
    arena_deinit(&s->arena);
    mem_free(s);
    return 0;
}

void stand_in_trust(struct stand_in *s, const char *options)
{
    oidc_close(s->oidc);
    s->oidc = NULL;
    const char *setting = stand_in_text(s, "corp=%s,audience=tarn%s", s->url, options);
    assert_true(is_ok(oidc_open(setting, &s->env, &s->log, NULL, &s->oidc)));
}

int32_t stand_in_ask(struct stand_in *s, struct str token)
{
    diag_reset(&s->diag);
    if (oidc_wants_keys(s->oidc, token, &s->arena) != NULL)
        oidc_fetch_keys(s->oidc, token, &s->arena);
    return oidc_verify(s->oidc, token, &s->arena, &s->diag, &s->identity).code;
}

/* --- keys and tokens --- */

static const char *encode(struct stand_in *s, const void *data, size_t size)
{
    return arena_copy(&s->arena, base64url_encode(&s->arena, data, size)).data;
}

static const char *number(struct stand_in *s, EVP_PKEY *key, const char *name)
{
    BIGNUM *value = NULL;
    unsigned char bytes[NUMBER_MAX];
    assert_int_equal(EVP_PKEY_get_bn_param(key, name, &value), 1);
    int size = BN_bn2bin(value, bytes);
    BN_free(value);
    return encode(s, bytes, (size_t)size);
}

const char *stand_in_jwk(struct stand_in *s, EVP_PKEY *key, const char *members)
{
    unsigned char point[32];
    size_t size = sizeof point;
    if (EVP_PKEY_is_a(key, "RSA"))
        return stand_in_text(s, "{'kty':'RSA','n':'%s','e':'%s',%s}",
                             number(s, key, OSSL_PKEY_PARAM_RSA_N),
                             number(s, key, OSSL_PKEY_PARAM_RSA_E), members);
    if (EVP_PKEY_is_a(key, "EC"))
        return stand_in_text(s, "{'kty':'EC','crv':'P-%d','x':'%s','y':'%s',%s}",
                             EVP_PKEY_get_bits(key), number(s, key, OSSL_PKEY_PARAM_EC_PUB_X),
                             number(s, key, OSSL_PKEY_PARAM_EC_PUB_Y), members);
    assert_int_equal(EVP_PKEY_get_raw_public_key(key, point, &size), 1);
    return stand_in_text(s, "{'kty':'OKP','crv':'Ed25519','x':'%s',%s}", encode(s, point, size),
                         members);
}

void stand_in_publish(struct stand_in *s, const char *jwks)
{
    s->keys = stand_in_text(s, "{'keys':[%s]}", jwks);
}

/* Turns the DER of an ECDSA signature into R and S, in place. */
static size_t flatten(EVP_PKEY *key, unsigned char *signature, size_t size)
{
    int half = EVP_PKEY_get_bits(key) / 8;
    const unsigned char *at = signature;
    ECDSA_SIG *pair = d2i_ECDSA_SIG(NULL, &at, (long)size);
    assert_non_null(pair);
    assert_int_equal(BN_bn2binpad(ECDSA_SIG_get0_r(pair), signature, half), half);
    assert_int_equal(BN_bn2binpad(ECDSA_SIG_get0_s(pair), signature + half, half), half);
    ECDSA_SIG_free(pair);
    return 2 * (size_t)half;
}

struct str stand_in_sign(struct stand_in *s, EVP_PKEY *key, const char *algorithm,
                         const char *header, const char *claims)
{
    unsigned char signature[NUMBER_MAX];
    size_t size = sizeof signature;
    header = stand_in_text(s, "%s", header);
    claims = stand_in_text(s, "%s", claims);
    const char *text = stand_in_text(s, "%s.%s", encode(s, header, strlen(header)),
                                     encode(s, claims, strlen(claims)));
    const char *hash = algorithm[1] == 'S' ? stand_in_text(s, "SHA%s", algorithm + 2) : NULL;
    EVP_PKEY_CTX *options = NULL;
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    assert_int_equal(EVP_DigestSignInit_ex(context, &options, hash, NULL, NULL, key, NULL), 1);
    if (algorithm[0] == 'P') {
        assert_true(EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) > 0);
        assert_true(EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) > 0);
    }
    assert_int_equal(
        EVP_DigestSign(context, signature, &size, (const unsigned char *)text, strlen(text)), 1);
    EVP_MD_CTX_free(context);
    if (EVP_PKEY_is_a(key, "EC"))
        size = flatten(key, signature, size);
    return str_from(stand_in_text(s, "%s.%s", text, encode(s, signature, size)));
}

const char *stand_in_claims(struct stand_in *s)
{
    return stand_in_text(s, "{'iss':'%s','aud':'tarn','sub':'etl','exp':%d}", s->url,
                         START_S + 7 * 24 * 3600);
}
