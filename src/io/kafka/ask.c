/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ask.c - asks the brokers about topics and offsets, and tells them what is committed.
 */
#include "io/env/env.h"
#include "io/kafka/kafka_internal.h"

enum { FIND_MS_LEAST = 10000, WAIT_OVER_ANSWER = 4 };

static uint64_t now_ms(void)
{
    return env_linux()->ops->monotonic_ns(env_linux()) / 1000000;
}

/* The wait shrinks slowly, because the answers of one broker take different times. */
static void note_answer(struct kafka *kafka, uint64_t asked_ms)
{
    int64_t enough = i64_max(WAIT_OVER_ANSWER * (int64_t)(now_ms() - asked_ms),
                             kafka->wait_ms - kafka->wait_ms / 16);
    kafka->wait_ms = (int)i64_min(i64_max(enough, KAFKA_WAIT_MS_LEAST), KAFKA_WAIT_MS_MOST);
    (void)rd_kafka_poll(kafka->asking.native, 0);
    kafka->asking.error[0] = '\0';
    kafka->asking.is_refused = false;
}

/* --- requests of the library's interface for administrators --- */

/* It would wait for a controller by default, and not all services name one. */
static rd_kafka_AdminOptions_t *begin_question(struct kafka *kafka)
{
    rd_kafka_AdminOptions_t *options =
        rd_kafka_AdminOptions_new(kafka->asking.native, RD_KAFKA_ADMIN_OP_ANY);
    char ignored[8];
    (void)rd_kafka_AdminOptions_set_request_timeout(options, kafka->wait_ms, ignored,
                                                    sizeof(ignored));
    (void)rd_kafka_AdminOptions_set_broker(options, kafka->broker, ignored, sizeof(ignored));
    return options;
}

/* The library answers each question, at the latest when its time is over. */
static rd_kafka_event_t *end_question(struct kafka *kafka, rd_kafka_AdminOptions_t *options)
{
    rd_kafka_event_t *answer;
    rd_kafka_AdminOptions_destroy(options);
    while ((answer = rd_kafka_queue_poll(kafka->answers, KAFKA_WAIT_MS_MOST)) == NULL)
        continue;
    return answer;
}

/* --- topics --- */

static uint64_t id_of(const rd_kafka_TopicDescription_t *description)
{
    const rd_kafka_Uuid_t *uuid = rd_kafka_TopicDescription_topic_id(description);
    if (uuid == NULL || rd_kafka_TopicDescription_error(description) != NULL)
        return 0;
    uint64_t high = (uint64_t)rd_kafka_Uuid_most_significant_bits(uuid);
    return high ^ (uint64_t)rd_kafka_Uuid_least_significant_bits(uuid);
}

/* A topic keeps the id 0 if the broker does not tell it. */
static status find_ids(struct kafka *kafka, struct source_topic *topics, size_t topic_count,
                       struct arena *arena, struct diag *diag)
{
    const char **names = ARENA_ARRAY(arena, const char *, kafka->asking.handle_count + 1);
    size_t count = kafka->asking.handle_count;
    if (names == NULL)
        return NO_MEMORY(diag);
    if (count == 0)
        return OK;
    for (size_t i = 0; i < count; i++)
        names[i] = rd_kafka_topic_name(kafka->asking.handles[i].topic);
    rd_kafka_TopicCollection_t *asked = rd_kafka_TopicCollection_of_topic_names(names, count);
    rd_kafka_AdminOptions_t *options = begin_question(kafka);
    rd_kafka_DescribeTopics(kafka->asking.native, asked, options, kafka->answers);
    rd_kafka_TopicCollection_destroy(asked);
    rd_kafka_event_t *answer = end_question(kafka, options);
    const rd_kafka_TopicDescription_t **found =
        rd_kafka_event_error(answer) != RD_KAFKA_RESP_ERR_NO_ERROR
            ? NULL
            : rd_kafka_DescribeTopics_result_topics(rd_kafka_event_DescribeTopics_result(answer),
                                                    &count);
    for (size_t i = 0; found != NULL && i < count; i++)
        for (size_t t = 0; found[i] != NULL && t < topic_count; t++)
            if (str_is(topics[t].name, rd_kafka_TopicDescription_name(found[i])))
                topics[t].id = id_of(found[i]);
    rd_kafka_event_destroy(answer);
    return OK;
}

