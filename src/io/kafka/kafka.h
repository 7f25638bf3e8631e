/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * kafka.h - reads partitions of Kafka from given offsets. It joins no consumer group, and never
 * moves to another offset by itself. Messages of aborted and open transactions are left out.
 *
 * One thread uses a client. A call that asks a broker waits for it for some seconds, and then fails
 * with UNAVAILABLE and the client's last error.
 */
#include "base/buf.h"

struct env;

/* Texts are borrowed until kafka_open returns; an empty one is not set. */
struct kafka_options {
    struct env *env; /* kept */
    struct str brokers;
    struct str group; /* for kafka_tell */
    bool has_tls;
    struct str ca_certificate, client_certificate, client_key; /* PEM */
    struct str sasl_mechanism, sasl_user, sasl_password;       /* no user: no SASL */
    uint64_t fetch_bytes; /* of the batches that are in memory, from all brokers together */
};
struct kafka;
status kafka_open(const struct kafka_options *options, struct diag *diag, struct kafka **out);
void kafka_close(struct kafka *kafka); /* may be NULL */

/* --- topics and offsets --- */

struct kafka_topic {
    struct str name;   /* ends with a zero byte, as all names of topics here */
    const char *error; /* NULL, or why the topic cannot be read */
    bool is_missing;
    size_t partition_count;
    const bool *has_leader; /* of each partition */
};
struct kafka_cluster {
    struct str id;
    const struct kafka_topic *topics;
    size_t topic_count;
};
/* Describes these topics and those that were named or read before; with no names, all topics. */
status kafka_describe(struct kafka *kafka, const struct str *names, size_t name_count,
                      struct arena *arena, struct diag *diag, struct kafka_cluster *out);

struct kafka_position {
    struct str topic;
    int32_t partition;
    int64_t offset;
};
enum { KAFKA_END = -1, KAFKA_FIRST = -2, KAFKA_NO_ANSWER = -1000 };
/*
 * Sets each offset to that of the first message at or after `time_ms`, which may also be
 * KAFKA_FIRST or KAFKA_END. The end is where the oldest open transaction begins. An offset becomes
 * KAFKA_END if there is no such message, and KAFKA_NO_ANSWER if the partition's leader has not
 * answered.
 */
status kafka_find(struct kafka *kafka, int64_t time_ms, struct kafka_position *positions,
                  size_t count, struct diag *diag);
/* Stores offsets under the group's name, for tools that show a lag. Does not wait, and may fail. */
void kafka_tell(struct kafka *kafka, const struct kafka_position *positions, size_t count);

/* --- messages --- */

/* After the last two events a partition has no more, until it is started again. */
enum kafka_event {
    KAFKA_MESSAGE,
    KAFKA_AT_END,       /* all messages before `offset` were read */
    KAFKA_OUT_OF_RANGE, /* the partition does not have the next offset */
    KAFKA_BROKEN        /* `value` says why */
};
/* Borrowed during the call. */
struct kafka_message {
    enum kafka_event event;
    bool ends_batch; /* false: the next message of its partition follows at once */
    void *tag;       /* of its partition */
    int64_t offset;
    int64_t time_ms;       /* -1: none */
    struct str key, value; /* data == NULL: null */
    struct str headers;    /* for kafka_next_header */
};
/* False: no more messages for now. */
typedef bool kafka_visit(void *context, const struct kafka_message *message);

/* Begins to fetch a partition, which must not be started yet. */
status kafka_start(struct kafka *kafka, const struct kafka_position *from, void *tag,
                   struct diag *diag);
/* Messages of the partition that were fetched already are dropped. */
void kafka_stop(struct kafka *kafka, struct str topic, int32_t partition);
/* Visits the messages that were fetched, or waits for some. Returns how many it has visited. */
size_t kafka_read(struct kafka *kafka, uint32_t wait_ms, kafka_visit *visit, void *context);
/* Visits the first event at or after a position, without disturbing kafka_read. */
status kafka_peek(struct kafka *kafka, const struct kafka_position *at, kafka_visit *visit,
                  void *context, struct diag *diag);
/* Takes the first of a message's headers; false: none is left. out_value->data == NULL: null. */
bool kafka_next_header(struct str *headers, struct str *out_name, struct str *out_value);
