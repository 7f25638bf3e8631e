/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scan.c - writes one SELECT for each run of files with equal columns, joined by UNION ALL.
 *
 * The library adds the columns `file_index` and `file_row_number`. `file_index` is a file's
 * position in its SELECT. The sum of this position and the first file's number is the file's
 * number. A data column with one of these names would hide the library's column, so all data
 * columns are renamed.
 */
#include "worker/duckdb/scan.h"

#include "worker/duckdb/sql.h"

/* Files first..last of one group. */
struct run {
    size_t first, last;
    size_t number; /* of the first file */
};

/* Lineage values in the file are older than the file and are kept. Rows without them get theirs
 * from the file's manifest entry. */
static void write_lineage(const struct run *run, const struct column *file, size_t at,
                          struct buf *sql)
{
    ptrdiff_t row_id = project_place(file, SCAN_ROW_ID);
    ptrdiff_t updated = project_place(file, SCAN_LAST_UPDATED);
    if (row_id >= 0)
        buf_printf(sql, ",coalesce(c%td::BIGINT,", row_id);
    else
        buf_str(sql, STR(",("));
    buf_printf(sql, "nullif(tarn_row_id(file_index + %zu, file_row_number), -1)) AS o%zu",
               run->number, at);
    if (updated >= 0)
        buf_printf(sql, ",coalesce(c%td::BIGINT,", updated);
    else
        buf_str(sql, STR(",("));
    buf_printf(sql, "nullif(tarn_sequence(file_index + %zu), -1)) AS o%zu", run->number, at + 1);
}

static void write_tracked(const struct scan *scan, const struct run *run, const struct column *file,
                          struct buf *sql)
{
    for (size_t which = 0; which < ENGINE_TRACKED_COUNT; which++) {
        buf_str(sql, STR(",coalesce("));
        for (size_t i = 0; i < file->child_count; i++)
            if (str_eq(file->children[i].name, scan->tracked[which].name))
                buf_printf(sql, "c%zu::BIGINT,", i);
        buf_printf(sql, "nullif(tarn_tracked(file_index + %zu, file_row_number, %zu), -1)) AS o%zu",
                   run->number, which, scan_tracked(scan) + which);
    }
}

static void write_where(const struct scan *scan, const struct run *run, struct buf *sql)
{
    bool has_deleted = false;
    for (size_t i = run->first; i <= run->last; i++)
        has_deleted |= scan->sources[i].dropped != NULL;
    if (has_deleted)
        buf_printf(sql, " WHERE tarn_live(file_index + %zu, file_row_number)", run->number);
}

static status write_run(const struct scan *scan, const struct run *run, struct arena *arena,
                        struct diag *diag, struct buf *sql)
{
    ASSERT(run->first <= run->last && run->last < scan->files->count);
    const struct file *files = scan->files->files;
    const struct file_group *group = files[run->first].group;
    const struct column *table = scan->table;
    buf_str(sql, STR("SELECT "));
    for (size_t i = 0; i < table->child_count; i++) {
        if (i > 0)
            buf_byte(sql, ',');
        TRY(project_field(arena, &table->children[i], &group->root, group->constants, diag, sql));
        buf_printf(sql, " AS o%zu", i);
    }
    if (scan->lineage)
        write_lineage(run, &group->root, table->child_count, sql);
    if (scan->tracked != NULL)
        write_tracked(scan, run, &group->root, sql);
    if (scan->row_bits != 0) {
        const char *type = scan->row_bits < SCAN_ROW_BITS ? "INTEGER" : "BIGINT";
        buf_printf(sql, ",((file_index + %zu)::%s << %u) + file_row_number::%s AS o%zu",
                   run->number, type, scan->row_bits, type, scan_identity(scan));
    }
    buf_str(sql, STR(" FROM read_parquet(["));
    for (size_t i = run->first; i <= run->last; i++) {
        if (i > run->first)
            buf_byte(sql, ',');
        sql_text(sql, files[i].input->path);
    }
    /* Bounds leave NaN out. Without the option, the library would conclude that there is none. */
    buf_str(sql, STR("],hive_partitioning=false,can_have_nan=true) AS f("));
    project_names(&group->root, sql);
    buf_byte(sql, ')');
    write_where(scan, run, sql);
    return OK;
}

static unsigned bits_of(uint64_t count)
{
    unsigned bits = 1;
    while (bits < 64 && count >> bits != 0)
        bits++;
    return bits;
}

unsigned scan_row_bits(const struct files *files)
{
    uint64_t rows = 0;
    for (size_t i = 0; i < files->count; i++)
        rows = u64_max(rows, files->files[i].rows);
    unsigned bits = bits_of(rows);
    return bits + bits_of(files->count) <= SCAN_SMALL_BITS ? bits : SCAN_ROW_BITS;
}

status scan_write(const struct scan *scan, struct arena *arena, struct diag *diag, struct buf *sql)
{
    const struct file *files = scan->files->files;
    size_t count = scan->files->count;
    for (struct run run = {0}; run.first < count; run.first = run.last + 1) {
        run.last = run.first;
        run.number = scan->first_number + run.first;
        while (run.last + 1 < count && files[run.last + 1].group == files[run.first].group)
            run.last++;
        if (run.first > 0)
            buf_str(sql, STR(" UNION ALL "));
        TRY(write_run(scan, &run, arena, diag, sql));
    }
    return OK;
}
