/* SPDX-License-Identifier: Apache-2.0 */
/*
 * row_kind.c - names for the kinds of keys. A kind that is added to an enum of keys.h must get its
 * name here: the compiler demands a case for each.
 */
#include "cli/row_kind.h"

#include "state/kv/keys.h"

static const char *part_text(enum key_part part)
{
    switch (part) {
    case PART_HEADER: return "header";
    case PART_PROPERTIES: return "properties";
    case PART_SCHEMA: return "schemas";
    case PART_SPEC: return "partition specs";
    case PART_ORDER: return "sort orders";
    case PART_SNAPSHOT: return "snapshots";
    case PART_SNAPSHOT_ID: return "snapshots by id";
    case PART_REF: return "branches and tags";
    case PART_LOG: return "log of snapshots or versions";
    case PART_METADATA_LOG: return "metadata log";
    case PART_STATISTICS: return "statistics";
    case PART_PARTITION_STATISTICS: return "partition statistics";
    case PART_ENCRYPTION_KEY: return "encryption keys";
    case PART_VIEW_VERSION: return "versions";
    case PART_MAINTENANCE: return "decisions about its maintenance";
    case PART_WORKLOAD: return "shapes of its queries";
    case PART_LAYOUT: return "advice on its clustering keys";
    case PART_BORROWING: return "how far it was searched for borrowed files";
    case PART_CAUSE: return "why its files are deleted";
    case PART_COMMIT_CHECK: return "when its orphans were deleted";
    case PART_REVOKED: return "borrowers that were revoked";
    case PART_DELTA: return "state of its Delta log";
    case PART_DELTA_COMMIT: return "last commits of Delta clients";
    case PART_HIVE_TABLE: return "Hive tables";
    case PART_IMPORTED_VERSION: return "versions of imports";
    case PART_HIVE_VERSION: return "versions of Hive tables";
    case PART_HIVE_PARTITION: return "partitions";
    case PART_HIVE_STORAGE: return "storages of partitions";
    case PART_HIVE_FOLDER: return "folders of partitions";
    case PART_HIVE_STATISTICS: return "column statistics";
    case PART_HIVE_USERS: return "counts of partitions";
    case PART_ORIGIN: return "the table that it follows";
    case PART_UNDO: return "undo rows of unpublished versions";
    }
    return "";
}

static const char *catalog_text(enum key_kind kind)
{
    switch (kind) {
    case KEY_COUNTER: return "counters";
    case KEY_NAMESPACE: return "namespaces";
    case KEY_NAMESPACE_ID: return "namespaces by id";
    case KEY_TABLE_NAME: return "table names";
    case KEY_VIEW_NAME: return "view names";
    case KEY_HIVE_FUNCTION: return "Hive functions";
    case KEY_HIVE_NAME: return "names of Hive tables";
    case KEY_HIVE_LOCKS: return "locks of Hive's API";
    case KEY_HIVE_LOCK: return "locks of Hive's API, by id";
    case KEY_HIVE_LEFTOVER: return "folders that Hive tables have left";
    case KEY_TABLE: return "tables";
    case KEY_VIEW: return "views";
    case KEY_OUTBOX: return "outbox: metadata.json to be published";
    case KEY_PURGE: return "dropped tables to be purged";
    case KEY_DROPPED: return "dropped, and can be restored";
    case KEY_DROPPED_EXPIRY: return "dropped, by the end of that time";
    case KEY_PROTECTED: return "protected from being dropped";
    case KEY_WAITING: return "restrictions that wait on a name";
    case KEY_HOLD: return "tables whose files are being deleted";
    case KEY_LOCATION: return "locations of tables and views";
    case KEY_LOCATION_OF: return "locations by table or view";
    case KEY_HISTORY: return "history: earlier values of rows";
    case KEY_HISTORY_MOVE: return "history: moves between namespaces";
    case KEY_CHANGED_NAME: return "history: changed names";
    case KEY_CHANGED_HOUR: return "history: changes by hour";
    case KEY_POINT: return "points";
    case KEY_POLICY: return "policies";
    case KEY_POLICY_ON: return "where policies are attached";
    case KEY_WEBHOOK: return "webhooks";
    case KEY_WEBHOOK_PROGRESS: return "progress of webhooks";
    case KEY_PIPELINE: return "pipelines";
    case KEY_PIPELINE_PROGRESS: return "progress of pipelines";
    case KEY_PIPELINE_OFFSET: return "offsets of pipelines";
    case KEY_PIPELINE_TABLE: return "tables of pipelines";
    case KEY_PIPELINE_HISTORY: return "last commits of pipelines";
    case KEY_GRANTS: return "grants";
    case KEY_GRANT_INSIDE: return "grants by subject";
    case KEY_TENANT: return "the tenant of the warehouse";
    case KEY_AUTHOR: return "authors of views";
    case KEY_DELTA_UUID: return "tables with a Delta log, by uuid";
    case KEY_DELTA_FOLLOWED: return "tables that follow a Delta log";
    case KEY_METER: return "meters";
    case KEY_READER: return "readers";
    case KEY_METER_DAY: return "daily sums of meters";
    case KEY_SHARERS: return "tables that share files";
    case KEY_PARTITION_FOLDER: return "folders of Hive partitions";
    case KEY_BORROWS: return "borrowed folders, by table";
    case KEY_COMMIT_CHECK_LEFT: return "dropped tables whose orphans were deleted";
    case KEY_RESTORED: return "restored files and folders";
    case KEY_LEFT_FILES: return "tables that were dropped without a purge";
    case KEY_IMPORTED: return "imported and exported tables that another catalog may use";
    case KEY_EVENT: return "change feed";
    case KEY_IDEMPOTENCY: return "idempotency records";
    case KEY_IDEMPOTENCY_EXPIRY: return "idempotency records by expiry";
    }
    return "";
}

