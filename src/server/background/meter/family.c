/* SPDX-License-Identifier: Apache-2.0 */
/*
 * family.c - see family.h.
 */
#include "server/background/meter/family.h"

#include "state/catalog/maintenance/retention.h"
#include "state/catalog/removal/sharers.h"

#include <stdlib.h>

enum { ASK_BYTES_MAX = 16 << 20, EXPIRABLE_MAX = 1 << 20, LINKS_MAX = 1024 };

status meter_go_on(struct meter_host *host, struct diag *diag)
{
    return host->go_on(host) ? OK : FAIL(diag, CANCELLED, "the measuring was stopped");
}

status meter_read(struct meter_host *host, struct arena *arena, struct diag *diag,
                  meter_reader *reader, void *user)
{
    struct kv_snapshot *snapshot;
    TRY(node_read_own(host->node, diag, &snapshot));
    struct catalog_context context = {.view = &snapshot->reader,
                                      .arena = arena,
                                      .stamp = hlc_at_ms(node_log_time_ms(host->node)),
                                      .options = host->options,
                                      .diag = diag};
    status result = reader(&context, user);
    kv_snapshot_close(snapshot);
    return result;
}

/* --- reading --- */

static status take_loose(struct family *family, struct catalog_files *files, struct hold hold)
{
    for (;;) {
        struct catalog_file file;
        bool found = false;
        TRY(catalog_files_next(files, family->diag, &file, &found));
        if (!found)
            return OK;
        const struct loose_file loose = {arena_copy(family->arena, file.location), hold,
                                         hold.rank == RANK_HISTORY &&
                                             file.kind == CATALOG_FILE_METADATA};
        if (loose.location.data == NULL)
            return FAIL(family->diag, NOMEM, "no memory for the files of a table");
        buf_append(&family->loose, &loose, sizeof(loose));
    }
}

static status add_object(struct family *family, struct catalog_context *context,
                         const struct catalog_holding *object, struct hold hold)
{
    const struct catalog_drop_job job = {.warehouse = object->warehouse, .object_id = object->id};
    struct catalog_files *files = NULL;
    struct buf snapshots;
    buf_init(&snapshots, family->arena, SIZE_MAX);
    TRY(catalog_held_snapshots(context, object, &snapshots));
    for (size_t i = 0; i < BUF_COUNT(snapshots, struct catalog_held); i++) {
        const struct member member = {BUF_ITEMS(snapshots, struct catalog_held)[i], hold};
        buf_append(&family->members, &member, sizeof(member));
    }
    TRY(catalog_files_open(context->view, family->arena, &job, CATALOG_FILES_OTHER, family->diag,
                           &files));
    status result = take_loose(family, files, hold);
    catalog_files_close(files);
    TRY(result);
    TRY(buf_finish(&family->loose, "the files of a table", family->diag));
    return buf_finish(&family->members, "the snapshots of a table", family->diag);
}

static int compare_jobs(const void *a, const void *b)
{
    uint64_t left = ((const struct catalog_drop_job *)a)->object_id;
    uint64_t right = ((const struct catalog_drop_job *)b)->object_id;
    return (left > right) - (left < right);
}

static status add_relatives(struct family *family, struct catalog_context *context)
{
    const struct catalog_drop_job self = {.warehouse = family->table.warehouse,
                                          .object_id = family->table.id};
    struct catalog_drop_job *others;
    size_t count = 0;
    TRY(catalog_files_may_delete(context->view, family->arena, &self, family->diag,
                                 &family->may_delete));
    if (family->folders.size == 0)
        return OK;
    TRY(sharers_and_overlapping_tables(context->view, family->arena, &self, family->diag, &others,
                                       &count));
    qsort(others, count, sizeof(*others), compare_jobs);
    for (size_t i = 0; i < count; i++) {
        struct catalog_holding other;
        struct hold hold = {RANK_NEIGHBOUR, others[i].object_id < self.object_id ? 1 : 0};
        TRY(catalog_holding_get(context, self.warehouse, others[i].object_id, &other));
        if (other.is_hive || other.standing == CATALOG_GONE)
            continue;
        if (other.is_expired) {
            hold.rank = RANK_GRAVE;
            hold.owner = (uint8_t)u64_min(BUF_COUNT(family->graves, uint64_t), OWNER_MANY);
            buf_append(&family->graves, &other.id, sizeof(other.id));
        }
        family->has_neighbours |= !str_eq(other.uuid, family->table.uuid) || !other.is_expired;
        TRY(add_object(family, context, &other, hold));
    }
    return buf_finish(&family->graves, "the expired snapshots of a table", family->diag);
}

static int compare_ids(const void *a, const void *b)
{
    int64_t left = *(const int64_t *)a;
    int64_t right = *(const int64_t *)b;
    return (left > right) - (left < right);
}

