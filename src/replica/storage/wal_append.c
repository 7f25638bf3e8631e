/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_append.c - appends records: check, plan, provide, write. wal.c has the invariants (W1 to W5).
 */
#include "base/crc32c.h"
#include "replica/storage/wal_internal.h"

enum { WRITE_BUFFER_KEPT = 4 << 20 }; /* after a larger frame the buffer shrinks to this */

size_t wal_payload_max(const struct wal *wal)
{
    return (size_t)(wal__segment_room(wal) - WAL_FRAME_HEADER - WAL_RECORD_HEADER);
}

struct plan {
    size_t frames;
    size_t segments;
    size_t extents;
    uint64_t largest; /* frame, on disk */
};

/* Puts records from `from` on into one frame: at least one, then as many as fit. Returns the
 * position after the last of them. */
static size_t frame_end(const struct wal *wal, const struct wal_record *records, size_t count,
                        size_t from, uint32_t *out_payload_size)
{
    uint64_t target = u64_min(WAL_FRAME_TARGET, wal__segment_room(wal) - WAL_FRAME_HEADER);
    uint64_t size = wal_record_size(&records[from]);
    size_t end = from + 1;
    while (end < count && size + wal_record_size(&records[end]) <= target)
        size += wal_record_size(&records[end++]);
    *out_payload_size = (uint32_t)size;
    return end;
}

static status check_records(const struct wal *wal, const struct wal_record *records, size_t count,
                            struct diag *diag, struct plan *plan)
{
    struct wal_state state = wal->state;
    for (size_t i = 0; i < count; i++) {
        if (records[i].payload.size > wal_payload_max(wal))
            return FAIL(diag, TOO_LARGE, "a log entry of %zu bytes is too large: at most %zu",
                        records[i].payload.size, wal_payload_max(wal));
        const char *why = wal__step(&state, &records[i]);
        if (why != NULL)
            return FAIL(diag, INVALID,
                        "cannot append to the log: %s (kind %d, index %llu, term %llu)", why,
                        (int)records[i].kind, (unsigned long long)records[i].index,
                        (unsigned long long)records[i].term);
        if (records[i].kind == WAL_TRUNCATE || records[i].kind == WAL_INSTALL)
            plan->extents++;
    }
    return OK;
}

static void plan_frames(const struct wal *wal, const struct wal_record *records, size_t count,
                        struct plan *plan)
{
    uint64_t room = atomic_load(&wal->tail_room);
    size_t at = 0;
    while (at < count) {
        uint32_t payload_size;
        at = frame_end(wal, records, count, at, &payload_size);
        uint64_t size = wal_frame_size(payload_size);
        if (size > room) {
            plan->segments++;
            room = wal__segment_room(wal);
        }
        ASSERT(size <= room);
        room -= size;
        plan->frames++;
        plan->largest = u64_max(plan->largest, size);
    }
    plan->extents += plan->frames;
}

/* Reserves memory and segments first, so that an append cannot run out of them halfway (W3). */
static status provide(struct wal *wal, const struct plan *plan, struct diag *diag)
{
    if (plan->segments > WAL_SPARES_MAX)
        return FAIL(diag, TOO_LARGE, "one append needs %zu segments: at most %d", plan->segments,
                    WAL_SPARES_MAX);
    size_t buffer = (size_t)u64_max(plan->largest, WAL_SUPERBLOCK_SIZE);
    if (!wal__buffer_need(wal->allocator, &wal->out, buffer) ||
        !wal__extents_reserve(wal, plan->extents) || !wal__segments_reserve(wal, plan->segments))
        return NO_MEMORY(diag);
    while (atomic_load(&wal->spare_count) < plan->segments)
        TRY(wal__add_spare(wal, diag));
    return OK;
}

static size_t encode_records(struct wal *wal, const struct wal_record *records, size_t count)
{
    size_t size = WAL_FRAME_HEADER;
    for (size_t i = 0; i < count; i++) {
        /* W3: the buffer has room for the record, and for the zeros behind the last one */
        ASSERT(wal_round_up(size + wal_record_size(&records[i])) <= wal->out.size);
        size += wal__encode_record(&records[i], wal->out.data + size);
    }
    size_t padded = (size_t)wal_round_up(size);
    memset(wal->out.data + size, 0, padded - size);
    return size - WAL_FRAME_HEADER;
}

