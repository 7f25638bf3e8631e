/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * core.h - inside the core simulator: N consensus cores, their virtual logs, clocks and links.
 *
 * One heap of events in true time. A handler steps a core and turns its update into further events;
 * nothing is recursive, so the order of events is the whole story of a run. Every node sees its own
 * clock. A log image is what is durable; jobs wait in front of it, in order; a crash keeps a prefix
 * of the records of the job that was being written.
 *
 * What really happened is kept apart from what the cores believe: `registry` (every entry that ever
 * was in a log), `committed` (what some core called committed), the images, and the images of nodes
 * that are gone. core_check.c compares.
 */
#include "base/arena.h"
#include "base/prng.h"
#include "replica/raft/raft.h"
#include "sim/queue.h"
#include "sim/sim.h"

#include <setjmp.h>

enum { CORE_SLOTS_MAX = 8, CORE_GONE_MAX = 64, CORE_READS_MAX = 64, CORE_CONFIGS_MAX = 512 };
enum { CORE_PROMOTE_LAG = 256 }; /* a learner this close may become a voter */

#define MS UINT64_C(1000000)

/* Bytes of an entry; lives as long as the run. Found from raft's view of it by CONTAINER_OF. */
struct core_payload {
    uint64_t id; /* 0: none */
    struct raft_config *config;
    uint32_t proposer_slot;
    uint32_t proposer_life;
    bool committed;
    size_t size;
    char data[];
};

struct core_entry {
    uint64_t term;
    enum raft_entry_kind kind;
    struct core_payload *payload; /* NULL: empty */
};

/* What is durable. Entry base_index + 1 + i is entries[i]. */
struct core_image {
    struct raft_hard_state hard;
    uint64_t base_index;
    uint64_t base_term;
    uint64_t snapshot_index; /* >= base_index */
    uint64_t applied;        /* of the state that survives a crash; >= snapshot_index */
    uint64_t committed;      /* what the log says of it; 0: nothing */
    struct core_entry *entries;
    size_t count;
    size_t capacity;
    uint64_t lost_index; /* damage: see raft_restore_damage */
    uint64_t lost_term;
    uint64_t no_vote_through;
};

struct core_packet {
    struct core_packet *next; /* in a job's list */
    struct raft_message message;
    struct raft_entry entries[];
};

struct core_job {
    struct core_job *next;
    uint64_t sequence; /* 0: an install */
    bool has_hard;
    struct raft_hard_state hard;
    uint64_t truncate_from;
    uint64_t first;
    uint32_t count;
    uint64_t committed; /* of what is in front of this job */
    uint64_t install_index;
    uint64_t install_term;
    struct core_packet *after; /* leave once durable */
    struct core_packet **after_end;
    struct core_entry entries[];
};

struct core_read {
    uint64_t id;
    uint64_t floor; /* newest index acknowledged before the read began */
    uint64_t index; /* 0: not confirmed yet */
};

struct core_node {
    bool exists; /* the slot holds a node, running or not */
    bool up;
    bool stays_down; /* by choice of the liveness phase */
    uint64_t id;
    uint32_t life; /* events of earlier lives are void */
    struct raft *raft;
    struct core_image image;
    struct core_job *jobs; /* oldest first; those before `writing_end` are being written */
    struct core_job **jobs_end;
    uint32_t job_count;
    uint32_t writing;          /* jobs of the write in progress */
    uint64_t asked_last_index; /* what the jobs leave as the last index */
    uint64_t apply_to;
    bool apply_scheduled;
    uint64_t applied;
    uint64_t tick_serial;
    uint64_t busy_until_ns; /* paused, or installing */
    uint64_t clock_base_ns; /* the node's clock at true_base_ns */
    uint64_t true_base_ns;
    int64_t rate_ppm;
    uint64_t disk_factor; /* slower by this */
    uint64_t fetch_index; /* of the snapshot being fetched; 0: none */
    uint64_t fetch_term;
    uint64_t fetch_from;
    uint64_t fetch_serial;  /* a newer offer replaces the fetch that is on its way */
    uint64_t install_index; /* fetched, waits for the jobs before it */
    uint64_t install_term;
    bool installing; /* busy until that is done */
    bool snapshot_running;
    uint64_t snapshot_at;
    uint64_t last_term; /* as checked last */
    uint64_t last_vote;
    uint64_t last_commit;
    enum raft_role last_role;
    uint64_t last_config_index;
    struct core_read reads[CORE_READS_MAX];
    size_t read_count;
};

