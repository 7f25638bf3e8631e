/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * coord.h - etcd's keys and leases as pure functions: (view, request) -> (batch, response).
 *
 * Every change of the key space happens at a revision, one for each request that changes
 * something; old revisions stay readable until they are compacted. Requests and answers are plain
 * structs, named as in etcd's rpc.proto (package etcdserverpb); bytes are borrowed.
 *
 * No I/O, no clock, no threads: coord_mutate runs on the core thread, coord_read on any thread
 * over a snapshot.
 */
#include "base/prng.h"
#include "state/kv/kv.h"

enum { COORD_TXN_OPS_MAX = 128, COORD_RENEWALS_MAX = 1024, COORD_REQUEST_MAX_BYTES = 1536 * 1024 };

enum coord_error {
    COORD_ERROR_NONE,
#define COORD_ERROR(name, grpc, status, text) COORD_ERROR_##name,
#include "state/etcd/errors.def"
#undef COORD_ERROR
    COORD_ERROR_COUNT
};
int coord_error_grpc(enum coord_error error);
const char *coord_error_text(enum coord_error error);

/* The header of an answer. Only `revision` is set here; the server sets the rest. */
struct coord_header {
    uint64_t cluster_id;
    uint64_t member_id;
    int64_t revision;
    uint64_t raft_term;
};

struct coord_kv {
    struct str key;
    struct str value;
    int64_t create_revision;
    int64_t mod_revision;
    int64_t version;
    int64_t lease;
    uint32_t sub; /* the change's number in mod_revision; its row has the value */
};

enum coord_sort_order { COORD_SORT_NONE, COORD_SORT_ASCEND, COORD_SORT_DESCEND };
enum coord_sort_target {
    COORD_SORT_KEY,
    COORD_SORT_VERSION,
    COORD_SORT_CREATE,
    COORD_SORT_MOD,
    COORD_SORT_VALUE
};

