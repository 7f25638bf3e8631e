/* SPDX-License-Identifier: Apache-2.0 */
/*
 * candidates.c - see candidates.h.
 */
#include "server/background/removal/candidates.h"

#include "table/scan/entries.h"

/* With more manifests, comparing would cost more than it saves. */
enum { MANIFESTS_MAX = 4096 };

struct candidate_manifest {
    const struct scan_spec *spec;
    struct scan_range *ranges;
    size_t range_count;
    struct candidate_manifest *next;
};

void candidates_init(struct candidates *candidates, struct arena *arena, unsigned shrink)
{
    *candidates = (struct candidates){
        .is_empty = true, .table_uuid = STR(""), .arena = arena, .oldest_data = INT64_MAX};
    name_filter_init(&candidates->files, shrink);
}

void candidates_deinit(struct candidates *candidates)
{
    name_filter_deinit(&candidates->files);
}

static bool maps_to(const struct scan_part *part, const struct lake_value *bound,
                    const struct lake_value *value)
{
    struct lake_value mapped;
    return lake_transform_apply(&part->transform, part->source, bound, &mapped) &&
           lake_value_compare(part->type, &mapped, value) == 0;
}

/* Whether the file's metrics show that all its rows have this value of the partition field. */
static bool is_proven(const struct scan_part *part, const struct scan_slot *slot,
                      const struct manifest_entry *entry)
{
    struct scan_metric metric = {.id = part->source_id};
    struct scan_range range;
    if (!slot->known || part->transform.kind == LAKE_VOID || part->transform.kind == LAKE_OTHER)
        return false;
    scan_metrics_read(entry, &metric, 1);
    scan_metric_range(&metric, part->source, &range);
    if (slot->is_null)
        return !range.may_value;
    if (range.may_null || range.may_nan || !range.has_lower || !range.has_upper)
        return false;
    bool keeps_order = part->transform.kind != LAKE_BUCKET;
    return (keeps_order || lake_value_compare(part->source, &range.lower, &range.upper) == 0) &&
           maps_to(part, &range.lower, &slot->value) && maps_to(part, &range.upper, &slot->value);
}

static status widen_unproven(struct candidate_manifest *manifest, struct scan_entries *entries,
                             struct diag *diag)
{
    static const struct scan_range any = {.may_null = true, .may_value = true, .may_nan = true};
    for (;;) {
        struct scan_file file;
        bool found;
        TRY(scan_entries_next(entries, diag, &file, &found));
        if (!found)
            return OK;
        if (!scan_ranges_may_have(file.spec, manifest->ranges, manifest->range_count, file.slots))
            manifest->range_count = 0; /* the list is wrong about its manifest */
        for (size_t i = 0; i < manifest->range_count; i++)
            if (!is_proven(&file.spec->parts[i], &file.slots[i], &file.entry))
                manifest->ranges[i] = any;
    }
}

status candidates_add_manifest(struct candidates *candidates, const struct manifest_file *line,
                               struct str bytes, struct arena *scratch, struct diag *diag)
{
    struct avro_value summaries = line->partitions;
    struct scan_spec *spec = NULL;
    struct scan_entries entries;
    candidates->is_empty = false;
    candidates->has_deletes |= line->content == MANIFEST_DELETES;
    if (line->content == MANIFEST_DELETES || candidates->table_uuid.size == 0)
        return OK;
    if (candidates->data_count == MANIFESTS_MAX ||
        !is_ok(scan_specs_find(&candidates->specs, line->spec_id, NULL, &spec))) {
        candidates->table_uuid = STR("");
        return OK;
    }
    struct candidate_manifest *kept = ARENA_NEW(candidates->arena, struct candidate_manifest);
    struct scan_range *ranges =
        ARENA_ARRAY(candidates->arena, struct scan_range, spec->part_count + 1);
    summaries.bytes = arena_copy(candidates->arena, summaries.bytes);
    if (candidates->ranges == NULL)
        candidates->ranges = ARENA_ARRAY(candidates->arena, struct scan_range, SCAN_PARTS_MAX);
    if (kept == NULL || ranges == NULL || summaries.bytes.data == NULL ||
        candidates->ranges == NULL)
        return FAIL(diag, NOMEM, "no memory for the manifests of expired snapshots");
    *kept = (struct candidate_manifest){
        spec, ranges, scan_manifest_ranges(spec, &summaries, ranges), candidates->data};
    candidates->data = kept;
    candidates->data_count++;
    candidates->oldest_data = i64_min(candidates->oldest_data, line->min_sequence_number);
    TRY(scan_entries_open(&entries, bytes, line, spec, scratch, diag));
    status result = widen_unproven(kept, &entries, diag);
    scan_entries_close(&entries);
    return result;
}

bool candidates_may_be_in(struct candidates *candidates, struct str table_uuid,
                          const struct manifest_file *line)
{
    if (candidates->is_empty)
        return false;
    if (candidates->table_uuid.size == 0 || !str_eq(table_uuid, candidates->table_uuid))
        return true;
    if (line->content == MANIFEST_DELETES)
        return candidates->has_deletes;
    if (candidates->data == NULL)
        return false;
    const struct scan_spec *spec = candidates->data->spec;
    if (line->sequence_number >= candidates->oldest_data || line->spec_id != spec->id)
        return true;
    size_t count = scan_manifest_ranges(spec, &line->partitions, candidates->ranges);
    for (const struct candidate_manifest *at = candidates->data; at != NULL; at = at->next)
        if (at->spec != spec ||
            scan_ranges_meet(spec, at->ranges, candidates->ranges, u64_min(count, at->range_count)))
            return true;
    return false;
}
