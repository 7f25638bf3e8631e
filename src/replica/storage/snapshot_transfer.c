/* SPDX-License-Identifier: Apache-2.0 */
/*
 * snapshot_transfer.c - serves pieces of a snapshot, and builds a snapshot from received pieces.
 *
 * X1  A chunk (SNAPSHOT_CHUNK_SIZE) is collected in memory, and written to the disk only if its CRC
 *     is that of the manifest. So a file is correct up to the receiver's position, except for what
 *     a crash has lost. Resuming finds that by reading the file again.
 * X2  Steps at the end: sync every file, read everything back, check the root hash, write and sync
 *     the manifest, sync the folder, rename it, sync the parent. A folder "incoming-" is never read
 *     as a snapshot.
 * X3  The files of a snapshot are in the order of their names, as in its manifest. So a server
 *     finds the n-th file without reading the manifest.
 */
#include "replica/storage/snapshot_transfer.h"

#include "base/crc32c.h"
#include "replica/storage/snapshot_internal.h"
#include "replica/storage/snapshot_manifest.h"

#include <stdio.h>

enum { ARENA_MAX = 256 << 20, INCOMING_SIZE = SNAPSHOT_NAME_SIZE + 16 };
static const char incoming[] = "incoming-";

/* --- messages --- */

static void encode_name(const char name[SNAPSHOT_NAME_SIZE], struct buf *out)
{
    struct str text = str_from(name);
    buf_byte(out, (char)(unsigned char)text.size);
    buf_str(out, text);
}

static void decode_name(struct cursor *c, char out[SNAPSHOT_NAME_SIZE])
{
    struct str name = cursor_bytes(c, cursor_u8(c));
    struct snapshot_ref ref;
    memset(out, 0, SNAPSHOT_NAME_SIZE);
    if (snapshot__parse_name(name, &ref))
        memcpy(out, ref.name, SNAPSHOT_NAME_SIZE);
    else
        c->failed = true;
}

void snapshot_request_encode(const struct snapshot_request *in, struct buf *out)
{
    buf_u64le(out, in->id);
    encode_name(in->name, out);
    buf_u32le(out, in->file);
    buf_u64le(out, in->offset);
    buf_u32le(out, in->length);
}

status snapshot_request_decode(struct str bytes, struct diag *diag, struct snapshot_request *out)
{
    struct cursor c = cursor_of(bytes);
    struct snapshot_request found = {.id = cursor_u64le(&c)};
    decode_name(&c, found.name);
    found.file = cursor_u32le(&c);
    found.offset = cursor_u64le(&c);
    found.length = cursor_u32le(&c);
    if (c.failed || cursor_left(&c) > 0 || found.length == 0 || found.length > SNAPSHOT_PIECE_MAX)
        return FAIL(diag, CORRUPT, "a request for a piece of a snapshot cannot be read");
    *out = found;
    return OK;
}

void snapshot_chunk_encode(const struct snapshot_chunk *in, struct buf *out)
{
    buf_u64le(out, in->id);
    buf_u32le(out, (uint32_t)in->code);
    encode_name(in->name, out);
    buf_u32le(out, in->file);
    buf_u64le(out, in->offset);
    buf_u64le(out, in->total_size);
    buf_u32le(out, crc32c(0, in->data));
    buf_u32le(out, (uint32_t)in->data.size);
    buf_str(out, in->data);
}

status snapshot_chunk_decode(struct str bytes, struct diag *diag, struct snapshot_chunk *out)
{
    struct cursor c = cursor_of(bytes);
    struct snapshot_chunk found = {.id = cursor_u64le(&c)};
    found.code = (int32_t)cursor_u32le(&c);
    decode_name(&c, found.name);
    found.file = cursor_u32le(&c);
    found.offset = cursor_u64le(&c);
    found.total_size = cursor_u64le(&c);
    uint32_t crc = cursor_u32le(&c);
    found.data = cursor_bytes(&c, cursor_u32le(&c));
    if (c.failed || cursor_left(&c) > 0 || found.data.size > SNAPSHOT_PIECE_MAX ||
        crc != crc32c(0, found.data))
        return FAIL(diag, CORRUPT, "a piece of a snapshot cannot be read");
    *out = found;
    return OK;
}

