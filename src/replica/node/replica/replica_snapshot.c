/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_snapshot.c - durable copies of the state: takes them, and installs received ones in place
 * of the log.
 *
 * Taking: a thread copies the state under a read transaction while the core continues. Two
 * snapshots are kept, and the log is cut only behind the older one. So if the newest snapshot is
 * damaged, the node recovers from the older one and the log. If the disk has no room for a third
 * snapshot, the older one is removed before the next is begun. If even then too little of the disk
 * would stay free, no snapshot is begun. The log then grows until writes are refused, which is
 * safe. A full disk under the state, which grows with each apply, is not.
 *
 * Installing (the snapshot is complete and durable in its folder):
 *   RESTORING  a thread makes a state from it beside the current one, however long that takes. The
 *              core continues: it votes, answers heartbeats, appends. If the log catches up
 *              meanwhile, or another snapshot is offered, this one is removed.
 *   WAIT_LOG   from here on consensus messages are dropped, until the log is idle.
 *   WRITING    WAL_INSTALL is written. Once it is durable, the new state replaces the old one, and
 *              the replica tells the consensus core.
 *
 * A state folder counts only if the log has a record of its installation. So a crash at any point
 * leaves either the old state with the old log, or both new. If the log recorded a snapshot of this
 * node at or behind that entry, it would look like the installation. So none is recorded while such
 * a folder may be unfinished.
 */
#include "replica/node/replica/replica_internal.h"

#include <inttypes.h>
#include <stdio.h>

enum { SNAPSHOTS_KEPT = 2, AWAITED_TIMES_MAX = 4, ARENA_MAX_BYTES = 256 << 20 };

/* The pause before the next attempt, after the disk had no room for the leader's snapshot. */
static const uint64_t no_space_pause_ns = UINT64_C(30000000000);

/* --- taking, any thread --- */

struct copying {
    struct replica *replica;
    struct replica_state *state;
};

static status copy_state(void *context, const char *folder, struct diag *diag,
                         struct kv_meta *out_meta)
{
    struct copying *copying = context;
    const struct state_driver *driver = copying->replica->options.driver;
    struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 16);
    struct str path = arena_printf(&arena, "%s/%s", folder, driver->file_name);
    status result = path.data == NULL ? FAIL(diag, NOMEM, "could not allocate a path")
                                      : driver->copy(copying->replica->env, copying->state->store,
                                                     path.data, diag, out_meta);
    arena_deinit(&arena);
    return result;
}

/* Checks the space for a copy and `more` bytes, after `gain` bytes are freed. On a small disk only
 * half of what is left must stay free, so that a small copy is possible and the log can be cut. */
static status check_space(struct replica *replica, struct kv_store *store, uint64_t more,
                          uint64_t gain, struct diag *diag)
{
    return snapshot_check_room(replica->env, replica->snapshots_path,
                               replica->options.driver->copy_size(store) + more, gain,
                               replica->options.node.disk_reserve_bytes, diag);
}

static uint64_t size_of(const struct snapshot *snapshot)
{
    uint64_t size = 0;
    for (size_t i = 0; i < snapshot->file_count; i++)
        size += snapshot->files[i].size_bytes;
    return size;
}

/* Whether it is useful, and safe, to remove all snapshots of this node but the newest. */
static bool can_drop_others(struct replica *replica, struct kv_store *store, struct arena *arena,
                            const struct snapshot_ref *refs, size_t count)
{
    const char *dir = replica->snapshots_path;
    struct snapshot newest = {.file_count = 0};
    struct snapshot found;
    uint64_t gain = 0;
    for (size_t i = 0; i < count; i++) {
        if (refs[i].index > replica->taking.applied ||
            !is_ok(snapshot_open(replica->env, arena, dir, refs[i].name, NULL, &found)))
            continue;
        if (refs[i].index == replica->taking.newest)
            newest = found;
        else
            gain += size_of(&found);
    }
    return newest.file_count > 0 && gain > 0 && is_ok(check_space(replica, store, 0, gain, NULL)) &&
           is_ok(snapshot_verify(replica->env, dir, &newest, NULL));
}

/*
 * The state, two copies and the next copy need four times the size of the state. A disk without
 * room for that would never get another copy, and the log would never be cut. So there the older
 * copy is removed first. The node can still recover from the newest copy, which is verified before,
 * and from the log, which reaches back to it, because it is only cut behind the older copy.
 */
