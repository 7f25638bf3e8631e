/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * rate_limit.h - how many requests each client of this node may send in a second.
 */
#include "base/status.h"
#include "base/str.h"

struct rate_limit;
/* A client may send `per_second` requests for ever, and twice as many at once. `seed` is a secret
 * random number. NOMEM. */
status rate_limit_open(uint32_t per_second, uint64_t seed, struct diag *diag,
                       struct rate_limit **out);
/* For rare events: a client may have `burst` at once, and one more in each interval. */
status rate_limit_open_slow(uint64_t interval_ns, uint32_t burst, uint64_t seed, struct diag *diag,
                            struct rate_limit **out);
void rate_limit_close(struct rate_limit *limit); /* NULL is fine */
/* Counts a request of the client, unless it has sent too many. Any thread. */
bool rate_limit_admits(struct rate_limit *limit, struct str client, uint64_t now_ns);
/* Takes back a request that was admitted. Any thread. */
void rate_limit_refund(struct rate_limit *limit, struct str client);
