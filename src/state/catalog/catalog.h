/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * catalog.h - the Iceberg catalog as pure functions: (view, request, now) -> (batch, response).
 *
 * No I/O, no clock, no threads: the caller passes a reader or a batch, a stamp, randomness and
 * memory. catalog_mutate runs on the core thread for every operation that changes something.
 * catalog_read runs on any thread over a snapshot. The metadata of a table is never built in memory
 * as a whole: the answer is a stream over its rows.
 *
 * Spec: Iceberg REST OpenAPI (test/openapi/rest-catalog-open-api.yaml) and the Iceberg table and
 * view specs.
 */
#include "base/hash.h"
#include "base/json.h"
#include "base/uuid.h"
#include "state/catalog/kind.h"
#include "state/catalog/quirks.h"
#include "state/kv/kv.h"

/* Every operation of the REST protocol that this catalog knows. */
enum catalog_op {
#define CATALOG_OP(name, mutates, verb, path) CATALOG_##name,
#include "state/catalog/operations.def"
#undef CATALOG_OP
    CATALOG_OP_COUNT
};

/* A namespace, or an object in one. Levels and name are decoded, exact, non-empty. */
struct catalog_ident {
    const struct str *levels;
    size_t level_count;
    struct str name; /* empty for a namespace */
};

enum { CATALOG_NAMESPACE_LEVELS_MAX = 64, CATALOG_FINGERPRINT_SIZE = 16 };
/* The most items of each list in a filter of the change feed: each event is compared with all of
 * them. */
enum { CATALOG_EVENTS_FILTER_MAX = 1000 };

/* Decides which namespaces, tables or views a list has. */
struct catalog_filter {
    status (*shows)(struct catalog_filter *self, uint64_t id, bool *out);
};

/* What the rules for locations need to know about the caller (locations_guard.c). */
struct catalog_guard {
    bool is_on;      /* access control was set up, and may be turned on */
    struct str user; /* empty: it is not enforced */
    bool may_locate; /* on the warehouse; only known if the request chooses a location */
    bool may_write;  /* the table that the request drops or stages */
};

struct catalog_delta; /* delta/delta.h */
struct catalog_hive;  /* hive/hive.h */
struct commit_check;  /* removal/commit_check.h */

struct catalog_request {
    enum catalog_op op;
    struct str warehouse; /* name from the path prefix; empty means the default warehouse */
    struct catalog_ident ident;
    const struct json *body; /* parsed with json_limits_request; NULL when there is none */
    /* Query parameters. */
    bool has_page_token;
    struct str page_token;
    bool has_page_size;
    uint64_t page_size;
    struct catalog_ident parent; /* listNamespaces; level_count 0 means the root */
    bool refs_only;              /* snapshots=refs */
    bool purge;                  /* purgeRequested=true */
    bool force;                  /* force=true: drops also a protected object */
    bool below_window;           /* below-window=true: the history window keeps nothing of it */
    bool with_hive;              /* x-hive=true: the caller knows Hive tables (hive/rest.c) */
    bool with_delta_log;         /* x-delta-log=true: see catalog_delta_describe */
    bool is_preview;             /* x-preview=true: the client shows rows to its user */
    bool with_facts;             /* x-facts=true: see snapshot_facts.h */
    struct str staged_location;  /* of a table that does not exist yet; the catalog ignores it */
    struct str if_none_match;    /* header value, empty when absent */
    struct str client;           /* the program, as it names itself; printable ASCII, or empty */
    struct client_quirks quirks; /* Decisions look at these, and never at the name. */
    /* referenced-by: the views through which an engine loads the object, the outermost first. */
    const struct catalog_ident *views;
    size_t view_count;
    /* registerTable, registerView: the metadata file named in the body, read by the caller. */
    struct str metadata_file;
    bool is_of_past;                  /* The view is that of an earlier moment. */
    bool is_last_try;                 /* an append that is refused now is not tried again */
    struct catalog_delta *delta;      /* NULL: the caller cannot write Delta commits */
    struct catalog_hive *hive;        /* NULL: it is one of Iceberg's own requests */
    struct commit_check *files_check; /* NULL: the caller cannot look at files */
    /* Idempotency-Key, with a hash of method, path and body that it is bound to. */
    bool has_idempotency_key;
    struct uuid idempotency_key;
    uint8_t fingerprint[CATALOG_FINGERPRINT_SIZE];
    /* Set by access control. */
    struct str user;   /* an idempotency record answers only the user that it was made for */
    bool hides_object; /* a recorded answer is repeated without the metadata of its object */
    struct catalog_filter *filter; /* NULL: a list has everything */
    struct catalog_guard guard;
};

