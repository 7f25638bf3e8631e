/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fetch.c - fetches batches from the leaders of the started partitions.
 *
 * I1  Each broker has at most one answer in memory, and one fetch under way. That fetch is sent
 *     before the answer is visited, so the broker works meanwhile. Its answer waits in the socket.
 * I2  So a fetch may ask for an offset that the partition does not reach: it was stopped, or moved
 *     to another leader. Its part is then ignored (batches.h), and the next fetch is right again.
 */
#include "io/kafka/kafka_internal.h"
#include "io/kafka/wire.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    FETCH_WAIT_MS = 100,
    PARTITION_BYTES = 1 << 20,
    BROKER_BYTES_LEAST = 256 << 10,
    VISIT_BYTES = 256 << 10, /* after so many, kafka_read returns to its caller */
    KEEP_BYTES = 1 << 20,
    UNANSWERED_MAX = 5,
    REFRESH_WAIT_MS = 500,
    REFRESH_PAUSE_MS_MOST = 1000
};

status kafka_start(struct kafka *kafka, const struct kafka_position *from, void *tag,
                   struct diag *diag)
{
    struct kafka_partition *partition;
    TRY(kafka__add_partition(kafka, from, diag, &partition));
    ASSERT(tag != NULL && from->offset >= 0 && !partition->is_started);
    partition->is_started = true;
    partition->place = kafka_place_at(from->offset, tag);
    return OK;
}

void kafka_stop(struct kafka *kafka, struct str topic, int32_t number)
{
    struct kafka_partition *partition = kafka__partition(kafka, topic, number);
    if (partition != NULL)
        partition->is_started = false;
}

/* --- the request and its answer --- */

/* A broker sends the first batch even if it is larger than the limits. */
static struct wire_list begin_fetch(struct link *link, uint64_t bytes_max)
{
    int16_t version = link_begin(link, API_FETCH);
    wire_put(&link->out, 4, -1); /* not a replica */
    wire_put(&link->out, 4, FETCH_WAIT_MS);
    wire_put(&link->out, 4, 1); /* bytes to wait for */
    wire_put(&link->out, 4, (int64_t)u64_min(bytes_max, INT32_MAX));
    wire_put(&link->out, 1, 1); /* read committed */
    if (version >= 7) {
        wire_put(&link->out, 4, 0); /* no session */
        wire_put(&link->out, 4, -1);
    }
    return wire_list_begin(&link->out);
}

static void add_fetch(struct link *link, struct wire_list *list, const struct kafka_position *at,
                      int32_t epoch)
{
    wire_list_add(list, at->topic, at->partition);
    if (link->versions[API_FETCH] >= 9)
        wire_put(&link->out, 4, epoch);
    wire_put(&link->out, 8, at->offset);
    if (link->versions[API_FETCH] >= 5)
        wire_put(&link->out, 8, -1); /* only replicas say where their log begins */
    wire_put(&link->out, 4, PARTITION_BYTES);
}

static void end_fetch(struct link *link)
{
    if (link->versions[API_FETCH] >= 7)
        wire_put(&link->out, 4, 0); /* nothing for a session to forget */
    link_send(link);
}

static struct wire_walk begin_answer(struct link *link, struct cursor *at)
{
    (void)wire_i32(at);
    if (link->versions[API_FETCH] >= 7) {
        at->failed |= wire_i16(at) != 0; /* only sessions have errors */
        (void)wire_i32(at);
    }
    return wire_walk_begin(at);
}

