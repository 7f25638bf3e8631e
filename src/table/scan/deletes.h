/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * deletes.h - an index of a snapshot's delete files, searched by data file.
 *
 * Spec: Iceberg, "Scan Planning". A deletion vector or position delete applies to data with the
 * same or a lower sequence number, an equality delete only to data with a lower one. Each applies
 * to the path that it names, or to its partition of the same spec. Equality deletes of an
 * unpartitioned spec apply to all data. A data file's deletion vector already includes its position
 * deletes.
 */
#include "table/scan/filter.h"

struct scan_delete {
    size_t index; /* how many files were added before this one */
    enum manifest_file_content content;
    bool is_vector; /* a deletion vector, in a Puffin file */
    int64_t sequence_number;
    struct str json;                   /* the file, as the answer has it */
    struct str path_lower, path_upper; /* bounds of the data files' paths; data == NULL: any path */
    uint32_t page_index;               /* its position in the current answer + 1; 0: not there */
    struct scan_delete *next;          /* the next file of the same partition or path */
    /* Of equality deletes: the metrics of the file's columns. */
    struct scan_metric *metrics;
    size_t metric_count;
};

struct scan_deletes;
/* The index lives in the arena, which must outlive it. NOMEM. */
status scan_deletes_create(struct arena *arena, struct diag *diag, struct scan_deletes **out);
/*
 * Adds a live entry of a delete manifest. Its inherited sequence number must be filled in, and
 * `slots` holds its partition. `schema` gives the types of equality columns. INVALID, NOMEM.
 */
status scan_deletes_add(struct scan_deletes *deletes, const struct manifest_entry *entry,
                        const struct scan_spec *spec, const struct scan_slot *slots,
                        const struct schema *schema, struct diag *diag);
bool scan_deletes_is_empty(const struct scan_deletes *deletes);
/* Writes the delete files that apply to a data file to `out`, at most `capacity`. Returns how
 * many there are, which may be more. */
size_t scan_deletes_find(struct scan_deletes *deletes, const struct manifest_entry *data,
                         int64_t sequence_number, const struct scan_spec *spec,
                         const struct scan_slot *slots, struct scan_delete **out, size_t capacity);

/* file_json.c: writes a file's members as the protocol has them, without statistics. The JSON
 * object is left open. */
void scan_file_write(const struct manifest_entry *entry, const struct scan_spec *spec,
                     const struct scan_slot *slots, struct buf *out);
