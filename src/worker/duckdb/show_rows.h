/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * show_rows.h - the rows of Parquet files as JSON, for people to look at.
 */
#include "base/json.h"
#include "worker/duckdb/engine.h"

/* `row` is an object, and borrowed during the call. */
typedef status engine_show_row(void *context, uint64_t position, struct str row, struct diag *diag);
/* Calls `show` for each row of a local file, in their order, until it fails. */
status engine_show_rows(struct engine *engine, const char *path, engine_show_row *show,
                        void *context, struct diag *diag);

enum { ENGINE_SHOWN_CHARACTERS = 200 };
/* Writes up to *left live rows of the inputs as objects of texts and nulls, and lessens *left.
 * `inputs` is as for engine_distinct. */
status engine_show_live(struct engine *engine, const struct engine_rewrite *inputs,
                        struct arena *arena, struct diag *diag, uint64_t *left,
                        struct json_writer *w);
