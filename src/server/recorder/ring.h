/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * ring.h - the recorder's file: the newest RING_BYTES of a stream of bytes.
 *
 *   "tarnring" | format u32 | size u32 | end u64 | crc32c u32 | zeros up to 4096 | `size` bytes
 *
 * Byte N of the stream lies at 4096 + N % size, and `end` counts all bytes that were ever written.
 * The file gets all its space when it is made, and is never flushed: the kernel keeps what a killed
 * process has written.
 */
#include "io/env/env.h"

#define RING_FILE_NAME "recorder"
enum { RING_BYTES = 8 << 20 };

struct ring {
    struct env *env;
    struct env_file *file; /* NULL: closed */
    uint64_t end;
};

/* Opens and locks the file for writing. A missing file is made only if `may_create`, and if more
 * than `free_bytes_min` stay free. NOT_FOUND, NOSPACE, UNAVAILABLE (locked), IO. */
status ring_open(struct ring *ring, struct env *env, const char *path, bool may_create,
                 uint64_t free_bytes_min, struct diag *diag);
status ring_append(struct ring *ring, struct str bytes, struct diag *diag);
void ring_close(struct ring *ring);

struct ring_part {
    uint64_t begin; /* position in the stream */
    struct str bytes;
};
/* Up to `bytes_max` of the stream that lie before position `before`, or before its end. Takes no
 * lock. If the head of the file is damaged, it reads the bytes in the file's order. */
status ring_read(struct env *env, const char *path, uint64_t before, size_t bytes_max,
                 struct arena *arena, struct diag *diag, struct ring_part *out);
/* Whether a process has the file open for writing. */
bool ring_is_held(struct env *env, const char *path);
