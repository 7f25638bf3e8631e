/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * snappy.h - reads one raw snappy block (no frames), as Avro and Kafka store it.
 *
 * Format: https://github.com/google/snappy/blob/main/format_description.txt
 */
#include "base/buf.h"

/* The decompressed size that the block's header gives. INVALID: the header cannot be read. */
status snappy_size(struct str packed, struct diag *diag, size_t *out_bytes);
/* Decompresses into `out`, which holds exactly snappy_size bytes. INVALID: the data has another
 * length, or a copy begins before the start. */
status snappy_unpack(struct str packed, char *out, size_t size, struct diag *diag);
