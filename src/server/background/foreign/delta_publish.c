/* SPDX-License-Identifier: Apache-2.0 */
/*
 * delta_publish.c - copies a staged Delta commit, and recognizes one that was copied before.
 */
#include "server/background/foreign/delta_publish.h"

#include "table/delta/paths.h"

status delta_publish(struct object_store *store, const struct catalog_delta_commit *commit,
                     struct arena *arena, struct diag *diag)
{
    struct str location = delta_log_file(commit->table, commit->version, ".json", arena);
    const struct object_part staged = {.source =
                                           delta_staged_file(commit->table, commit->file, arena),
                                       .size = commit->size_bytes};
    uint64_t size = 0;

    if (location.data == NULL || staged.source.data == NULL)
        return NO_MEMORY(diag);
    status result = store->ops->compose(store, location, &staged, 1, diag);
    if (result.code != STATUS_NOT_FOUND && result.code != STATUS_CORRUPT &&
        result.code != STATUS_ALREADY_EXISTS)
        return result;
    diag_reset(diag);
    if (result.code == STATUS_ALREADY_EXISTS)
        return FAIL(diag, UNPROCESSABLE, "a writer by path has put another commit into %.*s",
                    STR_ARG(str_cut(location, 400)));
    result = store->ops->size(store, location, diag, &size);
    if (result.code != STATUS_NOT_FOUND)
        return result;
    diag_reset(diag);
    return FAIL(diag, UNPROCESSABLE, "the staged commit %.*s is missing or changed",
                STR_ARG(str_cut(staged.source, 400)));
}
