/* SPDX-License-Identifier: Apache-2.0 */
/*
 * moved_deletes.c - splits runs of deleted rows at dropped rows, at the ends of moves and at the
 * ends of target files.
 */
#include "table/iceberg/moved_deletes.h"

#include "table/iceberg/puffin.h"

enum { PUFFIN_BYTES_MAX = INT32_MAX }; /* Delta's readers have 32 bits for an offset */

/* Marks rows first..last as deleted, counted through all targets. */
static status put(struct moved_deletes_target *targets, size_t count, uint64_t first, uint64_t last,
                  struct diag *diag)
{
    uint64_t start = 0;
    for (size_t i = 0; i < count && first <= last; i++) {
        uint64_t end = start + targets[i].rows;
        if (first < end) {
            uint64_t until = u64_min(last, end - 1);
            ASSERT(start <= first && until - start < targets[i].rows);
            TRY(positions_add_range(&targets[i].deleted, first - start, until - start, diag));
            first = until + 1;
        }
        start = end;
    }
    if (first <= last)
        return FAIL(diag, INVALID, "a delete references row %llu, but the files have %llu rows",
                    (unsigned long long)last, (unsigned long long)start);
    return OK;
}

status moved_deletes_map(const struct positions *deleted, const struct positions *dropped,
                         uint64_t first, struct moved_deletes_target *targets, size_t target_count,
                         struct diag *diag)
{
    const struct positions none = {.arena = NULL};
    struct positions_cursor rows = positions_from(deleted, 0);
    struct positions_cursor gaps = positions_from(dropped == NULL ? &none : dropped, 0);
    uint64_t gone = 0; /* rows dropped before `at` */
    uint64_t at = 0;
    uint64_t last = 0;
    uint64_t gap = 0;
    uint64_t gap_last = 0;
    bool has_gap = positions_next(&gaps, &gap, &gap_last);
    while (positions_next(&rows, &at, &last)) {
        while (at <= last) {
            if (has_gap && gap_last < at) {
                gone += gap_last - gap + 1;
                has_gap = positions_next(&gaps, &gap, &gap_last);
                continue;
            }
            ASSERT(gone <= at);
            uint64_t end = has_gap && gap <= last ? gap : last + 1;
            if (at < end)
                TRY(put(targets, target_count, first + at - gone, first + end - 1 - gone, diag));
            at = end > last ? end : gap_last + 1;
        }
    }
    return OK;
}

/* Finds the first move from `index` on that ends after row `at`. */
static size_t find_move(const struct moved_deletes_range *moves, size_t index, size_t count,
                        uint64_t at)
{
    size_t end = count;
    while (index < end) {
        size_t middle = index + (end - index) / 2;
        if (moves[middle].from + moves[middle].count <= at)
            index = middle + 1;
        else
            end = middle;
    }
    return index;
}

status moved_deletes_map_sorted(const struct positions *deleted,
                                const struct moved_deletes_range *moves, size_t move_count,
                                struct moved_deletes_target *targets, size_t target_count,
                                struct diag *diag)
{
    struct positions_cursor rows = positions_from(deleted, move_count == 0 ? 0 : moves[0].from);
    uint64_t at = 0;
    uint64_t last = 0;
    size_t i = 0;
    while (i < move_count && positions_next(&rows, &at, &last)) {
        i = find_move(moves, i, move_count, at);
        for (size_t j = i; j < move_count && moves[j].from <= last; j++) {
            uint64_t from = u64_max(at, moves[j].from);
            uint64_t until = u64_min(last, moves[j].from + moves[j].count - 1);
            uint64_t to = moves[j].to - moves[j].from;
            TRY(put(targets, target_count, from + to, until + to, diag));
        }
    }
    return OK;
}

status moved_deletes_write(const struct moved_deletes_vector *vectors, size_t count,
                           struct str path, struct arena *arena, struct diag *diag,
                           struct str *out_file, struct data_file *out_entries)
{
    struct puffin_writer writer;
    puffin_begin(&writer, arena, PUFFIN_BYTES_MAX);
    for (size_t i = 0; i < count; i++) {
        const struct data_file *file = vectors[i].file;
        struct puffin_blob blob;
        TRY(puffin_add_positions(&writer, file->path, vectors[i].rows, diag, &blob));
        out_entries[i] =
            (struct data_file){.content = MANIFEST_FILE_POSITION_DELETES,
                               .spec_id = file->spec_id,
                               .path = path,
                               .format = STR("PUFFIN"),
                               .partition = file->partition,
                               .partition_count = file->partition_count,
                               .record_count = (int64_t)positions_count(vectors[i].rows),
                               .has_content_offset = true,
                               .content_offset = (int64_t)blob.offset,
                               .has_content_size = true,
                               .content_size_bytes = (int64_t)blob.size_bytes,
                               .referenced_data_file = file->path};
    }
    TRY(puffin_finish(&writer, diag, out_file));
    for (size_t i = 0; i < count; i++)
        out_entries[i].size_bytes = (int64_t)out_file->size;
    return OK;
}
