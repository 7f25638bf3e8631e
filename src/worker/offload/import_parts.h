/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * import_parts.h - offers the parts of an import to other workers (table/foreign/parts.h).
 */
#include "io/offload/work.h"
#include "table/foreign/parts.h"
#include "worker/task.h"

struct import_parts {
    struct foreign_helpers base;
    struct worker_task *task;
    struct offload_work *work;
    struct buf parts; /* that are not collected yet, in the order of their tasks */
};
struct foreign_helpers *import_parts_init(struct import_parts *self, struct worker_task *task,
                                          struct offload_work *work, uint64_t part_files);
