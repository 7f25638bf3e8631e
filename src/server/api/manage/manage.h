/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * manage.h - the management API: warehouses, protection, dropped objects, jobs. It is below
 * /management/v1, on the port of the catalog. Paths and bodies are those of Lakekeeper where it has
 * the same function.
 *
 * routes.def lists the routes. Stored secrets are never returned, except to a pipeline's own tasks.
 */
#include "server/api/api.h"

/* Answers the exchange; false when its path is below neither root. Loop thread. */
bool manage_handle(struct api *api, struct http_exchange *exchange);
/* Whether the request is for a route that needs no identity. */
bool manage_is_login(const struct http_exchange *exchange);
