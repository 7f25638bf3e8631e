/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * unity.h - Unity Catalog's REST API, for Delta's clients.
 */
#include "server/api/api.h"

/* False: the path is not this API's. Loop thread. */
bool unity_handle(struct api *api, struct http_exchange *exchange);
