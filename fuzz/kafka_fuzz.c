/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kafka_fuzz.c - any bytes as a broker's metadata, as its answer to a fetch, or as one batch with a
 * right checksum. Offsets rise, all that an event names can be read, and a halt is final.
 *
 * The first byte chooses among these three, and the version.
 */
#include "base/crc32c.h"
#include "base/hash.h"
#include "io/kafka/kafka_internal.h"
#include "io/kafka/wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct seen {
    int64_t next;
    bool has_halted;
    uint64_t hash, count;
};

static void touch(struct seen *seen, struct str bytes)
{
    if (bytes.size > 0)
        seen->hash = hash128(bytes, seen->hash).low;
}

static bool visit(void *context, const struct kafka_message *message)
{
    struct seen *seen = context;
    struct str headers = message->headers, name, value;
    ASSERT(!seen->has_halted && message->offset >= seen->next);
    seen->has_halted = message->event >= KAFKA_OUT_OF_RANGE;
    seen->next = message->offset + (message->event == KAFKA_MESSAGE);
    touch(seen, message->key);
    touch(seen, message->value);
    while (kafka_next_header(&headers, &name, &value)) {
        touch(seen, name);
        touch(seen, value);
    }
    return ++seen->count > 3;
}

static void as_batch(struct str input, struct kafka_visitor *visitor, struct arena *arena)
{
    struct kafka_abort aborted[] = {{0, 0}, {0, 5}, {1, 100}};
    struct kafka_place place = kafka_place_at(0, arena);
    struct buf batch;
    buf_init(&batch, arena, SIZE_MAX);
    buf_str(&batch, input);
    if (batch.size > 21 && batch.data[16] == 2) {
        wire_set(&batch, 8, 4, (int64_t)batch.size - 12);
        wire_set(&batch, 17, 4, crc32c(0, str_from_pos(input, 21)));
    }
    struct kafka_part part = {
        .batches = buf_view(&batch), .aborted = aborted, .aborted_count = COUNTOF(aborted)};
    while (!kafka_part_visit(&part, &place, visitor)) {
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct kafka_options options = {.env = env_linux(), .brokers = STR("unused")};
    struct kafka *kafka;
    struct kafka_cluster cluster;
    struct seen seen = {.next = 0};
    struct arena arena;
    if (size == 0)
        return 0;
    struct str input = {(const char *)data + 1, size - 1};
    arena_init(&arena, allocator_heap(), 64 << 20);
    ASSERT(is_ok(kafka_open(&options, NULL, &kafka)));
    ASSERT(is_ok(kafka_start(kafka, &(struct kafka_position){STR("t"), 0, 0}, &seen, NULL)));
    struct kafka_broker *broker = kafka__add_broker(kafka, 1);
    struct kafka_visitor visitor = {visit, &seen, &kafka->unpacker};
    broker->asking.versions[API_METADATA] = (int16_t)(4 + data[0] / 3 % 4);
    broker->fetching.versions[API_FETCH] = (int16_t)(4 + data[0] / 3 % 7);
    broker->answer = cursor_of(input);
    kafka__partition(kafka, STR("t"), 0)->asked_of = broker->id; /* no leader: nothing is sent */
    if (data[0] % 3 == 0) {
        as_batch(input, &visitor, &arena);
    } else if (data[0] % 3 == 1) {
        kafka__take_answer(kafka, broker, broker->answer);
        while (!kafka__visit_fetched(kafka, &visitor)) {
        }
    } else if (is_ok(kafka__read_metadata(kafka, broker, &arena, NULL, &cluster))) {
        for (size_t i = 0; i < cluster.topic_count; i++)
            touch(&seen, (struct str){(const char *)cluster.topics[i].has_leader,
                                      cluster.topics[i].partition_count});
    }
    kafka_close(kafka);
    arena_deinit(&arena);
    return 0;
}
