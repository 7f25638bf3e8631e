/* SPDX-License-Identifier: Apache-2.0 */
/*
 * limits.c - the places of a table that a worker has seen, and that an erasure cannot clear.
 */
#include "state/catalog/erasure/erasure.h"

static const struct {
    const char *member, *text;
} limits[ERASURE_LIMIT_COUNT] = {
    {"outside-files", "has the rows in files outside its own folders, which tarn never deletes"},
    {"guest-files", "has the rows in unreferenced files below its write.data.path, where tarn "
                    "deletes no orphans"},
    {"position-files", "has position delete files that store whole rows. Rewrite them all with "
                       "Spark's rewrite_position_delete_files, and expire the older snapshots"},
    {"other-files", "has unreferenced files that were not searched, because their format is "
                    "unknown or no worker may list their folder"},
    {"shared-folders", "shares a folder with another table, where its unreferenced files and old "
                       "manifests are neither searched nor deleted"},
    {"partition-columns",
     "is partitioned by a column of the filter. So the value stays in the names of empty folders "
     "on a file system, in the journal for 90 days, and in any partition summaries of old metadata "
     "files"}};

/* The last scan does not see the outside files, because no snapshot names them any more. */
bool erasure_limit_applies(const struct erasure_item *item, const struct json *found, size_t limit)
{
    return json_u64_or(found, limits[limit].member, 0) > 0 ||
           (limit == 0 && item->outside_files > 0);
}

const char *erasure_limit_text(size_t limit)
{
    return limits[limit].text;
}
