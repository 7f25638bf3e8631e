/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * measures.h - where a store records the metrics and spans of its operations (measured.c).
 */
#include "io/net/tracing/span.h"

/* Operations by what providers charge for them. One of them may be several requests. */
struct object_counts {
    _Atomic uint64_t reads;
    _Atomic uint64_t writes; /* and listings */
};

/* Each member is kept, and may be NULL. */
struct object_measures {
    struct metrics *metrics;
    struct tracer *tracer;
    /* The parent of the operations' spans; NULL: the scope of the calling thread. It may change
     * while no operation runs. */
    const struct trace_scope *scope;
    struct object_counts *counts;
};
