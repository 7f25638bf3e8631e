/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * charge.h - adds what a task has used to its row, and to the meter of what it has worked on.
 */
#include "state/pipelines/pipelines.h"
#include "state/usage/meters.h"

/* "CPU-MS,READS,WRITES", as the header Tarn-Usage has it. Other text is no usage. */
struct jobs_usage charge_parse(struct str text);
/* `pipeline` is that of the task, or NULL. A failure must not stop the task's commit or end, so it
 * only loses the usage. The caller checks the fence. */
void charge_task(struct catalog_context *catalog, struct jobs_context *jobs, uint64_t task,
                 const struct pipelines_writer *pipeline, struct jobs_usage usage);
/* For struct jobs_meter; `self` is a struct catalog_context. A failure only loses the time. */
void charge_gpu_time(void *self, const struct jobs_task *task, uint64_t gpu_ms);
