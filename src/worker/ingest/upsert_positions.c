/* SPDX-License-Identifier: Apache-2.0 */
/*
 * upsert_positions.c - writes a file of position deletes (format version 2) in memory.
 */
#include "worker/ingest/upsert_internal.h"

status upsert__write_positions(struct str data_file, const struct positions *rows,
                               struct arena *arena, struct diag *diag, struct str *out)
{
    (void)data_file;
    (void)rows;
    (void)arena;
    (void)out;
    return FAIL(diag, NOT_IMPLEMENTED, "position deletes are not written yet");
}