/* What a follower needs of the log on disk. */
struct core_reading {
    uint64_t peer;
    uint64_t index;
    uint64_t last;
};

enum core_event_type {
    CORE_TICK,
    CORE_DELIVER,
    CORE_DISK,
    CORE_APPLY,
    CORE_SNAPSHOT,
    CORE_FETCHED,
    CORE_PEER_LOST,
    CORE_UNREACHABLE,
    CORE_LOG_READ,
    CORE_SNAPSHOT_FAILED,
    CORE_RESTART,
    CORE_CLIENT,
    CORE_OPERATOR,
    CORE_NEMESIS,
    CORE_HEAL
};

/* What a seed draws: every run has other limits (swarm testing). */
struct core_swarm {
    uint32_t nodes; /* voters at first */
    uint32_t slots;
    uint64_t safety_ns;
    uint64_t election_ns;
    uint64_t heartbeat_ns;
    uint64_t news_delay_ns;
    uint64_t lease_ns;
    uint32_t drift_ppm;
    uint32_t entries_max;
    uint64_t unapplied_bytes_max;
    uint32_t retain_entries;
    uint32_t inflight_max;
    uint32_t append_bytes_max;
    uint64_t latency_min_ns;
    uint64_t latency_mean_ns;
    bool in_order;      /* links keep the order of packets, as TCP does */
    uint32_t loss;      /* of 1,000 */
    uint32_t repeat;    /* of 1,000 */
    uint64_t disk_ns;   /* mean latency of a write */
    uint32_t disk_fail; /* of 100,000 */
    uint64_t apply_ns;
    uint64_t client_ns;  /* mean time between client operations */
    uint32_t read_share; /* of 100 */
    uint64_t operator_ns;
    uint32_t churn;     /* of 100, per operator's turn */
    uint32_t transfers; /* of 100 */
    uint64_t nemesis_ns;
    uint32_t snapshot_every;   /* applied entries */
    uint64_t read_entries_max; /* 0: what followers need and is not in memory is gone */
    uint32_t snapshot_abort;   /* of 100 */
    uint32_t lost_told;        /* of 100: a crash closes connections visibly */
    uint32_t weights[17];      /* of the nemesis' actions */
};

struct core_link {
    uint64_t last_arrival_ns; /* in_order */
    uint64_t clogged_until_ns;
    bool cut;
};

struct core_committed {
    struct core_entry entry;
    uint64_t commit_term;  /* of whoever called it committed first */
    uint64_t config_index; /* newest configuration at or below */
};

struct core_registered {
    uint64_t index; /* 0: free slot */
    uint64_t term;
    uint64_t previous_term;
    struct core_payload *payload;
    enum raft_entry_kind kind;
};

struct core {
    const struct sim_options *options;
    struct sim_result *result;
    jmp_buf failed;
    struct prng prng;
    struct arena arena;
    struct core_swarm swarm;
    uint64_t now_ns;
    uint64_t hash;
    struct sim_queue queue;
    struct core_packet *current; /* of the event being handled */
    struct core_node nodes[CORE_SLOTS_MAX];
    struct core_link links[CORE_SLOTS_MAX][CORE_SLOTS_MAX];
    uint64_t cut_until_ns;
    bool lossless; /* liveness phase */
    bool is_small; /* what the model covers, and no more */
    bool no_operator;
    struct {
        uint64_t id;
        struct core_image image;
        bool was_lost; /* its disk failed; else it had been removed from the group */
    } gone[CORE_GONE_MAX];
    size_t gone_count;
    uint64_t next_payload;
    uint64_t next_read;
    uint64_t acked; /* newest index acknowledged to a client */
    uint64_t acked_count;
    struct core_committed *committed; /* by index; [0] unused */
    size_t committed_count;           /* newest committed index + 1 */
    size_t committed_capacity;
    struct core_registered *registry;
    size_t registry_capacity;
    size_t registry_used;
    struct {
        uint64_t term;
        uint64_t id;
    } leaders[1024]; /* open addressing by term */
    struct {
        uint64_t index;
        uint64_t term;
        const struct raft_config *config;
    } configs[CORE_CONFIGS_MAX]; /* proposed, in order */
    size_t config_count;
};

/* core_run.c */
void core_run_for(struct core *core, uint64_t duration_ns);
void core_schedule(struct core *core, uint64_t delay_ns, struct sim_event event);
TN_PRINTF(2, 3) void core_trace(struct core *core, const char *format, ...);
/* Ends the run: the name of the invariant, and the story. */
_Noreturn TN_PRINTF(3, 4) void core_fail(struct core *core, const char *invariant,
                                         const char *format, ...);
