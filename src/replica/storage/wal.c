/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal.c - the write-ahead log: its invariants, opening, compaction, closing.
 *
 * W1  Frames have consecutive sequence numbers over all segments; each names the CRC of the one
 *     before.
 * W2  One frame is in flight at a time, and is durable before the next is written. So a frame that
 *     has a successor, a slot in the ring or a later segment was durable, and if it is bad now,
 *     that is corruption. Only the last frame, which nothing proves durable, may be torn, and only
 *     that one is ever cut.
 * W3  An append is checked and given memory, segments and disk space before its first byte is
 *     written.
 * W4  What recovery accepted is synced before anybody acts on it: a frame that a killed process
 *     left in the disk's cache must not vanish later.
 * W5  After an I/O error nothing is written any more (failed).
 *
 * States of a segment file: spare -> (roll) active -> (roll) full -> (compact) spare or removed.
 */
#include "replica/storage/wal_internal.h"

#include <stdio.h>

/* --- open and close --- */

static status check_options(struct wal *wal, const char *dir, struct diag *diag)
{
    struct wal_options *o = &wal->options;
    if (o->segment_size_bytes == 0)
        o->segment_size_bytes = (uint64_t)64 << 20;
    if (o->spare_segments == 0)
        o->spare_segments = 1;
    if (o->segment_size_bytes < WAL_SEGMENT_SIZE_MIN || o->segment_size_bytes % WAL_BLOCK != 0 ||
        o->segment_size_bytes > (uint64_t)1 << 30)
        return FAIL(diag, INVALID,
                    "a segment of %llu bytes is not possible: 64 KiB to 1 GiB in steps of 4 KiB",
                    (unsigned long long)o->segment_size_bytes);
    if (o->spare_segments >= WAL_SPARES_MAX)
        return FAIL(diag, INVALID, "%u spare segments are too many: at most %d", o->spare_segments,
                    WAL_SPARES_MAX - 1);
    int size = snprintf(wal->dir, sizeof wal->dir, "%s", dir);
    if (size <= 0 || (size_t)size + 32 >= sizeof wal->dir)
        return FAIL(diag, INVALID, "the path of the write-ahead log is too long");
    return OK;
}

static status make_folder(struct wal *wal, struct diag *diag)
{
    TRY(wal->env->ops->mkdir(wal->env, wal->dir, diag));
    char parent[WAL_PATH_MAX];
    memcpy(parent, wal->dir, sizeof parent);
    ptrdiff_t slash = str_rfind(str_from(parent), '/');
    if (slash < 0)
        memcpy(parent, ".", 2);
    else
        parent[slash == 0 ? 1 : slash] = '\0';
    return wal->env->ops->dir_sync(wal->env, parent, diag);
}

static status take_lock(struct wal *wal, struct diag *diag)
{
    char path[WAL_PATH_MAX];
    TRY(wal__path(wal, "lock", diag, path));
    status result = wal->env->ops->file_lock(wal->env, path, diag, &wal->lock);
    if (result.code == STATUS_NOT_FOUND)
        return FAIL(diag, NOT_FOUND, "there is no write-ahead log in %s", wal->dir);
    return result;
}

static status open_or_create_files(struct wal *wal, struct diag *diag, unsigned *out_damaged)
{
    struct diag first = {0};
    status result = wal__open_files(wal, &first, out_damaged);
    if (result.code == STATUS_NOT_FOUND) {
        if (!wal->options.create)
            return FAIL(diag, NOT_FOUND, "there is no write-ahead log in %s", wal->dir);
        TRY(wal__create_files(wal, diag));
        return wal__open_files(wal, diag, out_damaged);
    }
    if (!is_ok(result) && diag != NULL)
        *diag = first;
    return result;
}

/* A crash between the two writes of wal__roll leaves the active segment out of the superblock. The
 * salvage of a damaged log reads only epochs that the superblock names (V5). So the superblock must
 * name this segment before a frame is written there (G1). */
static bool name_active_segment(struct wal *wal)
{
    if (wal->live.count == 0 || wal__active(wal)->header.epoch <= wal->superblock.last_epoch)
        return false;
    wal->superblock.last_epoch = wal__active(wal)->header.epoch;
    return true;
}