/* --- the server --- */

/* Files are numbered in name order, so a listing finds one without the manifest (X3). */
static status file_name(struct env *env, struct arena *arena, const char *folder, uint32_t file,
                        struct diag *diag, struct str *out)
{
    struct str *names = NULL;
    size_t count = 0;
    if (file == SNAPSHOT_MANIFEST_FILE) {
        *out = STR(SNAPSHOT_MANIFEST_NAME);
        return OK;
    }
    TRY(env->ops->dir_list(env, arena, folder, diag, &names, &count));
    for (size_t i = 0; i < count; i++) {
        if (str_is(names[i], SNAPSHOT_MANIFEST_NAME))
            continue;
        if (file-- == 0) {
            *out = names[i];
            return OK;
        }
    }
    return FAIL(diag, INVALID, "the snapshot has no such file");
}

static status read_piece(struct env *env, struct env_file *file, struct arena *arena,
                         const struct snapshot_request *request, struct diag *diag,
                         struct snapshot_chunk *out)
{
    size_t got = 0;
    char *data = arena_alloc(arena, request->length);
    if (data == NULL)
        return NO_MEMORY(diag);
    TRY(env->ops->file_size(env, file, diag, &out->total_size));
    TRY(env->ops->file_read(env, file, request->offset, data, request->length, diag, &got));
    out->data = (struct str){data, got};
    return OK;
}

static status serve(struct env *env, struct arena *arena, const char *dir,
                    const struct snapshot_request *request, struct diag *diag,
                    struct snapshot_chunk *out)
{
    char path[SNAPSHOT_PATH_MAX];
    struct snapshot_ref ref;
    struct str name = {NULL, 0};
    struct env_file *file = NULL;
    if (!snapshot__parse_name(str_from(request->name), &ref) || request->length == 0 ||
        request->length > SNAPSHOT_PIECE_MAX)
        return FAIL(diag, INVALID, "not a request for a piece of a snapshot");
    TRY(snapshot__join(diag, path, dir, ref.name, NULL));
    TRY(file_name(env, arena, path, request->file, diag, &name));
    TRY(snapshot__join(diag, path, dir, ref.name, name.data));
    TRY(env->ops->file_open(env, path, 0, diag, &file));
    status result = read_piece(env, file, arena, request, diag, out);
    env->ops->file_close(env, file);
    return result;
}

void snapshot_serve(struct env *env, struct arena *arena, const char *dir,
                    const struct snapshot_request *request, struct snapshot_chunk *out)
{
    struct diag ignored = {0}; /* only its code is sent */
    struct snapshot_chunk found = {
        .id = request->id, .file = request->file, .offset = request->offset};
    memcpy(found.name, request->name, sizeof found.name);
    status result = serve(env, arena, dir, request, &ignored, &found);
    found.code = result.code;
    if (!is_ok(result))
        found.data = STR("");
    *out = found;
}

/* --- the receiver --- */

struct snapshot_receive {
    struct env *env;
    struct arena arena; /* for everything below */
    struct str dir;
    struct str manifest;
    struct snapshot snapshot;
    char folder[INCOMING_SIZE]; /* its name while it is incoming */
    char *chunk;                /* SNAPSHOT_CHUNK_SIZE bytes */
    size_t chunk_filled;
    size_t file; /* file_count: everything has arrived */
    uint64_t chunk_at;
    uint64_t done;
    uint64_t total;
};

static uint64_t chunk_size(const struct snapshot_receive *r)
{
    ASSERT(r->file < r->snapshot.file_count);
    const struct snapshot_file *file = &r->snapshot.files[r->file];
    ASSERT(r->chunk_at < file->chunk_count);
    uint64_t offset = r->chunk_at * SNAPSHOT_CHUNK_SIZE;
    return u64_min(SNAPSHOT_CHUNK_SIZE, file->size_bytes - offset);
}

