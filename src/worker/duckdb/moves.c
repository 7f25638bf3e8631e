/* SPDX-License-Identifier: Apache-2.0 */
/*
 * moves.c - stores the origin of each row, for all outputs one after the other.
 *
 * The file is an array of 64-bit numbers, little-endian, one for each row: the input in the upper
 * 24 bits and the row in it in the lower 40. It is needed until the rewrite is committed.
 */
#include "worker/duckdb/moves.h"

#include "io/env/env.h"
#include "worker/duckdb/sql.h"

enum { PIECE_ROWS = 128 << 10, ARENA_BYTES = 16 << 20 };

struct moves_file {
    struct env *env;
    struct env_file *file;
    uint64_t *piece;
    uint64_t at; /* offset in bytes */
};

/* Replaces the file numbers of statements by indexes of inputs, and writes the rows. */
static status write_rows(struct moves_file *out, struct engine_rows *rows,
                         const struct engine_input *inputs, const struct scan *scan,
                         struct diag *diag)
{
    const struct library *library = &rows->engine->library;
    const uint64_t in_file = (UINT64_C(1) << scan->row_bits) - 1;
    for (;;) {
        bool found;
        TRY(engine__next_chunk(rows, diag, &found));
        if (!found)
            return OK;
        const uint64_t *from =
            library->vector_get_data(library->data_chunk_get_vector(rows->chunk, 0));
        size_t size = rows->size * sizeof *out->piece;
        for (uint64_t i = 0; i < rows->size; i++) {
            if (from[i] >> scan->row_bits >= scan->files->count)
                return FAIL(diag, INVALID, "a Parquet file has more rows than its footer says");
            const struct file *file = &scan->files->files[from[i] >> scan->row_bits];
            uint64_t input = (uint64_t)(file->input - inputs);
            out->piece[i] = input << SCAN_ROW_BITS | (from[i] & in_file);
        }
        TRY(out->env->ops->file_write(out->env, out->file, out->at, out->piece, size, diag));
        out->at += size;
    }
}

static status open_file(struct moves_file *moves, const char *path, unsigned flags,
                        struct arena *arena, struct diag *diag)
{
    moves->env = env_linux();
    TRY(ALLOCATE(arena, moves->piece, PIECE_ROWS, diag));
    return moves->env->ops->file_open(moves->env, path, flags, diag, &moves->file);
}

status moves_write(struct engine *engine, const struct engine_rewrite *rewrite,
                   const struct scan *scan, struct str path, uint64_t first, struct arena *arena,
                   struct diag *diag)
{
    size_t columns = scan_identity(scan);
    struct moves_file moves = {.at = first * sizeof(uint64_t)};
    struct engine_rows rows;
    struct buf sql;
    buf_init(&sql, arena, 1 << 20);
    buf_printf(&sql, "SELECT c%zu::BIGINT FROM read_parquet(", columns);
    sql_text(&sql, path);
    buf_str(&sql, STR(", hive_partitioning=false) AS f("));
    for (size_t i = 0; i <= columns; i++)
        buf_printf(&sql, "%sc%zu", i == 0 ? "" : ",", i);
    buf_byte(&sql, ')');
    TRY(engine__query(engine, &sql, diag, &rows));
    status result =
        open_file(&moves, rewrite->moves, ENV_OPEN_CREATE | ENV_OPEN_WRITE, arena, diag);
    if (is_ok(result)) {
        result = write_rows(&moves, &rows, rewrite->inputs, scan, diag);
        moves.env->ops->file_close(moves.env, moves.file);
    }
    engine__close(&rows);
    return result;
}

static status carry(struct moves_file *moves, const struct positions *const *deleted,
                    size_t input_count, struct positions *out, struct diag *diag)
{
    uint64_t to = 0;
    for (;;) {
        size_t got;
        TRY(moves->env->ops->file_read(moves->env, moves->file, moves->at, moves->piece,
                                       PIECE_ROWS * sizeof *moves->piece, diag, &got));
        if (got == 0)
            return OK;
        moves->at += got;
        for (size_t i = 0; i < got / sizeof *moves->piece; i++, to++) {
            uint64_t input = moves->piece[i] >> SCAN_ROW_BITS;
            uint64_t row = moves->piece[i] & ((UINT64_C(1) << SCAN_ROW_BITS) - 1);
            if (input >= input_count)
                return FAIL(diag, INVALID, "the file of moved rows belongs to another rewrite");
            if (deleted[input] != NULL && positions_has(deleted[input], row))
                TRY(positions_add(out, to, diag));
        }
    }
}

status engine_carry(const char *path, const struct positions *const *deleted, size_t input_count,
                    struct positions *out, struct diag *diag)
{
    struct moves_file moves = {0};
    struct arena arena;
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    status result = open_file(&moves, path, 0, &arena, diag);
    if (is_ok(result)) {
        result = carry(&moves, deleted, input_count, out, diag);
        moves.env->ops->file_close(moves.env, moves.file);
    }
    arena_deinit(&arena);
    return result;
}