static status make_space(struct replica *replica, struct kv_store *store, struct arena *arena,
                         struct diag *diag)
{
    struct snapshot_ref *refs;
    size_t count;
    status result = check_space(replica, store, 0, 0, diag);
    if (result.code != STATUS_NOSPACE || replica->taking.is_aside ||
        !is_ok(snapshot_list(replica->env, arena, replica->snapshots_path, NULL, &refs, &count)) ||
        !can_drop_others(replica, store, arena, refs, count))
        return result;
    for (size_t i = 0; i < count; i++)
        if (refs[i].index <= replica->taking.applied && refs[i].index != replica->taking.newest)
            TRY(snapshot_remove(replica->env, replica->snapshots_path, refs[i].name, diag));
    return check_space(replica, store, 0, 0, diag);
}

static status take(struct replica *replica, struct replica_state *state, struct diag *diag,
                   struct kv_meta *out)
{
    const struct replica_taking *taking = &replica->taking;
    /* Keep what members may be fetching, however many backups are taken. */
    const uint64_t spared[2] = {taking->newest, taking->is_aside ? taking->before : 0};
    struct copying copying = {replica, state};
    struct snapshot taken;
    struct arena arena;
    arena_init(&arena, allocator_heap(), ARENA_MAX_BYTES);
    status result = make_space(replica, state->store, &arena, diag);
    if (is_ok(result))
        result = snapshot_take(replica->env, &arena, replica->snapshots_path,
                               replica->identity.cluster.bytes, STR(""), copy_state, &copying, diag,
                               &taken);
    if (is_ok(result))
        result = snapshot_keep(replica->env, replica->snapshots_path, taken.meta.applied_index,
                               SNAPSHOTS_KEPT, spared, diag);
    if (is_ok(result))
        *out = taken.meta;
    arena_deinit(&arena);
    return result;
}

/* Without disk space the copy is tried again and again, but logged only once. */
static void log_failure(struct replica *replica, status result, const struct diag *diag)
{
    bool is_known = replica->snapshot_lacks_space && result.code == STATUS_NOSPACE;
    replica->snapshot_lacks_space = result.code == STATUS_NOSPACE;
    if (!is_known)
        LOG(replica->log, WARN, "snapshot.failed",
            "the state could not be copied; trying again later",
            CSTR("why", diag_message(diag, result.code)));
}

status replica_snapshot_take(struct replica *replica, struct diag *diag, uint64_t *out_index,
                             uint64_t *out_term)
{
    struct kv_meta meta = {0};
    uint64_t begin = replica->env->ops->monotonic_ns(replica->env);
    struct replica_state *state = replica__state_enter(replica);
    if (state == NULL)
        return FAIL(diag, UNAVAILABLE, "this node has no state yet");
    status result = take(replica, state, diag, &meta);
    replica__state_leave(state);
    uint64_t took = replica->env->ops->monotonic_ns(replica->env) - begin;
    metric_observe_ns(replica->metrics, METRIC_SNAPSHOT_DURATION,
                      metric_labels(is_ok(result) ? 0 : 1, 0, 0), took);
    if (!is_ok(result)) {
        log_failure(replica, result, diag);
        return result;
    }
    replica->snapshot_lacks_space = false;
    metric_set(replica->metrics, METRIC_SNAPSHOT_LAST_SUCCESS, metric_labels(0, 0, 0),
               (int64_t)replica->env->ops->wall_ns(replica->env));
    LOG(replica->log, INFO, "snapshot.taken", "a snapshot of the state is durable",
        U64("index", meta.applied_index), NS("took", took));
    *out_index = meta.applied_index;
    *out_term = meta.applied_term;
    return OK;
}

/* --- taking, core --- */

/* A snapshot copies the whole state. So a large state waits for more log, if the disk has room for
 * that log behind both snapshots. */
static uint64_t log_between_snapshots(struct replica *replica)
{
    const struct node_options *options = &replica->options.node;
    struct kv_store *store = replica_store(replica);
    uint64_t times = replica->options.driver->copy_size(store) / options->snapshot_state_bytes;
    uint64_t bytes = options->snapshot_after_bytes *
                     u64_min(times, UINT64_MAX / 4 / u64_max(options->snapshot_after_bytes, 1));
    return times > 1 && is_ok(check_space(replica, store, 2 * bytes, 0, NULL))
               ? bytes
               : options->snapshot_after_bytes;
}

