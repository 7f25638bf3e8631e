/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * kafka_internal.h - what a client knows of the cluster.
 *
 * A broker answers the requests of one connection in their order, so a question would wait behind a
 * fetch that waits for messages. Therefore each broker has two links.
 */
#include "io/kafka/batches.h"
#include "io/kafka/link.h"

enum {
    KAFKA_WAIT_MS = 2000,
    KAFKA_PAUSE_MS = 100, /* before something that has failed is asked again */
    KAFKA_BROKERS_MAX = DIAL_WAIT_MAX - 1,
    KAFKA_NO_BROKER = -1
};

struct kafka_partition {
    int32_t leader, epoch; /* by the metadata */
    bool is_started;
    struct kafka_place place;
    int32_t asked_of; /* the broker of the last fetch */
    int64_t asked;    /* its offset */
    int64_t ahead;    /* -1, or where a part ends that was just received */
};

struct kafka_known_topic {
    struct str name;
    struct kafka_partition *partitions;
    size_t partition_count;
};

/* A part, and whose it is. */
struct kafka_fetched {
    struct kafka_known_topic *topic;
    size_t partition;
    struct kafka_part part;
};

enum kafka_turn { TURN_NONE, TURN_WANTED, TURN_SENT, TURN_ANSWERED };

struct kafka_broker {
    int32_t id; /* KAFKA_NO_BROKER: an address of the options, which is only asked for metadata */
    bool is_listed;
    struct link asking, fetching;
    enum kafka_turn turn; /* in the present question */
    struct cursor answer; /* TURN_ANSWERED */
    uint32_t fetch_count;
    uint32_t unanswered; /* fetches since the last good answer */
    struct arena arena;  /* of `fetched`; the batches are in the link */
    struct buf fetched;
    size_t visited;
};

/* Offsets on their way to Kafka. */
struct kafka_telling {
    struct link link;
    struct arena arena;
    struct kafka_position *positions; /* NULL: no offset waits to be sent */
    size_t count;
    bool is_sent, knows_coordinator;
    uint32_t tries;
    uint64_t retry_ms;
};

struct kafka {
    struct link_setup setup;
    struct arena arena; /* what lasts as long as the client */
    struct str group;
    uint64_t fetch_bytes;
    struct kafka_broker *brokers[KAFKA_BROKERS_MAX];
    size_t broker_count;
    size_t informant;                      /* the broker that is asked for metadata first */
    struct buf topics;                     /* pointers, in the order of their names */
    uint64_t refresh_ms, refresh_pause_ms; /* of metadata for partitions without a leader */
    struct unpacker unpacker;
    struct kafka_telling telling;
};
#define KAFKA_TOPICS(kafka) BUF_ITEMS((kafka)->topics, struct kafka_known_topic *)
#define KAFKA_TOPIC_COUNT(kafka) BUF_COUNT((kafka)->topics, struct kafka_known_topic *)

/* --- kafka.c --- */

static inline uint64_t kafka__now_ms(const struct kafka *kafka)
{
    return link_now_ms(&kafka->setup);
}
struct kafka_broker *kafka__broker(const struct kafka *kafka, int32_t id); /* or NULL */
struct kafka_broker *kafka__add_broker(struct kafka *kafka, int32_t id);   /* NULL: no room */
void kafka__remove_broker(struct kafka *kafka, size_t index);
struct kafka_known_topic *kafka__topic(const struct kafka *kafka, struct str name); /* or NULL */
status kafka__add_topic(struct kafka *kafka, struct str name, struct diag *diag,
                        struct kafka_known_topic **out);
/* NULL: it was never named. */
struct kafka_partition *kafka__partition(const struct kafka *kafka, struct str topic,
                                         int32_t number);
/* The result is valid until the next call. */
status kafka__add_partition(struct kafka *kafka, const struct kafka_position *position,
                            struct diag *diag, struct kafka_partition **out);

/* Steps the links for fetches, or those for questions. Waits if none of them has news. */
void kafka__pump(struct kafka *kafka, bool fetches, uint64_t until_ms);

struct kafka_question {
    void (*send)(struct kafka *kafka, struct kafka_broker *broker, const void *context);
    const void *context;
    bool one_is_enough;
};
/* Forgets the answers to the last question. */
void kafka__new_question(struct kafka *kafka);
/* Asks the brokers whose turn is TURN_WANTED. False: the time is over. */
bool kafka__ask(struct kafka *kafka, const struct kafka_question *question, uint64_t until_ms);
/* UNAVAILABLE: "could not `what`", and why. */
status kafka__no_answer(const struct kafka *kafka, const char *what, struct diag *diag);

/* --- metadata.c --- */

/* Takes brokers and leaders from broker->answer. That broker may be removed. */
status kafka__read_metadata(struct kafka *kafka, struct kafka_broker *broker, struct arena *arena,
                            struct diag *diag, struct kafka_cluster *out);
/* Learns the leaders of the known topics, if a broker answers in time. */
void kafka__refresh(struct kafka *kafka, uint64_t until_ms);

/* --- fetch.c --- */

/* Makes the answer to a fetch the broker's `fetched`, and sends the next fetch. */
void kafka__take_answer(struct kafka *kafka, struct kafka_broker *broker, struct cursor at);
/* False: something is left to visit. */
bool kafka__visit_fetched(struct kafka *kafka, struct kafka_visitor *visitor);

/* --- offsets.c --- */

void kafka__tell_on(struct kafka *kafka);
