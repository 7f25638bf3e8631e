/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * node_internal.h - the threads around a replica, and what they share.
 *
 * I1  Only the holder of core_lock calls the replica's core functions. The holder is the core
 *     thread, a thread that submits the only task, or the peer thread with a message.
 * I2  A thread that cannot get the lock leaves its event in the mailbox. Every holder looks into
 *     the mailbox again after it has released the lock. So no event stays there, and no thread must
 *     be woken (node__settle).
 * I3  Only the holder of wal_lock writes or reads the log: the log thread; the core, for a few
 *     records while the log is idle; the bulk thread, for a follower.
 * I4  Requests that other nodes forwarded are not carried out under core_lock.
 */
#include "io/net/peer/peer.h"
#include "replica/node/fetch.h"
#include "replica/node/form.h"
#include "replica/node/replica/replica.h"
#include "replica/node/wire.h"

#include <pthread.h>
#include <stdatomic.h>

enum node_event_kind {
    NODE_EVENT_MESSAGE,
    NODE_EVENT_CONNECTED,
    NODE_EVENT_LOST,
    NODE_EVENT_SILENT,
    NODE_EVENT_HELLO,
    NODE_EVENT_TOO_OLD, /* a hello that was refused */
    NODE_EVENT_REPLY,
    NODE_EVENT_FETCHED,
    NODE_EVENT_LOG_READ,
    NODE_EVENT_SNAPSHOT /* a snapshot is requested */
};
/* An event for the core. Events are handled in order. */
struct node_event {
    struct node_event *next;
    enum node_event_kind kind;
    uint64_t from;
    uint64_t id;
    uint32_t version;
    status result;
    bool is_fresh;
    bool is_listed;
    struct uuid cluster;
    struct replica_member member;
    void (*done)(void *context, uint64_t index);
    void *context;
    struct replica_log_wish wish;
    struct replica_log_piece *piece;
    size_t size;
    char bytes[];
};

struct node_mailbox {
    pthread_mutex_t lock;
    pthread_cond_t wake;
    struct node_task *tasks_head;
    struct node_task *tasks_tail;
    struct node_read *reads;
    struct node_forward *forwards;
    struct node_change *changes_head;
    struct node_change *changes_tail;
    struct node_event *events_head;
    struct node_event *events_tail;
    size_t event_bytes;
    uint64_t written_sequence;
    bool has_written;
    bool log_failed;
    bool snapshot_finished;
    bool restore_finished;
    bool restore_succeeded;
    uint64_t snapshot_index; /* of the finished snapshot; 0: it failed */
    uint64_t snapshot_term;
    bool woken;
    bool stop;
};

/* From the core to the log thread: records to make durable, in order. */
struct node_log_mailbox {
    pthread_mutex_t lock;
    pthread_cond_t wake;
    struct wal_record *records; /* filled by the core; swapped out by the writer */
    size_t record_count;
    size_t capacity;
    uint64_t sequence;
    struct wal_record snapshot; /* index 0: none */
    uint64_t compact_before;
    struct wal_record *spare; /* the writer's half of the double buffer */
    size_t spare_capacity;
    struct replica_log_job unfinished; /* the disk had no room for all of it; count 0: none */
    bool stop;
};

/* A request that another node forwarded, before it is carried out. */
struct node_forwarded {
    struct node_forwarded *next;
    uint64_t from;
    uint64_t id;
    uint64_t deadline_ns;
    size_t size;
    char bytes[];
};

/* Work of the bulk thread: a message, a snapshot to be fetched, a piece of the log to be read. */
enum node_bulk_kind { NODE_BULK_MESSAGE, NODE_BULK_OFFER, NODE_BULK_READ_LOG };
struct node_bulk_item {
    struct node_bulk_item *next;
    enum node_bulk_kind kind;
    struct replica_log_wish wish;
    uint64_t from;
    uint64_t index;
    uint64_t term;
    size_t size;
    char bytes[];
};
struct node_bulk {
    pthread_mutex_t lock;
    pthread_cond_t wake;
    struct node_bulk_item *head;
    struct node_bulk_item *tail;
    size_t bytes;
    bool stop;
    pthread_t thread;
    bool started;
    struct fetch *fetch;
    bool lacks_space; /* no disk space for a snapshot; logged already */
};

struct node_snapshot_waiter {
    struct node_snapshot_waiter *next;
    void (*done)(void *context, uint64_t index);
    void *context;
};

struct node {
    struct replica_host host; /* how the replica calls the node */
    struct env *env;
    struct log *log;
    struct metrics *metrics;
    struct node_options options;
    struct replica *replica;
    struct form form;
    struct peer_transport *transport;

