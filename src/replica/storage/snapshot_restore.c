/* SPDX-License-Identifier: Apache-2.0 */
/*
 * snapshot_restore.c - makes the state from a snapshot, applies one entry of changes, and makes the
 * first snapshot and the log.
 *
 * The changes are applied as the entry after the snapshot's last one, and the new log begins after
 * that entry. So the new cluster continues the old one's indexes, and no index stands for two
 * different states.
 */
#include "replica/storage/snapshot_restore.h"

#include "replica/storage/lmdb_store.h"
#include "replica/storage/wal.h"
#include "state/kv/keys.h"

enum { ARENA_MAX = 1 << 30 };
static const char data_file[] = "data.mdb";

struct restore {
    struct env *env;
    struct arena arena;
    const char *data;
    const uint8_t *cluster_id;
    uint64_t node_id;
    struct kv_store *store;
    struct snapshot_restored facts;
};

static status path_in(struct restore *r, const char *name, struct diag *diag, const char **out)
{
    struct str path = arena_printf(&r->arena, "%s/%s", r->data, name);
    if (path.data == NULL)
        return NO_MEMORY(diag);
    *out = path.data;
    return OK;
}

static status find_data_file(struct restore *r, const char *dir, const struct snapshot *snapshot,
                             struct diag *diag, const char **out)
{
    for (size_t i = 0; i < snapshot->file_count; i++) {
        if (!str_is(snapshot->files[i].name, data_file))
            continue;
        struct str path = snapshot_path(&r->arena, dir, snapshot, i);
        if (path.data == NULL)
            return NO_MEMORY(diag);
        *out = path.data;
        return OK;
    }
    return FAIL(diag, INVALID, "the snapshot %s/%s has no file %s", dir, snapshot->name, data_file);
}

static status open_state(struct restore *r, const char *dir, const char *name, struct diag *diag)
{
    struct snapshot snapshot;
    struct lmdb_store_options options = {0};
    const char *file = NULL;
    const char *state = NULL;
    TRY(snapshot_open(r->env, &r->arena, dir, name, diag, &snapshot));
    TRY(snapshot_verify(r->env, dir, &snapshot, diag));
    TRY(find_data_file(r, dir, &snapshot, diag, &file));
    TRY(path_in(r, "state", diag, &state));
    TRY(r->env->ops->boot_id(r->env, &r->arena, diag, &options.boot_id));
    TRY(lmdb_store_restore(r->env, file, state, &options, allocator_heap(), diag, &r->store));
    struct kv_meta meta = kv_store_meta(r->store);
    if (meta.applied_index != snapshot.meta.applied_index ||
        meta.digest.low != snapshot.meta.digest.low ||
        meta.digest.high != snapshot.meta.digest.high)
        return FAIL(diag, CORRUPT,
                    "the snapshot %s/%s contains another state than its manifest says", dir, name);
    return lmdb_store_verify(r->store, diag);
}

/* --- the changes --- */

static status raise_epoch(struct restore *r, struct kv_reader *reader, struct kv_batch *batch,
                          struct diag *diag)
{
    struct key key = key_cluster(STR("epoch"));
    struct str value = STR("0");
    bool found = false;
    uint64_t epoch = 0;
    TRY(kv_get(reader, key_str(&key), diag, &value, &found));
    if (found && !str_to_u64(value, &epoch))
        return FAIL(diag, CORRUPT, "the epoch of the snapshot is no number");
    r->facts.epoch = epoch + 1;
    struct str text = arena_printf(&r->arena, "%llu", (unsigned long long)r->facts.epoch);
    if (text.data == NULL)
        return NO_MEMORY(diag);
    return kv_put(batch, key_str(&key), text, diag);
}

/* Removes the rows of the old cluster's nodes. The new cluster's first member has no row yet, as
 * when a cluster is formed. */
static status forget_members(struct kv_reader *reader, struct kv_batch *batch, struct diag *diag)
{
    struct key key = key_cluster(STR("members"));
    struct str value;
    bool found = false;
    TRY(kv_get(reader, key_str(&key), diag, &value, &found));
    return found ? kv_delete(batch, key_str(&key), diag) : OK;
}

static bool is_promise(struct str key)
{
    if (key.size < KEY_IN_SIZE || key.data[0] != 'C')
        return false;
    char kind = key.data[KEY_IN_SIZE - 1];
    return kind == (char)KEY_IDEMPOTENCY || kind == (char)KEY_IDEMPOTENCY_EXPIRY;
}

