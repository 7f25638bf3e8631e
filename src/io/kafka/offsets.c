/* SPDX-License-Identifier: Apache-2.0 */
/*
 * offsets.c - asks where partitions begin and end, and tells Kafka how far they were read.
 */
#include "io/kafka/kafka_internal.h"
#include "io/kafka/wire.h"

#include <stdio.h>

enum { TELL_TRIES = 10, TELL_PAUSE_MS = 500 };

/* --- finding --- */

struct finding {
    int64_t time_ms;
    struct kafka_position *positions;
    size_t count;
};

/* NULL: the position has its answer. */
static struct kafka_partition *unanswered(const struct kafka *kafka, const struct kafka_position *p)
{
    return p->offset == KAFKA_NO_ANSWER ? kafka__partition(kafka, p->topic, p->partition) : NULL;
}

static void send_find(struct kafka *kafka, struct kafka_broker *broker, const void *context)
{
    const struct finding *finding = context;
    struct buf *out = &broker->asking.out;
    int16_t version = link_begin(&broker->asking, API_LIST_OFFSETS);
    wire_put(out, 4, -1); /* not a replica */
    wire_put(out, 1, 1);  /* read committed */
    struct wire_list list = wire_list_begin(out);
    for (size_t i = 0; i < finding->count; i++) {
        const struct kafka_partition *partition = unanswered(kafka, &finding->positions[i]);
        if (partition == NULL || partition->leader != broker->id)
            continue;
        wire_list_add(&list, finding->positions[i].topic, finding->positions[i].partition);
        if (version >= 4)
            wire_put(out, 4, partition->epoch);
        wire_put(out, 8, finding->time_ms);
    }
    link_send(&broker->asking);
}

/* Answers mostly have the order of the question, so the search begins behind the last match. */
static struct kafka_position *find_position(const struct finding *finding,
                                            const struct wire_walk *walk, size_t *from)
{
    for (size_t i = 0; i < finding->count; i++) {
        struct kafka_position *each = &finding->positions[(*from)++ % finding->count];
        if (each->partition == walk->partition && str_eq(each->topic, walk->topic))
            return each;
    }
    return NULL;
}

static void read_found(struct kafka *kafka, struct kafka_broker *broker,
                       const struct finding *finding)
{
    struct cursor *at = &broker->answer;
    size_t from = 0;
    (void)wire_i32(at);
    for (struct wire_walk walk = wire_walk_begin(at); wire_walk_next(&walk);) {
        int16_t error = wire_i16(at);
        (void)wire_i64(at);
        int64_t offset = wire_i64(at);
        if (broker->asking.versions[API_LIST_OFFSETS] >= 4)
            (void)wire_i32(at);
        struct kafka_position *position = find_position(finding, &walk, &from);
        if (position == NULL || at->failed)
            continue;
        if (error != 0)
            (void)snprintf(kafka->setup.error, LINK_ERROR_MAX, "%s", kafka_error_text(error));
        else if (offset >= 0 || finding->time_ms >= 0)
            position->offset = offset >= 0 ? offset : KAFKA_END;
    }
}

/* Returns how many positions have no answer. */
static size_t choose_brokers(struct kafka *kafka, const struct finding *finding,
                             bool *out_knows_all)
{
    size_t count = 0;
    kafka__new_question(kafka);
    *out_knows_all = true;
    for (size_t i = 0; i < finding->count; i++) {
        const struct kafka_partition *partition = unanswered(kafka, &finding->positions[i]);
        struct kafka_broker *leader =
            partition == NULL ? NULL : kafka__broker(kafka, partition->leader);
        count += partition != NULL;
        *out_knows_all &= partition == NULL || leader != NULL;
        if (leader != NULL)
            leader->turn = TURN_WANTED;
    }
    return count;
}

status kafka_find(struct kafka *kafka, int64_t time_ms, struct kafka_position *positions,
                  size_t count, struct diag *diag)
{
    const struct finding finding = {time_ms, positions, count};
    const struct kafka_question question = {send_find, &finding};
    uint64_t until_ms = kafka__now_ms(kafka) + KAFKA_WAIT_MS;
    struct kafka_partition *partition;
    bool knows_all;
    for (size_t i = 0; i < count; i++) {
        positions[i].offset = KAFKA_NO_ANSWER;
        TRY(kafka__add_partition(kafka, &positions[i], diag, &partition));
    }
    for (size_t round = 0, left; (left = choose_brokers(kafka, &finding, &knows_all)) > 0;
         round++) {
        if (round > 0 && kafka__now_ms(kafka) + KAFKA_PAUSE_MS >= until_ms)
            return left < count ? OK : kafka__no_answer(kafka, "ask Kafka for offsets", diag);
        if (round > 0)
            dial_wait(NULL, 0, KAFKA_PAUSE_MS);
        if (round > 0 || !knows_all) {
            kafka__refresh(kafka, until_ms);
            (void)choose_brokers(kafka, &finding, &knows_all);
        }
        if (!kafka__ask(kafka, &question, until_ms))
            return kafka__no_answer(kafka, "ask Kafka for offsets", diag);
        for (size_t i = 0; i < kafka->broker_count; i++)
            if (kafka->brokers[i]->turn == TURN_ANSWERED)
                read_found(kafka, kafka->brokers[i], &finding);
    }
    return OK;
}

