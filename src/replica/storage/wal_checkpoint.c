/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_checkpoint.c - stores the state of a closed log, so that the next opening need not read the
 * whole log.
 *
 * The file `checkpoint`:
 *   4096 bytes   the header that a next segment would have: sequence, chain, state
 *   varints      where the active segment ends (in blocks), committed index, first entry's index
 *                per live segment: its highest index, number of extents
 *                per extent: blocks since the extent before, entries, skip * 2 + closed
 *
 * K1  A checkpoint is valid only while the superblock names its size and checksum. wal_close writes
 *     the file first, and then the superblock. wal_open writes a superblock without these before it
 *     writes anything else. So a valid checkpoint describes a log that was not written to since.
 * K2  The superblock's last copy does not name the checkpoint. A version of tarn without
 *     checkpoints sees that the copies differ, and writes all of them again before it appends.
 * K3  If the checkpoint does not match the segments, or the log continues after it (wal_recover.c),
 *     it is ignored, and the log is read as after a crash.
 * K4  Frames before the checkpoint are verified when they are read. Once a damaged one was found,
 *     no checkpoint is written until its segment is given up: so the next opening reads the whole
 *     log.
 */
#include "base/crc32c.h"
#include "replica/storage/wal_internal.h"

enum { CHECKPOINT_MAX = 64 << 20 };

/* --- writing --- */

/* The extents of the segment, from *extent on. */
static void put_segment(struct buf *out, const struct wal *wal, const struct wal_segment *segment,
                        size_t *extent)
{
    const struct wal_extents *extents = &wal->extents;
    size_t end = *extent;
    while (end < extents->count && extents->items[end].epoch == segment->header.epoch)
        end++;
    buf_varint(out, segment->index_max);
    buf_varint(out, end - *extent);
    uint64_t block = 0;
    for (; *extent < end; (*extent)++) {
        const struct wal_extent *e = &extents->items[*extent];
        ASSERT(*extent == 0 || e->first_index == e[-1].last_index + 1);
        buf_varint(out, e->offset / WAL_BLOCK - block);
        buf_varint(out, e->last_index - e->first_index + 1);
        buf_varint(out, (uint64_t)e->skip << 1 | (e->closed ? 1 : 0));
        block = e->offset / WAL_BLOCK;
    }
}

static void put_log(struct buf *out, const struct wal *wal)
{
    const struct wal_segment_header next = {
        .epoch = wal->live.items[wal->live.count - 1].header.epoch + 1,
        .first_seq = wal->next_seq,
        .chain = wal->chain,
        .state = wal->state,
    };
    char *header = buf_reserve(out, WAL_BLOCK);
    if (header == NULL)
        return;
    wal__encode_segment_header(&next, wal->superblock.salt, header);
    out->size += WAL_BLOCK;
    buf_varint(out, wal->tail_offset / WAL_BLOCK);
    buf_varint(out, wal->state.committed_index);
    buf_varint(out, wal__first_index(wal));
    size_t extent = 0;
    for (size_t i = 0; i < wal->live.count; i++)
        put_segment(out, wal, &wal->live.items[i], &extent);
    ASSERT(out->failed != 0 || extent == wal->extents.count);
}

status wal__write_checkpoint(struct wal *wal, struct diag *diag)
{
    if (wal->live.count == 0 || wal->doubtful_epoch != 0)
        return OK;
    /* The next opening looks for the slot of the last frame. */
    ASSERT(!wal->slot_pending && !wal->ring_dirty);
    struct buf out;
    struct arena arena;
    arena_init(&arena, wal->allocator, 2 * (size_t)CHECKPOINT_MAX);
    buf_init(&out, &arena, CHECKPOINT_MAX);
    put_log(&out, wal);
    status result = buf_finish(&out, "a checkpoint of the log", diag);
    if (is_ok(result))
        result = wal__put_file(wal, "checkpoint", out.data, out.size, diag);
    if (is_ok(result))
        result = wal->env->ops->dir_sync(wal->env, wal->dir, diag);
    if (is_ok(result))
        result = wal__name_checkpoint(wal, crc32c(wal->superblock.salt, buf_view(&out)),
                                      (uint32_t)out.size, diag);
    arena_deinit(&arena);
    return result;
}

/* --- reading --- */

