/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_confirm.c - records what the consensus core has found out for reads and tasks: whether
 * this node leads. No request is answered here; the next round does that.
 */
#include "replica/node/replica/replica_internal.h"

void replica__reads_confirmed(struct replica *replica, const struct raft_read *reads,
                              uint32_t count)
{
    const uint64_t pause_ns = u64_max(replica->options.node.heartbeat_ns / 10, 1000000);
    for (uint32_t i = 0; i < count; i++)
        for (struct node_read *read = replica->reads; read != NULL; read = read->next) {
            if (read->phase != READ_ASKED || read->read_id != reads[i].id)
                continue;
            bool refused = reads[i].index == UINT64_MAX;
            read->phase = refused ? READ_NEW : READ_CONFIRMED;
            read->index = refused ? 0 : reads[i].index;
            read->retry_ns = refused ? replica->now_ns + pause_ns : 0;
        }
}

void replica__reads_hurry(struct replica *replica)
{
    for (struct node_read *read = replica->reads; read != NULL; read = read->next)
        if (read->phase == READ_NEW)
            read->retry_ns = 0;
}

static void note_confirmed(struct replica *replica, struct node_task *task,
                           const struct raft_read *read)
{
    if (task->read_id != read->id)
        return;
    task->read_id = 0;
    replica->asking_count--;
    if (read->index != UINT64_MAX)
        return;
    task->result = FAIL(task->diag, NOT_LEADER, "this node is not the leader any more; ask again");
    task->wants_snapshot = false;
}

void replica__tasks_confirmed(struct replica *replica, const struct raft_read *reads,
                              uint32_t count)
{
    for (uint32_t i = 0; i < count && replica->asking_count > 0; i++) {
        for (struct node_task *task = replica->waiting.head; task != NULL; task = task->next)
            note_confirmed(replica, task, &reads[i]);
        for (struct node_task *task = replica->unconfirmed.head; task != NULL; task = task->next)
            note_confirmed(replica, task, &reads[i]);
    }
}