/* --- telling --- */

static void send_search(struct kafka *kafka, struct link *link)
{
    int16_t version = link_begin(link, API_FIND_COORDINATOR);
    wire_put_text(&link->out, kafka->group);
    if (version >= 1)
        wire_put(&link->out, 1, 0); /* of a group */
    link_send(link);
}

static bool read_coordinator(struct link *link, struct cursor *at)
{
    bool is_new = link->versions[API_FIND_COORDINATOR] >= 1;
    if (is_new)
        (void)wire_i32(at);
    int16_t error = wire_i16(at);
    if (is_new)
        (void)wire_text(at);
    (void)wire_i32(at);
    struct str host = wire_text(at);
    int32_t port = wire_i32(at);
    return error == 0 && !at->failed && link_aim(link, host, port);
}

static void send_offsets(struct kafka *kafka, struct link *link)
{
    const struct kafka_telling *telling = &kafka->telling;
    int16_t version = link_begin(link, API_OFFSET_COMMIT);
    wire_put_text(&link->out, kafka->group);
    wire_put(&link->out, 4, -1); /* no generation, */
    wire_put(&link->out, 2, 0);  /* and no member */
    if (version <= 4)
        wire_put(&link->out, 8, -1); /* the broker's retention */
    struct wire_list list = wire_list_begin(&link->out);
    for (size_t i = 0; i < telling->count; i++) {
        wire_list_add(&list, telling->positions[i].topic, telling->positions[i].partition);
        wire_put(&link->out, 8, telling->positions[i].offset);
        if (version >= 6)
            wire_put(&link->out, 4, -1); /* no epoch */
        wire_put(&link->out, 2, 0);
    }
    link_send(link);
}

static bool read_stored(const struct link *link, struct cursor *at)
{
    bool is_stored = true;
    if (link->versions[API_OFFSET_COMMIT] >= 3)
        (void)wire_i32(at);
    for (struct wire_walk walk = wire_walk_begin(at); wire_walk_next(&walk);)
        is_stored &= wire_i16(at) == 0;
    return is_stored;
}

static void tell_later(struct kafka *kafka)
{
    struct kafka_telling *telling = &kafka->telling;
    telling->knows_coordinator = false;
    telling->link.failures = 0;
    telling->retry_ms = kafka__now_ms(kafka) + TELL_PAUSE_MS;
    if (++telling->tries == TELL_TRIES)
        telling->positions = NULL;
}

void kafka__tell_on(struct kafka *kafka)
{
    struct kafka_telling *telling = &kafka->telling;
    struct link *link = &telling->link;
    struct cursor at;
    if (telling->positions == NULL || kafka__now_ms(kafka) < telling->retry_ms)
        return;
    (void)link_step(link);
    if (link_take(link, &at) && telling->is_sent) {
        if (telling->knows_coordinator && read_stored(link, &at))
            telling->positions = NULL;
        else if (!telling->knows_coordinator && read_coordinator(link, &at))
            telling->knows_coordinator = true;
        else
            tell_later(kafka);
    } else if (link->stage == LINK_CLOSED && link->failures > 0) {
        tell_later(kafka);
    } else if (link->stage == LINK_CLOSED && !telling->knows_coordinator) {
        const struct link_address *any =
            &kafka->brokers[kafka->informant % kafka->broker_count]->asking.address;
        (void)link_aim(link, str_from(any->host), any->port);
    }
    telling->is_sent &= link->is_waiting;
    if (telling->positions == NULL || kafka__now_ms(kafka) < telling->retry_ms ||
        !link_is_ready(link) || link->is_waiting)
        return;
    if (link->versions[API_OFFSET_COMMIT] < 0 || link->versions[API_FIND_COORDINATOR] < 0) {
        telling->positions = NULL;
        return;
    }
    (telling->knows_coordinator ? send_offsets : send_search)(kafka, link);
    telling->is_sent = true;
}

void kafka_tell(struct kafka *kafka, const struct kafka_position *positions, size_t count)
{
    struct kafka_telling *telling = &kafka->telling;
    arena_reset(&telling->arena);
    telling->positions = ARENA_ARRAY(&telling->arena, struct kafka_position, count + 1);
    telling->count = telling->tries = 0;
    telling->is_sent &= !telling->knows_coordinator; /* that answer is about older offsets */
    for (size_t i = 0; i < count && telling->positions != NULL; i++) {
        const struct kafka_known_topic *topic = kafka__topic(kafka, positions[i].topic);
        if (topic != NULL)
            telling->positions[telling->count++] =
                (struct kafka_position){topic->name, positions[i].partition, positions[i].offset};
    }
    if (telling->count == 0)
        telling->positions = NULL;
    kafka__tell_on(kafka);
}
