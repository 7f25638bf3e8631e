/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * published.h - makes sure that the publisher's files exist, for clients that get only a place.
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

/* The newest commit of a Delta log that tarn writes. Readers take the last file of the log for the
 * newest version, so without that file they would read older rows and see no error. */
struct published_delta {
    struct str file;   /* empty: the table has no such log */
    bool is_in_outbox; /* the file may not be written yet */
    bool is_shared;
    bool lacks_beginning; /* A copy's checkpoint or earlier commits are in the outbox too. */
};
status published_find_delta(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                            struct published_delta *out);
/* Blocks as published_await does. UNPROCESSABLE: the file was deleted, which also raises the
 * condition table-damaged. UNAVAILABLE: it has not come, or the store does not say. */
status published_check_delta(struct api *api, const struct catalog_warehouse *warehouse,
                             const struct catalog_ident *table,
                             const struct published_delta *newest, uint64_t since_ns,
                             struct arena *arena, struct diag *diag);