static const char *jobs_text(enum key_jobs_kind kind)
{
    switch (kind) {
    case KEY_JOBS_COUNTERS: return "counters of jobs";
    case KEY_JOBS_DEFINITION: return "jobs";
    case KEY_JOBS_TRIGGER: return "jobs that wait for an event";
    case KEY_JOBS_SCHEDULE: return "jobs by the next time of their schedule";
    case KEY_JOBS_TASK: return "tasks";
    case KEY_JOBS_OF_DEFINITION: return "tasks by job";
    case KEY_JOBS_UNIQUE: return "tasks that have a unique name";
    case KEY_JOBS_DELAYED: return "tasks that wait for a time";
    case KEY_JOBS_READY: return "tasks that are ready";
    case KEY_JOBS_TURN: return "order in which tenants are served";
    case KEY_JOBS_LOAD: return "load of queues";
    case KEY_JOBS_SHARE: return "shares of tenants";
    case KEY_JOBS_CLOCKS: return "virtual time of queues";
    case KEY_JOBS_POOL: return "use of pools";
    case KEY_JOBS_BLOCKED: return "tasks that wait for room in a pool";
    case KEY_JOBS_WORKER: return "workers";
    case KEY_JOBS_TOPOLOGY: return "GPUs of workers";
    case KEY_JOBS_LEASE: return "workers by the end of their lease";
    case KEY_JOBS_LEASED: return "tasks by worker";
    case KEY_JOBS_STOP: return "tasks to be given back, by time";
    case KEY_JOBS_ENDED: return "tasks that have ended, by time";
    case KEY_JOBS_LOG: return "log lines of tasks";
    case KEY_JOBS_LOG_PLACE: return "positions of log lines";
    }
    return "";
}

static const char *access_text(enum key_access_kind kind)
{
    switch (kind) {
    case KEY_ACCESS_SWITCH: return "whether access control is on";
    case KEY_ACCESS_SERVER: return "grants on the server";
    case KEY_ACCESS_KEYS: return "grants on etcd's keys";
    case KEY_ACCESS_SUBJECT: return "subjects and their roles";
    case KEY_ACCESS_TENANT: return "tenants";
    case KEY_ACCESS_ON_TENANT: return "grants on tenants";
    case KEY_ACCESS_ROLE: return "roles";
    case KEY_ACCESS_TOKEN: return "hashes of tokens";
    case KEY_ACCESS_USER: return "users of etcd's API";
    case KEY_ACCESS_REVISION: return "counter of changes of these users";
    case KEY_ACCESS_AUDIT: return "audit records";
    case KEY_ACCESS_AUDIT_HEAD: return "end of the audit log";
    }
    return "";
}

static const char *etcd_text(char kind)
{
    switch (kind) {
    case 'c': return "counters of etcd's key space";
    case 'k': return "etcd's keys";
    case 'h': return "earlier versions of etcd's keys";
    case 'K': return "etcd's long keys";
    case 'H': return "earlier versions of etcd's long keys";
    case 'r': return "changes of etcd's keys by revision";
    case 'l': return "leases";
    case 'a': return "keys of leases";
    case 'd': return "leases by their expiry";
    case 't': return "clock of leases";
    case 'm': return "alarms";
    default: return "";
    }
}

const char *row_kind(struct str key, char out[ROW_KIND_SIZE])
{
    memset(out, 0, ROW_KIND_SIZE);
    if (key.size == 0)
        return "";
    out[0] = key.data[0];
    if (out[0] == 'M' || out[0] == 'W')
        return out[0] == 'M' ? "cluster facts" : "warehouses";
    if (out[0] == KEY_ERASURE)
        return "erasures";
    if (out[0] == KEY_OWNER || out[0] == KEY_BORROWED)
        return out[0] == KEY_OWNER ? "owners of warehouses" : "borrowed folders";
    size_t at = out[0] == 'C' ? KEY_IN_SIZE - 1 : 1;
    if (key.size <= at)
        return "";
    out[1] = key.data[at];
    bool has_parts = out[0] == 'C' && (out[1] == KEY_TABLE || out[1] == KEY_VIEW);
    if (has_parts && key.size >= KEY_PART_SIZE) {
        out[2] = key.data[KEY_PART_SIZE - 1];
        return part_text((enum key_part)out[2]);
    }
    switch (out[0]) {
    case 'C': return catalog_text((enum key_kind)out[1]);
    case 'J': return jobs_text((enum key_jobs_kind)out[1]);
    case 'A': return access_text((enum key_access_kind)out[1]);
    case 'E': return etcd_text(out[1]);
    default: return "";
    }
}
