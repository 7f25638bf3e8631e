/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * keys.h - every key of the replicated state, in one place.
 *
 * Integers are big-endian (signed ones with the sign bit flipped), so bytes order as numbers do.
 * Names come last in a key and are stored verbatim up to KEY_NAME_MAX bytes; a longer name keeps
 * its first KEY_NAME_MAX bytes and 16 bytes of XXH3-128 of the whole (the full name is in the
 * value). A warehouse is a contiguous range: 'C' and its id come first. Letters on disk never
 * change meaning.
 *
 *   M <text>                              facts of the cluster: "cluster-id", "next-warehouse-id",
 *                                         "gone-warehouse/<id>" until its rows are deleted,
 *                                         "version" (cluster_version.h), "prices" and
 *                                         "readers-since" (state/usage/)
 *   W <name>                              warehouse: JSON {id, name, location, publish, properties}
 *   O <location>                          whether the cluster owns a warehouse (removal/owner.c)
 *   O                                     the cluster is a copy, and has taken nothing over yet
 *   B <folder text> <wh:u32> <id:u64>     the table has files in this folder (removal/borrowing.c)
 *   X e <erasure:u64>                     an erasure, with its sealed filter (catalog/erasure/)
 *   X t <erasure:u64> <wh:u32> <id:u64>   one of its tables
 *   X d <next_ms:u64> <erasure:u64> <wh:u32> <id:u64>   open tables, by when to look at them
 *   X o <wh:u32> <id:u64> <erasure:u64>   the same, by the table
 *   X s <wh:u32> <erasure:u64> <uuid>     when a standby must purge its copy of a dropped table
 *   C <wh:u32> w <id:u64> <folder>        the same, by the table
 *   C <wh:u32> Z <id:u64>                 an imported table, which its old catalog may still use
 *   C <wh:u32> R <path>                   a file or folder that is kept (removal/restored.c)
 *   C <wh:u32> X <uuid>                   deleted orphans of a table that left (commit_check.c)
 *   C <wh:u32> z <text>                   counters of a warehouse: "next-id", "objects"
 *                                         "role" (catalog/standby/), "replica…" (standby/)
 *   C <wh:u32> n <parent:u64> <name>      namespace below parent (0 = root): JSON {id, name,
 *                                         properties}
 *   C <wh:u32> N <ns:u64>                 namespace by id: JSON {parent, name}
 *   C <wh:u32> t <ns:u64> <name>          table name  -> JSON {id, name}
 *   C <wh:u32> v <ns:u64> <name>          view name   -> JSON {id, name}
 *   C <wh:u32> m <ns:u64> <name>          Hive table's name -> JSON {id, name}
 *   C <wh:u32> J <ns:u64> <name>          a function of Hive: Thrift's struct
 *   C <wh:u32> k <hash:16>                the Metastore's locks of one name (catalog/hive/locks.c)
 *   C <wh:u32> K <lock:u64>               the hash of a lock's name
 *   C <wh:u32> E <kind:u8> <folder>       files that a Hive drop or rename has left, to be deleted
 *                                         or kept (catalog/hive/leftovers.c)
 *   C <wh:u32> T <id:u64> <part> ...      rows of one table
 *   C <wh:u32> V <id:u64> <part> ...      rows of one view
 *   C <wh:u32> x <id:u64> <version:u64>   outbox: this version's metadata.json is not known durable
 *   C <wh:u32> q <id:u64>                 purge of a dropped table, until its files are deleted
 *   C <wh:u32> d <id:u64>                 dropped, and still restorable: JSON (undrop.c)
 *   C <wh:u32> D <expiry_ms:u64> <id:u64>  dropped objects, by the time until which they are kept
 *   C <wh:u32> C <uuid>                   a table that was dropped without a purge (left_files.c)
 *   C <wh:u32> p <id:u64>                 a namespace, table or view that must not be dropped
 *   C <wh:u32> 1 <kind:u8> <name>         restrictions that wait on a free name (access/waiting.c)
 *   C <wh:u32> 1 U <name>                 the sources of a rejected table (rejected_tables.c)
 *   C <wh:u32> 1 M <id:u64>               the heir and the ceiling of a dropped table (heirs.c)
 *   C <wh:u32> g                          tables whose files are being deleted (hold.c)
 *   C <wh:u32> l <path>                   tables and views with this location (catalog/locations.c)
 *   C <wh:u32> L <id:u64> <path>          the locations of a table or view
 *   C <wh:u32> Q <path> // <id:u64>       a Hive table has a partition in this folder, outside its
 *                                         own (catalog/locations_partitions.c)
 *   C <wh:u32> u <uuid:16> <id:u64>       the name of a table with a Delta log (catalog/delta/)
 *   C <wh:u32> F <id:u64>                 the name of a table that follows its Delta log
 *   C <wh:u32> f <position:u64>          change feed: what one request did
 *   C <wh:u32> j <kind> <u64> <rest*> 00 01 <stamp:u64>   the value that this entry has replaced in
 *                                         the row <kind> <u64> <rest> (catalog/history/)
 *   C <wh:u32> c <kind> <ns:u64> <name>   the hour in which the object of this name last changed
 *   C <wh:u32> r <hour:u32> <kind> <ns:u64> <name>   the same, by the hour
 *   C <wh:u32> s <name>                   named point (catalog/history/point_rows.c)
 *   C <wh:u32> y <ns:u64> <name>          policy (state/catalog/maintenance/policy.c)
 *   C <wh:u32> Y <id:u64> <type>          the policy of this type that is attached to the object
 *                                         (id 0: to the warehouse)
 *   C <wh:u32> h <name>                   webhook of the change feed (catalog/events/webhook.c)
 *   C <wh:u32> H <name>                   how far the webhook has come in the change feed
 *   C <wh:u32> P <name>                   pipeline: id, definition and sealed secrets (pipelines/)
 *   C <wh:u32> S <pipeline:u64>           its state, tasks and counters
 *   C <wh:u32> O <pipeline:u64> <topic text> <partition:u32>   the offset of a partition
 *   C <wh:u32> I <pipeline:u64> <table>   its last snapshot in a table
 *   C <wh:u32> U <pipeline:u64> <number:u64>   what undoes one of its last commits
 *   C <wh:u32> M <resource:u64>           its meter (state/usage/); warehouse 0 is the cluster
 *   C <wh:u32> G <resource:u64> <day:u32>   its sums of one day
 *   C <wh:u32> 2 <id:u64> <user>          a reader of the table (state/usage/readers.h)
 *   C <wh:u32> B <one:u64> <other:u64>    tables and folders that share files (sharers.h)
 *   C <wh:u32> i <uuid:16>                idempotency record
 *   C <wh:u32> e <expiry_ms:u64> <uuid:16>  idempotency records by expiry
 *   C <wh:u32> a <id:u64> <subject>       grants on a namespace, table or view (id 0: on the
 *                                         warehouse); no subject: the namespace is managed
 *   C <wh:u32> A <subject text> <above:u64> <id:u64>   the subject has a grant on `id`, which lies
 *                                         inside `above`
 *   C <wh:u32> b                          the name of the warehouse's tenant
 *   C <wh:u32> o <id:u64>                 the user that wrote the current version of a view
 *   A n <name>                            tenant
 *   A T <tenant text> <subject>           grants on a tenant
 *   A c                                   access control (state/access/rows.c): whether it is on
 *   A g <subject>                         grants on the server
 *   A k <subject text> <keys>             grants on etcd's keys (state/access/key_range.c)
 *   A p <name>                            user of etcd's API
 *   A v                                   the number of changes by etcd's Auth service
 *   A u <subject>                         the roles of a subject, and where it has grants
 *   A r <name>                            role
 *   A t <id:u64>                          token
 *   A l <sequence:u64>                    audit record: JSON
 *   A L                                   the numbers of the audit records, and the last hash
 *   E c                                   etcd's key space (state/etcd/): its counters
 *   E c i                                 the state of an import
 *   E k <key>                             the live version of a key
 *   E h <key*> 00 01 <~revision:u64>      a version that was replaced or deleted, newest first
 *   E K <slot>                            as E k, for a long key (key_etcd_fits)
 *   E H <slot> <~revision:u64>            as E h, for a long key
 *   E r <revision:u64> <sub:u32>          one change: a put with its value, or a delete
 *   E l <lease:u64>                       lease
 *   E a <lease:u64> <key>                 the keys of a lease; a long key has its slot here
 *   E d <expiry_ms:u64> <lease:u64>       leases by their expiry
 *   E t                                   the clock of leases
 *   E m                                   alarms
 *   J c                                   jobs: counters; <text> below ends with a zero byte
 *   J j <name>                            definition of a job
 *   J o <event text> <name>               definitions that wait for an event
 *   J f <next_ms:u64> <name>              definitions by the next time of their schedule
 *   J t <task:u64>                        task
 *   J y <text> <task:u64>                 tasks of a definition
 *   J u <unique>                          the task that has this name and has not ended
 *   J d <not_before_ms:u64> <task:u64>    tasks that wait for a time
 *   J r <queue text> <band:u8> <tenant text> <task:u64>   tasks that are ready, with their shape
 *   J v <queue text> <band:u8> <virtual:u64> <tenant>     tenants with ready tasks, the one that
 *                                         was served least first
 *   J n <queue>                           the load of a queue: its tasks and its workers
 *   J s <queue text> <tenant>             a tenant's weight, and how much it was served
 *   J k <queue>                           for each band, the virtual time of the tenant that was
 *                                         served last
 *   J p <pool>                            a pool's capacity, and how much of it is taken
 *   J b <pool text> <task:u64>            tasks that wait for room in it
 *   J w <worker>                          worker
 *   J g <worker>                          its GPUs and their links (state/jobs/placement.c)
 *   J x <lease_ms:u64> <worker>           workers by the end of their lease
 *   J l <worker text> <task:u64>          tasks that a worker has
 *   J q <stop_by_ms:u64> <task:u64>       ... and has to give back by then
 *   J e <ended_ms:u64> <task:u64>         tasks that have ended
 *   J m <task:u64> <piece:u64>            the last log lines of a task (state/jobs/task_log.c)
 *   J i <place:u64>                       the piece at this place; no place: the newest piece
 *
 * <key*> and <rest*> have 00 written as 00 ff. So the end mark keeps the order of keys.
 *
 * Parts of a table (T) and a view (V):
 *   h                  header: scalar fields, counters, unknown top-level members (JSON)
 *   p                  properties (JSON object)
 *   s <schema:i32>     schema fragment             d <spec:i32>     partition spec fragment
 *   o <order:i32>      sort order fragment         n <ordinal:u64>  snapshot, in insertion order
 *   i <snapshot:i64>   its ordinal, its newest log entry, its users, facts, names (table_rows.c)
 *   r <name>           ref: JSON {"name":.., then the fragment's members}
 *   l <ordinal:u64>    snapshot-log entry (view: version-log entry)
 *   m <ordinal:u64>    metadata-log entry          a <snapshot:i64> statistics
 *   b <snapshot:i64>   partition statistics        k <key id>       encryption key
 *   v <version:i32>    view version (views only)
 *   c                  the maintenance that was decided for it: JSON (maintenance_rules.c)
 *   w                  its queries (workload.c)    y                its layout (table_layout.c)
 *   D                  the state of its Delta log  e <version:u64>  a commit of a Delta client
 *   B                  how much of it is in the rows B   O <wh:u32> <id:u64>  a revoked borrower
 *   j                  why its files go (cause.c)  x [<n:u64>]      commit_check.c, added_names.c
 *   I                  u64le: its version + 1 after its last import (catalog/hive/tables.c)
 *   g                  the table of another cluster that it follows, or has (catalog/standby/)
 *   u <version:u64> <part...>   undo: the row's value before `version` was committed (see outbox.c)
 * A Hive table has p, and H, V, I, P, S, N and C (catalog/hive/hive_internal.h), and F (see Q).
 * Old rows n and l of a table are packed (catalog/table/packs.h).
 */
#include "state/kv/kv.h"

enum { KEY_NAME_MAX = 400 };

struct key {
    size_t size;
    unsigned char data[KEY_SIZE_MAX + 12];
};

/* Kinds of rows that belong to no warehouse. */
enum key_top_kind { KEY_OWNER = 'O', KEY_BORROWED = 'B', KEY_ERASURE = 'X' };
enum key_erasure_kind {
    KEY_ERASURE_RECORD = 'e',
    KEY_ERASURE_ITEM = 't',
    KEY_ERASURE_DUE = 'd',
    KEY_ERASURE_OPEN = 'o',
    KEY_ERASURE_TOLD = 's'
};

enum key_kind {
    KEY_COUNTER = 'z',
    KEY_NAMESPACE = 'n',
    KEY_NAMESPACE_ID = 'N',
    KEY_TABLE_NAME = 't',
    KEY_VIEW_NAME = 'v',
    KEY_HIVE_NAME = 'm',
    KEY_HIVE_FUNCTION = 'J',
    KEY_HIVE_LOCKS = 'k',
    KEY_HIVE_LOCK = 'K',
    KEY_HIVE_LEFTOVER = 'E',
    KEY_TABLE = 'T',
    KEY_VIEW = 'V',
    KEY_OUTBOX = 'x',
    KEY_PURGE = 'q',
    KEY_DROPPED = 'd',
    KEY_DROPPED_EXPIRY = 'D',
    KEY_LEFT_FILES = 'C',
    KEY_PROTECTED = 'p',
    KEY_WAITING = '1',
    KEY_HOLD = 'g',
    KEY_LOCATION = 'l',
    KEY_LOCATION_OF = 'L',
    KEY_PARTITION_FOLDER = 'Q',
    KEY_POLICY = 'y',
    KEY_POLICY_ON = 'Y',
    KEY_WEBHOOK = 'h',
    KEY_WEBHOOK_PROGRESS = 'H',
    KEY_PIPELINE = 'P',
    KEY_PIPELINE_PROGRESS = 'S',
    KEY_PIPELINE_OFFSET = 'O',
    KEY_PIPELINE_TABLE = 'I',
    KEY_PIPELINE_HISTORY = 'U',
    KEY_GRANTS = 'a',
    KEY_GRANT_INSIDE = 'A',
    KEY_TENANT = 'b',
    KEY_AUTHOR = 'o',
    KEY_DELTA_UUID = 'u',
    KEY_DELTA_FOLLOWED = 'F',
    KEY_READER = '2',
    KEY_METER = 'M',
    KEY_METER_DAY = 'G',
    KEY_SHARERS = 'B',
    KEY_BORROWS = 'w',
    KEY_IMPORTED = 'Z',
    KEY_RESTORED = 'R',
    KEY_COMMIT_CHECK_LEFT = 'X',
    KEY_HISTORY = 'j',
    KEY_HISTORY_MOVE = 'W', /* only inside KEY_HISTORY */
    KEY_CHANGED_NAME = 'c',
    KEY_CHANGED_HOUR = 'r',
    KEY_POINT = 's',
    KEY_EVENT = 'f',
    KEY_IDEMPOTENCY = 'i',
    KEY_IDEMPOTENCY_EXPIRY = 'e'
};

enum key_part {
    PART_HEADER = 'h',
    PART_PROPERTIES = 'p',
    PART_SCHEMA = 's',
    PART_SPEC = 'd',
    PART_ORDER = 'o',
    PART_SNAPSHOT = 'n',
    PART_SNAPSHOT_ID = 'i',
    PART_REF = 'r',
    PART_LOG = 'l',
    PART_METADATA_LOG = 'm',
    PART_STATISTICS = 'a',
    PART_PARTITION_STATISTICS = 'b',
    PART_ENCRYPTION_KEY = 'k',
    PART_VIEW_VERSION = 'v',
    PART_MAINTENANCE = 'c',
    PART_WORKLOAD = 'w',
    PART_LAYOUT = 'y',
    PART_BORROWING = 'B',
    PART_REVOKED = 'O',
    PART_CAUSE = 'j',
    PART_COMMIT_CHECK = 'x',
    PART_DELTA = 'D',
    PART_DELTA_COMMIT = 'e',
    PART_HIVE_TABLE = 'H',
    PART_HIVE_VERSION = 'V',
    PART_HIVE_PARTITION = 'P',
    PART_HIVE_STORAGE = 'S',
    PART_HIVE_USERS = 'N',
    PART_HIVE_FOLDER = 'F',
    PART_HIVE_STATISTICS = 'C',
    PART_IMPORTED_VERSION = 'I',
    PART_ORIGIN = 'g',
    PART_UNDO = 'u'
};

static inline struct str key_str(const struct key *key)
{
    return (struct str){(const char *)key->data, key->size};
}

/* The functions that append to a key assert that it does not overflow. No key can be so long. */
void key_byte(struct key *key, unsigned char byte);
void key_u32(struct key *key, uint32_t value);
void key_u64(struct key *key, uint64_t value);
void key_i32(struct key *key, int32_t value);
void key_i64(struct key *key, int64_t value);
void key_bytes(struct key *key, struct str bytes); /* verbatim; fixed-size fields only */
void key_name(struct key *key, struct str name);   /* last component; hashed when long */

/* Read the fixed-size fields of a scanned key, at an offset. They assert the size. */
uint64_t key_read_u64(struct str key, size_t at);
uint32_t key_read_u32(struct str key, size_t at);
int32_t key_read_i32(struct str key, size_t at);
int64_t key_read_i64(struct str key, size_t at);

struct key key_cluster(struct str fact);                     /* M */
struct key key_top(enum key_top_kind kind);                  /* O, B, X: prefix of a kind */
struct key key_warehouse(struct str name);                   /* W */
struct key key_in(uint32_t warehouse, enum key_kind kind);   /* C wh kind: prefix of a kind */
struct key key_counter(uint32_t warehouse, struct str name); /* C wh z */
/* n, t, v */
struct key key_child(uint32_t warehouse, enum key_kind kind, uint64_t parent, struct str name);
/* T, V, N, q, d, p, L: prefix of an object */
struct key key_object(uint32_t warehouse, enum key_kind kind, uint64_t id);
struct key key_part(uint32_t warehouse, enum key_kind kind, uint64_t id, enum key_part part);
struct key key_outbox(uint32_t warehouse, uint64_t id, uint64_t version);

/* Jobs (J): the rows of a kind; then its fields. */
enum key_jobs_kind {
    KEY_JOBS_COUNTERS = 'c',
    KEY_JOBS_DEFINITION = 'j',
    KEY_JOBS_TRIGGER = 'o',
    KEY_JOBS_SCHEDULE = 'f',
    KEY_JOBS_TASK = 't',
    KEY_JOBS_OF_DEFINITION = 'y',
    KEY_JOBS_UNIQUE = 'u',
    KEY_JOBS_DELAYED = 'd',
    KEY_JOBS_READY = 'r',
    KEY_JOBS_TURN = 'v',
    KEY_JOBS_LOAD = 'n',
    KEY_JOBS_SHARE = 's',
    KEY_JOBS_CLOCKS = 'k',
    KEY_JOBS_POOL = 'p',
    KEY_JOBS_BLOCKED = 'b',
    KEY_JOBS_WORKER = 'w',
    KEY_JOBS_TOPOLOGY = 'g',
    KEY_JOBS_LEASE = 'x',
    KEY_JOBS_LEASED = 'l',
    KEY_JOBS_STOP = 'q',
    KEY_JOBS_ENDED = 'e',
    KEY_JOBS_LOG = 'm',
    KEY_JOBS_LOG_PLACE = 'i'
};
struct key key_jobs(enum key_jobs_kind kind);
/* Appends a text that is not the last field: its bytes, none of which is zero, and a zero byte. */
void key_text(struct key *key, struct str text);

/* Access control (A): the rows of a kind; then its fields. */
enum key_access_kind {
    KEY_ACCESS_SWITCH = 'c',
    KEY_ACCESS_SERVER = 'g',
    KEY_ACCESS_KEYS = 'k',
    KEY_ACCESS_SUBJECT = 'u',
    KEY_ACCESS_ROLE = 'r',
    KEY_ACCESS_TENANT = 'n',
    KEY_ACCESS_ON_TENANT = 'T',
    KEY_ACCESS_TOKEN = 't',
    KEY_ACCESS_USER = 'p',
    KEY_ACCESS_REVISION = 'v',
    KEY_ACCESS_AUDIT = 'l',
    KEY_ACCESS_AUDIT_HEAD = 'L'
};
struct key key_access(enum key_access_kind kind);

/*
 * Etcd's key space. A name fits if it has at most KEY_ETCD_MAX bytes, each 00 in it counted twice.
 * Any other one is long, and the functions below make the keys of its slot: its first KEY_ETCD_STEM
 * bytes, filled up with zeros, and a hash of 16 bytes. Slots are in the order of their names only
 * as far as the stems differ, and two names may have the same slot.
 */
enum { KEY_ETCD_MAX = KEY_SIZE_MAX - 12, KEY_ETCD_STEM = KEY_SIZE_MAX - 26, KEY_ETCD_HEAD = 2 };
bool key_etcd_fits(struct str name);
struct key key_etcd_counters(void);                            /* E c */
struct key key_etcd_live(struct str name);                     /* E k */
struct key key_etcd_past(struct str name, uint64_t revision);  /* E h */
struct key key_etcd_change(uint64_t revision, uint32_t sub);   /* E r */
struct key key_etcd_lease(uint64_t lease);                     /* E l */
struct key key_etcd_attached(uint64_t lease, struct str name); /* E a; no name: the prefix */
struct key key_etcd_due(uint64_t expiry_ms, uint64_t lease);   /* E d */
struct key key_etcd_clock(void);                               /* E t */
struct key key_etcd_alarms(void);                              /* E m */
/* Bounds of a scan: the first row that a key >= name could have. `name` may be of any size. */
struct key key_etcd_live_from(struct str name);
struct key key_etcd_past_from(struct str name);
/* The same for long names: before and behind all rows with the stem of `name`; behind all rows. */
enum key_etcd_long { KEY_ETCD_LONG_LIVE = 'K', KEY_ETCD_LONG_PAST = 'H' };
struct key key_etcd_long_from(enum key_etcd_long kind, struct str name);
struct key key_etcd_long_behind(enum key_etcd_long kind, struct str name);
struct key key_etcd_long_end(enum key_etcd_long kind);
/* Keys after all live or past rows. */
struct key key_etcd_live_end(void);
struct key key_etcd_past_end(void);
/* Reads a scanned E h key: the name into `buffer` (KEY_ETCD_MAX bytes); asserts the form. */
struct str key_etcd_past_name(struct str key, char *buffer, uint64_t *out_revision);
enum {
    KEY_IN_SIZE = 1 + 4 + 1,            /* C wh kind */
    KEY_OBJECT_SIZE = KEY_IN_SIZE + 8,  /* ... id: where a part begins */
    KEY_PART_SIZE = KEY_OBJECT_SIZE + 1 /* ... part: where its fields begin */
};
