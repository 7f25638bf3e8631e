/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_replay_rows.c - the replay of a pipeline with a key.
 *
 * The messages of one row must be taken in their order, which the files of the rejected table need
 * not have. So the replay goes in parts by the ids of rows. A part fits into memory, is sorted, and
 * is one commit, which deletes all messages of these rows and adds those that are rejected again.
 *
 * If another task has changed one of the rows meanwhile, the commit would delete other messages
 * than were read. Then the task starts over.
 */
#include "worker/ingest/ingest_internal.h"

#include <stdlib.h>

enum { BUCKET_BITS = 12, BUCKETS = 1 << BUCKET_BITS, ROW_BYTES = 512, KEPT_BYTES = 1 << 20 };

struct part {
    struct ingest *ingest;
    uint64_t *bytes;   /* of the messages in each bucket */
    size_t first, end; /* its buckets */
    struct arena arena;
    struct buf messages; /* struct ingest_stored[] */
};

static size_t bucket_of(const struct ingest_stored *stored)
{
    return stored->id.hash.high >> (64 - BUCKET_BITS);
}

static status measure(void *context, const struct ingest_stored *stored, struct diag *diag)
{
    const struct ingest_message *m = &stored->message;
    (void)diag;
    ((struct part *)context)->bytes[bucket_of(stored)] +=
        ROW_BYTES + m->key.size + m->value.size + m->headers.size;
    return OK;
}

static status collect(void *context, const struct ingest_stored *stored, struct diag *diag)
{
    struct part *part = context;
    struct ingest_stored kept = *stored;
    if (bucket_of(stored) < part->first || bucket_of(stored) >= part->end)
        return OK;
    TRY(ingest__keep(&stored->message, true, &part->arena, diag, &kept.message));
    buf_append(&part->messages, &kept, sizeof kept);
    return buf_finish(&part->messages, "the messages to replay", diag);
}

static int by_offset(const void *left, const void *right)
{
    const struct ingest_message *a = &((const struct ingest_stored *)left)->message;
    const struct ingest_message *b = &((const struct ingest_stored *)right)->message;
    int order = str_cmp(a->topic, b->topic);
    if (order != 0 || a->partition != b->partition)
        return order != 0 ? order : a->partition < b->partition ? -1 : 1;
    return (a->offset > b->offset) - (a->offset < b->offset);
}

static status take_part(struct part *part, struct diag *diag)
{
    struct ingest *ingest = part->ingest;
    arena_reset(&part->arena);
    buf_init(&part->messages, &part->arena, SIZE_MAX);
    TRY(ingest__missing_visit(ingest, collect, part, diag));
    struct ingest_stored *all = BUF_ITEMS(part->messages, struct ingest_stored);
    size_t count = BUF_COUNT(part->messages, struct ingest_stored);
    if (count > 0)
        qsort(all, count, sizeof *all, by_offset);
    ingest->replay = (struct ingest_replay){.is_running = true, .count = count};
    for (size_t i = 0; i < count; i++) {
        ingest->replay.print += all[i].print;
        TRY(ingest__missing_clear(ingest, &all[i].id, diag));
    }
    for (size_t i = 0; i < count; i++) {
        arena_rewind(&ingest->scrap, KEPT_BYTES);
        TRY(ingest__take(ingest, &all[i].message, diag));
    }
    ingest->replay.ends = part->end == BUCKETS ? ingest->replay_wanted : 0;
    return ingest__commit(ingest, diag);
}

static status take_parts(struct part *part, struct diag *diag)
{
    struct worker_task *task = part->ingest->task;
    TRY(ingest__missing_visit(part->ingest, measure, part, diag));
    for (; part->first < BUCKETS; part->first = part->end) {
        uint64_t bytes = part->bytes[part->end++];
        while (part->end < BUCKETS && bytes + part->bytes[part->end] <= task->memory_bytes / 8)
            bytes += part->bytes[part->end++];
        worker_task_progress(task, "replays", part->first * 100 / BUCKETS, 100, "percent");
        TRY(take_part(part, diag));
    }
    return OK;
}

status ingest__replay_rows(struct ingest *ingest, struct diag *diag)
{
    struct part part = {.ingest = ingest, .bytes = mem_zalloc(BUCKETS * sizeof *part.bytes)};
    if (part.bytes == NULL)
        return ingest__no_memory(diag);
    arena_init(&part.arena, allocator_heap(), ingest->task->memory_bytes / 2);
    status result = take_parts(&part, diag);
    arena_deinit(&part.arena);
    mem_free(part.bytes);
    return result;
}
