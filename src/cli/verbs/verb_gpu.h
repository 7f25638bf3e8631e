/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * verb_gpu.h - what commands say about GPUs. Both return the exit code.
 */
#include "cli/client.h"

/* tarn job workers --topology */
int gpu_print_topologies(struct cli *cli);
/* tarn table advise --for gpu */
int gpu_advise(struct cli *cli);
