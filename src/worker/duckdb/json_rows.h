/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * json_rows.h - writes new rows, given as JSON, into a Parquet file.
 */
#include "worker/duckdb/engine.h"

struct json_rows {
    struct str schema; /* JSON; all columns have simple types */
    const char *path;  /* a local file with one object a line; an absent member is null */
    uint64_t line_bytes_max;
};
/* The rows keep their order. `to` must not exist. Fails like engine_rewrite. */
status engine_write_json_rows(struct engine *engine, const struct json_rows *rows, const char *to,
                              struct arena *arena, struct diag *diag);
