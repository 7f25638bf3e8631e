/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * caller.h - who sent a request, as the node that got it has found out (server/auth/).
 */
#include "base/buf.h"

enum { ACCESS_HASH_SIZE = 32, ACCESS_GROUPS_MAX = 512 };

/* The numbers are sent between nodes. */
enum access_proof {
    PROOF_NONE,
    PROOF_TOKEN, /* one of tarn's own: the state says whose it is, and whether it is valid */
    PROOF_OIDC,
    PROOF_CERTIFICATE,
    PROOF_WORKER,    /* the worker that a single node starts */
    PROOF_BOOTSTRAP, /* the token in the data folder, for the first administrator */
    PROOF_RECOVERY,  /* the same, for an administrator at any time */
    PROOF_LISTENER,  /* it has reached a port whose clients are all one user */
    PROOF_COUNT
};

struct access_caller {
    enum access_proof proof;
    struct str user;          /* "corp~alice". With a token: the name that came with it, if any */
    const struct str *groups; /* "corp~analysts" */
    size_t group_count;
    /* Why the user may have more groups than these; empty: it has not. */
    struct str unknown_groups;
    struct str token_hash; /* PROOF_TOKEN: its SHA-256 */
    uint64_t expires_ms;   /* unix time; 0: the proof does not say */
    struct str refusal; /* PROOF_NONE: why the credentials are not valid; empty: there were none */
    bool is_demanded;   /* the node enforces access control, also if its switch is off */
    /* PROOF_CERTIFICATE: it stands for etcd's user of that name, also if that has a password. */
    bool is_named_user;
    /* These are not sent between nodes. */
    struct str address;
    struct str request_id;
    uint64_t now_ms; /* unix time */
};

const char *access_proof_name(enum access_proof proof);
/* For the envelope of a forwarded request. */
void access_caller_encode(const struct access_caller *caller, struct buf *out);
/* The result borrows from `bytes`. CORRUPT, NOMEM. */
status access_caller_decode(struct str bytes, struct arena *arena, struct diag *diag,
                            struct access_caller *out);
/* A copy that does not borrow. NULL: no memory. */
struct access_caller *access_caller_copy(const struct access_caller *caller, struct arena *arena);
