/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * renewing_store.h - a store that outlives its keys: shortly before they expire it is opened again
 * with new keys, while requests continue.
 */
#include "io/env/env.h"
#include "io/object_store/object.h"

/* The source of newer keys. */
struct renewing_store_source {
    /* Opens the same store with current keys, and tells when they expire. One call at a time, any
     * thread. */
    status (*open)(struct renewing_store_source *self, struct diag *diag, struct object_store **out,
                   uint64_t *out_until_ms);
    void (*close)(struct renewing_store_source *self);
};
/* Takes ownership of `first`, whose keys expire at that unix time, and of the source, even on
 * failure. */
status renewing_store_open(struct env *env, struct object_store *first, uint64_t until_ms,
                           struct renewing_store_source *source, struct diag *diag,
                           struct object_store **out);