/* W4, also for file names and spares. The superblock is written again before the first append if
 * - it does not name the active segment,
 * - a crash left different copies of it,
 * - it names a checkpoint, since the log is about to change,
 * - its format is older: the older version of tarn must refuse the log from then on, and not report
 *   the new records as damage. */
static status settle_recovered(struct wal *wal, unsigned damaged, struct diag *diag)
{
    struct env *env = wal->env;
    TRY(env->ops->file_sync(env, wal->superblock_file, diag));
    for (size_t i = 0; i < wal->live.count; i++)
        TRY(env->ops->file_sync(env, wal->live.items[i].file, diag));
    for (uint32_t i = 0; i < atomic_load(&wal->spare_count); i++)
        TRY(env->ops->file_sync(env, wal->spares[i].file, diag));
    TRY(env->ops->dir_sync(env, wal->dir, diag));
    bool has_checkpoint = wal->superblock.checkpoint_size != 0;
    bool was_unnamed = name_active_segment(wal);
    if (was_unnamed || damaged > 0 || has_checkpoint || wal->superblock.format != WAL_FORMAT)
        TRY(wal__write_superblock(wal, &wal->superblock, diag));
    wal->ring_dirty = true;
    return wal__sync_ring(wal, diag);
}

static status start_first_segment(struct wal *wal, struct diag *diag)
{
    wal__stop_filling(wal);
    if (wal->live.count > 0)
        return OK;
    if (!wal__segments_reserve(wal, 1))
        return NO_MEMORY(diag);
    if (atomic_load(&wal->spare_count) == 0)
        TRY(wal__add_reserved(wal, diag));
    TRY(wal__roll(wal, diag));
    if (wal->filling != NULL)
        atomic_store(&wal->filled_to, WAL_BLOCK);
    return OK;
}

static status recover(struct wal *wal, struct diag *diag)
{
    struct diag first = {0};
    status result = wal__recover(wal, &first);
    if (wal->options.keep_damaged && (result.code == STATUS_CORRUPT || result.code == STATUS_IO))
        return wal__salvage(wal, diag);
    if (!is_ok(result) && diag != NULL)
        *diag = first;
    return result;
}

static status open_in(struct wal *wal, const char *dir, struct diag *diag)
{
    TRY(check_options(wal, dir, diag));
    /* Default mutexes take no memory, so this cannot fail on Linux. */
    ASSERT(pthread_mutex_init(&wal->mutex, NULL) == 0);
    ASSERT(pthread_mutex_init(&wal->fill_mutex, NULL) == 0);
    wal->mutexes_ready = true;
    if (wal->options.create)
        TRY(make_folder(wal, diag));
    TRY(take_lock(wal, diag));
    unsigned damaged = 0;
    TRY(open_or_create_files(wal, diag, &damaged));
    uint32_t format = wal->superblock.format;
    TRY(recover(wal, diag));
    TRY(settle_recovered(wal, damaged, diag));
    wal->stats.converted_from = format == WAL_FORMAT ? 0 : format;
    TRY(start_first_segment(wal, diag));
    wal__assert_sound(wal);
    return OK;
}

static void close_files(struct wal *wal)
{
    struct env *env = wal->env;
    for (size_t i = 0; i < wal->live.count; i++)
        env->ops->file_close(env, wal->live.items[i].file);
    for (uint32_t i = 0; i < atomic_load(&wal->spare_count); i++)
        env->ops->file_close(env, wal->spares[i].file);
    struct env_file *const files[] = {wal->ring_file, wal->superblock_file, wal->lock};
    for (size_t i = 0; i < COUNTOF(files); i++) {
        if (files[i] != NULL)
            env->ops->file_close(env, files[i]);
    }
}

