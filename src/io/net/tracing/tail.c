/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tail.c - keeps the traces that the sampler has not chosen, if they end badly or late.
 *
 * T1  A root with children has a hold, in which their spans wait. A scope names the hold and its
 *     turn. The turn ends with the root, so a child that ends later finds no hold and is forgotten.
 * T2  Without a free hold, or with a full one, children are left out. The root is still kept.
 * T3  Each reason keeps at most KEPT_PER_SECOND roots. So a flood of conflicts hides no error, and
 *     an outage does not become a flood of spans.
 */
#include "io/net/tracing/tracer_internal.h"

enum { KEPT_PER_SECOND = 20 };
static const uint64_t never_slow_ns = UINT64_C(10000000);
static const uint64_t record_lasts_ns = UINT64_C(60000000000);

struct trace_scope span_share(struct span *root)
{
    struct trace_scope *scope = &root->scope;
    if (scope->tracer == NULL || trace_is_sampled(&scope->context) || scope->hold != 0)
        return *scope;
    struct tail *tail = &scope->tracer->tail;
    if (!scope->tracer->config.keeps_tail)
        return *scope;
    pthread_mutex_lock(&tail->lock);
    scope->hold = tail->first_free;
    if (scope->hold != 0)
        tail->first_free = tail->holds[scope->hold].next_free;
    else if (tail->used < HOLDS)
        scope->hold = ++tail->used;
    scope->hold_turn = tail->holds[scope->hold].turn;
    pthread_mutex_unlock(&tail->lock);
    return *scope;
}

void tail__add(const struct trace_scope *scope, struct str span)
{
    struct tail *tail = &scope->tracer->tail;
    struct hold *hold = &tail->holds[scope->hold];
    if (scope->hold == 0)
        return;
    pthread_mutex_lock(&tail->lock);
    if (hold->turn == scope->hold_turn && span.size <= HOLD_BYTES - hold->size) {
        memcpy(hold->bytes + hold->size, span.data, span.size);
        hold->size += (uint32_t)span.size;
    }
    pthread_mutex_unlock(&tail->lock);
}

/* Threads may race for a record. Then one root more is kept. */
enum span_worth span_worth_of_time(const struct span *root, uint64_t sort, uint64_t ended_ns,
                                   bool is_request)
{
    uint64_t took_ns = ended_ns - root->began_ns;
    struct tracer *tracer = root->scope.tracer;
    if (tracer == NULL)
        return SPAN_ORDINARY;
    if (is_request && took_ns >= tracer->config.slow_ms * UINT64_C(1000000))
        return SPAN_SLOW;
    struct tail_record *record = &tracer->tail.records[sort % TAIL_SORTS];
    if (took_ns < never_slow_ns ||
        (took_ns <= atomic_load(&record->took_ns) && ended_ns < atomic_load(&record->until_ns)))
        return SPAN_ORDINARY;
    atomic_store(&record->took_ns, took_ns);
    atomic_store(&record->until_ns, ended_ns + record_lasts_ns);
    return SPAN_SLOW;
}

/* T3; under the lock. */
static bool has_budget(struct tail *tail, enum span_worth worth)
{
    uint64_t second = tracer__now_ns() / 1000000000;
    if (second != tail->second)
        memset(tail->kept, 0, sizeof(tail->kept));
    tail->second = second;
    return tail->kept[worth]++ < KEPT_PER_SECOND;
}

bool span_settle(struct span *root, enum span_worth worth)
{
    struct trace_scope *scope = &root->scope;
    struct tracer *tracer = scope->tracer;
    if (tracer == NULL || trace_is_sampled(&scope->context))
        return tracer != NULL;
    bool is_wanted = worth != SPAN_ORDINARY && tracer->config.keeps_tail;
    if (!is_wanted && scope->hold == 0)
        return false;
    struct tail *tail = &tracer->tail;
    struct hold *hold = &tail->holds[scope->hold];
    pthread_mutex_lock(&tail->lock);
    bool is_kept = is_wanted && has_budget(tail, worth);
    if (scope->hold != 0) {
        ASSERT(hold->turn == scope->hold_turn);
        if (is_kept)
            exporter_add(tracer->exporter, (struct str){hold->bytes, hold->size});
        hold->turn++;
        hold->size = 0;
        hold->next_free = tail->first_free;
        tail->first_free = scope->hold;
    }
    pthread_mutex_unlock(&tail->lock);
    scope->hold = 0;
    scope->context.flags |= is_kept ? 1 : 0;
    if (is_wanted && !is_kept)
        exporter_count(tracer->exporter, EXPORTER_SUPPRESSED, 1);
    return is_kept;
}
