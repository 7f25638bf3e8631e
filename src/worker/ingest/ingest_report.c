/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_report.c - a task's reports to the catalog, and the catalog's answers. The
 * protocol is in docs/streams-api.md.
 */
#include "worker/ingest/ingest_connect.h"
#include "worker/ingest/ingest_internal.h"

#include <inttypes.h>
#include <stdio.h>

static void write_i64(struct json_writer *w, const char *key, int64_t value)
{
    jw_key(w, key);
    jw_i64(w, value);
}

static void write_u64(struct json_writer *w, const char *key, uint64_t value)
{
    jw_key(w, key);
    jw_u64(w, value);
}

static void write_text(struct json_writer *w, const char *key, struct str text)
{
    jw_key(w, key);
    jw_str(w, text);
}

static void begin_partition(struct json_writer *w, const struct ingest_partition *partition)
{
    jw_object(w);
    write_text(w, "topic", partition->topic->name);
    write_i64(w, "partition", partition->number);
}

/* --- positions: the catalog has the source's text of them as a number --- */

static void write_position(const struct ingest *ingest, struct json_writer *w, const char *key,
                           const struct source_position *position)
{
    char room[SOURCE_POSITION_TEXT_MAX];
    jw_key(w, key);
    jw_raw(w, ingest->source->ops->format(position, room));
}

static struct source_position position_of(const struct ingest *ingest, int64_t number)
{
    char text[24];
    (void)snprintf(text, sizeof(text), "%" PRId64, number);
    return ingest->source->ops->parse(str_from(text));
}

static const struct source_position *earlier(const struct ingest *ingest,
                                             const struct source_position *a,
                                             const struct source_position *b)
{
    return ingest__compare(ingest, a, b) <= 0 ? a : b;
}

/* --- marks: "position:hash", and ":id" where the topic has one --- */

static void write_mark(const struct ingest *ingest, struct json_writer *w,
                       const struct ingest_mark *mark)
{
    char room[SOURCE_POSITION_TEXT_MAX], text[SOURCE_POSITION_TEXT_MAX + 44];
    if (!source_is_position(&mark->at))
        return;
    struct str at = ingest->source->ops->format(&mark->at, room);
    int size = snprintf(text, sizeof(text), "%.*s:%" PRIu64, STR_ARG(at), mark->hash);
    if (mark->topic_id != 0)
        (void)snprintf(text + size, sizeof(text) - (size_t)size, ":%" PRIu64, mark->topic_id);
    write_text(w, "mark", str_from(text));
}

static struct ingest_mark read_mark(const struct ingest *ingest, const struct json *given)
{
    struct ingest_mark mark = {.hash = 0};
    struct str rest, at, hash;
    if (!json_as_str(given, &rest) || !str_split(&rest, ':', &at) ||
        !str_split(&rest, ':', &hash) || !str_to_u64(hash, &mark.hash))
        return mark;
    (void)str_to_u64(rest, &mark.topic_id);
    mark.at = ingest->source->ops->parse(at);
    return mark;
}

/* --- the commit --- */

void ingest__write_offsets(const struct ingest *ingest, struct json_writer *w)
{
    struct ingest_iter iter = {0};
    const struct ingest_partition *partition;
    jw_object(w);
    write_text(w, "name", ingest->definition.name);
    jw_key(w, "offsets");
    jw_array(w);
    while ((partition = ingest__next(ingest, &iter)) != NULL) {
        if (!ingest__has_moved(ingest, partition))
            continue;
        begin_partition(w, partition);
        write_position(ingest, w, "from", &partition->committed);
        write_position(ingest, w, "next", &partition->position);
        write_mark(ingest, w, &partition->last);
        if (partition->last_ms > 0)
            write_i64(w, "timestamp-ms", partition->last_ms);
        write_u64(w, "bytes", partition->bytes);
        jw_end(w);
    }
    jw_end(w);
    write_u64(w, "messages", ingest->counts.messages);
    write_u64(w, "rows", ingest->counts.rows);
    write_u64(w, "rejected", ingest->counts.rejected);
    if (ingest->counts.oldest_ms > 0)
        write_i64(w, "oldest-ms", ingest->counts.oldest_ms);
    if (ingest->replay.ends != 0)
        write_u64(w, "replayed", ingest->replay.ends);
    jw_end(w);
}

