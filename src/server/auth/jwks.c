/* SPDX-License-Identifier: Apache-2.0 */
/*
 * jwks.c - reads a set of keys, and finds the key of a token in it.
 */
#include "server/auth/jwks.h"

#include "base/base64.h"

enum { SET_BYTES_MAX = 4 << 20 };

struct key {
    struct str id;        /* empty: it has none */
    struct str algorithm; /* empty: every algorithm of its type */
    enum signature_key_type type;
    struct signature_key *public_key;
};

struct jwks {
    struct arena arena;
    size_t count;
    struct key keys[JWKS_KEYS_MAX];
};

static bool is_for_signatures(const struct json *jwk)
{
    const struct json *operations = json_get(jwk, "key_ops");
    const struct json *item = NULL;
    struct str text;
    if (json_get(jwk, "use") != NULL && !str_is(json_text(jwk, "use"), "sig"))
        return false;
    for (struct json_iter iter = json_iter(operations); json_next(&iter, NULL, &item);) {
        if (json_as_str(item, &text) && str_is(text, "verify"))
            return true;
    }
    return operations == NULL;
}

static bool read_type(const struct json *jwk, enum signature_key_type *out)
{
    struct str family = json_text(jwk, "kty");
    struct str curve = json_text(jwk, "crv");
    if (str_is(family, "RSA"))
        *out = SIGNATURE_RSA;
    else if (str_is(family, "EC") && str_is(curve, "P-256"))
        *out = SIGNATURE_P256;
    else if (str_is(family, "EC") && str_is(curve, "P-384"))
        *out = SIGNATURE_P384;
    else if (str_is(family, "OKP") && str_is(curve, "Ed25519"))
        *out = SIGNATURE_ED25519;
    else
        return false;
    return true;
}

/* INVALID: tarn cannot use this key. */
static status read_key(const struct json *jwk, struct arena *arena, struct key *key)
{
    struct str first;
    struct str second;
    if (!is_for_signatures(jwk) || !read_type(jwk, &key->type))
        return FAIL(NULL, INVALID, "the key is of no use for tokens");
    bool is_rsa = key->type == SIGNATURE_RSA;
    TRY(base64_decode(arena, json_text(jwk, is_rsa ? "n" : "x"), NULL, &first));
    TRY(base64_decode(arena, json_text(jwk, is_rsa ? "e" : "y"), NULL, &second));
    key->id = arena_copy(arena, json_text(jwk, "kid"));
    key->algorithm = arena_copy(arena, json_text(jwk, "alg"));
    if (key->id.data == NULL || key->algorithm.data == NULL)
        return NO_MEMORY(NULL);
    if (is_rsa)
        return signature_key_create_rsa(first, second, NULL, &key->public_key);
    return signature_key_create_point(key->type, first, second, NULL, &key->public_key);
}

status jwks_create(const struct json *document, struct diag *diag, struct jwks **out)
{
    const struct json *keys = json_get(document, "keys");
    const struct json *jwk = NULL;
    if (!json_is(keys, JSON_ARRAY) || json_size(keys) > JWKS_KEYS_MAX)
        return FAIL(diag, INVALID, "the key set has no list `keys` of at most %d keys",
                    JWKS_KEYS_MAX);
    struct jwks *set = mem_zalloc(sizeof *set);
    if (set == NULL)
        return NO_MEMORY(diag);
    arena_init(&set->arena, allocator_heap(), SET_BYTES_MAX);
    for (struct json_iter iter = json_iter(keys); json_next(&iter, NULL, &jwk);) {
        status result = read_key(jwk, &set->arena, &set->keys[set->count]);
        if (result.code == STATUS_NOMEM) {
            jwks_destroy(set);
            return NO_MEMORY(diag);
        }
        if (is_ok(result))
            set->count++;
    }
    *out = set;
    return OK;
}

void jwks_destroy(struct jwks *set)
{
    if (set == NULL)
        return;
    for (size_t i = 0; i < set->count; i++)
        signature_key_destroy(set->keys[i].public_key);
    arena_deinit(&set->arena);
    mem_free(set);
}

size_t jwks_count(const struct jwks *set)
{
    return set->count;
}

static bool is_named(const struct key *key, const struct jwt *jwt)
{
    return jwt->key_id.size == 0 || str_eq(key->id, jwt->key_id);
}

static bool fits(const struct key *key, const struct jwt_algorithm *algorithm)
{
    return key->type == algorithm->scheme.key_type &&
           (key->algorithm.size == 0 || str_is(key->algorithm, algorithm->name));
}

bool jwks_has_key(const struct jwks *set, const struct jwt *jwt)
{
    for (size_t i = 0; i < set->count; i++) {
        if (is_named(&set->keys[i], jwt))
            return true;
    }
    return false;
}

status jwks_check_signature(const struct jwks *set, const struct jwt *jwt, struct diag *diag)
{
    bool has_fitting_key = false;
    for (size_t i = 0; i < set->count; i++) {
        const struct key *key = &set->keys[i];
        if (!is_named(key, jwt) || !fits(key, jwt->algorithm))
            continue;
        if (signature_is_valid(key->public_key, jwt->algorithm->scheme, jwt->signed_text,
                               jwt->signature))
            return OK;
        has_fitting_key = true;
    }
    if (has_fitting_key)
        return FAIL(diag, UNAUTHENTICATED, "the token's signature is wrong");
    if (jwks_has_key(set, jwt))
        return FAIL(diag, UNAUTHENTICATED, "the token's key is not for the algorithm %s",
                    jwt->algorithm->name);
    return FAIL(diag, UNAUTHENTICATED, "the token's key (kid) is no usable key of its issuer");
}
