/* SPDX-License-Identifier: Apache-2.0 */
/*
 * charges.c - the quantities of one day with their prices. Reports and the export both add these,
 * so they have the same sums.
 */
#include "server/api/cost/cost.h"

enum { DAY_HOURS = 24 };

const char *cost_basis_name(enum cost_basis basis)
{
    static const char *const names[] = {"measured", "estimate", "lower-bound"};
    return names[basis];
}

enum cost_basis cost_basis_of(const struct cost_item *item)
{
    const struct usage_numbers *numbers = &item->meter.numbers;
    if (item->type == COST_PIPELINE || item->type == COST_OTHER_WORK || item->type == COST_NODES)
        return BASIS_MEASURED; /* they have no bytes in the lake */
    if (item->type == COST_DROPPED && item->table.standing == CATALOG_GONE)
        return usage_total(&numbers->bytes) == 0 ? BASIS_MEASURED : BASIS_ESTIMATE;
    if (numbers->measured_ms == 0 || numbers->has_beyond != 0)
        return BASIS_LOWER_BOUND;
    if (numbers->is_unsure != 0 || numbers->outside > 0) /* sizes from manifests, unchecked */
        return BASIS_ESTIMATE;
    bool is_as_listed =
        numbers->listed_ms != 0 && numbers->listed_version == item->table.version &&
        numbers->measured_ms - u64_min(numbers->measured_ms, numbers->listed_ms) < USAGE_DAY_MS;
    return is_as_listed && item->table.standing != CATALOG_LEAVING ? BASIS_MEASURED
                                                                   : BASIS_ESTIMATE;
}

static size_t add(struct cost_charge *out, size_t count, struct cost_charge charge)
{
    if (charge.quantity > 0)
        out[count++] = charge;
    return count;
}

/* A scan's bytes are divided among the classes as the table's live bytes are. */
static size_t add_reads(const struct cost_item *item, const struct usage_day *day,
                        struct cost_charge *out, size_t count)
{
    double live = (double)u64_max(usage_of_holder(&day->bytes, HOLDER_LIVE), 1);
    for (int at = 0; at < USAGE_CLASSES && day->scanned_bytes > 0; at++)
        if (item->store->classes[at].read_gib > 0)
            count = add(out, count,
                        (struct cost_charge){PART_READS, "retrieval", NULL,
                                             usage_class_name((enum usage_class)at), "GiB",
                                             (double)day->scanned_bytes / USAGE_GIB *
                                                 (double)day->bytes.of[HOLDER_LIVE][at] / live,
                                             item->store->classes[at].read_gib});
    return add(out, count,
               (struct cost_charge){PART_READS, "scan-requests", NULL, NULL, "1000 Requests",
                                    (double)day->scanned_files / 1000, item->store->reads_1000});
}

size_t cost_charges(const struct cost_query *query, const struct cost_item *item,
                    const struct usage_day *day, struct cost_charge out[COST_CHARGES_MAX])
{
    const struct store_prices *store = item->store;
    bool is_disk = item->type == COST_NODES;
    size_t count = 0;
    for (int holder = 0; holder < HOLDERS; holder++)
        for (int at = 0; at < USAGE_CLASSES; at++)
            if (day->bytes.of[holder][at] > 0)
                out[count++] = (struct cost_charge){
                    is_disk ? PART_NODES : PART_STORAGE,
                    is_disk ? "disks" : "storage",
                    is_disk ? NULL : usage_holder_name((enum usage_holder)holder),
                    is_disk ? NULL : usage_class_name((enum usage_class)at),
                    "GiB-Months",
                    (double)day->bytes.of[holder][at] / USAGE_GIB / USAGE_MONTH_DAYS,
                    store->classes[at].gib_month};
    const struct cost_charge others[] = {{PART_WORK, "cpu", NULL, NULL, "Core-Hours",
                                          (double)day->cpu_ms / 3600000, query->prices.cpu_hour},
                                         {PART_WORK, "gpu", NULL, NULL, "GPU-Hours",
                                          (double)day->gpu_ms / 3600000, query->prices.gpu_hour},
                                         {PART_WORK, "read-requests", NULL, NULL, "1000 Requests",
                                          (double)day->reads / 1000, store->reads_1000},
                                         {PART_WORK, "write-requests", NULL, NULL, "1000 Requests",
                                          (double)day->writes / 1000, store->writes_1000},
                                         {PART_NODES, "nodes", NULL, NULL, "Hours",
                                          (double)day->nodes * DAY_HOURS, query->prices.node_hour}};
    for (size_t i = 0; i < COUNTOF(others); i++)
        count = add(out, count, others[i]);
    return add_reads(item, day, out, count);
}
