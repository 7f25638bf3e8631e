/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compaction_worth.c - estimates whether compacting a table saves more than it costs.
 */
#include "server/background/compaction_worth.h"

#include "state/catalog/removal/holdings.h"

#include <inttypes.h>

enum { YEAR_MONTHS = 12 };

status compaction_sum_of(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                         const struct maintenance_needs *needs, struct compaction_facts facts,
                         struct compaction_sum *out)
{
    const struct usage_resource resource = {warehouse->id, needs->table};
    struct usage_day month = {.loads = 0};
    struct usage_meter meter;
    TRY(prices_get(context, &out->prices));
    TRY(usage_meter_get(context, resource, &meter));
    TRY(usage_last_month(context, resource, &month));
    const struct store_prices *store = prices_of_store(&out->prices, warehouse->location);
    facts.kept_days = out->kept_days = worth_kept_days(&needs->retention);
    facts.read_gib = worth_read_fee(store, &meter.numbers.bytes);
    out->worth = worth_of_compaction(&out->prices, store, &facts);
    out->monthly = worth_of_part(store, &meter.numbers.bytes, HOLDER_LIVE, facts.bytes);
    out->reads = u64_max(month.loads, month.scans);
    out->is_watched =
        meter.numbers.first_ms != 0 && meter.numbers.first_ms + USAGE_MONTH_DAYS * USAGE_DAY_MS <=
                                           (uint64_t)catalog_now_ms(context);
    return OK;
}

/* Where requests are free, money says nothing about the time that readers lose. Readers of a Delta
 * log need no load, so they are not counted. */
status compaction_hold_back(struct catalog_context *context, struct str warehouse,
                            struct maintenance_needs *needs)
{
    struct maintenance_advice *advice = &needs->advice[MAINTENANCE_COMPACT];
    const struct compaction_facts facts = {
        .files = advice->new_files, .fewer = advice->new_files, .bytes = advice->new_bytes};
    struct catalog_warehouse found;
    struct catalog_holding table;
    struct compaction_sum sum;
    if (!advice->is_due || advice->new_files == 0 || advice->policy.size > 0)
        return OK;
    TRY(catalog_warehouse_get(context->view, context->arena, warehouse, context->options,
                              context->diag, &found));
    TRY(catalog_holding_get(context, found.id, needs->table, &table));
    TRY(compaction_sum_of(context, &found, needs, facts, &sum));
    if (!sum.is_watched || table.has_delta_log || sum.worth.scans <= YEAR_MONTHS * sum.reads)
        return OK;
    advice->is_due = false;
    return TEXT_PRINTF(context->arena, advice->why, context->diag,
                       "%.*s; a compaction pays after %" PRIu64 " scans, and %" PRIu64
                       " were counted in 30 days",
                       STR_ARG(advice->why), sum.worth.scans, sum.reads);
}
