/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * reads.h - counts the readers of tables in memory, on every node, until the leader stores them
 * (state/usage/readers.h). A read must not wait for the log, so a node that is killed loses its
 * last seconds.
 */
#include "replica/node/node.h"
#include "state/access/audit.h"
#include "state/usage/readers.h"

struct reads;
status reads_create(struct diag *diag, struct reads **out);
/* After node_close. May be NULL. */
void reads_destroy(struct reads *reads);

struct reads_config {
    struct env *env;
    struct node *node;
    const struct catalog_options *options;
    const struct audit_options *audit;
    struct log *log;
    uint64_t store_every_ms;
};
/* Starts the thread that sends and stores the counts. */
status reads_start(struct reads *reads, const struct reads_config *config, struct diag *diag);
/* Hands the counts on while the node still runs, and ends the thread. May be NULL. */
void reads_stop(struct reads *reads);

/* One access. Its texts are borrowed. */
struct read_event {
    uint32_t warehouse;
    uint64_t table;
    const struct catalog_ident *name;
    struct str user, engine;
    enum reader_count way;
    bool is_upkeep, is_of_past;
};
/* Any thread. */
void reads_note(struct reads *reads, const struct read_event *event);
/* On the leader: takes the counts of a follower. False: the bytes are no such message. */
bool reads_hear(struct reads *reads, struct node *node, uint64_t from, uint64_t id,
                struct str bytes);
/* On the leader: stores the counts now. Blocks. */
status reads_store(struct reads *reads, struct diag *diag);