/* The state and the disk are looked at again after each `snapshot_after_bytes`. */
static bool is_due(struct replica *replica, uint64_t bytes)
{
    uint64_t step = replica->options.node.snapshot_after_bytes;
    if (bytes < step)
        replica->snapshot_put_off_bytes = 0;
    if (bytes < u64_max(step, replica->snapshot_put_off_bytes))
        return false;
    replica->snapshot_put_off_bytes = u64_min(log_between_snapshots(replica), bytes + step);
    return bytes >= replica->snapshot_put_off_bytes;
}

/*
 * A living member may need what lies before the newest snapshot: it fetches that snapshot, or reads
 * the log up to there. The next snapshot would remove that part of the log, and the one after it
 * the snapshot. The member would begin again, and if it is slower than the snapshots come, never
 * end. So the next snapshot waits while the log has not grown too much and the disk has room. A
 * snapshot for a backup is taken all the same, but the replica tells neither the log nor the core.
 */
static bool is_awaited(struct replica *replica, uint64_t bytes)
{
    const uint64_t usual =
        u64_max(replica->options.node.snapshot_after_bytes, replica->snapshot_put_off_bytes);
    const struct raft_config *config = raft_config_now(replica->raft);
    struct raft_progress progress;
    bool is_behind = false;
    for (size_t i = 0; i < config->count && !is_behind; i++)
        is_behind = raft_progress_of(replica->raft, config->members[i].id, &progress) &&
                    progress.recently_active && progress.match < replica->snapshot_index;
    return is_behind && bytes / AWAITED_TIMES_MAX < usual &&
           is_ok(check_space(replica, replica_store(replica), usual * AWAITED_TIMES_MAX, 0, NULL));
}

/* A part of the log cannot be read any more. A single node gives that part up as soon as a snapshot
 * covers it. A member of a group repairs its log at its next start. */
static bool must_replace_log(const struct replica *replica)
{
    return atomic_load(&replica->log_damaged) && !replica->identity.grouped;
}

void replica__snapshot_round(struct replica *replica, uint64_t *deadline_ns)
{
    const uint64_t pause_ns = UINT64_C(1000000000);
    uint64_t bytes = atomic_load(&replica->log_bytes_since_snapshot);
    bool is_asked =
        replica->snapshot_needed || replica->snapshot_wanted || must_replace_log(replica);
    bool due = !replica->snapshot_running && is_due(replica, bytes);
    if (replica->snapshot_running || (!due && !is_asked))
        return;
    bool awaited = is_awaited(replica, bytes);
    due = due && !awaited;
    if (!due && !is_asked)
        return;
    if (!due && replica->now_ns < replica->snapshot_asked_ns + pause_ns) {
        *deadline_ns = u64_min(*deadline_ns, replica->snapshot_asked_ns + pause_ns);
        return;
    }
    replica->taking = (struct replica_taking){.newest = replica->snapshot_index,
                                              .before = replica->snapshot_before,
                                              .applied = raft_applied_index(replica->raft),
                                              .is_aside = awaited && !replica->snapshot_needed};
    /* Also after a failure: the next attempt waits until the log has grown as much again. */
    if (!replica->taking.is_aside)
        atomic_fetch_sub(&replica->log_bytes_since_snapshot, bytes);
    replica->snapshot_needed = replica->snapshot_wanted = false;
    replica->snapshot_asked_ns = replica->now_ns;
    replica->snapshot_running = true;
    replica->host->ops->take_snapshot(replica->host);
}

void replica_snapshot_wanted(struct replica *replica)
{
    replica->snapshot_wanted = true;
    replica->snapshot_asked_ns = 0;
}

/* How far the log may be cut: up to the older snapshot, so that the node can recover from that one
 * and the log. With a damaged log it could not. */
static uint64_t unneeded_before(const struct replica *replica, uint64_t index)
{
    if (must_replace_log(replica))
        return index + 1;
    return replica->snapshot_index == 0 ? 0 : replica->snapshot_index + 1;
}

