/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reading.c - the freshness of a read (see reading.h).
 *
 * Reads that are gathered in one pass share one request to the node: that of the first read, with
 * the earliest deadline of all. If this deadline passes, reads that have more time ask again, each
 * alone. Reads with a short deadline ask alone from the start. Each read opens its snapshot when it
 * continues: a newer state is as good, and no snapshot stays open while reads wait.
 *
 * The node may call back at once, or later from another thread. Both sides exchange `phase`, so the
 * second one sees that the first one is done. A read that was answered at once continues directly,
 * without a post to its loop.
 */
#include "server/api/reading.h"

enum { PHASE_SUBMITTING, PHASE_WAITING, PHASE_DONE };
static const uint64_t impatient_below_ns = UINT64_C(1000000000);

static bool parse_token(struct str text, uint64_t *out)
{
    uint64_t value = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < '0' || text.data[i] > '9')
            return false;
        value = value * 10 + (uint64_t)(text.data[i] - '0');
    }
    *out = value;
    return text.size > 0 && text.size < 20;
}

status reading_parse(const struct http_exchange *exchange, struct diag *diag, struct node_read *out)
{
    struct str level = http_header_get(exchange, "tarn-consistency");
    struct str token = http_header_get(exchange, "tarn-session");
    out->consistency = NODE_LINEARIZABLE;
    if (level.data == NULL || str_is(level, "linearizable"))
        return OK;
    if (str_is(level, "stale")) {
        out->consistency = NODE_STALE;
        return OK;
    }
    if (!str_is(level, "session"))
        return FAIL(diag, INVALID,
                    "header Tarn-Consistency must be linearizable, session or stale, not \"%.*s\"",
                    (int)(level.size > 40 ? 40 : level.size), level.data);
    out->consistency = NODE_SESSION;
    if (token.data == NULL || !parse_token(token, &out->min_index))
        return FAIL(diag, INVALID,
                    "Tarn-Consistency: session needs the header Tarn-Session with the token of an "
                    "earlier answer");
    return OK;
}

static void ask(struct http_exchange *first);

/* `asked` is the read whose request was sent. `shared` is the snapshot for reads that borrow; the
 * first of them opens it. */
static void finish(struct http_exchange *exchange, const struct api_read *asked,
                   struct kv_snapshot **shared)
{
    struct api_read *self = exchange->helper;
    self->result = asked->result;
    if (asked->result.code == STATUS_UNAVAILABLE && self->deadline_ns > asked->earliest_ns) {
        exchange->gathered = NULL;
        ask(exchange);
        return;
    }
    if (!is_ok(self->result) && self != asked)
        *self->read.diag = *asked->read.diag;
    else if (is_ok(self->result) && self->borrows && *shared != NULL)
        self->snapshot = *shared;
    else if (is_ok(self->result))
        self->result = node_read_applied(self->node, self->read.diag, &self->snapshot);
    if (self->borrows && is_ok(self->result))
        *shared = self->snapshot;
    self->then(exchange);
}

/* Finishes the first read last, since the others use it. */
static void finish_all(struct http_exchange *first)
{
    const struct api_read *asked = first->helper;
    struct kv_snapshot *shared = NULL;
    for (struct http_exchange *other = first->gathered, *next; other != NULL; other = next) {
        next = other->gathered;
        finish(other, asked, &shared);
    }
    finish(first, asked, &shared);
    kv_snapshot_close(shared);
}

static void read_done(struct node_read *read, status result, struct kv_snapshot *snapshot)
{
    struct api_read *self = CONTAINER_OF(read, struct api_read, read);
    kv_snapshot_close(snapshot);
    self->result = result;
    if (atomic_exchange(&self->phase, PHASE_DONE) == PHASE_WAITING)
        http_exchange_post(self->exchange, finish_all);
}

static void ask(struct http_exchange *first)
{
    struct api_read *self = first->helper;
    int submitting = PHASE_SUBMITTING;
    self->earliest_ns = self->deadline_ns;
    for (struct http_exchange *other = first->gathered; other != NULL; other = other->gathered) {
        const struct api_read *with = other->helper;
        self->earliest_ns = u64_min(self->earliest_ns, with->deadline_ns);
    }
    self->read.deadline_ns = self->earliest_ns == UINT64_MAX ? 0 : self->earliest_ns;
    atomic_store(&self->phase, PHASE_SUBMITTING);
    node_read_submit(self->node, &self->read);
    if (!atomic_compare_exchange_strong(&self->phase, &submitting, PHASE_WAITING))
        finish_all(first);
}

void reading_start(struct node *node, struct http_exchange *exchange, struct api_read *self,
                   struct diag *diag, void (*then)(struct http_exchange *exchange))
{
    struct node_read *read = &self->read;
    self->node = node;
    self->exchange = exchange;
    self->then = then;
    self->result = OK;
    self->deadline_ns = read->deadline_ns != 0 ? read->deadline_ns : UINT64_MAX;
    read->done = read_done;
    read->diag = diag;
    read->opens_snapshot = true;
    exchange->helper = self;
    exchange->gathered = NULL;
    if (node_read_now(node, read, &self->snapshot)) {
        struct kv_snapshot *borrowed = self->borrows ? self->snapshot : NULL;
        then(exchange);
        kv_snapshot_close(borrowed);
    } else if (read->consistency == NODE_LINEARIZABLE &&
               self->deadline_ns - exchange->start_ns >= impatient_below_ns) {
        http_exchange_gather(exchange, ask);
    } else {
        ask(exchange);
    }
}
