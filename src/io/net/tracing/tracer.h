/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * tracer.h - the tracer of a process, as its owner sees it. Other code needs only span.h.
 */
#include "base/log.h"
#include "io/net/tracing/span.h"

/* Defaults for the resource. */
struct tracer_identity {
    const char *service;  /* "tarn" */
    const char *instance; /* the name of the node or the worker; NULL: host and process id */
};
/* Reads the OTEL_* variables and starts the exporter. *out is NULL if they do not ask for traces.
 * `log` and `metrics` are kept and may be NULL. NOMEM. */
status tracer_open(const struct tracer_identity *identity, struct log *log, struct metrics *metrics,
                   struct diag *diag, struct tracer **out);
/* Sends the spans that wait, for about two seconds at most. No thread may record any more. NULL is
 * fine. */
void tracer_close(struct tracer *tracer);
