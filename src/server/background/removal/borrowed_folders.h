/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * borrowed_folders.h - finds the folders of others in which one table has got files.
 */
#include "io/removal/links.h"
#include "replica/node/node.h"
#include "server/background/stores.h"
#include "state/catalog/removal/borrowing.h"

struct borrowed_folders {
    struct node *node;
    struct stores *stores;
    bool (*go_on)(void *user); /* asked before each file is read; false: CANCELLED */
    void *user;
    struct borrower table;

    /* Results. */
    struct borrowing_mark mark; /* zeros: the table is gone */
    struct buf folders;         /* struct str, as borrowing_folder gives them */
};

/* Reads what is newer than the table's mark. The caller sets the members above `mark`. The results
 * are in the arena. A file that is missing or damaged names no other file. Blocks. */
status borrowed_folders_find(struct borrowed_folders *search, struct arena *arena,
                             struct diag *diag);
