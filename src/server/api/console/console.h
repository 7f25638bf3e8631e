/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * console.h - the pages for people at the admin port.
 */
#include "server/api/admin/admin.h"

/* `admin` is kept. `api` answers the questions of pages; its context is admin->api. */
status console_open(const struct admin *admin, http_handler api, struct diag *diag,
                    struct console **out);
void console_close(struct console *console); /* may be NULL */
/* False: the request is not for the console. */
bool console_handle(struct console *console, struct http_exchange *exchange);
/* Whether the request passes without an identity. The console checks its visitors by itself. */
bool console_is_login(const struct http_exchange *exchange);
/* Whether the path is the console's. */
bool console_owns(const struct http_exchange *exchange);
