/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * oidc.h - tokens of identity providers (JWT), checked with the providers' published keys.
 */
#include "base/arena.h"
#include "base/log.h"
#include "io/env/env.h"

struct oidc;
/* `setting` is the text of --oidc, NULL: none. INVALID: the diag has the reason and a remedy. */
status oidc_setting_check(const char *setting, struct diag *diag);
/* Asks no provider yet. `env` and `log` are kept. */
status oidc_open(const char *setting, struct env *env, struct log *log, struct diag *diag,
                 struct oidc **out);
void oidc_close(struct oidc *oidc); /* NULL is fine */

struct oidc_identity {
    struct str user;          /* "corp~SUBJECT" */
    const struct str *groups; /* "corp~GROUP" */
    size_t group_count;
    struct str unknown_groups; /* why the user may have more groups; empty: it has not */
    uint64_t expires_ms;       /* unix time, with the allowance for clocks that differ */
};
/* The name of the token's issuer if oidc_fetch_keys should run before the token is verified, else
 * NULL. Any thread; does not block. */
const char *oidc_wants_keys(struct oidc *oidc, struct str token, struct arena *arena);
/* Fetches the keys of the token's issuer. Any thread; blocks for some seconds at most. */
void oidc_fetch_keys(struct oidc *oidc, struct str token, struct arena *arena);
/* Any thread; does not block. The result is in the arena. UNAUTHENTICATED: the token is not valid.
 * UNAVAILABLE: the keys of its issuer could not be fetched. No message has the token. */
status oidc_verify(struct oidc *oidc, struct str token, struct arena *arena, struct diag *diag,
                   struct oidc_identity *out);
/* The login of a browser: RFC 6749, 4.1, with PKCE (RFC 7636). Both functions ask the provider, and
 * block for some seconds at most. NOT_FOUND: no issuer of that name has a client-id.
 * UNAVAILABLE. */
struct oidc_code_flow {
    struct str issuer;   /* its name */
    struct str redirect; /* where the provider sends the browser back */
    struct str verifier, state;
};
status oidc_code_begin(struct oidc *oidc, const struct oidc_code_flow *flow, struct arena *arena,
                       struct diag *diag, struct str *out_url);
/* UNAUTHENTICATED: the provider refuses the code. The token is not verified yet. */
status oidc_code_redeem(struct oidc *oidc, const struct oidc_code_flow *flow, struct str code,
                        struct arena *arena, struct diag *diag, struct str *out_token);
/* The names of the issuers, with blanks between them. */
struct str oidc_names(const struct oidc *oidc);
/* Writes the array of GET access/login: the issuers that have a client-id. */
struct json_writer;
void oidc_write_logins(const struct oidc *oidc, struct json_writer *w);
