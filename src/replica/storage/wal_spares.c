/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_spares.c - the spares: segment files that wait for use. wal_prepare.c makes them, wal_compact
 * gives back files that the log no longer needs.
 *
 * A spare is zero-filled or recycled, of full size, and durable with its name. The spares are
 * shared with wal_prepare's thread, under the mutex.
 */
#include "replica/storage/wal_internal.h"

void wal__remove_segment(struct wal *wal, uint64_t id)
{
    char name[32];
    char path[WAL_PATH_MAX];
    struct diag ignored = {0}; /* what is left behind is found and removed at the next open */
    wal__segment_name(id, name);
    if (is_ok(wal__path(wal, name, &ignored, path)) &&
        is_ok(wal->env->ops->unlink(wal->env, path, &ignored)))
        return;
}

bool wal__push_spare(struct wal *wal, uint64_t id, struct env_file *file)
{
    ASSERT(pthread_mutex_lock(&wal->mutex) == 0);
    uint32_t count = atomic_load(&wal->spare_count);
    bool room = count < WAL_SPARES_MAX;
    if (room) {
        wal->spares[count] = (struct wal_segment){.id = id, .file = file};
        atomic_store(&wal->spare_count, count + 1);
    }
    ASSERT(pthread_mutex_unlock(&wal->mutex) == 0);
    return room;
}

struct wal_segment wal__pop_spare(struct wal *wal)
{
    ASSERT(pthread_mutex_lock(&wal->mutex) == 0);
    uint32_t count = atomic_load(&wal->spare_count);
    ASSERT(count > 0);
    struct wal_segment spare = wal->spares[count - 1];
    atomic_store(&wal->spare_count, count - 1);
    ASSERT(pthread_mutex_unlock(&wal->mutex) == 0);
    return spare;
}

void wal__recycle(struct wal *wal, const struct wal_segment *segment, bool usable)
{
    bool wanted = atomic_load(&wal->spare_count) <= wal->options.spare_segments;
    if (usable && wanted && wal__push_spare(wal, segment->id, segment->file))
        return;
    wal->env->ops->file_close(wal->env, segment->file);
    wal__remove_segment(wal, segment->id);
}