static bool read_part(const struct link *link, struct cursor *at, struct arena *arena,
                      struct kafka_part *out)
{
    *out = (struct kafka_part){.error = wire_i16(at)};
    int64_t high = wire_i64(at), stable = wire_i64(at);
    out->end = stable >= 0 ? stable : high;
    if (link->versions[API_FETCH] >= 5)
        (void)wire_i64(at);
    out->aborted_count = wire_count(at, 16);
    if (out->aborted_count > 0) {
        out->aborted = ARENA_ARRAY(arena, struct kafka_abort, out->aborted_count);
        for (size_t i = 0; i < out->aborted_count && out->aborted != NULL; i++) {
            out->aborted[i].producer = wire_i64(at);
            out->aborted[i].first = wire_i64(at);
        }
        if (out->aborted == NULL)
            at->failed = true;
        else
            qsort(out->aborted, out->aborted_count, sizeof(*out->aborted), kafka_abort_compare);
    }
    out->batches = wire_bytes(at);
    if (out->batches.data == NULL)
        out->batches = STR("");
    return !at->failed;
}

/* --- reading --- */

static bool is_wanted(const struct kafka_partition *partition)
{
    return partition->is_started && !partition->place.has_halted;
}

static size_t count_wanted(const struct kafka *kafka, int32_t leader)
{
    size_t count = 0;
    for (size_t t = 0; t < KAFKA_TOPIC_COUNT(kafka); t++) {
        const struct kafka_known_topic *topic = KAFKA_TOPICS(kafka)[t];
        for (size_t p = 0; p < topic->partition_count; p++)
            count += is_wanted(&topic->partitions[p]) && topic->partitions[p].leader == leader;
    }
    return count;
}

/* Adds those of the broker's partitions whose rank is in [from, to). */
static void add_wanted(struct kafka *kafka, struct kafka_broker *broker, struct wire_list *list,
                       size_t from, size_t to)
{
    size_t rank = 0;
    for (size_t t = 0; t < KAFKA_TOPIC_COUNT(kafka); t++) {
        const struct kafka_known_topic *topic = KAFKA_TOPICS(kafka)[t];
        for (size_t p = 0; p < topic->partition_count && rank < to; p++) {
            struct kafka_partition *each = &topic->partitions[p];
            if (!is_wanted(each) || each->leader != broker->id || rank++ < from)
                continue;
            each->asked_of = broker->id;
            each->asked = i64_max(each->ahead, kafka_place_wanted(&each->place));
            add_fetch(&broker->fetching, list,
                      &(struct kafka_position){topic->name, (int32_t)p, each->asked}, each->epoch);
        }
    }
}

/* The partitions take turns at being the first: the broker fills its answer in this order. */
static void fetch_from(struct kafka *kafka, struct kafka_broker *broker)
{
    struct link *link = &broker->fetching;
    size_t count = link->is_waiting ? 0 : count_wanted(kafka, broker->id), busy = 0;
    if (count == 0 || !link_is_ready(link))
        return;
    for (size_t i = 0; i < kafka->broker_count; i++)
        busy += kafka->brokers[i]->fetching.stage != LINK_CLOSED;
    size_t first = broker->fetch_count++ % count;
    broker->unanswered++;
    struct wire_list list =
        begin_fetch(link, u64_max(kafka->fetch_bytes / u64_max(busy, 1), BROKER_BYTES_LEAST));
    add_wanted(kafka, broker, &list, first, count);
    add_wanted(kafka, broker, &list, 0, first);
    end_fetch(link);
}

static struct kafka_partition *partition_of(const struct kafka_fetched *fetched)
{
    return &fetched->topic->partitions[fetched->partition];
}