struct catalog_options {
    struct str default_warehouse;
    uint64_t idempotency_lifetime_ms; /* sent to clients; records are kept a grace period longer */
    uint64_t page_size_max;           /* if a client asks for pages */
    uint64_t events_max;              /* requests in the change feed; 0: it is off */
    uint64_t events_age_ms;           /* how long they are kept; 0: no limit */
    uint64_t undrop_ms;               /* of a new warehouse whose creator names none */
};

/*
 * The arguments that all functions share. For a read, `batch` is NULL and `view` is the snapshot's
 * reader. For a change, the entry point sets `view` to the batch's reader, so that the functions
 * below it read their own writes.
 */
struct catalog_context {
    struct kv_batch *batch;
    struct kv_reader *view;
    struct arena *arena; /* the request's; everything in the response lives here */
    struct prng *prng;
    hlc_stamp stamp; /* of the entry being built; hlc_ms() never goes backwards */
    const struct catalog_options *options;
    struct diag *diag;
    /* When this call removes snapshots, their files are deleted after this time, as those of a
     * purged table. 0: the catalog does not delete them. */
    uint64_t keep_expired_ms;
    /* For tables that demand a lock (table_lock.c). */
    struct str lock;             /* the caller checks that the writer holds it; empty: none */
    bool shares_folder;          /* a registration may join other tables in their folder */
    bool is_maintenance;         /* a task of maintenance commits, which needs no lock */
    struct catalog_guard guard;  /* of the request */
    uint64_t compared_fields;    /* by all its updates (table__will_compare) */
    struct catalog_delta *delta; /* of the request, like the next */
    struct catalog_hive *hive;
    struct commit_check *files_check;
    /* The task of the leader that makes this change, for the cause of a deletion; 0: none. */
    uint64_t task;
    struct str task_owner;
    struct str client; /* of the request */
    struct client_quirks quirks;
    /* The fence is that of a repair, which drops lost deletes on purpose, or of a pipeline. */
    bool task_owns_deletes;
    struct str caller;     /* the user of a command that is no request; empty: none */
    uint64_t namespace_id; /* of a dropped namespace that a restore creates again; 0: a new one */
    /* An added schema gets a new id even if the table has an equal one. A restore needs that,
     * because DuckDB takes the id after the current one for its next schema. */
    bool renews_schemas;
    /* An owner has confirmed that the history window keeps nothing of what this change removes. */
    bool is_below_window;
    /* An erasure makes the change. It may build on a snapshot that has erased rows, and a copy
     * stays a copy. */
    bool is_erasing;
    bool is_below_points; /* It may remove snapshots that points or Delta's retention keep. */
    bool is_for_standby;  /* The change is a standby's own, so a read-only warehouse takes it. */
};

/* The table property with the name of the lock that its writers must hold. */
#define CATALOG_LOCK_PROPERTY "commit.fence.lock"
enum { CATALOG_LOCK_NAME_MAX = 256 };

static inline int64_t catalog_now_ms(const struct catalog_context *context)
{
    return (int64_t)hlc_ms(context->stamp);
}

enum catalog_body {
    CATALOG_BODY_NONE,
    CATALOG_BODY_JSON,  /* `json` */
    CATALOG_BODY_TABLE, /* {"metadata-location","metadata"[,"config"]}, streamed from a snapshot */
    CATALOG_BODY_VIEW   /* the same for a view */
};

/* One version of a table or view. Each version has its own metadata.json. */
struct catalog_version {
    uint32_t warehouse;
    uint64_t object_id;
    uint64_t version;
    enum catalog_object kind;
};

/* A table that a commit has changed. Its names are in the arena, or belong to the request. */
struct catalog_commit {
    struct str warehouse;
    struct catalog_ident ident;
    uint64_t object_id;
    bool needs_checkpoint; /* of its Delta log */
    bool replaces_log;     /* It is a copy whose Delta log is deleted and written anew. */
};

