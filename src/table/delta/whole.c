/* SPDX-License-Identifier: Apache-2.0 */
/*
 * whole.c - detects that a Delta log has lost data even though it can still be read.
 */
#include "table/delta/whole.h"

#include <inttypes.h>

enum { HEAD_BYTES = 4096 }; /* they have the time and the id of a commit */

struct file {
    int64_t version;
    uint64_t bytes;
    struct str location;
};
struct files {
    int64_t first, last;
    bool are_staged;
    struct arena *arena;
    struct str folder;
    struct file *items; /* ascending */
    size_t count, capacity;
};

static status take_entry(void *context, const struct foreign_entry *entry, struct diag *diag)
{
    struct files *files = context;
    struct file file = {.bytes = entry->bytes};
    struct str rest = entry->name;
    if (!delta_take_version(&rest, &file.version))
        return (status){str_starts(rest, STR("_")) ? STATUS_CANCELLED : STATUS_OK};
    if (file.version > files->last)
        return (status){STATUS_CANCELLED};
    if (file.version < files->first ||
        !(files->are_staged ? str_ends(rest, STR(".json")) : str_is(rest, ".json")))
        return OK;
    file.location =
        arena_printf(files->arena, "%.*s/%.*s", STR_ARG(files->folder), STR_ARG(entry->name));
    if (file.location.data == NULL ||
        !ARENA_GROW(files->arena, files->items, files->count, files->capacity))
        return NO_MEMORY(diag);
    files->items[files->count++] = file;
    return OK;
}

static status list(struct foreign_store *store, struct files *files, struct diag *diag)
{
    struct str after = arena_printf(files->arena, "%020" PRId64, files->first);
    files->folder = arena_printf(files->arena, "%.*s/" DELTA_LOG "%s", STR_ARG(store->location),
                                 files->are_staged ? "/" DELTA_STAGED : "");
    if (after.data == NULL || files->folder.data == NULL)
        return NO_MEMORY(diag);
    return store->list_after == NULL
               ? store->list(store, files->folder, take_entry, files, diag)
               : store->list_after(store, files->folder, after, take_entry, files, diag);
}

/* Writers that have lost the race for a version leave staged files too, which begin otherwise. */
static status compare(struct foreign_store *store, const struct file *commit,
                      const struct file *staged, struct arena *arena, struct diag *diag)
{
    size_t size = u64_min(commit->bytes, HEAD_BYTES);
    struct str head, original;
    if (staged->bytes < commit->bytes)
        return OK;
    TRY(store->read_range(store, commit->location, 0, size, arena, diag, &head));
    TRY(store->read_range(store, staged->location, 0, size, arena, diag, &original));
    if (!str_starts(original, str_trim(head)))
        return OK;
    return FAIL(diag, ILLEGAL_ARGUMENT,
                "the Delta commit %" PRId64 " is cut off: it has %" PRIu64 " of %" PRIu64
                " bytes. Restore it from " DELTA_LOG "/" DELTA_STAGED,
                commit->version, commit->bytes, staged->bytes);
}

static status check_all(struct foreign_store *store, struct files *commits, struct diag *diag)
{
    struct files staged = {commits->first, commits->last, true, commits->arena};
    TRY(list(store, commits, diag));
    TRY(list(store, &staged, diag));
    for (size_t i = 0, end = 0; i < commits->count; i++) {
        const struct file *commit = &commits->items[i];
        bool has_twin = false;
        if (commit->bytes == 0)
            return FAIL(diag, ILLEGAL_ARGUMENT,
                        "the Delta commit %" PRId64 " is empty. Restore it from " DELTA_LOG
                        "/" DELTA_STAGED " or from a backup",
                        commit->version);
        while (end < staged.count && staged.items[end].version < commit->version)
            end++;
        size_t at = end;
        for (; end < staged.count && staged.items[end].version == commit->version; end++)
            has_twin |= staged.items[end].bytes == commit->bytes;
        for (; at < end && !has_twin; at++)
            TRY(compare(store, commit, &staged.items[at], commits->arena, diag));
    }
    return OK;
}

status delta_check_whole(struct foreign_store *store, int64_t first, int64_t last,
                         struct diag *diag)
{
    struct arena arena;
    if (first > last)
        return OK;
    arena_init(&arena, store->allocator, FOREIGN_ARENA_BYTES_MAX);
    status result = check_all(store, &(struct files){first, last, false, &arena}, diag);
    arena_deinit(&arena);
    return result;
}

status delta_check_not_behind(const struct delta_state *known, const struct delta_state *now,
                              struct diag *diag)
{
    if (now->version >= known->version || /* a table that was made anew has another id */
        !str_eq(json_text(now->metadata, "id"), json_text(known->metadata, "id")))
        return OK;
    return FAIL(diag, ILLEGAL_ARGUMENT,
                "the Delta log has gone back from version %" PRId64 " to %" PRId64
                ". Restore the lost commits. To give up their rows, register the table's "
                "_delta_log again, with --overwrite",
                known->version, now->version);
}
