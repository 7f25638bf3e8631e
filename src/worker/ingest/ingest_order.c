/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_order.c - notices that the messages of one key come from several partitions.
 *
 * Kafka orders only a partition. When partitions are added, most keys move, and a backlog is then
 * read with their new messages before their old ones. So the task remembers where and when each key
 * came last, and leaves out an older message from elsewhere.
 *
 * That memory is bounded. It forgets the oldest messages first, since they outdo the fewest others.
 * ingest_recall.c fills it in a new task. The pipeline says that rows may be old if it meets a key
 * in two places, or if it has forgotten messages while it reads a backlog from before a partition
 * was added.
 */
#include "worker/ingest/ingest_internal.h"

enum { WAYS = 16, MEMORY_SHARE = 32, BYTES_MOST = 16 << 20, PLACE_BITS = 20, EARLY_OFFSETS = 100 };

static const char unordered[] =
    "messages of one key lie in several partitions or topics, as after partitions were added, so "
    "rows may be old; the later time has won wherever a task remembered both";

static const char forgotten[] =
    "messages are older than the beginning of another partition, as after partitions were added, "
    "and there are more keys than a task remembers; if a key has changed its partition, its row "
    "may be old";

static const char unknown_order[] =
    "a task began with a backlog, and the broker had deleted later messages of other partitions; "
    "if a key has changed its partition, its row may be old";

struct ingest_sighting {
    uint64_t key;                       /* a hash; 0: the slot is free */
    uint64_t place : PLACE_BITS;        /* a hash of the topic, plus the partition */
    uint64_t time_ms : 64 - PLACE_BITS; /* until the year 2527 */
};

/* The slot of the key, or else a free one, or else that of the oldest message. */
static struct ingest_sighting *slot_of(const struct ingest_order *order, struct hash128 hash)
{
    struct ingest_sighting *set = &order->slots[hash.high % order->set_count * WAYS], *oldest = set;
    for (size_t i = 0; i < WAYS; i++) {
        if (set[i].key == hash.low || set[i].key == 0)
            return &set[i];
        oldest = set[i].time_ms < oldest->time_ms ? &set[i] : oldest;
    }
    return oldest;
}

static void remember(struct ingest_order *order, struct ingest_sighting *slot,
                     struct ingest_sighting sighting)
{
    bool is_taken = slot->key != 0 && slot->key != sighting.key;
    if (is_taken)
        order->forgotten_ms =
            i64_max(order->forgotten_ms, (int64_t)u64_min(slot->time_ms, sighting.time_ms));
    if (!is_taken || slot->time_ms <= sighting.time_ms)
        *slot = sighting;
}

static status make_slots(struct ingest *ingest, struct diag *diag)
{
    struct ingest_order *order = &ingest->order;
    uint64_t bytes = u64_min(ingest->task->memory_bytes / MEMORY_SHARE, BYTES_MOST);
    order->set_count = bytes / (WAYS * sizeof *order->slots) + 1;
    order->slots = mem_zalloc(order->set_count * WAYS * sizeof *order->slots);
    return order->slots == NULL ? ingest__no_memory(diag) : OK;
}

static struct ingest_sighting sighting_of(const struct ingest_message *message, struct hash128 hash)
{
    const uint64_t time_max = UINT64_MAX >> PLACE_BITS, place_max = (1u << PLACE_BITS) - 1;
    return (struct ingest_sighting){
        hash.low, (hash128(message->topic, 0).low + (uint64_t)message->partition) & place_max,
        u64_min((uint64_t)i64_max(message->time_ms, 0), time_max) & time_max};
}

/* With routes, a recalled message may be for a table that is not loaded. A row's id needs none. */
static status hash_row(const struct ingest *ingest, const struct ingest_sink *sink,
                       const struct ingest_message *message, const struct ingest_decoded *row,
                       struct str key, struct arena *arena, struct diag *diag, struct hash128 *out)
{
    struct ingest_id id = {.is_row = false};
    if (ingest->definition.route_by.size > 0)
        TRY(ingest__row_id(ingest, message, row, arena, diag, &id));
    *out = id.is_row ? id.hash : hash128(key, hash128(sink->name, ingest->id_seed).low);
    out->low |= 1;
    return OK;
}

status ingest__recall_order(struct ingest *ingest, struct ingest_sink *sink,
                            const struct ingest_message *message, struct arena *arena,
                            struct diag *diag)
{
    struct ingest_decoded row;
    struct hash128 hash;
    struct buf key;
    buf_init(&key, arena, SIZE_MAX);
    TRY(ingest__decode(ingest, message, arena, diag, &row));
    if (row.record.action != FORMAT_ROW && row.record.action != FORMAT_DELETE)
        return OK;
    if (ingest->definition.route_by.size == 0)
        TRY(rows_key(sink->batch, &row.input, diag, &key));
    TRY(buf_finish(&key, "a key", diag));
    TRY(hash_row(ingest, sink, message, &row, buf_view(&key), arena, diag, &hash));
    const struct ingest_sighting then = sighting_of(message, hash);
    struct ingest_sighting *last = slot_of(&ingest->order, hash);
    if (last->key != then.key || last->time_ms < then.time_ms)
        remember(&ingest->order, last, then);
    return OK;
}

/* In any topic, a partition has a few messages before the others begin. But a message that the
 * task did not find at its start was held back, as by an open transaction. */
static bool is_early(const struct ingest_message *message)
{
    return message->offset < i64_min(EARLY_OFFSETS, ingest__partition_of(message)->first_end);
}

/* A later message of this key may have been taken, although the memory does not have it. */
static void doubt_memory(const struct ingest *ingest, struct ingest_sink *sink,
                         const struct ingest_message *message)
{
    const struct ingest_topic *topic = message->source;
    if (topic == NULL || message->time_ms < 0)
        return;
    if (message->time_ms < topic->gone_ms)
        ingest__doubt(sink, unknown_order);
    if (message->time_ms < ingest->order.forgotten_ms && !is_early(message) &&
        message->time_ms <
            (ingest__has_one_topic(ingest, sink) ? topic->grown_ms : ingest->order.grown_ms))
        ingest__doubt(sink, forgotten);
}

status ingest__check_order(struct ingest *ingest, struct ingest_sink *sink,
                           const struct ingest_message *message, const struct ingest_decoded *row,
                           struct str key, struct diag *diag, bool *out_is_outdone)
{
    bool deletes = row->record.action == FORMAT_DELETE;
    struct hash128 hash;
    if (message->source != NULL && ingest__has_one_topic(ingest, sink) &&
        BUF_COUNT(message->source->partitions, struct ingest_partition *) == 1)
        return OK;
    if (ingest->order.slots == NULL)
        TRY(make_slots(ingest, diag));
    TRY(ingest__recall(ingest, sink, message, diag));
    doubt_memory(ingest, sink, message);
    TRY(hash_row(ingest, sink, message, row, key, &ingest->scrap, diag, &hash));
    const struct ingest_sighting now = sighting_of(message, hash);
    struct ingest_sighting *last = slot_of(&ingest->order, hash);
    if (last->key == now.key && last->place != now.place && last->time_ms >= now.time_ms) {
        ingest__doubt(sink, unordered);
        /* A row that moves to another topic is deleted and created in the same millisecond. */
        *out_is_outdone = last->time_ms > now.time_ms || (deletes && ingest__reads_events(ingest));
    }
    if (!*out_is_outdone)
        remember(&ingest->order, last, now);
    return OK;
}
