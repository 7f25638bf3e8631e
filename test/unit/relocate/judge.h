/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * judge.h - rewrites a file, reads it again, and asserts that nothing but paths and sizes has
 * changed. For the unit tests and the fuzzer.
 */
#include "table/parquet/position_file.h"
#include "table/relocate/relocate.h"

/* From s3://old/t to gs://new/copy. It reads s3a:// as s3://. */
struct relocation judge_relocation(void);
/* The size that the judge gives a rewritten file. */
uint64_t judge_size(enum relocated_kind kind, struct str path);
/* Returns what the rewrite returns. Only the rewrite uses the arena. */
status judge_rewrite(enum relocated_kind kind, struct str file, struct arena *arena,
                     struct diag *diag, struct str *out);
/* Calls `take` for each row of a file of position deletes. */
status judge_read_positions(struct str file, position_file_take *take, void *context,
                            struct arena *arena);
