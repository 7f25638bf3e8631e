/* SPDX-License-Identifier: Apache-2.0 */
/*
 * health.c - counts the files in each partition of a table.
 */
#include "table/scan/health.h"

/* Any writer may have made the manifest, so sums stop at the top. */
static void add(uint64_t *sum, int64_t more)
{
    *sum = u64_min(*sum + (uint64_t)i64_max(more, 0), INT64_MAX);
}

status table_health_add(struct table_health *health, const struct scan_file *file,
                        struct diag *diag)
{
    const struct manifest_entry *entry = &file->entry;
    struct scan_partition *partition;
    if (!ARENA_GROW(health->partitions.arena, health->items, health->partitions.count,
                    health->capacity))
        return FAIL(diag, NOMEM, "no memory to count the files of %zu partitions",
                    health->partitions.count);
    TRY(scan_partitions_add(&health->partitions, file, diag, &partition));
    ASSERT(partition->index < health->capacity);
    struct partition_health *own = &health->items[partition->index];
    own->partition = partition;
    if (entry->content != MANIFEST_FILE_DATA) {
        own->delete_files++;
        add(&own->deleted_rows, entry->record_count);
        health->has_global_deletes |=
            entry->content == MANIFEST_FILE_EQUALITY_DELETES && !file->spec->is_partitioned;
        return OK;
    }
    uint64_t size = (uint64_t)i64_max(entry->size_bytes, 0);
    own->files++;
    add(&own->bytes, entry->size_bytes);
    add(&own->rows, entry->record_count);
    own->large_files += size > health->large_above;
    own->small_files += size < health->small_below;
    add(&own->small_bytes, size < health->small_below ? entry->size_bytes : 0);
    return OK;
}

uint64_t partition_health_surplus(const struct partition_health *health, uint64_t target_bytes)
{
    ASSERT(target_bytes > 0);
    uint64_t needed = health->small_bytes / target_bytes + 1;
    return health->small_files - u64_min(needed, health->small_files) + health->delete_files;
}
