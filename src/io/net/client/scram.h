/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * scram.h - a client's side of SCRAM (RFC 5802, RFC 7677), without channel binding.
 *
 * Names and passwords are taken as they are, without SASLprep, as Kafka takes them.
 */
#include "base/buf.h"

enum { SCRAM_HASH_MAX = 64, SCRAM_NONCE_MAX = 64 };
struct scram {
    bool is_sha512;              /* else SHA-256 */
    struct str user, password;   /* kept */
    char nonce[SCRAM_NONCE_MAX]; /* random, printable, no comma; ends with a zero byte */
    unsigned char server_signature[SCRAM_HASH_MAX];
};

/* Appends the first message. */
void scram_begin(const struct scram *scram, struct buf *out);
/* Appends the answer to the server's first message. INVALID: that message; NOMEM. */
status scram_prove(struct scram *scram, struct str challenge, struct buf *out, struct diag *diag);
/* DENIED: the server's last message does not show that it knows the password. */
status scram_verify(const struct scram *scram, struct str outcome, struct diag *diag);
