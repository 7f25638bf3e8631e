/* SPDX-License-Identifier: Apache-2.0 */
/*
 * catch_up.c - the last time at which a partition had nothing that is not committed by now.
 *
 * A busy partition is never at its end when a report comes. So a report that finds it behind sets
 * a goal, and the commit that reaches the goal has caught up with the time of that report.
 *
 * Workers compare this time with how long a compacted topic keeps its deletes.
 */
#include "state/pipelines/pipelines_internal.h"

enum { IDLE_WRITE_MS = 600000, GRACE_MS = 60000 };

void catch_up__report(struct pipelines_partition *partition, uint64_t now_ms)
{
    if (partition->next >= partition->end) {
        if (partition->goal_ms != 0 || now_ms < partition->caught_up_ms ||
            partition->caught_up_ms == 0 || now_ms >= partition->caught_up_ms + IDLE_WRITE_MS)
            catch_up__set(partition, now_ms);
        return;
    }
    /* After a rewind or an upgrade, what is not read is younger than the last message that is. */
    if (partition->caught_up_ms == 0 && partition->timestamp_ms > 0)
        catch_up__set(partition, u64_min((uint64_t)partition->timestamp_ms, now_ms));
    else if (partition->caught_up_ms == 0)
        catch_up__begin(partition, now_ms);
    if (partition->goal_ms == 0) {
        partition->goal = partition->end;
        partition->goal_ms = now_ms;
    }
}

/* Without the grace, a topic that keeps deletes only for moments could never be read. */
void catch_up__begin(struct pipelines_partition *partition, uint64_t now_ms)
{
    catch_up__set(partition, now_ms + GRACE_MS);
}

void catch_up__commit(struct pipelines_partition *partition)
{
    if (partition->goal_ms != 0 && partition->next >= partition->goal)
        catch_up__set(partition, partition->goal_ms);
}

void catch_up__set(struct pipelines_partition *partition, uint64_t time_ms)
{
    partition->caught_up_ms = time_ms;
    partition->goal_ms = 0;
    partition->goal = 0;
}
