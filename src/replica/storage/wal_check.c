/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_check.c - verifies in idle time what wal_open did not read (wal_checkpoint.c): frame by
 * frame, in order, up to the end that the log had then. So rot and lost writes are found while the
 * applied state is still intact, and a snapshot can replace the log.
 *
 * The check ends at the first damage, and later frames are not verified. So all segments up to the
 * active one are doubtful, and a new one is started at once: the active segment is never given up,
 * and a segment that is still being filled is never covered by a snapshot.
 */
#include "replica/storage/wal_internal.h"

enum { PIECE_SIZE = 1 << 20 };

static void enter(struct wal_check *check, const struct wal_segment *segment)
{
    check->epoch = segment->header.epoch;
    check->offset = WAL_BLOCK;
}

/* The segment with the next frame. Skips segments that were given up meanwhile. */
static const struct wal_segment *find_segment(struct wal *wal)
{
    struct wal_check *check = &wal->check;
    const struct wal_segment *first = &wal->live.items[0];
    if (check->epoch < first->header.epoch) {
        enter(check, first);
        check->next_seq = first->header.first_seq;
        check->chain = first->header.chain;
    }
    const struct wal_segment *at = first + (check->epoch - first->header.epoch);
    ASSERT(at <= wal__active(wal) && at->header.epoch == check->epoch);
    if (at < wal__active(wal) && at[1].header.first_seq == check->next_seq)
        enter(check, ++at);
    return at;
}

static status check_frame(struct wal *wal, struct diag *diag, uint64_t *out_size)
{
    struct wal_check *check = &wal->check;
    const struct wal_segment *segment = find_segment(wal);
    struct wal_frame frame;
    struct str records;
    if (check->next_seq >= check->end_seq)
        return OK;
    if (check->offset >= wal->segment_size_bytes)
        return wal__damaged(wal, segment, check->offset, diag);
    TRY(wal__load_frame(wal, segment, check->offset, diag, &frame, &records));
    if (frame.seq != check->next_seq || frame.previous_crc != check->chain)
        return wal__damaged(wal, segment, check->offset, diag);
    *out_size = wal_frame_size(frame.payload_size);
    check->offset += *out_size;
    check->next_seq++;
    check->chain = frame.header_crc;
    return OK;
}

/* Does not fill the last free bytes of the disk with zeros in vain. */
static status provide_spare(struct wal *wal, struct diag *diag)
{
    uint64_t free_bytes = 0;
    if (atomic_load(&wal->spare_count) > 0)
        return OK;
    if (is_ok(wal->env->ops->disk_free(wal->env, wal->dir, NULL, &free_bytes)) &&
        free_bytes < wal->segment_size_bytes)
        return FAIL(diag, NOSPACE, "the disk has no room for another segment of the log in %s",
                    wal->dir);
    return wal__add_spare(wal, diag);
}

static status leave_segment(struct wal *wal, struct diag *diag)
{
    wal->doubtful_epoch = wal__active(wal)->header.epoch;
    if (!wal__segments_reserve(wal, 1) ||
        !wal__buffer_need(wal->allocator, &wal->out, WAL_SUPERBLOCK_SIZE))
        return NO_MEMORY(diag);
    TRY(provide_spare(wal, diag));
    return wal__final(wal, wal__roll(wal, diag));
}

static status check_piece(struct wal *wal, struct diag *diag)
{
    struct wal_check *check = &wal->check;
    status result = OK;
    uint64_t done = 0;
    wal->in.file = NULL; /* appends do not update the window */
    while (is_ok(result) && check->next_seq < check->end_seq && done < PIECE_SIZE) {
        uint64_t size = 0;
        result = check_frame(wal, diag, &size);
        done += size;
    }
    return result;
}

status wal_check(struct wal *wal, struct diag *diag)
{
    struct diag found = {0};
    if (wal_failed(wal))
        return FAIL(diag, IO, "the write-ahead log in %s has failed", wal->dir);
    status result = check_piece(wal, &found);
    if (result.code == STATUS_CORRUPT || result.code == STATUS_IO) {
        TRY(leave_segment(wal, diag));
        wal->check.end_seq = 0;
    }
    if (!is_ok(result) && diag != NULL)
        *diag = found;
    return result;
}
