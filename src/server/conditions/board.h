/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * board.h - the conditions of a running node, and those that other members have told it. Any
 * thread.
 */
#include "base/metric.h"
#include "base/redact.h"
#include "io/env/env.h"
#include "server/conditions/finding.h"

struct board;
/* `next` gets every event of board_log; it is kept, and may be NULL. `node` is copied. NOMEM. */
status board_open(struct env *env, struct log *next, struct str node, struct diag *diag,
                  struct board **out);
void board_close(struct board *board); /* may be NULL */

/* The log for all parts of the node. */
struct log *board_log(struct board *board);
struct str board_node(const struct board *board);
/* Conditions are dated by the node's clock less this. */
void board_set_clock_ahead(struct board *board, int64_t ahead_ms);

/* Appends this node's conditions, also those that have not settled. */
void board_read_own(struct board *board, struct buf *findings);
/* Makes a list of the settled conditions of the whole cluster, in order. */
void board_read_all(struct board *board, struct arena *arena, struct buf *out);
/* Sets tarn_conditions. One thread at a time. */
void board_set_metrics(struct board *board, struct metrics *metrics);

/* A follower tells its own conditions to the leader, which answers with those of all others. What
 * is not told again is forgotten after some seconds. `member` is the id of the other side; 0: the
 * leader, whichever that is. */
void board_tell(struct board *board, uint64_t member, struct buf *out);
void board_hear(struct board *board, uint64_t member, struct str told);
