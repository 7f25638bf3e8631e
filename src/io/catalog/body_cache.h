/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * body_cache.h - a cache of bytes that are often needed: runs of old snapshots, plans of scans,
 * manifests.
 *
 * A key names something immutable, so an entry is never out of date. When the budget is used up,
 * the least recently used entries are removed. Any thread.
 */
#include "base/hash.h"
#include "base/status.h"

struct body_cache;
/* budget_bytes 0: keeps nothing. NOMEM. */
status body_cache_create(size_t budget_bytes, struct diag *diag, struct body_cache **out);
void body_cache_destroy(struct body_cache *cache); /* NULL is fine; no body may be in use */

size_t body_cache_bytes(struct body_cache *cache); /* of all that it keeps */

/* A body in use: borrowed until released. */
struct cached_body {
    const char *data;
    size_t size;
};
/* NULL: not in the cache. */
const struct cached_body *body_cache_get(struct body_cache *cache, struct hash128 key);
void body_cache_release(struct body_cache *cache,
                        const struct cached_body *body); /* NULL is fine */
/* Stores a copy of the body, or nothing if there is no memory for it. */
void body_cache_put(struct body_cache *cache, struct hash128 key, struct str body);
/* The same, but only from the second call with this key on. */
void body_cache_keep(struct body_cache *cache, struct hash128 key, struct str body);
