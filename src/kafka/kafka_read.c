/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kafka_read.c - fetches messages, with librdkafka's consumer of single partitions.
 */
#include "kafka/kafka_internal.h"

enum { PARTITION_MAX = 1 << 20, START_WAKES = 4 };

struct visiting {
    struct kafka *kafka;
    const struct kafka_side *side;
    kafka_visit *visit;
    void *context;
    const struct kafka_handle *handle; /* of the last message */
    bool wakes;
    size_t count;
    uint64_t bytes;
};

/* --- partitions --- */

static status start_at(struct kafka *kafka, struct kafka_side *side,
                       const struct kafka_position *from, void *tag, struct diag *diag)
{
    size_t partition = (size_t)from->partition;
    struct kafka_handle *handle;
    ASSERT(tag != NULL && from->offset >= 0);
    if (from->partition < 0 || partition >= PARTITION_MAX)
        return FAIL(diag, INVALID, "a topic has no partition %d", from->partition);
    TRY(kafka__handle(kafka, side, from->topic, diag, &handle));
    if (partition >= handle->tag_count) {
        void **tags = mem_realloc(handle->tags, (partition + 1) * sizeof(*tags));
        if (tags == NULL)
            return FAIL(diag, NOMEM, "could not read a partition: no memory");
        while (handle->tag_count <= partition)
            tags[handle->tag_count++] = NULL;
        handle->tags = tags;
    }
    ASSERT(handle->tags[partition] == NULL);
    if (kafka->library.consume_start_queue(handle->topic, from->partition, from->offset,
                                           side->queue) != 0)
        return kafka__no_answer(kafka, "read a partition", kafka->library.last_error(), diag);
    handle->tags[partition] = tag;
    return OK;
}

static void stop_at(struct kafka *kafka, struct kafka_side *side, struct str topic,
                    int32_t partition)
{
    for (size_t i = 0; i < side->handle_count; i++) {
        struct kafka_handle *handle = &side->handles[i];
        if (!str_is(topic, handle->name) || (size_t)partition >= handle->tag_count ||
            handle->tags[partition] == NULL)
            continue;
        (void)kafka->library.consume_stop(handle->topic, partition);
        handle->tags[partition] = NULL;
    }
}

status kafka_start(struct kafka *kafka, const struct kafka_position *from, void *tag,
                   struct diag *diag)
{
    kafka->wakes_left = START_WAKES;
    return start_at(kafka, &kafka->reading, from, tag, diag);
}

void kafka_stop(struct kafka *kafka, struct str topic, int32_t partition)
{
    stop_at(kafka, &kafka->reading, topic, partition);
}

/* --- messages --- */

/* Before version 2.2, the library's thread of a broker sleeps for up to a second once the queue is
 * full, and when it has missed the start of a partition. Any request to that broker wakes it. */
static void wake_fetchers(struct kafka *kafka)
{
    const struct kafka_library *library = &kafka->library;
    const struct kafka_side *side = &kafka->reading;
    struct library_list *list = library->topic_partition_list_new(0);
    for (size_t i = 0; i < side->handle_count; i++)
        for (size_t p = 0; p < side->handles[i].tag_count; p++)
            if (side->handles[i].tags[p] != NULL)
                library->topic_partition_list_add(list, side->handles[i].name, (int32_t)p)->offset =
                    KAFKA_END;
    if (list->cnt > 0)
        (void)library->offsets_for_times(side->client, list, 1);
    library->topic_partition_list_destroy(list);
}

/* NULL: the partition is not started. */
static void *tag_of(struct visiting *v, const struct library_message *native)
{
    if (v->handle == NULL || v->handle->topic != native->rkt) {
        v->handle = NULL;
        for (size_t i = 0; i < v->side->handle_count && v->handle == NULL; i++)
            v->handle = v->side->handles[i].topic == native->rkt ? &v->side->handles[i] : NULL;
    }
    bool is_known = v->handle != NULL && (size_t)native->partition < v->handle->tag_count;
    return is_known ? v->handle->tags[native->partition] : NULL;
}

static enum kafka_event event_of(int error)
{
    if (error == LIBRARY_PARTITION_EOF)
        return KAFKA_AT_END;
    bool is_out = error == LIBRARY_AUTO_OFFSET_RESET || error == LIBRARY_OFFSET_OUT_OF_RANGE ||
                  error == LIBRARY_LOG_TRUNCATION;
    return is_out ? KAFKA_OUT_OF_RANGE : KAFKA_BROKEN;
}

