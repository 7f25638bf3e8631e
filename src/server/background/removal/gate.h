/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * gate.h - the only way in which a node deletes a file of a warehouse (docs/deletion.md).
 *
 * A deleter names files. The gate deletes one only if this cluster owns the warehouse, if the file
 * lies in the table's own folders, and if no other table or partition needs it.
 *
 * Any thread may call these functions. They block, so no snapshot of the state should be open.
 */
#include "replica/node/node.h"
#include "server/background/stores.h"

enum gate_reason {
    GATE_PURGE,
    GATE_EXPIRY,
    GATE_ORPHANS,
    GATE_OLD_METADATA,
    GATE_DELTA_LOG,
    GATE_UNUSED_LIST,
    GATE_HIVE_DROP, /* of a table or a partition */
    GATE_HIVE_MOVE  /* the old files after a rename, or the copies of a rename that has failed */
};

struct gate_order {
    uint32_t warehouse;
    uint64_t table; /* whose files these are */
    enum gate_reason reason;
    /* For Hive's reasons: the canonical folder that is emptied. The table's rows may be gone. What
     * the table itself still needs in this folder is the caller's concern. */
    struct str folder;
};

struct gate_outcome {
    uint64_t removed;
    uint64_t kept; /* another table needs them, or they are not the table's own */
};

struct gate;
/* The arguments must stay valid until gate_close. */
status gate_open(struct env *env, struct node *node, struct stores *stores,
                 const struct catalog_options *options, struct log *log, struct diag *diag,
                 struct gate **out);
void gate_close(struct gate *gate); /* may be NULL */

/* Fails, and says what to do, if no file of this table may be deleted now. Call it before a change
 * that makes sense only if files can be deleted afterwards. */
status gate_check(struct gate *gate, const struct gate_order *order, struct diag *diag);
/* Whether another table or partition needs one of these canonical files. *out_holder is its name
 * for a message, in the arena; empty: nobody needs any. */
status gate_find_holder(struct gate *gate, const struct gate_order *order, const struct str *files,
                        size_t count, struct arena *arena, struct diag *diag,
                        struct str *out_holder);
/* Deletes those of the canonical files that may go, and adds the numbers to *ret_outcome. After a
 * failure some may be deleted, and the call can be repeated. */
status gate_delete(struct gate *gate, const struct gate_order *order, const struct str *files,
                   size_t count, struct diag *diag, struct gate_outcome *ret_outcome);
