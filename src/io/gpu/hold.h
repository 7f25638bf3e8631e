/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * hold.h - a task's GPUs on this machine: their locks, and the processors and memory near them.
 */
#include "io/gpu/machine.h"

#include <sched.h>

/*
 * The scheduler gives a GPU away as soon as its task has ended or its worker is lost. The program
 * may still run then. So each GPU has a lock, which the task's programs inherit. It begins as
 * zeros.
 */
struct gpu_locks {
    uint64_t set;
    size_t count;
    int files[2 * GPUS_MAX];
};
/* Takes the locks of a set, in a folder that the machine's workers share. UNAVAILABLE:
 * another process has one; none is kept then. IO. */
status gpu_locks_take(struct gpu_locks *locks, const struct gpu_machine *machine, uint64_t set,
                      const char *folder, struct diag *diag);
void gpu_locks_release(struct gpu_locks *locks);

enum { GPU_NODE_WORDS = 16 };
struct gpu_binding {
    bool has_cpus, has_memory; /* false: none is near, or allowed */
    cpu_set_t cpus_before;
    int policy_before;
    unsigned long nodes_before[GPU_NODE_WORDS];
};
/* Binds this thread, and so the programs that it starts, until gpu_unbind. */
void gpu_bind(const struct gpu_machine *machine, uint64_t set, struct gpu_binding *out);
void gpu_unbind(const struct gpu_binding *binding);
