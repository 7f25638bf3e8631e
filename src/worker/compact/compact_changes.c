/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_changes.c - a set of partitions (see compact_changes.h).
 *
 * A partition too many costs only a look. One too few stays as it is until it changes again.
 */
#include "worker/compact/compact_changes.h"

#include <stdlib.h>

enum { BUCKETS = 16384 };

struct changed {
    struct str key;
    const struct scan_spec *spec;
    struct scan_slot *slots;
    struct changed *next;  /* in its bucket */
    struct changed *older; /* of all */
};

struct compact_changes {
    const struct compact_rules *rules;
    struct arena *arena;
    int64_t *snapshots; /* the new ones, sorted; NULL: sequence numbers tell */
    size_t snapshot_count;
    bool is_all; /* a delete file for all partitions has come */
    struct changed *newest;
    struct changed *buckets[BUCKETS];
    struct scan_range *ranges; /* room for the summaries of one manifest */
};

static status exhausted(struct diag *diag)
{
    return FAIL(diag, NOMEM, "no memory for the partitions that have changed");
}

static int by_id(const void *left, const void *right)
{
    const int64_t *a = left, *b = right;
    return (*a > *b) - (*a < *b);
}

/* Format version 1 has no sequence numbers. */
static status find_snapshots(struct compact_changes *changes, const struct json *metadata,
                             struct diag *diag)
{
    const struct json *all = json_get(metadata, "snapshots");
    struct json_iter iter = json_iter(all);
    const struct json *snapshot;
    changes->snapshots = ARENA_ARRAY(changes->arena, int64_t, json_size(all) + 1);
    if (changes->snapshots == NULL)
        return exhausted(diag);
    while (json_next(&iter, NULL, &snapshot)) {
        uint64_t ms = 0;
        int64_t id = 0;
        if (json_as_u64(json_get(snapshot, "timestamp-ms"), &ms) && ms > changes->rules->since_ms &&
            json_as_i64(json_get(snapshot, "snapshot-id"), &id))
            changes->snapshots[changes->snapshot_count++] = id;
    }
    qsort(changes->snapshots, changes->snapshot_count, sizeof(int64_t), by_id);
    return OK;
}

status compact_changes_open(struct remote *remote, const struct remote_table *table,
                            const struct compact_rules *rules, struct arena *arena,
                            struct diag *diag, struct compact_changes **out)
{
    struct compact_changes *changes = ARENA_NEW(arena, struct compact_changes);
    struct scan_range *ranges = ARENA_ARRAY(arena, struct scan_range, SCAN_PARTS_MAX);
    const struct json *metadata;
    if (changes == NULL || ranges == NULL)
        return exhausted(diag);
    changes->rules = rules;
    changes->arena = arena;
    changes->ranges = ranges;
    *out = changes;
    if (rules->since_ms == 0)
        return OK;
    TRY(remote_table_history(remote, table, arena, diag, &metadata));
    return find_snapshots(changes, metadata, diag);
}

bool compact_changes_is_new(const struct compact_changes *changes, int64_t snapshot_id,
                            int64_t sequence_number)
{
    uint64_t since = changes->rules->since_sequence_number;
    if (changes->snapshots == NULL)
        return since == 0 || (sequence_number > 0 && (uint64_t)sequence_number > since);
    return snapshot_id == 0 || bsearch(&snapshot_id, changes->snapshots, changes->snapshot_count,
                                       sizeof(int64_t), by_id) != NULL;
}

bool compact_changes_are_none(const struct compact_changes *changes)
{
    return !changes->is_all && changes->newest == NULL;
}

bool compact_changes_have(const struct compact_changes *changes, struct str key)
{
    const struct changed *each = changes->buckets[str_hash(key) % BUCKETS];
    while (each != NULL && !str_eq(each->key, key))
        each = each->next;
    return changes->is_all || each != NULL;
}

static status add(struct compact_changes *changes, const struct scan_spec *spec,
                  const struct scan_slot *slots, struct str key, struct diag *diag)
{
    struct changed **bucket = &changes->buckets[str_hash(key) % BUCKETS];
    struct changed *made = ARENA_NEW(changes->arena, struct changed);
    if (made == NULL)
        return exhausted(diag);
    *made = (struct changed){
        .key = arena_copy(changes->arena, key),
        .spec = spec,
        .slots = ARENA_ARRAY(changes->arena, struct scan_slot, spec->part_count + 1),
        .next = *bucket,
        .older = changes->newest};
    if (made->key.data == NULL || made->slots == NULL)
        return exhausted(diag);
    for (size_t i = 0; i < spec->part_count; i++) {
        struct scan_slot *slot = &made->slots[i];
        *slot = (struct scan_slot){
            .is_null = slots[i].is_null, .known = slots[i].known, .value = slots[i].value};
        if (slot->is_null || !slot->known ||
            lake_class_of(spec->parts[i].type.kind) != LAKE_CLASS_BYTES)
            continue;
        slot->value.bytes = arena_copy(changes->arena, slot->value.bytes);
        if (slot->value.bytes.data == NULL)
            return exhausted(diag);
    }
    *bucket = changes->newest = made;
    return OK;
}

status compact_changes_note(struct compact_changes *changes, const struct manifest_entry *entry,
                            const struct scan_spec *spec, const struct scan_slot *slots,
                            struct str key, struct diag *diag)
{
    const struct compact_file file = {.spec_id = spec->id,
                                      .size_bytes = (uint64_t)i64_max(entry->size_bytes, 0),
                                      .rows = (uint64_t)i64_max(entry->record_count, 0)};
    if (!compact_changes_is_new(changes, entry->snapshot_id, entry->sequence_number) ||
        (entry->content == MANIFEST_FILE_DATA && !compact_is_candidate(changes->rules, &file)))
        return OK;
    changes->is_all |= entry->content == MANIFEST_FILE_EQUALITY_DELETES && !spec->is_partitioned;
    return compact_changes_have(changes, key) ? OK : add(changes, spec, slots, key, diag);
}

bool compact_changes_may_list(const struct compact_changes *changes, const struct scan_spec *spec,
                              const struct avro_value *summaries)
{
    size_t count = scan_manifest_ranges(spec, summaries, changes->ranges);
    bool may = changes->is_all;
    for (const struct changed *each = changes->newest; each != NULL && !may; each = each->older)
        may = each->spec == spec && scan_ranges_may_have(spec, changes->ranges, count, each->slots);
    return may;
}
