/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica.c - opens and closes a replica, forms or joins a cluster, and reports the status.
 */
#include "replica/node/replica/replica_internal.h"

#include <stdio.h>

struct node_options node_options_default(void)
{
    return (struct node_options){.tasks_max = 8192,
                                 .inflight_bytes_max = UINT64_C(256) << 20,
                                 .snapshot_after_bytes = UINT64_C(512) << 20,
                                 .snapshot_state_bytes = UINT64_C(2) << 30,
                                 .disk_reserve_bytes = UINT64_C(256) << 20};
}

static void fill_defaults(struct node_options *options)
{
    if (options->election_timeout_ns == 0)
        options->election_timeout_ns = REPLICA_ELECTION_TIMEOUT_NS;
    if (options->heartbeat_ns == 0)
        options->heartbeat_ns = UINT64_C(50000000);
    if (options->retain_entries == 0)
        options->retain_entries = REPLICA_RETAIN_ENTRIES;
    if (options->reads_max == 0)
        options->reads_max = 65536;
    if (options->snapshots_max == 0)
        options->snapshots_max = 4096;
    if (options->forwards_max == 0)
        options->forwards_max = 8192;
    if (options->forward_bytes_max == 0)
        options->forward_bytes_max = UINT64_C(256) << 20;
    if (options->message_bytes_max == 0)
        options->message_bytes_max = UINT64_C(65) << 20;
}

status replica_check_options(const struct node_options *options, struct diag *diag)
{
    if (options->heartbeat_ns * 2 > options->election_timeout_ns)
        return FAIL(diag, INVALID, "the heartbeat must be at most half of the election timeout");
    if (options->lease_ns != 0 && options->lease_ns >= options->election_timeout_ns)
        return FAIL(diag, INVALID, "the read lease must be shorter than the election timeout");
    return OK;
}

static status allocate_queues(struct replica *replica, struct diag *diag)
{
    replica->proposals = mem_zalloc(sizeof(struct raft_entry) * REPLICA_ROUND_MAX);
    replica->collected = mem_zalloc(sizeof(struct node_task *) * REPLICA_ROUND_MAX);
    replica->applies = mem_zalloc(sizeof(struct kv_entry) * REPLICA_APPLY_MAX);
    if (replica->proposals == NULL || replica->collected == NULL || replica->applies == NULL)
        return FAIL(diag, NOMEM, "could not allocate the replica's queues");
    return kv_inflight_create(allocator_heap(), diag, &replica->inflight);
}

/* A new folder is durable only after its parent was synced. */
static status sync_parent(struct replica *replica, struct diag *diag)
{
    struct str folder = str_from(replica->folder);
    while (folder.size > 1 && folder.data[folder.size - 1] == '/')
        folder.size--;
    ptrdiff_t slash = str_rfind(folder, '/');
    struct str parent = slash < 0 ? STR(".") : str_slice(folder, 0, slash == 0 ? 1 : (size_t)slash);
    char *path = mem_zalloc(parent.size + 1);
    if (path == NULL)
        return FAIL(diag, NOMEM, "could not allocate paths");
    memcpy(path, parent.data, parent.size);
    status result = replica->env->ops->dir_sync(replica->env, path, diag);
    mem_free(path);
    return result;
}

static status open_folder(struct replica *replica, struct diag *diag)
{
    struct str dir = replica->options.node.data_dir;
    char *lock_path = NULL;
    replica->folder = mem_zalloc(dir.size + 1);
    if (replica->folder == NULL)
        return FAIL(diag, NOMEM, "could not allocate paths");
    memcpy(replica->folder, dir.data, dir.size);
    lock_path = replica__join(replica->folder, "lock", diag);
    replica->wal_path = replica__join(replica->folder, "wal", diag);
    replica->snapshots_path = replica__join(replica->folder, "snapshots", diag);
    status result = OK;
    if (lock_path == NULL || replica->wal_path == NULL || replica->snapshots_path == NULL)
        TRY_OUT(result, FAIL(diag, NOMEM, "could not allocate paths"));
    TRY_OUT(result, replica->env->ops->mkdir(replica->env, replica->folder, diag));
    TRY_OUT(result, sync_parent(replica, diag));
    result = replica->env->ops->file_lock(replica->env, lock_path, diag, &replica->lock_file);
out:
    mem_free(lock_path);
    return result;
}

static status open_parts(struct replica *replica, struct diag *diag)
{
    const struct node_options *node = &replica->options.node;
    TRY(replica_check_options(node, diag));
    TRY(form_init(&replica->form, node->name, node->peers, diag));
    TRY(allocate_queues(replica, diag));
    TRY(open_folder(replica, diag));
    TRY(replica__identity_find(replica, diag));
    return replica->identity.has_cluster ? replica__recover(replica, diag) : OK;
}

