/* SPDX-License-Identifier: Apache-2.0 */
/*
 * puffin_fuzz.c - any bytes as a Puffin file: refused, or its blobs are in it and can be read.
 */
#include "table/iceberg/puffin.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool is_known(status result)
{
    return is_ok(result) || result.code == STATUS_INVALID || result.code == STATUS_UNSUPPORTED ||
           result.code == STATUS_NOMEM || result.code == STATUS_TOO_LARGE;
}

static void read_blob(const struct puffin *puffin, const struct puffin_blob *blob,
                      struct arena *arena)
{
    struct positions set;
    struct str bytes;
    struct str value;
    status result = puffin_read(puffin, blob, arena, NULL, &bytes);
    ASSERT(is_known(result));
    if (!is_ok(result))
        return;
    positions_init(&set, arena);
    ASSERT(is_known(positions_read_blob(&set, bytes, NULL)));
    (void)puffin_property(blob, "cardinality", &value);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct puffin puffin;
    arena_init(&arena, allocator_heap(), 64 << 20);
    status result = puffin_open(&arena, (struct str){(const char *)data, size}, NULL, &puffin);
    ASSERT(is_known(result));
    for (size_t i = 0; is_ok(result) && i < puffin.blob_count && i < 16; i++)
        read_blob(&puffin, &puffin.blobs[i], &arena);
    arena_deinit(&arena);
    return 0;
}
