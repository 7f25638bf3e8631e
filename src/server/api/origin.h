/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * origin.h - refuses requests of web pages.
 *
 * A server on the loopback is protected only by its address, and every page in a browser on the
 * same machine can reach that address. So a request is refused, on any address, if the browser's
 * headers show that a page of another origin made it. On the loopback a request is also refused if
 * its host name is not this machine's. A page may have made its own name point to this machine (DNS
 * rebinding), and then the browser treats the server as the page's own. A proxy on the same machine
 * passes on the name that its clients use, so this name must be configured.
 * Other sites may link to pages of the console.
 */
#include "io/net/http/http.h"

/* Host names with commas between them: `catalog.example`, `*.example` for all names below it, `*`
 * for any. INVALID: a name that no request's Host can have. */
status origin_hosts_check(const char *hosts, struct diag *diag);
/* DENIED: the diag has the reason and a remedy. `hosts`: the names that are accepted besides this
 * machine's own; NULL: any. */
status origin_check(const struct http_exchange *exchange, const char *hosts, struct diag *diag);

/* A handler behind that check. Requests for which `is_open` is true pass without it (NULL:
 * none). */
struct origin_guard {
    http_handler handler;
    void *context;
    bool (*is_open)(const struct http_exchange *exchange);
    const char *hosts; /* as in origin_check; borrowed */
};
/* An http_handler; `context` is a struct origin_guard that outlives the server. */
void origin_handle(void *context, struct http_exchange *exchange);
