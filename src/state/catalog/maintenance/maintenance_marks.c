/* SPDX-License-Identifier: Apache-2.0 */
/*
 * maintenance_marks.c - the row in which a table remembers what maintenance has seen and done.
 */
#include "state/catalog/maintenance/maintenance_rules_internal.h"
#include "state/catalog/rows.h"

#define MARK(name, member) {name, offsetof(struct maintenance_marks, member)}
static const struct {
    const char *name;
    size_t offset;
} marks_row[] = {MARK("files", files),
                 MARK("deletes", deletes),
                 MARK("manifests", manifests),
                 MARK("expired-ms", expired_ms),
                 MARK("rows-ms", rows_ms),
                 MARK("tiers-ms", tiers_ms),
                 MARK("orphans-ms", orphans_ms),
                 MARK("statistics-ms", statistics_ms),
                 MARK("bytes", bytes),
                 MARK("task", task),
                 MARK("since-sequence-number", since.sequence_number),
                 MARK("since-ms", since.ms),
                 MARK("next-sequence-number", next.sequence_number),
                 MARK("next-ms", next.ms),
                 MARK("spent-bytes", spent_bytes),
                 MARK("spent-ms", spent_ms),
                 MARK("behind", is_behind),
                 MARK("parked", parked),
                 MARK("layout-ms", layout_ms),
                 MARK("metadata-ms", metadata_ms),
                 MARK("verified-ms", verified_ms),
                 MARK("verify-requests", verify_requests),
                 MARK("verify-task", verify_task),
                 MARK("accepted-ms", accepted_ms),
                 MARK("copied-ms", copied_ms),
                 MARK("awaits-restore", awaits_restore),
                 MARK("cluster-keys", cluster_keys),
                 MARK("reshaping", is_reshaping),
                 MARK("passes", passes),
                 MARK("swept-ms", swept_ms),
                 MARK("clustered-bytes", clustered_bytes),
                 MARK("advised-ms", advised_ms),
                 MARK("advised-scans", advised_scans),
                 MARK("advised-auto", advised_auto),
                 MARK("early-task", early_task)};
/* A row has the first marks even if they are 0, and the others only if they are set. */
enum { MARKS_ALWAYS_STORED = 8 };

static uint64_t *mark_at(struct maintenance_marks *marks, size_t i)
{
    return (uint64_t *)(void *)((char *)marks + marks_row[i].offset);
}

status maintenance__read_marks(struct catalog_context *context, struct maintenance_needs *needs)
{
    struct key key = key_part(needs->warehouse, KEY_TABLE, needs->table, PART_MAINTENANCE);
    const struct json *row = NULL;
    TRY(rows__get(context, &key, &row));
    needs->marks = (struct maintenance_marks){.files = 0};
    for (size_t i = 0; i < COUNTOF(marks_row); i++)
        (void)json_as_u64(json_get(row, marks_row[i].name), mark_at(&needs->marks, i));
    return OK;
}

status catalog_maintenance_decide(struct catalog_context *context,
                                  const struct maintenance_needs *needs)
{
    struct key key = key_part(needs->warehouse, KEY_TABLE, needs->table, PART_MAINTENANCE);
    struct maintenance_marks marks = needs->marks;
    struct buf row = rows__buf(context);
    struct json_writer w;
    json_writer_init(&w, &row);
    jw_object(&w);
    for (size_t i = 0; i < COUNTOF(marks_row); i++)
        if (i < MARKS_ALWAYS_STORED || *mark_at(&marks, i) != 0)
            jw_put_u64(&w, marks_row[i].name, *mark_at(&marks, i));
    jw_end(&w);
    return rows__put(context, &key, &row);
}