/* Updates the state for a written frame, whose records were checked before. */
static void advance(struct wal *wal, const struct wal_record *records, size_t count,
                    const struct wal_frame *frame)
{
    struct wal_segment *active = wal__active(wal);
    /* Each frame continues the sequence and names the CRC of the frame before it (W1). */
    ASSERT(frame->seq == wal->next_seq && frame->previous_crc == wal->chain);
    for (size_t i = 0; i < count; i++) {
        const char *why = wal__step(&wal->state, &records[i]);
        ASSERT(why == NULL);
        wal__track(&wal->extents, &records[i],
                   (struct wal_place){frame->epoch, (uint32_t)frame->offset, (uint32_t)i});
        if (records[i].kind == WAL_ENTRY)
            active->index_max = u64_max(active->index_max, records[i].index);
    }
    ASSERT(wal->state.last_index == frame->last_index);
    wal->next_seq = frame->seq + 1;
    wal->chain = frame->header_crc;
    wal->newest = *frame;
    wal->newest.state = wal->state;
    wal->slot_pending = true;
    wal->tail_offset += wal_frame_size(frame->payload_size);
    atomic_store(&wal->tail_room, wal->segment_size_bytes - wal->tail_offset);
    wal->stats.bytes += frame->payload_size;
    wal->stats.frames++;
}

static uint64_t last_index_after(const struct wal *wal, const struct wal_record *records,
                                 size_t count)
{
    struct wal_state state = wal->state;
    for (size_t i = 0; i < count; i++)
        ASSERT(wal__step(&state, &records[i]) == NULL);
    return state.last_index;
}

static uint64_t lowest_touched(const struct wal *wal, const struct wal_record *records,
                               size_t count)
{
    uint64_t lowest = wal->state.last_index + 1;
    for (size_t i = 0; i < count; i++)
        lowest = u64_min(lowest, wal__touched(&records[i]));
    return lowest;
}

static status write_frame(struct wal *wal, const struct wal_record *records, size_t count,
                          struct diag *diag)
{
    struct env *env = wal->env;
    struct wal_segment *active = wal__active(wal);
    size_t payload_size = encode_records(wal, records, count);
    struct wal_frame frame = {
        .epoch = active->header.epoch,
        .seq = wal->next_seq,
        .offset = wal->tail_offset,
        .previous_crc = wal->chain,
        .payload_crc = crc32c(wal->superblock.salt,
                              (struct str){wal->out.data + WAL_FRAME_HEADER, payload_size}),
        .payload_size = (uint32_t)payload_size,
        .record_count = (uint32_t)count,
        .last_index = last_index_after(wal, records, count),
        .touched = lowest_touched(wal, records, count),
        .state = wal->state,
    };
    wal__encode_frame(&frame, wal->superblock.salt, wal->out.data);
    uint64_t began = env->ops->monotonic_ns(env);
    /* The previous frame's slot is written together with this frame (wal_files.c). */
    TRY(wal__write_slot(wal, diag));
    ASSERT(!wal->slot_pending ||
           wal->rewriting); /* the slot is for the previous frame, not for this one */
    TRY(wal__final(wal, wal__write_tail(wal, frame.offset, wal->out.data,
                                        (size_t)wal_frame_size(frame.payload_size), diag)));
    wal->stats.last_write_ns = env->ops->monotonic_ns(env) - began;
    advance(wal, records, count, &frame);
    return OK;
}

static status write_all(struct wal *wal, const struct wal_record *records, size_t count,
                        struct diag *diag)
{
    size_t at = 0;
    while (at < count) {
        uint32_t payload_size;
        size_t end = frame_end(wal, records, count, at, &payload_size);
        if (wal_frame_size(payload_size) > atomic_load(&wal->tail_room))
            TRY(wal__roll(wal, diag));
        TRY(write_frame(wal, records + at, end - at, diag));
        at = end;
    }
    return OK;
}

status wal_append(struct wal *wal, const struct wal_record *records, size_t count,
                  struct diag *diag)
{
    TRY(wal__refuse_failed(wal, diag));
    struct plan plan = {0};
    TRY(check_records(wal, records, count, diag, &plan));
    plan_frames(wal, records, count, &plan);
    TRY(provide(wal, &plan, diag));
    status result = write_all(wal, records, count, diag);
    if (!is_ok(result)) {
        /* A part may be durable, so the caller must not get a code that means "try again". */
        atomic_store(&wal->failed, true);
        if (result.code != STATUS_IO)
            return FAIL(diag, IO, "the write-ahead log in %s has failed", wal->dir);
    } else {
        wal__assert_sound(wal);
    }
    if (wal->out.size > WRITE_BUFFER_KEPT)
        wal__buffer_shrink(wal->allocator, &wal->out, WAL_RING_SIZE);
    return result;
}
