/* SPDX-License-Identifier: Apache-2.0 */
/*
 * suspicion.c - asks for a verify-table task when a failure suggests that a table is damaged.
 */
#include "worker/suspicion.h"

#include "base/hash.h"
#include "state/catalog/ident.h"

#include <inttypes.h>

bool suspicion_is_raised_by(status failure)
{
    return failure.code == STATUS_NOT_FOUND || failure.code == STATUS_CORRUPT ||
           failure.code == STATUS_INVALID;
}

void suspicion_ask(struct remote *remote, const struct remote_table *table, struct str queue,
                   bool is_after_change)
{
    size_t levels = table->name.count - 1;
    const struct catalog_ident ident = {table->name.levels, levels, table->name.levels[levels]};
    struct diag ignored = {.count = 0};
    struct remote_reply reply;
    struct json_writer w;
    struct arena arena;
    struct buf body;
    arena_init(&arena, allocator_heap(), 1 << 20);
    buf_init(&body, &arena, SIZE_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    jw_put_cstr(&w, "kind", "verify-table");
    jw_put_str(&w, "queue", queue);
    jw_put_object(&w, "input");
    jw_put_str(&w, "warehouse", table->warehouse);
    catalog_ident_write(&w, &ident, "table");
    jw_end(&w);
    struct str unique = arena_printf(&arena, "suspicion:%016" PRIx64, str_hash(buf_view(&body)));
    if (!is_after_change && unique.data != NULL)
        jw_put_str(&w, "unique", unique);
    jw_end(&w);
    if (is_ok(buf_finish(&body, "a task", &ignored)))
        (void)is_ok(remote_manage(remote, "POST", STR("/tasks"), buf_view(&body), &arena, &ignored,
                                  &reply));
    arena_deinit(&arena);
}

void suspicion_after_task(struct worker_task *task, status result)
{
    struct remote_table table = {.store = NULL};
    struct diag ignored = {.count = 0};
    /* A task that is tried again and again must not have the table checked each time. */
    bool has_reason = suspicion_is_raised_by(result) ||
                      (atomic_load(&task->has_met_bad_file) && task->attempt <= 1);
    if (has_reason && !str_is(task->kind, "verify-table") &&
        is_ok(remote_table_named(task->input, &ignored, &table)))
        suspicion_ask(task->remote, &table, task->queue, false);
}
