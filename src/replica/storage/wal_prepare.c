/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_prepare.c - segment files made ahead of use.
 *
 * F1  Zeros are really written. In space that is only reserved, the first write of each block costs
 *     a journal commit (measured 204-228 us against 108-130 us a write).
 * F2  A new log does not wait for 64 MiB of zeros: its first segment is reserved, used at once, and
 *     filled while appends go on. `filled_to` is the border. A thread that writes at or behind it,
 *     for an append or to fill, holds fill_mutex and moves the border, so zeros never overwrite a
 *     frame. Reserved bytes read as zeros, so a crash changes nothing.
 * F3  While less than an eighth of the active segment is used, each call of wal_prepare writes a
 *     piece: so new nodes do not keep the disk busy with zeros, and a node that ends does not wait
 *     for them. After that a missing spare is made at once. An unfinished spare is shorter than a
 *     segment: the next wal_open removes it.
 * F4  Under load the pieces are large. Each write of zeros costs a commit of the file system's
 *     journal, and an append waits for that. A busy log so gets its zeros sooner.
 */
#include "replica/storage/wal_internal.h"

enum { PIECE_SIZE = 256 << 10, BUSY_PIECE_SIZE = 16 << 20, BUSY_APPENDED = 4 * WAL_BLOCK };

/* Writes zeros from *offset on, `step` bytes at most and never behind the segment's end. */
static status write_zeros(struct wal *wal, struct env_file *file, uint64_t step, uint64_t *offset,
                          struct diag *diag)
{
    uint64_t end = u64_min(*offset + step, wal->segment_size_bytes);
    struct wal_buffer zeros = {0};
    if (!wal__buffer_need(wal->allocator, &zeros, (size_t)u64_min(end - *offset, WAL_WINDOW)))
        return NO_MEMORY(diag);
    memset(zeros.data, 0, zeros.size);
    status result = OK;
    while (is_ok(result) && *offset < end) {
        size_t size = (size_t)u64_min(zeros.size, end - *offset);
        result = wal->env->ops->file_write(wal->env, file, *offset, zeros.data, size, diag);
        *offset += is_ok(result) ? size : 0;
    }
    wal__buffer_free(wal->allocator, &zeros);
    return result;
}

/* --- the first segment --- */

void wal__stop_filling(struct wal *wal)
{
    ASSERT(pthread_mutex_lock(&wal->fill_mutex) == 0);
    atomic_store(&wal->filled_to, wal->segment_size_bytes);
    ASSERT(pthread_mutex_unlock(&wal->fill_mutex) == 0);
}

status wal__write_tail(struct wal *wal, uint64_t offset, const void *data, size_t size,
                       struct diag *diag)
{
    struct env *env = wal->env;
    struct env_file *file = wal__active(wal)->file;
    ASSERT(offset % WAL_BLOCK == 0 && size % WAL_BLOCK == 0); /* as O_DIRECT wants it */
    ASSERT(offset >= WAL_BLOCK && offset + size <= wal->segment_size_bytes);
    if (offset + size <= atomic_load(&wal->filled_to))
        return env->ops->file_write(env, file, offset, data, size, diag);
    ASSERT(pthread_mutex_lock(&wal->fill_mutex) == 0);
    status result = env->ops->file_write(env, file, offset, data, size, diag);
    atomic_store(&wal->filled_to, u64_max(atomic_load(&wal->filled_to), offset + size));
    ASSERT(pthread_mutex_unlock(&wal->fill_mutex) == 0);
    return result;
}

/* Fills one piece of the active segment; *out_done when there is nothing left to fill. */
static status fill_piece(struct wal *wal, uint64_t piece, struct diag *diag, bool *out_done)
{
    ASSERT(pthread_mutex_lock(&wal->fill_mutex) == 0);
    uint64_t offset = atomic_load(&wal->filled_to);
    status result = OK;
    *out_done = offset >= wal->segment_size_bytes;
    if (!*out_done) {
        ASSERT(wal->filling != NULL); /* only the first segment is filled in use */
        result = write_zeros(wal, wal->filling, piece, &offset, diag);
        atomic_store(&wal->filled_to, offset);
    }
    ASSERT(pthread_mutex_unlock(&wal->fill_mutex) == 0);
    return result;
}

/* --- spares --- */

static status open_new(struct wal *wal, uint64_t id, struct diag *diag, struct env_file **out)
{
    char name[32];
    char path[WAL_PATH_MAX];
    wal__segment_name(id, name);
    TRY(wal__path(wal, name, diag, path));
    return wal->env->ops->file_open(
        wal->env, path,
        ENV_OPEN_CREATE | ENV_OPEN_EXCLUSIVE | ENV_OPEN_WRITE | ENV_OPEN_DIRECT_SYNC, diag, out);
}

static uint64_t take_id(struct wal *wal)
{
    ASSERT(pthread_mutex_lock(&wal->mutex) == 0);
    uint64_t id = wal->next_id++;
    ASSERT(pthread_mutex_unlock(&wal->mutex) == 0);
    return id;
}

