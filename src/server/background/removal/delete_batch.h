/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * delete_batch.h - deletes files that no table needs, many at a time.
 *
 * Before each request to the storage, the tables that may share the files are held: they cannot
 * commit (state/catalog/removal/hold.c). Then the files that their latest commits need are read,
 * and left out. So no commit can name a file while it is being deleted.
 */
#include "server/background/removal/referenced_tables.h"

enum { DELETE_BATCH_FILES = 500 };
struct delete_batch {
    struct purge_host *host;
    struct object_store *store;
    const struct catalog_drop_job *job;  /* the table or view that the files belong to */
    bool job_stays;                      /* the table still exists, and needs files, too */
    struct referenced_files *referenced; /* the files that are needed */
    struct log *log;                     /* may be NULL */
    struct diag *diag;
    uint64_t removed;
    uint64_t left; /* files that the storage refused to delete */
    struct arena arena;
    struct str names[DELETE_BATCH_FILES];
    size_t count;
};

/* The caller sets the members above `removed`. They must stay valid until delete_batch_deinit. */
void delete_batch_init(struct delete_batch *batch);
void delete_batch_deinit(struct delete_batch *batch);
/* `location` is canonical, and copied. */
status delete_batch_add(struct delete_batch *batch, struct str location);
/* Deletes the files that were added. CANCELLED: the host stops the work. */
status delete_batch_flush(struct delete_batch *batch);

/* For hosts on a node. With `on` it calls catalog_hold, and waits while other jobs delete; without
 * it calls catalog_release_hold. */
struct node;
status delete_batch_hold_tables(struct node *node, const struct catalog_options *options,
                                const struct catalog_drop_job *job, bool on, struct diag *diag);
