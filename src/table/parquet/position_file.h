/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * position_file.h - writes a Parquet file of position deletes (format version 2) for one data file.
 */
#include "table/iceberg/positions.h"

/* The file lives in the arena. The set must not be empty. NOMEM, TOO_LARGE. */
status position_file_write(struct str data_file, const struct positions *rows, struct arena *arena,
                           struct diag *diag, struct str *out);