/* Records the snapshot in the log. */
void replica_snapshot_taken(struct replica *replica, uint64_t index, uint64_t term)
{
    bool is_aside = replica->snapshot_running && replica->taking.is_aside;
    replica->snapshot_running = replica->snapshot_wanted = false;
    if (is_aside)
        return;
    replica->snapshot_needed = false; /* a follower that needs a newer one asks again */
    bool must_replace = must_replace_log(replica);
    if (must_replace) /* so that the log has time to give up the damaged part */
        replica->snapshot_asked_ns = replica__now(replica);
    bool is_known = index == replica->snapshot_index;
    if (index == 0 || index < replica->snapshot_index || (is_known && !must_replace) ||
        atomic_load(&replica->failed))
        return;
    if (index > raft_applied_index(replica->raft))
        return; /* a copy of the state that is just being installed */
    if (replica->install_phase != INSTALL_NONE && index >= replica->install_meta.applied_index)
        return; /* it would make a state folder look valid that may be unfinished */
    replica->pending_snapshot =
        (struct wal_record){.kind = WAL_SNAPSHOT, .index = index, .term = term};
    replica->pending_compact_before = unneeded_before(replica, index);
    if (is_known)
        return;
    replica->snapshot_before = replica->snapshot_index;
    replica->snapshot_index = index;
    replica->snapshot_term = term;
    struct raft_event event = {.type = RAFT_EVENT_SNAPSHOT_TAKEN, .index = index, .term = term};
    if (!is_ok(replica__step(replica, &event)))
        replica__fail(replica, "a snapshot was refused");
}

/* --- receiving --- */

/* The leader offers the snapshot again at once, as often as necessary. */
static void note_lack_of_space(struct replica *replica, bool lacks_space)
{
    replica->fetch_after_ns = lacks_space ? replica__now(replica) + no_space_pause_ns : 0;
}

static void give_up(struct replica *replica)
{
    struct raft_event event = {.type = RAFT_EVENT_SNAPSHOT_FAILED, .peer = replica->fetch_from};
    struct wire_message tell = {.type = WIRE_FETCH_FAILED, .to = replica->fetch_from};
    (void)replica__send(replica, &tell);
    (void)!is_ok(replica__step(replica, &event));
}

static status prepare_install(struct replica *replica, const char *name, struct diag *diag)
{
    struct snapshot snapshot;
    struct arena arena;
    arena_init(&arena, allocator_heap(), ARENA_MAX_BYTES);
    status result =
        snapshot_open(replica->env, &arena, replica->snapshots_path, name, diag, &snapshot);
    if (is_ok(result))
        result = replica__version_mark(replica, snapshot.meta.version, diag);
    if (is_ok(result)) {
        struct str path = snapshot_path(&arena, replica->snapshots_path, &snapshot, 0);
        mem_free(replica->install_path);
        replica->install_path = path.data == NULL ? NULL : mem_alloc(path.size + 1);
        if (replica->install_path == NULL)
            result = FAIL(diag, NOMEM, "could not allocate a path");
        else
            memcpy(replica->install_path, path.data, path.size + 1);
        replica->install_meta = snapshot.meta;
        replica->install_bytes = size_of(&snapshot);
        memcpy(replica->install_name, snapshot.name, sizeof(replica->install_name));
    }
    arena_deinit(&arena);
    return result;
}

/* --- installing --- */

static bool is_wanted(const struct replica *replica)
{
    return raft_wants_snapshot(replica->raft, replica->install_meta.applied_index);
}

/* Removes a received snapshot that will not be installed. Otherwise more of them could arrive
 * before this node takes a snapshot of its own and removes old ones. A snapshot of an entry that is
 * not applied here cannot be this node's own. */
static void remove_received(struct replica *replica, const char *name)
{
    uint64_t index = 0;
    if (!str_to_u64(str_slice(str_from(name), 0, 20), &index) ||
        index <= raft_applied_index(replica->raft))
        return;
    status result = snapshot_remove(replica->env, replica->snapshots_path, name, &replica->diag);
    if (!is_ok(result))
        LOG(replica->log, WARN, "snapshot.remove.failed",
            "a snapshot that is not needed could not be removed", CSTR("snapshot", name),
            CSTR("why", diag_message(&replica->diag, result.code)));
}

void replica_snapshot_received(struct replica *replica, const char *name, status result)
{
    if (!replica->fetching || !replica->started || atomic_load(&replica->failed))
        return;
    if (name != NULL && replica->install_phase != INSTALL_NONE) {
        if (replica->install_next[0] != '\0' && strcmp(replica->install_next, name) != 0)
            remove_received(replica, replica->install_next);
        (void)snprintf(replica->install_next, sizeof(replica->install_next), "%s", name);
        return;
    }
    if (name == NULL || !is_ok(prepare_install(replica, name, &replica->diag))) {
        replica->fetching = false;
        note_lack_of_space(replica, name == NULL && result.code == STATUS_NOSPACE);
        give_up(replica);
        return;
    }
    if (!is_wanted(replica)) { /* another one was offered meanwhile, and will arrive */
        remove_received(replica, replica->install_name);
        return;
    }
    replica->fetching = false;
    replica->install_phase = INSTALL_RESTORING;
    replica->host->ops->restore_snapshot(replica->host);
}

