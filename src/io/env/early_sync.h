/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * early_sync.h - sends files to the disk while another thread still writes them, so that the sync
 * at their end waits for the last part only. The kernel by itself begins seconds later.
 */
#include "io/env/background.h"

struct early_sync {
    struct background background;
    const char *const *paths;
    size_t count;
    bool runs;
};

/* `paths` are borrowed until early_sync_stop; files may be missing at first. Without a thread
 * everything works as before, only later, so there is no failure. */
void early_sync_start(struct early_sync *self, const char *const *paths, size_t count);
void early_sync_stop(struct early_sync *self);
