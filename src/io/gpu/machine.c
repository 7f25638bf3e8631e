/* SPDX-License-Identifier: Apache-2.0 */
/*
 * machine.c - finds and describes the GPUs that a worker offers.
 */
#include "io/gpu/machine.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static const char *variable_of(bool is_amd)
{
    return is_amd ? "ROCR_VISIBLE_DEVICES" : "CUDA_VISIBLE_DEVICES";
}

/* The places in `all` of the GPUs to offer. */
struct choice {
    struct gpu_machine *all;
    size_t count;
    size_t places[GPUS_MAX];
};

static bool is_named(const struct gpu_device *device, struct str name)
{
    uint64_t number = 0;
    return str_to_u64(name, &number) && !str_is(name, device->id) ? number == device->number
                                                                  : str_is(name, device->id);
}

/* Schedulers write words such as NoDevFiles for "none". */
static bool could_be_a_gpu(struct str name)
{
    uint64_t number = 0;
    return str_to_u64(name, &number)
               ? name.size == 1 || name.data[0] != '0'
               : name.size < GPU_TEXT_BYTES &&
                     (str_starts(name, STR("GPU-")) || str_starts(name, STR("MIG-")));
}

/* GPUs that hwloc does not see are taken as they are named. */
static status choose_named(struct choice *choice, struct str names, struct diag *diag)
{
    struct gpu_machine *all = choice->all;
    for (struct str name; names.size > 0 && str_split(&names, ',', &name);) {
        size_t at = 0;
        while (at < all->count && !is_named(&all->devices[at], name))
            at++;
        if (at == all->count && (!all->is_unseen || at == GPUS_MAX || !could_be_a_gpu(name)))
            return FAIL(diag, USAGE, "there is no GPU '%.*s', which --gpus or %s names",
                        STR_ARG(name), variable_of(all->is_amd));
        if (at == all->count) {
            all->devices[all->count++].number = UINT32_MAX;
            memcpy(all->devices[at].id, name.data, name.size);
        }
        for (size_t i = 0; i < choice->count; i++)
            if (choice->places[i] == at)
                return FAIL(diag, USAGE, "the GPU '%.*s' is named twice", STR_ARG(name));
        choice->places[choice->count++] = at;
    }
    return OK;
}

static status choose(struct choice *choice, struct str which, struct diag *diag)
{
    struct gpu_machine *all = choice->all;
    const char *visible = getenv(variable_of(all->is_amd));
    uint64_t wanted = 0;
    if (str_starts(which, STR("device=")) && which.size > strlen("device="))
        return choose_named(choice, str_from_pos(which, strlen("device=")), diag);
    if (!str_is(which, "all") && (!str_to_u64(which, &wanted) || wanted == 0 || wanted > GPUS_MAX))
        return FAIL(diag, USAGE, "--gpus takes all, a count up to %d, or device=0,2; not '%.*s'",
                    GPUS_MAX, STR_ARG(which));
    if (visible != NULL)
        TRY(choose_named(choice, str_from(visible), diag));
    for (; visible == NULL && all->is_unseen && all->count < wanted; all->count++)
        (void)snprintf(all->devices[all->count].id, GPU_TEXT_BYTES, "%zu", all->count);
    for (; visible == NULL && choice->count < all->count; choice->count++)
        choice->places[choice->count] = choice->count;
    if (choice->count < u64_max(wanted, 1) && visible != NULL)
        return FAIL(diag, USAGE, "%s leaves this worker %zu GPUs", variable_of(all->is_amd),
                    choice->count);
    if (choice->count == 0)
        return FAIL(diag, USAGE,
                    "hwloc finds no GPU here. It needs libhwloc.so.15, built with NVML or ROCm "
                    "SMI. Give --topology a file of such a build's `lstopo --of xml`, or --gpus a "
                    "count");
    if (choice->count < wanted)
        return FAIL(diag, USAGE, "the topology has only %zu GPUs", choice->count);
    choice->count = wanted != 0 ? (size_t)wanted : choice->count;
    return OK;
}

