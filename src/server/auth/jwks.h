/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * jwks.h - the public keys of one issuer (a JWK Set, RFC 7517). A set does not change after it is
 * made, so several threads may use it at once.
 */
#include "server/auth/jwt.h"

enum { JWKS_KEYS_MAX = 100 };

struct jwks;
/*
 * Keys that are not for signatures, too weak or of an unknown kind are left out; so the set may be
 * empty. `document` is borrowed until return. INVALID, NOMEM.
 */
status jwks_create(const struct json *document, struct diag *diag, struct jwks **out);
void jwks_destroy(struct jwks *set); /* NULL is fine */
size_t jwks_count(const struct jwks *set);

/* Whether the set has the key that the token names. For a token that names none, any key counts. */
bool jwks_has_key(const struct jwks *set, const struct jwt *jwt);
/* UNAUTHENTICATED: no key of the set has signed the token. */
status jwks_check_signature(const struct jwks *set, const struct jwt *jwt, struct diag *diag);
