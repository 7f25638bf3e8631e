/* SPDX-License-Identifier: Apache-2.0 */
/*
 * copy_report.c - the result of a task that copies or moves a table.
 */
#include "state/usage/prices.h"
#include "worker/copy/copy_internal.h"

/* Stores bill an upload in parts of about this size as one request each. */
enum { UPLOAD_BYTES = 8 << 20 };

static status write_money(struct table_copy *self, struct diag *diag, struct json_writer *w)
{
    const struct copy_counts *counts = &self->counts;
    struct worker_task *task = self->task;
    struct remote_reply reply;
    struct prices prices;
    TRY(remote_manage(task->remote, "GET", STR("/cost/prices"), STR(""), task->arena, diag,
                      &reply));
    TRY(prices_parse(reply.json, diag, &prices));
    const struct store_prices *from = prices_of_store(&prices, self->relocation.from);
    const struct store_prices *to = prices_of_store(&prices, self->relocation.to);
    uint64_t bytes = counts->bytes + counts->bytes_rewritten;
    uint64_t requests = counts->files + counts->files_rewritten + bytes / UPLOAD_BYTES;
    prices_write_money(w, "requests-cost",
                       (double)requests * (from->reads_1000 + to->writes_1000) / 1000);
    prices_write_money(w, "storage-cost-a-month",
                       (double)bytes / USAGE_GIB * to->classes[0].gib_month);
    jw_put_str(w, "currency", prices.currency);
    return OK;
}

status copy__write_result(struct table_copy *self, const struct copy_parts *parts, uint64_t held_ms,
                          struct diag *diag, struct buf *out)
{
    const struct copy_counts *counts = &self->counts;
    /* The whole task has found the files of its parts at the target. */
    uint64_t files = u64_min(parts->files, counts->files_found);
    uint64_t bytes = u64_min(parts->bytes, counts->bytes_found);
    const struct {
        const char *key;
        uint64_t value;
    } rows[] = {{"snapshots", counts->snapshots},
                {"files", counts->files + files},
                {"bytes", counts->bytes + bytes},
                {"bytes-copied-by-store", self->transfer.bytes_by_store + parts->bytes_by_store},
                {"files-found", counts->files_found - files},
                {"bytes-found", counts->bytes_found - bytes},
                {"files-rewritten", counts->files_rewritten},
                {"bytes-rewritten", counts->bytes_rewritten},
                {"manifests-read", counts->manifests_read},
                {"parts", parts->count}};
    struct json_writer w;
    json_writer_init(&w, out);
    jw_object(&w);
    jw_put_str(&w, "location", self->relocation.to);
    jw_put_str(&w, "source-version", self->source.table.metadata_location);
    for (size_t i = 0; i < COUNTOF(rows); i++)
        jw_put_u64(&w, rows[i].key, rows[i].value);
    if (str_is(self->task->kind, "move-table"))
        jw_put_u64(&w, "held-ms", held_ms);
    if (self->options.is_dry_run) {
        jw_put_bool(&w, "dry-run", true);
        TRY(write_money(self, diag, &w));
    }
    jw_end(&w);
    return buf_finish(out, "the result of a task", diag);
}
