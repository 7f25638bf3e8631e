/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * loop.h - runs work that the leader repeats, such as publishing files or sending webhooks.
 *
 * Every node starts every loop, because any node may become the leader. Each loop has a thread of
 * its own, so a store that hangs does not stop the loops that do not use it. A round that fails is
 * simply followed by the next round.
 *
 * A node can lose the lead during a round. A long round therefore asks loop_may_go_on. The answer
 * can be stale, so safety rests on the log, and for deletions on removal/gate.h.
 */
#include "io/env/background.h"
#include "replica/node/node.h"

struct loop_kind {
    const char *name;    /* of the thread (io/env/thread.h) */
    uint64_t pause_ms;   /* between two rounds */
    bool begins_at_once; /* Otherwise the first round waits for a pause too. */
    size_t arena_bytes;  /* 0 stands for 256 MiB. */
    /* A round on the leader. The arena is emptied after each round. */
    status (*lead)(void *owner, struct arena *arena, struct diag *diag);
    /* A round on any other node, which mostly forgets what the node knew as leader. May be NULL. */
    void (*follow)(void *owner, struct arena *arena);
    /* The log event of a failed round. NULL: the runner logs nothing. */
    const char *failure_event;
};

/* The owner sets the first four members, and zeroes the others. */
struct loop {
    const struct loop_kind *kind;
    void *owner;
    struct node *node;
    struct log *log;   /* needed for `failure_event` */
    uint64_t pause_ns; /* A round may set the pause that follows it. */
    int32_t logged_code;
    uint64_t logged_ns;
    struct background background; /* The owner stops and closes it, and may use its lock. */
};

/* NOMEM: no thread was started, and there is nothing to close. */
status loop_start(struct loop *loop, struct env *env, struct diag *diag);
/* Whether the node still leads, and nobody has stopped the loop. Any thread may ask. */
bool loop_may_go_on(struct loop *loop);
/* Logs the failure of a step after which its round goes on. Only the loop's thread may call it. */
void loop_report(struct loop *loop, status result, const struct diag *diag);
