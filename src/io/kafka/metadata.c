/* SPDX-License-Identifier: Apache-2.0 */
/*
 * metadata.c - asks for brokers, topics and the leaders of partitions.
 */
#include "io/kafka/kafka_internal.h"
#include "io/kafka/wire.h"

enum { NEXT_BROKER_MS = 250, UNKNOWN_TOPIC = 3, REFRESH_BYTES = 64 << 20 };

struct reading {
    struct kafka *kafka;
    struct cursor at;
    int16_t version;
    struct arena *arena;
    struct diag *diag;
};

static void send_request(struct kafka *kafka, struct kafka_broker *broker, const void *wants_all)
{
    struct link *link = &broker->asking;
    bool all = *(const bool *)wants_all;
    (void)link_begin(link, API_METADATA);
    wire_put(&link->out, 4, all ? -1 : (int64_t)KAFKA_TOPIC_COUNT(kafka));
    for (size_t i = 0; i < KAFKA_TOPIC_COUNT(kafka) && !all; i++)
        wire_put_text(&link->out, KAFKA_TOPICS(kafka)[i]->name);
    wire_put(&link->out, 1, 0); /* no topic is made */
    link_send(link);
}

/* One broker after the other joins the race, beginning with the one that answered last. */
static struct kafka_broker *ask_any(struct kafka *kafka, bool wants_all, uint64_t until_ms)
{
    const struct kafka_question question = {send_request, &wants_all, .one_is_enough = true};
    bool has_answer = false;
    kafka__new_question(kafka);
    for (size_t i = 0; !has_answer && (i == 0 || kafka__now_ms(kafka) < until_ms); i++) {
        struct kafka_broker *next = kafka->brokers[kafka->informant++ % kafka->broker_count];
        if (next->turn == TURN_NONE)
            next->turn = TURN_WANTED;
        has_answer =
            kafka__ask(kafka, &question, u64_min(until_ms, kafka__now_ms(kafka) + NEXT_BROKER_MS));
    }
    for (size_t i = 0; i < kafka->broker_count; i++) {
        if (kafka->brokers[i]->turn == TURN_ANSWERED) {
            kafka->informant = i;
            return kafka->brokers[i];
        }
    }
    return NULL;
}

static status no_memory(const struct reading *r)
{
    return FAIL(r->diag, NOMEM, "could not list the topics of Kafka: no memory");
}

static void read_brokers(struct reading *r)
{
    struct kafka *kafka = r->kafka;
    for (size_t i = 0; i < kafka->broker_count; i++)
        kafka->brokers[i]->is_listed = kafka->brokers[i]->id == KAFKA_NO_BROKER;
    for (size_t left = wire_count(&r->at, 12); left > 0; left--) {
        int32_t id = wire_i32(&r->at);
        struct str host = wire_text(&r->at);
        int32_t port = wire_i32(&r->at);
        (void)wire_text(&r->at); /* the rack */
        struct kafka_broker *broker = kafka__broker(kafka, id);
        if (broker == NULL && id >= 0)
            broker = kafka__add_broker(kafka, id);
        if (broker != NULL)
            broker->is_listed =
                link_aim(&broker->asking, host, port) && link_aim(&broker->fetching, host, port);
    }
}

static void skip_replicas(struct cursor *at)
{
    (void)wire_take(at, 4 * wire_count(at, 4));
}

