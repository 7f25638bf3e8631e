/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * oidc_internal.h - what oidc.c takes from oidc_setting.c, oidc_shared.c and oidc_fetch.c.
 */
#include "server/auth/jwks.h"

enum { OIDC_ISSUERS_MAX = 16 };

/* One issuer of the setting. An option that is absent and has no default is NULL. */
struct oidc_issuer {
    struct jwt_rules rules;
    const char *url;             /* of discovery */
    const char *discovered_url;  /* the issuer that discovery must name */
    struct jwt_texts token_urls; /* those that a token may have as iss */
    const char *client_id;
    const char *client_secret; /* of a client that cannot keep one */
    const char *scope;
    const char *jwks; /* a URL or a file */
    const char *ca;
    const char *token_file;
    const char *proxy;
};

struct oidc_setting {
    struct oidc_issuer *issuers;
    size_t count;
};

/* `text` may be NULL. The texts of the result are in the arena. INVALID, NOMEM. */
status oidc__setting_parse(const char *text, struct arena *arena, struct diag *diag,
                           struct oidc_setting *out);
/* Whether it is an https URL, or an http URL of a loopback host. */
bool oidc__is_safe_url(struct str url);
bool oidc__is_url(const char *url_or_file);

/* Applies what is known about an issuer that many companies share. It sets the URLs of the tokens,
 * and defaults. INVALID: no required claim keeps strangers out. NOMEM. */
status oidc__shared_complete(struct oidc_issuer *issuer, struct arena *arena, struct diag *diag);
/* Adds a text. INVALID: there is no room. */
status oidc__texts_add(struct jwt_texts *texts, const char *text, const char *issuer,
                       const char *option, struct diag *diag);
/* Makes the remedy the second frame of the diag. */
status oidc__with_remedy(status failure, const char *remedy, struct diag *diag);

struct transport;
status oidc__transport_open(const struct oidc_issuer *issuer, struct diag *diag,
                            struct transport **out);
/* Reads the issuer's keys from its file or its provider. It blocks. */
status oidc__fetch(const struct oidc_issuer *issuer, struct env *env, struct transport *transport,
                   struct diag *diag, struct jwks **out);
/* Reads a URL of the issuer's discovery document into the arena. It blocks. */
status oidc__endpoint(const struct oidc_issuer *issuer, struct env *env,
                      struct transport *transport, const char *member, struct arena *arena,
                      struct diag *diag, const char **out);
struct log;
struct oidc;
/* The issuer of that name if it has a client-id, else NULL. */
const struct oidc_issuer *oidc__with_login(const struct oidc *oidc, struct str name,
                                           struct env **out_env, struct log **out_log);
