/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * kafka_internal.h - what the files of this folder share.
 *
 * A broker answers the requests of a connection in turn, and holds a fetch back while it has no
 * messages. So there are two clients of the library: one fetches, and the other asks.
 */
#include "base/buf.h"
#include "io/kafka/kafka.h"

#include <librdkafka/rdkafka.h>

enum { KAFKA_ERROR_MAX = 480, KAFKA_WAIT_MS_LEAST = 2000, KAFKA_WAIT_MS_MOST = 60000 };
enum {
    KAFKA_BATCH_MAX = 1024,
    KAFKA_QUEUED_MESSAGE_BYTES = 512 /* what the library keeps beside each message that waits */
};

struct kafka_handle {
    rd_kafka_topic_t *topic;
    void **tags; /* by partition; NULL: it is not started */
    size_t tag_count;
};
struct kafka_client {
    rd_kafka_t *native;
    rd_kafka_queue_t *messages;
    /* From that queue. Those before `batch_at` are visited. NULL: its partition was stopped. */
    rd_kafka_message_t *batch[KAFKA_BATCH_MAX];
    size_t batch_at, batch_count;
    struct kafka_handle *handles;
    size_t handle_count;
    char error[KAFKA_ERROR_MAX]; /* the last one; empty: none since an answer */
    bool is_refused;             /* that error is not one of slowness */
};
struct kafka {
    struct source base;
    struct kafka_options options;
    struct kafka_client reading, asking;
    rd_kafka_queue_t *answers;
    int wait_ms;    /* for an answer; it follows the broker's pace */
    int32_t broker; /* that has answered last */
};

static inline struct kafka *kafka__of(struct source *source)
{
    return CONTAINER_OF(source, struct kafka, base);
}

/* --- client.c --- */

/* Finds or adds a topic. The result holds until the next call. */
status kafka__handle(struct kafka_client *client, struct str topic, struct diag *diag,
                     struct kafka_handle **out);
void kafka__note(struct kafka_client *client, const char *error);
/* UNAVAILABLE, with the asking client's last error, or else with this one. */
status kafka__no_answer(struct kafka *kafka, const char *what, rd_kafka_resp_err_t error,
                        struct diag *diag);

/* --- login.c --- */

bool kafka__has_tokens(const struct kafka_options *options);
/* Fills in the region from the brokers' names. INVALID. */
status kafka__check_login(struct kafka_options *options, struct diag *diag);
/* Runs on a thread of the library. `options` does not change. */
void kafka__refresh_token(rd_kafka_t *client, const struct kafka_options *options);

/* --- read.c --- */

void kafka__free_batch(struct kafka_client *client);

/* --- ask.c, read.c: as in struct source_ops --- */

status kafka__describe(struct source *self, const struct str *names, size_t name_count,
                       struct arena *arena, struct diag *diag, struct source_cluster *out);
status kafka__find(struct source *self, int64_t time_ms, struct source_place *places, size_t count,
                   struct diag *diag);
status kafka__keeps_deletes_ms(struct source *self, struct str topic, struct diag *diag,
                               uint64_t *out);
void kafka__tell(struct source *self, const struct source_place *places, size_t count);
status kafka__start(struct source *self, const struct source_place *from, void *tag,
                    struct diag *diag);
void kafka__stop(struct source *self, struct str topic, int32_t partition);
size_t kafka__read(struct source *self, uint32_t wait_ms, source_visit *visit, void *context);
status kafka__peek(struct source *self, const struct source_place *at, source_visit *visit,
                   void *context, struct diag *diag);
bool kafka__header(const struct source_message *message, size_t index, struct str *out_name,
                   struct str *out_value);
