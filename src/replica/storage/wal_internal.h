/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * wal_internal.h - what the files of the write-ahead log share. wal.c has the invariants.
 */
#include "replica/storage/wal_format.h"

#include <pthread.h>
#include <stdatomic.h>

enum { WAL_PATH_MAX = 1024, WAL_SPARES_MAX = 8, WAL_WINDOW = 1 << 20, WAL_FRAME_TARGET = 4 << 20 };

/* Memory at a multiple of 4096, as O_DIRECT wants it. */
struct wal_buffer {
    void *memory;
    size_t memory_size;
    char *data;
    size_t size;
};

struct wal_segment {
    uint64_t id; /* its file name */
    struct env_file *file;
    struct wal_segment_header header;
    uint64_t index_max; /* of every entry ever written into it in this epoch */
};

/* A growing array that takes memory only in wal__reserve, so that later steps cannot fail. */
struct wal_segments {
    struct wal_segment *items;
    size_t count;
    size_t capacity;
};

/* Live entries that lie one after the other in one frame. */
struct wal_extent {
    uint64_t first_index;
    uint64_t last_index;
    uint64_t epoch;
    uint32_t offset;
    uint32_t skip; /* number of records in the frame before first_index */
    bool closed;   /* cut by a truncation: later entries start an extent of their own */
};

struct wal_extents {
    struct wal_extent *items; /* ascending by index; without gaps, except while a log is salvaged */
    size_t count;
    size_t capacity;
};

/* A piece of a segment in memory, for reading. */
struct wal_window {
    struct wal_buffer buffer;
    const struct env_file *file; /* whose bytes these are; NULL: none */
    uint64_t offset;
    size_t size;
};

/* The progress of wal_check with what wal_open did not read. */
struct wal_check {
    uint64_t epoch;
    uint64_t offset;
    uint64_t next_seq;
    uint32_t chain;
    uint64_t end_seq; /* of the first frame that was written since; 0: nothing to check */
};

struct wal {
    struct env *env;
    struct allocator *allocator;
    struct wal_options options;
    char dir[WAL_PATH_MAX];
    struct env_file *lock;
    struct env_file *superblock_file;
    struct env_file *ring_file;
    struct wal_superblock superblock;
    uint64_t segment_size_bytes; /* the superblock's; constant, so other threads may read it */
    struct wal_state state;      /* first_index is derived from the extents */
    struct wal_segments live;    /* consecutive epochs; the last one is active */
    struct wal_extents extents;
    uint64_t next_seq;
    uint32_t chain;          /* header CRC of frame next_seq - 1 */
    uint64_t tail_offset;    /* in the active segment */
    struct wal_frame newest; /* the frame whose slot is not written yet; `state` is after it */
    bool slot_pending;
    bool ring_dirty;
    struct wal_buffer out; /* the frame being written */
    struct wal_window in;
    struct wal_check check;
    struct wal_stats stats;
    uint64_t doubtful_epoch; /* segments up to this one may be damaged; 0: no damage was read */
    bool tolerant;           /* unreadable bytes are read as zeros */
    bool rewriting;          /* writes new segments that the superblock does not name yet */
    char damage[512];        /* what was found at the opening; "" when nothing was */
    bool mutexes_ready;
    pthread_mutex_t mutex;      /* guards spares, spare_count's changes, next_id, preparing */
    pthread_mutex_t fill_mutex; /* held while a byte at or behind filled_to is written */
    struct wal_segment spares[WAL_SPARES_MAX];
    uint64_t next_id;
    bool preparing;             /* guards the next four */
    bool lacked_room;           /* there was no space for the last spare */
    struct wal_segment making;  /* the spare being filled; its file is NULL: none */
    uint64_t making_offset;     /* bytes of it that are filled */
    uint64_t seen_room;         /* tail_room at the last wal_prepare */
    struct env_file *filling;   /* the first segment, while it is filled in use */
    _Atomic uint64_t filled_to; /* of the active segment: up to there zeros or frames are written */
    _Atomic uint32_t spare_count;
    _Atomic uint64_t tail_room; /* bytes left in the active segment */
    _Atomic bool failed;
};

/* memory: wal_memory.c */
bool wal__buffer_need(struct allocator *allocator, struct wal_buffer *buffer, size_t size);
/* Shrinks the buffer to `size` bytes after a large entry, if there is memory for that. */
void wal__buffer_shrink(struct allocator *allocator, struct wal_buffer *buffer, size_t size);
void wal__buffer_free(struct allocator *allocator, struct wal_buffer *buffer);
bool wal__segments_reserve(struct wal *wal, size_t more);
bool wal__extents_reserve(struct wal *wal, size_t more);

/* files: wal_files.c */
/* Marks the log as failed for good unless `result` is OK; returns it. */
status wal__final(struct wal *wal, status result);
/* IO if the log has failed. */
status wal__refuse_failed(const struct wal *wal, struct diag *diag);
status wal__path(const struct wal *wal, const char *name, struct diag *diag,
                 char out[WAL_PATH_MAX]);
