/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * forward_wire.h - a forwarded request and its answer as bytes, for the connection between nodes.
 */
#include "io/net/http/http_local.h"

enum forward_port { FORWARD_API = 1, FORWARD_ADMIN = 2 };

/* Of an answer. */
enum { FORWARDED_BYTES_MAX = 64 << 20 };

/* The exchange's request, in its arena. NOMEM. */
status forward_wire_write_request(const struct http_exchange *exchange, enum forward_port port,
                                  struct diag *diag, struct str *out);
/* Borrows from `bytes` and the arena. The request gets the header "tarn-forwarded". CORRUPT. */
status forward_wire_read_request(struct str bytes, struct arena *arena,
                                 struct http_local_request *out, enum forward_port *out_port);

/* The answer, in the arena. TOO_LARGE, NOMEM. */
status forward_wire_write_answer(const struct http_local_response *response, struct arena *arena,
                                 struct diag *diag, struct str *out);
/* Borrows from `bytes` and the arena. COMMIT_UNKNOWN: the answer cannot be read. */
status forward_wire_read_answer(struct str bytes, struct arena *arena, struct diag *diag,
                                struct http_response *out);
