/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_forgotten.c - keeps on the disk the sightings for which ingest_order.c has no room.
 *
 * A message that is not later than all of these sightings is a suspect: a later message of its key
 * may be among them. The disk is too slow to ask for each message, so suspects are taken, and are
 * looked up together before their commit. A match cannot be undone by then, but it is reported.
 *
 * The sightings lie in a few generations, and the oldest generation is dropped to make room. A
 * failure of the disk drops a generation too. Suspects from that time are reported unchecked.
 */
#include "worker/ingest/ingest_internal.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    SCRATCH_SHARE = 8,
    MEMORY_SHARE = 128, /* for each generation, and for the suspects of a table */
    MEMORY_MOST = 4 << 20,
    PATH_BYTES_MAX = 4096
};

static const char overtaken[] =
    "messages of one key are in several partitions or topics, as after partitions were added, and "
    "the backlog was too large to let the later time win, so rows may be old";

static const char unchecked[] =
    "messages came too far behind later ones to check their order, as in a huge backlog or with "
    "event times; if a key has changed its partition, its row may be old. A higher --scratch-limit "
    "lets a worker check more";

/* --- entries: they sort by key, then by place, then by time --- */

static struct key_entry entry_of(struct ingest_sighting sighting, size_t set)
{
    uint64_t both = (uint64_t)sighting.place << INGEST_TIME_BITS | sighting.time_ms;
    return (struct key_entry){
        {.high = sighting.key, .low = set}, (uint32_t)(both >> 32), (uint32_t)both};
}

static uint32_t place_of(const struct key_entry *entry)
{
    return entry->file >> (INGEST_TIME_BITS - 32);
}

static int64_t time_of(const struct key_entry *entry)
{
    uint64_t both = (uint64_t)entry->file << 32 | entry->position;
    return (int64_t)(both & ((UINT64_C(1) << INGEST_TIME_BITS) - 1));
}

static bool is_same_key(const struct key_entry *a, const struct key_entry *b)
{
    return a->key.high == b->key.high && a->key.low == b->key.low;
}

/* --- generations --- */

uint64_t ingest__forgotten_most(const struct ingest *ingest)
{
    return ingest->task->scratch_bytes / SCRATCH_SHARE / sizeof(struct key_entry);
}

static uint64_t memory_share(const struct ingest *ingest)
{
    return u64_min(ingest->task->memory_bytes / MEMORY_SHARE, MEMORY_MOST);
}

static void drop(struct ingest_forgotten *forgotten, struct ingest_generation *generation)
{
    forgotten->dropped_ms = i64_max(forgotten->dropped_ms, generation->until_ms);
    key_index_close(generation->index);
    *generation = (struct ingest_generation){.index = NULL};
}

/* The pipeline goes on, since these files only serve a check. */
static void drop_failed(struct ingest *ingest, struct ingest_generation *generation, status failure,
                        const struct diag *why)
{
    if (!ingest->forgotten.has_failed)
        worker_task_log(ingest->task, LOG_WARN, "could not keep the order of keys on the disk: %s",
                        diag_message(why, failure.code));
    ingest->forgotten.has_failed = true;
    drop(&ingest->forgotten, generation);
}

static bool is_always_live(void *context, uint32_t file, uint32_t position)
{
    (void)context, (void)file, (void)position;
    return true;
}

static status open_generation(struct ingest *ingest, struct ingest_generation *generation,
                              struct diag *diag)
{
    struct worker_task *task = ingest->task;
    char folder[PATH_BYTES_MAX];
    uint64_t name;
    task->env->ops->random(task->env, &name, sizeof name);
    (void)snprintf(folder, sizeof folder, "%s/order-%016" PRIx64, task->scratch, name);
    const struct key_index_options options = {.env = task->env,
                                              .folder = folder,
                                              .memory_bytes = memory_share(ingest),
                                              .disk_bytes = task->scratch_bytes / SCRATCH_SHARE,
                                              .is_live = is_always_live};
    return key_index_open(&options, diag, &generation->index);
}