void kafka__take_answer(struct kafka *kafka, struct kafka_broker *broker, struct cursor at)
{
    struct kafka_fetched one;
    arena_rewind(&broker->arena, KEEP_BYTES);
    buf_init(&broker->fetched, &broker->arena, SIZE_MAX);
    broker->visited = 0;
    for (struct wire_walk walk = begin_answer(&broker->fetching, &at);
         wire_walk_next(&walk) && read_part(&broker->fetching, &at, &broker->arena, &one.part);) {
        struct kafka_partition *partition = kafka__partition(kafka, walk.topic, walk.partition);
        if (partition == NULL || !is_wanted(partition) || partition->asked_of != broker->id)
            continue;
        one.topic = kafka__topic(kafka, walk.topic);
        one.partition = (size_t)walk.partition;
        one.part.asked = partition->asked;
        buf_append(&broker->fetched, &one, sizeof(one));
        if (kafka_error_passes(one.part.error) && partition->leader == broker->id)
            partition->leader = KAFKA_NO_BROKER;
    }
    if (at.failed)
        link_fail(&broker->fetching, "its answer to a fetch cannot be understood");
    else
        broker->unanswered = 0;
    const struct kafka_fetched *all = BUF_ITEMS(broker->fetched, struct kafka_fetched);
    size_t count = BUF_COUNT(broker->fetched, struct kafka_fetched);
    for (size_t i = 0; i < count; i++)
        if (all[i].part.asked == kafka_place_wanted(&partition_of(&all[i])->place))
            partition_of(&all[i])->ahead = kafka_part_ahead(&all[i].part);
    fetch_from(kafka, broker);
    for (size_t i = 0; i < count; i++)
        partition_of(&all[i])->ahead = -1;
}

bool kafka__visit_fetched(struct kafka *kafka, struct kafka_visitor *visitor)
{
    size_t bytes = 0;
    for (size_t i = 0; i < kafka->broker_count; i++) {
        struct kafka_broker *broker = kafka->brokers[i];
        struct kafka_fetched *all = BUF_ITEMS(broker->fetched, struct kafka_fetched);
        for (; broker->visited < BUF_COUNT(broker->fetched, *all); broker->visited++) {
            struct kafka_fetched *next = &all[broker->visited];
            struct kafka_partition *partition = partition_of(next);
            if (bytes >= VISIT_BYTES)
                return false;
            bytes += next->part.batches.size;
            if (partition->is_started && !kafka_part_visit(&next->part, &partition->place, visitor))
                return false;
        }
    }
    return true;
}

/* Metadata is asked for less and less often while a partition has no leader that answers. */
static void find_leaders(struct kafka *kafka)
{
    bool is_missing = count_wanted(kafka, KAFKA_NO_BROKER) > 0;
    for (size_t i = 0; i < kafka->broker_count && !is_missing; i++)
        is_missing = kafka->brokers[i]->fetching.failures > 0 &&
                     count_wanted(kafka, kafka->brokers[i]->id) > 0;
    if (!is_missing || kafka__now_ms(kafka) < kafka->refresh_ms)
        return;
    if (kafka__now_ms(kafka) > kafka->refresh_ms + REFRESH_PAUSE_MS_MOST)
        kafka->refresh_pause_ms = 0;
    kafka__refresh(kafka, kafka__now_ms(kafka) + REFRESH_WAIT_MS);
    kafka->refresh_pause_ms =
        u64_min(kafka->refresh_pause_ms + KAFKA_PAUSE_MS, REFRESH_PAUSE_MS_MOST);
    kafka->refresh_ms = kafka__now_ms(kafka) + kafka->refresh_pause_ms;
}

/* A broker that takes connections, but fails each fetch, would stop the reading without a word. */
static void report_failing(struct kafka *kafka, struct kafka_broker *broker,
                           struct kafka_visitor *visitor)
{
    if (broker->unanswered < UNANSWERED_MAX || broker->fetching.is_waiting)
        return;
    broker->unanswered = 0;
    for (size_t t = 0; t < KAFKA_TOPIC_COUNT(kafka); t++) {
        for (size_t p = 0; p < KAFKA_TOPICS(kafka)[t]->partition_count; p++) {
            struct kafka_partition *each = &KAFKA_TOPICS(kafka)[t]->partitions[p];
            if (is_wanted(each) && each->leader == broker->id) {
                (void)kafka_place_halt(&each->place, KAFKA_BROKEN, kafka->setup.error, visitor);
                return;
            }
        }
    }
}

