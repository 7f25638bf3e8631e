/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * link.h - a worker's connection to the leader that waits for its task (io/offload/message.h).
 */
#include "io/offload/message.h"
#include "worker/task.h"

struct leader_link {
    struct worker_task *task;
    struct offload_brief brief;
    pthread_mutex_t lock; /* of the task's connection */
};

/* COMMIT_FAILED: the leader no longer waits. Any thread. `out` is in the arena. */
status leader_link_send(struct leader_link *link, struct offload_message message,
                        struct arena *arena, struct diag *diag, struct str *out);
/* The same for a message without an answer. */
status leader_link_tell(struct leader_link *link, struct offload_message message,
                        struct diag *diag);
/* Fetches the brief, and opens a store that renews its keys through the link. */
status leader_link_open(struct leader_link *link, struct diag *diag, struct object_store **out);
/* Makes sure that the store is the leader's, and fetches the plan into the task's arena. */
status leader_link_fetch_plan(struct leader_link *link, struct object_store *store,
                              struct diag *diag, struct buf *out);
/* Reads a struct offload_keys for the warehouse at `root`. If it has no credentials, *out gets
 * those of this process. */
status leader_link_read_keys(struct str bytes, struct str root, struct arena *arena,
                             struct diag *diag, struct storage_profile *out,
                             uint64_t *out_until_ms);
