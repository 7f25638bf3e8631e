/* SPDX-License-Identifier: Apache-2.0 */
/*
 * read.c - fetches messages, with the library's consumer of single partitions.
 *
 * The library goes on behind a batch that it cannot read, but tells so first, in the same queue. So
 * each of its errors ends the reading, unless it is known to leave the next offset where it is.
 *
 * A thread of the library allocates each message, and the reader frees it. Freed one by one, they
 * would keep the two threads at the same lock of the allocator. So they are freed in batches.
 */
#include "io/env/env.h"
#include "io/kafka/kafka_internal.h"

#include <stdio.h>

enum { PARTITION_MAX = 1 << 20, PEEK_STEP_MS = 50, PEEK_MS_LEAST = 10000, PREFETCH_AHEAD = 4 };

struct visiting {
    struct kafka *kafka;
    struct kafka_client *client;
    source_visit *visit;
    void *context;
    const struct kafka_handle *handle; /* of the last message */
    size_t count;
};

/* --- partitions --- */

static status start_at(struct kafka_client *client, const struct source_place *from, void *tag,
                       struct diag *diag)
{
    size_t partition = (size_t)from->partition;
    struct kafka_handle *handle;
    ASSERT(tag != NULL);
    if (from->partition < 0 || partition >= PARTITION_MAX)
        return FAIL(diag, INVALID, "a topic has no partition %d", from->partition);
    TRY(kafka__handle(client, from->topic, diag, &handle));
    if (partition >= handle->tag_count) {
        void **tags = mem_realloc(handle->tags, (partition + 1) * sizeof(*tags));
        if (tags == NULL)
            return NO_MEMORY(diag);
        while (handle->tag_count <= partition)
            tags[handle->tag_count++] = NULL;
        handle->tags = tags;
    }
    ASSERT(handle->tags[partition] == NULL);
    if (rd_kafka_consume_start_queue(handle->topic, from->partition, from->position.offset,
                                     client->messages) != 0)
        return FAIL(diag, UNAVAILABLE, "could not read a partition: %s",
                    rd_kafka_err2str(rd_kafka_last_error()));
    handle->tags[partition] = tag;
    return OK;
}

void kafka__free_batch(struct kafka_client *client)
{
    for (size_t i = 0; i < client->batch_count; i++)
        if (client->batch[i] != NULL)
            rd_kafka_message_destroy(client->batch[i]);
    client->batch_at = client->batch_count = 0;
}

/* The partition may be started again, at another offset. */
static void drop_from_batch(struct kafka_client *client, const rd_kafka_topic_t *topic,
                            int32_t partition)
{
    for (size_t i = client->batch_at; i < client->batch_count; i++) {
        rd_kafka_message_t *native = client->batch[i];
        if (native == NULL || native->rkt != topic || native->partition != partition)
            continue;
        rd_kafka_message_destroy(native);
        client->batch[i] = NULL;
    }
}

static void stop_at(struct kafka_client *client, struct str topic, int32_t partition)
{
    for (size_t i = 0; i < client->handle_count; i++) {
        struct kafka_handle *handle = &client->handles[i];
        if (!str_is(topic, rd_kafka_topic_name(handle->topic)) ||
            (size_t)partition >= handle->tag_count || handle->tags[partition] == NULL)
            continue;
        (void)rd_kafka_consume_stop(handle->topic, partition);
        drop_from_batch(client, handle->topic, partition);
        handle->tags[partition] = NULL;
    }
}

status kafka__start(struct source *self, const struct source_place *from, void *tag,
                    struct diag *diag)
{
    struct kafka_handle *handle;
    TRY(kafka__handle(&kafka__of(self)->asking, from->topic, diag, &handle)); /* for its id */
    return start_at(&kafka__of(self)->reading, from, tag, diag);
}

void kafka__stop(struct source *self, struct str topic, int32_t partition)
{
    stop_at(&kafka__of(self)->reading, topic, partition);
}

/* --- messages --- */

/* NULL: the partition is not started. */
static void *tag_of(struct visiting *v, const rd_kafka_message_t *native)
{
    if (v->handle == NULL || v->handle->topic != native->rkt) {
        v->handle = NULL;
        for (size_t i = 0; i < v->client->handle_count && v->handle == NULL; i++)
            v->handle = v->client->handles[i].topic == native->rkt ? &v->client->handles[i] : NULL;
    }
    bool is_known = v->handle != NULL && (size_t)native->partition < v->handle->tag_count;
    return is_known ? v->handle->tags[native->partition] : NULL;
}

static bool is_out_of_range(rd_kafka_resp_err_t error)
{
    return error == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET ||
           error == RD_KAFKA_RESP_ERR_OFFSET_OUT_OF_RANGE ||
           error == RD_KAFKA_RESP_ERR__LOG_TRUNCATION;
}

/* A broker's refusal, or a topic that is away: the library asks for the same offset again. */
static bool is_asked_again(rd_kafka_resp_err_t error)
{
    return error >= RD_KAFKA_RESP_ERR_UNKNOWN || error == RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC ||
           error == RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION;
}

