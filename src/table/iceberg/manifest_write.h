/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * manifest_write.h - writes a manifest list from entries of other lists and of new manifests.
 *
 * Format versions 1 to 3, https://iceberg.apache.org/spec/#manifest-lists.
 */
#include "table/avro/avro_write.h"
#include "table/iceberg/manifest.h"

struct manifest_list_head {
    int32_t format_version; /* 1 to 3 */
    int64_t snapshot_id;
    bool has_parent;
    int64_t parent_id;
    int64_t sequence_number; /* from version 2 on */
    int64_t first_row_id;    /* version 3 */
    unsigned char sync[16];  /* random bytes, different in each file */
};
struct manifest_list_writer {
    struct manifest_list_head head;
    struct avro_writer avro;
};
/* The file is built in the arena and may have up to `size_max` bytes. */
void manifest_list_begin(struct manifest_list_writer *writer, struct arena *arena, size_t size_max,
                         const struct manifest_list_head *head);
/* `file` is an entry from manifest_list_next or manifest_writer_finish. INVALID: delete files in
 * version 1; NOMEM, TOO_LARGE. */
status manifest_list_add(struct manifest_list_writer *writer, const struct manifest_file *file,
                         struct diag *diag);
/* The whole file. NOMEM, TOO_LARGE. */
status manifest_list_finish(struct manifest_list_writer *writer, struct diag *diag,
                            struct str *out);

/* Packs the summaries of a manifest's partition fields for manifest_file.partitions. NOMEM. */
status manifest_summaries_make(struct arena *arena, const struct manifest_summary *summaries,
                               size_t count, struct diag *diag, struct avro_value *out);
