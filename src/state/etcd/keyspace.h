/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * keyspace.h - etcd's keys and leases as pure functions: (view, request) -> (batch, response).
 *
 * Every change of the key space happens at a revision, one for each request that changes
 * something; old revisions stay readable until they are compacted. Requests and answers are plain
 * structs, named as in etcd's rpc.proto (package etcdserverpb); bytes are borrowed.
 *
 * No I/O, no clock, no threads: keyspace_mutate runs on the core thread, keyspace_read on any
 * thread over a snapshot.
 */
#include "base/prng.h"
#include "state/kv/kv.h"

enum {
    KEYSPACE_TXN_OPS_MAX = 128,
    KEYSPACE_RENEWALS_MAX = 1024,
    KEYSPACE_REQUEST_MAX_BYTES = 1536 * 1024
};

enum keyspace_error {
    KEYSPACE_ERROR_NONE,
#define KEYSPACE_ERROR(name, grpc, status, text) KEYSPACE_ERROR_##name,
#include "state/etcd/errors.def"
#undef KEYSPACE_ERROR
    KEYSPACE_ERROR_COUNT
};
int keyspace_error_grpc(enum keyspace_error error);
const char *keyspace_error_text(enum keyspace_error error);

/* The header of an answer. Only `revision` is set here; the server sets the rest. */
struct keyspace_header {
    uint64_t cluster_id;
    uint64_t member_id;
    int64_t revision;
    uint64_t raft_term;
};

struct keyspace_kv {
    struct str key;
    struct str value;
    int64_t create_revision;
    int64_t mod_revision;
    int64_t version;
    int64_t lease;
    uint32_t sub; /* the change's number in mod_revision; its row has the value */
};

enum keyspace_sort_order { KEYSPACE_SORT_NONE, KEYSPACE_SORT_ASCEND, KEYSPACE_SORT_DESCEND };
enum keyspace_sort_target {
    KEYSPACE_SORT_KEY,
    KEYSPACE_SORT_VERSION,
    KEYSPACE_SORT_CREATE,
    KEYSPACE_SORT_MOD,
    KEYSPACE_SORT_VALUE
};

/* range_end: empty means the key alone, one zero byte means every key from `key` on. */
struct keyspace_range {
    struct str key;
    struct str range_end;
    int64_t limit;    /* 0: none */
    int64_t revision; /* 0 or less: the newest */
    int32_t sort_order;
    int32_t sort_target;
    bool serializable;
    bool keys_only;
    bool count_only;
    bool uncounted; /* tarn's own: the read may end at the limit, and its count means nothing */
    int64_t min_mod_revision; /* 0: no limit, as for the other three */
    int64_t max_mod_revision;
    int64_t min_create_revision;
    int64_t max_create_revision;
};
struct keyspace_put {
    struct str key;
    struct str value;
    int64_t lease;
    bool prev_kv;
    bool ignore_value;
    bool ignore_lease;
};
struct keyspace_delete {
    struct str key;
    struct str range_end;
    bool prev_kv;
};

enum keyspace_compare_result {
    KEYSPACE_COMPARE_EQUAL,
    KEYSPACE_COMPARE_GREATER,
    KEYSPACE_COMPARE_LESS,
    KEYSPACE_COMPARE_NOT_EQUAL
};
enum keyspace_compare_target {
    KEYSPACE_COMPARE_VERSION,
    KEYSPACE_COMPARE_CREATE,
    KEYSPACE_COMPARE_MOD,
    KEYSPACE_COMPARE_VALUE,
    KEYSPACE_COMPARE_LEASE
};
struct keyspace_compare {
    int32_t result;
    int32_t target;
    struct str key;
    struct str range_end;
    /* The operand, if `given` shows that it is of the target's kind; otherwise 0 or "". */
    int32_t given; /* 1 + enum keyspace_compare_target; 0: nothing */
    union {
        int64_t number;
        struct str value;
    };
};

/* A lease in a request or in a list. Times to live are in seconds. */
struct keyspace_lease {
    int64_t id;
    int64_t ttl;
    bool keys; /* LEASE_TIME: list its keys */
};
struct keyspace_leases {
    struct keyspace_lease *items;
    size_t count;
};

enum keyspace_kind {
    KEYSPACE_NOTHING,
    KEYSPACE_RANGE,
    KEYSPACE_PUT,
    KEYSPACE_DELETE,
    KEYSPACE_TXN,
    KEYSPACE_COMPACT,
    KEYSPACE_LEASE_GRANT,
    KEYSPACE_LEASE_REVOKE,
    KEYSPACE_LEASE_RENEW,
    KEYSPACE_LEASE_TIME,
    KEYSPACE_LEASE_LIST
};
struct keyspace_request;
struct keyspace_compares {
    struct keyspace_compare *items;
    size_t count;
};
struct keyspace_requests {
    struct keyspace_request *items;
    size_t count;
};
struct keyspace_txn {
    struct keyspace_compares compare;
    struct keyspace_requests success;
    struct keyspace_requests failure;
};
struct keyspace_compact {
    int64_t revision;
    bool physical;
};
struct keyspace_request {
    int32_t kind; /* enum keyspace_kind; inside of a transaction at most KEYSPACE_TXN */
    union {
        struct keyspace_range range;
        struct keyspace_put put;
        struct keyspace_delete remove;
        struct keyspace_txn txn;
        struct keyspace_compact compact;
        struct keyspace_lease lease; /* GRANT, REVOKE, TIME */
        struct keyspace_leases renew;
    };
};

