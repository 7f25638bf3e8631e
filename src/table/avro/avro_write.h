/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * avro_write.h - writes Avro object container files. The caller appends the values of each record
 * to the writer's block, in the order of the schema. Full blocks are compressed with deflate.
 */
#include "base/json.h"

/* A schema field as JSON text, for string literals. `type` is JSON, too. */
#define AVRO_FIELD(name, id, type) "{\"name\":\"" name "\",\"type\":" type ",\"field-id\":" #id "}"
#define AVRO_OPTIONAL(name, id, type)                                                              \
    "{\"name\":\"" name "\",\"type\":[\"null\"," type "],\"default\":null,\"field-id\":" #id "}"

/* Each writes one value. An optional value needs avro_put_branch before it. */
void avro_put_long(struct buf *buf, int64_t value); /* ints, too */
void avro_put_bytes(struct buf *buf, struct str bytes);
void avro_put_branch(struct buf *buf, bool is_there);

struct avro_writer {
    struct buf file;
    struct buf block;
    uint64_t count; /* records of the block */
    unsigned char sync[16];
};
/* The file is built in the arena and may have up to `size_max` bytes. `sync`: random bytes,
 * different in each file. Then write the metadata, call avro_writer_begin, and write the
 * records. */
void avro_writer_init(struct avro_writer *writer, struct arena *arena, size_t size_max,
                      const unsigned char sync[16], struct str schema);
void avro_writer_metadata(struct avro_writer *writer, const char *key, struct str value);
void avro_writer_metadata_number(struct avro_writer *writer, const char *key, int64_t value);
void avro_writer_begin(struct avro_writer *writer);
/* Call this after the values of a record were written to writer->block. NOMEM, TOO_LARGE. */
status avro_writer_record(struct avro_writer *writer, struct diag *diag);
/* The whole file. NOMEM, TOO_LARGE. */
status avro_writer_finish(struct avro_writer *writer, struct diag *diag, struct str *out);
