/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_order.c - notices that the messages of one key come from several partitions.
 *
 * Kafka orders only a partition. When partitions are added, most keys move, and a backlog is then
 * read with their new messages before their old ones. So the task remembers where and when each key
 * came last, and leaves out an older message from elsewhere.
 *
 * That memory is bounded. Its oldest messages go to the disk first (ingest_forgotten.c), since they
 * outdo the fewest others. ingest_recall.c fills it in a new task.
 */
#include "worker/ingest/ingest_internal.h"

enum { WAYS = 16, MEMORY_SHARE = 32, BYTES_MOST = 16 << 20 };

static const char unordered[] =
    "messages of one key are in several partitions or topics, as after partitions were added, so "
    "rows may be old; the later time has won wherever a task remembered both";

static const char unknown_order[] =
    "a task began with a backlog, and the broker had deleted later messages of other partitions; "
    "if a key has changed its partition, its row may be old";

/* The slot of the key, or else a free one, or else that of the oldest message. */
static struct ingest_sighting *slot_of(const struct ingest_order *order, size_t set, uint64_t key)
{
    struct ingest_sighting *slots = &order->slots[set * WAYS], *oldest = slots;
    for (size_t i = 0; i < WAYS; i++) {
        if (slots[i].key == key || slots[i].key == 0)
            return &slots[i];
        oldest = slots[i].time_ms < oldest->time_ms ? &slots[i] : oldest;
    }
    return oldest;
}

static void remember(struct ingest *ingest, size_t set, struct ingest_sighting *slot,
                     struct ingest_sighting sighting)
{
    bool is_taken = slot->key != 0 && slot->key != sighting.key;
    bool replaces = !is_taken || slot->time_ms <= sighting.time_ms;
    if (is_taken)
        ingest__forget(ingest, replaces ? *slot : sighting, set);
    if (replaces)
        *slot = sighting;
}

static status make_slots(struct ingest *ingest, struct diag *diag)
{
    struct ingest_order *order = &ingest->order;
    if (order->slots != NULL)
        return OK;
    uint64_t bytes = u64_min(ingest->task->memory_bytes / MEMORY_SHARE, BYTES_MOST);
    order->set_count = bytes / (WAYS * sizeof *order->slots) + 1;
    order->slots = mem_zalloc(order->set_count * WAYS * sizeof *order->slots);
    return order->slots == NULL ? ingest__no_memory(diag) : OK;
}

/* A message, and the slot of its key. */
struct meeting {
    struct ingest_sighting now, *last;
    size_t set;
};

/* Not a variable: without optimization, gcc would not see that a masked value fits its field. */
#define TIME_MAX ((UINT64_C(1) << INGEST_TIME_BITS) - 1)

static struct meeting meet(const struct ingest *ingest, const struct ingest_message *message,
                           struct hash128 hash)
{
    uint64_t place = hash128(message->topic, 0).low + (uint64_t)message->partition;
    uint64_t time = u64_min((uint64_t)i64_max(message->time_ms, 0), TIME_MAX);
    struct meeting meeting = {
        {hash.low | 1, place & (UINT64_MAX >> INGEST_TIME_BITS), time & TIME_MAX},
        .set = hash.high % ingest->order.set_count};
    meeting.last = slot_of(&ingest->order, meeting.set, meeting.now.key);
    return meeting;
}

static bool is_out_of_order(struct meeting m)
{
    return m.last->key == m.now.key && m.last->place != m.now.place &&
           m.last->time_ms >= m.now.time_ms;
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
    return OK;
}

/* --- messages that change no row now --- */

static void remember_if_later(struct ingest *ingest, struct meeting m)
{
    if (m.last->key != m.now.key || m.last->time_ms < m.now.time_ms)
        remember(ingest, m.set, m.last, m.now);
}

status ingest__note_order_of_id(struct ingest *ingest, const struct ingest_message *message,
                                const struct ingest_id *id, struct diag *diag)
{
    if (!id->is_row)
        return OK;
    TRY(make_slots(ingest, diag));
    remember_if_later(ingest, meet(ingest, message, id->hash));
    return OK;
}

static status recall_row(struct ingest *ingest, struct ingest_sink *sink,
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
    remember_if_later(ingest, meet(ingest, message, hash));
    return OK;
}

status ingest__recall_order(struct ingest *ingest, struct ingest_sink *sink,
                            const struct ingest_message *message, struct arena *arena,
                            struct diag *diag)
{
    struct ingest_id id;
    status result = recall_row(ingest, sink, message, arena, diag);
    if (result.code != STATUS_INVALID)
        return result;
    diag_reset(diag); /* the message was rejected when it was first read */
    TRY(ingest__identify(ingest, message, arena, diag, &id));
    return ingest__note_order_of_id(ingest, message, &id, diag);
}

/* --- changes of rows --- */

/* A later message of this key may have been taken, although the memory does not have it. */
static status doubt_memory(struct ingest *ingest, struct ingest_sink *sink,
                           const struct ingest_topic *topic, struct meeting m, struct diag *diag)
{
    if (topic == NULL)
        return OK;
    if ((int64_t)m.now.time_ms < topic->gone_ms)
        ingest__doubt(sink, unknown_order);
    if ((int64_t)m.now.time_ms < topic->unread_ms)
        ingest__doubt_unchecked(sink);
    return ingest__note_suspect(ingest, sink, m.now, m.set, diag);
}

/* A change removes the rejected messages of its row, and one of them may be later. */
static status check_rejected(struct ingest *ingest, struct ingest_sink *sink,
                             const struct ingest_message *message, const struct ingest_id *id,
                             struct diag *diag)
{
    if (!ingest->missing.is_followed || !id->is_row)
        return OK;
    const struct meeting m = meet(ingest, message, id->hash);
    if (is_out_of_order(m))
        ingest__doubt(sink, unordered);
    return doubt_memory(ingest, sink, message->source, m, diag);
}

status ingest__check_order(struct ingest *ingest, struct ingest_sink *sink,
                           const struct ingest_message *message, const struct ingest_decoded *row,
                           struct str key, struct diag *diag, bool *out_is_outdone)
{
    bool deletes = row->record.action == FORMAT_DELETE;
    struct hash128 hash;
    if (message->source != NULL && ingest__has_one_topic(ingest, sink) &&
        BUF_COUNT(message->source->partitions, struct ingest_partition *) == 1) {
        ingest__recall_later(ingest, sink, message);
        return OK;
    }
    TRY(make_slots(ingest, diag));
    TRY(ingest__recall(ingest, sink, message, diag));
    TRY(check_rejected(ingest, sink, message, &row->id, diag));
    TRY(hash_row(ingest, sink, message, row, key, &ingest->scrap, diag, &hash));
    const struct meeting m = meet(ingest, message, hash);
    if (is_out_of_order(m)) {
        ingest__doubt(sink, unordered);
        /* A row that moves to another topic is deleted and created in the same millisecond. */
        *out_is_outdone =
            m.last->time_ms > m.now.time_ms || (deletes && ingest__reads_events(ingest));
    }
    if (*out_is_outdone)
        return OK;
    TRY(doubt_memory(ingest, sink, message->source, m, diag));
    remember(ingest, m.set, m.last, m.now);
    return OK;
}
