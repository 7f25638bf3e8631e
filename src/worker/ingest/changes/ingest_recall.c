/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_recall.c - reads committed messages again, so that a new task knows the order of keys.
 *
 * The memory of ingest_order.c ends with its task. If that task was further in one partition than
 * in another, the next task meets messages that are older than committed ones. So before it takes
 * a message, it reads the committed messages from that time on, and notes only their keys.
 *
 * The cost follows the distance between the partitions, which is small unless there is a backlog.
 * It ends where the task could keep no more keys, and the pipeline then says so.
 */
#include "worker/ingest/ingest_connect.h"
#include "worker/ingest/ingest_internal.h"

enum {
    MESSAGE_BYTES = 512, /* may be read for each key that fits, and are added for each message */
    READ_ANYWAY = 1000,  /* messages, for a worker with hardly any scratch space */
    FIRST_MARGIN_MS = 1000,
    READ_WAIT_MS = 100,
    SILENCE_MS = 30000,
    SCRAP_KEEP_BYTES = 1 << 20
};

/* The messages of one partition that are read again. */
struct stretch {
    struct ingest_partition *partition;
    struct source_position first, end; /* `first` is the oldest one that the broker has */
    bool is_open, has_oldest;
    int64_t oldest_ms; /* the time of the message at `first`; 0: it was not read */
};

struct recall {
    struct ingest *ingest;
    struct ingest_sink *sink;
    struct diag *diag;
    struct arena arena, scrap;
    struct str *topics;
    struct stretch *stretches;
    struct source_place *places; /* one for each stretch */
    size_t topic_count, count, open_count;
    uint64_t bytes;     /* that were read again of these partitions, also by earlier calls */
    int64_t missing_ms; /* no message of a deleted topic was later */
    status result;      /* of the messages that are being visited */
};

/* --- reading --- */

static bool is_too_much(const struct recall *r)
{
    return r->bytes / MESSAGE_BYTES > ingest__forgotten_most(r->ingest) + READ_ANYWAY;
}

static status note_message(struct recall *r, struct stretch *stretch,
                           const struct source_message *from)
{
    struct ingest_partition *partition = stretch->partition;
    const struct ingest_message message = ingest__message_of(partition, from);
    uint64_t bytes = from->key.size + from->value.size + MESSAGE_BYTES;
    partition->recalled_bytes += bytes;
    r->bytes += bytes;
    if (stretch->has_oldest && stretch->oldest_ms == 0)
        stretch->oldest_ms = from->time_ms;
    partition->unseen_count--;
    partition->unseen_ms = i64_min(partition->unseen_ms, from->time_ms);
    status result = ingest__recall_order(r->ingest, r->sink, &message, &r->scrap, r->diag);
    arena_rewind(&r->scrap, SCRAP_KEEP_BYTES);
    return result;
}

static bool visit(void *context, const struct source_message *message)
{
    struct recall *r = context;
    struct stretch *stretch = message->tag;
    struct ingest_partition *partition = stretch->partition;
    if (!is_ok(r->result) || !stretch->is_open)
        return is_ok(r->result);
    if (message->event == SOURCE_BROKEN)
        r->result = FAIL(r->diag, UNAVAILABLE, "could not read the topic %s: %.*s",
                         partition->topic->name.data, STR_ARG(str_cut(message->value, 300)));
    if (message->event == SOURCE_MESSAGE && source_compare(&message->at, &stretch->end) < 0)
        r->result = note_message(r, stretch, message);
    if (message->event == SOURCE_OUT_OF_RANGE ||
        source_compare(&message->next, &stretch->end) >= 0) {
        stretch->is_open = false;
        r->open_count--;
        return false; /* the partition is stopped before more of it is fetched */
    }
    return is_ok(r->result) && !is_too_much(r);
}

static void stop_finished(struct recall *r, struct source *source)
{
    for (size_t i = 0; i < r->count; i++) {
        struct source_place *place = &r->places[i];
        if (r->stretches[i].is_open || !source_is_position(&place->position))
            continue;
        source->ops->stop(source, place->topic, place->partition);
        place->position.kind = SOURCE_NOWHERE;
    }
}