static bool copy_topic(const struct rd_kafka_metadata_topic *from, struct arena *arena,
                       struct source_topic *out)
{
    bool has_error = from->err != RD_KAFKA_RESP_ERR_NO_ERROR;
    size_t count = has_error || from->partition_cnt < 0 ? 0 : (size_t)from->partition_cnt;
    bool *has_leader = ARENA_ARRAY(arena, bool, count + 1);
    *out = (struct source_topic){
        .name = arena_copy(arena, str_from(from->topic != NULL ? from->topic : "")),
        .error = has_error ? rd_kafka_err2str(from->err) : NULL,
        .is_missing = from->err == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART,
        .partition_count = count,
        .has_leader = has_leader};
    for (size_t i = 0; i < count && has_leader != NULL; i++)
        if (from->partitions[i].id >= 0 && (size_t)from->partitions[i].id < count)
            has_leader[from->partitions[i].id] = from->partitions[i].leader >= 0;
    return has_leader != NULL && out->name.data != NULL;
}

status kafka__describe(struct source *self, const struct str *names, size_t name_count,
                       struct arena *arena, struct diag *diag, struct source_cluster *out)
{
    struct kafka *kafka = kafka__of(self);
    rd_kafka_t *native = kafka->asking.native;
    const struct rd_kafka_metadata *metadata;
    struct kafka_handle *handle;
    uint64_t asked_ms = now_ms();
    for (size_t i = 0; i < name_count; i++)
        TRY(kafka__handle(&kafka->asking, names[i], diag, &handle));
    rd_kafka_resp_err_t error =
        rd_kafka_metadata(native, name_count == 0, NULL, &metadata, kafka->wait_ms);
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR)
        return kafka__no_answer(kafka, "reach Kafka", error, diag);
    note_answer(kafka, asked_ms);
    size_t count = (size_t)metadata->topic_cnt;
    struct source_topic *topics = ARENA_ARRAY(arena, struct source_topic, count + 1);
    char *id = rd_kafka_clusterid(native, kafka->wait_ms);
    *out =
        (struct source_cluster){arena_copy(arena, str_from(id == NULL ? "" : id)), topics, count};
    bool fits = topics != NULL && out->id.data != NULL;
    for (size_t i = 0; i < count && fits; i++)
        fits = copy_topic(&metadata->topics[i], arena, &topics[i]);
    /* An address of the definition has no number. */
    if (metadata->orig_broker_id >= 0)
        kafka->broker = metadata->orig_broker_id;
    else if (metadata->broker_cnt > 0)
        kafka->broker = metadata->brokers[0].id;
    rd_kafka_mem_free(native, id);
    rd_kafka_metadata_destroy(metadata);
    return fits ? find_ids(kafka, topics, count, arena, diag) : NO_MEMORY(diag);
}

static uint64_t retention_in(const rd_kafka_ConfigResource_t *resource)
{
    size_t count;
    const rd_kafka_ConfigEntry_t **entries = rd_kafka_ConfigResource_configs(resource, &count);
    uint64_t kept_ms = UINT64_MAX;
    bool compacts = false;
    for (size_t i = 0; i < count; i++) {
        struct str name = str_from(rd_kafka_ConfigEntry_name(entries[i]));
        const char *value = rd_kafka_ConfigEntry_value(entries[i]);
        if (value != NULL && str_is(name, "cleanup.policy"))
            compacts = strstr(value, "compact") != NULL;
        if (value != NULL && str_is(name, "delete.retention.ms"))
            (void)str_to_u64(str_from(value), &kept_ms);
    }
    return compacts ? kept_ms : UINT64_MAX;
}

