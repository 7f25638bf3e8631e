/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * census.h - exact bytes, from a listing.
 */
#include "server/background/meter/family.h"
#include "state/usage/meters.h"

/* Reads all manifests of a table, and lists its folders. `now_ms` is unix time. Blocks. */
status census_of_table(struct family *family, uint64_t now_ms, struct usage_numbers *out);

struct census_rest {
    struct meter_host *host;
    const struct catalog_warehouse *warehouse;
    struct object_store *store;
    struct diag *diag;
    struct usage_bytes bytes; /* results */
    uint64_t files;
};
/* Adds the files below a canonical folder that lie in no table's own folder. Blocks. */
status census_of_rest(struct census_rest *rest, struct str folder);
