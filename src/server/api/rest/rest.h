/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * rest.h - Iceberg's REST protocol.
 */
#include "server/api/api.h"

/* Answers the exchange. Loop thread. */
void rest_handle(struct api *api, struct http_exchange *exchange);
