/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tiers.c - see tiers.h.
 *
 * Prices: list prices of AWS us-east-1, Google us-central1, Azure East US (LRS), end of 2025.
 */
#include "worker/tiers.h"

#include "base/property.h"

static const struct tier_class amazon[TIER_COUNT] = {
    {"STANDARD", 23000000, 5000, 0, 0},
    {"STANDARD_IA", 12500000, 10000, 128 << 10, 30},
    {"GLACIER_IR", 4000000, 20000, 128 << 10, 90}};
static const struct tier_class google[TIER_COUNT] = {{"STANDARD", 20000000, 5000, 0, 0},
                                                     {"NEARLINE", 10000000, 10000, 0, 30},
                                                     {"COLDLINE", 4000000, 20000, 0, 90}};
static const struct tier_class azure[TIER_COUNT] = {{"Hot", 18000000, 5500, 0, 0},
                                                    {"Cool", 10000000, 10000, 0, 30},
                                                    {"Cold", 3600000, 18000, 0, 90}};

const struct tier_class *tier_classes(enum storage_kind kind)
{
    return kind == STORAGE_S3     ? amazon
           : kind == STORAGE_GCS  ? google
           : kind == STORAGE_ADLS ? azure
                                  : NULL;
}

static status read_age(const struct table *table, const char *name, struct diag *diag,
                       uint64_t *out)
{
    struct str text = table_property(table, name);
    if (text.size == 0 || (age_parse(text, out) && *out > 0))
        return OK;
    return FAIL(diag, ILLEGAL_ARGUMENT, "%s must be a time like 30d, not \"%.*s\"", name,
                STR_ARG(text));
}

status tiers_open(struct arena *arena, const struct table *table, struct diag *diag,
                  struct tiers *out)
{
    struct str field = table_property(table, "storage-tier.field");
    struct tiers tiers = {.on = field.size > 0};
    *out = tiers;
    if (!tiers.on)
        return OK;
    TRY(read_age(table, "storage-tier.warm-after", diag, &tiers.after_ms[TIER_WARM]));
    TRY(read_age(table, "storage-tier.cold-after", diag, &tiers.after_ms[TIER_COLD]));
    TRY(read_age(table, "storage-tier.old-versions-kept", diag, &tiers.versions_ms));
    TRY(age_open(arena, table, field, diag, &tiers.age));
    tiers.age.in_seconds =
        str_is(table_property(table, "data-expire.datetime-number-format"), "TIMESTAMP_S");
    if (property_is_true(table_property(table, "data-expire.enabled")))
        TRY(read_age(table, "data-expire.retention-time", diag, &tiers.retention_ms));
    *out = tiers;
    return OK;
}

enum tier tiers_of(const struct tiers *tiers, const struct data_file *file, int64_t now_ms)
{
    int64_t end_ms = 0;
    if (!tiers->on || !age_end(&tiers->age, file, false, &end_ms) || end_ms > now_ms)
        return TIER_HOT;
    uint64_t age_ms = (uint64_t)(now_ms - end_ms);
    for (enum tier tier = TIER_COLD; tier > TIER_HOT; tier--)
        if (tiers->after_ms[tier] > 0 && age_ms >= tiers->after_ms[tier])
            return tier;
    return TIER_HOT;
}

static double gigabytes(uint64_t size_bytes)
{
    return (double)size_bytes / (double)(1U << 30);
}

uint64_t tier_old_version(const struct tier_class *from, uint64_t size_bytes, uint64_t days_kept)
{
    return (uint64_t)(gigabytes(size_bytes) * (double)from->gigabyte_month * (double)days_kept /
                      30);
}

static uint64_t saving(const struct tier_class *from, const struct tier_class *to,
                       uint64_t size_bytes, uint64_t days_left, uint64_t once)
{
    double paid = gigabytes(u64_max(size_bytes, to->bytes_min));
    double monthly =
        gigabytes(size_bytes) * (double)from->gigabyte_month - paid * (double)to->gigabyte_month;
    double months = (double)u64_max(to->days_min, 1) / 30;
    if (days_left < to->days_min || monthly * months <= (double)(to->move + once))
        return 0;
    return (uint64_t)monthly;
}

uint64_t tier_saving(const struct tier_class *from, const struct tier_class *to,
                     uint64_t size_bytes, uint64_t days_left)
{
    return saving(from, to, size_bytes, days_left, 0);
}

uint64_t tier_saving_versioned(const struct tier_class *from, const struct tier_class *to,
                               uint64_t size_bytes, uint64_t days_left, uint64_t days_kept)
{
    return saving(from, to, size_bytes, days_left, tier_old_version(from, size_bytes, days_kept));
}
