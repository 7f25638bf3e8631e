/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_source.c - the partitions of a pipeline as Kafka has them: finds them, starts and stops
 * fetching, and notices a topic that was made anew.
 */
#include "base/hash.h"
#include "worker/ingest/ingest_internal.h"

#include <regex.h>
#include <stdio.h>

enum { MARK_BYTES = 128 }; /* stored marks depend on it */

/* --- the list --- */

struct ingest_partition *ingest__next(const struct ingest *ingest, struct ingest_iter *iter)
{
    for (; iter->topic < INGEST_TOPIC_COUNT(ingest); iter->topic++, iter->partition = 0) {
        const struct buf *list = &INGEST_TOPICS(ingest)[iter->topic]->partitions;
        if (iter->partition < BUF_COUNT(*list, struct ingest_partition *))
            return BUF_ITEMS(*list, struct ingest_partition *)[iter->partition++];
    }
    return NULL;
}

static struct ingest_topic *find_topic(const struct ingest *ingest, struct str name)
{
    for (size_t i = 0; i < INGEST_TOPIC_COUNT(ingest); i++)
        if (str_eq(INGEST_TOPICS(ingest)[i]->name, name))
            return INGEST_TOPICS(ingest)[i];
    return NULL;
}

status ingest__partition(struct ingest *ingest, struct str name, int64_t number, struct diag *diag,
                         struct ingest_partition **out)
{
    struct ingest_topic *topic = find_topic(ingest, name);
    if (number < 0)
        return FAIL(diag, INVALID, "a partition has a negative number");
    if (topic == NULL) {
        if ((topic = ARENA_NEW(ingest->arena, struct ingest_topic)) == NULL ||
            (topic->name = arena_copy(ingest->arena, name)).data == NULL)
            return ingest__no_memory(diag);
        buf_init(&topic->partitions, ingest->arena, SIZE_MAX);
        buf_append(&ingest->topics, &topic, sizeof(topic));
        TRY(buf_finish(&ingest->topics, "the topics", diag));
    }
    for (size_t at = BUF_COUNT(topic->partitions, void *); at <= (uint64_t)number; at++) {
        struct ingest_partition *made = ARENA_NEW(ingest->arena, struct ingest_partition);
        if (made == NULL)
            return ingest__no_memory(diag);
        if (ingest->partition_count++ == PIPELINE_PARTITIONS_MAX)
            return FAIL(diag, TOO_LARGE, "a pipeline reads at most %d partitions: make several",
                        PIPELINE_PARTITIONS_MAX);
        *made = (struct ingest_partition){
            .topic = topic, .number = (int32_t)at, .first = -1, .end = -1, .at_time = -1};
        buf_append(&topic->partitions, &made, sizeof(made));
        TRY(buf_finish(&topic->partitions, "the partitions", diag));
    }
    *out = BUF_ITEMS(topic->partitions, struct ingest_partition *)[number];
    return OK;
}

static struct kafka_position position_of(const struct ingest_partition *partition, int64_t offset)
{
    return (struct kafka_position){partition->topic->name, partition->number, offset};
}

/* --- surveys --- */

static void note_problem(struct ingest *ingest, struct str topic, const char *why)
{
    if (ingest->problem[0] == '\0')
        (void)snprintf(ingest->problem, sizeof(ingest->problem), "cannot read the topic %.*s: %s",
                       STR_ARG(topic), why);
}

static status note_topic(struct ingest *ingest, const struct kafka_topic *seen, struct diag *diag)
{
    struct ingest_topic *known = find_topic(ingest, seen->name);
    if (known != NULL)
        known->is_missing = seen->is_missing;
    if (seen->error != NULL)
        note_problem(ingest, seen->name, seen->is_missing ? "it does not exist" : seen->error);
    for (size_t i = 0; i < seen->partition_count; i++) {
        struct ingest_partition *partition;
        TRY(ingest__partition(ingest, seen->name, (int64_t)i, diag, &partition));
        partition->has_leader = seen->has_leader[i];
        if (!partition->has_leader)
            note_problem(ingest, seen->name, "a partition has no leader");
    }
    /* Kafka never takes partitions from a topic. */
    if (known != NULL && seen->partition_count > 0) {
        struct ingest_partition **all = BUF_ITEMS(known->partitions, struct ingest_partition *);
        for (size_t i = seen->partition_count; i < BUF_COUNT(known->partitions, void *); i++)
            if (all[i]->is_own && all[i]->committed > 0)
                ingest->changed = all[i];
    }
    return OK;
}

