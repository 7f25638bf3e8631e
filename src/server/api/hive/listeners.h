/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * listeners.h - the port of `--hive`, and who its clients are.
 */
#include "server/api/authenticate.h"
#include "server/api/hive/hive.h"
#include "server/api/origin.h"

/* Lives as long as the port is open. */
struct hive_listeners {
    struct origin_guard guards[2];
    struct authenticator authenticators[2];
};

/* Writes up to two listeners, and returns their number. Each authenticator is that of the catalog's
 * port for such clients; NULL: the node takes none of them there. */
size_t hive_listeners_make(struct hive_listeners *self, struct hive *hive, struct tls_context *tls,
                           const struct authenticator *with_tls, const struct authenticator *plain,
                           struct http_listener *out);
