/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_recover.c - from the files on disk to a consensus core that is ready to start.
 *
 * The folder of a node:
 *   lock          held while the node runs
 *   node.json     the ids of the node and its cluster (replica_identity.c)
 *   wal/          the log; with the snapshots it is the authoritative copy
 *   snapshots/    durable states at some index
 *   state*        the applied state: a cache, removed when another boot left it unclean
 *
 * R1  The state is used only if it is trusted and the log continues it without a gap; else it is
 *     rebuilt from the newest valid snapshot and the log, or, when neither reaches back far enough,
 *     the node refuses to start.
 * R2  A group of one is its own majority: every durable entry is committed, so recovery applies all
 *     of them. In a group of several it applies those that the log knows to be committed. The core
 *     gets the later ones, with some applied ones for followers, and applies them when it learns
 *     that they are committed.
 * R3  In a group of several a damaged log is kept as far as it can be read. The core remembers how
 *     far the log reached until the leader has repaired it. A node whose log has lost votes takes
 *     no part any more.
 * R4  A log that was closed in order is not read as a whole when it is opened. If recovery then
 *     cannot read a part that it needs, the log is opened again and verified as a whole, so that R3
 *     holds.
 */
#include "replica/node/replica/replica_internal.h"
#include "replica/storage/snapshot.h"

#include <inttypes.h>

enum { RECOVER_CHUNK_BYTES = 8 << 20, ENTRIES_SPARE = 128 };

/* --- the log --- */

static status open_log(struct replica *replica, bool verify, struct diag *diag)
{
    struct wal_options options = {.create = !replica->identity.initialized,
                                  .segment_size_bytes = replica->options.node.segment_size_bytes,
                                  .node_id = replica->identity.node_id,
                                  .keep_damaged = replica->identity.grouped,
                                  .verify = verify};
    memcpy(options.cluster_id, replica->identity.cluster.bytes, WAL_CLUSTER_ID_SIZE);
    status result = wal_open(replica->env, replica->wal_path, &options, diag, &replica->wal);
    if (result.code != STATUS_NOT_FOUND)
        return result;
    if (diag != NULL)
        diag_reset(diag); /* the messages below are more precise than "no such log" */
    if (replica->identity.grouped)
        return FAIL(diag, CORRUPT,
                    "the write-ahead log is gone although this node has run before; start the node "
                    "with an empty data folder, it joins the cluster as a new member");
    return FAIL(diag, CORRUPT,
                "the write-ahead log is gone although this node has run before; restore the data "
                "folder from a backup");
}

/* An operator who wants to return to the previous version must know this. */
static void say_converted(const struct replica *replica)
{
    uint32_t from = wal_stats(replica->wal).converted_from;
    if (from != 0)
        LOG(replica->log, INFO, "wal.converted",
            "the log has a new format; earlier versions of tarn refuse it from now on",
            U64("from", from));
}

static status check_damage(struct replica *replica, struct diag *diag)
{
    struct wal_state log = wal_state(replica->wal);
    if (wal_stats(replica->wal).salvaged)
        LOG(replica->log, WARN, "wal.damaged",
            "the log is damaged; what is missing comes from the leader",
            CSTR("what", wal_damage(replica->wal)), U64("last_index", log.last_index),
            U64("lost_index", log.lost_index));
    if (!wal_hard_state_is_lost(&log))
        return OK;
    return FAIL(diag, CORRUPT,
                "the newest part of the log is lost, and with it perhaps votes: this node must not "
                "take part any more; start it with an empty data folder, it joins the cluster as a "
                "new member");
}

static status say_ahead(const struct replica *replica, uint64_t applied, uint64_t last,
                        struct diag *diag)
{
    return FAIL(diag, CORRUPT,
                "the state has applied entry %" PRIu64 " but the log ends at %" PRIu64
                ": acknowledged writes are missing from %s; %s",
                applied, last, replica->wal_path,
                replica->identity.grouped
                    ? "start the node with an empty data folder, it joins the cluster as a new "
                      "member"
                    : "restore it from a backup");
}