size_t kafka_read(struct kafka *kafka, uint32_t wait_ms, kafka_visit *visit, void *context)
{
    struct kafka_visitor visitor = {visit, context, &kafka->unpacker};
    uint64_t until_ms = kafka__now_ms(kafka) + wait_ms;
    for (bool is_late = false;
         kafka__visit_fetched(kafka, &visitor) && visitor.count == 0 && !is_late;) {
        struct cursor at;
        is_late = kafka__now_ms(kafka) >= until_ms;
        find_leaders(kafka);
        kafka__tell_on(kafka);
        for (size_t i = 0; i < kafka->broker_count; i++)
            if (kafka->brokers[i]->id != KAFKA_NO_BROKER)
                fetch_from(kafka, kafka->brokers[i]);
        kafka__pump(kafka, true, until_ms);
        for (size_t i = 0; i < kafka->broker_count; i++)
            if (link_take(&kafka->brokers[i]->fetching, &at))
                kafka__take_answer(kafka, kafka->brokers[i], at);
        for (size_t i = 0; i < kafka->broker_count && visitor.count == 0; i++)
            report_failing(kafka, kafka->brokers[i], &visitor);
        if (visitor.count > 0)
            break;
    }
    return visitor.count;
}

/* --- peeking --- */

struct peeking {
    struct kafka_position at;
    struct kafka_place place;
    kafka_visit *visit;
    void *context;
};

static void send_peek(struct kafka *kafka, struct kafka_broker *broker, const void *context)
{
    const struct peeking *p = context;
    const struct kafka_position at = {p->at.topic, p->at.partition, kafka_place_wanted(&p->place)};
    struct wire_list list = begin_fetch(&broker->asking, 1);
    add_fetch(&broker->asking, &list, &at, kafka__partition(kafka, at.topic, at.partition)->epoch);
    end_fetch(&broker->asking);
}

static bool visit_one(void *context, const struct kafka_message *message)
{
    const struct peeking *peeking = context;
    (void)peeking->visit(peeking->context, message);
    return false;
}

/* False: the broker could not answer. */
static bool read_peek(struct kafka *kafka, struct kafka_broker *broker, struct peeking *peeking,
                      struct kafka_visitor *visitor)
{
    struct wire_walk walk = begin_answer(&broker->asking, &broker->answer);
    struct kafka_part part;
    struct arena arena;
    arena_init(&arena, allocator_heap(), UNPACK_BYTES_MAX);
    bool is_read =
        wire_walk_next(&walk) && read_part(&broker->asking, &broker->answer, &arena, &part);
    if (is_read) {
        part.asked = kafka_place_wanted(&peeking->place);
        (void)kafka_part_visit(&part, &peeking->place, visitor);
        if (part.error != 0)
            (void)snprintf(kafka->setup.error, LINK_ERROR_MAX, "%s", kafka_error_text(part.error));
    }
    arena_deinit(&arena);
    return is_read && part.error == 0;
}

status kafka_peek(struct kafka *kafka, const struct kafka_position *at, kafka_visit *visit,
                  void *context, struct diag *diag)
{
    struct peeking peeking = {*at, kafka_place_at(at->offset, kafka), visit, context};
    struct kafka_visitor visitor = {visit_one, &peeking, &kafka->unpacker};
    const struct kafka_question question = {send_peek, &peeking};
    uint64_t until_ms = kafka__now_ms(kafka) + KAFKA_WAIT_MS;
    struct kafka_partition *partition;
    TRY(kafka__add_partition(kafka, at, diag, &partition));
    do {
        struct kafka_broker *leader = kafka__broker(kafka, partition->leader);
        kafka__new_question(kafka);
        if (leader != NULL)
            leader->turn = TURN_WANTED;
        bool has_answer = leader != NULL && kafka__ask(kafka, &question, until_ms) &&
                          read_peek(kafka, leader, &peeking, &visitor);
        if (visitor.count > 0)
            return OK;
        if (!has_answer) {
            dial_wait(NULL, 0, KAFKA_PAUSE_MS);
            kafka__refresh(kafka, until_ms);
        }
    } while (kafka__now_ms(kafka) < until_ms);
    return kafka__no_answer(kafka, "read from Kafka", diag);
}
