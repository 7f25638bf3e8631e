/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_segment.c - starts the next segment, in a spare (wal_spares.c).
 *
 * G1  A segment goes live by one durable write of its header, then by the superblock's last_epoch.
 *     Frames are written only after both. So if the superblock names an epoch without a header,
 *     that is damage. A header with a later epoch comes from a roll that a crash interrupted,
 *     without acknowledged frames. wal_open finishes such a roll: it writes the superblock before
 *     the first append.
 * G2  No file is renamed or truncated while in use (dqlite #190, k3s #1919): its header, not its
 *     name, tells which segment it is.
 */
#include "replica/storage/wal_internal.h"

static status write_header(struct wal *wal, struct wal_segment *segment, struct diag *diag)
{
    if (!wal__buffer_need(wal->allocator, &wal->out, WAL_SUPERBLOCK_SIZE))
        return NO_MEMORY(diag);
    wal__encode_segment_header(&segment->header, wal->superblock.salt, wal->out.data);
    return wal__final(
        wal, wal->env->ops->file_write(wal->env, segment->file, 0, wal->out.data, WAL_BLOCK, diag));
}

status wal__roll(struct wal *wal, struct diag *diag)
{
    ASSERT(wal->live.count < wal->live.capacity);
    TRY(wal__sync_ring(wal, diag));
    struct wal_segment next = wal__pop_spare(wal);
    uint64_t last_epoch =
        wal->live.count == 0 ? wal->superblock.first_epoch - 1 : wal__active(wal)->header.epoch;
    next.header = (struct wal_segment_header){
        .epoch = last_epoch + 1,
        .first_seq = wal->next_seq,
        .chain = wal->chain,
        .state = wal->state,
    };
    /* From here on the file belongs to the live list, also when a write fails. */
    wal->live.items[wal->live.count++] = next;
    TRY(write_header(wal, wal__active(wal), diag));
    if (!wal->rewriting) {
        struct wal_superblock superblock = wal->superblock;
        superblock.last_epoch = next.header.epoch;
        TRY(wal__write_superblock(wal, &superblock, diag));
    }
    wal__stop_filling(wal);
    wal->tail_offset = WAL_BLOCK;
    atomic_store(&wal->tail_room, wal->segment_size_bytes - WAL_BLOCK);
    return OK;
}