static status forget_promises(struct restore *r, struct kv_reader *reader, struct kv_batch *batch,
                              struct diag *diag)
{
    struct kv_cursor *cursor = NULL;
    status result = OK;
    struct str key;
    struct str value;
    TRY(kv_scan_prefix(reader, &r->arena, STR("C"), diag, &cursor));
    for (bool found = true;;) {
        TRY_OUT(result, kv_next(cursor, diag, &key, &value, &found));
        if (!found)
            break;
        if (!is_promise(key))
            continue;
        TRY_OUT(result, kv_delete(batch, key, diag));
        r->facts.forgotten++;
    }
out:
    kv_close(cursor);
    return result;
}

static status build_changes(struct restore *r, struct kv_snapshot *snapshot, struct diag *diag,
                            struct kv_entry *out)
{
    struct kv_batch *batch = NULL;
    struct buf payload;
    TRY(kv_batch_create(&r->arena, NULL, diag, &batch));
    TRY(raise_epoch(r, &snapshot->reader, batch, diag));
    TRY(forget_members(&snapshot->reader, batch, diag));
    TRY(forget_promises(r, &snapshot->reader, batch, diag));
    buf_init(&payload, &r->arena, ARENA_MAX);
    hlc_stamp stamp = {snapshot->meta.stamp.value + 1};
    kv_payload_encode(batch, stamp, NULL, &payload);
    TRY(buf_finish(&payload, "the changes of a restore", diag));
    *out = (struct kv_entry){.index = snapshot->meta.applied_index + 1,
                             .term = u64_max(snapshot->meta.applied_term, 1),
                             .payload = buf_view(&payload)};
    return OK;
}

static status apply_changes(struct restore *r, struct diag *diag)
{
    struct kv_snapshot *snapshot = NULL;
    struct kv_entry entry = {0};
    TRY(kv_store_snapshot(r->store, diag, &snapshot));
    status result = build_changes(r, snapshot, diag, &entry);
    kv_snapshot_close(snapshot);
    TRY(result);
    TRY(kv_store_apply(r->store, &entry, 1, diag));
    r->facts.index = entry.index;
    r->facts.term = entry.term;
    r->facts.version = kv_store_meta(r->store).version;
    r->facts.rows = kv_store_meta(r->store).row_count;
    return OK;
}

/* --- what the node starts from --- */

static status write_files(void *context, const char *folder, struct diag *diag,
                          struct kv_meta *out_meta)
{
    struct restore *r = context;
    struct str path = arena_printf(&r->arena, "%s/%s", folder, data_file);
    if (path.data == NULL)
        return NO_MEMORY(diag);
    return lmdb_store_copy(r->store, path.data, diag, out_meta);
}

static status first_snapshot(struct restore *r, struct diag *diag)
{
    const char *dir = NULL;
    struct snapshot taken;
    TRY(path_in(r, "snapshots", diag, &dir));
    TRY(snapshot_start(r->env, dir, diag));
    return snapshot_take(r->env, &r->arena, dir, r->cluster_id, STR(""), write_files, r, diag,
                         &taken);
}

static status first_log(struct restore *r, struct diag *diag)
{
    const char *dir = NULL;
    struct wal *wal = NULL;
    struct wal_options options = {.create = true, .node_id = r->node_id};
    memcpy(options.cluster_id, r->cluster_id, WAL_CLUSTER_ID_SIZE);
    TRY(path_in(r, "wal", diag, &dir));
    TRY(wal_open(r->env, dir, &options, diag, &wal));
    status result = OK;
    if (wal_state(wal).term > 0) {
        result = FAIL(diag, ALREADY_EXISTS, "there is a log in %s", dir);
    } else {
        const struct wal_record records[] = {
            {.kind = WAL_HARD_STATE, .term = r->facts.term},
            {.kind = WAL_INSTALL, .index = r->facts.index, .term = r->facts.term}};
        result = wal_append(wal, records, COUNTOF(records), diag);
    }
    wal_close(wal);
    return result;
}

static status restore_all(struct restore *r, const char *dir, const char *name, struct diag *diag)
{
    TRY(open_state(r, dir, name, diag));
    TRY(apply_changes(r, diag));
    TRY(first_snapshot(r, diag));
    return first_log(r, diag);
}

status snapshot_restore(struct env *env, const char *dir, const char *name, const char *data,
                        const uint8_t cluster_id[SNAPSHOT_CLUSTER_ID_SIZE], uint64_t node_id,
                        struct diag *diag, struct snapshot_restored *out)
{
    struct restore r = {.env = env, .data = data, .cluster_id = cluster_id, .node_id = node_id};
    arena_init(&r.arena, allocator_heap(), (size_t)2 * ARENA_MAX);
    status result = restore_all(&r, dir, name, diag);
    if (r.store != NULL) {
        status closed = lmdb_store_close(r.store, is_ok(result) ? diag : NULL);
        if (is_ok(result))
            result = closed;
    }
    arena_deinit(&r.arena);
    if (is_ok(result))
        *out = r.facts;
    return result;
}
