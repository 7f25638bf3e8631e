/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * library.h - librdkafka, loaded when the first pipeline needs it. So tarn is built and runs
 * without it.
 *
 * These are the parts of its ABI (librdkafka.so.1) that tarn uses. With KAFKA_HAS_HEADER the
 * library's own header declares the types instead.
 */
#include "base/status.h"

#ifndef KAFKA_HAS_HEADER
typedef struct rd_kafka_s rd_kafka_t;
typedef struct rd_kafka_conf_s rd_kafka_conf_t;
typedef struct rd_kafka_topic_s rd_kafka_topic_t;
typedef struct rd_kafka_topic_conf_s rd_kafka_topic_conf_t;
typedef struct rd_kafka_queue_s rd_kafka_queue_t;
typedef struct rd_kafka_headers_s rd_kafka_headers_t;
typedef int rd_kafka_resp_err_t, rd_kafka_conf_res_t, rd_kafka_type_t, rd_kafka_timestamp_type_t;
typedef struct library_message rd_kafka_message_t;
typedef struct library_partition rd_kafka_topic_partition_t;
typedef struct library_list rd_kafka_topic_partition_list_t;
#define rd_kafka_metadata library_metadata
#endif

struct library_message {
    int err;
    rd_kafka_topic_t *rkt;
    int32_t partition;
    void *payload; /* of an error: its text */
    size_t len;
    void *key;
    size_t key_len;
    int64_t offset;
    void *private_part;
};
struct library_partition {
    char *topic;
    int32_t partition;
    int64_t offset;
    void *metadata;
    size_t metadata_size;
    void *opaque;
    int err;
    void *private_part;
};
struct library_list {
    int cnt, size;
    struct library_partition *elems;
};
struct library_partition_metadata {
    int32_t id;
    int err;
    int32_t leader;
    int replica_cnt;
    int32_t *replicas;
    int isr_cnt;
    int32_t *isrs;
};
struct library_topic_metadata {
    char *topic;
    int partition_cnt;
    struct library_partition_metadata *partitions;
    int err;
};
struct library_metadata {
    int broker_cnt;
    void *brokers;
    int topic_cnt;
    struct library_topic_metadata *topics;
    int32_t orig_broker_id;
    char *orig_broker_name;
};

enum {
    LIBRARY_CONSUMER = 1,
    LIBRARY_NO_CONSUMER_CLOSE = 0x8,
    LIBRARY_PARTITION_EOF = -191,
    LIBRARY_ALL_BROKERS_DOWN = -187,
    LIBRARY_AUTO_OFFSET_RESET = -140,
    LIBRARY_LOG_TRUNCATION = -139, /* from version 2.1 on */
    LIBRARY_OFFSET_OUT_OF_RANGE = 1,
    LIBRARY_UNKNOWN_TOPIC_OR_PART = 3,
    LIBRARY_VERSION_MIN = 0x020000ff,
    LIBRARY_VERSION_SCRAM = 0x020601ff,        /* older ones send their nonce twice */
    LIBRARY_VERSION_QUEUE_BACKOFF = 0x020200ff /* has the setting fetch.queue.backoff.ms */
};

struct kafka_library {
#define CALL(result, name, parameters) result(*name) parameters;
#include "kafka/library.def"
#undef CALL
};
/* The library stays in the process. NOT_FOUND, UNSUPPORTED. */
status kafka_library_load(struct kafka_library *library, struct diag *diag);
