/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * partitions.h - a set of a table's partitions, of any of its specs.
 */
#include "table/scan/entries.h"

struct scan_partition {
    const struct scan_spec *spec;
    struct str key; /* equal bytes: equal spec and values */
    struct avro_datum *values;
    size_t count;
    /* Of members of a set. */
    struct hash128 id;
    size_t index; /* how many were added before it */
    struct scan_partition *next;
};

struct scan_box;
/* A zeroed set with an arena is empty. */
struct scan_partitions {
    struct arena *arena;
    struct scan_partition **items; /* in the order in which they were added */
    size_t count, capacity;
    struct scan_partition **buckets; /* `capacity` of them */
    struct scan_box *boxes;
};

/* NULL: it is not in the set. */
struct scan_partition *scan_partitions_find(const struct scan_partitions *set, struct hash128 id);
/* Finds or adds the file's partition. The spec must outlive the set. NOMEM. */
status scan_partitions_add(struct scan_partitions *set, const struct scan_file *file,
                           struct diag *diag, struct scan_partition **out);
/* The same for a member of another set. */
status scan_partitions_copy(struct scan_partitions *set, const struct scan_partition *partition,
                            struct diag *diag, struct scan_partition **out);
/* Whether a manifest of this spec, with these scan_manifest_ranges, may list a file of the set. */
bool scan_partitions_may_list(const struct scan_partitions *set, const struct scan_spec *spec,
                              const struct scan_range *ranges, size_t range_count);

/* For the input of a task: [spec id, value, ...], with values as a manifest has them. Bytes are
 * base64, and a float is {"bits": N}. */
void scan_partition_write(const struct scan_partition *partition, struct arena *scratch,
                          struct json_writer *w);
/* Adds an array of these. ILLEGAL_ARGUMENT, INVALID, NOMEM. */
status scan_partitions_read(struct scan_partitions *set, const struct json *list,
                            const struct scan_specs *specs, struct diag *diag);
/* For people: day="2026-12-27"/id_bucket=7. */
void scan_partition_name(const struct scan_partition *partition, struct buf *out);