static status check_continuity(const struct replica *replica, struct diag *diag)
{
    struct wal_state log = wal_state(replica->wal);
    struct kv_meta state = replica__meta(replica);
    if (state.applied_index > log.last_index)
        return say_ahead(replica, state.applied_index, log.last_index, diag);
    if (log.first_index > state.applied_index + 1)
        return FAIL(diag, CORRUPT,
                    "the state ends at entry %" PRIu64 " but the log begins at %" PRIu64
                    ", and no snapshot is between them; restore the data folder from a backup",
                    state.applied_index, log.first_index);
    return OK;
}

/* If damage of the log has taken entries that the state has applied, the state is rebuilt without
 * them. The leader sends them again. */
static status fit_state_to_damage(struct replica *replica, struct diag *diag)
{
    struct wal_state log = wal_state(replica->wal);
    if (replica__meta(replica).applied_index <= log.last_index || log.lost_term == 0)
        return OK;
    return replica__state_rebuild(replica, log.snapshot_index, diag);
}

/* --- replay --- */

struct replay {
    struct replica *replica;
    struct arena arena;
    size_t count;
    size_t bytes;
    uint64_t applied;   /* by the state that was found */
    uint64_t committed; /* at least that */
    bool has_base;
    struct raft_hard_state hard;
};

static status flush(struct replay *replay, struct diag *diag)
{
    struct replica *replica = replay->replica;
    if (replay->count == 0)
        return OK;
    TRY(kv_store_apply(replica_store(replica), replica->applies, replay->count, diag));
    TRY(raft_restore_applied(replica->raft, replica->applies[replay->count - 1].index, diag));
    arena_reset(&replay->arena);
    replay->count = 0;
    replay->bytes = 0;
    return OK;
}

static status payload_of(struct replay *replay, const struct raft_entry *entry, struct diag *diag,
                         struct str *out)
{
    *out = entry->kind == RAFT_ENTRY_COMMAND ? entry->payload : (struct str){"", 0};
    if (entry->kind != RAFT_ENTRY_CONFIG)
        return OK;
    return replica__members_payload(replay->replica, entry->payload, &replay->arena, diag, out);
}

/* Applies entries in large transactions. The core has the entry already. */
static status apply(struct replay *replay, const struct raft_entry *entry, struct diag *diag)
{
    bool is_config = entry->kind == RAFT_ENTRY_CONFIG;
    struct str payload;
    if (is_config)
        TRY(flush(replay, diag)); /* its row carries the stamp of the entry before it */
    TRY(payload_of(replay, entry, diag, &payload));
    replay->replica->applies[replay->count++] =
        (struct kv_entry){entry->index, entry->term, payload};
    replay->bytes += payload.size;
    if (!is_config && replay->count < REPLICA_APPLY_MAX && replay->bytes < RECOVER_CHUNK_BYTES)
        return OK;
    return flush(replay, diag);
}

/* For a group of one: applies every entry. */
static status visit_alone(void *context, const struct wal_record *record, struct diag *diag)
{
    struct replay *replay = context;
    struct replica *replica = replay->replica;
    struct raft_entry entry = {.index = record->index,
                               .term = record->term,
                               .kind = (enum raft_entry_kind)record->entry_kind};
    /* The core may keep applied entries for those who join later. */
    if (!replica__payload_copy(record->payload, &entry.payload))
        return NO_MEMORY(diag);
    status result = raft_restore_entry(replica->raft, &entry, diag);
    replica__payloads_settle(replica, &entry, 1);
    TRY(result);
    return apply(replay, &entry, diag);
}

/* Applies the remaining entries, and frees. */
static status finish(struct replay *replay, status result, struct diag *diag)
{
    uint64_t before = replay->applied;
    if (is_ok(result))
        result = flush(replay, diag);
    arena_deinit(&replay->arena);
    uint64_t applied = raft_applied_index(replay->replica->raft);
    if (is_ok(result) && applied > before)
        LOG(replay->replica->log, INFO, "log.replayed", "the log was replayed into the state",
            U64("from", before + 1), U64("to", applied));
    return result;
}

static status replay_alone(struct replica *replica, struct raft_hard_state hard, struct diag *diag)
{
    struct kv_meta state = replica__meta(replica);
    struct replay replay = {.replica = replica, .applied = state.applied_index};
    TRY(raft_restore(replica->raft, hard, state.applied_index, state.applied_term, diag));
    arena_init(&replay.arena, allocator_heap(), SIZE_MAX / 2);
    return finish(
        &replay, wal_read(replica->wal, state.applied_index + 1, visit_alone, &replay, diag), diag);
}