static bool take_extent(struct wal *wal, struct cursor *c, uint64_t *block, uint64_t *next_index)
{
    uint64_t distance = cursor_varint(c);
    uint64_t entries = cursor_varint(c);
    uint64_t skip = cursor_varint(c);
    uint64_t blocks = wal->segment_size_bytes / WAL_BLOCK;
    uint64_t left = wal->state.last_index + 1 - *next_index;
    if (c->failed || distance >= blocks - *block || *block + distance == 0 || entries == 0 ||
        entries > left || skip >> 1 > UINT32_MAX || !wal__extents_reserve(wal, 1))
        return false;
    *block += distance;
    wal->extents.items[wal->extents.count++] = (struct wal_extent){
        .first_index = *next_index,
        .last_index = *next_index + entries - 1,
        .offset = (uint32_t)(*block * WAL_BLOCK),
        .skip = (uint32_t)(skip >> 1),
        .closed = (skip & 1) != 0,
    };
    *next_index += entries;
    return true;
}

static bool take_segment(struct wal *wal, struct wal_segment *segment, struct cursor *c,
                         uint64_t *next_index)
{
    segment->index_max = cursor_varint(c);
    uint64_t block = 0;
    for (uint64_t left = cursor_varint(c); left > 0; left--) {
        if (!take_extent(wal, c, &block, next_index))
            return false;
        wal->extents.items[wal->extents.count - 1].epoch = segment->header.epoch;
    }
    return !c->failed;
}

/* Whether the newest entry lies in front of the log's end. */
static bool ends_before_tail(struct wal *wal)
{
    const struct wal_extents *extents = &wal->extents;
    if (extents->count == 0)
        return true;
    const struct wal_extent *last = &extents->items[extents->count - 1];
    return last->epoch != wal__active(wal)->header.epoch || last->offset < wal->tail_offset;
}

static bool take_log(struct wal *wal, struct str bytes)
{
    struct wal_segment_header next;
    if (bytes.size < WAL_BLOCK ||
        !wal__decode_segment_header(bytes.data, wal->superblock.salt, &next) ||
        next.epoch != wal__active(wal)->header.epoch + 1)
        return false;
    struct cursor c = cursor_of(str_from_pos(bytes, WAL_BLOCK));
    uint64_t tail_block = cursor_varint(&c);
    wal->next_seq = next.first_seq;
    wal->chain = next.chain;
    wal->state = next.state;
    wal->state.committed_index = cursor_varint(&c);
    uint64_t next_index = cursor_varint(&c);
    if (c.failed || tail_block == 0 || tail_block > wal->segment_size_bytes / WAL_BLOCK ||
        next_index > next.state.last_index + 1)
        return false;
    wal->tail_offset = tail_block * WAL_BLOCK;
    for (size_t i = 0; i < wal->live.count; i++) {
        if (!take_segment(wal, &wal->live.items[i], &c, &next_index))
            return false;
    }
    return cursor_left(&c) == 0 && next_index == next.state.last_index + 1 && ends_before_tail(wal);
}

static bool read_file(struct wal *wal, struct arena *arena, struct str *out)
{
    const struct wal_superblock *superblock = &wal->superblock;
    struct diag ignored = {0};
    struct env_file *file = NULL;
    char path[WAL_PATH_MAX];
    char *data = arena_alloc(arena, superblock->checkpoint_size);
    if (data == NULL || !is_ok(wal__path(wal, "checkpoint", &ignored, path)) ||
        !is_ok(wal->env->ops->file_open(wal->env, path, 0, &ignored, &file)))
        return false;
    status result = wal__read_exact(wal, file, "the checkpoint", 0, data,
                                    superblock->checkpoint_size, &ignored);
    wal->env->ops->file_close(wal->env, file);
    *out = (struct str){data, superblock->checkpoint_size};
    return is_ok(result) && crc32c(superblock->salt, *out) == superblock->checkpoint_crc;
}

bool wal__take_checkpoint(struct wal *wal)
{
    if (wal->superblock.checkpoint_size == 0 || wal->options.verify || wal->live.count == 0)
        return false;
    struct str bytes;
    struct arena arena;
    arena_init(&arena, wal->allocator, 2 * (size_t)CHECKPOINT_MAX);
    bool taken = read_file(wal, &arena, &bytes) && take_log(wal, bytes);
    arena_deinit(&arena);
    if (!taken)
        wal__drop_checkpoint(wal);
    return taken;
}

void wal__drop_checkpoint(struct wal *wal)
{
    wal->extents.count = 0;
    for (size_t i = 0; i < wal->live.count; i++)
        wal->live.items[i].index_max = 0;
}
