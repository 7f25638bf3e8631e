/* SPDX-License-Identifier: Apache-2.0 */
/*
 * worth.c - estimates what maintenance costs and saves. The speed of a compaction is that of
 * decoding and encoding every row (docs/reference/benchmarks.md).
 */
#include "state/usage/worth.h"

#include "state/catalog/maintenance/retention.h"

enum { BYTES_PER_CPU_SECOND = 25 << 20 };
static const double SCANS_MAX = 1000000000000000;

static double gib(uint64_t bytes)
{
    return (double)bytes / USAGE_GIB;
}

double worth_of_bytes(const struct store_prices *store, const struct usage_bytes *bytes)
{
    double money = 0;
    for (int class_ = 0; class_ < USAGE_CLASSES; class_++)
        money +=
            gib(usage_of_class(bytes, (enum usage_class)class_)) * store->classes[class_].gib_month;
    return money;
}

double worth_of_part(const struct store_prices *store, const struct usage_bytes *bytes,
                     enum usage_holder holder, uint64_t part_bytes)
{
    struct usage_bytes held = {{{0}}};
    memcpy(held.of[holder], bytes->of[holder], sizeof(held.of[holder]));
    uint64_t all = usage_total(&held);
    return all == 0 ? gib(part_bytes) * store->classes[STORED_HOT].gib_month
                    : worth_of_bytes(store, &held) * (double)part_bytes / (double)all;
}

double worth_read_fee(const struct store_prices *store, const struct usage_bytes *bytes)
{
    double fees = 0;
    for (int class_ = 0; class_ < USAGE_CLASSES; class_++)
        fees += (double)bytes->of[HOLDER_LIVE][class_] * store->classes[class_].read_gib;
    return fees / (double)u64_max(usage_of_holder(bytes, HOLDER_LIVE), 1);
}

double worth_kept_days(const struct retention *retention)
{
    enum { GRACE_DAYS = 1, YEAR_DAYS = 365 };
    uint64_t age_ms = u64_max(retention->age_ms, (uint64_t)i64_max(retention->delta_ms, 0));
    if (!retention_allows_expiry(retention))
        return YEAR_DAYS;
    return (double)age_ms / (double)USAGE_DAY_MS + GRACE_DAYS;
}

struct compaction_worth worth_of_compaction(const struct prices *prices,
                                            const struct store_prices *store,
                                            const struct compaction_facts *facts)
{
    uint64_t written = facts->files - u64_min(facts->fewer, facts->files);
    struct compaction_worth worth = {
        .cpu_seconds =
            facts->bytes / BYTES_PER_CPU_SECOND + (facts->bytes % BYTES_PER_CPU_SECOND != 0),
        .old_files = gib(facts->bytes) * store->classes[STORED_HOT].gib_month * facts->kept_days /
                     USAGE_MONTH_DAYS,
        .scan_saving = (double)facts->fewer * store->reads_1000 / 1000};
    worth.work =
        ((double)facts->files * store->reads_1000 + (double)written * store->writes_1000) / 1000 +
        (double)worth.cpu_seconds * prices->cpu_hour / 3600 + gib(facts->bytes) * facts->read_gib;
    double cost = worth.work + worth.old_files;
    if (cost < worth.scan_saving * SCANS_MAX)
        worth.scans = (uint64_t)(cost / worth.scan_saving) + 1;
    return worth;
}

double worth_of_sort(const struct prices *prices, const struct compaction_worth *compaction)
{
    /* Sorting takes about as long as decoding and encoding. */
    return compaction->work + compaction->old_files +
           (double)compaction->cpu_seconds * prices->cpu_hour / 3600;
}

struct move_worth worth_of_move(const struct move_facts *facts)
{
    const struct class_prices *from = facts->from;
    const struct class_prices *to = facts->to;
    double size = gib(facts->bytes);
    double billed = (double)facts->bytes < to->least_bytes ? to->least_bytes / USAGE_GIB : size;
    double months = (to->least_days > 1 ? to->least_days : USAGE_MONTH_DAYS) / USAGE_MONTH_DAYS;
    struct move_worth worth = {.monthly = size * from->gib_month - billed * to->gib_month -
                                          size * facts->reads * (to->read_gib - from->read_gib),
                               /* The move itself reads the file. */
                               .once = to->move_1000 / 1000 + size * from->read_gib +
                                       size * from->gib_month * (double)facts->twice_days /
                                           USAGE_MONTH_DAYS};
    if ((double)facts->days_left < to->least_days || worth.monthly * months <= worth.once)
        worth.monthly = 0;
    return worth;
}

double worth_reads_max(const struct class_prices *from, const struct class_prices *to)
{
    double fee = to->read_gib - from->read_gib;
    double saving = from->gib_month - to->gib_month;
    return fee <= 0 ? -1 : saving > 0 ? saving / fee : 0;
}
