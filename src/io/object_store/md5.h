/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * md5.h - MD5 of bytes that come in pieces, to compare a download with its ETag. It detects damage,
 * and protects against nobody. Its state is a plain value, so no step can fail.
 */
#include "base/str.h"

enum { MD5_SIZE = 16, MD5_BLOCK_SIZE = 64, MD5_LANES = 8 };

struct md5 {
    uint32_t state[4];
    uint64_t size;
    char block[MD5_BLOCK_SIZE]; /* the bytes after the last whole block */
};
struct md5 md5_begin(void);
void md5_add(struct md5 *md5, struct str bytes);
/* Adds `size` bytes to each of at most MD5_LANES sums. All sizes are multiples of a block. */
void md5_add_together(struct md5 *const *sums, const char *const *data, size_t count, size_t size);
void md5_end(struct md5 *md5, unsigned char out[MD5_SIZE]);
