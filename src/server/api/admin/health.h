/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * health.h - the named checks behind /livez, /readyz and /startupz.
 */
#include "server/api/admin/admin.h"

enum { CHECK_LIVE = 1 << 0, CHECK_READY = 1 << 1, CHECK_START = 1 << 2 };

/* Answers with the checks of one endpoint: CHECK_LIVE, CHECK_READY or CHECK_START. */
void health_answer(const struct admin *admin, struct http_exchange *exchange, unsigned endpoint);
void health_set_metrics(const struct admin *admin);
