/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * token.h - POST /v1/oauth/tokens, for clients that need a token.
 *
 * The token has no effect. Every client gets it, and no request
 * is refused without it.
 */
#include "net/http/http.h"

/* Answers the exchange; false: the request is not for a token. Loop thread. */
bool token_handle(struct http_exchange *exchange);
