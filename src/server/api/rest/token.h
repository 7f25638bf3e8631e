/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * token.h - POST /v1/oauth/tokens, where Iceberg's clients turn a "credential" into a token.
 */
#include "server/api/checking.h"

bool token_is_request(const struct http_exchange *exchange);
/* False: the request is not for this route, and nothing was done. */
bool token_handle(const struct checking *checking, struct http_exchange *exchange);
