/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * publish_traces.h - the trace of the commit that has made a version, until its file is written.
 *
 * The table is in memory and has a fixed size. A newer version may take the place of an older one,
 * and a new leader knows none: then the file is written without a span. The owner locks.
 */
#include "io/net/tracing/span.h"
#include "state/catalog/catalog.h"

enum { PUBLISH_TRACES = 2048 };
struct publish_traces {
    struct publish_trace {
        struct catalog_version version;
        struct trace_scope scope;
    } places[PUBLISH_TRACES];
};

void publish_traces_put(struct publish_traces *traces, const struct catalog_version *version,
                        const struct trace_scope *scope);
/* For each version that a log entry puts into the outbox. */
void publish_traces_put_entry(struct publish_traces *traces, struct str payload,
                              const struct trace_scope *scope);
/* Zeros if the version has none. */
struct trace_scope publish_traces_get(struct publish_traces *traces,
                                      const struct catalog_version *version);
