/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * unpack.h - decompresses the records of a batch: gzip, snappy, lz4, zstd.
 */
#include "base/status.h"
#include "base/str.h"

enum { UNPACK_BYTES_MAX = 256 << 20 };

/* All zeros at first. */
struct unpacker {
    char *data;
    size_t size, capacity;
    struct inflate_state *gzip;
    struct LZ4F_dctx_s *lz4;
    struct ZSTD_DCtx_s *zstd;
};
void unpacker_deinit(struct unpacker *unpacker);

/* `codec` is Kafka's number; 0: none. The result is valid until the next call. INVALID, TOO_LARGE,
 * NOMEM. */
status unpack(struct unpacker *unpacker, unsigned codec, struct str packed, struct diag *diag,
              struct str *out);