static status read_topic(struct reading *r, struct kafka_topic *out)
{
    int16_t error = wire_i16(&r->at);
    struct str name = wire_text(&r->at);
    (void)wire_take(&r->at, 1);
    size_t count = wire_count(&r->at, 18);
    bool *has_leader = ARENA_ARRAY(r->arena, bool, count + 1);
    *out = (struct kafka_topic){.name = arena_copy(r->arena, name),
                                .error = error == 0 ? NULL : kafka_error_text(error),
                                .is_missing = error == UNKNOWN_TOPIC,
                                .partition_count = error == 0 ? count : 0,
                                .has_leader = has_leader};
    if (has_leader == NULL || out->name.data == NULL)
        return no_memory(r);
    for (size_t i = 0; i < count; i++) {
        (void)wire_i16(&r->at);
        int32_t number = wire_i32(&r->at), leader = wire_i32(&r->at);
        int32_t epoch = r->version >= 7 ? wire_i32(&r->at) : -1;
        for (int list = r->version >= 5 ? 3 : 2; list > 0; list--)
            skip_replicas(&r->at);
        const struct kafka_broker *broker = kafka__broker(r->kafka, leader);
        struct kafka_partition *known = kafka__partition(r->kafka, name, number);
        if (r->at.failed || number < 0 || (size_t)number >= count || broker == NULL ||
            !broker->is_listed)
            continue;
        has_leader[number] = true;
        if (known != NULL) {
            known->leader = leader;
            known->epoch = epoch;
        }
    }
    return OK;
}

static void forget_leaders(struct kafka *kafka)
{
    for (size_t t = 0; t < KAFKA_TOPIC_COUNT(kafka); t++)
        for (size_t p = 0; p < KAFKA_TOPICS(kafka)[t]->partition_count; p++)
            KAFKA_TOPICS(kafka)[t]->partitions[p].leader = KAFKA_NO_BROKER;
}

static status read_answer(struct reading *r, struct kafka_cluster *out)
{
    (void)wire_i32(&r->at);
    read_brokers(r);
    forget_leaders(r->kafka);
    struct str id = arena_copy(r->arena, wire_text(&r->at));
    (void)wire_i32(&r->at); /* the controller */
    size_t count = wire_count(&r->at, 9);
    struct kafka_topic *topics = ARENA_ARRAY(r->arena, struct kafka_topic, count + 1);
    if (topics == NULL || id.data == NULL)
        return no_memory(r);
    for (size_t i = 0; i < count; i++)
        TRY(read_topic(r, &topics[i]));
    *out = (struct kafka_cluster){id, topics, count};
    return OK;
}

status kafka__read_metadata(struct kafka *kafka, struct kafka_broker *broker, struct arena *arena,
                            struct diag *diag, struct kafka_cluster *out)
{
    struct reading r = {kafka, broker->answer, broker->asking.versions[API_METADATA], arena, diag};
    status result = read_answer(&r, out);
    if (is_ok(result) && r.at.failed) {
        link_fail(&broker->asking, "its metadata cannot be understood");
        result = kafka__no_answer(kafka, "reach Kafka", diag);
    }
    for (size_t i = kafka->broker_count; i > 0; i--)
        if (!kafka->brokers[i - 1]->is_listed)
            kafka__remove_broker(kafka, i - 1);
    return result;
}

static status describe(struct kafka *kafka, bool wants_all, uint64_t until_ms, struct arena *arena,
                       struct diag *diag, struct kafka_cluster *out)
{
    struct kafka_broker *broker = ask_any(kafka, wants_all, until_ms);
    return broker == NULL ? kafka__no_answer(kafka, "reach Kafka", diag)
                          : kafka__read_metadata(kafka, broker, arena, diag, out);
}

status kafka_describe(struct kafka *kafka, const struct str *names, size_t name_count,
                      struct arena *arena, struct diag *diag, struct kafka_cluster *out)
{
    struct kafka_known_topic *topic;
    for (size_t i = 0; i < name_count; i++)
        TRY(kafka__add_topic(kafka, names[i], diag, &topic));
    TRY(describe(kafka, name_count == 0, kafka__now_ms(kafka) + KAFKA_WAIT_MS, arena, diag, out));
    kafka->setup.error[0] = '\0';
    return OK;
}

void kafka__refresh(struct kafka *kafka, uint64_t until_ms)
{
    struct kafka_cluster ignored;
    struct arena arena;
    arena_init(&arena, allocator_heap(), REFRESH_BYTES);
    (void)is_ok(describe(kafka, false, until_ms, &arena, NULL, &ignored));
    arena_deinit(&arena);
}
