/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * borrowers.h - keeps the rows up to date that say which tables borrow files of others
 * (state/catalog/removal/borrowing.h). It reads the manifests that tables have got since it last
 * read them: before a deletion, and in a thread every few minutes, so that a deletion seldom waits
 * long.
 */
#include "replica/node/node.h"
#include "server/background/stores.h"

struct borrowers;
/* The arguments must stay valid until borrowers_close. */
status borrowers_open(struct env *env, struct node *node, struct stores *stores,
                      const struct catalog_options *options, struct diag *diag,
                      struct borrowers **out);
/* Ends the reading of all callers. */
void borrowers_stop(struct borrowers *borrowers);
void borrowers_close(struct borrowers *borrowers); /* may be NULL */

/*
 * Records what tables have borrowed up to `since_ns` of the monotonic clock, and in a small catalog
 * up to now. `lender` is the table whose files will be deleted; it is not read. It fails if a table
 * of the same tenant cannot be read now. Any thread; it blocks.
 */
status borrowers_update(struct borrowers *borrowers, const struct catalog_drop_job *lender,
                        uint64_t since_ns, struct diag *diag);
