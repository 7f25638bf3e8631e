/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * equality.h - converts equality deletes to positions, so that one set has all deleted rows.
 *
 * This reads the key columns once more before the rewrite. In return the rewrite needs no join,
 * which could change the order of the rows.
 */
#include "worker/duckdb/scan.h"

/*
 * Adds the deleted rows to `dropped` in the sources of `files`. These come first in the engine's
 * sources. After them there must be room for the sources of the delete files. UNSUPPORTED: a key is
 * a field within a struct.
 */
status equality_apply(struct engine *engine, const struct engine_rewrite *rewrite,
                      const struct column *table, const struct files *files,
                      struct engine_source *sources, struct arena *arena, struct diag *diag);
