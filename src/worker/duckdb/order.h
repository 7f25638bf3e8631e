/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * order.h - writes the order of the new files' rows as an ORDER BY on the columns of scan.h.
 */
#include "table/clustering/curve.h"
#include "worker/duckdb/scan.h"

enum { CURVE_COLUMNS_MAX = 8 };

/* Boundaries that divide the values of each curve column into cells with equally many rows. */
struct order_curve {
    size_t columns;
    size_t cells;       /* for each column; there is one boundary less */
    unsigned cell_bits; /* cells <= 1 << cell_bits */
    struct str *bounds; /* [column * (cells - 1) + i], ascending; keys in the library's form */
    /* [column * cells + i]. A value that fills many cells takes the one in their middle. */
    uint16_t *middles;
    const uint8_t *stretches;
};

struct order_key {
    struct str value; /* an expression over the scan */
    ptrdiff_t column; /* the top-level column whose values it has; -1: none */
    bool is_descending, has_nulls_last;
};
/* The keys of order_write, without the last one, which keeps equal rows in their order. */
status order_keys(struct engine *engine, const struct engine_rewrite *rewrite,
                  const struct scan *scan, struct arena *arena, struct diag *diag,
                  const struct order_key **out, size_t *out_count);
/* Writes an expression of bytes that sort as these keys do. */
void order_write_bytes(const struct order_key *keys, size_t count, struct buf *sql);

/*
 * Writes nothing for ENGINE_ORDER_KEPT. The statement must name its scan `scan`. Equal rows stay in
 * the order of the inputs, so the same call always gives the same order. For a curve, reads all
 * values of its columns first, and stores the curve in `engine` for the functions of statements.
 */
status order_write(struct engine *engine, const struct engine_rewrite *rewrite,
                   const struct scan *scan, struct arena *arena, struct diag *diag,
                   struct buf *sql);
/* Returns the cell of a column's key. */
uint32_t order_cell(const struct order_curve *curve, size_t column, struct str key);
