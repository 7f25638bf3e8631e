/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * inputs.h - the first steps of every call: reads the table's columns, the files, and their deleted
 * rows.
 */
#include "worker/duckdb/scan.h"

struct inputs {
    struct column table;
    struct files files;
    struct engine_source *sources; /* of the files, in their order; then those of delete files */
};
/* Reads footers and applies equality deletes. Statements read the sources through the engine,
 * which refers to them until inputs_close. After a failure it does not. */
status inputs_open(struct engine *engine, const struct engine_rewrite *rewrite, struct arena *arena,
                   struct diag *diag, struct inputs *out);
void inputs_close(struct engine *engine);
