/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * gpus.h - the links between the GPUs of one machine, and the choice of a set of them.
 *
 * A set of GPUs is a mask, in which bit i is the worker's GPU i.
 */
#include "base/json.h"

enum {
    GPUS_MAX = 64,
    GPUS_EXACT_MAX = 16, /* with more free GPUs the choice is greedy */
    GPUS_DIRECT_MAX = 64 /* links of one pair */
};

/* The way between two GPUs over PCIe, the longest first. The numbers are on disk. */
enum gpu_path { GPU_SYS, GPU_NODE, GPU_PHB, GPU_PXB, GPU_PIX, GPU_PATHS };
/* As `nvidia-smi topo -m` writes it. */
const char *gpu_path_name(enum gpu_path path);

/* Two matrices of count * count bytes, which are borrowed. */
struct gpu_links {
    size_t count;
    const uint8_t *direct; /* the number of NVLinks or XGMI links */
    const uint8_t *paths;  /* enum gpu_path */
};
/* Reads "links" and "paths" of a worker's topology, into the arena. INVALID, NOMEM. */
status gpu_links_read(const struct json *topology, struct arena *arena, struct diag *diag,
                      struct gpu_links *out);
/* Writes these two members of an open object. */
void gpu_links_write(struct json_writer *w, const struct gpu_links *links);

static inline uint64_t gpus_all(size_t count)
{
    return count >= GPUS_MAX ? UINT64_MAX : (UINT64_C(1) << count) - 1;
}
static inline size_t gpus_count(uint64_t set)
{
    return (size_t)__builtin_popcountll(set);
}
/* Over all pairs of the set: 100 for each direct link, and 10 to 50 for the path. */
uint32_t gpus_score(const struct gpu_links *links, uint64_t set);
/*
 * Chooses `size` of the free GPUs as Kubernetes' device plugin does: it divides them into sets of
 * that size with the highest sum of scores, and takes the best of these sets. A single GPU is the
 * one whose loss costs the others least. 0: too few are free. NOMEM.
 */
status gpus_choose(const struct gpu_links *links, uint64_t free_set, size_t size, struct diag *diag,
                   uint64_t *out);
