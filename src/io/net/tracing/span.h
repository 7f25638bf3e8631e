/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * span.h - how code records a span. Any thread; no function waits for the collector or allocates.
 *
 * A scope is a place in a trace. It is a value: it may be copied and may outlive its request. With
 * a scope of zeros nothing is recorded, so callers need not ask whether tracing is on. Times are
 * those of the monotonic clock.
 */
#include "base/metric.h"
#include "io/net/trace.h"

struct tracer;
struct trace_scope {
    struct tracer *tracer; /* NULL: nothing is recorded */
    struct trace_context context;
    /* Where the spans of a trace that is not sampled wait for the end of its root; 0: nowhere. */
    uint32_t hold;
    uint64_t hold_turn;
};

struct span {
    struct trace_scope scope; /* of its children */
    uint8_t parent_id[8];     /* zeros: none */
    bool has_remote_parent;
    uint64_t began_ns;
};

/* The numbers are those of OTLP. */
enum span_kind { SPAN_INTERNAL = 1, SPAN_SERVER = 2, SPAN_CLIENT = 3, SPAN_CONSUMER = 5 };

/* Never a secret, a query, a body or the message of an error, which may quote any of them. */
struct span_attribute {
    struct str key;
    struct str text; /* empty: the attribute is left out */
    uint64_t number;
    bool is_number;
};
#define SPAN_TEXT(name, value) ((struct span_attribute){.key = STR(name), .text = (value)})
#define SPAN_NUMBER(name, value)                                                                   \
    ((struct span_attribute){.key = STR(name), .number = (value), .is_number = true})

/* What is known at the end of a span. All is borrowed. */
struct span_facts {
    struct str name;
    struct str subject;  /* follows the name after a blank; may be empty */
    enum span_kind kind; /* 0: SPAN_INTERNAL */
    uint64_t ended_ns;   /* 0: now */
    struct str error;    /* error.type; empty: the span has not failed */
    const struct span_attribute *attributes;
    size_t attribute_count;
    const struct trace_context *link; /* may be NULL */
    struct str trace_state;
};
/* The name of a status as `error`. */
static inline struct str span_error(status result)
{
    return is_ok(result) ? STR("") : str_from(status_name(result.code));
}

static inline bool trace_is_sampled(const struct trace_context *context)
{
    return (context->flags & 1) != 0;
}
static inline bool span_is_recorded(const struct span *span)
{
    return span->scope.tracer != NULL;
}

/* `parent` may be NULL. `began_ns` 0: now. */
struct span span_begin(const struct trace_scope *parent, uint64_t began_ns);
void span_end(const struct span *span, const struct span_facts *facts);
/* A span that has no children, after its end. */
void span_record(const struct trace_scope *parent, uint64_t began_ns,
                 const struct span_facts *facts);
/* Makes a sampled span the exemplar of a value that was observed in a histogram. */
void span_exemplar(const struct trace_scope *scope, enum metric_id id, struct metric_labels labels,
                   uint64_t ns);

/* --- roots: the first span of a trace in this process --- */

/* Asks the sampler. `tracer` may be NULL; `parent` NULL begins a trace. */
struct span span_begin_root(struct tracer *tracer, const struct trace_context *parent,
                            uint64_t began_ns);
/* The scope for the children of a root. From the first call on, they are kept until the root ends,
 * also if it is not sampled. Only the root's owner may call it. */
struct trace_scope span_share(struct span *root);

/* Why a root that was not sampled is wanted. */
enum span_worth { SPAN_ORDINARY, SPAN_FAILED, SPAN_CONFLICT, SPAN_SLOW, SPAN_WORTHS };
static inline enum span_worth span_worth_of(status result)
{
    return is_ok(result)                                    ? SPAN_ORDINARY
           : status_class_of(result.code) == CLASS_CONFLICT ? SPAN_CONFLICT
                                                            : SPAN_FAILED;
}
/* SPAN_SLOW or SPAN_ORDINARY. Roots are compared with others of the same `sort`, any number.
 * A request is also slow if it exceeds the configured limit. */
enum span_worth span_worth_of_time(const struct span *root, uint64_t sort, uint64_t ended_ns,
                                   bool is_request);
/* Decides about a root, once, before span_end. True: it is exported, with its children. */
bool span_settle(struct span *root, enum span_worth worth);

/* --- the scope of a thread, for calls whose interface has no place for one --- */

/* Until trace_leave, which gets the result, trace_current returns `scope`. */
const struct trace_scope *trace_enter(const struct trace_scope *scope);
void trace_leave(const struct trace_scope *scope, const struct trace_scope *outer);
/* NULL: none. `tracer` may be NULL. */
const struct trace_scope *trace_current(const struct tracer *tracer);
