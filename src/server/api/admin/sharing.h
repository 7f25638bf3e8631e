/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * sharing.h - members exchange their conditions through the leader, so that each can show all.
 *
 * The message is forwarded like a client's request, and never enters the log.
 */
#include "replica/node/node.h"
#include "server/conditions/board.h"

#include <stdatomic.h>

/* Begins as zeros, and outlives the node. */
struct sharing {
    struct node_forward forward;
    struct board *board;
    struct diag diag;
    struct arena arena;
    atomic_bool waits;
};

/* On a follower: sends its conditions, unless an answer is still awaited. One thread at a time. */
void sharing_ask(struct sharing *sharing, struct board *board, struct node *node,
                 const struct node_status *now, uint64_t now_ns);
/* On the leader. False: the bytes are no such message. */
bool sharing_answer(struct board *board, struct node *node, uint64_t from, uint64_t id,
                    struct str bytes);
void sharing_deinit(struct sharing *sharing);
