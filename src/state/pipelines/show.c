/* SPDX-License-Identifier: Apache-2.0 */
/*
 * show.c - a pipeline for people: how far it is, and why it is stalled.
 */
#include "state/pipelines/streams_internal.h"

static const char *const states[] = {"running", "paused", "blocked"};

static uint64_t lag_of(const struct streams_partition *partition)
{
    bool waits = partition->next >= 0 && partition->end > partition->next && !partition->is_dormant;
    return waits ? (uint64_t)(partition->end - partition->next) : 0;
}

/* --- why it is stalled --- */

static status problem_of(struct streams_context *context, const struct streams_slot *slot,
                         struct str *out)
{
    struct jobs_context *jobs = context->jobs;
    struct jobs_task task;
    bool is_served = false;
    TRY(jobs_get_task(jobs, slot->task, &task));
    if (task.state == JOBS_RUNNING) {
        *out = slot->problem;
        return OK;
    }
    TRY(jobs_has_worker(jobs, STR(JOBS_STREAMS_QUEUE), &is_served));
    if (!is_served)
        *out = STR("no worker takes the queue streams: start one with `tarn worker --queue "
                   "streams`");
    else if (task.state == JOBS_DELAYED)
        *out = task.error;
    else
        *out = STR("a task waits for a worker with room. If this lasts, start another `tarn worker "
                   "--queue streams`, or one with a higher --parallel");
    return OK;
}

static status find_health(struct streams_context *context, const struct streams_pipeline *pipeline,
                          const struct streams_partition *partitions, size_t count, uint64_t now_ms,
                          struct streams_health *out)
{
    *out = (struct streams_health){.state = pipeline->is_paused ? STREAMS_PAUSED : STREAMS_RUNNING};
    if (pipeline->question != STREAMS_NO_QUESTION)
        out->state = STREAMS_BLOCKED;
    for (size_t i = 0; i < pipeline->slots.count && out->problem.size == 0; i++)
        TRY(problem_of(context, &pipeline->slots.items[i], &out->problem));
    for (size_t i = 0; i < count; i++) {
        out->lag += lag_of(&partitions[i]);
        if (out->state == STREAMS_RUNNING && spread__is_flowing(pipeline, &partitions[i], now_ms)) {
            out->bytes_per_s += partitions[i].bytes_per_s;
            out->messages_per_s += partitions[i].messages_per_s;
        }
    }
    return OK;
}

status streams_health(struct streams_context *context, const struct streams_pipeline *pipeline,
                      uint64_t now_ms, struct streams_health *out)
{
    struct streams_partition *partitions;
    size_t count;
    TRY(streams_partitions(context, pipeline, &partitions, &count));
    return find_health(context, pipeline, partitions, count, now_ms, out);
}

/* --- JSON --- */

static void write_number(struct json_writer *w, const char *key, uint64_t value)
{
    jw_key(w, key);
    jw_u64(w, value);
}

static void write_text(struct json_writer *w, const char *key, struct str text)
{
    if (text.size == 0)
        return;
    jw_key(w, key);
    jw_str(w, text);
}

static void write_question(struct json_writer *w, const struct streams_pipeline *pipeline,
                           const struct streams_partition *partitions, size_t count)
{
    jw_key(w, "question");
    jw_object(w);
    write_text(w, "kind", str_from(streams__question_name(pipeline->question)));
    write_text(w, "topic", pipeline->question_topic);
    jw_key(w, "partitions");
    jw_array(w);
    for (size_t i = 0; i < count; i++)
        if (str_eq(partitions[i].topic, pipeline->question_topic) &&
            (partitions[i].is_in_question || pipeline->question != STREAMS_TRUNCATED))
            jw_u64(w, partitions[i].partition);
    jw_end(w);
    write_text(w, "text", pipeline->question_text);
    jw_end(w);
}

