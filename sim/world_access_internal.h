/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/* world_access_internal.h - what world_access.c (who asks), world_access_command.c (what a node
 * does for them) and world_access_judge.c (who judges) share. */
#include "sim/world_access.h"

/* The second user belongs to a tenant. The last user comes from an identity provider. It has no
 * token, and its group joins the role. */
enum { USERS = 3, USER_OF_TENANT = 1, USER_OF_PROVIDER = USERS - 1, ADMINISTRATOR = USERS };
enum { TRIES_MAX = 2048, RUNS_MAX = 4 * TRIES_MAX };

/* The model's state is a set of facts. */
enum fact {
    FACT_PREPARED, /* the tables exist */
    FACT_INITIALIZED,
    FACT_ROLE, /* the role and the tenant exist, and everyone has `work` */
    FACT_ON,
    FACT_ROLE_GRANTED, /* the role has `alter` on the namespace */
    FACT_IN_TENANT,    /* the warehouse belongs to the tenant */
    FACT_TOKEN,        /* from here on: one for each user */
    FACT_GRANTED,      /* it has `alter` on its table */
    FACT_MEMBER,
    FACT_FORBIDDEN, /* `alter` on its table */
    FACT_HIDDEN,    /* `describe` on its table is forbidden */
    FACTS
};

enum deed_kind { DEED_SET, DEED_COMMIT, DEED_LOAD };

/* How a commit or a load reaches its object. */
enum deed_way { WAY_JOB, WAY_PIPELINE, WAY_TABLE, WAY_VIEW };

/* What a client wants. A commit with an idempotency key may be tried several times. */
struct deed {
    enum deed_kind kind;
    enum deed_way way;
    uint32_t actor;
    uint32_t user; /* whose table or fact it is */
    enum fact fact;
    bool value;     /* that the fact is to have */
    bool rebuilds;  /* a grant ends because its table is dropped and created again */
    uint64_t key;   /* 0: none */
    bool is_unsure; /* its client does not know whether it has happened */
    uint64_t index; /* of the entry that made it happen; 0: none known */
};

static inline bool deed_is_work(const struct deed *deed)
{
    return deed->kind == DEED_COMMIT && deed->way <= WAY_PIPELINE;
}

/* One request of a client. */
struct deed_try {
    struct deed *deed;
    uint64_t begun; /* the newest index that it must see */
    bool has_happened;
    bool has_failed; /* the client was told that it did not happen */
};

/* One submission of a try to a node. A forwarded try may have several. */
struct deed_run {
    struct deed_try *try;
    bool is_forwarded;
    bool is_answered;
    uint64_t committed; /* the newest committed index when it was checked */
    uint64_t index;     /* of its entry; 0: none known */
    int http;           /* the model's answer at that entry */
};

struct access_model {
    struct {
        uint64_t index;
        uint32_t facts;
    } states[TRIES_MAX + 1]; /* the first is the empty one */
    size_t newest;
    uint64_t acked;    /* the newest index that an answer has shown */
    uint64_t sequence; /* of the last audit record */
    char hash[2 * ACCESS_HASH_SIZE];
};

struct world_access {
    struct prng prng;
    struct audit_options audit;
    struct access_model model;
    struct deed deeds[TRIES_MAX];
    size_t deed_count;
    struct deed_try tries[TRIES_MAX];
    size_t try_count;
    struct deed_run runs[RUNS_MAX];
    size_t run_count;
    struct deed_call *open;
    uint64_t tasks[WAY_PIPELINE + 1][USERS];
    uint64_t fence_base; /* their fence, less the index of the entry that has made them */
};

/* A request at a node: a client's, or the leader's part of one that was forwarded. */
struct deed_call {
    struct deed_call *next;
    struct world *world;
    uint32_t slot;
    struct deed_try *try;
    struct deed_run *run;
    uint64_t from; /* the node that has forwarded it as `forward_id` */
    uint64_t forward_id;
    struct access_caller caller;
    struct catalog_request request;
    struct access_outcome outcome;
    struct proposal proposal;
    struct node_read read;
    struct node_forward forward;
    struct diag diag;
    struct arena arena;
};

/* world_access_command.c */
/* Stands in for SHA-256. */
status deed_hash(struct str data, struct diag *diag, unsigned char out[ACCESS_HASH_SIZE]);
const char *deed_subject(uint32_t actor);
/* Sets the caller, as the node does that a client talks to. */
void deed_identify(struct deed_call *call);
struct command deed_command(struct deed_call *call);
status deed_load(struct deed_call *call, struct kv_snapshot *snapshot);

/* world_access_judge.c */
/* Whether the fact holds, as far as the log is known. */
bool deed_fact_holds(const struct access_model *model, enum fact fact, uint32_t user);
/* `run` has given the answer; NULL: the answer says nothing about the state. */
void deed_judge_answer(struct world *world, struct deed_try *try, struct deed_run *run,
                       status result);
void deed_judge_read(struct world *world, const struct deed_call *call, uint64_t index,
                     status result);
