/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * checking.h - access control for the requests of all APIs: what they share, and how a read and a
 * write begin their check. The rules are in state/access/.
 */
#include "io/net/http/http.h"
#include "io/net/pool.h"
#include "replica/node/proposal.h"
#include "server/auth/folder_token.h"
#include "server/auth/oidc.h"

#include <stdatomic.h>

struct checking {
    struct node *node;
    struct env *env;
    struct log *log;
    struct metrics *metrics;
    const struct catalog_options *options;
    struct audit_options audit;
    struct oidc *oidc;
    struct pool *pool; /* fetches the keys of identity providers */
    struct folder_token folder_token;
    /* What checking_tend has last seen. Only a hint: each request is checked in its own state. */
    atomic_bool is_on;
    atomic_bool is_initialized;
};

/* To be called regularly. Removes the token for the first administrator when there is one. */
void checking_tend(struct checking *checking);

/* Begins the check of a read of the snapshot. Sets `out` also after a failure. */
status checking_begin(const struct checking *checking, struct http_exchange *exchange,
                      struct kv_snapshot *snapshot, enum access_rule_id rule, struct diag *diag,
                      struct access_context *out);
/* A whole check by the state that this node has, for requests that must work without a quorum.
 * Afterwards only the user and the flags of `out` are valid. */
status checking_locally(const struct checking *checking, struct http_exchange *exchange,
                        enum access_rule_id rule, struct diag *diag, struct access_context *out);
/* Makes the command one of the exchange's caller. */
void checking_sign(const struct checking *checking, struct http_exchange *exchange,
                   enum access_rule_id rule, struct command *command);

/* Count and log a refusal; they do nothing for other results. A refused write has its record in the
 * audit log. */
void checking_report_read(const struct checking *checking, const struct access_context *access,
                          status result);
void checking_report_write(const struct checking *checking, bool was_refused, status result);

enum checking_refusal { REFUSAL_UNAUTHENTICATED, REFUSAL_DENIED, REFUSAL_RATE }; /* LABEL_REFUSAL */
void checking_count(const struct checking *checking, enum checking_refusal refusal);
