/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_report.c - a task's reports to the catalog, and the catalog's answers. The
 * protocol is in docs/reference/pipeline-api.md.
 */
#include "worker/ingest/ingest_connect.h"
#include "worker/ingest/ingest_internal.h"

#include <inttypes.h>
#include <stdio.h>

static void begin_partition(struct json_writer *w, const struct ingest_partition *partition)
{
    jw_object(w);
    jw_put_str(w, "topic", partition->topic->name);
    jw_put_i64(w, "partition", partition->number);
}

/* --- positions: an offset, and with Pulsar the text "LEDGER:ENTRY:INDEX" --- */

static void write_position(struct json_writer *w, const char *key, const char *text_key,
                           const struct source_position *position)
{
    char text[PIPELINES_POSITION_MAX + 1];
    jw_put_i64(w, key, position->offset);
    if (position->kind != SOURCE_BY_ENTRY || text_key == NULL)
        return;
    (void)snprintf(text, sizeof(text), "%" PRId64 ":%" PRId64 ":%" PRId32, position->ledger,
                   position->entry, position->index);
    jw_put_str(w, text_key, str_from(text));
}

static status read_position(const struct ingest *ingest, const struct json *item, struct diag *diag,
                            struct source_position *out)
{
    struct pipeline_position at;
    int64_t offset;
    struct str text;
    TRY(json_need_i64(item, "next", "a partition", diag, &offset));
    *out = source_at_offset(offset);
    if (offset < 0 || !ingest->definition.is_pulsar)
        return OK;
    TRY(json_need_str(item, "position", "a partition", diag, &text));
    if (!pipeline_position_read(text, &at))
        return FAIL(diag, INVALID, "the catalog has told a position that is none");
    *out = (struct source_position){SOURCE_BY_ENTRY, at.index, offset, at.ledger, at.entry};
    return OK;
}

static const struct source_position *earlier(const struct source_position *a,
                                             const struct source_position *b)
{
    return source_compare(a, b) <= 0 ? a : b;
}

/* --- marks: "offset:hash", and ":id" and ":id of its schemas" where the topic has them --- */

static void write_mark(struct json_writer *w, const struct ingest_partition *partition)
{
    const struct ingest_mark *mark = &partition->last;
    uint64_t schemas_id = partition->topic->schemas_id != 0 ? partition->topic->schemas_id
                                                            : partition->anchor.schemas_id;
    char text[2 * PIPELINES_MARK_MAX];
    if (!source_is_position(&mark->at))
        return;
    int size = snprintf(text, sizeof(text), "%" PRId64 ":%" PRIu64, mark->at.offset, mark->hash);
    if (mark->topic_id != 0 || schemas_id != 0)
        size += snprintf(text + size, sizeof(text) - (size_t)size, ":%" PRIu64, mark->topic_id);
    if (schemas_id != 0)
        (void)snprintf(text + size, sizeof(text) - (size_t)size, ":%" PRIu64, schemas_id);
    jw_put_str(w, "mark", str_from(text));
}

static struct ingest_mark read_mark(const struct json *given)
{
    struct ingest_mark mark = {.hash = 0};
    struct str rest, at, hash, id;
    int64_t offset;
    if (!json_as_str(given, &rest) || !str_split(&rest, ':', &at) ||
        !str_split(&rest, ':', &hash) || !str_to_u64(hash, &mark.hash))
        return mark;
    if (str_split(&rest, ':', &id) && str_to_u64(id, &mark.topic_id))
        (void)str_to_u64(rest, &mark.schemas_id);
    mark.at = source_at_offset(str_to_i64(at, &offset) ? offset : -1);
    return mark;
}

/* --- rejections --- */

static void write_missing(const struct ingest *ingest, struct json_writer *w)
{
    if (!ingest->missing.is_counted)
        return;
    jw_put_object(w, "missing");
    jw_put_u64(w, "changes", ingest->missing.changes);
    jw_put_i64(w, "snapshot", ingest->missing.snapshot);
    jw_end(w);
}

