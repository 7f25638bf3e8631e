/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kafka.c - opens and closes a client, keeps its brokers and topics, and waits for their answers.
 */
#include "io/kafka/kafka_internal.h"

enum { LASTING_BYTES = 64 << 20, TOPICS_MAX = 8192, TOPIC_NAME_MAX = 249, PARTITION_MAX = 1 << 20 };
enum { DEFAULT_PORT = 9092, FETCHED_BYTES = 256 << 20, STEP_MS = 25 };

static status no_memory(struct diag *diag)
{
    return FAIL(diag, NOMEM, "could not read from Kafka: no memory");
}

/* --- brokers --- */

struct kafka_broker *kafka__broker(const struct kafka *kafka, int32_t id)
{
    for (size_t i = 0; i < kafka->broker_count && id != KAFKA_NO_BROKER; i++)
        if (kafka->brokers[i]->id == id)
            return kafka->brokers[i];
    return NULL;
}

struct kafka_broker *kafka__add_broker(struct kafka *kafka, int32_t id)
{
    struct kafka_broker *broker =
        kafka->broker_count < KAFKA_BROKERS_MAX ? mem_zalloc(sizeof(*broker)) : NULL;
    if (broker == NULL)
        return NULL;
    broker->id = id;
    link_init(&broker->asking, &kafka->setup);
    link_init(&broker->fetching, &kafka->setup);
    arena_init(&broker->arena, allocator_heap(), FETCHED_BYTES);
    return kafka->brokers[kafka->broker_count++] = broker;
}

void kafka__remove_broker(struct kafka *kafka, size_t index)
{
    struct kafka_broker *broker = kafka->brokers[index];
    link_deinit(&broker->asking);
    link_deinit(&broker->fetching);
    arena_deinit(&broker->arena);
    mem_free(broker);
    kafka->brokers[index] = kafka->brokers[--kafka->broker_count];
}

/* host, host:port or [address]:port, perhaps behind the name of a listener as in SSL://host:9093 */
static status add_address(struct kafka *kafka, struct str whole, struct diag *diag)
{
    struct str host = str_from_pos(whole, (size_t)(str_rfind(whole, '/') + 1));
    ptrdiff_t colon = str_rfind(host, ':');
    int64_t port = DEFAULT_PORT;
    if (colon > 0 && (colon == str_find(host, ':') || host.data[colon - 1] == ']')) {
        if (!str_to_i64(str_from_pos(host, (size_t)colon + 1), &port))
            port = 0;
        host.size = (size_t)colon;
    }
    if (str_starts(host, STR("[")) && str_ends(host, STR("]")))
        host = str_slice(host, 1, host.size - 1);
    struct kafka_broker *broker = kafka__add_broker(kafka, KAFKA_NO_BROKER);
    if (broker == NULL)
        return no_memory(diag);
    return link_aim(&broker->asking, host, port)
               ? OK
               : FAIL(diag, INVALID, "%.*s is not the address of a broker: write host:port",
                      STR_ARG(whole));
}

static status add_addresses(struct kafka *kafka, struct str list, struct diag *diag)
{
    for (struct str some, one; str_split(&list, ',', &some);)
        while (str_split(&some, ' ', &one))
            if (str_trim(one).size > 0)
                TRY(add_address(kafka, str_trim(one), diag));
    return kafka->broker_count > 0 ? OK : FAIL(diag, INVALID, "no broker is named");
}

/* --- topics --- */

