/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * digest.h - hashes, message authentication codes and signatures, and their text forms. A thin
 * wrapper, so that only this folder uses OpenSSL.
 */
#include "base/arena.h"

enum { DIGEST_SHA256_SIZE = 32, DIGEST_SHA256_HEX_SIZE = 64, DIGEST_MD5_SIZE = 16 };

/* These fail only without memory (NOMEM). */
status digest_sha256(struct str data, struct diag *diag, unsigned char out[DIGEST_SHA256_SIZE]);
status digest_md5(struct str data, struct diag *diag, unsigned char out[DIGEST_MD5_SIZE]);
status digest_hmac_sha256(struct str key, struct str data, struct diag *diag,
                          unsigned char out[DIGEST_SHA256_SIZE]);
/* RSASSA-PKCS1-v1_5 with SHA-256 by a PEM private key. INVALID (the key), NOMEM. In the arena. */
status digest_rsa_sha256(struct str pem, struct str data, struct arena *arena, struct diag *diag,
                         struct str *out);
/* SHA-256 of bytes that come in parts. NOMEM. To close NULL is fine. */
struct digest_stream;
status digest_stream_open(struct diag *diag, struct digest_stream **out);
status digest_stream_add(struct digest_stream *stream, struct str data, struct diag *diag);
status digest_stream_end(struct digest_stream *stream, struct diag *diag,
                         unsigned char out[DIGEST_SHA256_SIZE]);
void digest_stream_close(struct digest_stream *stream);
/* scrypt (RFC 7914) with N = 2^cost, r = 8 and p = 1: slow on purpose, and it takes 2^cost KiB.
 * INVALID (the cost), NOMEM. */
status digest_scrypt(struct str password, struct str salt, unsigned cost, struct diag *diag,
                     unsigned char out[DIGEST_SHA256_SIZE]);
/* Its time does not depend on where the two differ. */
bool digest_secrets_equal(struct str a, struct str b);