static void destroy(struct wal *wal)
{
    struct allocator *allocator = wal->allocator;
    wal__discard(wal, &wal->making);
    close_files(wal);
    if (wal->mutexes_ready) {
        ASSERT(pthread_mutex_destroy(&wal->mutex) == 0);
        ASSERT(pthread_mutex_destroy(&wal->fill_mutex) == 0);
    }
    wal__buffer_free(allocator, &wal->out);
    wal__buffer_free(allocator, &wal->in.buffer);
    if (wal->live.items != NULL)
        allocator->release(allocator, wal->live.items,
                           wal->live.capacity * sizeof(struct wal_segment));
    if (wal->extents.items != NULL)
        allocator->release(allocator, wal->extents.items,
                           wal->extents.capacity * sizeof(struct wal_extent));
    allocator->release(allocator, wal, sizeof *wal);
}

status wal_open(struct env *env, const char *dir, const struct wal_options *options,
                struct diag *diag, struct wal **out)
{
    struct allocator *allocator =
        options->allocator == NULL ? allocator_heap() : options->allocator;
    struct wal *wal = allocator->alloc(allocator, sizeof *wal);
    if (wal == NULL)
        return NO_MEMORY(diag);
    *wal = (struct wal){.env = env, .allocator = allocator, .options = *options, .next_seq = 1};
    status result = open_in(wal, dir, diag);
    if (!is_ok(result)) {
        destroy(wal);
        return result;
    }
    *out = wal;
    return OK;
}

status wal_settle(struct wal *wal, struct diag *diag)
{
    TRY(wal__refuse_failed(wal, diag));
    return wal__sync_ring(wal, diag);
}

void wal_close(struct wal *wal)
{
    if (wal == NULL)
        return;
    /* A failure loses only evidence, and time at the next opening: every append was durable when it
     * returned. */
    struct diag ignored = {0};
    if (!is_ok(wal_settle(wal, &ignored)) || !is_ok(wal__write_checkpoint(wal, &ignored)))
        atomic_store(&wal->failed, true);
    destroy(wal);
}

/* --- compaction --- */

status wal_compact(struct wal *wal, uint64_t first_needed, struct diag *diag)
{
    TRY(wal__refuse_failed(wal, diag));
    if (first_needed > wal->state.snapshot_index + 1)
        return FAIL(diag, INVALID,
                    "cannot give up log entries below %llu: the newest snapshot covers only %llu",
                    (unsigned long long)first_needed,
                    (unsigned long long)wal->state.snapshot_index);
    size_t gone = 0;
    while (gone + 1 < wal->live.count && wal->live.items[gone].index_max < first_needed)
        gone++;
    if (gone == 0)
        return OK;
    struct wal_superblock superblock = wal->superblock;
    superblock.first_epoch = wal->live.items[gone].header.epoch;
    TRY(wal__write_superblock(wal, &superblock, diag));
    wal__forget_epochs_below(&wal->extents, superblock.first_epoch);
    wal->in.file = NULL; /* the window may show a file that is reused or closed now */
    for (size_t i = 0; i < gone; i++)
        wal__recycle(wal, &wal->live.items[i], true);
    wal->live.count -= gone;
    memmove(wal->live.items, wal->live.items + gone, wal->live.count * sizeof(struct wal_segment));
    if (wal->doubtful_epoch < superblock.first_epoch)
        wal->doubtful_epoch = 0;
    wal__assert_sound(wal);
    return OK;
}

/* --- facts --- */

struct wal_state wal_state(const struct wal *wal)
{
    struct wal_state state = wal->state;
    state.first_index = wal__first_index(wal);
    state.committed_index = u64_max(state.committed_index, state.snapshot_index);
    return state;
}

bool wal_is_damaged(const struct wal *wal)
{
    return wal->doubtful_epoch != 0;
}

const char *wal_damage(const struct wal *wal)
{
    return wal->damage;
}

struct wal_stats wal_stats(const struct wal *wal)
{
    struct wal_stats stats = wal->stats;
    stats.segments = wal->live.count;
    stats.spares = atomic_load(&wal->spare_count);
    return stats;
}

uint64_t wal_capacity(const struct wal *wal)
{
    return atomic_load(&wal->tail_room) + atomic_load(&wal->spare_count) * wal__segment_room(wal);
}

uint64_t wal_reserve(const struct wal *wal)
{
    return wal__segment_room(wal) / 4;
}
