/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * jwt.h - signed tokens in compact form (RFC 7515, RFC 7519): their parts and their claims. Pure.
 * The functions fail with UNAUTHENTICATED or NOMEM. They do not check the signature.
 */
#include "base/json.h"
#include "io/net/signature.h"
#include "server/auth/oidc.h"

enum {
    JWT_SIZE_MAX = 16 * 1024,
    JWT_NAME_MAX = 250, /* bytes of a user or a group, with the issuer's name */
    JWT_GROUPS_MAX = 512,
    JWT_TEXTS_MAX = 32
};

struct jwt_algorithm {
    const char *name;
    struct signature_scheme scheme;
};

struct jwt {
    const struct jwt_algorithm *algorithm;
    struct str key_id; /* empty: the token names no key */
    struct str type;   /* typ; empty: the token names none */
    struct str issuer;
    const struct json *claims;
    struct str signed_text; /* borrowed from the token */
    struct str signature;
};
/* The result is in the arena. */
status jwt_parse(struct str token, struct arena *arena, struct diag *diag, struct jwt *out);

/* --- jwt_claims.c --- */

struct jwt_texts {
    const char *items[JWT_TEXTS_MAX];
    size_t count;
};

enum jwt_kinds {
    JWT_ACCESS,       /* all but those that show that they are ID tokens */
    JWT_TYPED_ACCESS, /* only those with the type at+jwt (RFC 9068) */
    JWT_ID_TOO
};

/* What one issuer's tokens must say, and where they have the names. */
struct jwt_rules {
    const char *name; /* of the issuer; it stands before each user and group */
    struct jwt_texts audiences;
    /* "CLAIM=VALUE". Each claim must have one of its values. A final '*' stands for any text. */
    struct jwt_texts required;
    struct jwt_texts subject_claims; /* the first one that a token has counts */
    const char *groups_claim;
    bool always_lists_groups; /* so the groups of a token without the claim are unknown */
    enum jwt_kinds kinds;
    uint64_t leeway_ms;
};
/* The two parts of an item of `required`. */
struct str jwt_required_claim(const char *item);
struct str jwt_required_value(const char *item);
/* Checks the kind, the audience, the times and the required claims. The expiry includes the
 * leeway. */
status jwt_check_claims(const struct jwt *jwt, const struct jwt_rules *rules, uint64_t now_ms,
                        struct diag *diag, uint64_t *out_expires_ms);
/* Sets the user, the groups and `unknown_groups` of `out`, in the arena. */
status jwt_read_names(const struct jwt *jwt, const struct jwt_rules *rules, struct arena *arena,
                      struct diag *diag, struct oidc_identity *out);

/* Whether the text is UTF-8 without control characters, and not empty. */
bool jwt_is_plain_text(struct str text);
