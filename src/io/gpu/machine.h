/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * machine.h - the GPUs of this machine that a worker offers.
 */
#include "state/jobs/gpus.h"

enum { GPU_TEXT_BYTES = 128 };
struct gpu_device {
    uint32_t number;             /* as the vendor's tools count */
    char id[GPU_TEXT_BYTES];     /* for the vendor's variable: a UUID, else the number */
    char model[GPU_TEXT_BYTES];  /* this and the next two may be empty */
    char cpus[GPU_TEXT_BYTES];   /* the near ones, as "0-7,64-71" */
    char memory[GPU_TEXT_BYTES]; /* the near NUMA nodes, in the same form */
};
struct gpu_machine {
    size_t count;
    bool is_amd;
    bool is_unseen; /* hwloc has found no GPU, so there are only numbers */
    struct gpu_device devices[GPUS_MAX];
    uint8_t direct[GPUS_MAX * GPUS_MAX], paths[GPUS_MAX * GPUS_MAX]; /* as in struct gpu_links */
};

/*
 * `which`: "all", a count, or "device=" and numbers or UUIDs with commas between them. Without
 * "device=" only those count that CUDA_VISIBLE_DEVICES or ROCR_VISIBLE_DEVICES leave to this
 * process. `file`: hwloc's XML; NULL: hwloc looks at the machine. USAGE, NOMEM.
 */
status gpu_machine_read(struct str which, const char *file, struct arena *arena, struct diag *diag,
                        const struct gpu_machine **out);
/* Writes the topology of a worker's registration. */
void gpu_machine_write(struct json_writer *w, const struct gpu_machine *machine);
/* For a program with this set, such as "CUDA_VISIBLE_DEVICES=GPU-1f…", in the arena. NULL: no
 * memory. */
enum { GPU_VARIABLES = 2 };
void gpu_machine_variables(const struct gpu_machine *machine, uint64_t set, struct arena *arena,
                           const char *out[GPU_VARIABLES]);

/* hwloc.c: all GPUs, by their numbers. NOT_FOUND: the library is missing. USAGE. */
status gpu_machine__discover(const char *file, struct diag *diag, struct gpu_machine *out);
