/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * tracing_config.h - the OTEL_* variables of the environment
 * (https://opentelemetry.io/docs/specs/otel/configuration/sdk-environment-variables/). An empty
 * variable counts as not set. A wrong value is logged and ignored: it never stops a start.
 */
#include "base/log.h"
#include "io/net/http/transport.h"

enum { TRACING_PAIRS_MAX = 32, TRACING_TEXT_MAX = 256 };
struct tracing_pairs {
    struct http_header items[TRACING_PAIRS_MAX];
    size_t count;
};

struct tracing_config {
    const char *url; /* NULL: tracing is off, and no other member is set */
    struct tracing_pairs headers;
    struct transport_tls tls;
    bool gzip;
    uint32_t attempt_timeout_ms;
    uint32_t batch_timeout_ms; /* for all attempts */
    uint32_t delay_ms;
    uint32_t queue_max; /* spans */
    uint32_t batch_max;

    struct tracing_pairs resource;
    uint32_t text_max; /* bytes of an attribute's value */

    bool follows_parent;
    double ratio;
    bool keeps_tail;  /* errors, conflicts and slow requests are kept without being sampled */
    uint32_t slow_ms; /* a request that takes so long is always slow */
    bool has_exemplars;
};

/* Returns NULL for a variable that is not set. */
typedef const char *tracing_getenv(void *context, const char *name);
/* Texts are in the arena, or borrowed from `get`. Without memory tracing is off. */
void tracing_config_read(tracing_getenv *get, void *context, struct arena *arena, struct log *log,
                         struct tracing_config *out);
/* Adds a pair, unless the name is there already or there is no room. */
void tracing_pairs_default(struct tracing_pairs *pairs, struct str name, struct str value);
