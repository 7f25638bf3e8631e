/* SPDX-License-Identifier: Apache-2.0 */
/*
 * limits.c - checks new rows against the lengths and the defaults of Delta's columns, which
 * Iceberg's writers do not know. No footer has the length of the longest text, so such a column is
 * read.
 */
#include "table/delta/from_iceberg/job.h"
#include "table/iceberg/transform.h"

static status check_length(const struct foreign_column *column, struct str text, struct diag *diag)
{
    if (column->max_length == 0 || text.size <= column->max_length ||
        lake_utf8_count(text) <= column->max_length)
        return OK;
    return FAIL(diag, ILLEGAL_ARGUMENT,
                "the column %.*s holds at most %u characters in Delta, and a new value has %zu",
                STR_ARG(str_cut(column->name, 100)), column->max_length, lake_utf8_count(text));
}

status delta__check_partition_limits(struct delta_job *job, const struct spec *spec,
                                     const struct data_file *file)
{
    for (size_t i = 0; i < job->columns.partition_count; i++) {
        const struct foreign_column *column = job->columns.partitions[i];
        const struct avro_datum *value = delta_partition_value(spec, file, column->id);
        if (value != NULL && value->kind == AVRO_DATUM_BYTES)
            TRY(check_length(column, value->bytes, job->diag));
        if (value != NULL && value->kind == AVRO_DATUM_NULL && column->has_default)
            job->new_files.null_default = column->name;
    }
    return OK;
}

/* NULL: the file lacks the column. */
static const struct parquet_node *leaf_of(const struct parquet_file *file,
                                          const struct parquet_node *node, int32_t id)
{
    const struct parquet_node *found =
        node->kind == PARQUET_LEAF && file->columns[node->first_column].field_id == id ? node
                                                                                       : NULL;
    for (size_t i = 0; found == NULL && i < node->child_count; i++)
        found = leaf_of(file, &node->children[i], id);
    return found;
}

/* For a nested column, its first leaf must answer. */
static bool may_be_null(const struct foreign_footer *footer, const struct foreign_column *column)
{
    while (column->child_count > 0)
        column = column->children;
    const struct parquet_node *leaf = leaf_of(&footer->file, &footer->root, column->id);
    for (size_t i = 0; i < footer->file.row_group_count; i++)
        if (leaf == NULL || (leaf->definition > 0 &&
                             parquet_chunk(&footer->file, i, leaf->first_column).nulls != 0))
            return true;
    return false;
}

static status read_texts(struct foreign_store *store, const struct foreign_footer *footer,
                         const struct foreign_column *column, struct diag *diag)
{
    const struct parquet_node *leaf = leaf_of(&footer->file, &footer->root, column->id);
    struct foreign_source source = foreign_source_of(store, footer->location, footer->size_bytes);
    status result = OK;
    if (leaf == NULL || footer->file.columns[leaf->first_column].physical < PARQUET_BYTE_ARRAY)
        return OK;
    for (size_t i = 0; is_ok(result) && i < footer->file.row_group_count; i++) {
        struct parquet_cells cells;
        struct arena arena;
        arena_init(&arena, store->allocator, FOREIGN_ARENA_BYTES_MAX);
        result = parquet_cells_open(&footer->file, i, leaf, &source.base, &arena, diag, &cells);
        while (is_ok(result) && !cells.is_at_end) {
            if (cells.definition == leaf->definition)
                result = check_length(column, cells.value.text, diag);
            if (is_ok(result))
                result = parquet_cells_next(&cells, diag);
        }
        parquet_cells_close(&cells);
        arena_deinit(&arena);
    }
    return foreign_blame(result, footer->location, diag);
}

static status check_column(struct foreign_store *store, const struct foreign_footer *footer,
                           const struct foreign_column *column, struct diag *diag,
                           struct str *out_null_default)
{
    if (column->is_partition)
        return OK;
    if (column->has_default && may_be_null(footer, column))
        *out_null_default = column->name;
    for (size_t i = 0; i < column->child_count; i++)
        TRY(check_column(store, footer, &column->children[i], diag, out_null_default));
    return column->max_length > 0 ? read_texts(store, footer, column, diag) : OK;
}

status delta__check_limits(const struct delta_job *job, const struct foreign_footer *footer,
                           struct diag *diag, struct str *out_null_default)
{
    return check_column(job->store, footer, &job->columns.root, diag, out_null_default);
}
