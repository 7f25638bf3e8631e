/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * hive_call.h - one call of the Metastore's API, and what its methods share.
 *
 * A method reads a snapshot and writes its result. One that changes something runs on a thread of
 * this API, and waits there for each request that it makes to the catalog.
 */
#include "server/api/rest/call.h"
#include "state/catalog/hive/hive.h"

struct hive_call;
typedef status hive_run(struct hive_call *self);

enum {
    HIVE_QUICK = 1,   /* runs on the loop thread, unless it must wait */
    HIVE_WRITES = 2,  /* runs on the leader */
    HIVE_REPEATS = 4, /* may be sent to the next leader when its outcome is unknown */
    HIVE_REQUEST = 8, /* its arguments are the fields of one struct */
    HIVE_WRAPS = 16,  /* its result is the first field of a struct */
    HIVE_SINGLE = 32, /* of one partition, and not of a list */
    HIVE_NAMES = 64,  /* only the names of partitions */
    HIVE_SPECS = 128  /* partitions inside a PartitionSpec */
};

/* methods.def explains the letters. */
struct hive_method {
    const char *name;
    hive_run *run;
    const char *arguments, *throws;
    unsigned flags;
};

struct hive_call {
    struct api_call call;
    struct call_door door;
    struct hive_message message;
    const struct hive_method *method;
    struct hive_value fields; /* that has the arguments */
    struct hive_value arguments['z' - 'a' + 1];
    struct str home; /* the warehouse of the catalog "hive"; empty: the default one */
    struct arena *arena;
    struct diag *diag;

    struct kv_snapshot *snapshot;
    struct catalog_context context; /* reads it */
    struct access_context access;
    struct catalog_warehouse warehouse;
    struct catalog_hive_table table; /* the names that the call has */
    struct catalog_hive hive;        /* of its request to the catalog */

    struct buf out;
    int result;  /* the id of the result's field */
    char thrown; /* the exception of a failure; 0: its status decides */
    bool may_block, must_block;
    bool may_repeat, has_written;
    struct pool_job job;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    bool has_ended;
};

static inline struct hive_value hive__argument(const struct hive_call *self, char letter)
{
    return self->arguments[letter - 'a'];
}
static inline struct str hive__text(const struct hive_call *self, char letter)
{
    return hive_as_text(hive__argument(self, letter));
}
static inline bool hive__flag(const struct hive_call *self, char letter)
{
    return hive_as_number(hive__argument(self, letter), 0) != 0;
}
/* Fails with this exception. */
#define THROW(self, letter, ...)                                                                   \
    ((self)->thrown = (letter), FAIL((self)->diag, INVALID, __VA_ARGS__))

/* --- hive_call.c --- */

struct buf hive__buf(struct hive_call *self);
status hive__no_memory(struct hive_call *self);
status hive__parse(struct hive_call *self, const struct buf *text, const struct json **out);
int64_t hive__now_s(const struct hive_call *self);
/* Sets the warehouse and the names. `database` may begin with "@CATALOG#". Each text may be
 * absent. */
status hive__name(struct hive_call *self, struct str catalog, struct str database,
                  struct str table);
/* The same by the arguments c, d and t. INVALID: the method has one of the last two, and the call
 * lacks it. */
status hive__take_names(struct hive_call *self);
/* The catalog's request for the call's database or table. */
struct catalog_request hive__request(struct hive_call *self, enum catalog_op op);
/* Checks the privileges for it in the snapshot. A filter that it sets lasts until the next
 * check. */
status hive__check(struct hive_call *self, struct catalog_request *request);
/* Finds self->table, if the caller has what `op` needs. NO_SUCH_TABLE. */
status hive__find(struct hive_call *self, enum catalog_op op);
/* Has the request carried out, and takes a new snapshot. */
status hive__submit(struct hive_call *self, const struct catalog_request *request);
/* Checks a write in the snapshot, before any file is touched for it. */
status hive__try(struct hive_call *self, const struct catalog_request *request);

/* --- answer.c --- */

