/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * debug.h - what a node gives to its recorder and to `tarn debug bundle`.
 *
 *   admin port  GET /v1/debug/recorder              the records in memory, with a fresh sample
 *               GET /v1/debug/recorder?before=N     a page of the recorder's file
 *   API port    GET /management/v1/admin-address    where the admin port listens
 *
 * None of them needs a leader.
 */
#include "server/api/admin/admin.h"

struct server_config;
/* `admin` and `config` are kept. Sets `debug` and `metrics_lock` of admin->api. */
status debug_open(const struct admin *admin, const struct server_config *config, struct diag *diag,
                  struct debug **out);
void debug_close(struct debug *debug); /* may be NULL */
/* False: the request is not for /v1/debug. */
bool debug_handle(struct debug *debug, struct http_exchange *exchange);

bool debug_is_address_request(const struct http_exchange *exchange);
void debug_tell_address(struct debug *debug, struct http_exchange *exchange);
