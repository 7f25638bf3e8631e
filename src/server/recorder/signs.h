/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * signs.h - the faults that show in the samples of one node.
 */
#include "server/recorder/finding.h"
#include "server/recorder/history.h"

struct signs_options {
    double stuck_after_s; /* a task without progress for so long is stuck */
};

/* For history_read. */
bool signs_want(struct str metric);
/* Appends a struct finding for the last time that each series showed a fault. A fault that is over
 * is left out if it was short. Without a majority the finding is FAULT_QUORUM, whatever other nodes
 * say. Texts live in the buffer's arena. */
void signs_find(const struct history *history, struct str node, const struct signs_options *options,
                struct buf *findings);
