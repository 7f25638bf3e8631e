/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * compaction_worth.h - the whole sum of a table's compaction, by its meter and the prices.
 */
#include "state/catalog/maintenance/maintenance_rules.h"
#include "state/usage/worth.h"

struct compaction_sum {
    struct compaction_worth worth;
    struct prices prices;
    double kept_days;
    double monthly;  /* of the old files, for as long as no expiry removes them */
    uint64_t reads;  /* loads or scans in the last 30 days */
    bool is_watched; /* the meter is 30 days old */
};
/* `facts` has files, fewer and bytes. */
status compaction_sum_of(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                         const struct maintenance_needs *needs, struct compaction_facts facts,
                         struct compaction_sum *out);
/* Takes back a compaction that is due only for small files, if a year of the table's reads would
 * not pay for it. The next one that is due covers these files too. */
status compaction_hold_back(struct catalog_context *context, struct str warehouse,
                            struct maintenance_needs *needs);
