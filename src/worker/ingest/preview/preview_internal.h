/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * preview_internal.h - shared by the files of a preview. It has the state of a task that never
 * commits, so tables, types and rejections follow the pipeline's own code.
 */
#include "worker/ingest/ingest_internal.h"

enum { PREVIEW_ROWS = 10 };

/* preview_read.c: appends the first messages as struct ingest_message. They live in `arena`. */
status preview__read(struct ingest *ingest, struct diag *diag, struct buf *out);
/* preview_rows.c: the first rows of a batch, read back from its files, as JSON texts in the arena.
 * Texts beyond the batch's rows stay as they are. */
status preview__rows(const struct rows_made *made, const char *scratch_root, struct arena *arena,
                     struct diag *diag, struct str out[PREVIEW_ROWS]);