status replica_snapshot_restore(struct replica *replica, struct diag *diag)
{
    ASSERT(replica->install_phase == INSTALL_RESTORING && replica->install_state == NULL);
    status result =
        snapshot_check_room(replica->env, replica->snapshots_path, replica->install_bytes, 0,
                            replica->options.node.disk_reserve_bytes, diag);
    if (is_ok(result))
        result = replica__state_restore(replica, replica->install_path,
                                        replica->install_meta.applied_index, diag,
                                        &replica->install_state);
    bool is_known = replica->install_lacks_space && result.code == STATUS_NOSPACE;
    replica->install_lacks_space = result.code == STATUS_NOSPACE;
    if (!is_ok(result) && !is_known)
        LOG(replica->log, WARN, "snapshot.install.failed", "a received snapshot cannot be restored",
            CSTR("why", diag_message(diag, result.code)));
    return result;
}

/* Ends the installation, and begins the next one if another snapshot came meanwhile. */
static void abandon(struct replica *replica)
{
    char next[SNAPSHOT_NAME_SIZE];
    struct replica_state *state = replica->install_state;
    replica->install_state = NULL;
    replica->install_phase = INSTALL_NONE;
    if ((state != NULL && !is_ok(replica__state_discard(replica, state, &replica->diag))) ||
        replica->install_left)
        replica__fail(replica, "a state that was not installed cannot be removed");
    memcpy(next, replica->install_next, sizeof(next));
    replica->install_next[0] = '\0';
    if (next[0] != '\0')
        replica_snapshot_received(replica, next, OK);
}

void replica_snapshot_restored(struct replica *replica, bool succeeded)
{
    bool works = !atomic_load(&replica->failed) && !replica->state_diverged;
    ASSERT(replica->install_phase == INSTALL_RESTORING);
    note_lack_of_space(replica, !succeeded && replica->install_lacks_space);
    if (succeeded && works && is_wanted(replica)) {
        replica->install_phase = INSTALL_WAIT_LOG;
        return;
    }
    if (works && is_wanted(replica))
        give_up(replica);
    else if (works)
        remove_received(replica, replica->install_name);
    abandon(replica);
}

void replica__install_round(struct replica *replica)
{
    const struct kv_meta *meta = &replica->install_meta;
    if (replica->install_phase != INSTALL_WAIT_LOG || !replica__log_is_idle(replica) ||
        replica->pending_snapshot.index != 0)
        return;
    if (!is_wanted(replica)) {
        remove_received(replica, replica->install_name);
        abandon(replica);
        return;
    }
    const struct wal_record record = {
        .kind = WAL_INSTALL, .index = meta->applied_index, .term = meta->applied_term};
    replica->install_phase = INSTALL_WRITING;
    if (!is_ok(replica__log_push(replica, &record)))
        replica__fail(replica, "the log's queue cannot grow");
}

static status tell_core(struct replica *replica, struct arena *arena)
{
    struct raft_config config = {.count = 0};
    struct str members;
    bool found = false;
    struct raft_event event = {.type = RAFT_EVENT_SNAPSHOT_INSTALLED,
                               .index = replica->install_meta.applied_index,
                               .term = replica->install_meta.applied_term,
                               .config = &config};
    TRY(replica__members_read(replica, arena, &replica->diag, &members, &found));
    if (found)
        TRY(raft_config_decode(members, &replica->diag, &config));
    return replica__step(replica, &event);
}

void replica__install_written(struct replica *replica)
{
    uint64_t index = replica->install_meta.applied_index;
    struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 20);
    struct replica_state *made = replica->install_state;
    replica->install_phase = INSTALL_NONE;
    replica->install_state = NULL;
    replica->install_next[0] = '\0';
    if (!is_ok(replica__state_switch(replica, made)))
        replica__fail(replica, "the installed state cannot be read");
    replica->snapshot_before = 0;
    replica->snapshot_index = index;
    replica->snapshot_term = replica->install_meta.applied_term;
    replica->apply_last = index;
    if (!is_ok(tell_core(replica, &arena)))
        replica__fail(replica, "an installed snapshot was refused");
    arena_deinit(&arena);
    replica__payloads_reset(replica, index + 1);
    replica__clock_see(replica, replica->install_meta.stamp);
    replica__orphans_lose_sight(replica, index);
    LOG(replica->log, INFO, "snapshot.installed", "the state came from the leader's snapshot",
        U64("index", index));
    replica->host->ops->applied(replica->host);
}