struct keyspace_kvs {
    struct keyspace_kv *items;
    size_t count;
};
struct keyspace_range_response {
    struct keyspace_header header;
    struct keyspace_kvs kvs;
    bool more;
    int64_t count; /* all keys in the range, whatever the limit and filters are */
};
struct keyspace_put_response {
    struct keyspace_header header;
    struct keyspace_kv *prev_kv; /* NULL: not asked for, or there was none */
};
struct keyspace_delete_response {
    struct keyspace_header header;
    int64_t deleted;
    struct keyspace_kvs prev_kvs;
};
struct keyspace_response;
struct keyspace_responses {
    struct keyspace_response *items;
    size_t count;
};
struct keyspace_txn_response {
    struct keyspace_header header;
    bool succeeded;
    struct keyspace_responses responses;
};
struct keyspace_compact_response {
    struct keyspace_header header;
};
struct keyspace_names {
    struct str *items;
    size_t count;
};
struct keyspace_lease_response {
    struct keyspace_header header;
    int64_t id;
    int64_t ttl; /* TIME: what is left, or -1 if there is no such lease */
    int64_t granted_ttl;
    struct keyspace_names keys;
};
struct keyspace_leases_response {
    struct keyspace_header header;
    struct keyspace_leases leases; /* RENEW: in the order of the request; ttl 0: no such lease */
};
struct keyspace_response {
    int32_t kind;       /* the request's */
    bool is_unfinished; /* call keyspace_finish, in entries of their own, until this is false */
    union {
        struct keyspace_range_response range;
        struct keyspace_put_response put;
        struct keyspace_delete_response remove;
        struct keyspace_txn_response txn;
        struct keyspace_compact_response compact;
        struct keyspace_lease_response lease;   /* GRANT, REVOKE, TIME */
        struct keyspace_leases_response leases; /* RENEW, LIST */
    };
};

/* A reading of the leader's timer (lease.h). Readings of different epochs cannot be compared. */
struct keyspace_time {
    uint64_t epoch;
    uint64_t ms;
    struct keyspace_renewals *renewals; /* of this epoch (renewals.h); NULL: all are written */
};

/* What one call may use. For a read `batch` is NULL; for a change the entry point sets `view`. */
struct keyspace_context {
    struct kv_batch *batch;
    struct kv_reader *view;
    struct arena *arena; /* the answer's keys and arrays, and in a change its values too, live here;
                            a read's values are borrowed from the view */
    struct diag *diag;
    struct keyspace_time time; /* for changes of leases */
    struct prng *prng;         /* for the ids of new leases */
    enum keyspace_error error; /* out: set with every refusal */
};

/* Whether the leader evaluates the request: put, delete, compact, transactions that hold one of
 * these (in any branch), and whatever needs the time of leases. */
bool keyspace_is_write(const struct keyspace_request *request);
/* Refuses requests that are invalid in every state, as etcd does before it proposes: empty keys,
 * too many operations, a key put twice. Any thread, before keyspace_mutate or keyspace_read. */
status keyspace_check(struct keyspace_context *context, const struct keyspace_request *request);
/* Evaluates a checked request for which keyspace_is_write is true. A failure leaves the batch as it
 * was. */
status keyspace_mutate(struct keyspace_context *context, const struct keyspace_request *request,
                       struct keyspace_response *out);
/* Evaluates any other checked request. */
status keyspace_read(struct keyspace_context *context, const struct keyspace_request *request,
                     struct keyspace_response *out);
/* One more step of a request that is too large for one entry: a physical compaction, or the
 * revocation of a lease with very many keys. */
status keyspace_finish(struct keyspace_context *context, const struct keyspace_request *request,
                       struct keyspace_response *response);
/* Removes the rows of about `rows_max` changes that a compaction at `up_to` or later has made
 * unreadable. */
status keyspace_clean(struct keyspace_context *context, int64_t up_to, uint32_t rows_max,
                      bool *out_more);

struct keyspace_revisions {
    int64_t newest;    /* 1: nothing was ever written */
    int64_t compacted; /* -1: none */
    int64_t cleaned;   /* keyspace_clean has come so far */
    int64_t kept;      /* all changes of this revision and of later ones can still be read */
};
status keyspace_revisions(struct kv_reader *view, struct diag *diag,
                          struct keyspace_revisions *out);
