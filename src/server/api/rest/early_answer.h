/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * early_answer.h - sends the answer to a commit while its metadata file is still being written.
 * Only the end of the answer waits for the file, so no client has a complete answer whose file is
 * missing.
 */
#include "server/api/api.h"

struct early_answer;
/* Asks the publisher for the file. NULL: no memory, and nothing was asked. */
struct early_answer *early_answer_open(const struct api *api, struct http_exchange *exchange,
                                       const struct catalog_version *version);
/* Loop thread: whether the file does not exist yet. `context` is the early answer. */
bool early_answer_is_held(void *context);
/* Loop thread: `resume` is called when the file exists; false: it exists already. */
bool early_answer_wait(struct early_answer *early, void (*resume)(struct http_exchange *exchange));
/* To be called when the answer has ended, or if there will be none. NULL is fine. */
void early_answer_leave(struct early_answer *early);