static void take(struct library_message *native, void *context)
{
    struct visiting *v = context;
    const struct kafka_library *library = &v->kafka->library;
    struct kafka_message message = {.event = KAFKA_MESSAGE,
                                    .tag = tag_of(v, native),
                                    .offset = native->offset,
                                    .key = {native->key, native->key_len},
                                    .value = {native->payload, native->len},
                                    .native = native};
    if (v->wakes) /* the queue is empty now: the library has taken all of it for this call */
        wake_fetchers(v->kafka);
    v->wakes = false;
    if (native->err == 0) {
        message.time_ms = library->message_timestamp(native, NULL);
    } else {
        message.event = event_of(native->err);
        message.value = str_from(native->payload != NULL ? (const char *)native->payload
                                                         : library->err2str(native->err));
    }
    if (message.tag == NULL && message.event != KAFKA_BROKEN)
        return;
    v->count++;
    v->bytes += native->len + native->key_len;
    if (!v->visit(v->context, &message))
        library->yield(v->side->client);
}

size_t kafka_read(struct kafka *kafka, uint32_t wait_ms, kafka_visit *visit, void *context)
{
    const struct kafka_library *library = &kafka->library;
    struct visiting v = {kafka, &kafka->reading, visit, context};
    uint64_t waiting = library->queue_length(kafka->reading.queue);
    bool is_old = library->version() < LIBRARY_VERSION_QUEUE_BACKOFF;
    v.wakes = is_old && (waiting >= KAFKA_QUEUE_MESSAGES / 2 ||
                         waiting * kafka->message_bytes >= kafka->queue_bytes / 2);
    (void)library->poll(kafka->reading.client, 0);
    (void)library->consume_callback_queue(kafka->reading.queue, (int)wait_ms, take, &v);
    if (is_old && kafka->wakes_left > 0) {
        kafka->wakes_left--;
        wake_fetchers(kafka);
    }
    if (v.count > 0)
        kafka->message_bytes = v.bytes / v.count;
    return v.count;
}

struct peeking {
    kafka_visit *visit;
    void *context;
};

static bool ignore(void *context, const struct kafka_message *message)
{
    (void)context;
    (void)message;
    return true;
}

static bool take_one(void *context, const struct kafka_message *message)
{
    const struct peeking *peeking = context;
    (void)peeking->visit(peeking->context, message);
    return false;
}

status kafka_peek(struct kafka *kafka, const struct kafka_position *at, kafka_visit *visit,
                  void *context, struct diag *diag)
{
    enum { STEP_MS = 20, TIMED_OUT = -185 };
    struct peeking peeking = {visit, context};
    struct visiting v = {kafka, &kafka->asking, take_one, &peeking};
    struct visiting leftovers = {kafka, &kafka->asking, ignore};
    /* The library would fetch nothing for a second if it found its queue full. */
    (void)kafka->library.consume_callback_queue(kafka->asking.queue, 0, take, &leftovers);
    TRY(start_at(kafka, &kafka->asking, at, kafka, diag));
    /* A step also ends early for what an earlier fetch has brought since. */
    for (int step = 1; step <= KAFKA_WAIT_MS / STEP_MS && v.count == 0; step++) {
        struct kafka_position end = *at;
        (void)kafka->library.consume_callback_queue(kafka->asking.queue, STEP_MS, take, &v);
        /* The library's thread may have missed the start. A request wakes it. */
        if (v.count == 0 && (step == 1 || step == 4) &&
            !is_ok(kafka_find(kafka, KAFKA_END, &end, 1, NULL)))
            break;
    }
    stop_at(kafka, &kafka->asking, at->topic, at->partition);
    return v.count > 0 ? OK : kafka__no_answer(kafka, "read from Kafka", TIMED_OUT, diag);
}

bool kafka_header(const struct kafka *kafka, const struct kafka_message *message, size_t index,
                  struct str *out_name, struct str *out_value)
{
    rd_kafka_headers_t *headers;
    const void *value;
    const char *name;
    size_t size;
    if (kafka->library.message_headers(message->native, &headers) != 0 ||
        kafka->library.header_get_all(headers, index, &name, &value, &size) != 0)
        return false;
    *out_name = str_from(name);
    *out_value = (struct str){value, size};
    return true;
}
