/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * peer_test_support.h - nodes with a transport each, which write down what they are told.
 */
#include "io/net/peer/peer.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { PEER_EVENTS_MAX = 64, PEER_KEPT_MAX = 64, PEER_WAIT_MS = 60000 };

struct peer_test_node {
    struct peer_transport *transport;
    struct peer_config config;
    struct log *log; /* NULL: none */
    char address[64];
    pthread_mutex_t lock;
    /* locked: */
    uint64_t connected;
    uint64_t lost;
    enum peer_loss last_loss;
    uint64_t last_lost_id;
    uint64_t silent;
    uint64_t hellos;
    struct peer_info last_hello;
    uint64_t messages;
    uint64_t message_bytes;
    uint64_t next_expected; /* of the u64 that begins each message */
    uint64_t out_of_order;
    char last_message[64];
    size_t last_size;
    enum peer_channel last_channel;
    const char *refuse; /* on_hello says no with this */
    bool adopts;        /* a fresh node takes the other's cluster in on_hello */
    bool echoes;        /* sends each message back */
    uint32_t slow_ms;   /* how long on_message takes */
};

struct uuid peer_test_cluster(uint8_t number);
/* A configuration for 127.0.0.1 with name n<id>, of cluster 1, with quick timeouts. */
void peer_test_init(struct peer_test_node *node, uint64_t id);
void peer_test_open(struct peer_test_node *node);
void peer_test_close(struct peer_test_node *node);
/* From now on `from` dials `to`, and nobody else. */
void peer_test_dial(struct peer_test_node *from, const struct peer_test_node *to);
/* Both dial each other, and both are connected on both channels when it returns. */
void peer_test_pair(struct peer_test_node *a, struct peer_test_node *b);
bool peer_test_send(struct peer_test_node *from, const struct peer_test_node *to, const char *text);
uint64_t peer_test_read(struct peer_test_node *node, const uint64_t *value);
/* Waits until *value (locked by the node) is at least `wanted`; fails the test after 5 s. */
void peer_test_wait(struct peer_test_node *node, const uint64_t *value, uint64_t wanted);
void peer_test_wait_connected(struct peer_test_node *from, uint64_t to, enum peer_channel channel,
                              bool wanted);
struct peer_counters peer_test_counters(struct peer_test_node *node);
/* Waits until a counter (its offset in struct peer_counters) is at least `wanted`. */
void peer_test_wait_counter(struct peer_test_node *node, size_t offset, uint64_t wanted);
uint64_t peer_test_now_ms(void);
