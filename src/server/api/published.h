/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * published.h - waits for a file of the publisher, for clients that get only its place.
 *
 * A commit is visible in the state before the leader has written its files. A follower cannot ask
 * the leader's publisher, so every node looks in the store.
 */
#include "server/api/api.h"

/* Blocks until PUBLISHER_WAIT_SECONDS after `since_ns` at most. `what` begins the message, as in
 * "The table's newest metadata file". UNAVAILABLE: the file has not come. */
status published_await(struct api *api, const struct catalog_warehouse *warehouse,
                       struct str location, const char *what, uint64_t since_ns,
                       struct arena *arena, struct diag *diag);
