/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_salvage.c - continues with a log that does not verify: for members of a group of several.
 *
 * The other members have the entries that this log lost. They cannot give back what this node has
 * promised: its term, its vote, and how far its log reached (compare "Protocol-Aware Recovery for
 * Consensus-Based Storage", FAST'18). So everything that verifies is read, in order. Where
 * something is missing, the next thing that verifies (a frame, a segment header, a slot of the
 * ring) holds the state at that place, and the reading continues behind the gap.
 *
 * V1  A gap ends only at evidence of a later frame. A frame that does not verify and has nothing
 *     later behind it is a torn end, as in wal_recover.c.
 * V2  An entry counts as read only if no frame in a later gap can have truncated it. The frame's
 *     header or slot tells which entries it touched. Without these, R5 (wal_state.c) excludes
 *     truncations within one term. If that does not help either, nothing behind the snapshot
 *     counts.
 * V3  The entries behind the newest snapshot are kept, up to the first that is not sure. If that is
 *     not the end of the log, the end is recorded as lost (wal_state.lost_index).
 * V4  If the newest segment is missing, or cannot be read where the next frame would be, it is not
 *     known what was promised: WAL_LOST_ALL.
 * V5  The kept entries are copied into new segments, with epochs that were never used. One write of
 *     the superblock makes these segments the log. Until then the old log is unchanged. After a
 *     crash the next salvage reads it again, and ignores epochs behind the superblock's.
 */
#include "base/crc32c.h"
#include "replica/storage/wal_internal.h"

#include <stdio.h>
#include <stdlib.h>

enum { COPY_RECORDS = 512, COPY_BYTES = 1 << 20, ARENA_MAX = 256 << 20 };

struct old_file {
    struct env_file *file;
    uint64_t id;
    uint64_t size;
    uint64_t epoch; /* 0: no part of the log */
    bool has_header;
    struct wal_segment_header header;
};

struct salvage {
    struct wal *wal; /* the new log */
    struct wal *old; /* a view of the old one: for its window, extents and state */
    struct arena arena;
    struct old_file *files; /* all; those of the log first, by epoch, after `sort_files` */
    size_t file_count;
    size_t live_count;
    char *ring;
    uint64_t epoch_max;       /* ever used in any header */
    uint64_t pending_touched; /* of frames whose header verifies and whose rest does not */
    uint64_t gaps;
    uint64_t first_gap_seq;
    const struct old_file *tail_file; /* where the next frame would be */
    uint64_t tail_offset;
    bool tail_is_bad; /* a frame's header is there, and its rest does not verify */
    struct wal_frame bad_frame;
};

/* --- the files --- */

static status frame_at(struct salvage *s, const struct old_file *file, uint64_t offset,
                       struct diag *diag, bool *out_found, struct wal_frame *out)
{
    const char *data = NULL;
    TRY(wal__window(s->old, file->file, offset, WAL_BLOCK, diag, &data));
    *out_found = wal__decode_frame(data, s->old->superblock.salt, out) && out->offset == offset &&
                 wal_frame_size(out->payload_size) <= s->old->segment_size_bytes - offset;
    return OK;
}

static bool is_live_epoch(const struct salvage *s, uint64_t epoch)
{
    const struct wal_superblock *superblock = &s->old->superblock;
    return epoch >= superblock->first_epoch && epoch <= superblock->last_epoch;
}

/* A segment without its header has the epoch of its frames. */
static status find_epoch(struct salvage *s, struct old_file *file, struct diag *diag)
{
    const char *data = NULL;
    TRY(wal__window(s->old, file->file, 0, WAL_BLOCK, diag, &data));
    file->has_header = wal__decode_segment_header(data, s->old->superblock.salt, &file->header);
    if (file->has_header) {
        s->epoch_max = u64_max(s->epoch_max, file->header.epoch);
        file->epoch = is_live_epoch(s, file->header.epoch) ? file->header.epoch : 0;
        return OK;
    }
    uint64_t end = u64_min(file->size, s->old->segment_size_bytes) / WAL_BLOCK * WAL_BLOCK;
    for (uint64_t offset = WAL_BLOCK; offset < end; offset += WAL_BLOCK) {
        struct wal_frame frame;
        bool found = false;
        TRY(frame_at(s, file, offset, diag, &found, &frame));
        if (found && is_live_epoch(s, frame.epoch)) {
            file->epoch = frame.epoch;
            return OK;
        }
    }
    return OK;
}

static status open_files(struct salvage *s, struct diag *diag)
{
    struct wal *old = s->old;
    struct env *env = old->env;
    struct str *names = NULL;
    size_t count = 0;
    TRY(env->ops->dir_list(env, &s->arena, old->dir, diag, &names, &count));
    s->files = ARENA_ARRAY(&s->arena, struct old_file, count + 1);
    if (s->files == NULL)
        return NO_MEMORY(diag);
    for (size_t i = 0; i < count; i++) {
        struct old_file file = {0};
        char path[WAL_PATH_MAX];
        if (!wal__segment_id(names[i], &file.id))
            continue;
        TRY(wal__path(old, names[i].data, diag, path));
        TRY(env->ops->file_open(env, path, ENV_OPEN_WRITE | ENV_OPEN_DIRECT_SYNC, diag,
                                &file.file));
        s->files[s->file_count++] = file;
        struct old_file *kept = &s->files[s->file_count - 1];
        TRY(env->ops->file_size(env, kept->file, diag, &kept->size));
        TRY(find_epoch(s, kept, diag));
        s->wal->next_id = u64_max(s->wal->next_id, kept->id + 1);
    }
    return OK;
}

/* Sorts the log's files first, by epoch; of two with the same epoch, the one with a header
 * first. */
static int compare_files(const void *a, const void *b)
{
    const struct old_file *x = a;
    const struct old_file *y = b;
    uint64_t epoch_x = x->epoch - 1; /* 0 becomes the largest */
    uint64_t epoch_y = y->epoch - 1;
    if (epoch_x != epoch_y)
        return (epoch_x > epoch_y) - (epoch_x < epoch_y);
    if (x->has_header != y->has_header)
        return x->has_header ? -1 : 1;
    return (x->id > y->id) - (x->id < y->id);
}

static status sort_files(struct salvage *s, struct diag *diag)
{
    if (s->file_count > 1)
        qsort(s->files, s->file_count, sizeof(struct old_file), compare_files);
    if (!wal__segments_reserve(s->old, s->file_count))
        return NO_MEMORY(diag);
    for (size_t i = 0; i < s->file_count && s->files[i].epoch > 0; i++) {
        struct old_file *file = &s->files[i];
        if (s->live_count > 0 && s->files[s->live_count - 1].epoch == file->epoch)
            continue; /* a copy that the log did not write */
        struct old_file swap = s->files[s->live_count];
        s->files[s->live_count] = *file;
        *file = swap;
        struct old_file *live = &s->files[s->live_count++];
        struct wal_segment segment = {.id = live->id, .file = live->file};
        segment.header.epoch = live->epoch;
        s->old->live.items[s->old->live.count++] = segment;
    }
    return OK;
}

static status read_ring(struct salvage *s, struct diag *diag)
{
    struct env *env = s->old->env;
    enum { PIECE = 4096 };
    s->ring = arena_alloc(&s->arena, WAL_RING_SIZE);
    if (s->ring == NULL)
        return NO_MEMORY(diag);
    memset(s->ring, 0, WAL_RING_SIZE);
    for (uint64_t offset = 0; offset < WAL_RING_SIZE; offset += PIECE) {
        struct diag ignored = {0};
        size_t got = 0;
        char *at = s->ring + offset;
        if (!is_ok(env->ops->file_read(env, s->wal->ring_file, offset, at, PIECE, &ignored, &got)))
            memset(at, 0, PIECE);
    }
    return OK;
}

static bool slot_of(const struct salvage *s, uint64_t seq, struct wal_frame *out)
{
    const char *at = s->ring + seq % WAL_RING_SLOTS * WAL_SLOT_SIZE;
    return wal__decode_slot(at, s->old->superblock.salt, out) && out->seq == seq &&
           is_live_epoch(s, out->epoch);
}

/* --- gaps --- */

/* V2: the lowest entry that the frames [from, to) may have touched. `next` is the state after
 * them. */
static uint64_t lowest_touched(const struct salvage *s, uint64_t from, uint64_t to,
                               const struct wal_state *next)
{
    const struct wal_state *state = &s->old->state;
    uint64_t lowest = u64_min(state->last_index + 1, s->pending_touched);
    bool known = to - from <= WAL_RING_SLOTS;
    for (uint64_t seq = from; known && seq < to; seq++) {
        struct wal_frame slot;
        bool is_bad_frame = s->bad_frame.seq == seq;
        if (slot_of(s, seq, &slot))
            lowest = u64_min(lowest, slot.touched);
        else if (!is_bad_frame)
            known = false;
    }
    bool same_term =
        state->term > 0 && state->last_term == state->term && next->term == state->term;
    if (known || same_term)
        return lowest;
    return u64_min(lowest, state->snapshot_index + 1);
}

static void forget_bad_frame(struct salvage *s)
{
    s->pending_touched = UINT64_MAX;
    s->bad_frame = (struct wal_frame){0};
    s->tail_is_bad = false;
}

/* Continues behind a gap: the next frame is `seq`, and `state` is the state before it. */
static void jump(struct salvage *s, uint64_t seq, uint32_t chain, const struct wal_state *state)
{
    struct wal *old = s->old;
    ASSERT(seq > old->next_seq);
    uint64_t lowest = lowest_touched(s, old->next_seq, seq, state);
    wal__cut_from(&old->extents, u64_min(lowest, state->last_index + 1));
    if (s->gaps++ == 0)
        s->first_gap_seq = old->next_seq;
    old->state = *state;
    old->next_seq = seq;
    old->chain = chain;
    forget_bad_frame(s);
}

/* --- reading --- */

/* Applies all records, or none of them. */
static status apply_records(struct salvage *s, const struct wal_frame *frame, struct str payload,
                            struct diag *diag, bool *out_good)
{
    struct wal *old = s->old;
    struct cursor cursor = cursor_of(payload);
    struct wal_state state = old->state;
    struct wal_record record;
    *out_good = false;
    for (uint32_t i = 0; i < frame->record_count; i++) {
        if (!wal__decode_record(&cursor, &record) || wal__step(&state, &record) != NULL)
            return OK;
    }
    if (cursor_left(&cursor) > 0 || state.last_index != frame->last_index)
        return OK;
    cursor = cursor_of(payload);
    for (uint32_t i = 0; i < frame->record_count; i++) {
        struct wal_place place = {frame->epoch, (uint32_t)frame->offset, i};
        bool decoded = wal__decode_record(&cursor, &record);
        ASSERT(decoded);
        if (!wal__extents_reserve(old, 1))
            return NO_MEMORY(diag);
        if (record.kind == WAL_ENTRY)
            wal__cut_from(&old->extents, record.index); /* a gap may hide a truncation */
        wal__track(&old->extents, &record, place);
    }
    old->state = state;
    *out_good = true;
    return OK;
}

/* Reads the frame's payload; *out_good: it is what was durable. */
static status read_frame(struct salvage *s, const struct old_file *file,
                         const struct wal_frame *frame, struct diag *diag, struct str *out,
                         bool *out_good)
{
    const char *data = NULL;
    struct wal_frame slot;
    size_t size = (size_t)wal_frame_size(frame->payload_size);
    TRY(wal__window(s->old, file->file, frame->offset, size, diag, &data));
    *out = (struct str){data + WAL_FRAME_HEADER, frame->payload_size};
    *out_good = crc32c(s->old->superblock.salt, *out) == frame->payload_crc;
    if (slot_of(s, frame->seq, &slot))
        *out_good = *out_good && slot.header_crc == frame->header_crc;
    return OK;
}

/* Takes a frame with a valid header in its place; `*offset` moves behind it if the rest is good,
 * too. */
static status take_frame(struct salvage *s, const struct old_file *file,
                         const struct wal_frame *frame, struct diag *diag, bool *out_good)
{
    struct wal *old = s->old;
    struct str payload = {NULL, 0};
    TRY(read_frame(s, file, frame, diag, &payload, out_good));
    bool follows = frame->seq == old->next_seq && frame->previous_crc == old->chain &&
                   wal__same_state(&frame->state, &old->state);
    if (frame->seq > old->next_seq)
        jump(s, frame->seq, frame->previous_crc, &frame->state);
    else if (!follows)
        *out_good = false; /* an older frame, which does not belong here */
    if (*out_good)
        TRY(apply_records(s, frame, payload, diag, out_good));
    if (!*out_good) {
        s->pending_touched = u64_min(s->pending_touched, frame->touched);
        s->bad_frame = *frame;
        s->tail_is_bad = true;
        return OK;
    }
    old->next_seq = frame->seq + 1;
    old->chain = frame->header_crc;
    forget_bad_frame(s);
    s->tail_file = file;
    s->tail_offset = frame->offset + wal_frame_size(frame->payload_size);
    return OK;
}

static status scan_file(struct salvage *s, const struct old_file *file, struct diag *diag)
{
    struct wal *old = s->old;
    if (file->has_header && file->header.first_seq > old->next_seq)
        jump(s, file->header.first_seq, file->header.chain, &file->header.state);
    else if (file->has_header)
        forget_bad_frame(s); /* torn, and cut, before this segment was begun */
    s->tail_file = file;
    s->tail_offset = WAL_BLOCK;
    s->tail_is_bad = false;
    for (uint64_t offset = WAL_BLOCK; offset < old->segment_size_bytes;) {
        struct wal_frame frame;
        bool found = false;
        bool good = false;
        TRY(frame_at(s, file, offset, diag, &found, &frame));
        if (found && frame.epoch == file->epoch && frame.seq >= old->next_seq)
            TRY(take_frame(s, file, &frame, diag, &good));
        offset = good ? s->tail_offset : offset + WAL_BLOCK;
    }
    return OK;
}

/* Uses the newest slot, if it is of a later frame than any that was found. */
static void take_newest_slot(struct salvage *s)
{
    struct wal_frame newest = {0};
    for (uint64_t i = 0; i < WAL_RING_SLOTS; i++) {
        struct wal_frame slot;
        if (wal__decode_slot(s->ring + i * WAL_SLOT_SIZE, s->old->superblock.salt, &slot) &&
            slot.seq % WAL_RING_SLOTS == i && slot.seq > newest.seq && slot_of(s, slot.seq, &slot))
            newest = slot;
    }
    if (newest.seq < s->old->next_seq)
        return;
    jump(s, newest.seq + 1, newest.header_crc, &newest.state);
    for (size_t i = 0; i < s->live_count; i++) {
        if (s->files[i].epoch == newest.epoch)
            s->tail_file = &s->files[i];
    }
    s->tail_offset = newest.offset + wal_frame_size(newest.payload_size);
}

static status scan(struct salvage *s, struct diag *diag)
{
    struct wal *old = s->old;
    TRY(read_ring(s, diag));
    TRY(open_files(s, diag));
    TRY(sort_files(s, diag));
    /* The first frame is number 1, or the one that the first segment's header names. Otherwise the
     * log begins with a gap. */
    const struct old_file *first = &s->files[0];
    old->next_seq = 1;
    if (s->live_count > 0 && first->has_header && first->epoch == old->superblock.first_epoch) {
        old->next_seq = first->header.first_seq;
        old->chain = first->header.chain;
        old->state = first->header.state;
    }
    for (size_t i = 0; i < s->live_count; i++)
        TRY(scan_file(s, &s->files[i], diag));
    take_newest_slot(s);
    return OK;
}

/* --- what is sure --- */

static bool block_is_readable(struct salvage *s, const struct old_file *file, uint64_t offset)
{
    struct env *env = s->old->env;
    struct diag ignored = {0};
    size_t got = 0;
    s->old->in.file = NULL;
    return is_ok(env->ops->file_read(env, file->file, offset, s->old->in.buffer.data, WAL_BLOCK,
                                     &ignored, &got));
}

/* V4: whether there may have been a later durable frame that left no evidence. */
static bool end_is_hidden(struct salvage *s)
{
    const struct wal_superblock *superblock = &s->old->superblock;
    const struct old_file *last = s->live_count == 0 ? NULL : &s->files[s->live_count - 1];
    if (superblock->last_epoch < superblock->first_epoch)
        return false; /* there never was a segment */
    if (last == NULL || last->epoch != superblock->last_epoch)
        return true;
    if (s->tail_file != last || s->tail_offset >= s->old->segment_size_bytes)
        return false; /* the next frame would be in a segment that was not begun */
    uint64_t size = s->tail_is_bad ? wal_frame_size(s->bad_frame.payload_size) : WAL_BLOCK;
    if (last->size < s->tail_offset + size)
        return true;
    for (uint64_t at = 0; at < size; at += WAL_BLOCK) {
        if (!block_is_readable(s, last, s->tail_offset + at))
            return true;
    }
    return false;
}

static void lose(struct wal_state *state, uint64_t index, uint64_t term)
{
    if (term < state->lost_term || (term == state->lost_term && index <= state->lost_index))
        return;
    state->lost_index = index;
    state->lost_term = term;
}

/* V3: the last entry that is sure, and the state of a log that ends there. */
static struct wal_state sure_state(struct salvage *s, uint64_t *out_last)
{
    const struct wal_extents *extents = &s->old->extents;
    struct wal_state state = s->old->state;
    uint64_t sure = state.snapshot_index;
    wal__cut_from(&s->old->extents, state.last_index + 1);
    for (size_t i = 0; i < extents->count && extents->items[i].first_index <= sure + 1; i++)
        sure = u64_max(sure, extents->items[i].last_index);
    if (sure < state.last_index)
        lose(&state, state.last_index, state.last_term == 0 ? state.term : state.last_term);
    if (end_is_hidden(s)) {
        lose(&state, WAL_LOST_ALL, WAL_LOST_ALL);
        sure = state.snapshot_index; /* a hidden frame may have truncated any entry behind it */
    }
    state.last_index = state.snapshot_index;
    state.last_term = state.snapshot_term;
    state.committed_index = 0;
    *out_last = sure;
    return state;
}

/* --- the new log --- */

struct copying {
    struct wal *wal;
    struct arena arena;
    struct wal_record *records;
    size_t count;
    uint64_t bytes;
    uint64_t last; /* the last entry to copy */
};

static status write_copies(struct copying *copying, struct diag *diag)
{
    if (copying->count > 0)
        TRY(wal_append(copying->wal, copying->records, copying->count, diag));
    arena_reset(&copying->arena);
    copying->count = 0;
    copying->bytes = 0;
    return OK;
}

static status copy_entry(void *context, const struct wal_record *entry, struct diag *diag)
{
    struct copying *copying = context;
    if (entry->index > copying->last)
        return OK;
    if (copying->count == COPY_RECORDS || copying->bytes >= COPY_BYTES)
        TRY(write_copies(copying, diag));
    struct wal_record record = *entry;
    record.payload = arena_copy(&copying->arena, entry->payload);
    if (record.payload.data == NULL)
        return NO_MEMORY(diag);
    copying->records[copying->count++] = record;
    copying->bytes += entry->payload.size;
    return OK;
}

static status copy_entries(struct salvage *s, uint64_t last, struct diag *diag)
{
    struct copying copying = {.wal = s->wal, .last = last};
    uint64_t first = s->wal->state.snapshot_index + 1;
    copying.records = ARENA_ARRAY(&s->arena, struct wal_record, COPY_RECORDS);
    if (copying.records == NULL)
        return NO_MEMORY(diag);
    wal__cut_from(&s->old->extents, last + 1);
    arena_init(&copying.arena, s->old->allocator, ARENA_MAX);
    status result = wal_read(s->old, first, copy_entry, &copying, diag);
    if (is_ok(result))
        result = write_copies(&copying, diag);
    arena_deinit(&copying.arena);
    return result;
}

static status remove_old_files(struct salvage *s, struct diag *diag)
{
    struct env *env = s->wal->env;
    for (size_t i = 0; i < s->file_count; i++) {
        char name[32];
        char path[WAL_PATH_MAX];
        wal__segment_name(s->files[i].id, name);
        TRY(wal__path(s->wal, name, diag, path));
        TRY(env->ops->unlink(env, path, diag));
    }
    return OK;
}

static void describe(struct salvage *s, const struct wal_state *state, uint64_t last)
{
    struct wal *wal = s->wal;
    int used =
        snprintf(wal->damage, sizeof wal->damage,
                 "the write-ahead log in %.200s was damaged (%llu gaps, the first at frame "
                 "%llu): entries %llu to %llu were kept",
                 wal->dir, (unsigned long long)s->gaps, (unsigned long long)s->first_gap_seq,
                 (unsigned long long)wal->state.snapshot_index + 1, (unsigned long long)last);
    if (used < 0 || (size_t)used >= sizeof wal->damage)
        return;
    size_t left = sizeof wal->damage - (size_t)used;
    if (wal_hard_state_is_lost(state))
        (void)snprintf(wal->damage + used, left,
                       ", and the newest ones, with votes, may be lost without a trace: this node "
                       "cannot take part any more; empty its folder and let it join again");
    else if (state->lost_index > 0)
        (void)snprintf(wal->damage + used, left, ", those up to %llu of term %llu are lost",
                       (unsigned long long)state->lost_index, (unsigned long long)state->lost_term);
    else
        (void)snprintf(wal->damage + used, left, ", nothing that is needed is lost");
}

/* Copies the kept entries to new segments, then switches to them in one superblock write (V5). */
static status rewrite(struct salvage *s, struct diag *diag)
{
    struct wal *wal = s->wal;
    uint64_t last = 0;
    struct wal_state state = sure_state(s, &last);
    wal->state = state;
    wal->next_seq = s->old->next_seq;
    wal->chain = s->old->chain;
    wal->superblock.first_epoch = u64_max(s->epoch_max, wal->superblock.last_epoch) + 1;
    wal->rewriting = true;
    if (!wal__segments_reserve(wal, 1))
        return NO_MEMORY(diag);
    TRY(wal__add_spare(wal, diag));
    TRY(wal__roll(wal, diag));
    TRY(copy_entries(s, last, diag));
    ASSERT(wal->state.last_index == last);
    struct wal_superblock superblock = wal->superblock;
    superblock.last_epoch = wal__active(wal)->header.epoch;
    TRY(wal__write_superblock(wal, &superblock, diag));
    wal->rewriting = false;
    wal->stats.salvaged = true;
    describe(s, &wal->state, last);
    TRY(remove_old_files(s, diag));
    return wal__clear_ring(wal, diag);
}

/* --- */

/* Forgets what the strict recovery has read. */
static void reset(struct wal *wal)
{
    for (size_t i = 0; i < wal->live.count; i++)
        wal->env->ops->file_close(wal->env, wal->live.items[i].file);
    wal->live.count = 0;
    wal->extents.count = 0;
    wal->state = (struct wal_state){0};
    wal->slot_pending = false;
    wal->stats.torn_tail = false;
    wal->in.file = NULL;
    wal->next_id = 1;
    atomic_store(&wal->tail_room, 0);
}

static struct wal *view_of(const struct wal *wal)
{
    struct wal *view = wal->allocator->alloc(wal->allocator, sizeof *view);
    if (view == NULL)
        return NULL;
    *view = (struct wal){
        .env = wal->env,
        .allocator = wal->allocator,
        .superblock = wal->superblock,
        .segment_size_bytes = wal->segment_size_bytes,
        .tolerant = true,
    };
    memcpy(view->dir, wal->dir, sizeof view->dir);
    return view;
}

static void free_view(struct wal *view)
{
    struct allocator *allocator = view->allocator;
    wal__buffer_free(allocator, &view->in.buffer);
    if (view->live.items != NULL)
        allocator->release(allocator, view->live.items,
                           view->live.capacity * sizeof(struct wal_segment));
    if (view->extents.items != NULL)
        allocator->release(allocator, view->extents.items,
                           view->extents.capacity * sizeof(struct wal_extent));
    allocator->release(allocator, view, sizeof *view);
}

status wal__salvage(struct wal *wal, struct diag *diag)
{
    struct salvage s = {.wal = wal, .pending_touched = UINT64_MAX};
    reset(wal);
    s.old = view_of(wal);
    if (s.old == NULL)
        return NO_MEMORY(diag);
    arena_init(&s.arena, wal->allocator, ARENA_MAX);
    status result = scan(&s, diag);
    if (is_ok(result))
        result = rewrite(&s, diag);
    for (size_t i = 0; i < s.file_count; i++)
        wal->env->ops->file_close(wal->env, s.files[i].file);
    arena_deinit(&s.arena);
    free_view(s.old);
    return result;
}
