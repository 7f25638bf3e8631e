/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * slices.h - writes consecutive inputs in several threads that do not wait for each other.
 *
 * To keep the order of rows, the library holds the rows that a thread has read until all earlier
 * rows are written. With large row groups this fills its memory, and then its threads run one after
 * the other. So each thread gets a slice of the inputs and its own statement, which needs no other
 * thread. Each statement writes one file, and cut.h makes the outputs from these files.
 */
#include "worker/duckdb/files.h"

enum { SLICES_MAX = 64 };

struct slice {
    size_t first, count; /* files, by number */
    uint64_t rows;       /* including deleted ones */
};
/* Divides the files into `count` slices of similar size. False: there are too few files, or
 * their sizes differ too much. */
bool slices_choose(const struct files *files, size_t count, struct slice *out);

/* Writes a slice with statements of `engine`, which no other thread uses. */
typedef status slices_write(void *context, size_t index, struct engine *engine, struct diag *diag);
/* Calls `write` for all slices in parallel. The first failure ends the others. */
status slices_run(struct engine *engine, size_t count, slices_write *write, void *context,
                  struct diag *diag);
