/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * cluster.h - several consensus cores in one thread: a network that can be cut, held and reordered,
 * disks that write when told and lose the rest in a crash, and a judge that watches every step.
 *
 * The judge fails the test when two nodes lead one term, when two nodes apply different entries at
 * one index, or when a leader lacks an entry that was applied somewhere.
 */
#include "base/arena.h"
#include "base/prng.h"
#include "replica/raft/raft.h"

enum {
    CLUSTER_MAX = 7,
    CLUSTER_PACKETS = 4096,
    CLUSTER_ENTRIES = 4096,
    CLUSTER_WRITES = 256,
    CLUSTER_READS = 64,
    TIMEOUT_NS = 1000,
    HEARTBEAT_NS = 100
};

struct disk_write {
    uint64_t sequence;
    struct raft_hard_state hard;
    uint64_t truncate_from;
    uint64_t first;
    struct raft_entry *entries;
    uint32_t count;
};

struct held_message { /* waits for the disk */
    uint64_t sequence;
    struct raft_message message;
};

struct cluster_node {
    struct raft *raft; /* NULL: down */
    uint64_t id;
    struct raft_update update; /* of the newest step; its arrays are gone */
    struct diag diag;
    bool slow_disk; /* writes stay until cluster_write() */
    bool no_apply;
    bool no_fetch; /* offered snapshots are not fetched by themselves */

    struct raft_hard_state hard; /* durable */
    struct raft_entry entries[CLUSTER_ENTRIES];
    uint64_t base_index;
    uint64_t base_term;
    uint64_t last;
    uint64_t ghost_index; /* the log's end before it was damaged, 0: never */
    uint64_t ghost_term;
    struct raft_config base_config;

    struct disk_write writes[CLUSTER_WRITES];
    uint32_t write_count;
    uint64_t asked; /* newest sequence */
    uint64_t written;
    struct held_message held[CLUSTER_PACKETS];
    uint32_t held_count;

    uint64_t applied;
    struct raft_config config; /* as applied */
    uint64_t config_index;
    uint64_t snapshot_index;
    uint64_t snapshot_term;
    struct raft_config snapshot_config;
    uint64_t fetch_from;
    uint64_t read_peer; /* for whom its log is to be read; 0: nobody, or the test has answered */
    uint64_t read_index;
    uint64_t read_last;
    struct raft_read reads[CLUSTER_READS];
    uint32_t read_count;
    bool snapshot_was_needed;
    uint64_t deadline_ns;
};

struct cluster {
    struct arena arena;
    struct prng prng;
    struct raft_options options;
    struct raft_config initial;
    struct cluster_node *nodes;
    size_t count;
    uint64_t now_ns;
    struct raft_message *packets;
    uint32_t packet_count;
    bool cut[CLUSTER_MAX][CLUSTER_MAX];
    uint64_t *leader_of_term;
    struct raft_entry *applied; /* the judge's log, by index */
    uint64_t applied_last;
    uint64_t sent[16]; /* by message type */
};

/* `voters` voters with the ids 1 … and `others` nodes that are members of nothing yet. */
void cluster_open(struct cluster *cluster, size_t voters, size_t others, uint64_t seed);
/* The same with changed options. */
void cluster_open_with(struct cluster *cluster, size_t voters, size_t others,
                       const struct raft_options *options);
struct raft_options cluster_options(uint64_t seed);
void cluster_close(struct cluster *cluster);
struct cluster_node *cluster_node(struct cluster *cluster, uint64_t id);
int32_t cluster_step(struct cluster *cluster, uint64_t id, struct raft_event event);
int32_t cluster_tick(struct cluster *cluster, uint64_t id);
int32_t cluster_propose(struct cluster *cluster, uint64_t id, const char *text);
int32_t cluster_receive(struct cluster *cluster, struct raft_message message);
int32_t cluster_read(struct cluster *cluster, uint64_t id, uint64_t read_id);
/* The answer to a read: its index, UINT64_MAX refused, 0 none yet. */
uint64_t cluster_read_answer(struct cluster *cluster, uint64_t id, uint64_t read_id);
int32_t cluster_change(struct cluster *cluster, uint64_t id, const struct raft_config *next);
/* Makes everything that node `id` asked for durable. */
void cluster_write(struct cluster *cluster, uint64_t id);
void cluster_write_one(struct cluster *cluster, uint64_t id);
/* Delivers and writes until nothing moves. */
void cluster_run(struct cluster *cluster);
/* Delivers the packet at `position`; false when it was not there. */
bool cluster_deliver(struct cluster *cluster, uint32_t position);
void cluster_drop_all(struct cluster *cluster);
/* Time passes in steps of a heartbeat; whoever has a deadline gets its tick. */
void cluster_pass(struct cluster *cluster, uint64_t ns);
/* Node `id` campaigns and everything runs. */
void cluster_elect(struct cluster *cluster, uint64_t id);
void cluster_cut(struct cluster *cluster, uint64_t a, uint64_t b, bool cut);
void cluster_isolate(struct cluster *cluster, uint64_t id, bool cut);
/* Loses what is not durable, but for the first `kept` writes. */
void cluster_crash(struct cluster *cluster, uint64_t id, uint32_t kept);
void cluster_restart(struct cluster *cluster, uint64_t id);
/* While it is down: the last `lost` entries of its log are damaged, and it will know that. */
void cluster_damage(struct cluster *cluster, uint64_t id, uint64_t lost);
void cluster_snapshot(struct cluster *cluster, uint64_t id);
uint64_t cluster_leader(struct cluster *cluster);
/* The first packet of this type on the way from `from` to `to` (0: any), or NULL. */
const struct raft_message *cluster_packet(struct cluster *cluster, enum raft_message_type type,
                                          uint64_t from, uint64_t to);
