/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * sample_rows.h - some live rows of a table, read by a client without a task.
 */
#include "io/catalog/remote_table.h"
#include "io/env/env.h"

struct sample_rows {
    struct str warehouse;
    struct name name;
    uint64_t count;
    const char *scratch; /* the root for scratch_open */
};
/* Writes {"left-out": [COLUMN], "table-uuid", "rows": [{COLUMN: TEXT}], "more"}. `more` says that
 * the table may have rows that are not shown. Fails like the catalog, the store and the engine. */
status remote_sample_rows(struct env *env, struct remote *remote, const struct sample_rows *sample,
                          struct arena *arena, struct diag *diag, struct buf *out);
