/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erasure_work.c - the task tarn.clear-erased: the leader's steps of an erasure that read many rows
 * or use the store. The step of the task's item says which one.
 */
#include "server/background/scheduler/catalog_work.h"
#include "state/catalog/removal/holdings.h"
#include "state/catalog/rows.h"
#include "state/command/erasure_steps.h"

#include <inttypes.h>

enum { PAGE_BYTES = 64 << 20 };

struct clearing {
    struct erasure erasure;
    struct erasure_item item;
    struct erasure_holders holders;
    struct buf folders; /* of struct str */
    struct str strays;  /* the names that the last scan has given, as in erased.h */
    bool has_delta_log;
    uint64_t files; /* that were deleted, or that remain */
};

/* --- the snapshots --- */

static status prepare_wait(struct catalog_work *work, struct catalog_context *context)
{
    struct clearing *self = work->clearing;
    uint64_t namespace_id = 0;
    bool found = false;
    TRY(erasure_item_name(context, &self->item, &work->ident));
    TRY(catalog_table_name(context, &work->place.warehouse, self->item.place.table, &work->ident,
                           &namespace_id, &found));
    if (!found)
        return FAIL(context->diag, NO_SUCH_TABLE, "The table was dropped meanwhile");
    TRY(erasure_holders_find(context, &self->item, namespace_id, &self->holders));
    for (size_t i = 0; i < BUF_COUNT(self->holders.tags, struct catalog_expired_ref); i++) {
        struct str *name = &BUF_ITEMS(self->holders.tags, struct catalog_expired_ref)[i].name;
        TRY(TEXT_COPY(work->arena, *name, *name, context->diag));
    }
    return OK;
}

/* A standby loses the snapshots when its source does. */
static status give_up_if_due(struct catalog_work *work, struct catalog_context *context,
                             struct buf *out)
{
    const struct erasure_holders *holders = &work->clearing->holders;
    const struct catalog_warehouse *warehouse = &work->place.warehouse;
    const size_t count = BUF_COUNT(holders->snapshots, int64_t);
    size_t left = count;
    if (count > 0 && holders->branches.size == 0 && warehouse->role == ROLE_WRITABLE &&
        (uint64_t)catalog_now_ms(context) >= work->clearing->erasure.due_ms) {
        TRY(erasure_check_deletion(context, warehouse, work->place.table.object_id));
        TRY(erasure_give_up(context, warehouse->name, &work->ident, holders, &left));
    }
    buf_printf(out, "{\"snapshots\":%zu,\"removed-snapshots\":%zu,\"branches\":%zu}", left,
               count - left, BUF_COUNT(holders->branches, struct catalog_expired_ref));
    return OK;
}

/* --- files without a snapshot --- */

static status prepare_sweep(struct catalog_work *work, struct catalog_context *context)
{
    struct clearing *self = work->clearing;
    struct buf shared = rows__buf(context);
    const struct json *found = NULL;
    struct catalog_holding table;
    bool is_alone = false;
    TRY(catalog_holding_get(context, self->item.place.warehouse, self->item.place.table, &table));
    self->has_delta_log = table.has_delta_log;
    TRY(erasure_item_name(context, &self->item, &work->ident));
    TRY(erasure_check_deletion(context, &work->place.warehouse, table.id));
    TRY(catalog_own_folders(context, &work->place.warehouse, table.id, &self->folders, &shared,
                            &is_alone));
    if (!is_alone)
        buf_clear(&self->folders);
    if (self->item.found.size > 0)
        TRY(rows__parse(context, self->item.found, &found));
    self->strays = json_text(found, "strays");
    return OK;
}

/* Where nobody has searched the files, all that are older than the erasure go. Otherwise a file
 * that is known to be free of the rows stays, because a slow writer may still commit it. */
static bool is_wanted(const void *context, struct str name, uint64_t modified_ms)
{
    const struct clearing *self = context;
    const enum erased_file kind = erased_file_of(name, self->has_delta_log);
    const bool is_old = self->item.is_dropped || modified_ms <= self->item.since_ms;
    if (kind == ERASED_FILE_HARMLESS)
        return false;
    if (self->item.is_blind || self->item.is_dropped)
        return is_old && kind != ERASED_FILE_UNKNOWN;
    if (kind == ERASED_FILE_OPAQUE && modified_ms + ERASED_WRITER_MS <= self->item.since_ms)
        return true;
    return erased_names_have(self->strays, name);
}

