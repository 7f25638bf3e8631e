/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * previewer.h - how the console gets rows. The node itself decodes no data file, since a damaged
 * one could end it. The program that runs the node starts another process for that.
 */
#include "base/arena.h"

struct previewer {
    /* Any thread; waits for seconds. Reads with the node's own rights. `out` is the JSON of
     * remote_sample_rows, in the arena. */
    status (*read)(const struct previewer *self, const char *warehouse, const char *table,
                   struct arena *arena, struct diag *diag, struct str *out);
};
