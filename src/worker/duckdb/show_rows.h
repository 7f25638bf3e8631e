/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * show_rows.h - the rows of a Parquet file as JSON, for people to look at.
 */
#include "worker/duckdb/engine.h"

/* `row` is an object, and borrowed during the call. */
typedef status engine_show_row(void *context, uint64_t position, struct str row, struct diag *diag);
/* Calls `show` for each row of a local file, in their order, until it fails. */
status engine_show_rows(struct engine *engine, const char *path, engine_show_row *show,
                        void *context, struct diag *diag);
