/* SPDX-License-Identifier: Apache-2.0 */
/*
 * jwt.c - parses tokens.
 *
 * The table of algorithms has only those with public keys, so `none` and HS256 have no code path.
 * Of the header only alg, typ, kid and crit are read: a token cannot bring its own key (jku, x5u,
 * jwk).
 */
#include "server/auth/jwt.h"

#include "base/base64.h"

enum { KEY_ID_MAX = 512 };

static const struct jwt_algorithm algorithms[] = {
    {"RS256", {SIGNATURE_RSA, 256, false}},   {"RS384", {SIGNATURE_RSA, 384, false}},
    {"RS512", {SIGNATURE_RSA, 512, false}},   {"PS256", {SIGNATURE_RSA, 256, true}},
    {"PS384", {SIGNATURE_RSA, 384, true}},    {"PS512", {SIGNATURE_RSA, 512, true}},
    {"ES256", {SIGNATURE_P256, 256, false}},  {"ES384", {SIGNATURE_P384, 384, false}},
    {"EdDSA", {SIGNATURE_ED25519, 0, false}},
};

static bool is_base64url(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_';
}

static bool split(struct str token, struct str out[3])
{
    size_t count = 0;
    size_t from = 0;
    for (size_t i = 0; i < token.size; i++) {
        if (is_base64url(token.data[i]))
            continue;
        if (token.data[i] != '.' || count == 2)
            return false;
        out[count++] = str_slice(token, from, i);
        from = i + 1;
    }
    out[2] = str_from_pos(token, from);
    return count == 2;
}

/* The messages of the decoder and the parser are dropped, because they may quote the token. */
static status malformed(status cause, const char *part, struct diag *diag)
{
    if (cause.code == STATUS_NOMEM)
        return NO_MEMORY(diag);
    return FAIL(diag, UNAUTHENTICATED, "the token's %s is malformed", part);
}

static status read_object(struct str text, const char *part, struct arena *arena, struct diag *diag,
                          const struct json **out)
{
    struct json_limits limits = json_limits_request();
    status result = base64_decode(arena, text, NULL, &text);
    if (is_ok(result))
        result = json_parse(arena, text, &limits, NULL, out);
    if (!is_ok(result) || !json_is(*out, JSON_OBJECT))
        return malformed(result, part, diag);
    return OK;
}

static status read_header(const struct json *header, struct diag *diag, struct jwt *jwt)
{
    struct str name = json_text(header, "alg");
    for (size_t i = 0; i < COUNTOF(algorithms); i++) {
        if (str_is(name, algorithms[i].name))
            jwt->algorithm = &algorithms[i];
    }
    if (jwt->algorithm == NULL)
        return FAIL(diag, UNAUTHENTICATED,
                    "the token's algorithm is not one of RS256, RS384, RS512, PS256, PS384, PS512, "
                    "ES256, ES384 and EdDSA");
    if (json_get(header, "crit") != NULL)
        return FAIL(diag, UNAUTHENTICATED, "the token needs an extension (crit); tarn knows none");
    const struct json *type = json_get(header, "typ");
    if (type != NULL && !json_as_str(type, &jwt->type))
        return FAIL(diag, UNAUTHENTICATED, "the token's type (typ) is no text");
    const struct json *key_id = json_get(header, "kid");
    if (key_id != NULL && (!json_as_str(key_id, &jwt->key_id) || jwt->key_id.size > KEY_ID_MAX))
        return FAIL(diag, UNAUTHENTICATED,
                    "the token's key id (kid) is no text of at most %d bytes", KEY_ID_MAX);
    return OK;
}

status jwt_parse(struct str token, struct arena *arena, struct diag *diag, struct jwt *out)
{
    struct str parts[3];
    struct jwt jwt = {.algorithm = NULL};
    const struct json *header = NULL;
    if (token.size > JWT_SIZE_MAX)
        return FAIL(diag, UNAUTHENTICATED, "the token has more than %d bytes", JWT_SIZE_MAX);
    if (!split(token, parts))
        return FAIL(diag, UNAUTHENTICATED, "the token is neither one of tarn nor a signed JWT");
    TRY(read_object(parts[0], "header", arena, diag, &header));
    TRY(read_header(header, diag, &jwt));
    TRY(read_object(parts[1], "payload", arena, diag, &jwt.claims));
    status decoded = base64_decode(arena, parts[2], NULL, &jwt.signature);
    if (!is_ok(decoded))
        return malformed(decoded, "signature", diag);
    if (!json_as_str(json_get(jwt.claims, "iss"), &jwt.issuer))
        return FAIL(diag, UNAUTHENTICATED, "the token has no issuer (iss)");
    jwt.signed_text = str_slice(token, 0, parts[0].size + 1 + parts[1].size);
    *out = jwt;
    return OK;
}

bool jwt_is_plain_text(struct str text)
{
    const unsigned char *bytes = (const unsigned char *)text.data;
    for (size_t i = 0; i < text.size; i++) {
        bool is_c1 = i > 0 && bytes[i - 1] == 0xc2 && bytes[i] < 0xa0; /* U+0080 to U+009F */
        if (bytes[i] < 0x20 || bytes[i] == 0x7f || is_c1)
            return false;
    }
    return text.size > 0 && str_is_utf8(text);
}