status replica_open(struct env *env, const struct replica_options *options,
                    struct replica_host *host, struct log *log, struct metrics *metrics,
                    struct diag *diag, struct replica **out)
{
    uint64_t seed;
    struct replica *replica = mem_zalloc(sizeof(*replica));
    if (replica == NULL)
        return FAIL(diag, NOMEM, "could not allocate a replica");
    replica->env = env;
    replica->log = log;
    replica->metrics = metrics;
    replica->host = host;
    replica->options = *options;
    replica->raft_deadline_ns = UINT64_MAX;
    fill_defaults(&replica->options.node);
    arena_init(&replica->scratch, allocator_heap(),
               replica__message_bytes_max(replica) + 16 * (size_t)NODE_ENVELOPE_BYTES);
    arena_init(&replica->rise.arena, allocator_heap(), 1 << 20);
    env->ops->random(env, &seed, sizeof(seed));
    prng_init(&replica->prng, seed);
    replica->next_id = prng_u64(&replica->prng) >> 16;
    status result = open_parts(replica, diag);
    if (is_ok(result))
        *out = replica;
    else
        replica_close(replica);
    return result;
}

static void free_held(struct replica *replica)
{
    while (replica->held_head != NULL) {
        struct replica_held *held = replica->held_head;
        replica->held_head = held->next;
        mem_free(held);
    }
}

void replica_close(struct replica *replica)
{
    if (replica == NULL)
        return;
    kv_snapshot_close(replica->base);
    kv_inflight_destroy(replica->inflight);
    raft_destroy(replica->raft);
    replica__payloads_deinit(replica);
    replica__log_deinit(replica);
    free_held(replica);
    wal_close(replica->wal);
    replica__state_close_retired(replica, true);
    if (replica->lock_file != NULL)
        replica->env->ops->file_close(replica->env, replica->lock_file);
    for (size_t i = 0; i < replica->peer_count; i++)
        replica__pieces_forget(&replica->peers[i]);
    mem_free(replica->proposals);
    mem_free(replica->collected);
    mem_free(replica->applies);
    mem_free(replica->folder);
    mem_free(replica->wal_path);
    mem_free(replica->snapshots_path);
    mem_free(replica->install_path);
    arena_deinit(&replica->scratch);
    arena_deinit(&replica->rise.arena);
    mem_free(replica);
}

/* --- to which cluster it belongs --- */

bool replica_has_cluster(const struct replica *replica)
{
    return replica->identity.has_cluster;
}

status replica_load(struct replica *replica, struct diag *diag)
{
    ASSERT(replica->identity.has_cluster && !replica->started && replica->raft == NULL);
    status result = replica__recover(replica, diag);
    if (is_ok(result))
        return OK;
    replica__unload(replica);
    if (status_class_of(result.code) != CLASS_RETRY)
        replica__fail(replica, diag_message(diag, result.code));
    return result;
}

static status belong(struct replica *replica, struct uuid cluster, bool joined, struct diag *diag)
{
    struct replica_identity *identity = &replica->identity;
    const struct replica_identity before = *identity;
    ASSERT(!identity->has_cluster && !replica->started);
    identity->cluster = cluster;
    uuid_format(cluster, identity->cluster_text);
    identity->cluster_text[UUID_TEXT_SIZE] = '\0';
    identity->has_cluster = true;
    identity->joined = joined;
    identity->grouped = joined;
    identity->version = joined ? 0 : replica__version_goal(replica);
    status result = replica__identity_write(replica, diag);
    if (is_ok(result))
        return replica_load(replica, diag);
    *identity = before; /* nothing depends on it yet; the next attempt writes it again */
    return result;
}

status replica_form(struct replica *replica, struct diag *diag)
{
    return belong(replica, uuid_v4(&replica->prng), false, diag);
}

status replica_adopt(struct replica *replica, const uint8_t cluster_id[WAL_CLUSTER_ID_SIZE],
                     struct diag *diag)
{
    struct uuid cluster;
    memcpy(cluster.bytes, cluster_id, WAL_CLUSTER_ID_SIZE);
    return belong(replica, cluster, true, diag);
}

status replica_start(struct replica *replica, struct diag *diag)
{
    struct raft_event start = {.type = RAFT_EVENT_START};
    struct raft_event snapshot = {.type = RAFT_EVENT_SNAPSHOT_TAKEN,
                                  .index = replica->snapshot_index,
                                  .term = replica->snapshot_term};
    ASSERT(replica->raft != NULL && !replica->started);
    if (!is_ok(replica__step(replica, &start)))
        return FAIL(diag, INTERNAL, "the consensus core did not start: %s",
                    diag_message(&replica->diag, STATUS_INTERNAL));
    replica->started = true;
    replica->traced_after = raft_last_index(replica->raft);
    if (replica->snapshot_index != 0 && !is_ok(replica__step(replica, &snapshot)))
        return FAIL(diag, INTERNAL, "the consensus core refused a snapshot");
    return OK;
}

/* --- looking --- */

const struct raft *replica_raft(const struct replica *replica)
{
    return replica->raft;
}

struct wal *replica_wal(const struct replica *replica)
{
    return replica->wal;
}

const char *replica_snapshots_path(const struct replica *replica)
{
    return replica->snapshots_path;
}

uint64_t replica_id(const struct replica *replica)
{
    return replica->identity.node_id;
}

struct uuid replica_cluster(const struct replica *replica)
{
    return replica->identity.cluster;
}

bool replica_has_failed(const struct replica *replica)
{
    return atomic_load(&replica->failed);
}

bool replica_is_stopped(const struct replica *replica)
{
    return atomic_load(&replica->failed) || replica->state_diverged;
}

uint64_t replica_log_writes(struct replica *replica)
{
    return atomic_load(&replica->log_writes);
}
