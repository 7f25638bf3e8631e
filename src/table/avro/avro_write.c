/* SPDX-License-Identifier: Apache-2.0 */
/*
 * avro_write.c - https://avro.apache.org/docs/1.11.1/specification/#object-container-files
 */
#include "table/avro/avro_write.h"

#include "table/avro/avro_internal.h"

#include <stdio.h>

enum { BLOCK_BYTES = 1 << 20, BLOCK_BYTES_MAX = 256 << 20 };

void avro_put_long(struct buf *buf, int64_t value)
{
    buf_varint(buf, ((uint64_t)value << 1) ^ (value < 0 ? UINT64_MAX : 0));
}

void avro_put_bytes(struct buf *buf, struct str bytes)
{
    avro_put_long(buf, (int64_t)bytes.size);
    buf_str(buf, bytes);
}

/* Writes the branch of ["null", something]. */
void avro_put_branch(struct buf *buf, bool is_there)
{
    avro_put_long(buf, is_there ? 1 : 0);
}

void avro_writer_init(struct avro_writer *writer, struct arena *arena, size_t size_max,
                      const unsigned char sync[16], struct str schema)
{
    *writer = (struct avro_writer){.count = 0};
    memcpy(writer->sync, sync, sizeof(writer->sync));
    buf_init(&writer->file, arena, size_max);
    buf_init(&writer->block, arena, BLOCK_BYTES_MAX);
    buf_str(&writer->file, STR("Obj\1"));
    avro_writer_metadata(writer, "avro.schema", schema);
    avro_writer_metadata(writer, "avro.codec", STR("deflate"));
}

/* Avro writes a map as blocks, each with its number of entries. Here each block has one entry. */
void avro_writer_metadata(struct avro_writer *writer, const char *key, struct str value)
{
    avro_put_long(&writer->file, 1);
    avro_put_bytes(&writer->file, str_from(key));
    avro_put_bytes(&writer->file, value);
}

void avro_writer_metadata_number(struct avro_writer *writer, const char *key, int64_t value)
{
    char text[24];
    int size = snprintf(text, sizeof(text), "%lld", (long long)value);
    avro_writer_metadata(writer, key, (struct str){text, (size_t)size});
}

void avro_writer_begin(struct avro_writer *writer)
{
    avro_put_long(&writer->file, 0);
    buf_append(&writer->file, writer->sync, sizeof(writer->sync));
}

static status end_block(struct avro_writer *writer, struct diag *diag)
{
    TRY(buf_finish(&writer->block, "an Avro block", diag));
    avro_put_long(&writer->file, (int64_t)writer->count);
    TRY(avro__pack_deflate(&writer->file, buf_view(&writer->block), diag));
    buf_append(&writer->file, writer->sync, sizeof(writer->sync));
    buf_clear(&writer->block);
    writer->count = 0;
    return buf_finish(&writer->file, "an Avro file", diag);
}

status avro_writer_record(struct avro_writer *writer, struct diag *diag)
{
    writer->count++;
    return writer->block.size < BLOCK_BYTES ? OK : end_block(writer, diag);
}

status avro_writer_finish(struct avro_writer *writer, struct diag *diag, struct str *out)
{
    if (writer->count > 0)
        TRY(end_block(writer, diag));
    TRY(buf_finish(&writer->file, "an Avro file", diag));
    *out = buf_view(&writer->file);
    return OK;
}
