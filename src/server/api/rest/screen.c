/* SPDX-License-Identifier: Apache-2.0 */
/*
 * screen.c - looks whether the files of a commit still exist, in a table whose orphans were deleted
 * (state/catalog/removal/screen.h).
 *
 * It reads the manifest list, and the manifests that the snapshot adds. It asks the store only for
 * those new data files that the table's filter of deleted orphans may have. A file outside the
 * table's own folders was no orphan of it, and is none of this caller's business.
 */
#include "io/removal/referenced_files.h"
#include "server/api/rest/call.h"
#include "server/background/removal/deleted_orphans.h"

enum { ARENA_BYTES = 512 << 20, FILE_BYTES_MAX = 256 << 20, LOOKS_MAX = 12 };

struct look {
    struct api_call *call;
    struct catalog_warehouse warehouse;
    struct object_store *store;
    struct screened *added;
    struct deleted_orphans orphans;
    struct arena list;     /* for the filter and the manifest list */
    struct arena manifest; /* for the present one */
    struct arena name;     /* for the present location */
    struct diag diag;
    bool is_refused;
};

/* False: the file lies outside the warehouse. *out is valid until the next call. */
static bool find(struct look *look, struct str written, struct str *out)
{
    arena_rewind(&look->name, 1 << 16);
    return is_ok(catalog_file_check(&look->name, &look->warehouse, written, "File", NULL, out));
}

static status is_own(struct look *look, struct str file, bool *out)
{
    status result = call__check_own_file(look->call, &look->warehouse, look->added->table, file,
                                         &look->name, &look->diag);
    *out = is_ok(result);
    if (result.code != STATUS_DENIED)
        return result;
    diag_reset(&look->diag);
    return OK;
}

/* `asked`: what the store has said about the file. */
static status judge(struct look *look, struct str file, status asked)
{
    look->added->has_suspect |= deleted_orphans_may_have(&look->orphans, file);
    if (asked.code != STATUS_NOT_FOUND)
        return asked;
    diag_reset(&look->diag);
    look->is_refused = true;
    return FAIL(&look->call->diag, ILLEGAL_ARGUMENT,
                "Cannot commit: the file %.*s does not exist. It may have been removed as an "
                "orphan, which `tarn files why` tells. Write the data again",
                STR_ARG(str_cut(file, 300)));
}

static status look_for(struct look *look, struct str written)
{
    struct str file;
    uint64_t bytes = 0;
    bool counts = find(look, written, &file) && deleted_orphans_may_have(&look->orphans, file);
    if (counts)
        TRY(is_own(look, file, &counts));
    return counts
               ? judge(look, file, look->store->ops->size(look->store, file, &look->diag, &bytes))
               : OK;
}

/* *out is empty if the file is not the table's own. */
static status read_own(struct look *look, struct str written, struct arena *arena, struct str *out)
{
    struct str file;
    bool counts = find(look, written, &file);
    *out = STR("");
    if (counts)
        TRY(is_own(look, file, &counts));
    if (!counts)
        return OK;
    return judge(
        look, file,
        look->store->ops->read(look->store, file, FILE_BYTES_MAX, arena, &look->diag, out));
}

static status look_at_manifest(void *context, const struct manifest_file *line)
{
    struct look *look = context;
    struct manifest *manifest = NULL;
    struct manifest_entry entry;
    struct str bytes;
    bool found = true;
    if (line->snapshot_id != look->added->snapshot && line->snapshot_id != 0)
        return OK;
    arena_reset(&look->manifest);
    TRY(read_own(look, line->path, &look->manifest, &bytes));
    if (bytes.size == 0)
        return OK;
    status result = manifest_open(&look->manifest, bytes, &look->diag, &manifest);
    while (is_ok(result) && found) {
        result = manifest_next(manifest, &look->diag, &entry, &found);
        if (is_ok(result) && found && entry.status_of == MANIFEST_ADDED)
            result = look_for(look, entry.path);
    }
    if (manifest != NULL)
        manifest_close(manifest);
    return result;
}

static status look_at(struct look *look, struct screened *added)
{
    const struct journal journal = {look->store, look->warehouse.location};
    struct str bytes;
    look->added = added;
    look->orphans = (struct deleted_orphans){.size = 0};
    arena_reset(&look->list);
    if (!added->mark.is_shared)
        TRY(deleted_orphans_read(journal, added->uuid, &look->list, &look->diag, &look->orphans));
    if (!added->is_list)
        return look_for(look, added->location);
    TRY(read_own(look, added->location, &look->list, &bytes));
    status result = bytes.size == 0 ? OK
                                    : referenced_files_in_list(&look->list, bytes, look_at_manifest,
                                                               look, &look->diag);
    /* No search for orphans runs in a table whose manifests tarn cannot read, as encrypted ones. */
    return result.code == STATUS_INVALID ? OK : result;
}

static status open_store(struct look *look)
{
    struct api_call *call = look->call;
    struct kv_snapshot *snapshot = NULL;
    TRY(node_read(call->api->node, &look->diag, &snapshot));
    status result =
        catalog_warehouse_get(&snapshot->reader, call->exchange->arena, call->request.warehouse,
                              call->api->options, &look->diag, &look->warehouse);
    if (is_ok(result))
        result = stores_get(call->api->stores, &look->warehouse, &look->diag, &look->store);
    kv_snapshot_close(snapshot);
    return result;
}

status call__screen(struct api_call *call)
{
    struct look look = {.call = call};
    if (++call->screen.looks > LOOKS_MAX)
        return FAIL(&call->diag, COMMIT_FAILED,
                    "orphans of the table were deleted while the commit's files were checked");
    arena_init(&look.list, allocator_heap(), ARENA_BYTES);
    arena_init(&look.manifest, allocator_heap(), ARENA_BYTES);
    arena_init(&look.name, allocator_heap(), ARENA_BYTES);
    status result = open_store(&look);
    for (struct screened *each = call->screen.first; each != NULL && is_ok(result);
         each = each->next) {
        if (!each->has_passed)
            result = look_at(&look, each);
        each->has_passed = is_ok(result);
    }
    arena_deinit(&look.name);
    arena_deinit(&look.manifest);
    arena_deinit(&look.list);
    if (is_ok(result) || look.is_refused)
        return result;
    return FAIL(&call->diag, EXHAUSTED,
                "could not check the files of the commit: %s. Nothing was committed; try again",
                diag_message(&look.diag, result.code));
}
