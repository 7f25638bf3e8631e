/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * credentials.h - the secret in the headers of a request, and the forms of tarn's own tokens.
 */
#include "io/env/env.h"
#include "io/net/http/http.h"
#include "state/access/tokens.h"

struct credentials {
    struct str user;   /* the name that came with a password; empty: none */
    struct str secret; /* empty: the request has none */
    struct str task;   /* the value of Tarn-Task, if it came in the token; data == NULL: none */
    struct str fence;  /* the same for Tarn-Fence */
};
/* Reads "Authorization: Bearer" or "Basic", or the "token" of etcd's clients. */
struct credentials credentials_of(const struct http_exchange *exchange);

enum credentials_form { FORM_OTHER, FORM_TOKEN, FORM_BOOTSTRAP, FORM_RECOVERY, FORM_JWT };
enum credentials_form credentials_form_of(struct str secret);

/* Makes the caller that shows one of tarn's own tokens. NOMEM. */
status credentials_show_token(const struct credentials *credentials, struct arena *arena,
                              struct diag *diag, struct access_caller *caller);
/* A new secret of FORM_TOKEN or FORM_BOOTSTRAP, in the arena. NOMEM. */
status credentials_make(enum credentials_form form, struct env *env, struct arena *arena,
                        struct diag *diag, struct access_new_token *out);
/* The token that a password stands for. It is slow on purpose: pool threads only. */
status credentials_derive(struct str password, struct str salt, unsigned cost, struct arena *arena,
                          struct diag *diag, struct access_new_token *out);
