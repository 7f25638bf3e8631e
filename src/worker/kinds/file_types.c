/* SPDX-License-Identifier: Apache-2.0 */
/*
 * file_types.c - reads a footer, and looks for times in another unit and for unsigned numbers.
 */
#include "worker/kinds/file_types.h"

#include "worker/kinds/file_footer.h"

enum { MICROSECONDS = 1000000 };

static const char *fault_of(const struct parquet_column *column, bool allows_nanoseconds)
{
    if (column->logical == PARQUET_UNSIGNED)
        return "unsigned numbers";
    if (column->logical != PARQUET_TIMESTAMP || column->units_per_second == MICROSECONDS)
        return NULL;
    if (column->units_per_second < MICROSECONDS)
        return "times in milliseconds";
    return allows_nanoseconds ? NULL : "times in nanoseconds";
}

status file_types_check(struct object_store *store, struct str location, uint64_t size_bytes,
                        bool allows_nanoseconds, struct diag *diag)
{
    struct parquet_file file;
    struct arena arena;

    arena_init(&arena, allocator_heap(), FILE_FOOTER_ARENA_BYTES);
    status result = object_read_footer(store, location, size_bytes, &arena, diag, &file);
    for (size_t i = 0; is_ok(result) && i < file.column_count; i++) {
        const char *fault = fault_of(&file.columns[i], allows_nanoseconds);
        if (fault != NULL)
            result = FAIL(diag, ILLEGAL_ARGUMENT,
                          "its column %.*s has %s, so Spark's filters can lose rows. Rewrite the "
                          "file, as `tarn table compact -p rewrite-all=true` does",
                          STR_ARG(str_cut(file.columns[i].path, 100)), fault);
    }
    arena_deinit(&arena);
    return result;
}
