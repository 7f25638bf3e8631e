/* SPDX-License-Identifier: Apache-2.0 */
/*
 * equality.c - finds rows whose keys are in a delete file with a larger sequence number.
 *
 * Spec: https://iceberg.apache.org/spec/#equality-delete-files. Null equals null. As in Iceberg's
 * Java library, NaN equals NaN, and -0.0 differs from 0.0. Keys are compared with the table's
 * current types, since a column may have been renamed or widened between a data file and its delete
 * file. A column that was dropped from the table keeps its last type and its default.
 *
 * Delete files with the same keys are applied by one statement. Of each key only the largest
 * sequence number matters.
 */
#include "worker/duckdb/equality.h"

#include <string.h>

enum { SQL_BYTES_MAX = 64 << 20 };

struct equality {
    struct engine *engine;
    const struct engine_rewrite *rewrite;
    const struct column *table;
    const struct files *files;
    struct engine_source *sources;
    struct arena *arena;
    struct diag *diag;
    struct column dropped;
};

static bool same_keys(const struct engine_equality *a, const struct engine_equality *b)
{
    return a->field_count == b->field_count &&
           memcmp(a->field_ids, b->field_ids, a->field_count * sizeof *a->field_ids) == 0;
}

static bool is_in_all_files(const struct equality *e, int32_t id)
{
    for (size_t i = 0; i < e->files->count; i++)
        if (column_child(&e->files->files[i].group->root, id) == NULL)
            return false;
    return true;
}

/* Builds a struct of the key columns. They are the delete file's if no schema of the table has
 * them any more. Then their defaults are lost, which only format version 3 has. */
static status find_keys(struct equality *e, const struct engine_equality *first,
                        const struct column *deletes, struct column *out)
{
    *out = (struct column){.kind = COLUMN_STRUCT, .child_count = first->field_count};
    TRY(ALLOCATE(e->arena, out->children, first->field_count + 1, e->diag));
    for (size_t i = 0; i < first->field_count; i++) {
        const struct column *key = column_child(e->table, first->field_ids[i]);
        if (key == NULL)
            key = column_child(&e->dropped, first->field_ids[i]);
        if (key == NULL && (!e->rewrite->lineage || is_in_all_files(e, first->field_ids[i])))
            key = column_child(deletes, first->field_ids[i]);
        if (key == NULL || key->kind != COLUMN_LEAF)
            return FAIL(e->diag, UNSUPPORTED,
                        "the equality delete file %.*s has the field %d as a key, which is no "
                        "top-level column of a simple type",
                        STR_ARG(first->path), first->field_ids[i]);
        out->children[i] = *key;
    }
    return OK;
}

/* Opens the delete files with the same keys as `first` as inputs. */
static status look_at_deletes(struct equality *e, const struct engine_equality *first,
                              struct files *out)
{
    size_t all = e->rewrite->equality_count, count = 0;
    struct engine_input *inputs = ARENA_ARRAY(e->arena, struct engine_input, all);
    if (inputs == NULL)
        return NO_MEMORY(e->diag);
    for (size_t i = 0; i < all; i++) {
        const struct engine_equality *one = &e->rewrite->equalities[i];
        if (same_keys(first, one))
            inputs[count++] =
                (struct engine_input){.path = one->path, .sequence_number = one->sequence_number};
    }
    ASSERT(count > 0 && e->files->count + count <= e->engine->source_count);
    TRY(files_look(e->engine, inputs, count, e->rewrite->name_mapping, e->arena, e->diag, out));
    for (size_t i = 0; i < count; i++)
        e->sources[e->files->count + i] =
            (struct engine_source){.sequence_number = out->files[i].input->sequence_number};
    return OK;
}

static bool is_real(const struct column *key)
{
    return str_is(key->type, "FLOAT") || str_is(key->type, "DOUBLE");
}

