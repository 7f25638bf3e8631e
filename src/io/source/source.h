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

/*
 * Kafka's offsets order its messages. Pulsar orders them by ledger, entry and index in the entry's
 * batch, and there the offset only counts the messages that the pipeline has read. A zeroed
 * position is none.
 */
struct source_position {
    enum { SOURCE_NOWHERE, SOURCE_BY_OFFSET, SOURCE_BY_ENTRY } kind;
    int32_t index;
    int64_t offset, ledger, entry;
};
/* How far a pipeline is in a partition. Both positions may be none. */
struct source_progress {
    struct source_position committed, reached;
    uint64_t caught_up_ms; /* the wall time at which there was nothing behind them; 0: unknown */
    bool is_new;           /* the pipeline has no position here, and has accepted no loss */
};
struct source_place {
    struct str topic; /* ends with a zero byte, as all names of topics here */
    int32_t partition;
    struct source_position position;
    struct source_progress progress; /* only for `find` and `start` */
};

struct source_topic {
    struct str name;
    uint64_t id;         /* differs for a topic that was made anew; 0: the broker does not tell */
    uint32_t schemas_id; /* the same for its schemas, below a million; 0: it has none */
    const char *error;   /* NULL, or why the topic cannot be read */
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
    SOURCE_AT_END,       /* all messages before `next` were read; a `value` names a doubt */
    SOURCE_OUT_OF_RANGE, /* the partition does not have the next position */
    SOURCE_BROKEN        /* `value` says why */
};
/* What the broker says about a message. It also stands in these headers, behind the producer's. */
struct source_label {
    bool has_schema, has_schema_hash; /* only a rejected message has the hash */
    uint64_t schema_version, schema_hash;
    struct str unreadable; /* why the message has no content; empty: it has */
};
#define SOURCE_ID_HEADER "pulsar.message-id" /* the first of them */
#define SOURCE_SCHEMA_HEADER "pulsar.schema-version"
#define SOURCE_UNREADABLE_HEADER "pulsar.unreadable"
/* Borrowed during the call. */
struct source_message {
    enum source_event event;
    void *tag; /* of its partition */
    struct source_position at, next;
    int64_t time_ms;       /* -1: none */
    struct str key, value; /* data == NULL: null */
    struct source_label label;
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

    /* Describes these topics and those that were named or started before; with no names, all
     * topics. Only the former have ids. */
    status (*describe)(struct source *self, const struct str *names, size_t name_count,
                       struct arena *arena, struct diag *diag, struct source_cluster *out);
    /*
     * Sets each position to that of the first message at or after `time_ms`, or to the end if there
     * is none. `time_ms` may be SOURCE_FIRST or SOURCE_END. The end is where the oldest open
     * transaction begins. A partition whose leader has not answered gets no position. If messages
     * behind the progress may be lost, the first offset is beyond the one that was reached.
     *
     * Ask for SOURCE_FIRST before the others. Pulsar is then told to keep what is not committed.
     */
    status (*find)(struct source *self, int64_t time_ms, struct source_place *places, size_t count,
                   struct diag *diag);
    /* For how long a topic that drops old messages of a key keeps the message that deletes the key.
     * UINT64_MAX: it drops none. DENIED, UNSUPPORTED: the broker does not tell. */
    status (*keeps_deletes_ms)(struct source *self, struct str topic, struct diag *diag,
                               uint64_t *out);
    /* The broker's answer about "TOPIC/schema/VERSION". NOT_FOUND: it has no such schema. NULL for
     * a source whose messages have no `has_schema`. */
    status (*get_schema)(struct source *self, struct str path, struct arena *arena,
                         struct diag *diag, struct str *out_body);
    /* Tells the brokers what is committed, for tools that show a lag. Does not wait; may fail. May
     * be NULL. */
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
    /* Visits the first event at or after a position, without disturbing `read`. NULL for a source
     * whose positions show a topic that was made anew. */
    status (*peek)(struct source *self, const struct source_place *at, source_visit *visit,
                   void *context, struct diag *diag);
    /* False: the message has no header with this index. out_value->data == NULL: null. */
    bool (*header)(const struct source_message *message, size_t index, struct str *out_name,
                   struct str *out_value);
};

static inline bool source_is_position(const struct source_position *position)
{
    return position->kind != SOURCE_NOWHERE;
}

/* A negative offset is no position. */
static inline struct source_position source_at_offset(int64_t offset)
{
    return (struct source_position){.kind = offset < 0 ? SOURCE_NOWHERE : SOURCE_BY_OFFSET,
                                    .offset = offset};
}

/* Of one partition. Negative: `a` is before `b`. No position is before all others. */
static inline int source_compare(const struct source_position *a, const struct source_position *b)
{
    if (a->kind == SOURCE_NOWHERE || b->kind == SOURCE_NOWHERE)
        return source_is_position(a) - source_is_position(b);
    if (a->kind == SOURCE_BY_OFFSET || b->kind == SOURCE_BY_OFFSET)
        return (a->offset > b->offset) - (a->offset < b->offset);
    if (a->ledger != b->ledger)
        return a->ledger > b->ledger ? 1 : -1;
    if (a->entry != b->entry)
        return a->entry > b->entry ? 1 : -1;
    return (a->index > b->index) - (a->index < b->index);
}

static inline bool source_has_headers(const struct source_message *message)
{
    struct str name, value;
    return message->source->ops->header(message, 0, &name, &value);
}
