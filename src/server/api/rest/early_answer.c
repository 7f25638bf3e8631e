/* SPDX-License-Identifier: Apache-2.0 */
/*
 * early_answer.c - an early answer has two sides: the exchange on its loop thread, and the
 * publisher on any thread. Either may be done first; the second one frees it.
 *
 *   CLOSED -> OPEN            the file came while the answer was on its way
 *   CLOSED -> AWAITED -> OPEN the answer had nothing more to send, and is resumed
 *   CLOSED -> LEFT            the client is gone; the publisher still has the wait
 */
#include "server/api/rest/early_answer.h"

#include "base/alloc.h"

enum { GATE_CLOSED, GATE_AWAITED, GATE_OPEN, GATE_LEFT };

struct early_answer {
    struct publisher_wait wait;
    struct http_exchange *exchange;
    void (*resume)(struct http_exchange *exchange);
    struct log *log;
    atomic_int phase;
};

static void file_ready(struct publisher_wait *wait, bool visible)
{
    struct early_answer *early = CONTAINER_OF(wait, struct early_answer, wait);
    if (!visible)
        LOG(early->log, WARN, "publish.late",
            "answered before the metadata file existed; the commit is durable",
            U64("object", wait->version.object_id), U64("version", wait->version.version));
    int before = atomic_exchange(&early->phase, GATE_OPEN);
    if (before == GATE_AWAITED)
        early->resume(early->exchange);
    else if (before == GATE_LEFT)
        mem_free(early);
}

struct early_answer *early_answer_open(const struct api *api, struct http_exchange *exchange,
                                       const struct catalog_version *version)
{
    struct early_answer *early = mem_zalloc(sizeof(*early));
    if (early == NULL)
        return NULL;
    early->exchange = exchange;
    early->log = api->log;
    early->wait = (struct publisher_wait){
        .version = *version, .ready = file_ready, .scope = http_exchange_scope(exchange)};
    publisher_await(api->publisher, &early->wait);
    return early;
}

bool early_answer_is_held(void *context)
{
    struct early_answer *early = context;
    return atomic_load(&early->phase) != GATE_OPEN;
}

bool early_answer_wait(struct early_answer *early, void (*resume)(struct http_exchange *exchange))
{
    int closed = GATE_CLOSED;
    early->resume = resume;
    return atomic_compare_exchange_strong(&early->phase, &closed, GATE_AWAITED);
}

void early_answer_leave(struct early_answer *early)
{
    if (early != NULL && atomic_exchange(&early->phase, GATE_LEFT) == GATE_OPEN)
        mem_free(early);
}
