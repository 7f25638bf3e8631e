/* SPDX-License-Identifier: Apache-2.0 */
/*
 * early_sync.c - starts writing files to the disk early. sync_file_range makes nothing durable. The
 * owner of the files still calls fsync at their end.
 */
#include "io/env/early_sync.h"

#include <fcntl.h>
#include <unistd.h>

static void *sync_main(void *argument)
{
    const uint64_t pause_ns = UINT64_C(200000000);
    struct early_sync *self = argument;
    while (background_pause(&self->background, pause_ns)) {
        for (size_t i = 0; i < self->count; i++) {
            int fd = open(self->paths[i], O_RDONLY | O_CLOEXEC);
            if (fd < 0)
                continue;
            (void)sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE);
            close(fd);
        }
    }
    return NULL;
}

void early_sync_start(struct early_sync *self, const char *const *paths, size_t count)
{
    struct diag ignored = {.count = 0};
    *self = (struct early_sync){.paths = paths, .count = count};
    self->runs = is_ok(
        background_start(&self->background, env_linux(), sync_main, self, "early-sync", &ignored));
}

void early_sync_stop(struct early_sync *self)
{
    if (self->runs)
        background_close(&self->background);
}
