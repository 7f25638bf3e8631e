/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * contest.h - locks and elections, as requests for keys.
 *
 * The keys are the protocol, since etcd's Go client makes the same requests by itself. A contender
 * for NAME has the key NAME/LEASE, with its lease in hexadecimal. The one with the lowest create
 * revision holds, and that revision is its fence. Each other one waits for the deletion of the key
 * before its own.
 */
#include "state/etcd/keyspace.h"

struct contender {
    struct str key;
    struct str prefix; /* NAME/ */
    struct str prefix_end;
    int64_t lease;
    int64_t revision; /* at which its key was created; 0: not known */
};
/* The texts are made in the arena. False: no memory. */
bool contender_init(struct contender *contender, struct str name, int64_t lease,
                    struct arena *arena);

/* A transaction and its parts. It borrows the texts of the contender, and must not be moved. */
struct contest_txn {
    struct keyspace_txn txn;
    struct keyspace_compare compare;
    struct keyspace_request success[2];
    struct keyspace_request failure[1];
};

/* Makes the contender's key, unless it has one. This may be repeated. */
void contest_enter(const struct contender *contender, struct str value, struct contest_txn *out);
/* Reads the key before the contender's, if it still has its own. */
void contest_look(const struct contender *contender, struct contest_txn *out);
/* What the answer to either says. Sets the contender's revision. */
struct contest_place {
    enum {
        CONTEST_HOLDS,
        CONTEST_WAITS,
        CONTEST_RETURNED, /* it had a key already: contest_look tells more */
        CONTEST_LOST
    } state;
    struct str before; /* WAITS: the key to wait for, borrowed from the answer */
    struct str value;  /* RETURNED: of that key */
};
struct contest_place contest_place_of(struct contender *contender,
                                      const struct keyspace_txn_response *answer);

/* Puts a value, or deletes the key (`value` is NULL), if the key is still the contender's. */
void contest_change(const struct contender *contender, const struct str *value,
                    struct contest_txn *out);
/* Reads the key that holds. */
struct keyspace_range contest_holder(const struct contender *contender);
