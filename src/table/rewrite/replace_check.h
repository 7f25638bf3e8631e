/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * replace_check.h - compares the data files that a snapshot adds with those that it removes, by
 * the statistics in its own manifests.
 */
#include "table/iceberg/snapshot_read.h"

struct replace_check {
    struct lake_reader *reader;
    const struct json *snapshot;
    const struct json *schema; /* the table's current one */
    const struct json *specs;  /* an array of the table's partition specs */
};
/* DISPUTED: the rows differ, or lie outside their partition. Otherwise it fails as the reader and
 * the manifests do. */
status replace_check(const struct replace_check *check, struct arena *arena, struct diag *diag);
