/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * gate.h - sends the answer to a commit while its metadata file is still being written. Only the
 * end of the answer waits for the file, so no client has a complete answer whose file is missing.
 */
#include "server/api/api.h"

struct gate;
/* Asks the publisher for the file. NULL: no memory, and nothing was asked. */
struct gate *gate_open(const struct api *api, struct http_exchange *exchange,
                       const struct catalog_version *version);
/* Loop thread: whether the file does not exist yet. `context` is the gate. */
bool gate_is_closed(void *context);
/* Loop thread: `resume` is called when the file exists; false: it exists already. */
bool gate_wait(struct gate *gate, void (*resume)(struct http_exchange *exchange));
/* To be called when the answer has ended, or if there will be none. NULL is fine. */
void gate_leave(struct gate *gate);