/* Moves on to the next file that has a chunk, if the current file ends here. */
static void skip_ends(struct snapshot_receive *r)
{
    while (r->file < r->snapshot.file_count &&
           r->chunk_at == r->snapshot.files[r->file].chunk_count) {
        r->file++;
        r->chunk_at = 0;
    }
}

static void chunk_is_there(struct snapshot_receive *r)
{
    r->done += chunk_size(r);
    r->chunk_at++;
    r->chunk_filled = 0;
    skip_ends(r);
}

static status open_current(const struct snapshot_receive *r, size_t file, struct diag *diag,
                           struct env_file **out)
{
    char path[SNAPSHOT_PATH_MAX];
    TRY(snapshot__join(diag, path, r->dir.data, r->folder, r->snapshot.files[file].name.data));
    return r->env->ops->file_open(r->env, path, ENV_OPEN_CREATE | ENV_OPEN_WRITE, diag, out);
}

/* Counts the correct chunks of one file; *out_whole is false if a chunk is missing or wrong. */
static status resume_file(struct snapshot_receive *r, struct env_file *file, struct diag *diag,
                          bool *out_whole)
{
    const struct snapshot_file *facts = &r->snapshot.files[r->file];
    struct env *env = r->env;
    uint64_t size = 0;
    TRY(env->ops->file_size(env, file, diag, &size));
    if (size > facts->size_bytes)
        TRY(env->ops->file_truncate(env, file, facts->size_bytes, diag));
    for (size_t at = r->file; r->file == at && r->file < r->snapshot.file_count;) {
        size_t wanted = (size_t)chunk_size(r);
        size_t got = 0;
        TRY(env->ops->file_read(env, file, r->chunk_at * SNAPSHOT_CHUNK_SIZE, r->chunk, wanted,
                                diag, &got));
        if (got != wanted ||
            crc32c(0, (struct str){r->chunk, got}) != facts->chunk_crcs[r->chunk_at]) {
            *out_whole = false;
            return OK;
        }
        chunk_is_there(r);
    }
    *out_whole = true;
    return OK;
}

/* Continues after the chunks that are on the disk. Afterwards all files exist, even empty ones. */
static status resume(struct snapshot_receive *r, struct diag *diag)
{
    bool whole = true;
    skip_ends(r);
    for (size_t i = 0; i < r->snapshot.file_count; i++) {
        struct env_file *file = NULL;
        TRY(open_current(r, i, diag, &file));
        status result = OK;
        if (whole && r->file == i)
            result = resume_file(r, file, diag, &whole);
        r->env->ops->file_close(r->env, file);
        TRY(result);
    }
    return OK;
}

static status remove_others(struct snapshot_receive *r, struct diag *diag)
{
    struct str *names = NULL;
    size_t count = 0;
    TRY(r->env->ops->dir_list(r->env, &r->arena, r->dir.data, diag, &names, &count));
    for (size_t i = 0; i < count; i++) {
        if (str_starts(names[i], str_from(incoming)) && !str_is(names[i], r->folder))
            TRY(snapshot__remove_folder(r->env, &r->arena, r->dir.data, names[i].data, diag));
    }
    return OK;
}

static status check_space(const struct snapshot_receive *r, struct diag *diag)
{
    uint64_t free_bytes = 0;
    TRY(r->env->ops->disk_free(r->env, r->dir.data, diag, &free_bytes));
    uint64_t needed = r->total - r->done;
    if (needed <= free_bytes)
        return OK;
    return FAIL(diag, NOSPACE, "the snapshot needs %llu bytes more, and %s has %llu",
                (unsigned long long)needed, r->dir.data, (unsigned long long)free_bytes);
}

/* Looks for a snapshot of that name: ALREADY_EXISTS if it is valid; a damaged one is removed. */
static status check_absent(struct snapshot_receive *r, struct diag *diag)
{
    struct snapshot same;
    struct diag story = {0};
    status result = snapshot_open(r->env, &r->arena, r->dir.data, r->snapshot.name, &story, &same);
    if (is_ok(result))
        return FAIL(diag, ALREADY_EXISTS, "the snapshot %s exists already", r->snapshot.name);
    if (result.code == STATUS_CORRUPT)
        return snapshot__remove(r->env, &r->arena, r->dir.data, r->snapshot.name, diag);
    if (result.code != STATUS_NOT_FOUND && diag != NULL)
        *diag = story;
    return result.code == STATUS_NOT_FOUND ? OK : result;
}

