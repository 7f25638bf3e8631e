/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reader.c - the library's reader of one partition.
 *
 * The library limits a reader's queue in messages, not in bytes. The broker tells only their
 * compressed size. So the first reader has a short queue, and another one is opened whenever the
 * size of the messages is far from what the queue was made for.
 */
#include "base/buf.h"
#include "io/pulsar/pulsar_internal.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    QUEUE_LEAST = 4,
    QUEUE_MOST = 50000,
    QUEUE_SLACK = 3,            /* times which it may be too long or too short */
    QUEUED_MESSAGE_BYTES = 700, /* what the library needs beside the content */
    RECENT_LEAST = 16,
    OPEN_AGAIN_MS = 1000,
    COMPACTED_WAIT_MS = 5000
};
/* The fields of Pulsar's MessageIdData, which is the only way to the numbers of an id. */
enum { LEDGER_TAG = 1 << 3, ENTRY_TAG = 2 << 3, INDEX_TAG = 4 << 3, BATCH_SIZE_TAG = 6 << 3 };

/* --- the reader --- */

static uint64_t share_of(const struct pulsar *pulsar)
{
    return pulsar->options.ahead_bytes / PULSAR_STARTED_COUNT(pulsar);
}

static int queue_size(const struct pulsar *pulsar, uint64_t message_bytes)
{
    uint64_t fitting = share_of(pulsar) / (message_bytes + QUEUED_MESSAGE_BYTES);
    return (int)u64_min(u64_max(fitting, QUEUE_LEAST), QUEUE_MOST);
}

static size_t put_field(uint8_t *out, uint8_t tag, int64_t value)
{
    size_t size = 0;
    out[size++] = tag;
    for (uint64_t rest = (uint64_t)value; size == 1 || rest > 0; rest >>= 7)
        out[size++] = (uint8_t)((rest & 0x7f) | (rest > 0x7f ? 0x80 : 0));
    return size;
}

/* It begins behind the id. NULL: `refusal` says why there is none. */
static void *create_reader(struct pulsar *pulsar, const struct pulsar_partition *p, const void *id,
                           int queue_messages, bool reads_compacted)
{
    const struct pulsar_library *call = &pulsar->call;
    struct str path = pulsar__path(pulsar, p, "%s", "");
    struct str topic = path.data == NULL
                           ? path
                           : arena_printf(&pulsar->scrap, "persistent://%.*s%s",
                                          STR_ARG(pulsar->options.namespace), path.data);
    void *reader = NULL;
    if (topic.data == NULL) {
        (void)snprintf(pulsar->refusal, sizeof(pulsar->refusal), "no memory for a reader");
        return NULL;
    }
    void *settings = call->reader_configuration_create();
    call->reader_configuration_set_receiver_queue_size(settings, queue_messages);
    call->reader_configuration_set_read_compacted(settings, reads_compacted);
    int result = call->client_create_reader(pulsar->client, topic.data, id, settings, &reader);
    call->reader_configuration_free(settings);
    pulsar->refusal[0] = '\0';
    if (result == 0)
        return reader;
    pulsar->opens_ms = pulsar__now_ms() + OPEN_AGAIN_MS;
    (void)snprintf(pulsar->refusal, sizeof(pulsar->refusal),
                   "the brokers %.*s give no reader for %s: %s; check their address, and the login",
                   STR_ARG(str_cut(pulsar->options.brokers, 150)), path.data + 1,
                   call->result_str(result));
    return NULL;
}

void pulsar__open_reader(struct pulsar *pulsar, struct pulsar_partition *p)
{
    uint8_t bytes[24];
    size_t size = put_field(bytes, LEDGER_TAG, p->told.ledger);
    size += put_field(bytes + size, ENTRY_TAG, p->told.entry - 1);
    p->queue_size = p->message_bytes == 0 ? QUEUE_LEAST : queue_size(pulsar, p->message_bytes);
    p->next = p->told;
    void *id = pulsar->call.message_id_deserialize(bytes, (uint32_t)size);
    p->reader = create_reader(pulsar, p, id, p->queue_size, false);
    pulsar->call.message_id_free(id);
    p->heard_ms = pulsar__now_ms();
}

