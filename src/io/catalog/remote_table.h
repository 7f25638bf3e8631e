/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * remote_table.h - tables as a worker sees them: loaded from a catalog with the keys to their
 * files, and changed under the fence of a task.
 */
#include "io/catalog/catalog_client.h"
#include "io/object_store/object.h"
#include "table/iceberg/table.h"

/* All texts and values live in the arena that the table was loaded into. */
struct remote_table {
    struct str warehouse; /* empty: the server's default */
    struct name name;     /* the levels of its namespace, then the table's name */
    /* Either of these makes another snapshot than that of main the current one in `metadata`. */
    struct str branch;          /* empty: main. Commits go to this branch. */
    const int64_t *snapshot_id; /* NULL: none. Only for reading, with that snapshot's schema. */
    bool loads_all;             /* `metadata` gets all snapshots, and `answer` the Delta log. */
    bool is_preview;            /* The catalog counts the load as a preview of rows. */
    const struct json *answer;  /* the catalog's LoadTableResult */
    struct str metadata_location;
    const struct table *metadata; /* without snapshots that no ref needs */
    struct str location;
    struct str root;  /* the warehouse's folder */
    bool is_confined; /* access control holds: only files in the table's own folders are used */
    /* From the storage profile of the warehouse. The texts may be empty. */
    struct remote_endpoint {
        struct str url, region;
        bool path_style, requester_pays;
        /* The operator has agreed that the warehouse uses the platform's identity. */
        bool lends_identity;
        struct str role_arn, external_id; /* of such a warehouse */
        enum storage_sse sse;
        struct str kms_key_id;
    } endpoint;
    /* Reads and writes the table's files, whatever storage they lie on, and renews its keys before
     * they end; any thread. */
    struct object_store *store;
};

/* The table that a task's input names: {"warehouse", "namespace": [...], "table"}. INVALID. */
status remote_table_named(const struct json *input, struct diag *diag, struct remote_table *out);
/*
 * Loads the table that `warehouse` and `name` give, and opens its store with the keys that the
 * catalog gives for it, or else with those of the environment (AWS_ACCESS_KEY_ID, ...). Switches
 * `remote` to the table's warehouse. After remote_table_close the table may be loaded again.
 * NO_SUCH_TABLE, DENIED, UNAVAILABLE.
 */
status remote_table_load(struct remote *remote, struct arena *arena, struct diag *diag,
                         struct remote_table *table);
/* Sets only `root` and `is_confined`, and switches `remote` as remote_table_load does. */
status remote_table_find_root(struct remote *remote, struct arena *arena, struct diag *diag,
                              struct remote_table *table);
/* Opens only the store, for a table that cannot be loaded any more. The catalog has no keys for it,
 * so they are those of the environment. DENIED: these are for another `endpoint`, which may be
 * empty. */
status remote_table_of_dropped(struct remote *remote, struct str warehouse, struct str root,
                               struct str endpoint, struct arena *arena, struct diag *diag,
                               struct remote_table *table);
/* The keys or the identity of this process, for the warehouse at `root`. On S3 they get `endpoint`
 * unless the environment names one. They always get its encryption. */
status remote_keys_of_environment(struct str root, const struct remote_endpoint *endpoint,
                                  struct arena *arena, struct diag *diag,
                                  struct storage_profile *out);
/* Closes the store, which must not be used afterwards. May be called more than once. */
void remote_table_close(struct remote_table *table);
/* The store's path of a table's file, whatever alias of the location its writer used. Lives in the
 * arena. ILLEGAL_ARGUMENT: the file lies outside of the warehouse, or of the folders of a confined
 * table. */
status remote_table_file(const struct remote_table *table, struct arena *arena, struct str location,
                         struct diag *diag, struct str *out);
/* The management API's advice for a table that was loaded. */
status remote_table_advice(struct remote *remote, const struct remote_table *table,
                           struct arena *arena, struct diag *diag, struct remote_reply *out);
/* The table's metadata as it is now, with all of its snapshots. */
status remote_table_history(struct remote *remote, const struct remote_table *table,
                            struct arena *arena, struct diag *diag, const struct table **out);
/*
 * Whether the table's current snapshot is `ancestor` or was made on top of it, in however many
 * commits. False when the snapshots between them have expired. Snapshots whose sequence number is
 * `sequence_number` or lower are known to be no later than `ancestor`.
 */
status remote_table_comes_from(struct remote *remote, const struct remote_table *table,
                               int64_t ancestor, int64_t sequence_number, struct arena *arena,
                               struct diag *diag, bool *out);

/* What allows a change: the task, and the fence under which it was given to this worker. */
struct remote_fence {
    uint64_t task; /* 0: a command makes the change, without a fence */
    uint64_t fence;
    bool ends;         /* the change also ends the task, in one step */
    struct str result; /* ... with this result: JSON in ASCII */
};
/*
 * Makes one commit: `body` is {"requirements": [...], "updates": [...]}. It is carried out once,
 * even if its answer is lost. COMMIT_FAILED: another writer was first, load the table again.
 * FENCED: the task no longer belongs to this worker, and nothing was changed. COMMIT_UNKNOWN: no
 * answer came.
 */
status remote_table_commit(struct remote *remote, const struct remote_table *table, struct str body,
                           const struct remote_fence *fence, struct arena *arena, struct diag *diag,
                           struct remote_reply *out);
/* The same for any route of the Iceberg API that changes something, such as a transaction. */
status remote_fenced_post(struct remote *remote, struct str path, struct str body,
                          const struct remote_fence *fence, struct arena *arena, struct diag *diag,
                          struct remote_reply *out);
