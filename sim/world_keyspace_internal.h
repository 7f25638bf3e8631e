/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/* world_keyspace_internal.h - what world_keyspace.c (the nodes), world_keyspace_client.c (who
 * asks), world_keyspace_watch.c (who watches) and world_keyspace_judge.c (who judges) share. */
#include "sim/world_keyspace.h"
#include "state/etcd/contest.h"
#include "state/etcd/lease.h"
#include "state/etcd/renewals.h"
#include "state/etcd/watch.h"

/* The keys are "k0" to "k5", and those of the lock "m". */
enum { PLAIN_KEYS = 6, NAME_SIZE = 20, SESSIONS = 3, VIEWERS = SESSIONS + 3, SIGHTS = 2 };
enum { ASKS_MAX = 4096, ASK_RUNS_MAX = 4 * ASKS_MAX, CHANGES_MAX = 4 * ASKS_MAX, LEASES_MAX = 256 };

enum ask_kind {
    ASK_PUT,
    ASK_PAIR,    /* puts the next key, and then `key` */
    ASK_DELETE,  /* `key` and the next one */
    ASK_COMPACT, /* at `number` */
    ASK_GRANT,   /* for `number` seconds */
    ASK_RENEW,
    ASK_REVOKE,
    ASK_ENTER, /* these four: `number` is the fence */
    ASK_LOOK,
    ASK_LEAVE,
    ASK_FENCED, /* a put */
    ASK_EXPIRE, /* these two: the leader's own */
    ASK_CLEAN   /* up to `number` */
};

/* One request. */
struct ask {
    enum ask_kind kind;
    uint32_t key;
    int64_t lease;
    int64_t number;
    struct session *session; /* waits for the answer; NULL: nobody */
    uint64_t value;          /* of its puts: its own number, from 1 on */
    uint64_t sent_ns;        /* by keyspace_judge_now */
    bool had_ended;          /* its lease, when it was sent */
};

/* One evaluation of a request by a node, and its answer. A forwarded request may have several. */
struct ask_run {
    const struct ask *ask;
    uint64_t evaluated_ns; /* by keyspace_judge_now */
    uint64_t epoch;        /* of the node's timer */
    int64_t revision;
    int64_t ttl;
    struct contest_place place;
    int64_t fence;
    char before[NAME_SIZE]; /* the key to wait for */
};

/* --- the model --- */

struct model_version {
    uint64_t value; /* 0: there is no such key */
    int64_t created;
    int64_t lease;
};
struct model_change {
    char key[NAME_SIZE];
    int64_t revision;
    struct model_version before;
    struct model_version after;
};
struct model_lease {
    enum { LEASE_UNKNOWN, LEASE_LIVES, LEASE_REVOKED, LEASE_EXPIRED } state;
    uint64_t promised_ns;
    uint64_t expired_ns;
    uint64_t epoch;           /* of the leader that has granted it */
    struct model_version key; /* of its contender */
};
struct keyspace_model {
    int64_t newest;
    int64_t compacted;
    struct model_version keys[PLAIN_KEYS];
    struct model_lease leases[LEASES_MAX]; /* by id */
    struct model_change changes[CHANGES_MAX];
    size_t change_count;
    struct model_version holders[CHANGES_MAX]; /* of the lock, by revision */
    uint64_t ahead_ns[WORLD_NODES_MAX];        /* each clock, as it was last seen */
    uint64_t jumped_ns;                        /* the sum of the small jumps (K5) */
};

/* --- clients --- */

/* What a client watches, over all the streams that it opens for it. */
struct sight {
    bool is_wanted;
    bool is_open; /* on the present stream */
    bool has_news;
    char key[NAME_SIZE];
    char end[NAME_SIZE];
    uint32_t filters;
    bool wants_previous;
    int64_t told; /* it has everything up to this revision; 0: it begins wherever its node is */
    size_t next;  /* the model's changes before this one are not awaited */
};

/* A client with a stream. */
struct viewer {
    struct watch_stream stream;
    struct world *world;
    struct world_node *node; /* of the stream; NULL: it has none */
    uint32_t last_slot;
    uint32_t restores; /* of that node, when the stream was opened */
    uint64_t slow_until_ns;
    uint64_t room; /* responses */
    bool is_woken;
    struct sight sights[SIGHTS];
};

/* Session i waits with the first sight of viewer i. */
struct session {
    int64_t lease; /* 0: none */
    int64_t ttl;
    uint64_t renews_ns;
    enum { SESSION_OUT, SESSION_LOOKS, SESSION_WAITS, SESSION_HOLDS } state;
    int64_t fence;
    int64_t held; /* the last fence with which it held; 0: none */
    bool has_waited;
    bool is_busy;
};

/* --- nodes --- */

/* What a process has beside its replica. */
struct keeper {
    uint32_t life;
    struct watch_hub hub;
    struct keyspace_timer timer;
    struct keyspace_renewals renewals;
    uint64_t look_ns;
    bool is_writing;
    int64_t clean_to;
    int64_t compacted; /* becomes clean_to when it is old enough */
    uint64_t compacted_ns;
};

struct world_keyspace {
    struct prng prng;
    uint64_t clean_after_ns;
    bool is_finishing;
    struct keeper keepers[WORLD_NODES_MAX];
    struct viewer viewers[VIEWERS];
    struct session sessions[SESSIONS];
    int64_t last_lease;
    struct ask asks[ASKS_MAX];
    size_t ask_count;
    struct ask_run runs[ASK_RUNS_MAX];
    size_t run_count;
    struct ask_call *open;
    struct arena scratch;
    struct keyspace_model model;
};

static inline uint64_t keyspace_below(struct world *world, uint64_t bound)
{
    return prng_below(&world->keyspace->prng, bound);
}

/* world_keyspace.c */
struct str keyspace_plain_key(uint32_t key);
/* The caller makes a round of the node afterwards. */
void keyspace_ask(struct world *world, struct world_node *node, struct ask ask);

/* world_keyspace_client.c. `run` has given the answer; NULL: it says nothing about the state. */
void keyspace_client_answered(struct world *world, const struct ask *ask, const struct ask_run *run,
                              status result);

/* world_keyspace_watch.c */
void viewer_close(struct viewer *viewer);
/* Its first sight is for the deletion of this key after the revision; NULL: for nothing. */
void viewer_await(struct viewer *viewer, const char *key, int64_t revision);
/* What the client does by itself: it may move to another node, or watch something else. */
void viewer_act(struct world *world, struct viewer *viewer);
/* What its node does for it. */
void viewer_serve(struct viewer *viewer, struct keyspace_context *context);
bool viewer_is_behind(struct viewer *viewer);

/* world_keyspace_judge.c */
/* True time, and the small jumps of monotonic clocks so far (K5). */
uint64_t keyspace_judge_now(struct world *world);
void keyspace_judge_answer(struct world *world, const struct ask_run *run, status result);
