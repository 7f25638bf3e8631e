/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oldest.c - see oldest.h. The keys of ready and of running tasks end with the task's id.
 */
#include "state/jobs/oldest.h"

#include "state/jobs/jobs_internal.h"

#include <stdlib.h>

enum { LINES_MAX = 64, RUNNING_MAX = 65536, ID_BYTES = 8 };

status jobs_ready_since(struct jobs_context *context, struct str queue, uint64_t *out_ms)
{
    struct key prefix = key_jobs(KEY_JOBS_READY);
    uint64_t since_ms = UINT64_MAX;
    key_text(&prefix, queue);
    struct key from = prefix;
    for (int line = 0; line < LINES_MAX; line++) {
        struct jobs_task task;
        struct str *keys;
        size_t count;
        TRY(rows__keys(context, &prefix, &from, 1, &keys, &count));
        if (count == 0)
            break;
        size_t id_at = keys[0].size - ID_BYTES;
        TRY(rows__task(context, key_read_u64(keys[0], id_at), &task));
        since_ms = u64_min(since_ms, u64_max(u64_max(task.created_ms, task.not_before_ms),
                                             u64_max(task.started_ms, task.ended_ms)));
        from = (struct key){.size = 0};
        key_bytes(&from, str_slice(keys[0], 0, id_at));
        key_u64(&from, UINT64_MAX);
    }
    *out_ms = since_ms;
    return OK;
}

static int compare_ids(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a;
    uint64_t right = *(const uint64_t *)b;
    return (left > right) - (left < right);
}

status jobs_oldest_running(struct jobs_context *context, size_t max, uint64_t **out,
                           size_t *out_count)
{
    struct key prefix = key_jobs(KEY_JOBS_LEASED);
    struct str *keys;
    size_t count;
    TRY(rows__keys(context, &prefix, &prefix, max, &keys, &count));
    if (count == max)
        TRY(rows__keys(context, &prefix, &prefix, RUNNING_MAX, &keys, &count));
    uint64_t *ids = ARENA_ARRAY(context->arena, uint64_t, count + 1);
    if (ids == NULL)
        return FAIL(context->diag, NOMEM, "could not list the running tasks: no memory");
    for (size_t i = 0; i < count; i++)
        ids[i] = key_read_u64(keys[i], keys[i].size - ID_BYTES);
    qsort(ids, count, sizeof(*ids), compare_ids);
    *out = ids;
    *out_count = u64_min(count, max);
    return OK;
}
