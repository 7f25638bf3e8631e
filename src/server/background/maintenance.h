/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * maintenance.h - finds tables that need maintenance
 * (state/catalog/maintenance/maintenance_rules.h). The leader checks a changed table after some
 * seconds, and all others once a day. Work that is due becomes a task.
 */
#include "replica/node/node.h"
#include "state/catalog/maintenance/maintenance_rules.h"

struct maintenance;
/* Starts the thread. The arguments must stay valid until maintenance_close. */
status maintenance_open(struct env *env, struct node *node, const struct catalog_options *options,
                        struct log *log, struct diag *diag, struct maintenance **out);
/* NULL is fine. */
void maintenance_close(struct maintenance *maintenance);
/* catalog_maintenance_find, with the tasks and the meters of the context's view. */
status maintenance_find(struct catalog_context *context, struct str warehouse,
                        const struct catalog_ident *ident, struct maintenance_needs *out);
/* Notes a commit that this node has made to the table. Any thread; takes a few nanoseconds if the
 * table is noted already. NULL is fine. */
void maintenance_note(struct maintenance *maintenance, const struct catalog_commit *commit);

struct jobs_context;
/* Keeps what the rules need of a task that is done. If its table may need more now, `out` gets the
 * table's name, for maintenance_note once the change is committed. */
status maintenance_keep_result(struct catalog_context *catalog, struct jobs_context *jobs,
                               uint64_t id, struct catalog_commit *out);
