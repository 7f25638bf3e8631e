/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * rle.h - Parquet's mix of runs and bit-packed groups, for levels and the indexes of dictionaries.
 *
 * Format: https://github.com/apache/parquet-format/blob/master/Encodings.md ("RLE = 3")
 */
#include "base/buf.h"

enum { RLE_WIDTH_MAX = 24 };

/* The bits for numbers up to `max`; at least 1. */
uint32_t rle_width(uint32_t max);
/* rle_write needs at most so many bytes. */
size_t rle_bytes_max(size_t count, uint32_t width);
/* Both return the end of what they have written. */
char *rle_write(const uint32_t *numbers, size_t count, uint32_t width, char *to);
char *rle_write_run(uint32_t number, size_t count, uint32_t width, char *to);
/* Only for bytes from these functions. */
void rle_read(struct str bytes, uint32_t width, uint32_t *out, size_t count);
