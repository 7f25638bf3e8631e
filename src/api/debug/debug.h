/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * debug.h - what a node gives to its recorder and to `tarn debug bundle`.
 */
#include "api/admin/admin.h"

struct server_config;
/* `admin` and `config` are kept. */
status debug_open(const struct admin *admin, const struct server_config *config, struct diag *diag,
                  struct debug **out);
void debug_close(struct debug *debug); /* may be NULL */
/* False: the request is not for /v1/debug. */
bool debug_handle(struct debug *debug, struct http_exchange *exchange);
