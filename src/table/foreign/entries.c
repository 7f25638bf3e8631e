/* SPDX-License-Identifier: Apache-2.0 */
/*
 * entries.c - visits the live entries of an Iceberg manifest, each with the key of its file.
 */
#include "table/foreign/entries.h"

enum { KEPT_BYTES = 1 << 16 };

status foreign_each_entry(struct foreign_store *store, const struct manifest_file *line,
                          bool with_metrics, foreign_take_file *take, void *context,
                          struct diag *diag)
{
    struct arena bytes, one;
    struct data_reader *reader = NULL;
    struct data_entry entry;
    struct str file;
    bool found = line->added_files + line->existing_files > 0;
    status result = OK;
    if (!found)
        return OK;
    arena_init(&bytes, store->allocator, FOREIGN_ARENA_BYTES_MAX);
    arena_init(&one, store->allocator, FOREIGN_ARENA_BYTES_MAX);
    TRY_OUT(result, snapshot_read_manifest(&store->reader, line, &bytes, diag, &file));
    TRY_OUT(result, data_reader_open(&bytes, file, line, diag, &reader));
    data_reader_guess_ages(reader);
    if (!with_metrics)
        data_reader_skip_metrics(reader);
    while (is_ok(result)) {
        arena_rewind(&one, KEPT_BYTES);
        TRY_OUT(result, data_reader_next(reader, &one, diag, &entry, &found));
        if (!found)
            break;
        struct str key = foreign_key_of_location(store->location, entry.file.path, &one);
        if (entry.status_of != MANIFEST_DELETED)
            result = key.data == NULL ? NO_MEMORY(diag) : take(context, &entry, key);
    }
out:
    data_reader_close(reader);
    arena_deinit(&one);
    arena_deinit(&bytes);
    return foreign_blame(result, line->path, diag);
}