status kafka__keeps_deletes_ms(struct source *self, struct str topic, struct diag *diag,
                               uint64_t *out)
{
    struct kafka *kafka = kafka__of(self);
    rd_kafka_ConfigResource_t *asked =
        rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, topic.data);
    rd_kafka_AdminOptions_t *options = begin_question(kafka);
    size_t count = 0;
    rd_kafka_DescribeConfigs(kafka->asking.native, &asked, 1, options, kafka->answers);
    rd_kafka_ConfigResource_destroy(asked);
    rd_kafka_event_t *answer = end_question(kafka, options);
    rd_kafka_resp_err_t error = rd_kafka_event_error(answer);
    const rd_kafka_ConfigResource_t **found =
        error != RD_KAFKA_RESP_ERR_NO_ERROR
            ? NULL
            : rd_kafka_DescribeConfigs_result_resources(
                  rd_kafka_event_DescribeConfigs_result(answer), &count);
    if (found != NULL && count == 1 && found[0] != NULL &&
        (error = rd_kafka_ConfigResource_error(found[0])) == RD_KAFKA_RESP_ERR_NO_ERROR)
        *out = retention_in(found[0]);
    else if (error == RD_KAFKA_RESP_ERR_NO_ERROR)
        error = RD_KAFKA_RESP_ERR__BAD_MSG;
    rd_kafka_event_destroy(answer);
    if (error == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED)
        return FAIL(diag, DENIED, "the pipeline's user lacks DescribeConfigs for the topic");
    if (error == RD_KAFKA_RESP_ERR__UNSUPPORTED_FEATURE || error == RD_KAFKA_RESP_ERR__BAD_MSG)
        return FAIL(diag, UNSUPPORTED, "the broker does not tell the settings of topics");
    return error == RD_KAFKA_RESP_ERR_NO_ERROR
               ? OK
               : kafka__no_answer(kafka, "ask Kafka for a topic's settings", error, diag);
}

/* --- offsets --- */

/* A partition without a message at that time keeps its position. */
static status ask_offsets(struct kafka *kafka, int64_t time_ms, struct source_place *places,
                          size_t count, struct diag *diag)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new((int)count);
    uint64_t asked_ms = now_ms();
    for (size_t i = 0; i < count; i++)
        rd_kafka_topic_partition_list_add(list, places[i].topic.data, places[i].partition)->offset =
            time_ms;
    /* The brokers have just described the topics, so a late answer is most likely a slow one. */
    rd_kafka_resp_err_t error = rd_kafka_offsets_for_times(
        kafka->asking.native, list, (int)i64_max(kafka->wait_ms, FIND_MS_LEAST));
    for (size_t i = 0; i < count && error == RD_KAFKA_RESP_ERR_NO_ERROR; i++) {
        const rd_kafka_topic_partition_t *found = &list->elems[i];
        ASSERT(found->partition == places[i].partition);
        /* A partition without an answer still has the time. */
        if (found->err != RD_KAFKA_RESP_ERR_NO_ERROR || (time_ms > 0 && found->offset == time_ms))
            places[i].position.kind = SOURCE_NOWHERE;
        else if (found->offset >= 0 || time_ms < 0)
            places[i].position = source_at_offset(found->offset);
    }
    rd_kafka_topic_partition_list_destroy(list);
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR)
        return kafka__no_answer(kafka, "ask Kafka for offsets", error, diag);
    note_answer(kafka, asked_ms);
    return OK;
}

status kafka__find(struct source *self, int64_t time_ms, struct source_place *places, size_t count,
                   struct diag *diag)
{
    if (count == 0)
        return OK;
    /* In this order a message that arrives in between is not left out. */
    if (time_ms >= 0)
        TRY(ask_offsets(kafka__of(self), SOURCE_END, places, count, diag));
    return ask_offsets(kafka__of(self), time_ms, places, count, diag);
}

void kafka__tell(struct source *self, const struct source_place *places, size_t count)
{
    if (count == 0)
        return;
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new((int)count);
    for (size_t i = 0; i < count; i++)
        rd_kafka_topic_partition_list_add(list, places[i].topic.data, places[i].partition)->offset =
            places[i].position.offset;
    (void)rd_kafka_commit(kafka__of(self)->asking.native, list, 1);
    rd_kafka_topic_partition_list_destroy(list);
}
