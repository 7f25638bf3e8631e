/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * admin.h - the admin port: /livez /readyz /startupz with named checks, and /metrics.
 *
 * `?verbose` lists every check; if one fails, they are always listed. `/livez` checks only whether
 * the process can continue, `/readyz` whether it should get requests, and `/startupz` whether it
 * has finished starting.
 */
#include "server/api/api.h"

#include <stdatomic.h>

struct console;
struct debug;
struct sharing;

struct admin {
    struct api *api;
    struct metrics *metrics;
    struct sharing *sharing;
    atomic_bool *started;
    atomic_bool *draining;
    struct console *console;
    const struct previewer *previewer; /* may be NULL */
    struct debug *debug;
};

/* An http_handler; `context` is a struct admin that outlives the server. */
void admin_handle(void *context, struct http_exchange *exchange);
/* Whether the request is for health or metrics, which every client of the port may read, under any
 * host name. */
bool admin_is_probe(const struct http_exchange *exchange);
/* Brings all gauges up to date and writes all metrics. Any thread. */
void admin_write_metrics(const struct admin *admin, enum metrics_format format, struct buf *buf);
/* Brings the gauges that come from the node up to date. A metrics refresh function; `context` is a
 * struct api. */
void admin_refresh(struct metrics *metrics, void *context);
