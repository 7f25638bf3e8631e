/* SPDX-License-Identifier: Apache-2.0 */
/*
 * debug.c - the routes below /v1/debug.
 */
#include "api/debug/debug.h"

status debug_open(const struct admin *admin, const struct server_config *config, struct diag *diag,
                  struct debug **out)
{
    (void)admin;
    (void)config;
    (void)diag;
    *out = NULL;
    return OK;
}

void debug_close(struct debug *debug)
{
    (void)debug;
}

bool debug_handle(struct debug *debug, struct http_exchange *exchange)
{
    (void)debug;
    (void)exchange;
    return false;
}
