/* SPDX-License-Identifier: Apache-2.0 */
/* peer_test_support.c - see the header. */
#include "peer_test_support.h"

#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

uint64_t peer_test_now_ms(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

struct uuid peer_test_cluster(uint8_t number)
{
    struct uuid cluster = {{0}};
    cluster.bytes[15] = number;
    return cluster;
}

static void on_message(void *context, const struct peer_info *from, enum peer_channel channel,
                       struct str bytes)
{
    struct peer_test_node *node = context;
    uint64_t number = 0;
    (void)pthread_mutex_lock(&node->lock);
    if (bytes.size >= sizeof(number)) {
        memcpy(&number, bytes.data, sizeof(number));
        node->out_of_order += number != node->next_expected ? 1 : 0;
        node->next_expected = number + 1;
    }
    node->messages++;
    node->message_bytes += bytes.size;
    node->last_channel = channel;
    node->last_size = bytes.size;
    size_t kept = bytes.size < sizeof(node->last_message) ? bytes.size : sizeof(node->last_message);
    memcpy(node->last_message, bytes.data, kept);
    (void)pthread_mutex_unlock(&node->lock);
    if (node->echoes)
        (void)peer_transport_send(node->transport, from->node_id, channel, &bytes, 1);
    if (node->slow_ms > 0)
        (void)usleep(node->slow_ms * 1000);
}

static void on_connected(void *context, const struct peer_info *peer)
{
    struct peer_test_node *node = context;
    (void)peer;
    (void)pthread_mutex_lock(&node->lock);
    node->connected++;
    (void)pthread_mutex_unlock(&node->lock);
}

static void on_lost(void *context, const struct peer_info *peer, enum peer_loss loss)
{
    struct peer_test_node *node = context;
    (void)pthread_mutex_lock(&node->lock);
    node->lost++;
    node->last_loss = loss;
    node->last_lost_id = peer->node_id;
    (void)pthread_mutex_unlock(&node->lock);
}

static bool on_hello(void *context, const struct peer_info *peer, char *reason, size_t reason_size)
{
    struct peer_test_node *node = context;
    (void)pthread_mutex_lock(&node->lock);
    node->hellos++;
    node->last_hello = *peer;
    const char *refuse = node->refuse;
    (void)pthread_mutex_unlock(&node->lock);
    if (refuse != NULL)
        (void)snprintf(reason, reason_size, "%s", refuse);
    if (refuse == NULL && node->adopts && !peer->is_fresh)
        peer_transport_set_cluster(node->transport, peer->cluster);
    return refuse == NULL;
}

static void on_silent(void *context, const struct peer_info *leader, uint64_t silent_ms)
{
    struct peer_test_node *node = context;
    (void)leader;
    (void)silent_ms;
    (void)pthread_mutex_lock(&node->lock);
    node->silent++;
    (void)pthread_mutex_unlock(&node->lock);
}

void peer_test_init(struct peer_test_node *node, uint64_t id)
{
    static const char *const names[] = {"n0", "n1", "n2", "n3", "n4", "n5"};
    *node = (struct peer_test_node){.config = {.host = "127.0.0.1",
                                               .node_id = id,
                                               .name = names[id % 6],
                                               .cluster = peer_test_cluster(1),
                                               .api_address = "127.0.0.1:8181",
                                               .backoff_ms_max = 100}};
    (void)pthread_mutex_init(&node->lock, NULL);
}

void peer_test_open(struct peer_test_node *node)
{
    static const struct peer_handlers handlers = {on_message, on_connected, on_lost, on_hello,
                                                  on_silent};
    struct diag diag = {.count = 0};
    status opened = peer_transport_open(&node->config, &handlers, node, node->log, NULL, &diag,
                                        &node->transport);
    if (!is_ok(opened))
        print_error("%s\n", diag_message(&diag, opened.code));
    assert_true(is_ok(opened));
    (void)snprintf(node->address, sizeof(node->address), "127.0.0.1:%u",
                   (unsigned)peer_transport_port(node->transport));
}

void peer_test_close(struct peer_test_node *node)
{
    peer_transport_close(node->transport);
    node->transport = NULL;
}

void peer_test_dial(struct peer_test_node *from, const struct peer_test_node *to)
{
    struct peer_member member = {to->config.node_id, to->config.name, to->address};
    struct diag diag = {.count = 0};
    assert_true(is_ok(peer_transport_set_members(from->transport, &member, 1, &diag)));
}

void peer_test_pair(struct peer_test_node *a, struct peer_test_node *b)
{
    peer_test_dial(a, b);
    peer_test_dial(b, a);
    for (int channel = 0; channel < PEER_CHANNELS; channel++) {
        peer_test_wait_connected(a, b->config.node_id, (enum peer_channel)channel, true);
        peer_test_wait_connected(b, a->config.node_id, (enum peer_channel)channel, true);
    }
    peer_test_wait(a, &a->connected, 1);
    peer_test_wait(b, &b->connected, 1);
    /* two of either side's, both channels */
    peer_test_wait_counter(a, offsetof(struct peer_counters, dialed), 2);
    peer_test_wait(a, &a->hellos, 4);
    peer_test_wait(b, &b->hellos, 4);
}

bool peer_test_send(struct peer_test_node *from, const struct peer_test_node *to, const char *text)
{
    struct str part = str_from(text);
    return peer_transport_send(from->transport, to->config.node_id, PEER_CONTROL, &part, 1);
}

uint64_t peer_test_read(struct peer_test_node *node, const uint64_t *value)
{
    (void)pthread_mutex_lock(&node->lock);
    uint64_t seen = *value;
    (void)pthread_mutex_unlock(&node->lock);
    return seen;
}

void peer_test_wait(struct peer_test_node *node, const uint64_t *value, uint64_t wanted)
{
    uint64_t until = peer_test_now_ms() + PEER_WAIT_MS;
    uint64_t seen;
    do {
        seen = peer_test_read(node, value);
        if (seen >= wanted)
            return;
        (void)usleep(500);
    } while (peer_test_now_ms() < until);
    fail_msg("waited for %llu, saw %llu", (unsigned long long)wanted, (unsigned long long)seen);
}

void peer_test_wait_connected(struct peer_test_node *from, uint64_t to, enum peer_channel channel,
                              bool wanted)
{
    uint64_t until = peer_test_now_ms() + PEER_WAIT_MS;
    while (peer_transport_is_connected(from->transport, to, channel) != wanted) {
        if (peer_test_now_ms() > until)
            fail_msg("node %llu is %sconnected", (unsigned long long)to, wanted ? "not " : "");
        (void)usleep(500);
    }
}

struct peer_counters peer_test_counters(struct peer_test_node *node)
{
    struct peer_counters counters;
    peer_transport_counters(node->transport, &counters);
    return counters;
}

void peer_test_wait_counter(struct peer_test_node *node, size_t offset, uint64_t wanted)
{
    uint64_t until = peer_test_now_ms() + PEER_WAIT_MS;
    uint64_t seen;
    do {
        struct peer_counters counters = peer_test_counters(node);
        memcpy(&seen, (const char *)&counters + offset, sizeof(seen));
        if (seen >= wanted)
            return;
        (void)usleep(500);
    } while (peer_test_now_ms() < until);
    fail_msg("waited for %llu, saw %llu", (unsigned long long)wanted, (unsigned long long)seen);
}
