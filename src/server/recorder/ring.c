/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ring.c - reads and writes the recorder's file, a ring buffer of fixed size.
 */
#include "server/recorder/ring.h"

#include "base/buf.h"
#include "base/crc32c.h"

#include <endian.h>

enum { HEAD_SPACE = 4096, HEAD_BYTES = 28, FORMAT = 1, FILE_BYTES = HEAD_SPACE + RING_BYTES };

static status write_head(const struct ring *ring, uint64_t end, struct diag *diag)
{
    const uint32_t shape[2] = {htole32(FORMAT), htole32(RING_BYTES)};
    char head[HEAD_BYTES] = "tarnring";
    end = htole64(end);
    memcpy(head + 8, shape, sizeof(shape));
    memcpy(head + 16, &end, sizeof(end));
    const uint32_t crc = htole32(crc32c(0, (struct str){head, HEAD_BYTES - sizeof(crc)}));
    memcpy(head + 24, &crc, sizeof(crc));
    return ring->env->ops->file_write(ring->env, ring->file, 0, head, sizeof(head), diag);
}

/* A head that cannot be used reads as that of a ring which is just full. */
static status read_end(struct env *env, struct env_file *file, struct diag *diag, uint64_t *out)
{
    char head[HEAD_BYTES] = "";
    size_t size = 0;
    TRY(env->ops->file_read(env, file, 0, head, sizeof(head), diag, &size));
    struct cursor cursor = cursor_of((struct str){head, size});
    bool is_ours = str_is(cursor_bytes(&cursor, 8), "tarnring") &&
                   cursor_u32le(&cursor) == FORMAT && cursor_u32le(&cursor) == RING_BYTES;
    uint64_t end = cursor_u64le(&cursor);
    bool is_whole = cursor_u32le(&cursor) == crc32c(0, (struct str){head, HEAD_BYTES - 4});
    *out = is_ours && is_whole && !cursor.failed && end <= INT64_MAX ? end : RING_BYTES;
    return OK;
}

static status reserve(const struct ring *ring, struct diag *diag)
{
    static const char zeros[HEAD_SPACE];
    const struct env_ops *ops = ring->env->ops;
    TRY(ops->file_truncate(ring->env, ring->file, 0, diag));
    status result = ops->file_reserve(ring->env, ring->file, FILE_BYTES, diag);
    if (result.code != STATUS_UNSUPPORTED)
        return result;
    diag_reset(diag);
    for (uint64_t at = 0; at < FILE_BYTES; at += sizeof(zeros))
        TRY(ops->file_write(ring->env, ring->file, at, zeros, sizeof(zeros), diag));
    return OK;
}

static status prepare(struct ring *ring, const char *path, uint64_t free_bytes_min,
                      struct diag *diag)
{
    const struct env_ops *ops = ring->env->ops;
    uint64_t size = 0;
    uint64_t free_bytes = 0;
    TRY(ops->file_size(ring->env, ring->file, diag, &size));
    if (size >= FILE_BYTES)
        return read_end(ring->env, ring->file, diag, &ring->end);
    TRY(ops->disk_free(ring->env, path, diag, &free_bytes));
    if (free_bytes < FILE_BYTES || free_bytes - FILE_BYTES < free_bytes_min)
        return FAIL(diag, NOSPACE, "the disk has too little free space for %s", path);
    ring->end = 0;
    status result = reserve(ring, diag);
    if (is_ok(result))
        return write_head(ring, 0, diag);
    (void)is_ok(ops->file_truncate(ring->env, ring->file, 0, NULL));
    return result;
}

static status look_for(struct env *env, const char *path, struct diag *diag)
{
    struct env_file *file = NULL;
    TRY(env->ops->file_open(env, path, 0, diag, &file));
    env->ops->file_close(env, file);
    return OK;
}

status ring_open(struct ring *ring, struct env *env, const char *path, bool may_create,
                 uint64_t free_bytes_min, struct diag *diag)
{
    *ring = (struct ring){.env = env};
    if (!may_create)
        TRY(look_for(env, path, diag));
    TRY(env->ops->file_lock(env, path, diag, &ring->file));
    status result = prepare(ring, path, may_create ? free_bytes_min : UINT64_MAX, diag);
    if (!is_ok(result))
        ring_close(ring);
    return result;
}

status ring_append(struct ring *ring, struct str bytes, struct diag *diag)
{
    uint64_t end = ring->end;
    while (bytes.size > 0) {
        size_t size = u64_min(bytes.size, RING_BYTES - end % RING_BYTES);
        TRY(ring->env->ops->file_write(ring->env, ring->file, HEAD_SPACE + end % RING_BYTES,
                                       bytes.data, size, diag));
        bytes = str_from_pos(bytes, size);
        end += size;
    }
    TRY(write_head(ring, end, diag));
    ring->end = end;
    return OK;
}

void ring_close(struct ring *ring)
{
    if (ring->file != NULL)
        ring->env->ops->file_close(ring->env, ring->file);
    ring->file = NULL;
}

static status read_part(struct env *env, struct env_file *file, uint64_t before, size_t bytes_max,
                        struct arena *arena, struct diag *diag, struct ring_part *out)
{
    uint64_t end = 0;
    TRY(read_end(env, file, diag, &end));
    uint64_t oldest = end - u64_min(end, RING_BYTES);
    end = u64_max(oldest, u64_min(end, before));
    size_t size = u64_min(end - oldest, bytes_max);
    char *data = arena_zalloc(arena, size + 1);
    if (data == NULL)
        return NO_MEMORY(diag);
    for (size_t done = 0; done < size;) {
        uint64_t offset = (end - size + done) % RING_BYTES;
        size_t part = u64_min(size - done, RING_BYTES - offset);
        size_t got = 0; /* what a short file lacks stays zero */
        TRY(env->ops->file_read(env, file, HEAD_SPACE + offset, data + done, part, diag, &got));
        done += part;
    }
    *out = (struct ring_part){end - size, {data, size}};
    return OK;
}

status ring_read(struct env *env, const char *path, uint64_t before, size_t bytes_max,
                 struct arena *arena, struct diag *diag, struct ring_part *out)
{
    struct env_file *file = NULL;
    TRY(env->ops->file_open(env, path, 0, diag, &file));
    status result = read_part(env, file, before, bytes_max, arena, diag, out);
    env->ops->file_close(env, file);
    return result;
}

bool ring_is_held(struct env *env, const char *path)
{
    struct env_file *file = NULL;
    if (!is_ok(look_for(env, path, NULL)))
        return false;
    status locked = env->ops->file_lock(env, path, NULL, &file);
    if (is_ok(locked))
        env->ops->file_close(env, file);
    return locked.code == STATUS_UNAVAILABLE;
}
