/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spread.c - which slot reads which partition.
 *
 * The weight of a partition is its bytes a second, and one more, so that silent partitions are
 * spread by their number. A move costs both workers what they have fetched ahead. So a partition
 * moves only if this takes a fifth off its slot's load.
 */
#include "state/pipelines/pipelines_internal.h"

#include <stdlib.h>

enum { MEASURE_MS_MIN = 200, SILENT_MS = 10000, GAIN_PART = 5, GAIN_BYTES_MIN = 1024 };
static const uint64_t amount_max = UINT64_C(1) << 40; /* so that no sum overflows */

static uint64_t blend(uint64_t before, bool has_before, uint64_t amount, uint64_t took_ms)
{
    uint64_t rate = u64_min(amount, amount_max) * 1000 / u64_max(took_ms, MEASURE_MS_MIN);
    return has_before ? (before + rate) / 2 : rate;
}

void spread__measure(struct pipelines_partition *partition, uint64_t messages, uint64_t bytes,
                     uint64_t now_ms)
{
    uint64_t took_ms = now_ms - u64_min(now_ms, partition->measured_ms);
    bool has = partition->has_rates;
    partition->bytes_per_s = blend(partition->bytes_per_s, has, bytes, took_ms);
    partition->messages_per_s = blend(partition->messages_per_s, has, messages, took_ms);
    partition->has_rates = true;
    partition->measured_ms = now_ms;
}

bool spread__is_flowing(const struct pipelines_row *pipeline,
                        const struct pipelines_partition *partition, uint64_t now_ms)
{
    return partition->has_rates &&
           now_ms < partition->measured_ms + 2 * pipeline->definition.freshness_ms + SILENT_MS;
}

/* A partition with messages that wait has a load, also before a commit has measured it. */
static uint64_t weight_of(const struct pipelines_row *pipeline,
                          const struct pipelines_partition *partition, uint64_t usual,
                          uint64_t now_ms)
{
    if (partition->is_dormant)
        return 0;
    if (spread__is_flowing(pipeline, partition, now_ms))
        return partition->bytes_per_s + 1;
    return partition->end > partition->next ? usual : 1;
}

status spread__loads(struct pipelines_context *context, const struct pipelines_row *pipeline,
                     struct pipelines_loads *out)
{
    uint64_t now_ms = pipelines__now(context), sum = 0, flowing = 0;
    *out = (struct pipelines_loads){.count = (size_t)pipeline->definition.tasks};
    TRY(pipelines_partitions(context, pipeline, &out->partitions, &out->partition_count));
    for (size_t i = 0; i < out->partition_count; i++)
        if (spread__is_flowing(pipeline, &out->partitions[i], now_ms)) {
            sum += out->partitions[i].bytes_per_s;
            flowing++;
        }
    out->usual = sum / u64_max(flowing, 1) + 1;
    for (size_t i = 0; i < out->partition_count; i++)
        if (out->partitions[i].slot < out->count)
            out->of[out->partitions[i].slot] +=
                weight_of(pipeline, &out->partitions[i], out->usual, now_ms);
    return OK;
}

static uint32_t add_to_lightest(struct pipelines_loads *loads, uint64_t weight)
{
    uint32_t best = 0;
    for (uint32_t i = 1; i < loads->count; i++)
        if (loads->of[i] < loads->of[best])
            best = i;
    loads->of[best] += weight;
    return best;
}

uint32_t spread__place(struct pipelines_loads *loads)
{
    return add_to_lightest(loads, loads->usual);
}

struct weighed {
    uint64_t weight;
    size_t place;
};

static int heaviest_first(const void *a, const void *b)
{
    const struct weighed *x = a, *y = b;
    if (x->weight != y->weight)
        return x->weight > y->weight ? -1 : 1;
    return x->place < y->place ? -1 : x->place > y->place;
}

status spread__anew(struct pipelines_context *context, const struct pipelines_row *pipeline)
{
    struct pipelines_loads loads;
    TRY(spread__loads(context, pipeline, &loads));
    size_t count = loads.partition_count;
    struct weighed *order = ARENA_ARRAY(context->catalog->arena, struct weighed, count + 1);
    if (order == NULL)
        return NO_MEMORY(context->catalog->diag);
    for (size_t i = 0; i < count; i++)
        order[i] = (struct weighed){
            weight_of(pipeline, &loads.partitions[i], loads.usual, pipelines__now(context)), i};
    qsort(order, count, sizeof(*order), heaviest_first);
    memset(loads.of, 0, sizeof(loads.of));
    for (size_t i = 0; i < count; i++) {
        struct pipelines_partition *partition = &loads.partitions[order[i].place];
        partition->slot = add_to_lightest(&loads, u64_max(order[i].weight, 1));
        TRY(pipelines__put_partition(context, pipeline, partition));
    }
    return OK;
}

/* A slot whose task waits for a worker, or has a problem, would stop the partition. */
static status find_lightest(struct pipelines_context *context, const struct pipelines_row *pipeline,
                            const struct pipelines_loads *loads, uint32_t *slot)
{
    for (uint32_t i = 0; i < pipeline->slots.count; i++) {
        struct jobs_task task;
        if (loads->of[i] >= loads->of[*slot] || pipeline->slots.items[i].problem.size > 0)
            continue;
        TRY(jobs_get_task(context->jobs, pipeline->slots.items[i].task, &task));
        if (task.state == JOBS_RUNNING)
            *slot = i;
    }
    return OK;
}

status spread__even(struct pipelines_context *context, const struct pipelines_row *pipeline,
                    uint32_t slot)
{
    struct pipelines_partition *best = NULL;
    struct pipelines_loads loads;
    uint32_t lightest = slot;
    if (pipeline->slots.count < 2)
        return OK;
    TRY(spread__loads(context, pipeline, &loads));
    TRY(find_lightest(context, pipeline, &loads, &lightest));
    uint64_t heavy = loads.of[slot], light = loads.of[lightest];
    uint64_t limit = heavy - u64_min(heavy, u64_max(heavy / GAIN_PART, GAIN_BYTES_MIN));
    for (size_t i = 0; i < loads.partition_count; i++) {
        struct pipelines_partition *partition = &loads.partitions[i];
        if (partition->slot != slot)
            continue;
        uint64_t weight = weight_of(pipeline, partition, loads.usual, pipelines__now(context));
        uint64_t after = u64_max(heavy - weight, light + weight);
        if (after < limit) {
            limit = after;
            best = partition;
        }
    }
    if (best == NULL)
        return OK;
    best->slot = lightest;
    return pipelines__put_partition(context, pipeline, best);
}
