/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * bolt_internal.h - the format, version 2, as little-endian machines write it.
 *
 *   page     id u64, kind u16, count u16, number of further pages u32, then `count` elements
 *   branch   element: position u32, size of the key u32, page of the child u64
 *   leaf     element: flags u32, position u32, size of the key u32, size of the value u32
 *   meta     magic u32, version u32, page size u32, flags u32, the bucket of all buckets,
 *            page of the free list u64, number of pages u64, transaction u64, checksum u64
 *   bucket   root page u64, sequence u64; with root 0 its one page follows
 *
 * A position is that of the key, counted from its element. The value follows the key. Pages 0 and
 * 1 are meta pages; the valid one with the higher transaction counts.
 */
#include "server/bolt/bolt.h"

enum { PAGE_HEAD = 16, ELEMENT_SIZE = 16, BUCKET_SIZE = 16, META_SUMMED = 56 };
enum { PAGE_BRANCH = 1, PAGE_LEAF = 2, PAGE_META = 4, PAGE_FREE_LIST = 16 };
enum { LEAF_IS_BUCKET = 1, FORMAT_VERSION = 2 };
#define BOLT_MAGIC UINT32_C(0xed0cdaed)

/* FNV-1a */
static inline uint64_t bolt__checksum(struct str bytes)
{
    uint64_t sum = UINT64_C(0xcbf29ce484222325);
    for (size_t i = 0; i < bytes.size; i++)
        sum = (sum ^ (unsigned char)bytes.data[i]) * UINT64_C(0x100000001b3);
    return sum;
}
