/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * files.h - a table's files as a node may use them, and the publishing of a Delta commit.
 */
#include "io/catalog/foreign_files.h"
#include "server/background/publish/body_cache.h"
#include "state/catalog/catalog.h"

struct foreign_table_files {
    struct foreign_files all;
    const struct catalog_warehouse *warehouse;
    struct body_cache *cache; /* may be NULL */
    /* Asked before a file outside the table's folder is used. NULL: none is. */
    status (*allows)(struct foreign_table_files *self, struct str file, struct arena *arena,
                     struct diag *diag);
    struct str folder; /* canonical */
};

/* `self` has its store and warehouse. Close `all` also after a failure. */
status foreign_table_files_open(struct foreign_table_files *self, struct env *env,
                                struct str location, struct diag *diag);

/* Copies a staged commit into the log. UNPROCESSABLE: it can never succeed. */
status delta_publish(struct object_store *store, const struct catalog_delta_commit *commit,
                     struct arena *arena, struct diag *diag);