static status note_matching(struct ingest *ingest, const struct kafka_cluster *cluster,
                            struct diag *diag)
{
    struct str text = ingest->definition.topic_pattern;
    const char *whole = arena_printf(&ingest->step, "^(%.*s)$", STR_ARG(text)).data;
    status result = OK;
    regex_t pattern;
    if (whole == NULL || regcomp(&pattern, whole, REG_EXTENDED | REG_NOSUB) != 0)
        return FAIL(diag, INVALID, "the topic pattern %.*s is no regular expression",
                    STR_ARG(text));
    for (size_t i = 0; i < INGEST_TOPIC_COUNT(ingest); i++)
        INGEST_TOPICS(ingest)[i]->is_missing = true;
    for (size_t i = 0; i < cluster->topic_count && is_ok(result); i++) {
        const struct kafka_topic *topic = &cluster->topics[i];
        if (!str_starts(topic->name, STR("__")) && pipeline_is_topic(topic->name) &&
            regexec(&pattern, topic->name.data, 0, NULL, 0) == 0)
            result = note_topic(ingest, topic, diag);
    }
    regfree(&pattern);
    if (INGEST_TOPIC_COUNT(ingest) == 0)
        note_problem(ingest, text, "no topic has such a name");
    return result;
}

static status list_topics(struct ingest *ingest, struct diag *diag)
{
    size_t count = json_size(ingest->definition.topics);
    struct str *names = ARENA_ARRAY(&ingest->step, struct str, count + 1);
    struct kafka_cluster cluster;
    if (names == NULL)
        return ingest__no_memory(diag);
    for (size_t i = 0; i < count; i++)
        (void)json_as_str(json_at(ingest->definition.topics, i), &names[i]);
    TRY(kafka_describe(ingest->kafka, names, count, &ingest->step, diag, &cluster));
    if (!str_eq(cluster.id, ingest->cluster_id) &&
        (ingest->cluster_id = arena_copy(ingest->arena, cluster.id)).data == NULL)
        return ingest__no_memory(diag);
    if (count == 0)
        return note_matching(ingest, &cluster, diag);
    for (size_t i = 0; i < cluster.topic_count; i++)
        for (size_t named = 0; named < count; named++)
            if (str_eq(cluster.topics[i].name, names[named]))
                TRY(note_topic(ingest, &cluster.topics[i], diag));
    return OK;
}

static bool is_asked(const struct ingest_partition *partition)
{
    return partition->has_leader && (partition->is_own || !partition->is_known);
}

/* Sets the member at `place` of each partition that is asked about. */
static status find_offsets(struct ingest *ingest, int64_t time_ms, size_t place, struct diag *diag)
{
    struct kafka_position *positions =
        ARENA_ARRAY(&ingest->step, struct kafka_position, ingest->partition_count + 1);
    struct ingest_iter iter = {0};
    struct ingest_partition *partition;
    size_t count = 0;
    if (positions == NULL)
        return ingest__no_memory(diag);
    while ((partition = ingest__next(ingest, &iter)) != NULL)
        if (is_asked(partition))
            positions[count++] = position_of(partition, 0);
    TRY(kafka_find(ingest->kafka, time_ms, positions, count, diag));
    iter = (struct ingest_iter){0};
    for (count = 0; (partition = ingest__next(ingest, &iter)) != NULL;)
        if (is_asked(partition))
            memcpy((char *)partition + place, &positions[count++].offset, sizeof(int64_t));
    return OK;
}

status ingest__survey(struct ingest *ingest, struct diag *diag)
{
    struct ingest_iter iter = {0};
    struct ingest_partition *partition;
    bool has_new = false;
    arena_reset(&ingest->step);
    ingest->problem[0] = '\0';
    while ((partition = ingest__next(ingest, &iter)) != NULL) {
        partition->has_leader = false;
        partition->first = partition->end = -1;
    }
    TRY(list_topics(ingest, diag));
    for (iter = (struct ingest_iter){0}; (partition = ingest__next(ingest, &iter)) != NULL;)
        has_new |= !partition->is_known;
    /* In this order first <= end, whatever retention does meanwhile. */
    TRY(find_offsets(ingest, KAFKA_FIRST, offsetof(struct ingest_partition, first), diag));
    TRY(find_offsets(ingest, KAFKA_END, offsetof(struct ingest_partition, end), diag));
    if (has_new && ingest->definition.start == PIPELINE_AT_TIME)
        TRY(find_offsets(ingest, (int64_t)ingest->definition.start_ms,
                         offsetof(struct ingest_partition, at_time), diag));
    return OK;
}

