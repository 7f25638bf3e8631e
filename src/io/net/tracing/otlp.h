/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * otlp.h - the protobuf messages of OTLP for traces
 * (https://github.com/open-telemetry/opentelemetry-proto). Pure functions.
 */
#include "io/net/tracing/span.h"
#include "io/net/tracing/tracing_config.h"

enum { OTLP_SPAN_BYTES_MAX = 3000 };
struct otlp_span {
    const struct span *span;
    const struct span_facts *facts;
    uint64_t began_unix_ns;
    uint64_t ended_unix_ns;
    size_t text_max; /* at most TRACING_TEXT_MAX */
};
/* Writes a span as a field of ScopeSpans, so that spans are joined by putting them side by side.
 * Attributes that do not fit are left out. Returns the size. */
size_t otlp_write_span(const struct otlp_span *span, char out[OTLP_SPAN_BYTES_MAX]);
/* The size of the first of the spans that otlp_write_span has written. */
size_t otlp_span_size(const char *spans);
/* An ExportTraceServiceRequest with these spans. */
void otlp_write_request(const struct tracing_pairs *resource, struct str spans, struct buf *out);
/* How many spans an ExportTraceServiceResponse rejects; 0 also if the bytes are something else. */
uint64_t otlp_read_rejected(struct str response);
