/* SPDX-License-Identifier: Apache-2.0 */
/*
 * span.c - ids, the sampler, and the way of an ended span: to the exporter, or to its hold.
 */
#include "io/net/tracing/otlp.h"
#include "io/net/tracing/tracer_internal.h"

/* SplitMix64 of a shared counter: it needs no lock and never repeats. Never 0. */
static uint64_t new_id(struct tracer *tracer, uint64_t seed)
{
    uint64_t count = atomic_fetch_add_explicit(&tracer->id_count, 1, memory_order_relaxed);
    uint64_t id = seed + count * UINT64_C(0x9e3779b97f4a7c15);
    id = (id ^ (id >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    id = (id ^ (id >> 27)) * UINT64_C(0x94d049bb133111eb);
    id ^= id >> 31;
    return id == 0 ? 1 : id;
}

static void give_id(struct span *span, uint64_t began_ns)
{
    struct tracer *tracer = span->scope.tracer;
    uint64_t id = new_id(tracer, tracer->id_seeds[0]);
    memcpy(span->parent_id, span->scope.context.span_id, sizeof(span->parent_id));
    memcpy(span->scope.context.span_id, &id, sizeof(id));
    span->began_ns = began_ns != 0 ? began_ns : tracer__now_ns();
}

struct span span_begin(const struct trace_scope *parent, uint64_t began_ns)
{
    if (parent == NULL || parent->tracer == NULL ||
        (!trace_is_sampled(&parent->context) && parent->hold == 0))
        return (struct span){.began_ns = 0};
    struct span span = {.scope = *parent};
    give_id(&span, began_ns);
    return span;
}

/* By the trace id alone, so that all processes with the same ratio agree. */
static bool is_in_ratio(const struct tracer *tracer, const struct trace_context *context)
{
    uint64_t random = 0;
    for (size_t i = 9; i < sizeof(context->trace_id); i++)
        random = random << 8 | context->trace_id[i];
    return random < tracer->sampled_below;
}

struct span span_begin_root(struct tracer *tracer, const struct trace_context *parent,
                            uint64_t began_ns)
{
    struct span span = {.scope.tracer = tracer, .has_remote_parent = parent != NULL};
    struct trace_context *context = &span.scope.context;
    if (parent != NULL)
        *context = *parent;
    if (tracer == NULL)
        return span;
    if (parent == NULL) {
        const uint64_t id[2] = {new_id(tracer, tracer->id_seeds[0]),
                                new_id(tracer, tracer->id_seeds[1])};
        memcpy(context->trace_id, id, sizeof(id));
    }
    if (parent == NULL || !tracer->config.follows_parent)
        context->flags = (uint8_t)((context->flags & ~1) | is_in_ratio(tracer, context));
    give_id(&span, began_ns);
    return span;
}

void span_end(const struct span *span, const struct span_facts *facts)
{
    struct tracer *tracer = span->scope.tracer;
    /* The build sets every variable to zero, which would cost more than the encoding. */
    char bytes[OTLP_SPAN_BYTES_MAX] __attribute__((uninitialized));
    if (tracer == NULL)
        return;
    uint64_t ended_ns = facts->ended_ns != 0 ? facts->ended_ns : tracer__now_ns();
    uint64_t epoch_ns = exporter_epoch_ns(tracer->exporter);
    const struct otlp_span whole = {.span = span,
                                    .facts = facts,
                                    .began_unix_ns = epoch_ns + span->began_ns,
                                    .ended_unix_ns = epoch_ns + u64_max(ended_ns, span->began_ns),
                                    .text_max = tracer->config.text_max};
    struct str encoded = {bytes, otlp_write_span(&whole, bytes)};
    if (trace_is_sampled(&span->scope.context))
        exporter_add(tracer->exporter, encoded);
    else
        tail__add(&span->scope, encoded);
}

void span_record(const struct trace_scope *parent, uint64_t began_ns,
                 const struct span_facts *facts)
{
    const struct span span = span_begin(parent, began_ns);
    span_end(&span, facts);
}

void span_exemplar(const struct trace_scope *scope, enum metric_id id, struct metric_labels labels,
                   uint64_t ns)
{
    struct tracer *tracer = scope->tracer;
    if (tracer == NULL || !trace_is_sampled(&scope->context) || !tracer->config.has_exemplars)
        return;
    struct metric_exemplar exemplar = {
        .ns = ns, .unix_ns = exporter_epoch_ns(tracer->exporter) + tracer__now_ns()};
    memcpy(exemplar.trace_id, scope->context.trace_id, sizeof(exemplar.trace_id));
    memcpy(exemplar.span_id, scope->context.span_id, sizeof(exemplar.span_id));
    metric_exemplify(tracer->metrics, id, labels, &exemplar);
}

const struct trace_scope *trace_current(const struct tracer *tracer)
{
    return tracer == NULL ? NULL : pthread_getspecific(tracer->current);
}

const struct trace_scope *trace_enter(const struct trace_scope *scope)
{
    const struct trace_scope *outer = trace_current(scope->tracer);
    if (scope->tracer != NULL)
        (void)pthread_setspecific(scope->tracer->current, scope);
    return outer;
}

void trace_leave(const struct trace_scope *scope, const struct trace_scope *outer)
{
    if (scope->tracer != NULL)
        (void)pthread_setspecific(scope->tracer->current, outer);
}