void wal__segment_name(uint64_t id, char out[32]);
bool wal__segment_id(struct str name, uint64_t *out);
/* Reads exactly `size` bytes, or answers CORRUPT. */
status wal__read_exact(struct wal *wal, struct env_file *file, const char *what, uint64_t offset,
                       void *data, size_t size, struct diag *diag);
/* Creates or overwrites the file with these bytes, durable (its name is not, yet). */
status wal__put_file(struct wal *wal, const char *name, const char *data, size_t size,
                     struct diag *diag);
status wal__create_files(struct wal *wal, struct diag *diag);
/* Opens superblock and ring; fills wal->superblock and its count of damaged copies. */
status wal__open_files(struct wal *wal, struct diag *diag, unsigned *out_damaged);
/* Writes the superblock without the name of a checkpoint. */
status wal__write_superblock(struct wal *wal, const struct wal_superblock *next, struct diag *diag);
/* Names the checkpoint in all copies but the last: see K2 in wal_checkpoint.c. */
status wal__name_checkpoint(struct wal *wal, uint32_t crc, uint32_t size, struct diag *diag);
/* Clears all slots, in the page cache. */
status wal__clear_ring(struct wal *wal, struct diag *diag);
/* Writes the pending slot into the page cache. Call it only after the frame was durable. */
status wal__write_slot(struct wal *wal, struct diag *diag);
status wal__sync_ring(struct wal *wal, struct diag *diag);

/* segments ahead of use: wal_prepare.c */
/* Makes a zero-filled, durable spare at once, however many there are. */
status wal__add_spare(struct wal *wal, struct diag *diag);
/* The same, but its space is only reserved; for the first segment: see F2. */
status wal__add_reserved(struct wal *wal, struct diag *diag);
/* Stops filling the active segment with zeros. */
void wal__stop_filling(struct wal *wal);
/* Writes into the active segment, durably. */
status wal__write_tail(struct wal *wal, uint64_t offset, const void *data, size_t size,
                       struct diag *diag);
/* Closes and removes the segment's file, if it has one. */
void wal__discard(struct wal *wal, struct wal_segment *segment);

/* spares: wal_spares.c */
void wal__remove_segment(struct wal *wal, uint64_t id);
/* False: there are too many already. */
bool wal__push_spare(struct wal *wal, uint64_t id, struct env_file *file);
/* There must be one. */
struct wal_segment wal__pop_spare(struct wal *wal);
/* Keeps a usable file for reuse, unless enough are kept; else removes it. Takes segment->file. */
void wal__recycle(struct wal *wal, const struct wal_segment *segment, bool usable);

/* segments: wal_segment.c */
/* Starts the next segment in a spare, which must be there. */
status wal__roll(struct wal *wal, struct diag *diag);
static inline struct wal_segment *wal__active(struct wal *wal)
{
    return wal->live.count == 0 ? NULL : &wal->live.items[wal->live.count - 1];
}

/* For frames; the rest is the header. */
static inline uint64_t wal__segment_room(const struct wal *wal)
{
    return wal->segment_size_bytes - WAL_BLOCK;
}

/* records: wal_state.c */
/* Applies the record to the state. Returns NULL, or why the record cannot follow. */
const char *wal__step(struct wal_state *state, const struct wal_record *record);
struct wal_place {
    uint64_t epoch;
    uint32_t offset;
    uint32_t ordinal; /* of the record in its frame */
};
/* Room for one more extent must be reserved. */
void wal__track(struct wal_extents *extents, const struct wal_record *record,
                struct wal_place place);
/* Removes the entries from `index` on. */
void wal__cut_from(struct wal_extents *extents, uint64_t index);
/* The lowest entry that the record may add or remove. */
uint64_t wal__touched(const struct wal_record *record);
void wal__forget_epochs_below(struct wal_extents *extents, uint64_t epoch);
uint64_t wal__first_index(const struct wal *wal);
/* Asserts what holds between two calls of the owner, unless the log has failed. */
void wal__assert_sound(const struct wal *wal);

/* the log as it was closed: wal_checkpoint.c */
/* Call it after wal__sync_ring, as the last write. */
status wal__write_checkpoint(struct wal *wal, struct diag *diag);
/* Needs the live segments' headers. True: extents, state and end come from the checkpoint. */
bool wal__take_checkpoint(struct wal *wal);
void wal__drop_checkpoint(struct wal *wal);

/* recovery and reading: wal_recover.c, wal_read.c */
status wal__recover(struct wal *wal, struct diag *diag);
/* wal_salvage.c: copies what is sure of a log that does not verify into new segments. */
status wal__salvage(struct wal *wal, struct diag *diag);
status wal__damaged(const struct wal *wal, const struct wal_segment *segment, uint64_t offset,
                    struct diag *diag);
/* Reads a frame that verifies, or answers CORRUPT; the records are borrowed until the next
 * reading. */
status wal__load_frame(struct wal *wal, const struct wal_segment *segment, uint64_t offset,
                       struct diag *diag, struct wal_frame *out, struct str *out_records);
/* Reads `size` bytes of the segment at `offset`, both multiples of 4096; borrowed until the next
 * call. */
status wal__window(struct wal *wal, struct env_file *file, uint64_t offset, size_t size,
                   struct diag *diag, const char **out);
