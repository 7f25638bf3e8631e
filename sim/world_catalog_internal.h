/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/* world_catalog_internal.h - what world_catalog.c (who asks) and world_judge.c (who judges)
 * share. */
#include "sim/world.h"
#include "sim/world_catalog.h"
#include "state/catalog/catalog.h"

enum { ATTEMPTS_MAX = 2048, SESSIONS = 4 };

enum attempt_state {
    ATTEMPT_OPEN,
    ATTEMPT_DONE,
    ATTEMPT_REFUSED, /* by the catalog's rules */
    ATTEMPT_FAILED,  /* surely did not happen */
    ATTEMPT_UNKNOWN
};

/* A request of a client; with an idempotency key maybe tried several times. */
struct world_wish {
    struct model_request request;
    bool has_key;
    bool is_open;
    bool is_settled;
    uint64_t index; /* of the entry that carries its outcome; 0: none known */
    int http;       /* that outcome */
};

struct world_attempt {
    struct world_wish *wish;
    uint64_t begun; /* what was acknowledged when it began */
    uint64_t index; /* of its entry; 0: none known */
    enum attempt_state state;
};

struct world_catalog {
    struct model model;
    struct world_wish wishes[ATTEMPTS_MAX];
    size_t wish_count;
    struct world_attempt attempts[ATTEMPTS_MAX];
    size_t attempt_count;
    struct world_request *open;
    uint64_t acked; /* the newest index that an acknowledged change, or a read, has shown */
    uint64_t sessions[SESSIONS];
    uint64_t stale[WORLD_NODES_MAX]; /* the newest that the node's present life has shown */
    uint32_t stale_life[WORLD_NODES_MAX];
    struct world_seen {
        uint64_t index;
        int64_t updated_ms;
        uint64_t uuid;
    } seen[MODEL_STATES_MAX]; /* by object */
    uint64_t next_value;
};

/* A request at a node: a client's, or the leader's part of one that was forwarded. */
struct world_request {
    struct world_request *next;
    struct world *world;
    uint32_t slot;
    uint32_t session;
    struct world_attempt *attempt;
    struct world_wish *wish; /* of a read */
    uint64_t number;         /* of the attempt */
    uint64_t begun;
    bool is_server;
    uint64_t from;
    uint64_t forward_id;
    uint64_t index; /* that the answer names */
    struct str bytes;
    struct proposal proposal;
    struct node_read read;
    struct node_forward forward;
    struct diag diag;
    struct arena arena;
};

extern const struct catalog_options world_catalog_options;
/* The operation as the catalog knows it, without its body. */
void world_catalog_name(const struct model_request *request, struct catalog_request *out);

/* world_judge.c */
/* A change has its answer: `index` is what the answer names. */
void world_judge_change(struct world *world, struct world_attempt *attempt, status result,
                        uint64_t index);
void world_judge_read(struct world *world, const struct world_request *request,
                      struct kv_snapshot *snapshot);