static status restore_members(struct replica *replica, uint64_t applied, struct diag *diag)
{
    struct raft_config config;
    struct str members;
    bool found = false;
    struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 20);
    status result = replica__members_read(replica, &arena, diag, &members, &found);
    if (is_ok(result) && found)
        result = raft_config_decode(members, diag, &config);
    if (is_ok(result) && found)
        result = raft_restore_config(replica->raft, &config, applied, diag);
    arena_deinit(&arena);
    return result;
}

static status begin_at(struct replay *replay, uint64_t index, uint64_t term, struct diag *diag)
{
    struct replica *replica = replay->replica;
    replay->has_base = true;
    replica->payloads.first = index + 1;
    replica->payloads.last = index;
    TRY(raft_restore(replica->raft, replay->hard, index, term, diag));
    return restore_members(replica, replay->applied, diag);
}

/* For a group of several: puts entries into the core's memory. Of the first one perhaps only the
 * term. */
static status visit_grouped(void *context, const struct wal_record *record, struct diag *diag)
{
    struct replay *replay = context;
    struct replica *replica = replay->replica;
    struct raft_entry entry = {.index = record->index,
                               .term = record->term,
                               .kind = (enum raft_entry_kind)record->entry_kind};
    struct kv_payload payload;
    if (!replay->has_base)
        return begin_at(replay, entry.index, entry.term, diag);
    if (!replica__payload_copy(record->payload, &entry.payload))
        return NO_MEMORY(diag);
    if (entry.kind == RAFT_ENTRY_COMMAND && is_ok(kv_payload_open(entry.payload, NULL, &payload)))
        replica__clock_see(replica, payload.stamp);
    status result = raft_restore_entry(replica->raft, &entry, diag);
    replica__payloads_settle(replica, &entry, 1);
    TRY(result);
    if (entry.index == replay->applied)
        return raft_restore_applied(replica->raft, replay->applied, diag);
    bool is_due = entry.index > replay->applied && entry.index <= replay->committed;
    return is_due ? apply(replay, &entry, diag) : OK;
}

static status replay_grouped(struct replica *replica, struct raft_hard_state hard,
                             struct diag *diag)
{
    struct wal_state log = wal_state(replica->wal);
    struct kv_meta state = replica__meta(replica);
    struct replay replay = {.replica = replica,
                            .applied = state.applied_index,
                            .committed = log.committed_index,
                            .hard = hard};
    uint64_t applied = state.applied_index;
    uint64_t retain = replica->options.node.retain_entries;
    uint64_t wanted = applied > retain ? applied - retain : 0;
    uint64_t from = u64_max(wanted, log.first_index);
    if (log.first_index == 1 && wanted == 0) {
        TRY(begin_at(&replay, 0, 0, diag));
        from = 1;
    } else if (from > applied) { /* nothing that is applied is left in the log */
        TRY(begin_at(&replay, applied, state.applied_term, diag));
        from = applied + 1;
    }
    arena_init(&replay.arena, allocator_heap(), SIZE_MAX / 2);
    return finish(&replay, wal_read(replica->wal, from, visit_grouped, &replay, diag), diag);
}

static void restore_damage(struct replica *replica)
{
    struct wal_state log = wal_state(replica->wal);
    if (log.lost_term != 0)
        raft_restore_damage(replica->raft, log.lost_index, log.lost_term, 0);
}

/* --- the core --- */

