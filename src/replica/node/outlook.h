/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * outlook.h - what would happen if members were lost: pure functions of a node's status.
 *
 * Writes are possible while a majority of the voters acknowledges them and one of these voters has
 * room on its disk to lead. A voter counts if it is connected, its log is not stalled and it is not
 * far behind.
 */
#include "replica/node/node.h"

/* How many voters, whichever they are, can be lost while writes stay possible; -1: writes have
 * stopped. */
int outlook_tolerance(const struct node_status *node);
/* Whether member `at` is a voter without which nothing can be written. */
bool outlook_is_critical(const struct node_status *node, size_t at);