static status sweep(struct catalog_work *work, struct object_store *store, struct diag *diag)
{
    struct clearing *self = work->clearing;
    const struct orphan_rules rules = {
        .older_than_ms = UINT64_MAX, .share_max = 100, .is_wanted = is_wanted, .context = self};
    for (size_t i = 0; i < BUF_COUNT(self->folders, struct str); i++) {
        const struct orphan_job job = {.host = work->host,
                                       .store = store,
                                       .warehouse = &work->place.warehouse,
                                       .folder = BUF_ITEMS(self->folders, struct str)[i],
                                       .table = work->place.table,
                                       .uuid = self->item.uuid,
                                       .cause = catalog_work_cause(work, DELETION_ORPHAN)};
        struct orphan_report report = {.removed = 0};
        TRY(orphan_files_remove(&job, &rules, work->arena, diag, &report));
        self->files += report.removed;
    }
    return OK;
}

/* --- the folder of a table that is gone --- */

static status prepare_check(struct catalog_work *work, struct catalog_context *context)
{
    struct clearing *self = work->clearing;
    enum catalog_occupant occupant = CATALOG_NOBODY;
    struct str folder;
    uint64_t other = 0;
    TRY(catalog_location_check(context->arena, &work->place.warehouse, self->item.location,
                               "The table's location", context->diag, &folder));
    TRY(catalog_occupant_of(context, &work->place.warehouse, folder, &occupant, &other));
    if (occupant != CATALOG_A_TABLE && occupant != CATALOG_A_VIEW)
        buf_append(&self->folders, &folder, sizeof(folder));
    return buf_finish(&self->folders, "the folder of a table", context->diag);
}

/* The first page with such files is enough to know that the work is not done. */
static status count_remaining(struct catalog_work *work, struct object_store *store,
                              struct arena *arena, struct diag *diag)
{
    struct clearing *self = work->clearing;
    struct str from = STR("");
    while (self->folders.size > 0 && self->files == 0) {
        const struct str folder = BUF_ITEMS(self->folders, struct str)[0];
        struct object_page page;
        arena_reset(arena);
        TRY(store->ops->list(store, folder, from, arena, diag, &page));
        for (size_t i = 0; i < page.count; i++)
            self->files += erased_file_of(str_from_pos(page.entries[i].location, folder.size),
                                          false) != ERASED_FILE_HARMLESS;
        if (page.next.size == 0)
            break;
        TRY(TEXT_COPY(work->arena, from, page.next, diag));
    }
    return OK;
}

/* --- the kind --- */

static status prepare(struct catalog_work *work, struct catalog_context *context)
{
    TRY(ALLOCATE(work->arena, work->clearing, 1, context->diag));
    struct clearing *self = work->clearing;
    self->folders = rows__buf(context);
    TRY(erasure_of_task(context, work->task, &self->erasure, &self->item));
    TRY(catalog_warehouse_by_id(context, self->item.place.warehouse, &work->place.warehouse));
    work->warehouse = work->place.warehouse.name;
    work->place.table =
        (struct catalog_drop_job){self->item.place.warehouse, self->item.place.table};
    if (self->item.step == ERASURE_WAIT)
        return prepare_wait(work, context);
    return self->item.step == ERASURE_SWEEP ? prepare_sweep(work, context)
                                            : prepare_check(work, context);
}

static status act(struct catalog_work *work, struct diag *diag)
{
    struct object_store *store = NULL;
    struct arena arena;
    if (work->clearing->folders.size == 0)
        return OK;
    TRY(stores_get(work->stores, &work->place.warehouse, diag, &store));
    if (work->clearing->item.step == ERASURE_SWEEP)
        return sweep(work, store, diag);
    arena_init(&arena, allocator_heap(), PAGE_BYTES);
    const status result = count_remaining(work, store, &arena, diag);
    arena_deinit(&arena);
    return result;
}

static status change(struct catalog_work *work, struct catalog_context *context,
                     struct jobs_context *jobs, struct buf *out)
{
    const struct clearing *self = work->clearing;
    (void)jobs;
    if (self->item.step == ERASURE_WAIT)
        return give_up_if_due(work, context, out);
    buf_printf(out, "{\"%s-files\":%" PRIu64 "}",
               self->item.step == ERASURE_SWEEP ? "removed" : "remaining", self->files);
    return OK;
}

const struct catalog_work_kind clear_erased_kind = {prepare, act, change};
