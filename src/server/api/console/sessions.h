/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * sessions.h - who is logged in at this node. Any thread.
 *
 * A session is a random secret for the cookie, and the caller that the login has found: for one of
 * tarn's tokens only its hash. It grants nothing by itself, since the state is asked about the
 * caller for each page. Sessions are in memory and end with the process.
 */
#include "io/env/env.h"
#include "state/access/caller.h"

enum { SESSION_HOURS = 12, SESSIONS_MAX = 1024, SESSIONS_OF_USER_MAX = 16 };

struct sessions;
status sessions_create(struct env *env, struct diag *diag, struct sessions **out);
void sessions_destroy(struct sessions *sessions); /* may be NULL */

/* It ends after SESSION_HOURS, or with the caller's proof. Without room the oldest session of the
 * same user ends, else the oldest of all. The secret is in the arena. NOMEM. */
status sessions_begin(struct sessions *sessions, const struct access_caller *caller,
                      struct str user, struct arena *arena, struct diag *diag,
                      struct str *out_secret);
/* The session's caller, in the arena. NULL: there is no such session, or no memory. */
struct access_caller *sessions_find(struct sessions *sessions, struct str secret,
                                    struct arena *arena);
/* What the forms of a visitor carry. Another site cannot read it, nor make it. Empty: no memory. */
struct str sessions_proof(const struct sessions *sessions, struct str secret, struct str user,
                          struct arena *arena);
void sessions_end(struct sessions *sessions, struct str secret);
