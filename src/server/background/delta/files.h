/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * files.h - the files of one table in a warehouse's store, as table/delta needs them.
 */
#include "io/env/env.h"
#include "io/object_store/object.h"
#include "state/catalog/catalog.h"
#include "table/delta/store.h"

#include <pthread.h>

struct delta_files {
    struct delta_store base;
    struct object_store *store;
    const struct catalog_warehouse *warehouse;
    /* Asked before a file outside the table's folder is used. NULL: none is. */
    status (*allows)(struct delta_files *self, struct str file, struct arena *arena,
                     struct diag *diag);

    struct str folder;    /* canonical */
    pthread_mutex_t lock; /* of what follows */
    struct arena arena;
    struct str *names; /* to be made durable; the first `borrowed` are not this work's */
    size_t count, capacity, borrowed;
};

/* `self` has its store and warehouse. Close it also after a failure. */
status delta_files_open(struct delta_files *self, struct env *env, struct str location,
                        struct diag *diag);
/* A client's file that must be durable with the new ones. Call it before any is written. */
status delta_files_rely_on(struct delta_files *self, struct str location, struct diag *diag);
/* Makes the new files durable if `result` is a success, and else removes them. */
status delta_files_close(struct delta_files *self, status result, struct diag *diag);

/* Copies a staged commit into the log. UNPROCESSABLE: it can never succeed. */
status delta_publish(struct object_store *store, const struct catalog_delta_commit *commit,
                     struct arena *arena, struct diag *diag);