struct catalog_response {
    int http; /* status code of success; a failure is a `status` with diag */
    enum catalog_body body;
    struct str json;
    uint32_t warehouse;
    uint64_t object_id;
    bool refs_only;
    bool hides_snapshots; /* the body lists no snapshot, whatever the refs name */
    bool with_delta_log;  /* as in the request */
    bool with_facts;      /* likewise */
    bool with_config;     /* LoadTableResult carries "config", a commit answer does not */
    struct str etag;      /* empty: none */
    /* Of a TABLE or VIEW body: the location of its metadata.json. Idempotency records keep it. */
    struct str metadata_location;
    /* Of a created or staged table: a folder that must exist before the answer is sent, since some
     * engines write into it without creating it. Empty: none. */
    struct str metadata_folder;
    uint64_t snapshot_count;   /* of the table in the body */
    struct str object_uuid;    /* of a TABLE body */
    bool has_no_news;          /* EVENTS: no event after the token yet, so a reader may wait */
    struct str table_location; /* of a TABLE body, TABLE_CREDENTIALS and TABLE_SIGN */
    bool is_sorted;            /* with table_location: the table has a sort order */
    /*
     * Members of a LoadTableResult that replace its empty "config", as
     * `"config":{..},"storage-credentials":[..]`. The caller sets them before it opens the stream.
     * Empty: none.
     */
    struct str access;
    /* In a warehouse with publish=sync: the versions that this operation has made. Their
     * metadata.json must be durable before the answer is sent. */
    const struct catalog_version *await;
    size_t await_count;
    /* The tables that TABLE_COMMIT or TRANSACTION_COMMIT has changed, each once. */
    const struct catalog_commit *commits;
    size_t commit_count;
    bool needs_checkpoint; /* of one table, for its catalog_commit */
    bool replayed;         /* answered from an idempotency record */
    bool had_happened;     /* a commit whose snapshots the tables have already (table_replay.c) */
    /*
     * The first member that a failure sets (COMMIT_FAILED). Not 0: the commit is an append that can
     * be put after the commit that was first (append_race.h). All such commits to a table have the
     * same number. Such a failure is not recorded.
     */
    uint64_t follows;
    /* Likewise. Not 0: the append could follow if this table allowed it. */
    uint64_t lost_table;
    uint32_t lost_warehouse;
};

/*
 * Evaluates an operation that changes something. The batch gets every row that the operation
 * writes, with the outbox rows and the idempotency record. After a failure nothing may be proposed,
 * with one exception: if a request with an Idempotency-Key has a deterministic failure, the batch
 * has the record of this failure, and only that (kv_batch_is_empty is false then).
 */
status catalog_mutate(struct catalog_context *context, const struct catalog_request *request,
                      struct catalog_response *out);
/* Evaluates an operation that only reads. If the client already has the table, out->http is 304. */
status catalog_read(struct catalog_context *context, const struct catalog_request *request,
                    struct catalog_response *out);
/* Whether an If-None-Match header names the tag. */
bool catalog_etag_matches(struct str if_none_match, struct str etag);
bool catalog_op_mutates(enum catalog_op op);
/* The name as text, as "TABLE_COMMIT", for labels. */
const char *catalog_op_name(enum catalog_op op);
/* The spec's "VERB path" of an operation, as in the list `endpoints`. */
const char *catalog_op_verb(enum catalog_op op);
const char *catalog_op_path(enum catalog_op op);

/*
 * A body of CATALOG_BODY_TABLE or _VIEW, or a metadata.json, produced piece by piece. The reader (a
 * snapshot) and the arena must outlive the stream; memory used is bounded by the largest row.
 */
struct catalog_stream;
status catalog_stream_open(struct kv_reader *reader, struct arena *arena,
                           const struct catalog_response *response, struct diag *diag,
                           struct catalog_stream **out);
/* Writes up to `capacity` bytes, and at least 1 except at the end. */
status catalog_stream_fill(struct catalog_stream *stream, char *out, size_t capacity,
                           struct diag *diag, size_t *out_size, bool *out_end);
void catalog_stream_close(struct catalog_stream *stream);
/*
 * Runs. A run is a group of old rows that do not change any more. Every later document of the table
 * has the same run under the same name. So the reader of a stream may keep the bytes of a run and
 * use them again. catalog_stream_run tells whether the stream is now before a run. After its first
 * call catalog_stream_fill stops before each run. If the reader does not take the run from
 * elsewhere, catalog_stream_fill goes on with its rows.
 */
status catalog_stream_run(struct catalog_stream *stream, struct diag *diag,
                          struct hash128 *out_name, bool *out_found);
/* Only before a run. Appends the text of the run and moves the stream behind it. After a failure
 * the stream is still before the run. */
status catalog_stream_read_run(struct catalog_stream *stream, struct buf *out, struct diag *diag);
/* Only before a run. Moves the stream behind it. */
void catalog_stream_skip_run(struct catalog_stream *stream);