static void write_partition(struct json_writer *w, const struct streams_pipeline *pipeline,
                            const struct streams_partition *partition, uint64_t now_ms)
{
    bool flows = pipeline->slots.count > 0 && spread__is_flowing(pipeline, partition, now_ms);
    uint64_t time_ms = (uint64_t)i64_max(partition->timestamp_ms, 0);
    uint64_t lag = lag_of(partition);
    jw_object(w);
    write_text(w, "topic", partition->topic);
    write_number(w, "partition", partition->partition);
    write_number(w, "task", partition->slot);
    jw_key(w, "next");
    jw_i64(w, partition->next);
    jw_key(w, "end");
    jw_i64(w, partition->end);
    write_number(w, "timestamp-ms", time_ms);
    write_number(w, "lag", lag);
    if (lag == 0 || time_ms > 0)
        write_number(w, "behind-ms", lag == 0 ? 0 : now_ms - u64_min(now_ms, time_ms));
    write_number(w, "messages-per-s", flows ? partition->messages_per_s : 0);
    write_number(w, "bytes-per-s", flows ? partition->bytes_per_s : 0);
    if (partition->is_dormant) {
        jw_key(w, "dormant");
        jw_bool(w, true);
    }
    jw_end(w);
}

static status write_tasks(struct streams_context *context, const struct streams_pipeline *pipeline,
                          struct json_writer *w)
{
    jw_key(w, "tasks");
    jw_array(w);
    for (size_t i = 0; i < pipeline->slots.count; i++) {
        struct jobs_task task;
        TRY(jobs_get_task(context->jobs, pipeline->slots.items[i].task, &task));
        jw_object(w);
        write_number(w, "slot", i);
        write_number(w, "task", task.id);
        write_text(w, "state", str_from(jobs_state_name(task.state)));
        jw_key(w, "worker");
        jw_str(w, task.state == JOBS_RUNNING ? task.worker : STR(""));
        write_text(w, "problem", pipeline->slots.items[i].problem);
        write_text(w, "last-error", task.error);
        jw_end(w);
    }
    jw_end(w);
    return OK;
}

static void write_figures(struct json_writer *w, const struct streams_pipeline *pipeline,
                          const struct streams_health *health)
{
    write_number(w, "commits", pipeline->counts.commits);
    write_number(w, "rows", pipeline->counts.rows);
    write_number(w, "rejected", pipeline->counts.rejected);
    write_number(w, "messages", pipeline->counts.messages);
    write_number(w, "bytes", pipeline->counts.bytes);
    write_number(w, "last-commit-ms", pipeline->last_commit_ms);
    write_number(w, "freshness-ms", pipeline->freshness_ms);
    write_number(w, "lag", health->lag);
    write_number(w, "messages-per-s", health->messages_per_s);
    write_number(w, "bytes-per-s", health->bytes_per_s);
    write_number(w, "history", pipeline->history_next - pipeline->history_first);
    jw_key(w, "replay-wanted");
    jw_bool(w, pipeline->replay > pipeline->replayed);
}

status streams_show(struct streams_context *context, struct str name, uint64_t now_ms,
                    struct json_writer *w)
{
    struct streams_pipeline pipeline;
    struct streams_partition *partitions;
    struct streams_health health;
    size_t count;
    TRY(streams_get(context, name, &pipeline));
    TRY(streams_partitions(context, &pipeline, &partitions, &count));
    TRY(find_health(context, &pipeline, partitions, count, now_ms, &health));
    jw_object(w);
    write_text(w, "name", pipeline.name);
    write_number(w, "id", pipeline.id);
    jw_key(w, "definition");
    jw_value(w, pipeline.json);
    write_text(w, "owner", pipeline.owner.user);
    jw_key(w, "has-secrets");
    jw_bool(w, pipeline.secrets.size > 0);
    write_text(w, "state", str_from(states[health.state]));
    if (health.state == STREAMS_BLOCKED)
        write_question(w, &pipeline, partitions, count);
    write_text(w, "problem", health.problem);
    write_text(w, "cluster-id", pipeline.cluster_id);
    write_figures(w, &pipeline, &health);
    jw_key(w, "partitions");
    jw_array(w);
    for (size_t i = 0; i < count; i++)
        write_partition(w, &pipeline, &partitions[i], now_ms);
    jw_end(w);
    TRY(write_tasks(context, &pipeline, w));
    jw_end(w);
    return OK;
}