static status decode(struct snapshot_receive *r, const char *name,
                     const uint8_t cluster_id[SNAPSHOT_CLUSTER_ID_SIZE], struct diag *diag)
{
    TRY(snapshot__decode_manifest(&r->arena, r->manifest, diag, &r->snapshot));
    snapshot__make_name(&r->snapshot.meta, r->snapshot.name);
    if (strcmp(r->snapshot.name, name) != 0)
        return FAIL(diag, INVALID, "the manifest is of the snapshot %s, not of %s",
                    r->snapshot.name, name);
    if (memcmp(r->snapshot.cluster_id, cluster_id, SNAPSHOT_CLUSTER_ID_SIZE) != 0)
        return FAIL(diag, INVALID, "the snapshot %s is another cluster's", name);
    for (size_t i = 0; i < r->snapshot.file_count; i++)
        r->total += r->snapshot.files[i].size_bytes;
    (void)snprintf(r->folder, sizeof r->folder, "%s%s", incoming, name);
    return OK;
}

static status begin(struct snapshot_receive *r, const char *dir, const char *name,
                    const uint8_t *cluster_id, struct str manifest, struct diag *diag)
{
    char path[SNAPSHOT_PATH_MAX];
    r->dir = arena_copy(&r->arena, str_from(dir));
    r->manifest = arena_copy(&r->arena, manifest);
    r->chunk = arena_alloc(&r->arena, SNAPSHOT_CHUNK_SIZE);
    if (r->dir.data == NULL || r->manifest.data == NULL || r->chunk == NULL)
        return NO_MEMORY(diag);
    TRY(decode(r, name, cluster_id, diag));
    TRY(check_absent(r, diag));
    TRY(remove_others(r, diag));
    TRY(snapshot__join(diag, path, r->dir.data, r->folder, NULL));
    TRY(r->env->ops->mkdir(r->env, path, diag));
    TRY(resume(r, diag));
    return check_space(r, diag);
}

static void destroy(struct snapshot_receive *r)
{
    arena_deinit(&r->arena);
    mem_free(r);
}

status snapshot_receive_begin(struct env *env, const char *dir, const char *name,
                              const uint8_t cluster_id[SNAPSHOT_CLUSTER_ID_SIZE],
                              struct str manifest, struct diag *diag, struct snapshot_receive **out)
{
    struct snapshot_receive *r = mem_zalloc(sizeof *r);
    if (r == NULL)
        return NO_MEMORY(diag);
    r->env = env;
    arena_init(&r->arena, allocator_heap(), ARENA_MAX);
    status result = begin(r, dir, name, cluster_id, manifest, diag);
    if (!is_ok(result)) {
        destroy(r);
        return result;
    }
    *out = r;
    return OK;
}

bool snapshot_receive_next(const struct snapshot_receive *r, struct snapshot_request *out)
{
    if (r->file == r->snapshot.file_count)
        return false;
    struct snapshot_request wanted = {.file = (uint32_t)r->file};
    memcpy(wanted.name, r->snapshot.name, sizeof wanted.name);
    wanted.offset = r->chunk_at * SNAPSHOT_CHUNK_SIZE + r->chunk_filled;
    wanted.length = (uint32_t)u64_min(SNAPSHOT_PIECE_MAX, chunk_size(r) - r->chunk_filled);
    *out = wanted;
    return true;
}

