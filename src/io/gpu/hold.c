/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hold.c - locks GPUs, and binds a task near them. hwloc binds nothing by a topology from a file,
 * so this asks the kernel.
 */
#include "io/gpu/hold.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The kernel's MPOL_PREFERRED, and MPOL_PREFERRED_MANY of Linux 5.15. A strict binding would end a
 * program that fills its node, while other nodes have memory. */
enum { PREFERS_ONE = 1, PREFERS_MANY = 5 };
enum { WORD_BITS = sizeof(unsigned long) * CHAR_BIT, NODES_MAX = GPU_NODE_WORDS * WORD_BITS };

static status take_lock(struct gpu_locks *locks, const char *id, int how, const char *folder,
                        struct diag *diag)
{
    char path[PATH_MAX];
    if (snprintf(path, sizeof(path), "%s/%016" PRIx64 ".gpu", folder, str_hash(str_from(id))) >=
        (int)sizeof(path))
        return FAIL(diag, IO, "the path of the scratch folder is too long");
    int file = open(path, O_RDONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0644);
    if (file < 0)
        return FAIL(diag, IO, "could not open %s: %s", path, strerrordesc_np(errno));
    locks->files[locks->count++] = file;
    if (flock(file, how | LOCK_NB) == 0)
        return OK;
    return errno == EWOULDBLOCK
               ? FAIL(diag, UNAVAILABLE, "another process has the GPU %s: it locks %s", id, path)
               : FAIL(diag, IO, "could not lock %s: %s", path, strerrordesc_np(errno));
}

status gpu_locks_take(struct gpu_locks *locks, const struct gpu_machine *machine, uint64_t set,
                      const char *folder, struct diag *diag)
{
    status result = OK;
    ASSERT(locks->count == 0);
    for (size_t i = 0; i < machine->count && is_ok(result); i++) {
        const struct gpu_device *device = &machine->devices[i];
        char number[GPU_TEXT_BYTES];
        if ((set >> i & 1) == 0)
            continue;
        result = take_lock(locks, device->id, LOCK_EX, folder, diag);
        /* A worker without hwloc knows this GPU only by its number. */
        (void)snprintf(number, sizeof(number), "%u", device->number);
        if (is_ok(result) && !machine->is_unseen && strcmp(number, device->id) != 0)
            result = take_lock(locks, number, LOCK_SH, folder, diag);
    }
    locks->set = set;
    if (!is_ok(result))
        gpu_locks_release(locks);
    return result;
}

void gpu_locks_release(struct gpu_locks *locks)
{
    while (locks->count > 0)
        (void)close(locks->files[--locks->count]);
    locks->set = 0;
}

/* "0-7,64-71" */
static void add_list(const char *list, unsigned long bits[GPU_NODE_WORDS])
{
    struct str rest = str_from(list), range, text;
    while (rest.size > 0 && str_split(&rest, ',', &range)) {
        uint64_t first = 0, last = 0;
        if (!str_split(&range, '-', &text) || !str_to_u64(text, &first))
            return;
        if (range.size == 0 || !str_to_u64(range, &last))
            last = first;
        for (; first <= last && first < NODES_MAX; first++)
            bits[first / WORD_BITS] |= 1UL << first % WORD_BITS;
    }
}

void gpu_bind(const struct gpu_machine *machine, uint64_t set, struct gpu_binding *out)
{
    unsigned long near[GPU_NODE_WORDS] = {0}, nodes[GPU_NODE_WORDS] = {0};
    cpu_set_t cpus;
    *out = (struct gpu_binding){.has_cpus = false};
    for (size_t i = 0; i < machine->count; i++)
        if ((set >> i & 1) != 0) {
            add_list(machine->devices[i].cpus, near);
            add_list(machine->devices[i].memory, nodes);
        }
    CPU_ZERO(&cpus);
    (void)sched_getaffinity(0, sizeof(out->cpus_before), &out->cpus_before);
    for (size_t i = 0; i < u64_min(NODES_MAX, CPU_SETSIZE); i++)
        if ((near[i / WORD_BITS] >> i % WORD_BITS & 1) != 0 && CPU_ISSET(i, &out->cpus_before))
            CPU_SET(i, &cpus);
    out->has_cpus = CPU_COUNT(&cpus) > 0 && sched_setaffinity(0, sizeof(cpus), &cpus) == 0;
    /* Without a node, the older policy would mean the node of whichever processor asks. */
    out->has_memory = memcmp(nodes, out->nodes_before, sizeof(nodes)) != 0 &&
                      syscall(SYS_get_mempolicy, &out->policy_before, out->nodes_before, NODES_MAX,
                              NULL, 0) == 0 &&
                      (syscall(SYS_set_mempolicy, PREFERS_MANY, nodes, NODES_MAX) == 0 ||
                       syscall(SYS_set_mempolicy, PREFERS_ONE, nodes, NODES_MAX) == 0);
}

void gpu_unbind(const struct gpu_binding *binding)
{
    if (binding->has_cpus)
        (void)sched_setaffinity(0, sizeof(binding->cpus_before), &binding->cpus_before);
    if (binding->has_memory)
        (void)syscall(SYS_set_mempolicy, binding->policy_before, binding->nodes_before, NODES_MAX);
}
