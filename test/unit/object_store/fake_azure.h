/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * fake_azure.h - a small Blob service in this process, opened by a shared access signature; it
 * refuses what the documentation says that the service refuses.
 */
#include "fake_http.h"

struct fake_azure;
/* Serves http://127.0.0.1:<port>/bucket to who has "sv=1&sig=s%3D" in the query. */
struct fake_azure *fake_azure_start(void);
void fake_azure_stop(struct fake_azure *fake);
unsigned fake_azure_port(const struct fake_azure *fake);
void fake_azure_fail(struct fake_azure *fake, const char *method, enum fake_fault fault, int skip,
                     int count);
void fake_azure_set(struct fake_azure *fake, const char *key, struct str bytes);
void fake_azure_snapshot(struct fake_azure *fake, const char *key);
void fake_azure_lock(struct fake_azure *fake, const char *key);  /* by a rule against changes */
void fake_azure_lease(struct fake_azure *fake, const char *key); /* to somebody else */
int fake_azure_requests(struct fake_azure *fake);
/* data == NULL: not there. In the arena. */
struct str fake_azure_object(struct fake_azure *fake, const char *key, struct arena *arena);
