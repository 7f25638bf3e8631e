/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * restore.h - the whole key space, out and in: its changes in order, and its leases.
 */
#include "state/etcd/coord.h"

/* Of a deletion `kv` has only key, mod_revision and sub. */
struct coord_record {
    bool is_deletion;
    struct coord_kv kv;
};

/* --- out --- */

/* A place in one of the two lists; zeros are the beginning. */
struct coord_dump {
    struct kv_cursor *cursor; /* the caller closes it */
};
/* The next change that is still stored. It is borrowed until the next call. */
status coord_dump_record(struct coord_context *context, struct coord_dump *dump,
                         struct coord_record *out, bool *out_found);
/* The next lease by its id as an unsigned number, with its granted time. */
status coord_dump_lease(struct coord_context *context, struct coord_dump *dump,
                        struct coord_lease *out, bool *out_found);

/* --- in --- */

enum { COORD_IMPORT_ITEMS_MAX = 1000 };

/* One entry of an import. Step 0 has no items: it takes over the key space. Then come all records
 * in order, then the leases. A step may be repeated. */
struct coord_import {
    uint64_t id; /* random, and the same in all steps */
    uint64_t step;
    int64_t revision;  /* the newest one of the source */
    int64_t compacted; /* 0: never */
    struct {
        struct coord_record *items;
        size_t count;
    } records;
    struct coord_leases leases;
    bool is_last;
};
/* Refuses a record that no state could take. */
status coord_import_check(struct coord_context *context, const struct coord_record *record);
/* *out_again: step 0 has removed a part of an unfinished import, and must be repeated. Needs
 * context->time. A failure leaves the batch as it was. */
status coord_import(struct coord_context *context, const struct coord_import *step,
                    bool *out_again);
/* IMPORT_UNFINISHED, from step 0 until the last one. */
status coord_check_complete(struct coord_context *context);
