/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manifest_write.c - writes an Avro container with the schema of the spec.
 *
 * Fields have the spec's names, in the order of Java's writer, since some readers search for names
 * and not for field-ids.
 */
#include "table/iceberg/manifest_write.h"

enum { SUMMARIES_BYTES_MAX = 64 << 20 };

/* A line for each field. */
/* clang-format off */
#define SUMMARIES                                                                                  \
    "{\"type\":\"array\",\"element-id\":508,\"items\":"                                            \
    "{\"type\":\"record\",\"name\":\"r508\",\"fields\":["                                          \
    AVRO_FIELD("contains_null", 509, "\"boolean\"") ","                                            \
    AVRO_OPTIONAL("contains_nan", 518, "\"boolean\"") ","                                          \
    AVRO_OPTIONAL("lower_bound", 510, "\"bytes\"") ","                                             \
    AVRO_OPTIONAL("upper_bound", 511, "\"bytes\"") "]}}"

/* Version 1 has no sequence numbers. Version 3 has one more field. */
static const char list_schema[] =
    "{\"type\":\"record\",\"name\":\"manifest_file\",\"fields\":["
    AVRO_FIELD("manifest_path", 500, "\"string\"") ","
    AVRO_FIELD("manifest_length", 501, "\"long\"") ","
    AVRO_FIELD("partition_spec_id", 502, "\"int\"") ",";
static const char list_schema_sequences[] =
    AVRO_FIELD("content", 517, "\"int\"") ","
    AVRO_FIELD("sequence_number", 515, "\"long\"") ","
    AVRO_FIELD("min_sequence_number", 516, "\"long\"") ",";
static const char list_schema_counts[] =
    AVRO_FIELD("added_snapshot_id", 503, "\"long\"") ","
    AVRO_FIELD("added_files_count", 504, "\"int\"") ","
    AVRO_FIELD("existing_files_count", 505, "\"int\"") ","
    AVRO_FIELD("deleted_files_count", 506, "\"int\"") ","
    AVRO_FIELD("added_rows_count", 512, "\"long\"") ","
    AVRO_FIELD("existing_rows_count", 513, "\"long\"") ","
    AVRO_FIELD("deleted_rows_count", 514, "\"long\"") ","
    AVRO_OPTIONAL("partitions", 507, SUMMARIES) ","
    AVRO_OPTIONAL("key_metadata", 519, "\"bytes\"");
static const char list_schema_rows[] = "," AVRO_OPTIONAL("first_row_id", 520, "\"long\"");
/* clang-format on */

static void put_summary(struct buf *buf, const struct manifest_summary *summary)
{
    buf_byte(buf, summary->contains_null ? 1 : 0);
    avro_put_branch(buf, summary->has_contains_nan);
    if (summary->has_contains_nan)
        buf_byte(buf, summary->contains_nan ? 1 : 0);
    avro_put_branch(buf, summary->has_lower);
    if (summary->has_lower)
        avro_put_bytes(buf, summary->lower);
    avro_put_branch(buf, summary->has_upper);
    if (summary->has_upper)
        avro_put_bytes(buf, summary->upper);
}

/* Avro writes an array as blocks, each with its number of items. Here each block has one item. */
static void put_partitions(struct buf *buf, const struct avro_value *partitions)
{
    struct avro_flat flat;
    struct manifest_summary summary;
    avro_put_branch(buf, partitions->found);
    if (!partitions->found)
        return;
    avro_flat_open(&flat, partitions);
    while (manifest_summary_next(&flat, &summary)) {
        avro_put_long(buf, 1);
        put_summary(buf, &summary);
    }
    avro_put_long(buf, 0);
}

void manifest_list_begin(struct manifest_list_writer *writer, struct arena *arena, size_t size_max,
                         const struct manifest_list_head *head)
{
    struct avro_writer *avro = &writer->avro;
    bool has_sequences = head->format_version >= 2, has_rows = head->format_version >= 3;
    struct buf schema;
    ASSERT(head->format_version >= 1 && head->format_version <= 3);
    writer->head = *head;
    buf_init(&schema, arena, 16 << 10);
    buf_printf(&schema, "%s%s%s%s]}", list_schema, has_sequences ? list_schema_sequences : "",
               list_schema_counts, has_rows ? list_schema_rows : "");
    avro_writer_init(avro, arena, size_max, head->sync, buf_view(&schema));
    if (schema.failed != STATUS_OK)
        avro->file.failed = schema.failed;
    avro_writer_metadata_number(avro, "format-version", head->format_version);
    avro_writer_metadata_number(avro, "snapshot-id", head->snapshot_id);
    if (head->has_parent)
        avro_writer_metadata_number(avro, "parent-snapshot-id", head->parent_id);
    else
        avro_writer_metadata(avro, "parent-snapshot-id", STR("null"));
    if (has_sequences)
        avro_writer_metadata_number(avro, "sequence-number", head->sequence_number);
    if (has_rows)
        avro_writer_metadata_number(avro, "first-row-id", head->first_row_id);
    avro_writer_begin(avro);
}

status manifest_list_add(struct manifest_list_writer *writer, const struct manifest_file *file,
                         struct diag *diag)
{
    struct buf *buf = &writer->avro.block;
    if (writer->head.format_version < 2 && file->content == MANIFEST_DELETES)
        return FAIL(diag, INVALID, "a table of format version 1 cannot have delete files");
    avro_put_bytes(buf, file->path);
    avro_put_long(buf, file->length_bytes);
    avro_put_long(buf, file->spec_id);
    if (writer->head.format_version >= 2) {
        avro_put_long(buf, file->content == MANIFEST_DELETES ? 1 : 0);
        avro_put_long(buf, file->sequence_number);
        avro_put_long(buf, file->min_sequence_number);
    }
    avro_put_long(buf, file->snapshot_id);
    avro_put_long(buf, file->added_files);
    avro_put_long(buf, file->existing_files);
    avro_put_long(buf, file->deleted_files);
    avro_put_long(buf, file->added_rows);
    avro_put_long(buf, file->existing_rows);
    avro_put_long(buf, file->deleted_rows);
    put_partitions(buf, &file->partitions);
    avro_put_branch(buf, file->is_encrypted);
    if (file->is_encrypted)
        avro_put_bytes(buf, file->key_metadata);
    if (writer->head.format_version >= 3) {
        avro_put_branch(buf, file->has_first_row_id);
        if (file->has_first_row_id)
            avro_put_long(buf, file->first_row_id);
    }
    return avro_writer_record(&writer->avro, diag);
}

status manifest_list_finish(struct manifest_list_writer *writer, struct diag *diag, struct str *out)
{
    return avro_writer_finish(&writer->avro, diag, out);
}

status manifest_summaries_make(struct arena *arena, const struct manifest_summary *summaries,
                               size_t count, struct diag *diag, struct avro_value *out)
{
    struct buf bytes;
    buf_init(&bytes, arena, SUMMARIES_BYTES_MAX);
    for (size_t i = 0; i < count; i++) {
        avro_put_long(&bytes, 1);
        put_summary(&bytes, &summaries[i]);
    }
    avro_put_long(&bytes, 0);
    TRY(buf_finish(&bytes, "the partitions of a manifest", diag));
    *out = (struct avro_value){.found = true, .bytes = buf_view(&bytes)};
    return avro_schema_parse(arena, STR(SUMMARIES), diag, &out->type);
}
