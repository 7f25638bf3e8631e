/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * source.h - what a pipeline reads: topics with numbered partitions, whose messages can be read
 * again from a position. A source never moves to another position by itself.
 *
 * One thread uses a source. A call that asks a broker waits for it, and then fails with UNAVAILABLE
 * and the cause.
 */
#include "base/arena.h"

enum { SOURCE_POSITION_MAX = 23, SOURCE_POSITION_TEXT_MAX = 20 };

/* Bytes that only their source makes and compares. A zeroed one is no position. */
struct source_position {
    uint8_t bytes[SOURCE_POSITION_MAX];
    uint8_t size;
};
struct source_place {
    struct str topic; /* ends with a zero byte, as all names of topics here */
    int32_t partition;
    struct source_position position;
};

struct source_topic {
    struct str name;
    uint64_t id;       /* differs for a topic that was made anew; 0: the broker does not tell */
    const char *error; /* NULL, or why the topic cannot be read */
    bool is_missing;
    size_t partition_count;
    const bool *has_leader; /* of each partition */
};
struct source_cluster {
    struct str id;
    const struct source_topic *topics;
    size_t topic_count;
};

/* After the last two events a partition's messages must not be taken. */
enum source_event {
    SOURCE_MESSAGE,
    SOURCE_AT_END,       /* all messages before `next` were read */
    SOURCE_OUT_OF_RANGE, /* the partition does not have the next position */
    SOURCE_BROKEN        /* `value` says why */
};
/* Borrowed during the call. */
struct source_message {
    enum source_event event;
    void *tag; /* of its partition */
    struct source_position at, next;
    int64_t number;        /* by which people know it: Kafka's offset */
    int64_t time_ms;       /* -1: none */
    struct str key, value; /* data == NULL: null */
    const struct source *source;
    const void *native;
};
/* False: no more messages for now. */
typedef bool source_visit(void *context, const struct source_message *message);

enum { SOURCE_END = -1, SOURCE_FIRST = -2 };

struct source {
    const struct source_ops *ops;
};
struct source_ops {
    void (*close)(struct source *self);

    /* Both are positions of one partition. Negative: `a` is before `b`. */
    int (*compare)(const struct source_position *a, const struct source_position *b);
    /* The text that the catalog stores and people see. It has no colon, and lies in `room`. */
    struct str (*format)(const struct source_position *position,
                         char room[SOURCE_POSITION_TEXT_MAX]);
    /* No position if the text is none. */
    struct source_position (*parse)(struct str text);

    /* Describes these topics and those that were named or started before; with no names, all
     * topics. Only the former have ids. */
    status (*describe)(struct source *self, const struct str *names, size_t name_count,
                       struct arena *arena, struct diag *diag, struct source_cluster *out);
    /*
     * Sets each position to that of the first message at or after `time_ms`, or to the end if there
     * is none. `time_ms` may be SOURCE_FIRST or SOURCE_END. The end is where the oldest open
     * transaction begins. A partition whose leader has not answered gets no position.
     */
    status (*find)(struct source *self, int64_t time_ms, struct source_place *places, size_t count,
                   struct diag *diag);
    /* For how long a topic that drops old messages of a key keeps the message that deletes the key.
     * UINT64_MAX: it drops none. DENIED, UNSUPPORTED: the broker does not tell. */
    status (*keeps_deletes_ms)(struct source *self, struct str topic, struct diag *diag,
                               uint64_t *out);
    /* Tells the brokers what is committed, for tools that show a lag. Does not wait; may fail. */
    void (*tell)(struct source *self, const struct source_place *places, size_t count);

    /* Begins to fetch a partition, which must not be started yet. It goes on between reads. */
    status (*start)(struct source *self, const struct source_place *from, void *tag,
                    struct diag *diag);
    /* Messages of the partition that were fetched already are dropped. */
    void (*stop)(struct source *self, struct str topic, int32_t partition);
    /* Visits the messages that were fetched, or waits for some. Returns how many it has visited. */
    size_t (*read)(struct source *self, uint32_t wait_ms, source_visit *visit, void *context);
    /* What has hindered fetching lately; empty: nothing is known. */
    const char *(*trouble)(struct source *self);
    /* Visits the first event at or after a position, without disturbing `read`. */
    status (*peek)(struct source *self, const struct source_place *at, source_visit *visit,
                   void *context, struct diag *diag);
    /* False: the message has no header with this index. out_value->data == NULL: null. */
    bool (*header)(const struct source_message *message, size_t index, struct str *out_name,
                   struct str *out_value);
};

static inline bool source_is_position(const struct source_position *position)
{
    return position->size > 0;
}

/* No position is before all others. */
static inline int source_compare(const struct source *source, const struct source_position *a,
                                 const struct source_position *b)
{
    if (a->size == 0 || b->size == 0)
        return (a->size > 0) - (b->size > 0);
    return source->ops->compare(a, b);
}

static inline bool source_has_headers(const struct source_message *message)
{
    struct str name, value;
    return message->source->ops->header(message, 0, &name, &value);
}
