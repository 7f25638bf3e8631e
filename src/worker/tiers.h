/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * tiers.h - which storage class a table's files belong to by their age, and how much that saves.
 * Only classes with immediate access are used: no reader waits, no snapshot breaks.
 *
 * Properties: storage-tier.field (a column with a time), storage-tier.warm-after,
 * storage-tier.cold-after ("30d"); storage-tier.old-versions-kept ("7d"): how long the bucket keeps
 * old versions of objects, if it keeps any.
 */
#include "io/object_store/profile.h"
#include "worker/age.h"

enum tier { TIER_HOT, TIER_WARM, TIER_COLD, TIER_COUNT };

/* The providers' prices for one region, in billionths of a dollar: exact enough to tell whether a
 * move pays off. */
struct tier_class {
    const char *name; /* the provider's */
    uint64_t gigabyte_month;
    uint64_t move;      /* one file into this class */
    uint64_t bytes_min; /* smaller files are billed as this size */
    uint64_t days_min;  /* billed in any case */
};
/* NULL: that storage has no classes. */
const struct tier_class *tier_classes(enum storage_kind kind);

struct tiers {
    bool on; /* false: the table has no properties for tiers */
    struct age age;
    uint64_t after_ms[TIER_COUNT]; /* 0: the tier is not used */
    uint64_t retention_ms;         /* of rows (expire-rows); 0: for ever */
    uint64_t versions_ms;          /* of old versions in the bucket; 0: for ever */
};
/* ILLEGAL_ARGUMENT: the message names the wrong property. */
status tiers_open(struct arena *arena, const struct table *table, struct diag *diag,
                  struct tiers *out);
/* The tier for a file's age. */
enum tier tiers_of(const struct tiers *tiers, const struct data_file *file, int64_t now_ms);

/* What a file of that size saves in a month; 0 when the move does not pay off within
 * `days_left`. */
uint64_t tier_saving(const struct tier_class *from, const struct tier_class *to,
                     uint64_t size_bytes, uint64_t days_left);
/* The cost of a moved file's old version, which the storage keeps for `days_kept`. */
uint64_t tier_old_version(const struct tier_class *from, uint64_t size_bytes, uint64_t days_kept);
/* As tier_saving, with that cost included. */
uint64_t tier_saving_versioned(const struct tier_class *from, const struct tier_class *to,
                               uint64_t size_bytes, uint64_t days_left, uint64_t days_kept);
