/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parting.c - splits rows by partition in DuckDB, so that inputs are decoded only once.
 */
#include "worker/duckdb/parting.h"

#include "worker/duckdb/values.h"

enum { SQL_BYTES_MAX = 64 << 20, KEYS_MAX = 200 };

struct parting {
    struct engine *engine;
    const struct engine_parting *how;
    const struct scan *scan;
    struct column keys; /* a struct of the columns that decide */
    uint32_t **places;  /* of each file's rows */
    size_t place_count;
    struct diag *diag;
};

static status find_keys(struct parting *p, struct arena *arena)
{
    size_t count = p->how->key_count;
    p->keys = (struct column){.kind = COLUMN_STRUCT, .child_count = count};
    TRY(ALLOCATE(arena, p->keys.children, count + 1, p->diag));
    for (size_t i = 0; i < count; i++) {
        const struct column *key = column_child(p->scan->table, p->how->key_ids[i]);
        if (key == NULL || key->kind != COLUMN_LEAF || count > KEYS_MAX)
            return FAIL(p->diag, UNSUPPORTED,
                        "rows cannot be partitioned by field %d, which is no top-level column of a "
                        "simple type",
                        p->how->key_ids[i]);
        p->keys.children[i] = *key;
    }
    return OK;
}

static status take_chunk(struct parting *p, const struct engine_rows *rows)
{
    struct values columns[KEYS_MAX];
    struct str keys[KEYS_MAX];
    char bytes[KEYS_MAX][VALUE_BYTES_MAX];
    size_t count = p->keys.child_count;
    ASSERT(count <= KEYS_MAX);
    const struct library *library = &rows->engine->library;
    for (size_t i = 0; i < count; i++)
        columns[i] = values_of(library, rows->chunk, i, p->keys.children[i].type);
    const struct values identities = values_of(library, rows->chunk, count, STR("BIGINT"));
    for (uint64_t row = 0; row < rows->size; row++) {
        uint64_t identity = ((const uint64_t *)(const void *)identities.data)[row];
        uint64_t file = identity >> SCAN_ROW_BITS;
        uint64_t position = identity & ((UINT64_C(1) << SCAN_ROW_BITS) - 1);
        uint32_t place;
        if (file >= p->scan->files->count || position >= p->scan->files->files[file].rows)
            return FAIL(p->diag, INVALID, "a Parquet file has more rows than its footer says");
        for (size_t i = 0; i < count; i++)
            keys[i] = values_at(&columns[i], row, bytes[i]);
        TRY(p->how->place(p->how->context, keys, &place, p->diag));
        p->places[file][position] = place;
        p->place_count = u64_max(p->place_count, (uint64_t)place + 1);
    }
    return OK;
}

static status find_places(struct parting *p, struct arena *arena)
{
    struct scan scan = {.table = &p->keys,
                        .files = p->scan->files,
                        .sources = p->scan->sources,
                        .row_bits = SCAN_ROW_BITS};
    struct engine_rows rows;
    struct buf sql;
    bool found = true;
    buf_init(&sql, arena, SQL_BYTES_MAX);
    TRY(scan_write(&scan, arena, p->diag, &sql));
    TRY(engine__query(p->engine, &sql, p->diag, &rows));
    status result = engine__next_chunk(&rows, p->diag, &found);
    while (is_ok(result) && found) {
        result = take_chunk(p, &rows);
        if (is_ok(result))
            result = engine__next_chunk(&rows, p->diag, &found);
    }
    engine__close(&rows);
    return result;
}

static status fill_table(struct parting *p, struct arena *arena)
{
    size_t identity = scan_identity(p->scan);
    struct buf sql;
    buf_init(&sql, arena, SQL_BYTES_MAX);
    buf_printf(&sql,
               "CREATE OR REPLACE TEMP TABLE tarn_parting AS SELECT *, "
               "tarn_place((o%zu >> %u)::UBIGINT, (o%zu & %llu)::BIGINT) AS place FROM (",
               identity, p->scan->row_bits, identity, (1ULL << p->scan->row_bits) - 1);
    TRY(scan_write(p->scan, arena, p->diag, &sql));
    buf_printf(&sql, ") ORDER BY place, o%zu", identity);
    return engine__execute(p->engine, &sql, p->diag);
}

status parting_begin(struct engine *engine, const struct engine_parting *parting,
                     const struct scan *scan, struct engine_source *sources, struct arena *arena,
                     struct diag *diag, size_t *out_places)
{
    struct parting p = {.engine = engine, .how = parting, .scan = scan, .diag = diag};
    size_t count = scan->files->count;
    TRY(find_keys(&p, arena));
    p.places = ARENA_ARRAY(arena, uint32_t *, count);
    for (size_t i = 0; i < count && p.places != NULL; i++) {
        p.places[i] = ARENA_ARRAY(arena, uint32_t, scan->files->files[i].rows + 1);
        sources[i].places = p.places[i];
        if (p.places[i] == NULL)
            return NO_MEMORY(diag);
    }
    if (p.places == NULL)
        return NO_MEMORY(diag);
    TRY(find_places(&p, arena));
    *out_places = p.place_count;
    return fill_table(&p, arena);
}

void parting_write(size_t place, struct buf *sql)
{
    buf_printf(sql, "(SELECT * EXCLUDE (place) FROM tarn_parting WHERE place = %zu)", place);
}

void parting_end(struct engine *engine)
{
    struct arena arena;
    struct buf sql;
    arena_init(&arena, allocator_heap(), 1 << 16);
    buf_init(&sql, &arena, 1 << 10);
    buf_str(&sql, STR("DROP TABLE IF EXISTS tarn_parting"));
    (void)is_ok(engine__execute(engine, &sql, NULL));
    arena_deinit(&arena);
}