/* --- warehouses --- */

enum catalog_publish { PUBLISH_SYNC, PUBLISH_ASYNC };
/* Whether the view's current version has a default catalog, or may name a catalog in its SQL. */
status catalog_view_names_catalog(struct catalog_context *context, uint32_t warehouse, uint64_t id,
                                  bool *out);

/* The location of a table or view whose creator gives none: <namespace>/<name>-<uuid>, or the same
 * without the uuid if no other object has this location. */
enum catalog_layout { LAYOUT_UNIQUE, LAYOUT_PLAIN };
/* Who may change a warehouse (standby/standby_objects.h). The numbers are on disk. */
enum catalog_role {
    ROLE_WRITABLE,
    ROLE_STANDBY, /* only its replica */
    ROLE_LOADING, /* the same, and it cannot be read, because it equals no moment of its source */
    ROLE_FENCED   /* nobody, since a standby takes its place */
};
/* The table from which another one has come by moves, and when that first table was created. The
 * time is 0 if the history does not reach so far back. */
struct catalog_origin {
    uint32_t warehouse;
    uint64_t id, created_ms;
};

struct catalog_warehouse {
    uint32_t id;
    struct str name;
    struct str location; /* canonical, without a trailing slash: file:///data/lake */
    enum catalog_publish publish;
    uint64_t storage_version;   /* counts changes of location, storage and secret */
    const struct json *storage; /* public part of its storage profile; NULL: none was given */
    struct str secret;          /* its secret part, sealed; empty: none */
    uint64_t undrop_ms;         /* how long a dropped table can be restored; 0: not at all */
    /* Nobody has chosen the undrop time. It ends early for a dropped table that is in the way. */
    bool undrop_gives_way;
    bool is_protected;
    bool plans_scans;    /* clients are told to plan scans on the server */
    bool gzips_metadata; /* for tables whose properties name no codec */
    bool has_delta_logs; /* for new tables whose properties do not say it */
    enum catalog_layout layout;
    bool shares_locations; /* locations may overlap; then no client gets keys for a single table */
    struct str hive_includes;  /* further warehouses of its Metastore, with commas between them */
    bool has_location_owners;  /* the owners of its locations are recorded (locations.h) */
    uint64_t history_ms;       /* how far back it can be read (history/history.h); 0: not at all */
    bool is_history_chosen;    /* else `history_ms` is the default */
    uint64_t history_since_ms; /* the history rows are complete from then on; 0: there are none */
    uint32_t role;             /* enum catalog_role */
    bool engines_delete;       /* the credentials and signatures of writers allow deleting */
    bool is_held;              /* The state may be outdated, and waits for a take-over (owner.h). */
};
/* The history window that holds now; 0: the warehouse keeps no history. */
static inline uint64_t catalog_window_ms(const struct catalog_warehouse *warehouse)
{
    return warehouse->history_since_ms != 0 ? warehouse->history_ms : 0;
}
/* How long something that is dropped now can be brought back. */
static inline uint64_t catalog_undrop_ms(const struct catalog_warehouse *warehouse)
{
    return u64_max(warehouse->undrop_ms, catalog_window_ms(warehouse));
}
/* NO_SUCH_WAREHOUSE. An empty name means the default of `options`. */
status catalog_warehouse_get(struct kv_reader *view, struct arena *arena, struct str name,
                             const struct catalog_options *options, struct diag *diag,
                             struct catalog_warehouse *out);
/*
 * Creates a warehouse, or changes location and publish of an existing one. ILLEGAL_ARGUMENT: the
 * name cannot be used in a URL, the location is not canonical or overlaps that of another
 * warehouse, or the location would change while the warehouse has namespaces.
 */
status catalog_warehouse_put(struct catalog_context *context, struct str name, struct str location,
                             enum catalog_publish publish);
/* All warehouses, ordered by name, in the arena. */
status catalog_warehouse_list(struct kv_reader *view, struct arena *arena, struct diag *diag,
                              struct catalog_warehouse **out, size_t *out_count);
/* Whether a table of any format has a name in the warehouse. */
status catalog_warehouse_has_tables(struct kv_reader *view, struct arena *arena, uint32_t id,
                                    struct diag *diag, bool *out);

/* NO_SUCH_WAREHOUSE. It reads the rows of all warehouses. */
status catalog_warehouse_by_id(struct catalog_context *context, uint32_t id,
                               struct catalog_warehouse *out);