    pthread_mutex_t core_lock; /* taken before every other lock */
    struct node_mailbox box;
    pthread_mutex_t wal_turn; /* taken before wal_lock: its holder gets wal_lock next */
    pthread_mutex_t wal_lock; /* taken before logbox.lock */
    struct node_log_mailbox logbox;
    struct node_bulk bulk;
    pthread_mutex_t pause_lock; /* for threads that wait for a time, or for the end of the node */
    pthread_cond_t pause_wake;
    pthread_t core_thread;
    pthread_t log_thread;
    pthread_t keeper_thread;
    pthread_t snapshot_thread;
    pthread_t restore_thread;
    bool core_started;
    bool log_started;
    bool keeper_started;
    pthread_mutex_t status_lock;
    struct node_status seen; /* the latest status */
    uint64_t seen_config_index;
    struct state_sizes sizes;

    /* Holder of core_lock only. */
    bool log_pending;
    uint64_t addresses_due_ns;
    uint64_t begin_due_ns; /* when to try again to start in a cluster; 0: no try has failed */
    bool snapshot_running;
    bool restore_running;
    struct node_forwarded *forwarded_head;
    struct node_forwarded *forwarded_tail;
    struct node_snapshot_waiter *snapshot_waiters;
    struct diag diag;

    /* Any thread. */
    atomic_uint_fast64_t next_deadline_ns;
    atomic_uint_fast64_t sleeping_until_ns; /* of the core thread; 0: it is awake */
    atomic_bool has_log;                    /* the replica's wal may be used */
    atomic_bool ready;
    atomic_bool is_leader;
    atomic_uint_fast64_t term;
    atomic_uint_fast64_t leader_heard_ns; /* 0: never since the start */
    /* this node leads and is the only voter: its applied state is the newest */
    atomic_bool is_sole;
    atomic_bool stopped;     /* failed or diverged */
    atomic_bool reads_asked; /* reads wait for a majority's answer: a pass will follow */
    atomic_bool failed;
    atomic_bool closing;
    _Atomic(struct node_listener *) listeners[NODE_LISTENERS];
};

enum { NODE_EVENT_BYTES_MAX = 64 << 20, NODE_BULK_BYTES_MAX = 32 << 20 };

/* node_pause.c: waits. node__pause ends early when the node begins to close. */
void node__pause(struct node *node, uint64_t ns);
void node__pause_always(struct node *node, uint64_t ns);
/* The node begins to close: ends the pauses of all threads. */
void node__end_pauses(struct node *node);

/* node_mailbox.c */
struct node_event *node__event(enum node_event_kind kind, struct str bytes);
/* False when the mailbox is full: the event is freed. */
bool node__post(struct node *node, struct node_event *event);
/* Empties the mailbox. */
struct node_mailbox node__take_news(struct node *node);
/* Wakes the core thread. */
void node__wake(struct node *node);

/* node_core.c */
void *node__core_main(void *node);
/* Makes passes if no other thread holds core_lock. Greedy: as long as there are events; else new
 * tasks are left to the core thread. */
void node__settle(struct node *node, bool greedy);
/* Releases core_lock, for holders that made no pass. */
void node__unlock_core(struct node *node);
/* Stores the status, for threads that ask while the core is busy. The caller holds core_lock and
 * status_lock. */
void node__note_status(struct node *node);

/* node_events.c */
/* Gives everything from the mailbox to the replica. */
void node__deliver(struct node *node);
/* Makes the cluster if this node waits for one and all listed peers are fresh, too. Repeats a start
 * that has failed. */
void node__begin_if_due(struct node *node);
uint64_t node__begin_deadline_ns(const struct node *node); /* UINT64_MAX: none */
/* Carries out requests that other nodes forwarded. The caller must not hold core_lock. */
void node__serve_forwarded(struct node *node, struct node_forwarded *first);

/* node_log.c */
void *node__log_main(void *node);
/* Passes the replica's new records to the log thread. True: there were few records and the log was
 * idle, so the calling thread has written them itself. */
bool node__log_flush(struct node *node);

/* node_keeper.c: prepares log segments ahead of use. */
void *node__keeper_main(void *node);

/* node_host.c: the functions that the replica calls. */
extern const struct replica_host_ops node__host_ops;

/* node_members.c */
/* Tells the transport the members. NULL: those of the replica. */
void node__tell_members(struct node *node, const struct replica_member *members, size_t count);
/* Every two seconds, for listed members that are not connected. */
void node__try_other_addresses(struct node *node);

/* node_bulk.c: the bulk thread. These three leave work to it. */
void node__bulk_offer(struct node *node, uint64_t from, uint64_t index, uint64_t term);
void node__bulk_read_log(struct node *node, const struct replica_log_wish *wish);
void node__bulk_message(struct node *node, uint64_t from, struct str bytes);
status node__bulk_start(struct node *node, struct diag *diag);
void node__bulk_stop(struct node *node);
/* Frees what is left. The transport must be closed, so that it leaves no more work. */
void node__bulk_release(struct node *node);

/* node_peers.c: the transport. */
status node__peers_open(struct node *node, struct diag *diag);
void node__peers_close(struct node *node);
