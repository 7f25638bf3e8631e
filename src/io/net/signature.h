/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * signature.h - public keys from their numbers, and checks of signatures in the form of RFC 7518.
 * A key does not change after it is made, so several threads may use it at once.
 */
#include "base/status.h"
#include "base/str.h"

enum signature_key_type {
    SIGNATURE_RSA,
    SIGNATURE_P256,
    SIGNATURE_P384,
    SIGNATURE_ED25519,
};
enum { SIGNATURE_RSA_BITS_MIN = 2048, SIGNATURE_RSA_BITS_MAX = 8192 };

struct signature_scheme {
    enum signature_key_type key_type;
    uint16_t hash_bits; /* of SHA-2: 256, 384 or 512; 0 for Ed25519 */
    bool is_pss;        /* RSA with PSS and a salt as long as the hash; else PKCS #1 v1.5 */
};

struct signature_key;
/* The numbers are big-endian and borrowed. INVALID: they are no key of an allowed size. */
status signature_key_create_rsa(struct str modulus, struct str exponent, struct diag *diag,
                                struct signature_key **out);
/* Ed25519 has no `y`. INVALID: the coordinates are no point of the curve. */
status signature_key_create_point(enum signature_key_type type, struct str x, struct str y,
                                  struct diag *diag, struct signature_key **out);
void signature_key_destroy(struct signature_key *key); /* NULL is fine */

/* False also for a key of another type than the scheme's. A signature of ECDSA is R, then S. */
bool signature_is_valid(const struct signature_key *key, struct signature_scheme scheme,
                        struct str data, struct str signature);
