/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * listing.h - exact bytes, from a listing.
 */
#include "server/background/meter/table_group.h"
#include "state/usage/meters.h"

/* Reads all manifests of a table, and lists its folders. `now_ms` is unix time. Blocks. */
status listing_of_table(struct table_group *group, uint64_t now_ms, struct usage_numbers *out);

struct listing_rest {
    struct meter_host *host;
    const struct catalog_warehouse *warehouse;
    struct object_store *store;
    struct diag *diag;
    struct usage_bytes bytes; /* results */
    uint64_t files;
};
/* Adds the files below a canonical folder that lie in no table's own folder. Blocks. */
status listing_of_rest(struct listing_rest *rest, struct str folder);
