/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * exporter.h - a bounded queue of encoded spans, and the thread that sends them to the collector.
 */
#include "base/metric.h"
#include "io/net/tracing/tracing_config.h"

struct exporter;
/* All arguments are kept. NOMEM. */
status exporter_open(const struct tracing_config *config, struct log *log, struct metrics *metrics,
                     struct diag *diag, struct exporter **out);
/* Tries once to send what waits, for about two seconds at most. */
void exporter_close(struct exporter *exporter);

/* Copies spans that otlp_write_span has made. Those that do not fit are dropped and counted. Any
 * thread. */
void exporter_add(struct exporter *exporter, struct str spans);
/* Indices of LABEL_ITEM_RESULT. */
enum exporter_result { EXPORTER_OK, EXPORTER_DROPPED, EXPORTER_SUPPRESSED };
void exporter_count(const struct exporter *exporter, enum exporter_result result, uint64_t spans);
/* The unix time at which the monotonic clock was 0. It follows the wall clock when that is set. */
uint64_t exporter_epoch_ns(const struct exporter *exporter);
