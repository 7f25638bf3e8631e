/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * http2_check.h - whether a request of HTTP/2 is malformed (RFC 9113 §8.1 to §8.5). Pure.
 *
 * These are the checks of nghttp2, which are switched off for the sake of one exception: a call of
 * gRPC may have any text as its authority. etcd's Go client 3.5.0 sends `#initially=[http://...]`.
 */
#include "base/str.h"

/* Zeros for a new request. */
struct http2_check {
    uint32_t seen;           /* which fields there were */
    uint64_t content_length; /* what is left of it */
};

enum http2_verdict { HTTP2_MALFORMED, HTTP2_KEEP, HTTP2_DROP };
/* A field of the head or of the trailers. */
enum http2_verdict http2__check_field(struct http2_check *check, struct str name, struct str value);
/* False from these three: the request is malformed. */
bool http2__check_head(struct http2_check *check);
bool http2__check_data(struct http2_check *check, size_t size);
bool http2__check_end(const struct http2_check *check);
