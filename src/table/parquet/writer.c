/* SPDX-License-Identifier: Apache-2.0 */
/*
 * writer.c - provides the counted memory and the compression that column writers share.
 */
#include "table/parquet/writer.h"

#include <isa-l/igzip_lib.h>
#include <zstd.h>

enum { CAPACITY_MIN = 24 };

static void *counted_alloc(struct allocator *self, size_t size)
{
    struct parquet_writer *writer = CONTAINER_OF(self, struct parquet_writer, allocator);
    bool fits = size <= writer->memory_bytes_max - writer->memory_bytes;
    void *memory = fits ? writer->heap->alloc(writer->heap, size) : NULL;
    writer->memory_bytes += memory == NULL ? 0 : size;
    writer->failed |= memory == NULL;
    return memory;
}

static void counted_release(struct allocator *self, void *memory, size_t size)
{
    parquet_free(CONTAINER_OF(self, struct parquet_writer, allocator), memory, size);
}

void parquet_writer_init(struct parquet_writer *writer, struct allocator *heap,
                         enum parquet_codec codec, int level)
{
    *writer = (struct parquet_writer){.allocator = {counted_alloc, counted_release},
                                      .heap = heap,
                                      .memory_bytes_max = UINT64_MAX,
                                      .codec = codec,
                                      .level = level,
                                      .page_bytes = UINT64_MAX,
                                      .page_rows = UINT64_MAX};
}

void parquet_writer_deinit(struct parquet_writer *writer)
{
    ZSTD_freeCCtx(writer->zstd);
    writer->zstd = NULL;
    parquet_bytes_free(writer, &writer->gzip);
    parquet_bytes_free(writer, &writer->plain);
    parquet_bytes_free(writer, &writer->packed);
    parquet_bytes_free(writer, &writer->numbers);
}

void *parquet_alloc(struct parquet_writer *writer, size_t size)
{
    void *memory = counted_alloc(&writer->allocator, size);
    if (memory != NULL)
        memset(memory, 0, size);
    return memory;
}

void parquet_free(struct parquet_writer *writer, void *memory, size_t size)
{
    if (memory == NULL)
        return;
    ASSERT(writer->memory_bytes >= size);
    writer->memory_bytes -= size;
    writer->heap->release(writer->heap, memory, size);
}

bool parquet_bytes_grow(struct parquet_writer *writer, struct parquet_bytes *bytes, size_t more)
{
    size_t capacity = u64_max(u64_max(bytes->capacity * 2, CAPACITY_MIN), bytes->size + more);
    char *data = counted_alloc(&writer->allocator, capacity);
    if (data == NULL)
        return false;
    if (bytes->size > 0)
        memcpy(data, bytes->data, bytes->size);
    parquet_free(writer, bytes->data, bytes->capacity);
    bytes->data = data;
    bytes->capacity = capacity;
    return true;
}

void parquet_bytes_free(struct parquet_writer *writer, struct parquet_bytes *bytes)
{
    parquet_free(writer, bytes->data, bytes->capacity);
    *bytes = (struct parquet_bytes){NULL, 0, 0};
}

/* --- codecs --- */

static size_t pack_zstd(struct parquet_writer *writer, struct str plain)
{
    if (writer->zstd == NULL)
        writer->zstd = ZSTD_createCCtx();
    if (writer->zstd == NULL)
        return 0;
    size_t size = ZSTD_compressCCtx(writer->zstd, writer->packed.data, writer->packed.capacity,
                                    plain.data, plain.size, writer->level);
    return ZSTD_isError(size) ? 0 : size;
}

static size_t pack_gzip(struct parquet_writer *writer, struct str plain)
{
    if (!parquet_bytes_room(writer, &writer->gzip,
                            sizeof(struct isal_zstream) + ISAL_DEF_LVL1_DEFAULT))
        return 0;
    struct isal_zstream *stream = (void *)writer->gzip.data;
    isal_deflate_stateless_init(stream);
    stream->gzip_flag = IGZIP_GZIP;
    stream->end_of_stream = 1;
    stream->level = 1;
    stream->level_buf = (uint8_t *)(stream + 1);
    stream->level_buf_size = ISAL_DEF_LVL1_DEFAULT;
    stream->next_in = (uint8_t *)(uintptr_t)plain.data; /* only read */
    stream->avail_in = (uint32_t)plain.size;
    stream->next_out = (uint8_t *)writer->packed.data;
    stream->avail_out = (uint32_t)writer->packed.capacity;
    return isal_deflate_stateless(stream) == COMP_OK ? stream->total_out : 0;
}

struct str parquet_pack(struct parquet_writer *writer, struct str plain)
{
    size_t size = 0;
    if (writer->codec == PARQUET_UNCOMPRESSED)
        return plain;
    /* The bound of zstd is also enough for gzip's stored blocks. */
    if (parquet_bytes_room(writer, &writer->packed, ZSTD_compressBound(plain.size)))
        size = writer->codec == PARQUET_ZSTD ? pack_zstd(writer, plain) : pack_gzip(writer, plain);
    writer->failed |= size == 0;
    return size == 0 ? STR("") : (struct str){writer->packed.data, size};
}

static bool unpack_gzip(struct parquet_writer *writer, struct str packed, char *out, size_t size)
{
    if (!parquet_bytes_room(writer, &writer->gzip, sizeof(struct inflate_state)))
        return false;
    struct inflate_state *state = (void *)writer->gzip.data;
    isal_inflate_init(state);
    state->crc_flag = ISAL_GZIP;
    state->next_in = (uint8_t *)(uintptr_t)packed.data; /* only read */
    state->avail_in = (uint32_t)packed.size;
    state->next_out = (uint8_t *)out;
    state->avail_out = (uint32_t)size;
    return isal_inflate_stateless(state) == ISAL_DECOMP_OK && state->avail_out == 0;
}

bool parquet_unpack(struct parquet_writer *writer, struct str packed, char *out, size_t size)
{
    if (writer->codec == PARQUET_UNCOMPRESSED)
        memcpy(out, packed.data, size);
    else if (writer->codec == PARQUET_ZSTD)
        writer->failed |= ZSTD_decompress(out, size, packed.data, packed.size) != size;
    else
        writer->failed |= !unpack_gzip(writer, packed, out, size);
    return !writer->failed;
}