static status create_core(struct replica *replica, uint64_t unapplied, struct diag *diag)
{
    const struct node_options *node = &replica->options.node;
    struct raft_config config;
    struct arena arena;
    bool alone = node->peer_listen.size == 0 && !replica->identity.grouped;
    uint32_t entries = (uint32_t)u64_min(unapplied + REPLICA_ENTRIES_MAX, UINT32_MAX / 4);
    arena_init(&arena, allocator_heap(), 1 << 16);
    status result = replica__config_initial(replica, &arena, diag, &config);
    struct raft_options options = {.id = replica->identity.node_id,
                                   .config = &config,
                                   .entries_max = entries,
                                   .retain_entries = alone ? 0 : node->retain_entries,
                                   .retain_bytes = alone ? 0 : REPLICA_RETAIN_BYTES,
                                   .unapplied_bytes_max = node->inflight_bytes_max,
                                   .reads_max = REPLICA_READS_MAX,
                                   .election_timeout_ns = node->election_timeout_ns,
                                   .heartbeat_ns = node->heartbeat_ns,
                                   .news_delay_ns = REPLICA_NEWS_DELAY_NS,
                                   .lost_jitter_ns = node->heartbeat_ns / 2,
                                   .lease_ns = node->lease_ns,
                                   .drift_ppm = 1000,
                                   .append_bytes_max = 1 << 20,
                                   .inflight_max = 64,
                                   .read_entries_max = REPLICA_READ_ENTRIES_MAX,
                                   .random_seed = prng_u64(&replica->prng)};
    if (is_ok(result))
        result = raft_create(allocator_heap(), &options, diag, &replica->raft);
    arena_deinit(&arena);
    TRY(result);
    return replica__payloads_init(replica, (uint64_t)entries + ENTRIES_SPARE,
                                  replica__meta(replica).applied_index + 1, diag);
}

/* Finds the newest snapshot for the core, which may offer it to followers. */
static status find_snapshot(struct replica *replica, struct diag *diag)
{
    struct snapshot_ref *refs;
    size_t count;
    struct arena arena;
    uint64_t limit = raft_applied_index(replica->raft);
    arena_init(&arena, allocator_heap(), 1 << 20);
    status result =
        snapshot_list(replica->env, &arena, replica->snapshots_path, diag, &refs, &count);
    for (size_t i = 0; is_ok(result) && i < count && replica->snapshot_index == 0; i++)
        if (refs[i].index <= limit) {
            replica->snapshot_index = refs[i].index;
            replica->snapshot_term = refs[i].term;
        }
    arena_deinit(&arena);
    return result;
}

static status load(struct replica *replica, struct diag *diag)
{
    struct wal_state log = wal_state(replica->wal);
    const struct raft_hard_state hard = {log.term, log.vote};
    bool grouped = replica->identity.grouped;
    say_converted(replica);
    TRY(check_damage(replica, diag));
    TRY(replica__state_open(replica, grouped ? log.snapshot_index : UINT64_MAX, diag));
    TRY(fit_state_to_damage(replica, diag));
    TRY(check_continuity(replica, diag));
    uint64_t applied = replica__meta(replica).applied_index;
    replica__clock_see(replica, replica__meta(replica).stamp);
    uint64_t committed = u64_max(applied, log.committed_index);
    TRY(create_core(replica, grouped ? log.last_index - committed : 0, diag));
    TRY(grouped ? replay_grouped(replica, hard, diag) : replay_alone(replica, hard, diag));
    restore_damage(replica);
    replica__payloads_release(replica);
    return OK;
}

void replica__unload(struct replica *replica)
{
    raft_destroy(replica->raft);
    replica->raft = NULL;
    replica__payloads_deinit(replica);
    wal_close(replica->wal);
    replica->wal = NULL;
    replica__state_close_retired(replica, true);
    replica->snapshot_index = replica->snapshot_term = replica->snapshot_before = 0;
}

static status recover(struct replica *replica, bool verify, struct diag *diag)
{
    TRY(snapshot_start(replica->env, replica->snapshots_path, diag));
    TRY(open_log(replica, verify, diag));
    if (!replica->identity.initialized) {
        replica->identity.initialized = true;
        status result = replica__identity_write(replica, diag);
        replica->identity.initialized = is_ok(result);
        TRY(result);
    }
    TRY(load(replica, diag));
    replica__clock_see(replica, replica__meta(replica).stamp);
    replica->apply_last = raft_applied_index(replica->raft);
    TRY(find_snapshot(replica, diag));
    return replica__renew_base(replica);
}

/* If a log that was opened without a full check proves unreadable, recovery starts again and
 * verifies all of it (R4). */
status replica__recover(struct replica *replica, struct diag *diag)
{
    struct diag first = {.count = 0};
    status result = recover(replica, false, &first);
    bool is_damaged = result.code == STATUS_CORRUPT || result.code == STATUS_IO;
    if (is_damaged && replica->wal != NULL && wal_stats(replica->wal).resumed) {
        replica__unload(replica);
        return recover(replica, true, diag);
    }
    if (!is_ok(result) && diag != NULL)
        *diag = first;
    return result;
}
