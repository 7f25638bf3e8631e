/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * unused_specs.h - which of an expiry's candidates for partition specs no manifest uses.
 */
#include "io/object_store/object.h"
#include "state/catalog/administration.h"

/* Leaves only these in `expiry`, and none if a manifest list cannot be read. Blocks. */
void unused_specs_check(struct catalog_expiry *expiry, struct object_store *store,
                        const struct catalog_warehouse *warehouse);