/* --- the report --- */

static void write_survey(const struct ingest *ingest, struct json_writer *w)
{
    bool needs_time = ingest->definition.start == PIPELINE_AT_TIME;
    struct ingest_iter iter = {0};
    const struct ingest_partition *p;
    if (ingest->cluster_id.size > 0)
        write_text(w, "cluster-id", ingest->cluster_id);
    jw_key(w, "partitions");
    jw_array(w);
    while ((p = ingest__next(ingest, &iter)) != NULL) {
        bool has_time = needs_time && !p->is_known;
        if (!source_is_position(&p->first) || !source_is_position(&p->end) ||
            (has_time && !source_is_position(&p->at_time)))
            continue;
        begin_partition(w, p);
        /* Nothing is lost yet if retention has removed only what the task has in memory. */
        bool is_held = p->is_started && ingest__compare(ingest, &p->position, &p->first) >= 0;
        write_position(ingest, w, "first",
                       is_held ? earlier(ingest, &p->first, &p->committed) : &p->first);
        write_position(ingest, w, "end", &p->end);
        if (has_time)
            write_position(ingest, w, "at-time", earlier(ingest, &p->at_time, &p->end));
        jw_end(w);
    }
    jw_end(w);
}

static void write_question(const struct ingest_partition *changed, struct json_writer *w)
{
    char text[INGEST_PROBLEM_MAX];
    (void)snprintf(text, sizeof(text),
                   "partition %d of the topic %s no longer has the messages that were read from "
                   "it: the topic was made anew, or has lost its end",
                   changed->number, changed->topic->name.data);
    jw_key(w, "question");
    jw_object(w);
    write_text(w, "kind", STR("topic-changed"));
    write_text(w, "topic", changed->topic->name);
    jw_key(w, "partitions");
    jw_array(w);
    jw_i64(w, changed->number);
    jw_end(w);
    write_text(w, "text", str_from(text));
    jw_end(w);
}

static status take_known(struct ingest *ingest, const struct json *known, struct diag *diag)
{
    const struct json *item, *number;
    struct ingest_partition *partition;
    for (struct json_iter topics = json_iter(known); json_next(&topics, NULL, &item);) {
        struct json_iter numbers = json_iter(json_get(item, "partitions"));
        struct str topic;
        TRY(json_need_str(item, "topic", "a known topic", diag, &topic));
        while (json_next(&numbers, NULL, &number)) {
            int64_t value = -1;
            (void)json_as_i64(number, &value);
            TRY(ingest__partition(ingest, topic, value, diag, &partition));
            partition->is_known = true;
        }
    }
    return OK;
}

static status take_own(struct ingest *ingest, const struct json *item, struct diag *diag)
{
    struct ingest_partition *partition;
    int64_t number, offset;
    struct str topic;
    TRY(json_need_str(item, "topic", "a partition", diag, &topic));
    TRY(json_need_i64(item, "partition", "a partition", diag, &number));
    TRY(json_need_i64(item, "next", "a partition", diag, &offset));
    const struct source_position next = position_of(ingest, offset);
    TRY(ingest__partition(ingest, topic, number, diag, &partition));
    partition->is_own = partition->is_known = true;
    if (partition->is_started && ingest__compare(ingest, &next, &partition->committed) != 0)
        return ingest__start_over(ingest, "the catalog has other offsets", diag);
    if (!partition->is_started) {
        partition->committed = partition->position = next;
        partition->anchor = read_mark(ingest, json_get(item, "mark"));
    }
    return OK;
}