void core_mix(struct core *core, uint64_t value);
uint64_t core_exponential(struct core *core, uint64_t mean_ns);
void core_rare(struct core *core, enum sim_rare rare);
void *core_memory(struct core *core, size_t size); /* zeroed; as long as the run */
bool core_chance(struct core *core, uint32_t share, uint32_t of);

/* core_swarm.c */
void core_swarm_draw(struct core *core);

/* core_disk.c */
uint64_t image_last(const struct core_image *image);
uint64_t image_term(const struct core_image *image, uint64_t index); /* 0: not there */
bool image_holds(const struct core_image *image, uint64_t index, uint64_t term);
void image_push(struct core_image *image, const struct core_entry *entry);
void image_free(struct core_image *image);
void image_compact(struct core_image *image, uint64_t base);
struct core_job *disk_ask(struct core *core, struct core_node *node,
                          const struct raft_update *update);
void disk_ask_install(struct core *core, struct core_node *node, uint64_t index, uint64_t term);
void disk_begin(struct core *core, struct core_node *node);
void disk_done(struct core *core, struct core_node *node);
void disk_crash(struct core *core, struct core_node *node);
/* Loses durable entries from `index` on, as a corrupt frame does. */
void disk_damage(struct core *core, struct core_node *node, uint64_t index);

/* core_net.c */
struct core_packet *packet_copy(const struct raft_message *message);
void net_send(struct core *core, struct core_node *from, struct core_packet *packet); /* takes */
void net_deliver(struct core *core, struct sim_event *event);

/* core_node.c */
struct core_node *node_by_id(struct core *core, uint64_t id); /* NULL: gone or unknown */
uint32_t node_slot(const struct core *core, const struct core_node *node);
uint64_t node_clock(const struct core *core, const struct core_node *node);
status node_step(struct core *core, struct core_node *node, struct raft_event event);
void node_create(struct core *core, uint32_t slot); /* an empty disk, a new id; not started */
void node_start(struct core *core, struct core_node *node);
void node_crash(struct core *core, struct core_node *node);
void node_apply(struct core *core, struct core_node *node);
void node_log_read(struct core *core, struct core_node *node, const struct core_reading *wanted);
void node_snapshot(struct core *core, struct core_node *node);
void node_fetched(struct core *core, struct core_node *node, uint64_t serial);
void node_install_if_ready(struct core *core, struct core_node *node);
void node_installed(struct core *core, struct core_node *node, uint64_t index, uint64_t term);
void node_arm(struct core *core, struct core_node *node, uint64_t deadline_ns);

/* core_client.c */
struct core_payload *payload_new(struct core *core, const void *data, size_t size);
struct core_payload *payload_of(const struct raft_entry *entry);
struct core_payload *payload_config(struct core *core, const struct raft_config *config);
bool client_propose(struct core *core, struct core_node *node, uint32_t count);
bool client_read(struct core *core, struct core_node *node);
void client_turn(struct core *core);
void client_reads(struct core *core, struct core_node *node, const struct raft_update *update);
void client_answer(struct core *core, struct core_node *node);
bool operator_transfer(struct core *core, struct core_node *leader, uint64_t to);
void operator_turn(struct core *core, bool only_finish);

/* core_events.c: for the model; each does nothing when no file is given */
void events_begin(struct core *core);
void events_step(struct core *core, const struct core_node *node, const struct raft_event *event,
                 const struct raft_update *update);
void events_crash(struct core *core, const struct core_node *node);
void events_end(struct core *core);

/* core_fault.c */
void nemesis_turn(struct core *core);
void nemesis_heal(struct core *core);

/* core_check.c */
void check_update(struct core *core, struct core_node *node, const struct raft_update *update);
void check_send(struct core *core, struct core_node *node, const struct raft_message *message);
void check_apply(struct core *core, struct core_node *node, uint64_t index,
                 const struct raft_entry *entry);
void check_promotions(struct core *core, struct core_node *leader, const struct raft_config *before,
                      const struct raft_config *after);
void check_register(struct core *core, uint64_t index, const struct core_entry *entry,
                    uint64_t previous_term);
void committed_push(struct core *core, const struct core_entry *entry, uint64_t commit_term);
const struct raft_config *config_at(const struct core *core, uint64_t index);
/* May one more voter lose its disk or have it damaged, and everything stay recoverable? */
bool check_budget(struct core *core, uint64_t id);
const struct core_image *image_of(struct core *core, uint64_t id);

/* core_live.c */
void live_phase(struct core *core);
