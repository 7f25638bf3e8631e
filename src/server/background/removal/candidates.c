/* SPDX-License-Identifier: Apache-2.0 */
/*
 * candidates.c - see candidates.h.
 */
#include "server/background/removal/candidates.h"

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

status candidates_add_manifest(struct candidates *candidates, const struct manifest_file *line,
                               struct diag *diag)
{
    struct avro_value summaries = line->partitions;
    struct scan_spec *spec = NULL;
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
    return OK;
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
