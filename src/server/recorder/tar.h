/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * tar.h - archives in POSIX's ustar format, compressed with gzip, in memory.
 */
#include "base/buf.h"

enum { TAR_NAME_MAX = 99 };
struct tar_file {
    struct str name; /* at most TAR_NAME_MAX bytes when it is written */
    struct str bytes;
};

/* Bytes that a file takes in an archive before compression. */
static inline uint64_t tar_size(uint64_t bytes)
{
    return 512 + (bytes + 511) / 512 * 512;
}
/* NOMEM, TOO_LARGE. */
status tar_write(const struct tar_file *files, size_t count, uint64_t unix_s, struct arena *arena,
                 struct diag *diag, struct str *out);
/* The regular files of an archive, compressed or not, which has at most `bytes_max` when it is
 * not. They lie in the arena or in `archive`. INVALID, TOO_LARGE, NOMEM. */
status tar_read(struct str archive, size_t bytes_max, struct arena *arena, struct diag *diag,
                struct tar_file **out, size_t *out_count);
