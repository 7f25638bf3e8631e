/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gate.c - a gate has two sides: the exchange on its loop thread, and the publisher on any thread.
 * Either may be done first; the second one frees the gate.
 *
 *   CLOSED -> OPEN            the file came while the answer was on its way
 *   CLOSED -> AWAITED -> OPEN the answer had nothing more to send, and is resumed
 *   CLOSED -> LEFT            the client is gone; the publisher still has the wait
 */
#include "server/api/rest/gate.h"

#include "base/alloc.h"

enum { GATE_CLOSED, GATE_AWAITED, GATE_OPEN, GATE_LEFT };

struct gate {
    struct publisher_wait wait;
    struct http_exchange *exchange;
    void (*resume)(struct http_exchange *exchange);
    struct log *log;
    atomic_int phase;
};

static void file_ready(struct publisher_wait *wait, bool visible)
{
    struct gate *gate = CONTAINER_OF(wait, struct gate, wait);
    if (!visible)
        LOG(gate->log, WARN, "publish.late",
            "answered before the metadata file existed; the commit is durable",
            U64("object", wait->version.object_id), U64("version", wait->version.version));
    int before = atomic_exchange(&gate->phase, GATE_OPEN);
    if (before == GATE_AWAITED)
        gate->resume(gate->exchange);
    else if (before == GATE_LEFT)
        mem_free(gate);
}

struct gate *gate_open(const struct api *api, struct http_exchange *exchange,
                       const struct catalog_version *version)
{
    struct gate *gate = mem_zalloc(sizeof(*gate));
    if (gate == NULL)
        return NULL;
    gate->exchange = exchange;
    gate->log = api->log;
    gate->wait = (struct publisher_wait){
        .version = *version, .ready = file_ready, .scope = http_exchange_scope(exchange)};
    publisher_await(api->publisher, &gate->wait);
    return gate;
}

bool gate_is_closed(void *context)
{
    struct gate *gate = context;
    return atomic_load(&gate->phase) != GATE_OPEN;
}

bool gate_wait(struct gate *gate, void (*resume)(struct http_exchange *exchange))
{
    int closed = GATE_CLOSED;
    gate->resume = resume;
    return atomic_compare_exchange_strong(&gate->phase, &closed, GATE_AWAITED);
}

void gate_leave(struct gate *gate)
{
    if (gate != NULL && atomic_exchange(&gate->phase, GATE_LEFT) == GATE_OPEN)
        mem_free(gate);
}
