/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * tracer_internal.h - the state of a tracer, for the files of this folder.
 */
#include "io/env/env.h"
#include "io/net/tracing/exporter.h"
#include "io/net/tracing/tracer.h"

#include <pthread.h>
#include <stdatomic.h>

enum { HOLDS = 1024, HOLD_BYTES = 4000, TAIL_SORTS = 509 };

/* The encoded spans of a root that is not sampled. */
struct hold {
    uint64_t turn; /* grows when the root ends, so later spans are told apart */
    uint32_t next_free;
    uint32_t size;
    char bytes[HOLD_BYTES];
};

struct tail {
    pthread_mutex_t lock; /* of all but `records` */
    uint32_t first_free;  /* 0: none */
    uint32_t used;        /* holds behind this one were never touched */
    uint64_t second;
    uint32_t kept[SPAN_WORTHS]; /* in that second */
    /* The slowest root of a sort, and when it is forgotten. */
    struct tail_record {
        _Atomic uint64_t took_ns;
        _Atomic uint64_t until_ns;
    } records[TAIL_SORTS];
    struct hold holds[1 + HOLDS]; /* 0 is not used */
};

struct tracer {
    struct arena arena;
    struct tracing_config config;
    struct metrics *metrics;
    struct exporter *exporter;
    pthread_key_t current;
    uint64_t sampled_below; /* for the last 56 bits of a trace id */
    uint64_t id_seeds[2];
    _Atomic uint64_t id_count;
    struct tail tail;
};

static inline uint64_t tracer__now_ns(void)
{
    return env_linux()->ops->monotonic_ns(env_linux());
}

/* tail.c: adds an encoded span to the hold of its scope, if the root has not ended. */
void tail__add(const struct trace_scope *scope, struct str span);
