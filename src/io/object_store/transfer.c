/* SPDX-License-Identifier: Apache-2.0 */
/*
 * transfer.c - copies an object from one store to another, through memory.
 */
#include "io/object_store/transfer.h"

#include "io/object_store/parts.h"

#include <inttypes.h>

enum { PIECE_BYTES = 8 << 20 };

/* Reads ahead, so that small reads do not become small requests. */
struct download {
    struct object_source base;
    struct transfer *transfer;
    struct str location;
    uint64_t size, offset;
    struct arena arena;
    struct str ready;
};

static status download_fill(struct object_source *self, char *out, size_t capacity,
                            struct diag *diag, size_t *out_size, bool *out_end)
{
    struct download *download = CONTAINER_OF(self, struct download, base);
    struct transfer *transfer = download->transfer;
    if (download->ready.size == 0 && download->offset < download->size) {
        size_t size = u64_min(download->size - download->offset, PIECE_BYTES);
        arena_deinit(&download->arena);
        arena_init(&download->arena, allocator_heap(), 8 * (size_t)PIECE_BYTES);
        if (transfer->pace != NULL)
            TRY(transfer->pace(transfer, size, diag));
        TRY(transfer->from->ops->read_range(transfer->from, download->location, download->offset,
                                            size, &download->arena, diag, &download->ready));
        download->offset += size;
    }
    *out_size = u64_min(download->ready.size, capacity);
    memcpy(out, download->ready.data, *out_size);
    download->ready = str_from_pos(download->ready, *out_size);
    *out_end = download->ready.size == 0 && download->offset == download->size;
    return OK;
}

bool transfer_is_within_service(const struct transfer *self)
{
    (void)self;
    return false;
}

status transfer_object(struct transfer *self, struct str from, struct str to, uint64_t size_bytes,
                       struct diag *diag)
{
    struct download download = {.base = {download_fill},
                                .transfer = self,
                                .location = from,
                                .size = size_bytes,
                                .ready = STR("")};
    uint64_t size = 0;
    TRY(self->from->ops->size(self->from, from, diag, &size));
    if (size != size_bytes)
        return FAIL(diag, CORRUPT, "cannot copy %.*s: it has %" PRIu64 " bytes instead of %" PRIu64,
                    STR_ARG(from), size, size_bytes);
    arena_init(&download.arena, allocator_heap(), PIECE_BYTES);
    status result = self->to->ops->put(self->to, to, &download.base, diag);
    arena_deinit(&download.arena);
    if (is_ok(result))
        atomic_fetch_add(&self->bytes_streamed, size_bytes);
    return result;
}
