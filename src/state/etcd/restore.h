/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * restore.h - the whole key space, out and in: its changes in order, and its leases.
 */
#include "state/etcd/keyspace.h"

/* Of a deletion `kv` has only key, mod_revision and sub. */
struct keyspace_record {
    bool is_deletion;
    struct keyspace_kv kv;
};

/* --- out --- */

/* A place in one of the two lists; zeros are the beginning. */
struct keyspace_dump {
    struct kv_cursor *cursor; /* the caller closes it */
};
/* The next change that is still stored. It is borrowed until the next call. */
status keyspace_dump_record(struct keyspace_context *context, struct keyspace_dump *dump,
                            struct keyspace_record *out, bool *out_found);
/* The next lease by its id as an unsigned number, with its granted time. */
status keyspace_dump_lease(struct keyspace_context *context, struct keyspace_dump *dump,
                           struct keyspace_lease *out, bool *out_found);

/* --- in --- */

enum { KEYSPACE_IMPORT_ITEMS_MAX = 1000 };

/* One entry of an import. Step 0 has no items: it takes over the key space. Then come all records
 * in order, then the leases. A step may be repeated. */
struct keyspace_import {
    uint64_t id; /* random, and the same in all steps */
    uint64_t step;
    int64_t revision;  /* the newest one of the source */
    int64_t compacted; /* 0: never */
    struct {
        struct keyspace_record *items;
        size_t count;
    } records;
    struct keyspace_leases leases;
    bool is_last;
};
/* Refuses a record that no state could take. */
status keyspace_import_check(struct keyspace_context *context,
                             const struct keyspace_record *record);
/* *out_again: step 0 has removed a part of an unfinished import, and must be repeated. Needs
 * context->time. A failure leaves the batch as it was. */
status keyspace_import(struct keyspace_context *context, const struct keyspace_import *step,
                       bool *out_again);
/* IMPORT_UNFINISHED, from step 0 until the last one. */
status keyspace_check_complete(struct keyspace_context *context);