static status read_stretches(struct recall *r, struct source *source)
{
    uint64_t heard_ms = ingest__now_ms(r->ingest);
    while (r->open_count > 0 && !is_too_much(r)) {
        size_t open_count = r->open_count;
        TRY(worker_task_check(r->ingest->task, r->diag));
        if (source->ops->read(source, READ_WAIT_MS, visit, r) > 0)
            heard_ms = ingest__now_ms(r->ingest);
        TRY(r->result);
        if (r->open_count < open_count)
            stop_finished(r, source);
        if (ingest__now_ms(r->ingest) - heard_ms > SILENCE_MS)
            return FAIL(r->diag, UNAVAILABLE,
                        "could not read committed messages again, to learn the order of their "
                        "keys: none has come in %d s. %s",
                        SILENCE_MS / 1000, source->ops->trouble(source));
    }
    return OK;
}

/* --- choosing what to read --- */

static void count_as_unseen(struct ingest_partition *p)
{
    p->has_unnoted = false;
    p->is_unseen_end_read = true;
    p->unseen_end = p->position;
    p->unseen_count = p->position.offset;
    p->unseen_ms = i64_max(p->unseen_ms, p->last_ms);
}

static void add_topic(struct recall *r, struct ingest_topic *topic, int64_t from_ms)
{
    struct ingest_partition **all = BUF_ITEMS(topic->partitions, struct ingest_partition *);
    size_t count = r->count;
    topic->has_recalled = true;
    topic->recalled_ms = from_ms;
    for (size_t i = 0; i < BUF_COUNT(topic->partitions, void *); i++) {
        struct ingest_partition *p = all[i];
        if (p->has_unnoted)
            count_as_unseen(p);
        if (!p->is_own || !source_is_position(&p->unseen_end))
            continue;
        if (topic->is_missing) {
            r->missing_ms = i64_max(r->missing_ms, p->unseen_ms);
            continue;
        }
        bool is_cut = !p->is_unseen_end_read && source_is_position(&p->end) &&
                      source_compare(&p->end, &p->unseen_end) < 0;
        r->bytes += p->recalled_bytes;
        r->places[r->count] = (struct source_place){topic->name, p->number};
        r->stretches[r->count++] = (struct stretch){p, .end = is_cut ? p->end : p->unseen_end};
    }
    if (r->count > count)
        r->topics[r->topic_count++] = topic->name;
}

static status start_stretch(struct recall *r, struct source *source, size_t index)
{
    struct stretch *stretch = &r->stretches[index];
    struct source_place *from = &r->places[index];
    if (!source_is_position(&from->position))
        return FAIL(r->diag, UNAVAILABLE,
                    "could not read committed messages again, to learn the order of their keys: "
                    "the leader of partition %d of %s does not answer",
                    from->partition, from->topic.data);
    stretch->has_oldest = source_compare(&from->position, &stretch->first) <= 0;
    if (source_compare(&from->position, &stretch->end) >= 0) {
        from->position.kind = SOURCE_NOWHERE;
        return OK;
    }
    TRY(source->ops->start(source, from, stretch, r->diag));
    stretch->partition->unseen_end = from->position;
    stretch->is_open = true;
    r->open_count++;
    return OK;
}

/* The task's own source is in the middle of a read, so this takes a second one. */
static status recall_from(struct recall *r, int64_t from_ms)
{
    struct ingest *ingest = r->ingest;
    struct source_cluster cluster;
    if (ingest->recall_source == NULL)
        TRY(ingest_connect(&ingest->definition, ingest->warehouse, ingest->task->memory_bytes, true,
                           r->diag, &ingest->recall_source));
    struct source *source = ingest->recall_source;
    TRY(source->ops->describe(source, r->topics, r->topic_count, &r->arena, r->diag, &cluster));
    TRY(source->ops->find(source, SOURCE_FIRST, r->places, r->count, r->diag));
    for (size_t i = 0; i < r->count; i++)
        r->stretches[i].first = r->places[i].position;
    TRY(source->ops->find(source, from_ms, r->places, r->count, r->diag));
    for (size_t i = 0; i < r->count; i++)
        TRY(start_stretch(r, source, i));
    return read_stretches(r, source);
}

/* Pulsar by default deletes whatever is committed. Kafka's offsets do not tell which of the deleted
 * messages the pipeline has read, so all of them count. */