/*
 * The canonical form of a location. ILLEGAL_ARGUMENT: it is not inside the warehouse; `what` begins
 * the message. Call this before reading a file that a client has named.
 */
status catalog_location_check(struct arena *arena, const struct catalog_warehouse *warehouse,
                              struct str location, const char *what, struct diag *diag,
                              struct str *out);

/* The same for a file that a table's metadata names. Its name may have percent-encoded partition
 * values, which a location must not have. */
status catalog_file_check(struct arena *arena, const struct catalog_warehouse *warehouse,
                          struct str location, const char *what, struct diag *diag,
                          struct str *out);
/* The canonical form of a file or folder in any place. False: it has none, or memory is lacking. */
bool catalog_file_canonical(struct arena *arena, struct str location, struct str *out);
/* Whether a canonical location is `root` or lies below it. */
bool catalog_location_within(struct str location, struct str root);
/* Whether a file that catalog_file_check has refused is certainly outside of the warehouse. False:
 * it may be inside, in a spelling that is not understood. */
bool catalog_file_is_elsewhere(struct arena *arena, const struct catalog_warehouse *warehouse,
                               struct str location);

/* --- outbox: metadata.json files still to be made durable (see outbox.c) --- */

/* A Delta commit that is ratified, and is published with a version. */
struct catalog_delta_commit {
    struct str table; /* its location */
    struct str file;  /* the name of the staged file; empty: there is no commit */
    int64_t version, timestamp_ms;
    uint64_t size_bytes; /* 0: unknown */
    /* A copy of a table publishes more staged files before this one (table/delta/copying.h). */
    uint32_t earlier;                          /* the number of versions just before this one */
    int64_t first_checkpoint, last_checkpoint; /* their versions; 0: none */
    bool replaces;                             /* The log that the folder has is deleted first. */
};

struct catalog_publish_job {
    struct catalog_version version;
    struct str metadata_location; /* where the file is written, canonical */
    bool gzip;
    const struct str *delete_after; /* metadata files to delete once this one is durable */
    size_t delete_count;
    struct catalog_delta_commit delta;
    struct str signpost; /* a file that gets `metadata_location` as its text; empty: none */
};
/*
 * The folder with the signposts of the table with this uuid. A version whose file lies in another
 * folder than the one before leaves one, named by its number. A catalog that comes back from a
 * backup knows only the old folder, whose files may all be gone by then.
 */
status catalog_signposts(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                         struct str uuid, struct str *out);
/* The number of jobs of each warehouse, counted up to `max`; in the arena. */
struct catalog_outbox_size {
    struct str warehouse;
    uint32_t id;
    size_t count;
};
status catalog_outbox_sizes(struct kv_reader *view, struct arena *arena, size_t max,
                            struct diag *diag, struct catalog_outbox_size **out, size_t *out_count);
/* Up to `max` jobs of all warehouses, in the arena. Each warehouse gets its part. The oldest
 * version of an object comes first. */
status catalog_outbox_list(struct kv_reader *view, struct arena *arena, size_t max,
                           struct diag *diag, struct catalog_publish_job **out, size_t *out_count);
status catalog_outbox_get(struct kv_reader *view, struct arena *arena,
                          const struct catalog_version *version, struct diag *diag,
                          struct catalog_publish_job *out, bool *out_found);
/* Whether a version of the object is still in the outbox, so that its file may be missing. */
status catalog_outbox_pending(struct kv_reader *view, struct arena *arena, uint32_t warehouse,
                              uint64_t object_id, struct diag *diag, bool *out_pending);
/* The exact metadata.json of that version, even if newer versions exist. */
status catalog_publish_open(struct kv_reader *reader, struct arena *arena,
                            const struct catalog_version *version, struct diag *diag,
                            struct catalog_stream **out);
/* Call it when the file is durable. Removes the outbox row, and undo rows that are not needed any
 * more. */
status catalog_publish_done(struct catalog_context *context, const struct catalog_version *version);

/* --- dropped objects: rows (and, with purge, files) to be removed in the background --- */

/* How far the files of a dropped table have been deleted. The numbers of the steps are on disk. */
enum catalog_purge_step {
    CATALOG_PURGE_DATA,
    CATALOG_PURGE_MANIFESTS,
    CATALOG_PURGE_LISTS,
    CATALOG_PURGE_OTHER,
    CATALOG_PURGE_ROWS /* no files are left to delete */
};
struct catalog_purge_progress {
    enum catalog_purge_step step;
    uint64_t position; /* files of this step that are done */
    uint64_t removed;  /* files deleted so far; some may have been counted twice after a crash */
    bool kept;         /* something could not be read, so files were left */
};
/* "data", "manifests", "manifest-lists", "metadata", "rows". */
const char *catalog_purge_step_name(enum catalog_purge_step step);

