/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * moves.h - records where sorted rows came from. The file is written with the outputs, and read
 * when other writers deleted rows meanwhile.
 */
#include "worker/duckdb/scan.h"

/* `path` is the file that the library wrote for `scan`. Its last column has the origin of each
 * row. Its first row is row `first`, counted through all outputs. */
status moves_write(struct engine *engine, const struct engine_rewrite *rewrite,
                   const struct scan *scan, struct str path, uint64_t first, struct arena *arena,
                   struct diag *diag);
