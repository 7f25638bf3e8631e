/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * batches.h - turns what a broker has sent of one partition into events. No I/O.
 *
 * Format: https://kafka.apache.org/documentation/#recordbatch
 */
#include "io/kafka/kafka.h"
#include "io/kafka/unpack.h"

/* How far a partition was read. */
struct kafka_place {
    void *tag;
    int64_t next;       /* all messages before it were visited */
    int64_t told_end;   /* of the last KAFKA_AT_END; -1: none */
    int32_t epoch;      /* of the leader that wrote the offset before `next`; -1: unknown */
    int32_t next_epoch; /* a later one, for which that offset was or is being compared */
    bool looks_back;    /* that offset is fetched again, to compare its epoch */
    bool has_halted;    /* after KAFKA_OUT_OF_RANGE or KAFKA_BROKEN */
};

static inline struct kafka_place kafka_place_at(int64_t offset, void *tag)
{
    return (struct kafka_place){
        .tag = tag, .next = offset, .told_end = -1, .epoch = -1, .next_epoch = -1};
}

/* The offset to fetch. */
static inline int64_t kafka_place_wanted(const struct kafka_place *place)
{
    return place->next - (place->looks_back ? 1 : 0);
}

/* A transaction that was aborted. */
struct kafka_abort {
    int64_t producer;
    int64_t first; /* INT64_MAX: its marker was passed */
};

/* One partition's part of the answer to a fetch. */
struct kafka_part {
    int64_t asked; /* the offset; a part is ignored if the place wants another */
    int16_t error;
    int64_t end;                 /* where the oldest open transaction begins, or the log ends */
    struct str batches;          /* not visited yet; the last one may be cut off */
    struct kafka_abort *aborted; /* in the order of kafka_abort_compare */
    size_t aborted_count;
    bool has_begun;
};
int kafka_abort_compare(const void *a, const void *b);

struct kafka_visitor {
    kafka_visit *visit;
    void *context;
    struct unpacker *unpacker;
    size_t count; /* of the events so far */
};

/* False: the visitor has stopped. A later call goes on with what is left of the part. */
bool kafka_part_visit(struct kafka_part *part, struct kafka_place *place,
                      struct kafka_visitor *visitor);
/* Ends the events of a partition with this one. Returns what the visitor does. */
bool kafka_place_halt(struct kafka_place *place, enum kafka_event event, const char *why,
                      struct kafka_visitor *visitor);
/* The offset behind the last whole batch. It is not checked. */
int64_t kafka_part_ahead(const struct kafka_part *part);
/* Whether new metadata or some time can mend this error of Kafka. */
bool kafka_error_passes(int16_t error);
const char *kafka_error_text(int16_t error);
