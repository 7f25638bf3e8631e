/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * manage.h - the management API: warehouses, protection, dropped objects, jobs. It is below
 * /management/v1, on the port of the catalog. Paths and bodies are those of Lakekeeper where it has
 * the same function.
 *
 *   GET    /management/v1/info                                   (also: /conditions)
 *   GET    /management/v1/warehouse                              POST: create
 *   GET    /management/v1/warehouse/{w}                          POST: update, DELETE: drop
 *   POST   /management/v1/warehouse/{w}/storage                  (also: storage-credential,
 *                                                                delete-profile)
 *   POST   /management/v1/warehouse/{w}/validate                 (also: storage/validate-access)
 *   GET    /management/v1/warehouse/{w}/deleted-tabulars
 *   POST   /management/v1/warehouse/{w}/deleted-tabulars/undrop  (also: /expire)
 *   GET    /management/v1/warehouse/{w}/purges
 *   GET    /management/v1/warehouse/{w}/webhooks                 POST: create
 *   GET    /management/v1/warehouse/{w}/webhooks/{n}             DELETE; POST .../pause, .../resume
 *   GET    /management/v1/warehouse/{w}/protection               POST: set; also below
 *          .../namespaces/{ns}, .../namespaces/{ns}/tables/{t} and .../namespaces/{ns}/views/{v}
 *   GET    /management/v1/cost                                   (also: /focus, /prices)
 *   GET    /management/v1/jobs                                   POST: define one
 *   GET    /management/v1/jobs/{n}                               DELETE; POST .../run|pause|resume
 *   GET    /management/v1/tasks?job={n}                          POST: submit one
 *   GET    /management/v1/tasks/{n}                              POST .../cancel|retry
 *   POST   /management/v1/tasks/{n}/complete                     (also: /checkpoint, /fail)
 *   POST   /management/v1/tasks/{n}/sources                      (also: /unneeded)
 *   GET    /management/v1/workers                                POST: register
 *   POST   /management/v1/workers/{n}/heartbeat                  (also: /claim)
 *   POST   /management/v1/pools/{n}                              (also: tenants/{n})
 *
 * Below /api/management/v1 are the calls of Apache Polaris with which its benchmark and its command
 * line make and find a catalog, which is a warehouse here (manage_polaris.c):
 *
 *   GET    /api/management/v1/catalogs                           POST: create
 *   GET    /api/management/v1/catalogs/{w}                       DELETE: drop
 *
 * {w} is the name of a warehouse, or the UUID that is its id in the answers. Stored secrets are
 * never returned.
 */
#include "server/api/api.h"

/* Answers the exchange; false when its path is below neither root. Loop thread. */
bool manage_handle(struct api *api, struct http_exchange *exchange);
/* Whether the request is for a route that needs no identity. */
bool manage_is_login(const struct http_exchange *exchange);
