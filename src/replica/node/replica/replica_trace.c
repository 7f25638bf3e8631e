/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_trace.c - the spans of a write: evaluate, commit, and on each node log.append and apply.
 *
 * An entry carries the context of its commit span. That is all that other nodes know of the trace,
 * so they record only sampled entries. Without a tracer nothing here reads a clock or draws a
 * number, so a simulated run is the same as without this file.
 */
#include "replica/node/replica/replica_internal.h"

void replica__trace_evaluated(struct node_task *task, const struct node_evaluation *evaluation,
                              uint64_t began_ns)
{
    task->commit = span_begin(&task->scope, task->proposed_ns);
    if (!span_is_recorded(&task->commit))
        return;
    const char *operation = evaluation->operation != NULL ? evaluation->operation : "";
    span_record(
        &task->scope, began_ns,
        &(struct span_facts){.name = STR("tarn.evaluate"),
                             .ended_ns = task->proposed_ns,
                             .error = span_error(task->result),
                             .attributes = &SPAN_TEXT("tarn.operation", str_from(operation)),
                             .attribute_count = 1});
}

struct kv_trace replica__trace_of_entry(const struct node_task *task)
{
    return span_is_recorded(&task->commit) ? node_trace_pack(&task->commit.scope.context)
                                           : task->trace;
}

void replica__trace_committed(const struct node_task *task, uint64_t now_ns)
{
    if (!span_is_recorded(&task->commit))
        return;
    bool is_lost =
        task->result.code == STATUS_COMMIT_UNKNOWN || task->result.code == STATUS_NOT_LEADER;
    const struct span_attribute attributes[] = {SPAN_NUMBER("tarn.raft.index", task->index),
                                                SPAN_NUMBER("tarn.raft.term", task->term),
                                                SPAN_NUMBER("tarn.bytes", task->payload.size)};
    span_end(&task->commit, &(struct span_facts){.name = STR("tarn.commit"),
                                                 .ended_ns = now_ns,
                                                 .error = span_error(is_lost ? task->result : OK),
                                                 .attributes = attributes,
                                                 .attribute_count = COUNTOF(attributes)});
    span_exemplar(&task->commit.scope, METRIC_RAFT_COMMIT_DURATION, metric_labels(0, 0, 0),
                  now_ns - task->proposed_ns);
}

/* Entries that were in the log at the start had their spans before it. */
static bool is_sampled(const struct replica *replica, uint64_t index, struct str entry,
                       struct trace_scope *out)
{
    struct kv_payload payload;
    if (entry.size == 0 || index <= replica->traced_after ||
        !is_ok(kv_payload_open(entry, NULL, &payload)))
        return false;
    struct trace_context context = node_trace_unpack(&payload.trace);
    if (!trace_is_sampled(&context))
        return false;
    *out = (struct trace_scope){.tracer = replica->options.node.tracer, .context = context};
    return true;
}

/* Work that several entries share. */
struct shared_work {
    struct str name;
    uint64_t began_ns;
    uint64_t ended_ns;
    uint64_t entry_count;
};

static struct span record_shared(const struct trace_scope *commit, const struct shared_work *work)
{
    const struct span span = span_begin(commit, work->began_ns);
    span_end(&span,
             &(struct span_facts){.name = work->name,
                                  .ended_ns = work->ended_ns,
                                  .attributes = &SPAN_NUMBER("tarn.entries", work->entry_count),
                                  .attribute_count = 1});
    return span;
}

static void trace_buffer(struct replica *replica, const struct replica_log_buffer *buffer,
                         uint64_t now_ns)
{
    struct shared_work work = {STR("tarn.log.append"), buffer->taken_ns, now_ns};
    uint64_t highest = 0;
    struct trace_scope commit;
    for (size_t i = 0; i < buffer->count; i++) {
        if (buffer->records[i].kind != WAL_ENTRY)
            continue;
        highest = buffer->records[i].index;
        work.entry_count++;
    }
    for (size_t i = 0; i < buffer->count; i++) {
        const struct wal_record *record = &buffer->records[i];
        if (record->kind == WAL_ENTRY && record->entry_kind == RAFT_ENTRY_COMMAND &&
            is_sampled(replica, record->index, record->payload, &commit))
            (void)record_shared(&commit, &work);
    }
    /* The leader also knows the requests that may yet be kept. */
    for (const struct node_task *task = replica->waiting.head;
         task != NULL && task->index <= highest; task = task->next)
        if (task->commit.scope.hold != 0 && task->payload.size > 0 && task->index >= buffer->lowest)
            (void)record_shared(&task->commit.scope, &work);
}

void replica__trace_written(struct replica *replica, uint64_t sequence)
{
    if (replica->options.node.tracer == NULL)
        return;
    uint64_t now_ns = replica->env->ops->monotonic_ns(replica->env);
    for (const struct replica_log_buffer *buffer = replica->outstanding;
         buffer != NULL && buffer->sequence <= sequence; buffer = buffer->next)
        trace_buffer(replica, buffer, now_ns);
}

void replica__trace_applied(struct replica *replica, size_t count, uint64_t began_ns,
                            uint64_t ended_ns)
{
    const struct shared_work work = {STR("tarn.apply"), began_ns, ended_ns, count};
    struct trace_scope commit;
    for (size_t i = 0; replica->options.node.tracer != NULL && i < count; i++) {
        if (!is_sampled(replica, replica->applies[i].index, replica->applies[i].payload, &commit))
            continue;
        const struct span span = record_shared(&commit, &work);
        span_exemplar(&span.scope, METRIC_RAFT_APPLY_DURATION, metric_labels(0, 0, 0),
                      ended_ns - began_ns);
    }
}
