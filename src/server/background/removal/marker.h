/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * marker.h - the file in a warehouse that names its owner (state/catalog/removal/owner.h).
 */
#include "io/object_store/object.h"
#include "state/catalog/removal/owner.h"

struct marker {
    bool exists;
    struct str cluster; /* only for people: a copy of a cluster has the same id */
    uint64_t counter;
    struct str token; /* empty: the file is damaged */
};
/* The texts are in the arena. */
status marker_read(struct object_store *store, struct str warehouse, struct arena *arena,
                   struct diag *diag, struct marker *out);
/* Writes the marker durably. The call can be repeated. ALREADY_EXISTS: another cluster has taken
 * this counter, and the marker is unchanged. */
status marker_write(struct object_store *store, struct str warehouse, const struct marker *marker,
                    struct arena *arena, struct diag *diag);