status gpu_machine_read(struct str which, const char *file, struct arena *arena, struct diag *diag,
                        const struct gpu_machine **out)
{
    struct gpu_machine *all = ARENA_NEW(arena, struct gpu_machine);
    struct gpu_machine *own = ARENA_NEW(arena, struct gpu_machine);
    struct choice choice = {.all = all};
    if (all == NULL || own == NULL)
        return NO_MEMORY(diag);
    status found = gpu_machine__discover(file, diag, all);
    if (found.code != STATUS_NOT_FOUND || file != NULL)
        TRY(found);
    diag_reset(diag);
    if (all->count == 0 && file != NULL)
        return FAIL(diag, USAGE, "%s has no GPU: lstopo must be built with NVML or ROCm SMI", file);
    size_t seen = all->count;
    all->is_unseen = seen == 0;
    all->is_amd |=
        seen == 0 && (access("/dev/kfd", F_OK) == 0 ||
                      (getenv(variable_of(true)) != NULL && getenv(variable_of(false)) == NULL));
    TRY(choose(&choice, which, diag));
    own->count = choice.count;
    own->is_amd = all->is_amd;
    own->is_unseen = all->is_unseen;
    for (size_t a = 0; a < own->count; a++) {
        own->devices[a] = all->devices[choice.places[a]];
        for (size_t b = 0; b < own->count && seen > 0; b++) {
            own->direct[a * own->count + b] =
                all->direct[choice.places[a] * seen + choice.places[b]];
            own->paths[a * own->count + b] = all->paths[choice.places[a] * seen + choice.places[b]];
        }
    }
    *out = own;
    return OK;
}

static void write_text(struct json_writer *w, const char *key, const char *text)
{
    if (text[0] == '\0' || !str_is_utf8(str_from(text)))
        return;
    jw_put_cstr(w, key, text);
}

void gpu_machine_write(struct json_writer *w, const struct gpu_machine *machine)
{
    jw_object(w);
    jw_put_array(w, "gpus");
    for (size_t i = 0; i < machine->count; i++) {
        jw_object(w);
        write_text(w, "id", machine->devices[i].id);
        write_text(w, "model", machine->devices[i].model);
        write_text(w, "cpus", machine->devices[i].cpus);
        write_text(w, "numa", machine->devices[i].memory);
        jw_end(w);
    }
    jw_end(w);
    gpu_links_write(w, &(struct gpu_links){machine->count, machine->direct, machine->paths});
    jw_end(w);
}

/* HIP counts among the GPUs that ROCR's variable leaves. So the worker's own value would be
 * wrong. */
void gpu_machine_variables(const struct gpu_machine *machine, uint64_t set, struct arena *arena,
                           const char *out[GPU_VARIABLES])
{
    struct buf texts[GPU_VARIABLES];
    buf_init(&texts[0], arena, SIZE_MAX);
    buf_init(&texts[1], arena, SIZE_MAX);
    buf_printf(&texts[0], "%s=", variable_of(machine->is_amd));
    buf_str(&texts[1],
            machine->is_amd ? STR("HIP_VISIBLE_DEVICES=") : STR("CUDA_DEVICE_ORDER=PCI_BUS_ID"));
    for (size_t i = 0, count = 0; i < machine->count; i++) {
        if ((set >> i & 1) == 0)
            continue;
        buf_printf(&texts[0], "%s%s", count > 0 ? "," : "", machine->devices[i].id);
        if (machine->is_amd)
            buf_printf(&texts[1], "%s%zu", count > 0 ? "," : "", count);
        count++;
    }
    for (size_t i = 0; i < GPU_VARIABLES; i++)
        out[i] = texts[i].failed == STATUS_OK ? arena_copy(arena, buf_view(&texts[i])).data : NULL;
}
