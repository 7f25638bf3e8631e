/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * bolt.h - files of bbolt, the B+tree in which etcd keeps its state: named buckets of sorted keys.
 */
#include "base/buf.h"

/* --- reading: the bytes are not trusted --- */

struct bolt_file {
    struct str bytes; /* its pages; borrowed */
    uint32_t page_size;
    uint64_t root;
};
/* INVALID: it is no such file, or it is cut off. */
status bolt_open(struct str bytes, struct diag *diag, struct bolt_file *out);

/* Key and value are borrowed from the file. */
typedef status bolt_visit(void *context, struct str key, struct str value);
/* Visits the keys of a bucket in order, in a time that is linear in the size of the file. A bucket
 * that is not there is empty. INVALID, or the failure of `visit`. */
status bolt_each(const struct bolt_file *file, struct str bucket, bolt_visit *visit, void *context,
                 struct diag *diag);

/* --- writing: in one go, from sorted keys --- */

enum { BOLT_PAGE_SIZE = 4096, BOLT_BUCKETS_MAX = 16, BOLT_KEY_MAX = 256 };

/* The first pages of a file describe the others, so they are known last. To send a file from its
 * beginning, write it twice. */
struct bolt_shape {
    uint64_t root;
    uint64_t pages;
};
void bolt_write_head(struct bolt_shape shape, struct buf *out);

/* It appends the pages behind the head to `out`, which it keeps, and which the caller may clear at
 * any time. Every failure shows there. NULL: no memory. */
struct bolt_writer *bolt_writer_create(struct arena *arena, struct buf *out);
/* The keys of a bucket must ascend. Both texts are copied. */
void bolt_put(struct bolt_writer *writer, struct str key, struct str value);
/* The keys since the last call become a bucket. Names must ascend, and are kept. */
void bolt_end_bucket(struct bolt_writer *writer, struct str name);
struct bolt_shape bolt_end(struct bolt_writer *writer);