/* range_end: empty means the key alone, one zero byte means every key from `key` on. */
struct coord_range {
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
struct coord_put {
    struct str key;
    struct str value;
    int64_t lease;
    bool prev_kv;
    bool ignore_value;
    bool ignore_lease;
};
struct coord_delete {
    struct str key;
    struct str range_end;
    bool prev_kv;
};

enum coord_compare_result {
    COORD_COMPARE_EQUAL,
    COORD_COMPARE_GREATER,
    COORD_COMPARE_LESS,
    COORD_COMPARE_NOT_EQUAL
};
enum coord_compare_target {
    COORD_COMPARE_VERSION,
    COORD_COMPARE_CREATE,
    COORD_COMPARE_MOD,
    COORD_COMPARE_VALUE,
    COORD_COMPARE_LEASE
};
struct coord_compare {
    int32_t result;
    int32_t target;
    struct str key;
    struct str range_end;
    /* The operand, if `given` shows that it is of the target's kind; otherwise 0 or "". */
    int32_t given; /* 1 + enum coord_compare_target; 0: nothing */
    union {
        int64_t number;
        struct str value;
    };
};

/* A lease in a request or in a list. Times to live are in seconds. */
struct coord_lease {
    int64_t id;
    int64_t ttl;
    bool keys; /* LEASE_TIME: list its keys */
};
struct coord_leases {
    struct coord_lease *items;
    size_t count;
};

enum coord_kind {
    COORD_NOTHING,
    COORD_RANGE,
    COORD_PUT,
    COORD_DELETE,
    COORD_TXN,
    COORD_COMPACT,
    COORD_LEASE_GRANT,
    COORD_LEASE_REVOKE,
    COORD_LEASE_RENEW,
    COORD_LEASE_TIME,
    COORD_LEASE_LIST
};
struct coord_request;
struct coord_compares {
    struct coord_compare *items;
    size_t count;
};
struct coord_requests {
    struct coord_request *items;
    size_t count;
};
struct coord_txn {
    struct coord_compares compare;
    struct coord_requests success;
    struct coord_requests failure;
};
struct coord_compact {
    int64_t revision;
    bool physical;
};
struct coord_request {
    int32_t kind; /* enum coord_kind; inside of a transaction at most COORD_TXN */
    union {
        struct coord_range range;
        struct coord_put put;
        struct coord_delete remove;
        struct coord_txn txn;
        struct coord_compact compact;
        struct coord_lease lease; /* GRANT, REVOKE, TIME */
        struct coord_leases renew;
    };
};

struct coord_kvs {
    struct coord_kv *items;
    size_t count;
};
struct coord_range_response {
    struct coord_header header;
    struct coord_kvs kvs;
    bool more;
    int64_t count; /* all keys in the range, whatever the limit and filters are */
};
struct coord_put_response {
    struct coord_header header;
    struct coord_kv *prev_kv; /* NULL: not asked for, or there was none */
};
struct coord_delete_response {
    struct coord_header header;
    int64_t deleted;
    struct coord_kvs prev_kvs;
};
struct coord_response;
struct coord_responses {
    struct coord_response *items;
    size_t count;
};
struct coord_txn_response {
    struct coord_header header;
    bool succeeded;
    struct coord_responses responses;
};
struct coord_compact_response {
    struct coord_header header;
};
struct coord_names {
    struct str *items;
    size_t count;
};
struct coord_lease_response {
    struct coord_header header;
    int64_t id;
    int64_t ttl; /* TIME: what is left, or -1 if there is no such lease */
    int64_t granted_ttl;
    struct coord_names keys;
};
struct coord_leases_response {
    struct coord_header header;
    struct coord_leases leases; /* RENEW: in the order of the request; ttl 0: no such lease */
};
struct coord_response {
    int32_t kind;       /* the request's */
    bool is_unfinished; /* call coord_finish, in entries of their own, until this is false */
    union {
        struct coord_range_response range;
        struct coord_put_response put;
        struct coord_delete_response remove;
        struct coord_txn_response txn;
        struct coord_compact_response compact;
        struct coord_lease_response lease;   /* GRANT, REVOKE, TIME */
        struct coord_leases_response leases; /* RENEW, LIST */
    };
};

/* A reading of the leader's timer (lease.h). Readings of different epochs cannot be compared. */
struct coord_time {
    uint64_t epoch;
    uint64_t ms;
    struct coord_renewals *renewals; /* of this epoch (renewals.h); NULL: all are written */
};

/* What one call may use. For a read `batch` is NULL; for a change the entry point sets `view`. */
struct coord_context {
    struct kv_batch *batch;
    struct kv_reader *view;
    struct arena *arena; /* the answer's keys and arrays, and in a change its values too, live here;
                            a read's values are borrowed from the view */
    struct diag *diag;
    struct coord_time time; /* for changes of leases */
    struct prng *prng;      /* for the ids of new leases */
    enum coord_error error; /* out: set with every refusal */
};

/* Whether the leader evaluates the request: put, delete, compact, transactions that hold one of
 * these (in any branch), and whatever needs the time of leases. */
bool coord_is_write(const struct coord_request *request);
/* Refuses requests that are invalid in every state, as etcd does before it proposes: empty keys,
 * too many operations, a key put twice. Any thread, before coord_mutate or coord_read. */
status coord_check(struct coord_context *context, const struct coord_request *request);
/* Evaluates a checked request for which coord_is_write is true. A failure leaves the batch as it
 * was. */
status coord_mutate(struct coord_context *context, const struct coord_request *request,
                    struct coord_response *out);
/* Evaluates any other checked request. */
status coord_read(struct coord_context *context, const struct coord_request *request,
                  struct coord_response *out);
/* One more step of a request that is too large for one entry: a physical compaction, or the
 * revocation of a lease with very many keys. */
status coord_finish(struct coord_context *context, const struct coord_request *request,
                    struct coord_response *response);
/* Removes the rows of about `rows_max` changes that a compaction at `up_to` or later has made
 * unreadable. */
status coord_clean(struct coord_context *context, int64_t up_to, uint32_t rows_max, bool *out_more);

struct coord_revisions {
    int64_t newest;    /* 1: nothing was ever written */
    int64_t compacted; /* -1: none */
    int64_t cleaned;   /* coord_clean has come so far */
    int64_t kept;      /* all changes of this revision and of later ones can still be read */
};
status coord_revisions(struct kv_reader *view, struct diag *diag, struct coord_revisions *out);
