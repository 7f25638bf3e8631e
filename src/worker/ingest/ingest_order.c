/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_order.c - notices that the messages of one key come from several partitions.
 *
 * Kafka orders only a partition. When partitions are added, most keys move, and a backlog is then
 * read with their new messages before their old ones. So the task remembers where and when each key
 * came last, and leaves out an older message from elsewhere.
 *
 * That memory is bounded, so the pipeline also says that rows may be old. Of too many keys it keeps
 * those with the smallest hashes, which is a sample of all. ingest_recall.c fills it in a new task.
 */
#include "worker/ingest/ingest_internal.h"

enum { WAYS = 4, MEMORY_SHARE = 32, BYTES_MOST = 16 << 20, PLACE_BITS = 20 };

static const char unordered[] =
    "messages of one key lie in several partitions or topics, as after partitions were added, so "
    "rows may be old; the later time has won wherever a task remembered both";

static const char unknown_order[] =
    "a task began with a backlog, and Pulsar had deleted later messages of other partitions; if "
    "a key has changed its partition, its row may be old. Give the namespace a retention";

struct ingest_sighting {
    uint64_t key;                       /* a hash; 0: the slot is free */
    uint64_t place : PLACE_BITS;        /* a hash of the topic, plus the partition */
    uint64_t time_ms : 64 - PLACE_BITS; /* until the year 2527 */
};

/* NULL: the key is not in the sample. */
static struct ingest_sighting *slot_of(const struct ingest_order *order, struct hash128 hash)
{
    struct ingest_sighting *set = &order->slots[hash.high % order->set_count * WAYS], *most = set;
    for (size_t i = 0; i < WAYS; i++) {
        if (set[i].key == hash.low || set[i].key == 0)
            return &set[i];
        most = set[i].key > most->key ? &set[i] : most;
    }
    return most->key > hash.low ? most : NULL;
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
    if (last != NULL && (last->key != then.key || last->time_ms < then.time_ms))
        *last = then;
    return OK;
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
    if (message->source != NULL && message->time_ms >= 0 &&
        message->time_ms < message->source->gone_ms)
        ingest__doubt(sink, unknown_order);
    TRY(hash_row(ingest, sink, message, row, key, &ingest->scrap, diag, &hash));
    const struct ingest_sighting now = sighting_of(message, hash);
    struct ingest_sighting *last = slot_of(&ingest->order, hash);
    if (last == NULL)
        return OK;
    if (last->key == now.key && last->place != now.place && last->time_ms >= now.time_ms) {
        ingest__doubt(sink, unordered);
        /* A row that moves to another topic is deleted and created in the same millisecond. */
        *out_is_outdone = last->time_ms > now.time_ms || (deletes && ingest__reads_events(ingest));
    }
    if (!*out_is_outdone)
        *last = now;
    return OK;
}