static void write_reasons(const struct pipelines_reasons *reasons, struct json_writer *w)
{
    jw_put_array(w, "reasons");
    for (size_t i = 0; i < reasons->count; i++) {
        jw_object(w);
        jw_put_u64(w, "kind", reasons->items[i].kind);
        jw_put_u64(w, "count", reasons->items[i].count);
        jw_put_str(w, "text", reasons->items[i].text);
        jw_end(w);
    }
    jw_end(w);
}

/* --- the commit --- */

void ingest__write_offsets(const struct ingest *ingest, struct json_writer *w)
{
    struct ingest_iter iter = {0};
    const struct ingest_partition *partition;
    jw_object(w);
    jw_put_str(w, "name", ingest->definition.name);
    jw_put_array(w, "offsets");
    while ((partition = ingest__next(ingest, &iter)) != NULL) {
        if (!ingest__has_moved(partition))
            continue;
        begin_partition(w, partition);
        write_position(w, "from", NULL, &partition->committed);
        write_position(w, "next", "position", &partition->position);
        write_mark(w, partition);
        if (partition->last_ms > 0)
            jw_put_i64(w, "timestamp-ms", partition->last_ms);
        jw_put_u64(w, "bytes", partition->bytes);
        jw_end(w);
    }
    jw_end(w);
    jw_put_u64(w, "messages", ingest->counts.messages);
    jw_put_u64(w, "rows", ingest->counts.rows);
    jw_put_u64(w, "rejected", ingest->counts.rejected);
    write_reasons(&ingest->counts.reasons, w);
    write_missing(ingest, w);
    ingest__claims_write(ingest, w);
    if (ingest->counts.oldest_ms > 0)
        jw_put_i64(w, "oldest-ms", ingest->counts.oldest_ms);
    if (ingest->replay.ends != 0)
        jw_put_u64(w, "replayed", ingest->replay.ends);
    jw_end(w);
}

/* --- the report --- */

static void write_survey(const struct ingest *ingest, struct json_writer *w)
{
    bool needs_time = ingest->definition.start == PIPELINE_AT_TIME;
    struct ingest_iter iter = {0};
    const struct ingest_partition *p;
    jw_put_nonempty(w, "cluster-id", ingest->cluster_id);
    jw_put_array(w, "partitions");
    while ((p = ingest__next(ingest, &iter)) != NULL) {
        bool has_time = needs_time && !p->is_known;
        if (!source_is_position(&p->first) || !source_is_position(&p->end) ||
            (has_time && !source_is_position(&p->at_time)))
            continue;
        begin_partition(w, p);
        /* Nothing is lost yet if retention has removed only what the task has in memory. */
        bool is_held = p->is_started && source_compare(&p->position, &p->first) >= 0;
        write_position(w, "first", "first-position",
                       is_held ? earlier(&p->first, &p->committed) : &p->first);
        write_position(w, "end", "end-position", &p->end);
        if (has_time)
            write_position(w, "at-time", "at-time-position", earlier(&p->at_time, &p->end));
        jw_end(w);
    }
    jw_end(w);
}

/* One broker may hear of a new topic later than another, so one survey is not enough. The catalog
 * then takes the partitions from the task, which must first commit what it has read from them. */
static bool is_gone(const struct ingest_topic *topic)
{
    struct ingest_partition **all = BUF_ITEMS(topic->partitions, struct ingest_partition *);
    bool is_own = false;
    for (size_t i = 0; i < BUF_COUNT(topic->partitions, void *) && topic->missed > 1; i++) {
        if (ingest__has_moved(all[i]))
            return false;
        is_own |= all[i]->is_own;
    }
    return is_own;
}

