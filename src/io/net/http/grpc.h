/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * grpc.h - calls of gRPC over an HTTP exchange
 * (https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md). The handler interprets the
 * messages. These functions keep no state.
 */
#include "base/buf.h"
#include "io/net/http/http.h"

#include <stdatomic.h>

/* https://github.com/grpc/grpc/blob/master/doc/statuscodes.md */
enum grpc_code {
    GRPC_OK = 0,
    GRPC_CANCELLED = 1,
    GRPC_UNKNOWN = 2,
    GRPC_INVALID_ARGUMENT = 3,
    GRPC_DEADLINE_EXCEEDED = 4,
    GRPC_NOT_FOUND = 5,
    GRPC_ALREADY_EXISTS = 6,
    GRPC_PERMISSION_DENIED = 7,
    GRPC_RESOURCE_EXHAUSTED = 8,
    GRPC_FAILED_PRECONDITION = 9,
    GRPC_ABORTED = 10,
    GRPC_OUT_OF_RANGE = 11,
    GRPC_UNIMPLEMENTED = 12,
    GRPC_INTERNAL = 13,
    GRPC_UNAVAILABLE = 14,
    GRPC_DATA_LOSS = 15,
    GRPC_UNAUTHENTICATED = 16
};
/* The code for an outcome of status.def. */
enum grpc_code grpc_code_of(int32_t status_code);

struct grpc_error {
    enum grpc_code code;
    const char *message; /* static */
};

/* The calls of one method, and the bytes of their messages. */
enum { GRPC_CODES = GRPC_UNAUTHENTICATED + 1 };
struct grpc_tally {
    atomic_uint_least64_t started;
    atomic_uint_least64_t received_bytes;
    atomic_uint_least64_t sent_bytes;
    atomic_uint_least64_t handled[GRPC_CODES];
};
/* From now on the functions of this header count what they take and send, and the call's end. The
 * tally is kept. */
void grpc_count_start(struct http_exchange *exchange, struct grpc_tally *tally);
/* For a message or a whole answer that is sent in another way. */
void grpc_count_sent(const struct http_exchange *exchange, size_t size);
void grpc_count_answer(const struct http_exchange *exchange, const struct http_response *response);

/* POST with content-type application/grpc*, and trailers can be sent (not HTTP/1.1). */
bool grpc_is_request(const struct http_exchange *exchange);
/*
 * The one message of a unary call, borrowed from the body. False: there is none, there are several,
 * or it is incomplete or compressed; *out_error has the reason.
 */
bool grpc_read_message(const struct http_exchange *exchange, struct str *out_message,
                       struct grpc_error *out_error);
/* Takes the first message of a stream off `input`; *out_message is borrowed from it. False: it has
 * not arrived completely, or *out_error has a code. */
bool grpc_take_message(const struct http_exchange *exchange, struct str *input, size_t size_max,
                       struct str *out_message, struct grpc_error *out_error);
/* A grpc-timeout value, such as "250m", in nanoseconds (saturating). False: malformed. */
bool grpc_parse_timeout(struct str text, uint64_t *out_ns);
/* False: the exchange's timeout is malformed. */
bool grpc_check_timeout(const struct http_exchange *exchange, struct grpc_error *out_error);
/* The caller's deadline (CLOCK_MONOTONIC). UINT64_MAX: there is none, or it is malformed. */
uint64_t grpc_deadline_ns(const struct http_exchange *exchange);
/* Whether that deadline has passed. */
bool grpc_is_late(const struct http_exchange *exchange);

enum { GRPC_PREFIX_SIZE = 5 };
/* Writes what stands in front of a message of `size` bytes. */
void grpc_write_prefix(char out[GRPC_PREFIX_SIZE], size_t size);
/* Ends an exchange that stays open (http_live.h). The message is copied. */
void grpc_end(struct http_exchange *exchange, enum grpc_code code, struct str message);
/* The outcome in an answer. Its message is decoded into the arena. */
enum grpc_code grpc_outcome(const struct http_response *response, struct arena *arena,
                            struct str *out_message);

/* Begins a message in an empty buffer of the exchange's arena: leaves room for the prefix. */
void grpc_message_begin(struct buf *buf);
/* Answers with the message begun by grpc_message_begin, status OK. */
void grpc_respond(struct http_exchange *exchange, struct buf *message);
/* Answers without a message. `message` is percent-encoded into the exchange's arena. */
void grpc_respond_error(struct http_exchange *exchange, enum grpc_code code, struct str message);
/* An error answer made from a status (status.def) and the message in `diag` (may be NULL). */
void grpc_respond_status(struct http_exchange *exchange, int32_t status_code,
                         const struct diag *diag);
