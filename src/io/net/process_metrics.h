/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * process_metrics.h - the process_* figures (processor time, memory, file descriptors) from the
 * operating system. Pass it to metrics_on_write(metrics, process_metrics_refresh, NULL).
 */
#include "base/metric.h"

void process_metrics_refresh(struct metrics *metrics, void *context);
/* The size and the free bytes of the file system that holds `folder`. */
void process_metrics_disk(struct metrics *metrics, struct str folder);

struct process_memory {
    uint64_t limit_bytes;
    uint64_t used_bytes; /* without the cache of files */
};
/* Of the control groups (version 1 or 2) that this process is in, the one with the least memory
 * left. False: none has a limit. `root` is "" but in tests: the folder with proc/ and sys/. */
bool process_cgroup_memory(const char *root, struct process_memory *out);
/* The process's resident memory without mapped files, in bytes; 0: unknown. */
uint64_t process_own_memory(void);