void pulsar__close_reader(struct pulsar *pulsar, struct pulsar_partition *p)
{
    if (p->fetched.message != NULL)
        pulsar->call.message_free(p->fetched.message);
    if (p->reader != NULL) {
        pulsar->call.reader_close_async(p->reader, NULL, NULL);
        pulsar->call.reader_free(p->reader);
    }
    p->reader = p->fetched.message = NULL;
}

/* --- fetching --- */

static bool read_id(struct str bytes, struct pulsar_fetched *out)
{
    struct cursor at = cursor_of(bytes);
    int64_t index = -1, batch_size = 0;
    out->at = pulsar__at(-1, -1, 0);
    while (cursor_left(&at) > 0 && !at.failed) {
        uint8_t tag = cursor_u8(&at);
        int64_t value = (int64_t)cursor_varint(&at);
        if (tag % 8 != 0) /* the id of a message's first chunk */
            (void)cursor_bytes(&at, (size_t)value);
        out->at.ledger = tag == LEDGER_TAG ? value : out->at.ledger;
        out->at.entry = tag == ENTRY_TAG ? value : out->at.entry;
        index = tag == INDEX_TAG ? value : index;
        batch_size = tag == BATCH_SIZE_TAG ? value : batch_size;
    }
    out->at.index = (int32_t)i64_max(index, 0);
    out->batch_size = index < 0 ? 1 : (int32_t)batch_size;
    return !at.failed && out->at.ledger >= 0 && out->at.entry >= 0 && out->at.entry < INT64_MAX &&
           out->at.index < out->batch_size;
}

bool pulsar__fetch(struct pulsar *pulsar, struct pulsar_partition *p, int wait_ms)
{
    const struct pulsar_library *call = &pulsar->call;
    void *message = NULL;
    int size = 0;
    if (p->reader == NULL || call->reader_read_next_with_timeout(p->reader, &message, wait_ms) != 0)
        return true;
    void *id = call->message_get_message_id(message);
    char *bytes = call->message_id_serialize(id, &size);
    bool is_usable = read_id((struct str){bytes, (size_t)size}, &p->fetched);
    free(bytes); /* it is from the library's malloc */
    call->message_id_free(id);
    if (is_usable)
        p->fetched.message = message;
    else
        call->message_free(message);
    return is_usable;
}

void pulsar__release(struct pulsar *pulsar, struct pulsar_partition *p)
{
    p->recent.bytes += pulsar->call.message_get_length(p->fetched.message);
    pulsar->call.message_free(p->fetched.message);
    p->fetched.message = NULL;
    if (++p->recent.messages < u64_max(RECENT_LEAST, (uint64_t)p->queue_size) &&
        p->recent.bytes < share_of(pulsar))
        return;
    p->message_bytes = p->recent.bytes / p->recent.messages + 1;
    p->recent.bytes = p->recent.messages = 0;
    int fitting = queue_size(pulsar, p->message_bytes);
    if (fitting > QUEUE_SLACK * p->queue_size || p->queue_size > QUEUE_SLACK * fitting)
        pulsar__close_reader(pulsar, p);
}

status pulsar__first_compacted(struct pulsar *pulsar, const struct pulsar_partition *partition,
                               struct diag *diag, struct source_position *out)
{
    struct pulsar_partition trial = {
        .reader = create_reader(pulsar, partition, pulsar->call.message_id_earliest(), 1, true)};
    if (trial.reader == NULL)
        return FAIL(diag, UNAVAILABLE, "%s", pulsar->refusal);
    bool has_one =
        pulsar__fetch(pulsar, &trial, COMPACTED_WAIT_MS) && trial.fetched.message != NULL;
    *out = has_one ? trial.fetched.at : (struct source_position){0};
    pulsar__close_reader(pulsar, &trial);
    return OK;
}