/* False: it is no event. */
static bool translate_error(struct kafka_client *client, const rd_kafka_message_t *native,
                            struct source_message *out)
{
    char text[KAFKA_ERROR_MAX];
    if (native->err == RD_KAFKA_RESP_ERR__PARTITION_EOF) {
        out->event = SOURCE_AT_END;
        out->next = out->at;
        out->value = STR(""); /* the library's text for the end is no doubt */
        return true;
    }
    out->event = is_out_of_range(native->err) ? SOURCE_OUT_OF_RANGE : SOURCE_BROKEN;
    (void)snprintf(text, sizeof(text), "%s%s",
                   out->event == SOURCE_BROKEN && !is_asked_again(native->err)
                       ? "a batch of messages is damaged: "
                       : "",
                   rd_kafka_message_errstr(native));
    kafka__note(client, text);
    out->value = str_from(client->error);
    return out->event == SOURCE_OUT_OF_RANGE || !is_asked_again(native->err);
}

/* False: the visitor wants no more. */
static bool take(struct visiting *v, rd_kafka_message_t *native)
{
    struct source_message message = {
        .event = SOURCE_MESSAGE,
        .tag = tag_of(v, native),
        .at = source_at_offset(native->offset),
        .next = source_at_offset(native->offset < INT64_MAX ? native->offset + 1 : -1),
        .key = {native->key, native->key_len},
        .value = {native->payload, native->len},
        .source = &v->kafka->base,
        .native = native};
    if (message.tag == NULL)
        return true;
    if (native->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
        message.time_ms = rd_kafka_message_timestamp(native, NULL);
        v->client->error[0] = '\0';
    } else if (!translate_error(v->client, native, &message)) {
        return true;
    }
    if (message.event == SOURCE_MESSAGE &&
        (!source_is_position(&message.at) || !source_is_position(&message.next))) {
        message.event = SOURCE_BROKEN;
        message.value = STR("a message has an offset that Kafka does not allow");
    }
    v->count++;
    return v->visit(v->context, &message);
}

/* The library would wait until a batch is full, so only a single message is waited for. */
static bool next_batch(struct kafka_client *client, uint32_t wait_ms)
{
    kafka__free_batch(client);
    ssize_t count =
        rd_kafka_consume_batch_queue(client->messages, 0, client->batch, KAFKA_BATCH_MAX);
    if (count <= 0 && wait_ms > 0)
        count = rd_kafka_consume_batch_queue(client->messages, (int)wait_ms, client->batch, 1);
    client->batch_count = count > 0 ? (size_t)count : 0;
    return count > 0;
}

/* Another core has written the message. */
static void prefetch(const struct kafka_client *client, size_t at)
{
    const rd_kafka_message_t *native = at < client->batch_count ? client->batch[at] : NULL;
    for (size_t i = 0; native != NULL && i < native->len && i < 256; i += 64)
        __builtin_prefetch((const char *)native->payload + i);
}

/* The loop ends after `ahead_bytes`, since the library may fetch more all the time. */
static void take_all(struct visiting *v, uint32_t wait_ms)
{
    struct kafka_client *client = v->client;
    uint64_t bytes = 0;
    while (
        bytes <= v->kafka->options.ahead_bytes &&
        (client->batch_at < client->batch_count || next_batch(client, bytes == 0 ? wait_ms : 0))) {
        rd_kafka_message_t *native = client->batch[client->batch_at++];
        if (native == NULL)
            continue;
        prefetch(client, client->batch_at + PREFETCH_AHEAD);
        bytes += native->len + native->key_len + KAFKA_QUEUED_MESSAGE_BYTES;
        if (!take(v, native))
            return;
    }
}

size_t kafka__read(struct source *self, uint32_t wait_ms, source_visit *visit, void *context)
{
    struct kafka *kafka = kafka__of(self);
    struct visiting v = {kafka, &kafka->reading, visit, context};
    (void)rd_kafka_poll(kafka->reading.native, 0);
    take_all(&v, wait_ms);
    return v.count;
}

struct peeking {
    source_visit *visit;
    void *context;
};

static bool take_one(void *context, const struct source_message *message)
{
    const struct peeking *peeking = context;
    (void)peeking->visit(peeking->context, message);
    return false;
}

status kafka__peek(struct source *self, const struct source_place *at, source_visit *visit,
                   void *context, struct diag *diag)
{
    struct kafka *kafka = kafka__of(self);
    struct env *env = env_linux();
    struct peeking peeking = {visit, context};
    struct visiting v = {kafka, &kafka->asking, take_one, &peeking};
    uint64_t end_ns =
        env->ops->monotonic_ns(env) + (uint64_t)i64_max(kafka->wait_ms, PEEK_MS_LEAST) * 1000000;
    /* What an earlier peek has left would count as a full queue. */
    while (next_batch(&kafka->asking, 0))
        continue;
    TRY(start_at(&kafka->asking, at, kafka, diag));
    while (v.count == 0 && env->ops->monotonic_ns(env) < end_ns)
        take_all(&v, PEEK_STEP_MS);
    stop_at(&kafka->asking, at->topic, at->partition);
    return v.count > 0
               ? OK
               : kafka__no_answer(kafka, "read from Kafka", RD_KAFKA_RESP_ERR__TIMED_OUT, diag);
}

bool kafka__header(const struct source_message *message, size_t index, struct str *out_name,
                   struct str *out_value)
{
    rd_kafka_headers_t *headers;
    const void *value;
    const char *name;
    size_t size;
    if (rd_kafka_message_headers(message->native, &headers) != RD_KAFKA_RESP_ERR_NO_ERROR ||
        rd_kafka_header_get_all(headers, index, &name, &value, &size) != RD_KAFKA_RESP_ERR_NO_ERROR)
        return false;
    *out_name = str_from(name);
    *out_value = (struct str){value, size};
    return true;
}
