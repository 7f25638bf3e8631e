/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * table.h - the table engine: the header row, the edit that a commit makes, and the parts of an
 * edit.
 *
 * An edit is everything that one log entry does to one table. It reads through the context's view
 * (which shows the batch's own writes). It writes most rows into the batch at once. Only the
 * header, the properties, the snapshot log and the metadata log are written at the end by
 * table_build.c, which makes ONE new version of the edit.
 *
 * T1  A row is read only when an update or requirement asks for it. An append reads the header, the
 *     snapshot's index row and one ref, whatever the history.
 * T2  Ordinals of snapshots, snapshot-log entries and metadata-log entries are never used twice. So
 *     the document of an older version is bounded by the ordinals in that version's header, and
 *     these rows need no undo rows.
 * T3  A snapshot was added by this edit exactly when its ordinal is not below base.next_snapshot.
 * T4  An index row exists exactly while its snapshot row exists. Within an edit the index row goes
 *     first. Old snapshot rows and log entries are in packs, so they are read through packs.h.
 *
 * Spec: https://iceberg.apache.org/spec/ "Table Metadata".
 */
#include "state/catalog/catalog_internal.h"
#include "state/catalog/table/packs.h"
#include "table/schema/partition.h"

enum {
    TABLE_FORMAT_DEFAULT = 2,
    TABLE_FORMAT_CREATE_MAX = 3, /* v4 is not adopted yet: it is read and served, not created */
    TABLE_FORMAT_READ_MAX = 4,
    TABLE_VERSIONS_MAX_DEFAULT = 100,
    TABLE_CLOCK_SKEW_MS = 60000,
    TABLE_NO_SNAPSHOT = -1,
    TABLE_VALUE_MAX = 64 << 20, /* bytes of one row */
    TABLE_ID_MAX = 2147000000   /* of a schema, spec or order; the next id never overflows */
};

/* Everything the header row holds. Strings are borrowed from the arena. */
struct table_header {
    int32_t format_version;
    struct str uuid;
    struct str location;
    int64_t last_sequence_number;
    int64_t last_updated_ms;
    int32_t last_column_id;
    int32_t current_schema_id;
    int32_t default_spec_id;
    int32_t last_partition_id;
    int32_t default_order_id;
    int64_t current_snapshot_id; /* TABLE_NO_SNAPSHOT */
    int64_t next_row_id;
    uint64_t version;
    struct str metadata_location; /* empty while a create is only staged */
    uint64_t next_snapshot;       /* ordinals: the first unused one */
    uint64_t snapshot_count;
    uint64_t first_log;
    uint64_t next_log;
    uint64_t dangling_log; /* newest registered log entry without its snapshot, + 1; 0: none */
    int64_t last_log_ms;
    uint64_t first_metadata_log;
    uint64_t next_metadata_log;
    /* The properties that every commit needs. */
    int32_t versions_max;     /* write.metadata.previous-versions-max */
    bool delete_after_commit; /* write.metadata.delete-after-commit.enabled */
    bool gzip;                /* write.metadata.compression-codec */
    struct str metadata_path; /* write.metadata.path; empty: <location>/metadata */
    struct str lock;          /* commit.fence.lock; empty: none */
    /* Of its Delta log (delta/delta_rows.c). */
    uint32_t delta_mode;    /* enum delta_mode */
    int64_t delta_versions; /* the newest version + 1; 0: tarn writes no log */
    int64_t delta_ms, delta_row_id;
    int64_t delta_tidied; /* the version after which the last checkpoint was asked for */

    bool follows_hudi;
    /* Of copies and moves (copy/copy.h). */
    bool is_copy;
    int64_t held_until_ms; /* a move is about to switch, so commits wait */
    struct str moved_from; /* the folder into which a writer of the source would still write */
    int64_t moved_ms;      /* of its first own commit since then; 0: there was none */
    struct catalog_origin origin; /* zeros: it has never moved */
    /* When it was registered, and with how many snapshots; 0: it has no history from elsewhere. */
    int64_t arrived_ms;
    uint64_t arrived_count;
    /* Only in a header of the past: the snapshots that the table has removed since. */
    uint64_t removed_later;

    struct str extra; /* unknown top-level members: a JSON object, or empty */
};

/* Whether the files belong to the writers of another format. */
bool table__is_followed(const struct table_header *header);
/* An empty table before its first update. */
struct table_header table__header_initial(void);
status table__header_parse(struct arena *arena, struct str row, struct diag *diag,
                           struct table_header *out);
status table__header_write(const struct table_header *header, struct arena *arena,
                           struct diag *diag, struct str *out);
/* NO_SUCH_TABLE when there is no header row. */
status table__header_get(struct kv_reader *reader, struct arena *arena, uint32_t warehouse,
                         uint64_t id, struct diag *diag, struct table_header *out);

/* --- table_rows.c --- */

/* Rows of one kind in memory: schemas, specs or orders, ordered by id if the rows are. */
struct table_item {
    int32_t id;
    const void *value; /* const struct schema *, const struct spec *, const struct sort_order * */
};
struct table_items {
    bool loaded;
    size_t count;
    size_t capacity;
    struct table_item *items;
};

struct table_log_entry {
    int64_t timestamp_ms;
    int64_t snapshot_id;
    bool added; /* this edit has added the snapshot */
};

/* The index row of a snapshot. The texts are left out if all are empty. */
struct table_snapshot_index {
    uint64_t ordinal;
    uint64_t log_end; /* ordinal of its newest snapshot-log entry + 1; 0: none */
    struct str user, restored_by, client; /* as in struct catalog_committers */
    struct str facts;  /* as snapshot_facts_write gives them; empty: its files were not read yet */
    uint64_t name_row; /* the newest row of added_names.h that counts for it; 0: none */
};

/* Of table_removal.c. */
struct table_removal {
    struct buf asked;       /* of int64_t, sorted: the snapshots that the request wants to remove */
    bool spares;            /* Some of them stay for the history window. */
    uint64_t spared_from;   /* the ordinal of the first of these */
    uint64_t keep_files_ms; /* until the catalog deletes the files of the others; 0: it does not */
};

struct table_properties;
struct table_delta;

struct table_edit {
    struct catalog_context *context;
    const struct catalog__place *place;
    uint64_t id;
    bool creating;
    bool is_registered; /* it is created from a metadata file */
    bool sets_erasures; /* Otherwise a change of ERASED_PROPERTY is left out. */
    bool changed;
    uint64_t undo_version; /* not 0: older versions are unpublished, so undo rows are written */
    struct table_header base;
    struct table_header now;

    struct table_items schemas; /* only those that it has added; all are never loaded */
    struct table_items specs;
    struct table_items orders;
    bool has_last_schema, has_last_spec, has_last_order; /* the ids that -1 stands for */
    int32_t last_schema_id, last_spec_id, last_order_id;
    /* What the writer calls a definition that has got another id here. */
    struct table_renumbered {
        const char *what; /* NULL: there is none */
        int32_t id;
    } other_schema, other_spec, other_order;
    bool bindings_changed; /* the current schema, default spec or default order */
    size_t definition_updates;
    size_t ref_updates;
    uint64_t compared_bytes; /* of stored schemas that were compared with new ones */

    struct table_properties *properties; /* NULL until an update needs them */

    struct table_log_entry *log; /* entries that this edit appends */
    size_t log_count, log_capacity;
    bool has_added; /* the newest added snapshot, so that its ref needs no read */
    int64_t added_id;
    int64_t added_ms;
    struct table_snapshot_index added_index;
    uint64_t ancestors; /* snapshots that were read for the positions of streams */
    uint64_t ancestor_bytes;
    struct pack_cache last_pack;
    uint64_t *removed; /* the ordinals of the snapshots that it has removed */
    size_t removed_count, removed_capacity;
    struct table_removal removal;
    uint64_t log_cut;          /* log entries below this ordinal go */
    uint64_t expired_id;       /* the object that gets the rows of removed snapshots; 0: none */
    struct table_delta *delta; /* NULL: the table has no Delta log */
    struct str client_file;    /* the metadata file that has this edit; empty: tarn writes it */
    struct buf kept_by_points; /* of struct point_snapshot; zeros until a snapshot is removed */
};

/* Opens an edit of an existing table. NO_SUCH_TABLE. */
status table__edit_open(struct table_edit *edit, struct catalog_context *context,
                        const struct catalog__place *place, uint64_t id);
/* Begins the edit that creates a table, with the format version it starts from. */
void table__edit_create(struct table_edit *edit, struct catalog_context *context,
                        const struct catalog__place *place, uint64_t id, int32_t format_version);

struct key table__key(const struct table_edit *edit, enum key_part part);
struct key table__key_i32(const struct table_edit *edit, enum key_part part, int32_t id);
struct key table__key_i64(const struct table_edit *edit, enum key_part part, int64_t id);
struct key table__key_u64(const struct table_edit *edit, enum key_part part, uint64_t ordinal);
struct key table__key_name(const struct table_edit *edit, enum key_part part, struct str name);

status table__get(struct table_edit *edit, const struct key *key, struct str *out, bool *out_found);
/* Write and delete rows. If older versions are unpublished, an undo row keeps the present value.
 * A row that a reader of the past needs gets a history row. */
status table__put(struct table_edit *edit, const struct key *key, struct str value);
status table__delete(struct table_edit *edit, const struct key *key);
/* Writes a row with an ordinal, or one that no document shows. Such rows need no undo row (T2). */
status table__append(struct table_edit *edit, const struct key *key, struct str value);
/* Parses a fragment from a row. CORRUPT: it is not JSON. */
status table__fragment(struct catalog_context *context, struct str row, const struct json **out);
/* Writes a finished buffer as a row. NOMEM, TOO_LARGE. */
status table__put_buf(struct table_edit *edit, const struct key *key, const struct buf *value);
void table__buf(struct table_edit *edit, struct buf *buf);
/* Makes room for one more element of `size` bytes. NULL: out of memory. */
void *table__grow(struct arena *arena, void *items, size_t count, size_t *capacity, size_t size);

status table__index_get(struct table_edit *edit, int64_t snapshot_id,
                        struct table_snapshot_index *out, bool *out_found);
/* *out is NULL if the table has no such snapshot. */
status table__snapshot_get(struct table_edit *edit, int64_t id, const struct json **out,
                           uint64_t *out_ordinal);
status table__index_put(struct table_edit *edit, int64_t snapshot_id,
                        struct table_snapshot_index index);
struct table_snapshot_index table__index_decode(struct str row); /* borrows the row */
void table__index_encode(const struct table_snapshot_index *index, struct buf *out);
/* The user of this edit, for an index row; it may be empty. */
struct str table__committer(const struct table_edit *edit);

/* All rows of one kind, which are read at first use, and one item of a kind. The latter reads one
 * row if the list is not loaded. *out stays as it is when there is no such item. */
status table__specs(struct table_edit *edit, struct table_items **out);
status table__orders(struct table_edit *edit, struct table_items **out);
status table__schema_find(struct table_edit *edit, int32_t id, const struct schema **out);
/*
 * The schema to which a new spec or order refers. It is the current one. If there is none yet, it
 * is the one that this request has added, since DuckDB creates tables with set-current-schema last.
 * ILLEGAL_ARGUMENT "Cannot <what> before ...".
 */
status table__schema_to_bind(struct table_edit *edit, const char *what, const struct schema **out);
/* table_meaning.c: call it after a definition was added. `sent` has its id in the member `key`. */
void table__note_id(const struct table_edit *edit, const struct json *sent, const char *key,
                    int32_t given, const char *what, struct table_renumbered *out);
/* COMMIT_FAILED: the writer means its own definition by `id`, and the table has another one. */
status table__check_id(const struct table_edit *edit, const struct table_renumbered *other,
                       int32_t id);
/* The same for a new snapshot, whose files may refer to any definition of the commit. */
status table__check_snapshot_ids(struct table_edit *edit, const struct json *snapshot);
/* Adds the names of new and renamed columns to the name mapping, if the table has one. */
status table__follow_names(struct table_edit *edit);
status table__spec_find(struct table_edit *edit, int32_t id, const struct spec **out);
status table__order_find(struct table_edit *edit, int32_t id, const struct sort_order **out);
status table__items_add(struct table_edit *edit, struct table_items *items, int32_t id,
                        const void *value);
void table__items_remove(struct table_items *items, int32_t id);
/* The parsed item, or NULL. */
const void *table__items_find(const struct table_items *items, int32_t id);

/* --- table_properties.c --- */

/* A string map that keeps its order. Its row is loaded at first use. */
status table__properties(struct table_edit *edit, struct table_properties **out);
status table__property_set(struct table_edit *edit, struct str key, struct str value);
status table__property_remove(struct table_edit *edit, struct str key);
/* False when absent. The properties must have been loaded. */
bool table__property_get(const struct table_edit *edit, const char *key, struct str *out);
/* Does not parse the properties, so a value that contains the key counts too. */
status table__property_may_exist(struct table_edit *edit, const char *key, bool *out);
bool table__properties_are_changed(const struct table_edit *edit);
void table__properties_write(const struct table_edit *edit, struct buf *out);
bool table__property_is_reserved(struct str key);
/* Whether the value of the property is a folder where the table has files. */
bool table__property_is_folder(struct str key);
/* ILLEGAL_ARGUMENT: the table that this one replaces is encrypted with another key. */
status table__properties_keep_key(struct table_edit *edit, uint64_t replaced);
/* Takes the folders that this edit has named (locations.h). */
status table__properties_claim(struct table_edit *edit);
/* Copies all members of a JSON object of strings; reserved names are left out. ILLEGAL_ARGUMENT. */
status table__properties_set_all(struct table_edit *edit, const struct json *map, const char *what);
/* If the properties have changed: writes the row, and copies what commits need into the header. */
status table__properties_store(struct table_edit *edit);

/* --- table_lock.c --- */

/* Checks a new value of the property. ILLEGAL_ARGUMENT. */
status table__lock_accept(struct catalog_context *context, struct str name);
/* Before a commit; `demanded` is from the header. LOCK_NOT_HELD. */
status table__lock_check(struct catalog_context *context, const struct catalog__place *place,
                         struct str demanded);

/* --- table_sinks.c --- */

#define TABLE_SINKS_PROPERTY "commit.stream-check"
#define TABLE_CONNECT_OFFSETS "kafka.connect.offsets."
/* Checks a new value of the property. ILLEGAL_ARGUMENT. */
status table__sinks_accept(struct catalog_context *context, struct str mode);
/* Before a snapshot is added. COMMIT_FAILED: it repeats or skips the position of a stream. */
status table__sinks_check(struct table_edit *edit, const struct json *snapshot);

/* --- table_requirement.c, table_update*.c --- */

status table__requirements_check(struct table_edit *edit, const struct json *requirements);
status table__updates_apply(struct table_edit *edit, const struct json *updates);
/* Before an update compares so many pairs of partition or sort fields. ILLEGAL_ARGUMENT: the
 * request would hold up all other commits for too long. */
status table__will_compare(struct table_edit *edit, uint64_t pairs);

typedef status (*table_update_fn)(struct table_edit *edit, const struct json *update);
status table__update_add_schema(struct table_edit *edit, const struct json *update);
status table__update_set_current_schema(struct table_edit *edit, const struct json *update);
status table__update_remove_schemas(struct table_edit *edit, const struct json *update);
status table__update_add_spec(struct table_edit *edit, const struct json *update);
status table__update_set_default_spec(struct table_edit *edit, const struct json *update);
status table__update_remove_specs(struct table_edit *edit, const struct json *update);
status table__update_add_order(struct table_edit *edit, const struct json *update);
status table__update_set_default_order(struct table_edit *edit, const struct json *update);
status table__update_add_snapshot(struct table_edit *edit, const struct json *update);
/* Whether the table has this snapshot, with all members equal. */
status table__snapshot_is_there(struct table_edit *edit, const struct json *snapshot, bool *out);
/* Call it with all updates of a request before the first one is applied. COMMIT_FAILED: tarn's own
 * expiry would remove a snapshot that the history window keeps. */
status table__removal_begin(struct table_edit *edit, const struct json *updates);
/* Whether these updates ask to remove the snapshot. */
bool table__removal_has(const struct table_edit *edit, int64_t id);
status table__update_remove_snapshots(struct table_edit *edit, const struct json *update);
status table__update_set_ref(struct table_edit *edit, const struct json *update);
status table__update_remove_ref(struct table_edit *edit, const struct json *update);
/*
 * Parts of metadata, which commits send and files have. They are checked, and written in the form
 * that every client reads (table_fragment.c). A snapshot of any format version may name its
 * manifests instead of their list.
 */
status table__snapshot_write(const struct json *json, struct diag *diag, struct buf *out);
status table__statistics_write(const struct json *json, struct diag *diag, struct buf *out);
status table__partition_statistics_write(const struct json *json, struct diag *diag,
                                         struct buf *out);
status table__encryption_key_write(const struct json *json, struct diag *diag, struct buf *out);
/* Format version 4 allows locations that are relative to the table's. tarn does not resolve them,
 * so the removal of orphans would delete such files. ILLEGAL_ARGUMENT. */
status table__check_absolute(const struct json *object, const char *key, int32_t format_version,
                             struct diag *diag);
/* Writes an object without its null members. */
void table__object_write(const struct json *object, struct buf *out);
/* Writes the members of a map of texts into an open object. Numbers become texts, and nulls are
 * left out. */
status table__texts_write(const struct json *map, const char *what, struct diag *diag,
                          struct json_writer *w);
status table__update_set_statistics(struct table_edit *edit, const struct json *update);
status table__update_remove_statistics(struct table_edit *edit, const struct json *update);
status table__update_set_partition_statistics(struct table_edit *edit, const struct json *update);
status table__update_remove_partition_statistics(struct table_edit *edit,
                                                 const struct json *update);
status table__update_add_key(struct table_edit *edit, const struct json *update);
status table__update_remove_key(struct table_edit *edit, const struct json *update);
status table__update_assign_uuid(struct table_edit *edit, const struct json *update);
status table__update_format_version(struct table_edit *edit, const struct json *update);
status table__update_set_location(struct table_edit *edit, const struct json *update);
status table__update_set_properties(struct table_edit *edit, const struct json *update);
status table__update_remove_properties(struct table_edit *edit, const struct json *update);

/* Steps that both updates and createTable use. */
status table__schema_add(struct table_edit *edit, const struct schema *schema);
status table__spec_add(struct table_edit *edit, struct spec *spec, const struct schema *schema);
status table__order_add(struct table_edit *edit, const struct sort_order *order,
                        const struct schema *schema);
/* Checks a location that a client has chosen: its canonical form must be inside the warehouse. It
 * is kept as written, without one trailing slash. ILLEGAL_ARGUMENT. */
status table__location_accept(struct table_edit *edit, struct str location, const char *what,
                              struct str *out);

/* A ref, as it is in its row. */
struct table_ref {
    struct str name;
    int64_t snapshot_id;
    bool is_tag;
    bool has_min_snapshots, has_max_snapshot_age, has_max_ref_age;
    int64_t min_snapshots_to_keep;
    int64_t max_snapshot_age_ms;
    int64_t max_ref_age_ms;
};
/* `what` names the object in messages. Checks types and retention. */
status table__ref_parse(const struct json *json, struct str name, struct diag *diag,
                        struct table_ref *out);
bool table__ref_equal(const struct table_ref *a, const struct table_ref *b);
status table__ref_get(struct table_edit *edit, struct str name, struct table_ref *out,
                      bool *out_found);
void table__ref_write(const struct table_ref *ref, struct buf *out);
status table__ref_put(struct table_edit *edit, const struct table_ref *ref);

/* --- table_packs.c --- */

/* A row with an ordinal, packed or not. */
status table__history_get(struct table_edit *edit, enum key_part part, uint64_t ordinal,
                          struct str *out, bool *out_found);
/* Packs the rows that this edit has made old. */
status table__pack_history(struct table_edit *edit);
/* Gives this log entry a plain row, so that it can be changed. */
status table__log_unpack(struct table_edit *edit, uint64_t ordinal);
/* Deletes the rows of the log entries below `end`. */
status table__log_delete(struct table_edit *edit, uint64_t end);
/* Deletes the rows of the removed snapshots. Call it once, after all updates: each update may
 * remove only one snapshot, and a pack is then still written once. */
status table__delete_removed(struct table_edit *edit);

/* --- table_expired.c --- */

/* Deletes a row of a removed snapshot, if it is there. If the catalog is to delete the files that
 * it names, the row is kept for the purge. */
status table__delete_expired(struct table_edit *edit, const struct key *key);
/* Keeps a row of a removed snapshot, since the purge of its files needs it. */
status table__keep_expired_row(struct table_edit *edit, const struct key *row, struct str value);
/* Makes an object of the kept rows, which is purged after removal.keep_files_ms. Call it after
 * all updates. */
status table__put_expired(struct table_edit *edit);

/* --- table_time.c --- */

/* The time of this edit. It is never before a time that the table has recorded, unless that time is
 * in the future. */
int64_t table__now_ms(const struct table_edit *edit);
/* When a new snapshot becomes current: at its own time, unless the clock of its writer is ahead. */
int64_t table__log_ms(const struct table_edit *edit, int64_t snapshot_ms);
/* Recorded times that are later than the stamp of the log entry are set to this stamp. */
status table__clamp_times(struct table_edit *edit);

/* --- table_build.c --- */

/* Checks the result and completes the rows. An edit without a change writes nothing. */
status table__build_rows(struct table_edit *edit);
/* Gives the edit its version: metadata log, metadata location, header row, outbox row. */
status table__build_version(struct table_edit *edit, struct catalog_response *response);
/* table__header_put writes the header row of `now`. */
/* <location>/metadata, or write.metadata.path. */
status table__metadata_folder(struct table_edit *edit, struct str *out);
status table__header_put(struct table_edit *edit);

/* --- table_register.c --- */

/* Keeps the top-level members of a metadata file that tarn does not know. */
status table__read_extra(struct table_edit *edit, const struct json *metadata);
uint64_t table__version_of_file(struct str metadata_location);

/* --- table_load.c --- */

/* The answer for a table whose header has been read. */
status table__respond_header(struct catalog_context *context, const struct catalog__place *place,
                             uint64_t id, const struct table_header *header, bool with_config,
                             bool refs_only, struct catalog_response *out);
