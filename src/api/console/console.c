/* SPDX-License-Identifier: Apache-2.0 */
/*
 * console.c - the routes of the console.
 */
#include "api/console/console.h"

status console_open(const struct admin *admin, struct diag *diag, struct console **out)
{
    (void)admin;
    (void)diag;
    *out = NULL;
    return OK;
}

void console_close(struct console *console)
{
    (void)console;
}

bool console_handle(struct console *console, struct http_exchange *exchange)
{
    (void)console;
    (void)exchange;
    return false;
}

bool console_is_login(const struct http_exchange *exchange)
{
    (void)exchange;
    return false;
}

bool console_owns(const struct http_exchange *exchange)
{
    return str_is(exchange->path, "/") || str_starts(exchange->path, STR("/console"));
}