/* Writes the SELECT for the data rows with deleted keys. */
static status write_statement(struct equality *e, const struct column *keys,
                              const struct files *deletes, struct buf *sql)
{
    struct scan data = {
        .table = keys, .files = e->files, .sources = e->sources, .row_bits = SCAN_ROW_BITS};
    struct scan dead = {.table = keys,
                        .files = deletes,
                        .sources = &e->sources[e->files->count],
                        .first_number = e->files->count,
                        .row_bits = SCAN_ROW_BITS};
    size_t count = keys->child_count;
    buf_printf(sql, "SELECT d.o%zu FROM (", count);
    TRY(scan_write(&data, e->arena, e->diag, sql));
    buf_str(sql, STR(") d SEMI JOIN (SELECT "));
    for (size_t i = 0; i < count; i++) {
        buf_printf(sql, "o%zu,", i);
        if (is_real(&keys->children[i]))
            buf_printf(sql, "o%zu = 0 AND signbit(o%zu) AS minus%zu,", i, i, i);
    }
    buf_printf(sql, "max(tarn_sequence((o%zu >> %d)::UBIGINT)) AS until FROM (", count,
               SCAN_ROW_BITS);
    TRY(scan_write(&dead, e->arena, e->diag, sql));
    buf_printf(sql, ") GROUP BY ALL) e ON tarn_sequence((d.o%zu >> %d)::UBIGINT) < e.until", count,
               SCAN_ROW_BITS);
    for (size_t i = 0; i < count; i++) {
        buf_printf(sql, " AND d.o%zu IS NOT DISTINCT FROM e.o%zu", i, i);
        if (is_real(&keys->children[i]))
            buf_printf(sql, " AND (d.o%zu = 0 AND signbit(d.o%zu)) IS NOT DISTINCT FROM e.minus%zu",
                       i, i, i);
    }
    return OK;
}

static status drop_row(struct equality *e, const struct engine_rows *rows,
                       struct positions **dropped)
{
    uint64_t place = (uint64_t)engine__i64(rows, 0);
    size_t file = place >> SCAN_ROW_BITS;
    if (dropped[file] == NULL) {
        TRY(ALLOCATE(e->arena, dropped[file], 1, e->diag));
        positions_init(dropped[file], e->arena);
        if (e->sources[file].dropped != NULL)
            TRY(positions_add_all(dropped[file], e->sources[file].dropped, 0, e->diag));
    }
    return positions_add(dropped[file], place & ((UINT64_C(1) << SCAN_ROW_BITS) - 1), e->diag);
}

static status apply_group(struct equality *e, const struct engine_equality *first,
                          struct positions **dropped)
{
    struct files deletes;
    struct column keys;
    struct buf sql;
    buf_init(&sql, e->arena, SQL_BYTES_MAX);
    TRY(look_at_deletes(e, first, &deletes));
    TRY(find_keys(e, first, &deletes.files[0].group->root, &keys));
    TRY(write_statement(e, &keys, &deletes, &sql));
    struct engine_rows rows;
    TRY(engine__query(e->engine, &sql, e->diag, &rows));
    bool found = true;
    status result = OK;
    while (is_ok(result)) {
        result = engine__next(&rows, e->diag, &found);
        if (!is_ok(result) || !found)
            break;
        result = drop_row(e, &rows, dropped);
    }
    engine__close(&rows);
    return result;
}

status equality_apply(struct engine *engine, const struct engine_rewrite *rewrite,
                      const struct column *table, const struct files *files,
                      struct engine_source *sources, struct arena *arena, struct diag *diag)
{
    struct equality e = {engine, rewrite, table, files, sources, arena, diag};
    struct positions **dropped = ARENA_ARRAY(arena, struct positions *, files->count);
    if (dropped == NULL)
        return NO_MEMORY(diag);
    if (rewrite->dropped_keys.size > 0)
        TRY(columns_of_schema(arena, rewrite->dropped_keys, diag, &e.dropped));
    for (size_t i = 0; i < rewrite->equality_count; i++) {
        bool is_new = true;
        for (size_t j = 0; j < i && is_new; j++)
            is_new = !same_keys(&rewrite->equalities[i], &rewrite->equalities[j]);
        if (is_new)
            TRY(apply_group(&e, &rewrite->equalities[i], dropped));
    }
    for (size_t i = 0; i < files->count; i++)
        sources[i].dropped = dropped[i] != NULL ? dropped[i] : sources[i].dropped;
    return OK;
}
