/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_read.c - reads live entries in index order, through the extents, with one window of a segment
 * in memory.
 *
 * Frames were verified when the log was opened, now or earlier. They are verified again here,
 * because what a disk returns can change.
 */
#include "base/crc32c.h"
#include "replica/storage/wal_internal.h"

/* Bytes that cannot be read, or lie behind the end of the file, stay zero. */
static status read_what_can_be(struct wal *wal, struct env_file *file, uint64_t offset, char *data,
                               size_t size, struct diag *diag)
{
    struct env *env = wal->env;
    struct diag ignored = {0};
    size_t got = 0;
    memset(data, 0, size);
    status result = env->ops->file_read(env, file, offset, data, size, &ignored, &got);
    if (is_ok(result))
        return OK;
    if (result.code != STATUS_IO)
        return NO_MEMORY(diag);
    memset(data, 0, size);
    for (size_t at = 0; at < size; at += WAL_BLOCK) {
        diag_reset(&ignored);
        if (!is_ok(
                env->ops->file_read(env, file, offset + at, data + at, WAL_BLOCK, &ignored, &got)))
            memset(data + at, 0, WAL_BLOCK);
    }
    return OK;
}

static status read_window(struct wal *wal, struct env_file *file, uint64_t offset, char *data,
                          size_t size, struct diag *diag)
{
    if (wal->tolerant)
        return read_what_can_be(wal, file, offset, data, size, diag);
    return wal__read_exact(wal, file, "a segment", offset, data, size, diag);
}

status wal__window(struct wal *wal, struct env_file *file, uint64_t offset, size_t size,
                   struct diag *diag, const char **out)
{
    struct wal_window *w = &wal->in;
    uint64_t limit = wal->segment_size_bytes;
    ASSERT(offset % WAL_BLOCK == 0 && size % WAL_BLOCK == 0 && offset + size <= limit);
    if (w->file != file || offset < w->offset || offset + size > w->offset + w->size) {
        size_t wanted = (size_t)u64_min(u64_max(size, WAL_WINDOW), limit - offset);
        w->file = NULL;
        if (!wal__buffer_need(wal->allocator, &w->buffer, wanted))
            return NO_MEMORY(diag);
        TRY(read_window(wal, file, offset, w->buffer.data, wanted, diag));
        w->file = file;
        w->offset = offset;
        w->size = wanted;
    }
    *out = w->buffer.data + (offset - w->offset);
    return OK;
}

status wal__damaged(const struct wal *wal, const struct wal_segment *segment, uint64_t offset,
                    struct diag *diag)
{
    return FAIL(diag, CORRUPT,
                "the write-ahead log is damaged: a frame changed since it was verified (%s/%016llx"
                ".seg at %llu); restore this node from a backup",
                wal->dir, (unsigned long long)segment->id, (unsigned long long)offset);
}

status wal__load_frame(struct wal *wal, const struct wal_segment *segment, uint64_t offset,
                       struct diag *diag, struct wal_frame *out, struct str *out_records)
{
    const char *data = NULL;
    TRY(wal__window(wal, segment->file, offset, WAL_BLOCK, diag, &data));
    if (!wal__decode_frame(data, wal->superblock.salt, out) ||
        out->epoch != segment->header.epoch || out->offset != offset ||
        wal_frame_size(out->payload_size) > wal->segment_size_bytes - offset)
        return wal__damaged(wal, segment, offset, diag);
    TRY(wal__window(wal, segment->file, offset, (size_t)wal_frame_size(out->payload_size), diag,
                    &data));
    struct str records = {data + WAL_FRAME_HEADER, out->payload_size};
    if (crc32c(wal->superblock.salt, records) != out->payload_crc)
        return wal__damaged(wal, segment, offset, diag);
    *out_records = records;
    return OK;
}

/* Epochs are consecutive, except while a log is salvaged. */
static const struct wal_segment *segment_of(const struct wal *wal, uint64_t epoch)
{
    const struct wal_segments *live = &wal->live;
    size_t at = (size_t)u64_min(epoch - live->items[0].header.epoch, live->count - 1);
    while (live->items[at].header.epoch > epoch)
        at--;
    ASSERT(live->items[at].header.epoch == epoch);
    return &live->items[at];
}

static status read_extent(struct wal *wal, const struct wal_extent *extent, uint64_t from,
                          wal_visit *visit, void *context, struct diag *diag)
{
    ASSERT(extent->epoch >= wal->live.items[0].header.epoch);
    ASSERT(extent->first_index <= extent->last_index); /* none is empty: find_extent needs that */
    const struct wal_segment *segment = segment_of(wal, extent->epoch);
    struct wal_frame frame;
    struct str records;
    TRY(wal__load_frame(wal, segment, extent->offset, diag, &frame, &records));
    struct cursor cursor = cursor_of(records);
    struct wal_record record;
    uint64_t next = extent->first_index;
    for (uint32_t ordinal = 0; next <= extent->last_index; ordinal++) {
        if (!wal__decode_record(&cursor, &record))
            return wal__damaged(wal, segment, extent->offset, diag);
        if (ordinal < extent->skip || record.kind != WAL_ENTRY)
            continue;
        if (record.index != next++)
            return wal__damaged(wal, segment, extent->offset, diag);
        if (record.index >= from)
            TRY(visit(context, &record, diag));
    }
    return OK;
}

/* The first extent that reaches `index` or beyond. */
static size_t find_extent(const struct wal_extents *extents, uint64_t index)
{
    size_t low = 0;
    size_t high = extents->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (extents->items[middle].last_index < index)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

status wal_read(struct wal *wal, uint64_t from, wal_visit *visit, void *context, struct diag *diag)
{
    status result = OK;
    wal->in.file = NULL; /* appends do not update the window */
    for (size_t i = find_extent(&wal->extents, from); is_ok(result) && i < wal->extents.count; i++)
        result = read_extent(wal, &wal->extents.items[i], from, visit, context, diag);
    if (result.code == STATUS_CORRUPT || result.code == STATUS_IO)
        wal->doubtful_epoch = wal__active(wal)->header.epoch;
    return result;
}

struct some {
    wal_visit *visit;
    void *context;
    uint64_t left;
    bool full;
};

/* Ends the reading with CANCELLED, which the caller of wal_read_some does not see. */
static status visit_some(void *context, const struct wal_record *entry, struct diag *diag)
{
    struct some *some = context;
    if (some->full)
        return (status){STATUS_CANCELLED};
    TRY(some->visit(some->context, entry, diag));
    some->full = entry->payload.size >= some->left;
    some->left -= u64_min(some->left, entry->payload.size);
    return OK;
}

status wal_read_some(struct wal *wal, uint64_t from, uint64_t max_bytes, wal_visit *visit,
                     void *context, struct diag *diag)
{
    struct some some = {.visit = visit, .context = context, .left = max_bytes};
    status result = wal_read(wal, from, visit_some, &some, diag);
    return some.full && result.code == STATUS_CANCELLED ? OK : result;
}
