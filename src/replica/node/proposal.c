/* SPDX-License-Identifier: Apache-2.0 */
/*
 * proposal.c - submits a command to the node. A library of its own: the node itself does not use
 * commands.
 */
#include "replica/node/proposal.h"

static status evaluate(struct node_task *self, struct node_evaluation *evaluation,
                       struct diag *diag)
{
    struct command *command = &CONTAINER_OF(self, struct proposal, task)->command;
    const struct trace_context trace = node_trace_unpack(&self->trace);
    char parent[TRACE_PARENT_TEXT_SIZE];
    if (trace_is_sampled(&trace))
        trace_format_parent(&trace, parent);
    const struct command_entry entry = {
        .batch = evaluation->batch,
        .arena = self->arena,
        .prng = evaluation->prng,
        .stamp = evaluation->stamp,
        .index = evaluation->index,
        .traceparent = trace_is_sampled(&trace)
                           ? arena_copy(self->arena, (struct str){parent, sizeof(parent)})
                           : STR("")};
    status result = command_evaluate(command, &entry, diag);
    evaluation->wants_snapshot = command->wants_snapshot;
    evaluation->operation = command->operation->name;
    evaluation->object_key = command->object_key;
    LOG(evaluation->log, DEBUG, "command.evaluated", "a command was evaluated",
        CSTR("operation", command->operation->name), CSTR("code", status_name(result.code)),
        U64("index", kv_batch_is_empty(entry.batch) ? 0 : entry.index));
    return result;
}

struct node_task *proposal_task(struct proposal *proposal)
{
    proposal->task.evaluate = evaluate;
    return &proposal->task;
}

status proposal_run(struct node *node, const struct command *command, struct arena *arena,
                    struct diag *diag)
{
    struct proposal proposal = {.command = *command, .task = {.arena = arena}};
    return node_run(node, proposal_task(&proposal), diag, NULL);
}