/* Where the name is, or belongs. */
static size_t place_of(const struct kafka *kafka, struct str name)
{
    size_t low = 0, high = KAFKA_TOPIC_COUNT(kafka);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (str_cmp(KAFKA_TOPICS(kafka)[middle]->name, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct kafka_known_topic *kafka__topic(const struct kafka *kafka, struct str name)
{
    size_t at = place_of(kafka, name);
    bool is_there = at < KAFKA_TOPIC_COUNT(kafka) && str_eq(KAFKA_TOPICS(kafka)[at]->name, name);
    return is_there ? KAFKA_TOPICS(kafka)[at] : NULL;
}

status kafka__add_topic(struct kafka *kafka, struct str name, struct diag *diag,
                        struct kafka_known_topic **out)
{
    size_t at = place_of(kafka, name), count = KAFKA_TOPIC_COUNT(kafka);
    struct kafka_known_topic *topic = kafka__topic(kafka, name);
    if (topic == NULL) {
        if (name.size > TOPIC_NAME_MAX || count == TOPICS_MAX)
            return FAIL(diag, TOO_LARGE, "cannot read more than %d topics, or names this long",
                        TOPICS_MAX);
        if ((topic = ARENA_NEW(&kafka->arena, struct kafka_known_topic)) == NULL ||
            (topic->name = arena_copy(&kafka->arena, name)).data == NULL)
            return no_memory(diag);
        buf_append(&kafka->topics, &topic, sizeof(topic));
        TRY(buf_finish(&kafka->topics, "the topics", diag));
        memmove(KAFKA_TOPICS(kafka) + at + 1, KAFKA_TOPICS(kafka) + at,
                (count - at) * sizeof(topic));
        KAFKA_TOPICS(kafka)[at] = topic;
    }
    *out = topic;
    return OK;
}

struct kafka_partition *kafka__partition(const struct kafka *kafka, struct str name, int32_t number)
{
    const struct kafka_known_topic *topic = kafka__topic(kafka, name);
    bool is_known = topic != NULL && number >= 0 && (size_t)number < topic->partition_count;
    return is_known ? &topic->partitions[number] : NULL;
}

status kafka__add_partition(struct kafka *kafka, const struct kafka_position *position,
                            struct diag *diag, struct kafka_partition **out)
{
    size_t number = (size_t)position->partition;
    struct kafka_known_topic *topic;
    if (position->partition < 0 || number >= PARTITION_MAX)
        return FAIL(diag, INVALID, "a topic has no partition %d", position->partition);
    TRY(kafka__add_topic(kafka, position->topic, diag, &topic));
    if (number >= topic->partition_count) {
        struct kafka_partition *more = mem_realloc(topic->partitions, (number + 1) * sizeof(*more));
        if (more == NULL)
            return no_memory(diag);
        topic->partitions = more;
        while (topic->partition_count <= number)
            more[topic->partition_count++] = (struct kafka_partition){
                .leader = KAFKA_NO_BROKER, .epoch = -1, .asked_of = KAFKA_NO_BROKER, .ahead = -1};
    }
    *out = &topic->partitions[number];
    return OK;
}

/* --- opening and closing --- */

static status set_up(struct kafka *kafka, const struct kafka_options *o, struct diag *diag)
{
    const struct dial_identity identity = {o->ca_certificate, o->client_certificate, o->client_key};
    struct str *const texts[] = {&kafka->group, &kafka->setup.sasl_mechanism,
                                 &kafka->setup.sasl_user, &kafka->setup.sasl_password};
    kafka->group = o->group;
    kafka->fetch_bytes = o->fetch_bytes;
    kafka->setup =
        (struct link_setup){o->env, NULL, o->sasl_mechanism, o->sasl_user, o->sasl_password};
    for (size_t i = 0; i < COUNTOF(texts); i++)
        if ((*texts[i] = arena_copy(&kafka->arena, *texts[i])).data == NULL)
            return no_memory(diag);
    if (o->has_tls)
        TRY(dial_tls_open(&identity, diag, &kafka->setup.tls));
    return add_addresses(kafka, o->brokers, diag);
}

status kafka_open(const struct kafka_options *options, struct diag *diag, struct kafka **out)
{
    struct kafka *kafka = mem_zalloc(sizeof(*kafka));
    if (kafka == NULL)
        return no_memory(diag);
    arena_init(&kafka->arena, allocator_heap(), LASTING_BYTES);
    arena_init(&kafka->telling.arena, allocator_heap(), LASTING_BYTES);
    buf_init(&kafka->topics, &kafka->arena, SIZE_MAX);
    link_init(&kafka->telling.link, &kafka->setup);
    status result = set_up(kafka, options, diag);
    if (is_ok(result))
        *out = kafka;
    else
        kafka_close(kafka);
    return result;
}

void kafka_close(struct kafka *kafka)
{
    if (kafka == NULL)
        return;
    while (kafka->broker_count > 0)
        kafka__remove_broker(kafka, 0);
    for (size_t i = 0; i < KAFKA_TOPIC_COUNT(kafka); i++)
        mem_free(KAFKA_TOPICS(kafka)[i]->partitions);
    link_deinit(&kafka->telling.link);
    dial_tls_close(kafka->setup.tls);
    unpacker_deinit(&kafka->unpacker);
    arena_deinit(&kafka->telling.arena);
    arena_deinit(&kafka->arena);
    mem_free(kafka);
}

/* --- waiting --- */

void kafka__pump(struct kafka *kafka, bool fetches, uint64_t until_ms)
{
    struct dial *waiting[DIAL_WAIT_MAX];
    size_t count = 0;
    bool has_news = false, has_closed = false;
    for (size_t i = 0; i <= kafka->broker_count; i++) {
        struct link *link = i == kafka->broker_count ? &kafka->telling.link
                            : fetches                ? &kafka->brokers[i]->fetching
                                                     : &kafka->brokers[i]->asking;
        has_news |= link_step(link);
        has_closed |= link->stage == LINK_CLOSED && link->retry_ms > kafka__now_ms(kafka);
        if (link->is_waiting)
            waiting[count++] = link->dial;
    }
    uint64_t wait_ms = until_ms - u64_min(until_ms, kafka__now_ms(kafka));
    if (!has_news && wait_ms > 0)
        dial_wait(waiting, count, (uint32_t)(has_closed ? u64_min(wait_ms, STEP_MS) : wait_ms));
}

void kafka__new_question(struct kafka *kafka)
{
    for (size_t i = 0; i < kafka->broker_count; i++)
        kafka->brokers[i]->turn = TURN_NONE;
}

static void take_turn(struct kafka *kafka, struct kafka_broker *broker,
                      const struct kafka_question *question)
{
    if (broker->turn == TURN_SENT && link_take(&broker->asking, &broker->answer))
        broker->turn = TURN_ANSWERED;
    if (broker->turn == TURN_SENT && !broker->asking.is_waiting) /* the connection is lost */
        broker->turn = TURN_WANTED;
    if (broker->turn == TURN_WANTED && link_is_ready(&broker->asking)) {
        question->send(kafka, broker, question->context);
        broker->turn = TURN_SENT;
    }
}

bool kafka__ask(struct kafka *kafka, const struct kafka_question *question, uint64_t until_ms)
{
    for (bool is_late = false;; kafka__pump(kafka, false, until_ms)) {
        bool has_all = true, has_one = false;
        for (size_t i = 0; i < kafka->broker_count; i++) {
            struct kafka_broker *broker = kafka->brokers[i];
            take_turn(kafka, broker, question);
            has_one |= broker->turn == TURN_ANSWERED;
            has_all &= broker->turn == TURN_ANSWERED || broker->turn == TURN_NONE;
        }
        if (has_all || (has_one && question->one_is_enough))
            return true;
        if (is_late)
            return false;
        is_late = kafka__now_ms(kafka) >= until_ms; /* what has come meanwhile still counts */
    }
}

status kafka__no_answer(const struct kafka *kafka, const char *what, struct diag *diag)
{
    return FAIL(diag, UNAVAILABLE, "could not %s: %s", what,
                kafka->setup.error[0] != '\0' ? kafka->setup.error
                                              : "no broker has answered in time");
}
