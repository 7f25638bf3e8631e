/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * parting.h - divides rows by partition (struct engine_parting), and reads them partition by
 * partition.
 *
 * The rows are stored in a table of the library, which spills it to disk if needed. So inputs are
 * decoded only once, however many partitions there are.
 */
#include "worker/duckdb/scan.h"

/* Finds the partition of each row, then fills the table. The scan must have the identity column.
 * `sources` are those of the engine. Returns the number of partitions. */
status parting_begin(struct engine *engine, const struct engine_parting *parting,
                     const struct scan *scan, struct engine_source *sources, struct arena *arena,
                     struct diag *diag, size_t *out_places);
/* Writes (SELECT …) with the columns of the scan: the rows of one partition, in the order of the
 * inputs. */
void parting_write(size_t place, struct buf *sql);
void parting_end(struct engine *engine);
