/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * gzip.h - decompresses whole objects that are compressed with gzip or zlib.
 */
#include "base/arena.h"

/* Decompresses into the arena, at most size_max bytes and at most 1,000 times the input. INVALID,
 * TOO_LARGE. */
status gzip_inflate(struct str compressed, size_t size_max, struct arena *arena, struct diag *diag,
                    struct str *out);
/* Whether the bytes begin with gzip's magic number. */
bool gzip_is(struct str bytes);