static status take_answer(struct ingest *ingest, const struct json *answer, struct diag *diag)
{
    struct json_iter own = json_iter(json_get(answer, "partitions"));
    struct ingest_iter iter = {0};
    struct ingest_partition *partition;
    const struct json *item;
    ingest->replay_wanted = 0;
    (void)json_as_u64(json_get(answer, "replay"), &ingest->replay_wanted);
    while ((partition = ingest__next(ingest, &iter)) != NULL)
        partition->is_own = false;
    TRY(take_known(ingest, json_get(answer, "known"), diag));
    while (json_next(&own, NULL, &item))
        TRY(take_own(ingest, item, diag));
    for (iter = (struct ingest_iter){0}; (partition = ingest__next(ingest, &iter)) != NULL;)
        if (!partition->is_own && ingest__has_moved(ingest, partition))
            return ingest__start_over(ingest, "a partition was given to another task", diag);
    return OK;
}

/* A task that fails again and again must not seem well in between. */
static bool is_well(struct ingest *ingest)
{
    struct ingest_iter iter = {0};
    const struct ingest_partition *partition;
    bool is_at_end = ingest->cluster_id.size > 0;
    while ((partition = ingest__next(ingest, &iter)) != NULL)
        is_at_end &= !partition->is_own ||
                     ingest__compare(ingest, &partition->committed, &partition->end) >= 0;
    ingest->is_healthy |= is_at_end && ingest->replay_wanted == 0;
    return ingest->is_healthy;
}

static status send_report(struct ingest *ingest, bool has_surveyed, struct arena *arena,
                          struct diag *diag, struct remote_reply *out)
{
    struct json_writer w;
    struct buf body;
    buf_init(&body, &ingest->step, SIZE_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    write_u64(&w, "task", ingest->task->fence.task);
    write_u64(&w, "fence", ingest->task->fence.fence);
    if (arena == ingest->arena) {
        jw_key(&w, "wants-definition");
        jw_bool(&w, true);
    }
    if (has_surveyed)
        write_survey(ingest, &w);
    if (ingest->problem[0] != '\0') {
        write_text(&w, "problem", str_cut(str_from(ingest->problem), INGEST_PROBLEM_MAX - 8));
    } else if (!is_well(ingest)) {
        jw_key(&w, "keeps-problem");
        jw_bool(&w, true);
    }
    if (ingest->changed != NULL)
        write_question(ingest->changed, &w);
    jw_end(&w);
    TRY(buf_finish(&body, "a report", diag));
    return remote_manage(ingest->task->remote, "POST", ingest->path, buf_view(&body), arena, diag,
                         out);
}

status ingest__report(struct ingest *ingest, bool has_surveyed, struct diag *diag)
{
    struct remote_reply reply;
    arena_reset(&ingest->step);
    TRY(send_report(ingest, has_surveyed, &ingest->step, diag, &reply));
    return take_answer(ingest, reply.json, diag);
}

status ingest__introduce(struct ingest *ingest, struct diag *diag)
{
    struct worker_task *task = ingest->task;
    struct remote_reply reply;
    struct str name;
    struct buf path;
    TRY(json_need_str(task->input, "warehouse", "the task", diag, &ingest->warehouse));
    TRY(json_need_str(task->input, "pipeline", "the task", diag, &name));
    TRY(remote_use(task->remote, ingest->arena, ingest->warehouse.data, diag));
    buf_init(&path, ingest->arena, SIZE_MAX);
    buf_printf(&path, "/warehouse%.*s/pipelines/", STR_ARG(task->remote->prefix));
    name_write_encoded(&path, name);
    buf_str(&path, STR("/report"));
    TRY(buf_finish(&path, "a path", diag));
    ingest->path = buf_view(&path);
    TRY(send_report(ingest, false, ingest->arena, diag, &reply));
    TRY(pipeline_definition_read(json_get(reply.json, "definition"), ingest->arena, diag,
                                 &ingest->definition));
    TRY(ingest_connect(&ingest->definition, ingest->warehouse, task->memory_bytes, diag,
                       &ingest->source));
    return take_answer(ingest, reply.json, diag);
}
