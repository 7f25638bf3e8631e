/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_streams_judge.c - what the log says of a pipeline, against the rules of world_streams.h.
 *
 * Rows are read by their keys and members alone, not by the code of pipelines.
 */
#include "base/json.h"
#include "sim/world_streams.h"
#include "state/catalog/table/packs.h"
#include "state/kv/keys.h"

#include <inttypes.h>

struct entry {
    struct world *world;
    struct streams_judge *judge;
    uint64_t index;
    struct arena arena;
};

/* Summaries have numbers as texts. */
static uint64_t number_of(const struct json *row, const char *name)
{
    struct str text = {"", 0};
    uint64_t number = 0;
    if (json_as_str(json_get(row, name), &text))
        (void)str_to_u64(text, &number);
    (void)json_as_u64(json_get(row, name), &number);
    return number;
}

static const struct json *row_of(struct entry *entry, const struct kv_write *write)
{
    struct json_limits limits = json_limits_document();
    const struct json *row = NULL;
    if (!write->is_delete && !is_ok(json_parse(&entry->arena, write->value, &limits, NULL, &row)))
        world_fail(entry->world, "streams", "a row of entry %" PRIu64 " cannot be read",
                   entry->index);
    return row;
}

/* S2. The rows of tasks come later in the entry, so the fences are those from before it. */
static void see_snapshot(struct entry *entry, const struct json *row)
{
    const struct json *summary = json_get(row, "summary");
    uint64_t id = number_of(row, "snapshot-id"), task = number_of(summary, "task");
    ASSERT(id < STREAM_SNAPSHOTS_MAX && task < STREAM_SNAPSHOTS_MAX);
    entry->judge->snapshots[id] =
        (struct stream_snapshot){.is_there = true,
                                 .parent = number_of(row, "parent-snapshot-id"),
                                 .partition = number_of(summary, "partition"),
                                 .from = number_of(summary, "from"),
                                 .next = number_of(summary, "next")};
    if (task != 0 && entry->judge->fences[task] != number_of(summary, "fence"))
        world_fail(entry->world, "streams-S2",
                   "entry %" PRIu64 " has a snapshot under a fence that was not current",
                   entry->index);
}

static void see_offset(struct entry *entry, const struct json *row)
{
    struct streams_judge *judge = entry->judge;
    uint64_t *rare = entry->world->result->rare;
    uint64_t partition = number_of(row, "partition");
    uint64_t next = number_of(row, "next"), slot = number_of(row, "slot");
    ASSERT(partition < STREAM_PARTITIONS);
    rare[SIM_RARE_WORLD_STREAMS_REWOUND] += next < judge->next[partition];
    rare[SIM_RARE_WORLD_STREAMS_MOVED] +=
        next > judge->next[partition] && slot != judge->slot[partition];
    judge->next[partition] = next;
    judge->slot[partition] = slot;
}

static void see_task(struct entry *entry, const struct json *row)
{
    struct str state = {"", 0};
    uint64_t id = number_of(row, "id");
    ASSERT(id < STREAM_SNAPSHOTS_MAX);
    (void)json_as_str(json_get(row, "state"), &state);
    entry->judge->fences[id] = str_is(state, "running") ? number_of(row, "fence") : 0;
}

static void see(struct entry *entry, const struct kv_write *write)
{
    const char *key = write->key.data;
    if (key[0] == 'J' && key[1] == KEY_JOBS_TASK && write->key.size == 2 + sizeof(uint64_t))
        see_task(entry, row_of(entry, write));
    if (key[0] != 'C' || write->key.size < KEY_PART_SIZE)
        return;
    if (key[KEY_IN_SIZE - 1] == KEY_PIPELINE_OFFSET)
        see_offset(entry, row_of(entry, write));
    if (key[KEY_IN_SIZE - 1] == KEY_TABLE && key[KEY_OBJECT_SIZE] == PART_SNAPSHOT &&
        !write->is_delete && !pack_is(write->value))
        see_snapshot(entry, row_of(entry, write));
    if (key[KEY_IN_SIZE - 1] == KEY_TABLE && key[KEY_OBJECT_SIZE] == PART_REF)
        entry->judge->head = number_of(row_of(entry, write), "snapshot-id");
}

/* S1 */
static void check_lineage(const struct entry *entry)
{
    const struct streams_judge *judge = entry->judge;
    uint64_t before[STREAM_PARTITIONS];
    memcpy(before, judge->next, sizeof(before));
    for (uint64_t id = judge->head; id != 0; id = judge->snapshots[id].parent) {
        const struct stream_snapshot *snapshot = &judge->snapshots[id];
        if (snapshot->from == snapshot->next)
            continue;
        if (snapshot->next != before[snapshot->partition])
            world_fail(entry->world, "streams-S1",
                       "at entry %" PRIu64 " the snapshot %" PRIu64 " ends at offset %" PRIu64
                       ", and what follows it begins at %" PRIu64,
                       entry->index, id, snapshot->next, before[snapshot->partition]);
        before[snapshot->partition] = snapshot->from;
    }
    for (size_t i = 0; i < STREAM_PARTITIONS; i++)
        if (before[i] != 0)
            world_fail(entry->world, "streams-S1",
                       "at entry %" PRIu64 " no snapshot has the first %" PRIu64
                       " offsets of partition %zu",
                       entry->index, before[i], i);
}

void streams_judge_entry(struct world *world, struct streams_judge *judge, uint64_t index,
                         struct kv_payload *payload)
{
    struct entry entry = {.world = world, .judge = judge, .index = index};
    struct kv_write write;
    bool found = true;
    arena_init(&entry.arena, allocator_heap(), 8 << 20);
    while (is_ok(kv_payload_next(payload, NULL, &write, &found)) && found)
        if (write.key.size >= 2)
            see(&entry, &write);
    arena_deinit(&entry.arena);
    check_lineage(&entry);
}
