/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * listing.h - exact bytes, from a listing.
 */
#include "io/offload/meter/table_group.h"
#include "state/usage/meters.h"

/* Reads all manifests of a table, and lists its folders. `now_ms` is unix time. Blocks. */
status listing_of_table(struct table_group *group, uint64_t now_ms, struct usage_numbers *out);
