/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * actions.h - the actions of a Delta log, read from commits and checkpoints.
 *
 * Spec: https://github.com/delta-io/delta/blob/master/PROTOCOL.md ("Actions", "Checkpoints")
 */
#include "table/delta/paths.h"

enum delta_kind {
    DELTA_PROTOCOL,
    DELTA_METADATA,
    DELTA_TXN,
    DELTA_DOMAIN,
    DELTA_ADD,
    DELTA_REMOVE,
    DELTA_SIDECAR,
    DELTA_COMMIT_INFO,
    DELTA_KINDS
};
/* "add", "metaData", ... */
const char *delta_kind_name(enum delta_kind kind);

enum { DELTA_ACTION_BYTES_MAX = 64 << 20 };

struct delta_action {
    enum delta_kind kind;
    const struct json *body; /* an object; NULL: a commitInfo that cannot be read */
    size_t number;           /* of its line in a commit, from 0 on */
    struct arena *arena;     /* is emptied after the action, with all that is here */
    /* Of an add or a remove. */
    struct str key;            /* paths.h */
    const struct json *vector; /* NULL: the file has none */
};

struct delta_reading {
    struct foreign_store *store;
    unsigned kinds;  /* a bit for each kind that `take` gets */
    bool with_stats; /* false: the actions of checkpoints lack statistics and tags */
    /* Whether the add or remove of this file is wanted. NULL: all are. */
    bool (*wants)(void *context, struct str key);
    /* CANCELLED ends the reading, as every failure does. */
    status (*take)(void *context, const struct delta_action *action, struct diag *diag);
    void *context;
    /* A replay compares paths by their bytes, as Delta's readers do, and not by their keys. */
    bool is_literal;
};

/* ILLEGAL_ARGUMENT: the file is damaged, or exceeds a limit. NOT_FOUND, NOMEM. */
status delta_read_commit(const struct delta_reading *reading, struct str location,
                         struct diag *diag);
/* The same for a commit in memory. */
status delta_read_lines(const struct delta_reading *reading, struct str text, struct diag *diag);
/* One file of a checkpoint, in either form, and its sidecars. */
status delta_read_checkpoint(const struct delta_reading *reading, struct str location,
                             struct diag *diag);

/* Delta identifies a file by its path together with this id of its vector. 0: `vector` is NULL. */
uint64_t delta_vector_id(const struct json *vector);
/* The statistics of an add as JSON, in whichever form the log has them; empty: it has none. */
struct str delta_stats_of(const struct json *add);
