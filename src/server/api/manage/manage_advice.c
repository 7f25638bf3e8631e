/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_advice.c - which maintenance a table needs, by the rules of the maintenance thread.
 */
#include "io/object_store/profile.h"
#include "server/api/manage/manage_internal.h"
#include "server/background/compaction_worth.h"
#include "server/background/maintenance.h"
#include "state/catalog/table/append_race.h"

#include <inttypes.h>

/* Whether each request costs money: the store is a cloud's own, not one behind an endpoint. */
static bool is_priced(const struct catalog_warehouse *warehouse)
{
    enum storage_kind kind = STORAGE_FILE;
    return storage_kind_of(warehouse->location, &kind) && kind != STORAGE_FILE &&
           json_is_null(json_get(warehouse->storage, "endpoint"));
}

static void write_worth(struct json_writer *w, const struct maintenance_advice *advice,
                        const struct compaction_sum *sum, bool priced)
{
    const struct compaction_worth *worth = &sum->worth;
    jw_put_object(w, "saves");
    jw_put_u64(w, "requests-per-scan", advice->fewer);
    if (priced)
        prices_write_money(w, "dollars-per-scan", worth->scan_saving);
    jw_end(w);
    jw_put_object(w, "costs");
    jw_put_u64(w, "bytes", advice->work_bytes / 2);
    jw_put_u64(w, "cpu-seconds", worth->cpu_seconds);
    if (priced) {
        prices_write_money(w, "dollars", worth->work + worth->old_files);
        prices_write_money(w, "old-files", worth->old_files);
        prices_write_money(w, "old-files-days", sum->kept_days);
        prices_write_money(w, "old-files-a-month", sum->monthly);
        jw_put_str(w, "currency", sum->prices.currency);
    }
    jw_end(w);
    jw_put_u64(w, "reads-in-30-days", sum->reads);
    if (priced)
        jw_put_u64(w, "paid-after-scans", worth->scans);
}

static void write_advice(struct json_writer *w, enum maintenance_kind kind,
                         const struct maintenance_advice *advice, const struct compaction_sum *sum,
                         bool priced)
{
    jw_object(w);
    jw_put_cstr(w, "kind", maintenance_kind_name(kind));
    jw_put_bool(w, "due", advice->is_due);
    jw_put_str(w, "why", advice->why);
    jw_put_nonempty(w, "policy", advice->policy);
    jw_put_u64(w, "fewer-files", advice->fewer);
    jw_put_u64(w, "work-bytes", advice->work_bytes);
    if (advice->files > 0 && advice->fewer > 0)
        write_worth(w, advice, sum, priced);
    jw_end(w);
}

/* It is never due, because only the writers know whether they rely on the refusal. */
static status write_rebase(struct json_writer *w, const struct maintenance_needs *needs,
                           struct catalog_context *context)
{
    enum { CONFLICTS_MIN = 10, ONE_IN = 20 };
    const struct workload *workload = needs->layout.workload;
    struct str why;
    if (workload == NULL || needs->rebases_appends || workload->conflicts < CONFLICTS_MIN ||
        workload->conflicts < workload->commits / ONE_IN)
        return OK;
    TRY(TEXT_PRINTF(context->arena, why, context->diag,
                    "%" PRIu64 " appends were refused lately because another writer was faster; "
                    "with " CATALOG_APPEND_PROPERTY "=true tarn would place them after the winner",
                    workload->conflicts));
    jw_object(w);
    jw_put_cstr(w, "kind", "append-rebase");
    jw_put_bool(w, "due", false);
    jw_put_str(w, "why", why);
    jw_put_u64(w, "fewer-files", 0);
    jw_put_u64(w, "work-bytes", 0);
    jw_end(w);
    return OK;
}

static status write_layout(struct json_writer *w, struct manage_call *call,
                           struct catalog_context *context,
                           const struct catalog_warehouse *warehouse,
                           const struct maintenance_needs *needs)
{
    const struct compaction_facts gib = {.bytes = 1 << 30};
    struct compaction_sum sum = {.reads = 0};
    jw_put_object(w, "layout");
    TRY(table_layout_write(&needs->layout, context->arena, context->diag, w));
    if (needs->marks.task != 0)
        jw_put_u64(w, "task", needs->marks.task);
    jw_put_bool(w, "is-due",
                call->api->maintenance != NULL && needs->advice[MAINTENANCE_COMPACT].is_due);
    TRY(compaction_sum_of(context, warehouse, needs, gib, &sum));
    jw_put_object(w, "prices");
    prices_write_money(w, "scanned-gib", sum.prices.scanned_tib / 1024);
    prices_write_money(w, "rewritten-gib", worth_of_sort(&sum.prices, &sum.worth));
    jw_put_str(w, "currency", sum.prices.currency);
    jw_end(w);
    jw_end(w);
    return OK;
}

status manage__advice(struct manage_call *call)
{
    struct catalog_context context = {.view = &call->snapshot->reader,
                                      .arena = call->exchange->arena,
                                      .stamp = call->snapshot->meta.stamp,
                                      .options = call->api->options,
                                      .diag = &call->diag};
    struct catalog_warehouse warehouse;
    struct json_writer w;
    struct maintenance_needs needs;
    TRY(manage__warehouse(call, context.view, context.arena, &warehouse));
    TRY(maintenance_find(&context, call->warehouse, &call->ident, &needs));
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_bool(&w, "enabled", !needs.is_off);
    jw_put_object(&w, "verification");
    jw_put_u64(&w, "accepted-ms", needs.marks.accepted_ms);
    jw_put_u64(&w, "copied-ms", needs.marks.copied_ms);
    jw_put_bool(&w, "awaits-restore", needs.marks.awaits_restore != 0);
    jw_end(&w);
    jw_put_array(&w, "advice");
    for (int kind = 0; kind < MAINTENANCE_KINDS; kind++) {
        const struct maintenance_advice *advice = &needs.advice[kind];
        const struct compaction_facts facts = {advice->files, advice->fewer,
                                               advice->work_bytes / 2};
        struct compaction_sum sum = {.reads = 0};
        if (advice->files > 0)
            TRY(compaction_sum_of(&context, &warehouse, &needs, facts, &sum));
        write_advice(&w, (enum maintenance_kind)kind, advice, &sum, is_priced(&warehouse));
    }
    TRY(write_rebase(&w, &needs, &context));
    jw_end(&w);
    TRY(write_layout(&w, call, &context, &warehouse, &needs));
    jw_end(&w);
    return OK;
}
