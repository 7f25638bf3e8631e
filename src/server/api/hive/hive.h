/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * hive.h - the Hive Metastore's Thrift API (docs/reference/hive.md).
 */
#include "io/net/http/http_server.h"
#include "io/net/pool.h"

#define HIVE_PATH "/metastore"

struct api;

struct hive_options {
    const char *host; /* of its own port; NULL: it has none */
    uint16_t port;
    bool over_http;
    const char *user;      /* of that port's clients without a certificate; NULL: they have none */
    const char *warehouse; /* of that port; NULL: the default one */
    uint64_t lock_ms;
};

struct hive {
    struct hive_options options;
    struct pool *pool;
    struct http_bare bare;
    char path[300];
};

status hive_open(struct hive *hive, const struct hive_options *options, struct diag *diag);
/* After the last request was answered. */
void hive_close(struct hive *hive);
/* False: the request is not for this API. */
bool hive_handle(struct api *api, struct http_exchange *exchange);
