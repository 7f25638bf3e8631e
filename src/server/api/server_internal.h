/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * server_internal.h - what server.c needs of server_config.c.
 */
#include "server/api/server.h"

enum { SERVER_ADDRESS_SIZE = 256 };

bool server__is_clustered(const struct server_config *config);
/* Whether `listen` and the admin port use TLS. */
bool server__has_tls(const struct server_config *config);
/* `options` borrows from `config` and `api_address`. */
void server__fill_peers(const struct server_config *config, char api_address[SERVER_ADDRESS_SIZE],
                        struct node_options *options);