void wal__discard(struct wal *wal, struct wal_segment *segment)
{
    if (segment->file == NULL)
        return;
    wal->env->ops->file_close(wal->env, segment->file);
    wal__remove_segment(wal, segment->id);
    *segment = (struct wal_segment){0};
}

/* Turns a file of full size into a spare, durable with its name. Takes the file in any case. */
static status finish(struct wal *wal, struct wal_segment *segment, struct diag *diag)
{
    struct env *env = wal->env;
    status result = env->ops->file_sync(env, segment->file, diag);
    if (is_ok(result))
        result = env->ops->dir_sync(env, wal->dir, diag);
    if (!is_ok(result) || !wal__push_spare(wal, segment->id, segment->file))
        wal__discard(wal, segment);
    *segment = (struct wal_segment){0};
    return result;
}

/* A lack of disk space, memory or descriptors does not harm the log; any other failure is final. */
static status judge(struct wal *wal, status result)
{
    bool harmless = result.code == STATUS_NOSPACE || result.code == STATUS_NOMEM ||
                    result.code == STATUS_EXHAUSTED;
    return harmless ? result : wal__final(wal, result);
}

/* Writes `step` more bytes of the new segment; begins one if there is none. */
static status make_some(struct wal *wal, struct wal_segment *segment, uint64_t *offset,
                        uint64_t step, struct diag *diag)
{
    if (segment->file == NULL) {
        segment->id = take_id(wal);
        *offset = 0;
        TRY(judge(wal, open_new(wal, segment->id, diag, &segment->file)));
    }
    status result = write_zeros(wal, segment->file, step, offset, diag);
    if (!is_ok(result))
        wal__discard(wal, segment);
    else if (*offset >= wal->segment_size_bytes)
        result = finish(wal, segment, diag);
    return judge(wal, result);
}

status wal__add_spare(struct wal *wal, struct diag *diag)
{
    struct wal_segment segment = {0};
    uint64_t offset = 0;
    return make_some(wal, &segment, &offset, wal->segment_size_bytes, diag);
}

status wal__add_reserved(struct wal *wal, struct diag *diag)
{
    struct wal_segment segment = {.id = take_id(wal)};
    TRY(judge(wal, open_new(wal, segment.id, diag, &segment.file)));
    struct env *env = wal->env;
    struct diag first = {0};
    status result = env->ops->file_reserve(env, segment.file, wal->segment_size_bytes, &first);
    if (!is_ok(result)) {
        wal__discard(wal, &segment);
        if (result.code == STATUS_UNSUPPORTED)
            return wal__add_spare(wal, diag);
        if (diag != NULL)
            *diag = first;
        return judge(wal, result);
    }
    struct env_file *file = segment.file;
    TRY(judge(wal, finish(wal, &segment, diag)));
    ASSERT(atomic_load(&wal->spare_count) > 0); /* else `finish` has closed the file */
    wal->filling = file;
    return OK;
}

/* One thread at a time prepares. */
static bool begin(struct wal *wal)
{
    ASSERT(pthread_mutex_lock(&wal->mutex) == 0);
    bool mine = !wal->preparing;
    wal->preparing = true;
    ASSERT(pthread_mutex_unlock(&wal->mutex) == 0);
    return mine;
}

static void end(struct wal *wal)
{
    ASSERT(pthread_mutex_lock(&wal->mutex) == 0);
    wal->preparing = false;
    ASSERT(pthread_mutex_unlock(&wal->mutex) == 0);
}

/* Needed after a lack of space. Otherwise the last bytes of a nearly full disk would be filled with
 * zeros and freed, again and again. */
static status check_room(struct wal *wal, struct diag *diag)
{
    uint64_t free_bytes = 0;
    if (wal->lacked_room &&
        is_ok(wal->env->ops->disk_free(wal->env, wal->dir, NULL, &free_bytes)) &&
        free_bytes < wal->segment_size_bytes)
        return FAIL(diag, NOSPACE, "the disk has no room for another segment of the log in %s",
                    wal->dir);
    wal->lacked_room = false;
    return OK;
}

static status prepare_some(struct wal *wal, struct diag *diag)
{
    uint64_t room = atomic_load(&wal->tail_room);
    uint64_t piece = room + BUSY_APPENDED <= wal->seen_room ? BUSY_PIECE_SIZE : PIECE_SIZE;
    wal->seen_room = room;
    bool is_pressed = room < wal->segment_size_bytes / 8 * 7;
    bool has_spares = atomic_load(&wal->spare_count) >= wal->options.spare_segments;
    bool done = is_pressed && !has_spares;
    if (!done)
        TRY(judge(wal, fill_piece(wal, piece, diag, &done)));
    if (!done || has_spares)
        return OK;
    TRY(check_room(wal, diag));
    status result = make_some(wal, &wal->making, &wal->making_offset,
                              is_pressed ? wal->segment_size_bytes : piece, diag);
    wal->lacked_room = result.code == STATUS_NOSPACE;
    return result;
}

status wal_prepare(struct wal *wal, struct diag *diag)
{
    if (wal_failed(wal))
        return FAIL(diag, IO, "the write-ahead log in %s has failed", wal->dir);
    if (!begin(wal))
        return OK;
    status result = prepare_some(wal, diag);
    end(wal);
    return result;
}