static void write_gone(const struct ingest *ingest, struct json_writer *w)
{
    jw_put_array(w, "gone");
    for (size_t i = 0; i < INGEST_TOPIC_COUNT(ingest); i++) {
        const struct ingest_topic *topic = INGEST_TOPICS(ingest)[i];
        if (!is_gone(topic))
            continue;
        jw_object(w);
        jw_put_str(w, "topic", topic->name);
        jw_end(w);
    }
    jw_end(w);
}

static void write_question(const struct ingest_partition *changed, struct json_writer *w)
{
    char text[INGEST_PROBLEM_MAX];
    (void)snprintf(text, sizeof(text),
                   "partition %d of the topic %s no longer has the messages that were read from "
                   "it: the topic was recreated, or has lost its end",
                   changed->number, changed->topic->name.data);
    if (changed->topic->has_new_schemas)
        (void)snprintf(text, sizeof(text),
                       "the schemas of the topic %s were deleted and recreated. `same` and "
                       "`earliest` would read its older messages with the new ones, which may put "
                       "values into wrong columns",
                       changed->topic->name.data);
    jw_put_object(w, "question");
    jw_put_str(w, "kind", STR("topic-changed"));
    jw_put_str(w, "topic", changed->topic->name);
    jw_put_array(w, "partitions");
    jw_i64(w, changed->number);
    jw_end(w);
    jw_put_str(w, "text", str_from(text));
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
    struct source_position next;
    struct str topic;
    int64_t number;
    TRY(json_need_str(item, "topic", "a partition", diag, &topic));
    TRY(json_need_i64(item, "partition", "a partition", diag, &number));
    TRY(read_position(ingest, item, diag, &next));
    TRY(ingest__partition(ingest, topic, number, diag, &partition));
    partition->is_own = partition->is_known = true;
    partition->is_new = json_bool_or(item, "is-new", false);
    (void)json_as_u64(json_get(item, "caught-up-ms"), &partition->caught_up_ms);
    if (partition->is_started && source_compare(&next, &partition->committed) != 0)
        return ingest__start_over(ingest, "the catalog has other offsets", diag);
    if (!partition->is_started) {
        ingest->missing.is_checked = false; /* another task may have rejected its messages */
        (void)json_as_i64(json_get(item, "rejects-before"), &partition->rejects_before);
        partition->committed = partition->position = next;
        partition->anchor = read_mark(json_get(item, "mark"));
        partition->unseen_end = next.offset > 0 ? next : source_at_offset(-1);
        partition->unseen_count = next.offset;
        (void)json_as_i64(json_get(item, "timestamp-ms"), &partition->unseen_ms);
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
        partition->is_own = partition->is_known = false;
    TRY(take_known(ingest, json_get(answer, "known"), diag));
    while (json_next(&own, NULL, &item))
        TRY(take_own(ingest, item, diag));
    for (iter = (struct ingest_iter){0}; (partition = ingest__next(ingest, &iter)) != NULL;)
        if (!partition->is_own && ingest__has_moved(partition))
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
        is_at_end &=
            !partition->is_own || source_compare(&partition->committed, &partition->end) >= 0;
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
    jw_put_u64(&w, "task", ingest->task->fence.task);
    jw_put_u64(&w, "fence", ingest->task->fence.fence);
    if (arena == ingest->arena)
        jw_put_bool(&w, "wants-definition", true);
    if (has_surveyed)
        write_survey(ingest, &w);
    if (ingest->definition.topic_pattern.size > 0)
        write_gone(ingest, &w);
    if (ingest->problem[0] != '\0') {
        jw_put_str(&w, "problem", str_cut(str_from(ingest->problem), INGEST_PROBLEM_MAX - 8));
    } else if (!is_well(ingest)) {
        jw_put_bool(&w, "keeps-problem", true);
    }
    write_missing(ingest, &w);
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
    TRY(ingest__claims_read(ingest, json_get(reply.json, "tables"), diag));
    TRY(ingest_connect(&ingest->definition, ingest->warehouse, task->memory_bytes, false, diag,
                       &ingest->source));
    return take_answer(ingest, reply.json, diag);
}