static int64_t find_gone_ms(const struct recall *r)
{
    int64_t gone_ms = r->missing_ms;
    for (size_t i = 0; i < r->count; i++) {
        const struct stretch *stretch = &r->stretches[i];
        const struct ingest_partition *p = stretch->partition;
        bool is_pulsar = r->ingest->definition.is_pulsar;
        if (is_pulsar ? stretch->has_oldest && p->unseen_count > 0
                      : p->recalled_bytes == 0 && stretch->first.offset >= stretch->end.offset)
            gone_ms = i64_max(gone_ms, p->unseen_ms);
        else if (!is_pulsar && stretch->first.offset > 0)
            gone_ms = i64_max(gone_ms, stretch->oldest_ms);
    }
    return gone_ms;
}

static status recall_table(struct recall *r, struct ingest_topic *topic, int64_t time_ms)
{
    struct ingest *ingest = r->ingest;
    /* The margin doubles, so that times which keep falling cost few requests. */
    int64_t from_ms = i64_max(time_ms - topic->recall_margin_ms, 0);
    topic->recall_margin_ms =
        i64_max(i64_min(topic->recall_margin_ms, INT64_MAX / 4) * 2, FIRST_MARGIN_MS);
    r->topics = ARENA_ARRAY(&r->arena, struct str, INGEST_TOPIC_COUNT(ingest));
    r->stretches = ARENA_ARRAY(&r->arena, struct stretch, ingest->partition_count);
    r->places = ARENA_ARRAY(&r->arena, struct source_place, ingest->partition_count);
    if (r->topics == NULL || r->stretches == NULL || r->places == NULL)
        return ingest__no_memory(r->diag);
    bool has_one_topic = ingest__has_one_topic(ingest, r->sink);
    for (size_t i = 0; i < INGEST_TOPIC_COUNT(ingest); i++)
        if (!has_one_topic || INGEST_TOPICS(ingest)[i] == topic)
            add_topic(r, INGEST_TOPICS(ingest)[i], from_ms);
    if (r->count > 0)
        TRY(recall_from(r, from_ms));
    int64_t gone_ms = find_gone_ms(r);
    int64_t unread_ms = i64_max((int64_t)ingest__wall_ms(ingest), time_ms + (time_ms < INT64_MAX));
    for (size_t i = 0; i < INGEST_TOPIC_COUNT(ingest); i++) {
        struct ingest_topic *each = INGEST_TOPICS(ingest)[i];
        if (has_one_topic && each != topic)
            continue;
        if (r->open_count > 0)
            each->unread_ms = unread_ms;
        else
            each->gone_ms = i64_max(each->gone_ms, gone_ms);
    }
    return OK;
}

status ingest__recall(struct ingest *ingest, struct ingest_sink *sink,
                      const struct ingest_message *message, struct diag *diag)
{
    struct ingest_topic *topic = message->source;
    int64_t time_ms = i64_max(message->time_ms, 0);
    if (topic == NULL || topic->unread_ms > 0 ||
        (topic->has_recalled && time_ms >= topic->recalled_ms))
        return OK;
    struct recall r = {.ingest = ingest, .sink = sink, .diag = diag};
    arena_init(&r.arena, allocator_heap(), ingest->task->memory_bytes);
    arena_init(&r.scrap, allocator_heap(), ingest->task->memory_bytes);
    status result = recall_table(&r, topic, time_ms);
    if (!is_ok(result) || r.open_count > 0)
        ingest__end_recall(ingest); /* its partitions have tags in the arena */
    arena_deinit(&r.scrap);
    arena_deinit(&r.arena);
    return ingest__not_the_message(result);
}

void ingest__recall_later(struct ingest *ingest, const struct ingest_sink *sink,
                          const struct ingest_message *message)
{
    if (message->source == NULL || ingest__partition_of(message)->has_unnoted)
        return;
    ingest__partition_of(message)->has_unnoted = true;
    for (size_t i = 0; i < INGEST_TOPIC_COUNT(ingest); i++)
        if (INGEST_TOPICS(ingest)[i] == message->source || !ingest__has_one_topic(ingest, sink))
            INGEST_TOPICS(ingest)[i]->has_recalled = false;
}

void ingest__end_recall(struct ingest *ingest)
{
    if (ingest->recall_source != NULL)
        ingest->recall_source->ops->close(ingest->recall_source);
    ingest->recall_source = NULL;
}