struct catalog_drop_job {
    uint32_t warehouse;
    uint64_t object_id;
    enum catalog_object kind;
    bool purge;
    struct catalog_purge_progress progress;
    uint64_t orphan_search; /* not 0: the table lives, and this search deletes its orphans */
};
status catalog_drop_list(struct kv_reader *view, struct arena *arena, size_t max, struct diag *diag,
                         struct catalog_drop_job **out, size_t *out_count);
/* The same for one warehouse, with the objects that still have versions to publish. */
status catalog_drop_progress(struct kv_reader *view, struct arena *arena, uint32_t warehouse,
                             size_t max, struct diag *diag, struct catalog_drop_job **out,
                             size_t *out_count);
/* Stores job->progress in the job's row. NOT_FOUND: there is no such row. */
status catalog_drop_advance(struct catalog_context *context, const struct catalog_drop_job *job);
/* Deletes up to `max_rows` rows of a dropped object; the job's own row goes last. The object must
 * have no outbox rows left. */
status catalog_drop_step(struct catalog_context *context, const struct catalog_drop_job *job,
                         size_t max_rows, bool *out_done);

/* The files that the rows of a dropped object name. */
enum catalog_files_which {
    CATALOG_FILES_CONTENT, /* manifest lists, or the manifests of a v1 snapshot without a list */
    CATALOG_FILES_OTHER    /* statistics, then metadata files, the newest last */
};
enum catalog_file_kind {
    CATALOG_FILE_MANIFEST_LIST,
    CATALOG_FILE_MANIFEST,
    CATALOG_FILE_STATISTICS,
    CATALOG_FILE_METADATA
};
struct catalog_file {
    enum catalog_file_kind kind;
    struct str location; /* as the client wrote it */
    /* Of a manifest list: the files that its snapshot's summary counts. 0 where that is not
     * checked: see table_files.c. */
    uint64_t total_data_files, total_delete_files;
    uint64_t list_bytes, manifests; /* from its snapshot's facts; 0: it has none */
    bool is_expired; /* Only expired snapshots need it. catalog_files_next does not set this. */
};
struct catalog_files;
/* Reader, arena and job must outlive *out. It needs the memory of the largest row. A file may be
 * returned twice. */
status catalog_files_open(struct kv_reader *view, struct arena *arena,
                          const struct catalog_drop_job *job, enum catalog_files_which which,
                          struct diag *diag, struct catalog_files **out);
/* The location is borrowed until the next call. */
status catalog_files_next(struct catalog_files *files, struct diag *diag, struct catalog_file *out,
                          bool *out_found);
/* NULL is fine. */
void catalog_files_close(struct catalog_files *files);
/*
 * Other tables that may share files with the dropped table: tables of the same warehouse whose
 * location is the same, or lies above or below, and those that borrow its files. They include
 * dropped tables that can be restored. The result has the form of jobs, in the arena.
 */
status catalog_overlapping_tables(struct kv_reader *view, struct arena *arena,
                                  const struct catalog_drop_job *job, struct diag *diag,
                                  struct catalog_drop_job **out, size_t *out_count);
/* Whether one of these tables, or expired snapshots of one, lies at, in or around its location.
 * The dropped table's own expired snapshots do not count. */
status catalog_place_is_shared(struct catalog_context *context, const struct catalog_drop_job *job,
                               bool *out);
/*
 * Keeps the object, and the tables that may share files with it, from committing new files. This
 * ends with catalog_release_hold, or after some minutes (hold.c). HELD: files of another table are
 * being deleted.
 */
status catalog_hold(struct catalog_context *context, const struct catalog_drop_job *by);
status catalog_release_hold(struct catalog_context *context, const struct catalog_drop_job *by);
/* The version changes whenever something changes to which the table leads. The uuid is in the
 * arena. */
status catalog_files_version(struct kv_reader *view, struct arena *arena,
                             const struct catalog_drop_job *job, struct diag *diag,
                             uint64_t *out_version, struct str *out_uuid);
/* False: the object has the property gc.enabled=false, so its files may belong to other tables,
 * too. */
status catalog_files_may_delete(struct kv_reader *view, struct arena *arena,
                                const struct catalog_drop_job *job, struct diag *diag, bool *out);