void ingest__forget(struct ingest *ingest, struct ingest_sighting sighting, size_t set)
{
    struct ingest_forgotten *forgotten = &ingest->forgotten;
    struct ingest_generation *newest = &forgotten->generations[forgotten->newest];
    const struct key_entry entry = entry_of(sighting, set);
    struct diag why;
    diag_reset(&why);
    if (newest->count >= ingest__forgotten_most(ingest) / INGEST_GENERATIONS) {
        forgotten->newest = (forgotten->newest + 1) % INGEST_GENERATIONS;
        newest = &forgotten->generations[forgotten->newest];
        drop(forgotten, newest);
    }
    newest->count++;
    newest->until_ms = i64_max(newest->until_ms, time_of(&entry) + 1);
    forgotten->until_ms = i64_max(forgotten->until_ms, newest->until_ms);
    status result = newest->index == NULL ? open_generation(ingest, newest, &why) : OK;
    if (is_ok(result))
        result = key_index_add(newest->index, &entry, &why);
    if (!is_ok(result))
        drop_failed(ingest, newest, result, &why);
}

void ingest__close_forgotten(struct ingest *ingest)
{
    for (size_t i = 0; i < INGEST_GENERATIONS; i++)
        drop(&ingest->forgotten, &ingest->forgotten.generations[i]);
}

/* --- suspects --- */

struct lookup {
    const struct key_entry *suspects; /* sorted; one for each key and place, with its first time */
    size_t count;
    int64_t oldest_ms;
    bool has_match;
};

static struct lookup sort_suspects(struct key_entry *suspects, size_t count)
{
    struct lookup lookup = {suspects, .oldest_ms = INT64_MAX};
    key_entries_sort(suspects, count);
    for (size_t i = 0; i < count; i++) {
        const struct key_entry *last = &suspects[lookup.count == 0 ? 0 : lookup.count - 1];
        lookup.oldest_ms = i64_min(lookup.oldest_ms, time_of(&suspects[i]));
        if (i == 0 || !is_same_key(last, &suspects[i]) || place_of(last) != place_of(&suspects[i]))
            suspects[lookup.count++] = suspects[i];
    }
    return lookup;
}

static status compare_with_suspects(void *context, const struct key_entry *seen, struct diag *diag)
{
    struct lookup *lookup = context;
    const struct key_entry *all = lookup->suspects;
    size_t at = 0;
    (void)diag;
    for (size_t end = lookup->count; at < end;) {
        size_t middle = at + (end - at) / 2;
        if (all[middle].key.high < seen->key.high)
            at = middle + 1;
        else
            end = middle;
    }
    for (; at < lookup->count && all[at].key.high == seen->key.high; at++)
        lookup->has_match |= is_same_key(&all[at], seen) && place_of(&all[at]) != place_of(seen) &&
                             time_of(&all[at]) <= time_of(seen);
    return OK;
}

void ingest__check_suspects(struct ingest *ingest, struct ingest_sink *sink)
{
    if (sink->suspects.size == 0)
        return;
    struct lookup lookup = sort_suspects(BUF_ITEMS(sink->suspects, struct key_entry),
                                         BUF_COUNT(sink->suspects, struct key_entry));
    for (size_t i = 0; i < INGEST_GENERATIONS && !lookup.has_match; i++) {
        struct ingest_generation *generation = &ingest->forgotten.generations[i];
        struct diag why = {.count = 0};
        if (generation->until_ms <= lookup.oldest_ms)
            continue;
        status result = key_index_find(generation->index, lookup.suspects, lookup.count,
                                       compare_with_suspects, &lookup, &why);
        if (!is_ok(result))
            drop_failed(ingest, generation, result, &why);
    }
    if (lookup.has_match)
        ingest__doubt(sink, overtaken);
    else if (lookup.oldest_ms < ingest->forgotten.dropped_ms)
        ingest__doubt_unchecked(sink);
    sink->suspects.size = 0;
}

status ingest__note_suspect(struct ingest *ingest, struct ingest_sink *sink,
                            struct ingest_sighting sighting, size_t set, struct diag *diag)
{
    const struct key_entry entry = entry_of(sighting, set);
    if (time_of(&entry) >= ingest->forgotten.until_ms)
        return OK;
    if (sink->suspects.size + sizeof entry > memory_share(ingest))
        ingest__check_suspects(ingest, sink);
    buf_append(&sink->suspects, &entry, sizeof entry);
    return sink->suspects.failed == STATUS_OK ? OK : ingest__no_memory(diag);
}

void ingest__doubt_unchecked(struct ingest_sink *sink)
{
    ingest__doubt(sink, unchecked);
}
