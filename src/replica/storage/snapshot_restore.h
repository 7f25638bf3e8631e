/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * snapshot_restore.h - makes the data folder of a new cluster of one node from a snapshot.
 *
 * The new cluster must not be mistaken for the old one, which may still run, or may have continued
 * after the snapshot. So it has another cluster id and node id. The old one's members are removed,
 * and so are short-lived promises to clients (idempotency records). The fact "epoch"
 * (key_cluster("epoch"), a decimal number, absent: 0) is one higher, for everything that must not
 * survive a restore.
 */
#include "replica/storage/snapshot.h"

struct snapshot_restored {
    uint64_t index; /* of the new cluster's first state */
    uint64_t term;
    uint64_t rows;
    uint64_t epoch;
    uint32_t version;   /* as in kv_meta */
    uint64_t forgotten; /* rows that were dropped */
};

/*
 * Verifies DIR/NAME and makes DATA/state, DATA/snapshots and DATA/wal from it, durably. The folder
 * `data` must exist; after a failure its contents are useless. CORRUPT, ALREADY_EXISTS (there is a
 * state or a log), INVALID (a snapshot that this version cannot restore), NOSPACE, NOMEM, IO.
 */
status snapshot_restore(struct env *env, const char *dir, const char *name, const char *data,
                        const uint8_t cluster_id[SNAPSHOT_CLUSTER_ID_SIZE], uint64_t node_id,
                        struct diag *diag, struct snapshot_restored *out);