/* A table whose rules cannot be read, or forbid it, expires nothing. */
static void mark_expirable(struct family *family, struct catalog_context *context,
                           const struct catalog_ident *name)
{
    struct catalog_expiry expiry;
    if (family->own_count < 2 || family->table.is_followed ||
        !is_ok(catalog_expiry_find(context, family->warehouse->name, name,
                                   &(struct catalog_expiry_rules){.keep = 0},
                                   u64_min(family->own_count, EXPIRABLE_MAX), &expiry))) {
        diag_reset(context->diag);
        return;
    }
    qsort(expiry.snapshots, expiry.snapshot_count, sizeof(int64_t), compare_ids);
    for (size_t i = 0; i < family->own_count; i++)
        if (bsearch(&family_member(family, i)->snapshot.id, expiry.snapshots, expiry.snapshot_count,
                    sizeof(int64_t), compare_ids) != NULL)
            family_member(family, i)->hold.rank = RANK_EXPIRABLE;
}

static void follow_retention(struct family *family, struct catalog_context *context,
                             const struct catalog_ident *name)
{
    struct retention retention;
    if (is_ok(retention_named(context, family->warehouse->name, name, &retention)) &&
        retention_allows_orphan_search(&retention))
        family->orphans_older_than_ms = retention.orphans_older_than_ms;
    diag_reset(context->diag);
    mark_expirable(family, context, name);
}

static void mark_heads(struct family *family)
{
    const struct catalog_head *refs = BUF_ITEMS(family->refs, struct catalog_head);
    for (size_t i = 0; i < family->own_count; i++) {
        struct member *member = family_member(family, i);
        for (size_t ref = 0; ref < BUF_COUNT(family->refs, struct catalog_head); ref++)
            if (refs[ref].snapshot == member->snapshot.id)
                member->hold = (struct hold){RANK_REF, (uint8_t)(member->hold.rank == RANK_REF
                                                                     ? OWNER_MANY
                                                                     : u64_min(ref, OWNER_MANY))};
        if (member->snapshot.id == family->table.current)
            member->hold = (struct hold){RANK_LIVE, 0};
    }
}

status family_read(struct family *family, struct catalog_context *context, uint64_t id,
                   const struct catalog_ident *name)
{
    struct buf *const lists[] = {&family->members, &family->refs,   &family->graves, &family->loose,
                                 &family->folders, &family->shared, &family->links};
    for (size_t i = 0; i < COUNTOF(lists); i++)
        buf_init(lists[i], family->arena, SIZE_MAX);
    TRY(catalog_holding_get(context, family->warehouse->id, id, &family->table));
    TRY(catalog_own_folders(context, family->warehouse, id, &family->folders, &family->shared,
                            &family->is_alone));
    if (family->table.is_hive || family->table.standing == CATALOG_GONE)
        return OK;
    TRY(add_object(family, context, &family->table, (struct hold){RANK_HISTORY, 0}));
    family->own_count = BUF_COUNT(family->members, struct member);
    TRY(catalog_held_refs(context, &family->table, &family->refs));
    family->orphans_older_than_ms = 0;
    if (name != NULL)
        follow_retention(family, context, name);
    mark_heads(family);
    return add_relatives(family, context);
}

/* --- places --- */

static status ask_state(struct catalog_context *context, void *user)
{
    struct family *family = user;
    enum catalog_occupant occupant;
    return catalog_occupant_of(context, family->warehouse, family->asked_folder, &occupant,
                               &family->asked_table);
}

static bool is_in(const struct buf *folders, struct str file)
{
    for (size_t i = 0; i < BUF_COUNT(*folders, struct str); i++) {
        struct str folder = BUF_ITEMS(*folders, struct str)[i];
        if (file.size > folder.size && file.data[folder.size] == '/' && str_starts(file, folder))
            return true;
    }
    return false;
}

status family_place(struct family *family, struct str file, enum place *out)
{
    struct str folder =
        str_slice(file, 0, (size_t)u64_max((uint64_t)(str_rfind(file, '/') + 1), 1) - 1);
    *out = PLACE_OWN;
    if (family->is_alone && is_in(&family->folders, file))
        return OK;
    if (family->asked_folder.size == 0 || !str_eq(folder, family->asked_folder)) {
        struct arena arena;
        arena_init(&arena, allocator_heap(), ASK_BYTES_MAX);
        family->asked_folder = folder;
        status asked = meter_read(family->host, &arena, family->diag, ask_state, family);
        arena_deinit(&arena);
        bool is_kept = is_ok(asked) && folder.size <= sizeof(family->asked_text);
        family->asked_folder = (struct str){family->asked_text, is_kept ? folder.size : 0};
        memcpy(family->asked_text, folder.data, family->asked_folder.size);
        TRY(asked);
    }
    *out = family->asked_table == family->table.id ? PLACE_OWN
           : family->asked_table == 0              ? PLACE_OUTSIDE
                                                   : PLACE_FOREIGN;
    return OK;
}

/* Thousands of tables may write to one shared folder, each files of its own. */
void family_link(struct family *family, struct str file, enum place place)
{
    size_t count = BUF_COUNT(family->links, uint64_t);
    if (place == PLACE_OWN || count == LINKS_MAX || is_in(&family->shared, file) ||
        is_in(&family->folders, file))
        return;
    uint64_t other = place == PLACE_FOREIGN
                         ? family->asked_table
                         : sharers_folder(str_from_pos(file, family->warehouse->location.size));
    while (count > 0 && BUF_ITEMS(family->links, uint64_t)[count - 1] != other)
        count--;
    if (count == 0)
        buf_append(&family->links, &other, sizeof(other));
}