/* Writes a received chunk to disk only if its CRC matches the manifest (X1). */
static status keep_chunk(struct snapshot_receive *r, struct diag *diag)
{
    const struct snapshot_file *facts = &r->snapshot.files[r->file];
    struct env_file *file = NULL;
    if (crc32c(0, (struct str){r->chunk, r->chunk_filled}) != facts->chunk_crcs[r->chunk_at]) {
        r->chunk_filled = 0;
        return FAIL(diag, CORRUPT, "the MiB %llu of %.*s arrived with another checksum",
                    (unsigned long long)r->chunk_at, STR_ARG(facts->name));
    }
    TRY(open_current(r, r->file, diag, &file));
    status result = r->env->ops->file_write(r->env, file, r->chunk_at * SNAPSHOT_CHUNK_SIZE,
                                            r->chunk, r->chunk_filled, diag);
    r->env->ops->file_close(r->env, file);
    if (!is_ok(result)) {
        r->chunk_filled = 0;
        return result;
    }
    chunk_is_there(r);
    return OK;
}

status snapshot_receive_chunk(struct snapshot_receive *r, const struct snapshot_chunk *chunk,
                              struct diag *diag)
{
    struct snapshot_request wanted;
    if (!snapshot_receive_next(r, &wanted) || strcmp(chunk->name, wanted.name) != 0 ||
        chunk->file != wanted.file || chunk->offset != wanted.offset)
        return OK;
    if (chunk->code != STATUS_OK) {
        (void)FAIL(diag, UNAVAILABLE, "the server has no such piece of the snapshot %s",
                   wanted.name);
        return (status){chunk->code};
    }
    if (chunk->data.size == 0 || chunk->data.size > wanted.length)
        return FAIL(diag, CORRUPT, "a piece of the snapshot %s came with %zu bytes instead of %u",
                    wanted.name, chunk->data.size, wanted.length);
    memcpy(r->chunk + r->chunk_filled, chunk->data.data, chunk->data.size);
    r->chunk_filled += chunk->data.size;
    return r->chunk_filled == chunk_size(r) ? keep_chunk(r, diag) : OK;
}

void snapshot_receive_progress(const struct snapshot_receive *r, uint64_t *out_done,
                               uint64_t *out_total)
{
    *out_done = r->done + r->chunk_filled;
    *out_total = r->total;
}

static status sync_files(struct snapshot_receive *r, struct diag *diag)
{
    for (size_t i = 0; i < r->snapshot.file_count; i++) {
        struct env_file *file = NULL;
        TRY(open_current(r, i, diag, &file));
        status result = r->env->ops->file_sync(r->env, file, diag);
        r->env->ops->file_close(r->env, file);
        TRY(result);
    }
    return OK;
}

/* Syncs and verifies all files before the rename that makes the folder a snapshot (X2). */
static status finish(struct snapshot_receive *r, struct diag *diag)
{
    if (r->file < r->snapshot.file_count)
        return FAIL(diag, INVALID, "the snapshot %s is not whole yet", r->snapshot.name);
    ASSERT(r->done == r->total && r->chunk_filled == 0);
    TRY(sync_files(r, diag));
    struct snapshot there = r->snapshot;
    memset(there.name, 0, sizeof there.name);
    memcpy(there.name, r->folder, strlen(r->folder));
    status verified = snapshot_verify(r->env, r->dir.data, &there, diag);
    if (verified.code == STATUS_CORRUPT) {
        struct diag ignored = {0};
        status removed =
            snapshot__remove_folder(r->env, &r->arena, r->dir.data, r->folder, &ignored);
        (void)removed;
    }
    TRY(verified);
    TRY(snapshot__write_manifest(r->env, r->dir.data, r->folder, r->manifest, diag));
    return snapshot__publish(r->env, r->dir.data, r->folder, r->snapshot.name, diag);
}

status snapshot_receive_finish(struct snapshot_receive *r, struct diag *diag)
{
    status result = finish(r, diag);
    destroy(r);
    return result;
}

void snapshot_receive_abort(struct snapshot_receive *r, bool keep)
{
    if (r == NULL)
        return;
    if (!keep) {
        struct diag ignored = {0}; /* the next reception removes what is left */
        status removed =
            snapshot__remove_folder(r->env, &r->arena, r->dir.data, r->folder, &ignored);
        (void)removed;
    }
    destroy(r);
}
