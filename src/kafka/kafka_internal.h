/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * kafka_internal.h - a client has two sets of connections. A broker answers the requests of one
 * connection in their order, so a question would wait behind a fetch that waits for messages.
 */
#include "kafka/kafka.h"
#include "kafka/library.h"

enum { KAFKA_WAIT_MS = 2000, KAFKA_ERROR_MAX = 400, KAFKA_QUEUE_MESSAGES = 100000 };

struct kafka_handle {
    char name[256];
    rd_kafka_topic_t *topic;
    void **tags; /* by partition; NULL: it is not started */
    size_t tag_count;
};
struct kafka_side {
    rd_kafka_t *client;
    rd_kafka_queue_t *queue;
    struct kafka_handle *handles;
    size_t handle_count;
};
struct kafka {
    struct kafka_library library;
    struct kafka_side reading, asking;
    uint64_t queue_bytes;
    uint32_t wakes_left;         /* of the library's threads, after the start of a partition */
    uint64_t message_bytes;      /* the mean of the last kafka_read */
    char error[KAFKA_ERROR_MAX]; /* the last one of a connection; empty: none since an answer */
};

/* Finds or makes the handle of a topic. It is valid until the next call. */
status kafka__handle(struct kafka *kafka, struct kafka_side *side, struct str topic,
                     struct diag *diag, struct kafka_handle **out);
/* UNAVAILABLE: "could not `what`", and why. */
status kafka__no_answer(struct kafka *kafka, const char *what, int error, struct diag *diag);
