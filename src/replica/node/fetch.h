/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * fetch.h - transfers a snapshot over the BULK channel: the receiver's steps and the sender's
 * answers.
 *
 * A fetch has no threads and no clock. Its owner calls fetch_begin, _receive and _tick from one
 * thread. One request is sent at a time, and repeated if no answer comes. A fetch without progress
 * for a long time fails. The pieces that have arrived are kept for the next try.
 */
#include "replica/storage/snapshot_transfer.h"

/* The first byte of a BULK message. The numbers are part of the protocol. */
enum fetch_message { FETCH_REQUEST = 1, FETCH_CHUNK = 2 };

struct fetch_ops {
    bool (*send)(void *context, uint64_t to, const struct str *parts, size_t part_count);
    /* `name` is the snapshot, complete and durable. NULL: the fetch has failed, for the reason in
     * `result` and `why` (NOSPACE: no room for the snapshot and the state to be made of it). The
     * function may begin the next fetch. */
    void (*done)(void *context, const char *name, status result, const char *why);
};

struct fetch_options {
    struct env *env;
    const char *dir; /* the folder of snapshots; the pointer is kept */
    uint8_t cluster_id[SNAPSHOT_CLUSTER_ID_SIZE];
    uint64_t reserve_bytes; /* this much of the disk must stay free */
    uint64_t rate_bytes;    /* per second; 0: 256 MiB */
    uint64_t retry_ns;      /* then an unanswered request is repeated; 0: 1 s */
    uint64_t give_up_ns;    /* then a fetch without progress fails; 0: 15 s */
};

struct fetch;
/* NOMEM. The pointers `ops` and `context` are kept. */
status fetch_create(const struct fetch_options *options, const struct fetch_ops *ops, void *context,
                    struct diag *diag, struct fetch **out);
void fetch_destroy(struct fetch *fetch); /* NULL is fine */
/* Ends a fetch in progress without calling `done`; but a fetch of the same snapshot from the same
 * node continues. */
void fetch_begin(struct fetch *fetch, uint64_t from, uint64_t index, uint64_t term,
                 uint64_t now_ns);
/* `body` is that of a FETCH_CHUNK message. Malformed bytes are ignored. */
void fetch_receive(struct fetch *fetch, uint64_t from, struct str body, uint64_t now_ns);
/* Sends the next request, or gives up, if that is due. Returns when to call it again. */
uint64_t fetch_tick(struct fetch *fetch, uint64_t now_ns);
bool fetch_is_active(const struct fetch *fetch);

/* The sender's answer to the body of a FETCH_REQUEST message. The answer is in the arena and
 * includes its type byte. CORRUPT: `body` is no request. NOMEM. Any thread; reads the disk. */
status fetch_serve(struct env *env, const char *dir, struct str body, struct arena *arena,
                   struct diag *diag, struct str *out);