/* --- fetching --- */

status ingest__follow(struct ingest *ingest, struct diag *diag)
{
    struct ingest_iter iter = {0};
    struct ingest_partition *p;
    while ((p = ingest__next(ingest, &iter)) != NULL) {
        if (p->is_started && !p->is_own) {
            kafka_stop(ingest->kafka, p->topic->name, p->number);
            p->is_started = false;
            p->first = p->end = -1;
        }
        if (p->is_started || !p->is_own || p->committed < 0 || p->first < 0 || p->end < 0)
            continue;
        /* The last committed message is read again, to see that it is the same. */
        bool has_anchor = p->anchor.offset >= p->first && p->anchor.offset < p->committed;
        struct kafka_position from = position_of(p, has_anchor ? p->anchor.offset : p->committed);
        TRY(kafka_start(ingest->kafka, &from, p, diag));
        p->is_started = true;
        p->position = p->committed;
        p->last = p->anchor;
    }
    return OK;
}

void ingest__advance(struct ingest *ingest)
{
    struct kafka_position *positions =
        ARENA_ARRAY(&ingest->step, struct kafka_position, ingest->partition_count + 1);
    struct ingest_iter iter = {0};
    struct ingest_partition *partition;
    size_t count = 0;
    while ((partition = ingest__next(ingest, &iter)) != NULL) {
        if (!partition->is_started)
            continue;
        partition->committed = partition->position;
        partition->anchor = partition->last;
        partition->bytes = 0;
        if (positions != NULL)
            positions[count++] = position_of(partition, partition->committed);
    }
    kafka_tell(ingest->kafka, positions, count);
}

/* --- marks --- */

struct ingest_mark ingest__mark_of(const struct kafka_message *message)
{
    struct str bytes = message->value.size > 0 ? message->value : message->key;
    uint64_t seed = (uint64_t)message->time_ms * 31 + bytes.size;
    bytes = bytes.size == 0 ? STR("") : (struct str){bytes.data, u64_min(bytes.size, MARK_BYTES)};
    return (struct ingest_mark){message->offset, hash128(bytes, seed).low};
}

struct looking {
    struct ingest_mark anchor;
    bool is_other, is_outside;
};

/* Compaction may have removed the message: then a later one comes, which tells nothing. */
static bool look(void *context, const struct kafka_message *message)
{
    struct looking *looking = context;
    looking->is_outside = message->event == KAFKA_OUT_OF_RANGE;
    if (message->event == KAFKA_MESSAGE && message->offset == looking->anchor.offset)
        looking->is_other = ingest__mark_of(message).hash != looking->anchor.hash;
    if (message->event == KAFKA_AT_END)
        looking->is_other = message->offset <= looking->anchor.offset;
    return false;
}

static status check_partition(struct ingest *ingest, struct ingest_partition *partition,
                              struct diag *diag)
{
    struct kafka_position at = position_of(partition, partition->anchor.offset);
    struct looking looking = {.anchor = partition->anchor};
    TRY(kafka_peek(ingest->kafka, &at, look, &looking, diag));
    if (looking.is_outside) { /* removed by retention, or behind the end */
        TRY(kafka_find(ingest->kafka, KAFKA_END, &at, 1, diag));
        looking.is_other = at.offset >= 0 && at.offset < partition->position;
    }
    if (looking.is_other)
        ingest->changed = partition;
    return OK;
}

/* The partitions of a topic take turns. */
status ingest__check_topics(struct ingest *ingest, struct diag *diag)
{
    for (size_t t = 0; t < INGEST_TOPIC_COUNT(ingest); t++) {
        const struct ingest_topic *topic = INGEST_TOPICS(ingest)[t];
        struct ingest_partition **all = BUF_ITEMS(topic->partitions, struct ingest_partition *);
        size_t count = BUF_COUNT(topic->partitions, void *);
        for (size_t i = 0; i < count && !topic->is_missing; i++) {
            struct ingest_partition *p = all[(i + ingest->commit_count) % count];
            if (!p->is_started || !p->has_leader || p->position == p->committed ||
                p->anchor.offset < 0)
                continue;
            TRY(check_partition(ingest, p, diag));
            break;
        }
    }
    return OK;
}
