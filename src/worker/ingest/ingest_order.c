/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_order.c - notices that the messages of one key come from several partitions.
 *
 * Kafka orders only a partition. When partitions are added, most keys move, and a backlog is then
 * read with their new messages before their old ones. So the task remembers where and when each key
 * came last, and leaves out an older message from elsewhere.
 *
 * That memory is bounded, and ends with the task. So the pipeline also says that rows may be old.
 * Of too many keys it keeps those with the smallest hashes, which is a sample of all.
 */
#include "worker/ingest/ingest_internal.h"

enum { WAYS = 4, MEMORY_SHARE = 32, BYTES_MOST = 16 << 20, PLACE_BITS = 20 };

static const char unordered[] =
    "messages of one key lie in several partitions or topics, as after partitions were added, so "
    "rows may be old; the later time has won wherever a task remembered both";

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

status ingest__check_order(struct ingest *ingest, struct ingest_sink *sink,
                           const struct ingest_message *message, struct str key, bool deletes,
                           struct diag *diag, bool *out_is_outdone)
{
    const uint64_t time_max = UINT64_MAX >> PLACE_BITS, place_max = (1u << PLACE_BITS) - 1;
    struct ingest_order *order = &ingest->order;
    if (message->source != NULL && ingest__has_one_topic(ingest, sink) &&
        BUF_COUNT(message->source->partitions, struct ingest_partition *) == 1)
        return OK;
    if (order->slots == NULL) {
        uint64_t bytes = u64_min(ingest->task->memory_bytes / MEMORY_SHARE, BYTES_MOST);
        order->set_count = bytes / (WAYS * sizeof *order->slots) + 1;
        if ((order->slots = mem_zalloc(order->set_count * WAYS * sizeof *order->slots)) == NULL)
            return ingest__no_memory(diag);
    }
    struct hash128 hash = hash128(key, hash128(sink->name, ingest->id_seed).low);
    hash.low |= 1;
    const struct ingest_sighting now = {
        hash.low, (hash128(message->topic, 0).low + (uint64_t)message->partition) & place_max,
        u64_min((uint64_t)i64_max(message->time_ms, 0), time_max) & time_max};
    struct ingest_sighting *last = slot_of(order, hash);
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
