/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * keyspace_internal.h - the rows of etcd's key space, and the functions of each file in
 * state/etcd/.
 *
 * Rows (state/kv/keys.h); integers are varints:
 *   E c  revision, compacted + 1, cleaned, [1: the changes of revision `cleaned` are kept],
 *        [bit 1 << type for each type of alarm that is raised]
 *   E k  create revision, mod revision, its sub, version, lease
 *   E h  the revision that replaced it, then the bytes of its E k row
 *   E r  kind (byte: 1 put, 2 delete), revision and sub of the version before (0, 0: none),
 *        [create revision, version, lease of a put], size of the key, key, value
 *   E l  granted seconds (0: it is being revoked), expiry by the clock of leases, [1: it is open]
 *   E t  that clock in ms, the epoch and reading of the timer that last moved it, [serial]
 *   E m  member and type of each alarm
 *   E K, E H  as E k and E h
 *   E a  the key, if it is long
 *   E d  nothing
 *
 * C1  A value is written once, in its E r row, whatever happens to the key later.
 * C2  For each key at most one version is live (E k). Every other one that a readable revision can
 *     see has an E h row, and is seen by revisions r with mod <= r < replaced.
 * C3  A revision puts a key at most once, so (key, mod revision) names a version.
 * C4  For the changes up to `cleaned`, the versions that they replaced are removed, and so are the
 *     rows of deletions. The E r rows of revision `cleaned` itself stay, since a watch may begin
 *     there. cleaned <= compacted.
 * C5  A live version has a lease exactly if there is an E a row for it. Each lease has one E d row.
 * C6  The rows of a long key have only its slot (state/kv/keys.h); its name is read from the E r
 *     row of the version. A slot has one live key at a time: a put of another one is refused.
 */
#include "state/etcd/keyspace.h"
#include "state/etcd/keyspace_bugs.h"
#include "state/kv/keys.h"

/* The counters, and the progress of this request. */
struct keyspace_space {
    struct keyspace_context *context;
    int64_t revision;  /* newest before this request */
    int64_t compacted; /* -1: never */
    int64_t cleaned;
    bool keeps_cleaned; /* see C4; false in a state that was last cleaned by version 0.2 */
    uint32_t alarms;    /* as in the row */
    uint32_t changes;   /* made by this request; also the next sub */
};
static inline int64_t space__now(const struct keyspace_space *space)
{
    return space->revision + (space->changes > 0 ? 1 : 0);
}

/* The varints in front of a row's bytes. */
struct row_head {
    unsigned char data[8 * 10];
    size_t size;
};
void rows__head_number(struct row_head *head, uint64_t value);
static inline struct str rows__head_str(const struct row_head *head)
{
    return (struct str){(const char *)head->data, head->size};
}

/* rows.c */
TN_COLD status rows__corrupt(struct keyspace_context *context, const char *what);
TN_COLD status keyspace__refuse(struct keyspace_context *context, enum keyspace_error error);
TN_COLD status keyspace__no_memory(struct keyspace_context *context);
status space__open(struct keyspace_context *context, struct keyspace_space *out);
status space__save(const struct keyspace_space *space);
status rows__live_decode(struct keyspace_context *context, struct str row, struct keyspace_kv *out);
/* The live version of a key, without its value. */
status rows__live_get(struct keyspace_context *context, struct str key, struct keyspace_kv *out,
                      struct str *out_row, bool *out_found);
/* C6. The name of a version that a readable revision sees; it is borrowed from the view. */
status rows__name_get(struct keyspace_context *context, const struct keyspace_kv *kv,
                      struct str *out);
status rows__live_put(struct keyspace_context *context, const struct keyspace_kv *kv);
status rows__past_put(struct keyspace_context *context, const struct keyspace_kv *kv,
                      struct str live_row, int64_t replaced);
status rows__past_decode(struct keyspace_context *context, struct str row, struct keyspace_kv *out,
                         int64_t *out_replaced);
enum keyspace_change_kind { KEYSPACE_CHANGE_PUT = 1, KEYSPACE_CHANGE_DELETE = 2 };
/* `kv` is the version that a put makes. For a deletion it has only key, mod_revision and sub. */
struct keyspace_change {
    enum keyspace_change_kind kind;
    struct keyspace_kv kv;
    int64_t before_revision; /* 0: the key did not exist */
    uint32_t before_sub;
};
status rows__change_put(struct keyspace_context *context, const struct keyspace_change *change);
/* Scans the changes of the revisions from `first` to `last`, in order. */
status rows__changes_open(struct keyspace_context *context, int64_t first, int64_t last,
                          struct kv_cursor **out);
status rows__changes_next(struct keyspace_context *context, struct kv_cursor *cursor,
                          struct keyspace_change *out, bool *out_found);
/* The version that a change has replaced, with its value, unless it was cleaned away. */
status rows__before_get(struct keyspace_context *context, const struct keyspace_change *change,
                        struct keyspace_kv *out, bool *out_found);
/* Reads the value of a version. It is copied if the context has a batch. */
status rows__value_get(struct keyspace_context *context, struct keyspace_kv *kv);

/* range.c */
bool range__is_all_above(struct str range_end);
/* The versions of [key, range_end) that `revision` sees (0: the live ones), in order of keys,
 * without values. Collects at most `keep` versions that pass `filter` (NULL: all pass), and counts
 * all. */
struct range_filter {
    int64_t min_mod, max_mod, min_create, max_create;
};
struct range_ask {
    struct str key;
    struct str range_end;
    int64_t revision;
    size_t keep;
    const struct range_filter *filter;
    bool uncounted;
};
status range__collect(struct keyspace_context *context, const struct range_ask *ask,
                      struct keyspace_kvs *out, int64_t *out_count);
status range__run(struct keyspace_space *space, const struct keyspace_range *request,
                  struct keyspace_range_response *out);
/* FUTURE_REVISION, COMPACTED */
status range__check_revision(struct keyspace_space *space, int64_t revision);

/* sort.c */
status sort__kvs(struct keyspace_context *context, struct keyspace_kvs *kvs, int32_t target,
                 int32_t order);

/* write.c */
status write__put(struct keyspace_space *space, const struct keyspace_put *request,
                  struct keyspace_put_response *out);
status write__delete(struct keyspace_space *space, const struct keyspace_delete *request,
                     struct keyspace_delete_response *out);
/* Deletes a key that exists. */
status write__delete_key(struct keyspace_space *space, struct str name);
/* Checks what a put requires of the present state. */
status write__check_put(struct keyspace_space *space, const struct keyspace_put *request);

/* txn.c: compares and checks all see the state before the transaction, also nested ones. */
status txn__run(struct keyspace_space *space, const struct keyspace_txn *request,
                struct keyspace_txn_response *out);

/* compact.c */
status compact__run(struct keyspace_space *space, const struct keyspace_compact *request,
                    struct keyspace_response *out);
status compact__finish(struct keyspace_context *context, const struct keyspace_compact *request,
                       bool *out_more);

/* alarm.c: refuses a change that an alarm forbids. */
status alarm__check(const struct keyspace_space *space, const struct keyspace_request *request);

/* lease.c */
status lease__run(struct keyspace_space *space, const struct keyspace_request *request,
                  struct keyspace_response *out);
status lease__finish(struct keyspace_context *context, int64_t id,
                     struct keyspace_response *response);
/* LEASE_NOT_FOUND */
status lease__check(struct keyspace_context *context, int64_t id);
/* Moves a key from one lease to another; 0 is none. */
status lease__attach(struct keyspace_context *context, struct str name, int64_t from, int64_t to);
