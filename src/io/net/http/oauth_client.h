/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * oauth_client.h - asks an identity provider for a token with a client's id and secret (RFC 6749,
 * section 4.4). It blocks the thread for some seconds at most.
 */
#include "base/arena.h"

struct oauth_client {
    struct str url, id, secret;
    struct str scope;   /* may be empty */
    struct str ca_text; /* PEM, trusted beside the system's authorities; may be empty */
};
struct oauth_token {
    struct str text; /* in the arena, with a zero byte at its end */
    uint64_t lifetime_s;
};
/* DENIED: the provider has refused. UNAVAILABLE: it has not answered with a token. */
status oauth_client_token(const struct oauth_client *client, struct arena *arena, struct diag *diag,
                          struct oauth_token *out);
