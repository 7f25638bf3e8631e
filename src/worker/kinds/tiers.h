/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * tiers.h - which storage class a table's files belong to by their age.
 * Only classes with immediate access are used: no reader waits, no snapshot breaks.
 *
 * Properties: storage-tier.field (a column with a time), storage-tier.warm-after,
 * storage-tier.cold-after ("30d"); storage-tier.old-versions-kept ("7d"): how long the bucket keeps
 * old versions of objects, if it keeps any; storage-tier.reads-a-month ("0.5"): how often old files
 * are read.
 */
#include "io/object_store/profile.h"
#include "worker/kinds/age.h"

enum tier { TIER_HOT, TIER_WARM, TIER_COLD, TIER_COUNT }; /* as enum usage_class */

/* The provider's names of the three; NULL: that storage has no classes. */
const char *const *tier_names(enum storage_kind kind);

struct tiers {
    bool on; /* false: the table has no properties for tiers */
    struct age age;
    uint64_t after_ms[TIER_COUNT]; /* 0: the tier is not used */
    uint64_t retention_ms;         /* of rows (expire-rows); 0: for ever */
    uint64_t versions_ms;          /* of old versions in the bucket; 0: for ever */
    double reads;                  /* a month; negative: the property is not set */
};
/* ILLEGAL_ARGUMENT: the message names the wrong property. */
status tiers_open(struct arena *arena, const struct table *table, struct diag *diag,
                  struct tiers *out);
/* The tier for a file's age. */
enum tier tiers_of(const struct tiers *tiers, const struct data_file *file, int64_t now_ms);