void hive__begin_answer(struct hive_call *self);
/* Sends self->out, or the exception for `result`. Loop thread. */
void hive__answer(struct hive_call *self, status result);
struct str hive__refusal(struct str request, const struct http_response *response,
                         struct arena *arena);

/* --- folders.c. Locations are spelled as Hive's clients have them. --- */

/* Without a slash at its end, and as Hadoop writes a local path. */
status hive__spell(struct hive_call *self, struct str location, struct str *out);
bool hive__is_inside(struct str location, struct str folder);
/* Makes a folder, if it lies in the warehouse. A failure is only logged. */
void hive__make_folder(struct hive_call *self, struct str folder);
/* Removes one that has only empty folders, and those above it that are empty then and lie inside
 * `top`. With top.data == NULL the folder must have nothing at all. */
void hive__remove_folder(struct hive_call *self, struct str folder, struct str top);

/* The files of a folder at one moment. Only these are deleted, so a table that is made there
 * afterwards loses nothing. */
struct hive_files {
    struct str folder; /* canonical */
    struct buf entries;
    bool has_files; /* other entries than the markers that Hadoop makes for folders on S3 */
};
status hive__list_files(struct hive_call *self, struct str folder, struct hive_files *out);
status hive__delete_files(struct hive_call *self, const struct hive_files *files);
/* Copies the files to an empty folder, submits the request, and deletes the files at the place
 * that the table does not have then. So a crash leaves files over, and loses none. */
status hive__submit_move(struct hive_call *self, const struct catalog_request *request,
                         struct str from, struct str to);
status hive__store(struct hive_call *self, struct object_store **out);

/* --- databases.c --- */

hive_run hive__get_database, hive__get_databases, hive__create_database, hive__alter_database;
/* The databases that match, as struct catalog_hive_name. `pattern` may be absent. */
status hive__list_databases(struct hive_call *self, struct str pattern, struct buf *out);
/* The folder of the call's database. NO_SUCH_NAMESPACE. */
status hive__database_folder(struct hive_call *self, struct str *out);
/* Makes the namespace "default" when it is first needed. */
status hive__make_default(struct hive_call *self);

/* --- drop_database.c --- */

hive_run hive__drop_database;

/* --- tables_read.c --- */

hive_run hive__get_table, hive__get_tables, hive__get_table_objects, hive__get_table_meta,
    hive__filter_tables, hive__get_fields, hive__get_schema;
/* The tables of the call's database, as struct catalog_hive_name. */
status hive__list_tables(struct hive_call *self, struct buf *out);
/* Writes the fields and the end of Thrift's struct for self->table. */
status hive__write_table(struct hive_call *self, bool awaits_file, struct buf *out);
/* Whether tarn sets this parameter of an Iceberg table, or hides it. */
bool hive__is_own_parameter(struct str name);

/* --- tables.c --- */

hive_run hive__create_table, hive__alter_table, hive__drop_table;
/* Drops self->table, which was found. */
status hive__drop_found(struct hive_call *self, bool deletes_files);

/* --- iceberg.c --- */

/* The conflict whose words Iceberg's client knows. */
status hive__modified(struct hive_call *self, struct str key, struct str is, struct str expected);
status hive__create_iceberg(struct hive_call *self, struct hive_value table);
/* `expected`: the metadata location in the call's context, if it has one. */
status hive__alter_iceberg(struct hive_call *self, struct hive_value table, struct str expected,
                           bool renames);

/* --- partitions_read.c, partitions.c --- */

hive_run hive__get_partition, hive__get_partitions, hive__get_partitions_by_names,
    hive__count_partitions, hive__split_partition_name;
hive_run hive__add_partitions, hive__append_partition, hive__alter_partitions,
    hive__rename_partition, hive__drop_partition, hive__drop_partitions;
struct hive_value hive__keys(const struct hive_call *self);
/* The name of a partition of self->table, by a list of values or by a name in any spelling. */
status hive__partition_name(struct hive_call *self, struct hive_value given, struct str *out);

/* --- locks.c --- */

hive_run hive__lock, hive__check_lock, hive__heartbeat, hive__unlock, hive__show_locks;

/* --- methods.c --- */

/* NULL: there is none. */
const struct hive_method *hive__method(struct str name);
