/* SPDX-License-Identifier: Apache-2.0 */
/*
 * delta_commits.c - rewrites the commits of a Delta log into staged files of the copy.
 *
 * The first commit of a large table has hundreds of megabytes, so a commit passes in pieces.
 */
#include "io/net/parallel.h"
#include "worker/copy/delta_internal.h"

#include <inttypes.h>

enum { PIECE_BYTES = 2 << 20, ARENA_BYTES = 8 * DELTA_ACTION_BYTES_MAX, THREADS_MAX = 16 };

struct commit_source {
    struct object_source base;
    struct delta_run *run;
    struct delta_side *side;
    struct delta_copying *copying; /* NULL: the bytes stay as they are */
    struct str location;
    uint64_t at, size;
    struct arena arena; /* of one piece */
    struct str left;    /* of the rewritten piece */
    struct delta_digest digest;
};

/* A piece ends after a line, unless it is the last one. */
static status read_lines(struct commit_source *self, struct diag *diag, struct str *out)
{
    struct foreign_store *store = &self->side->files.base;
    for (size_t piece = PIECE_BYTES; piece <= DELTA_ACTION_BYTES_MAX; piece *= 2) {
        arena_reset(&self->arena);
        TRY(store->read_range(store, self->location, self->at,
                              u64_min(piece, self->size - self->at), &self->arena, diag, out));
        if (self->at + out->size < self->size)
            out->size = (size_t)(str_rfind(*out, '\n') + 1);
        if (out->size > 0)
            return OK;
    }
    return FAIL(diag, ILLEGAL_ARGUMENT, "a line has more than %d bytes", DELTA_ACTION_BYTES_MAX);
}

/* Each line is hashed alone, because the pieces of two spellings of a commit end elsewhere. */
static void add_to_digest(struct str text, struct delta_digest *digest)
{
    digest->bytes += text.size;
    for (struct str line; text.size > 0 && str_split(&text, '\n', &line);)
        digest->hash = hash128(line, digest->hash.low ^ digest->hash.high);
}

static status next_piece(struct commit_source *self, struct diag *diag)
{
    struct transfer *transfer = &self->run->copy->transfer;
    struct buf made;
    TRY(worker_task_check(self->run->copy->task, diag));
    TRY(read_lines(self, diag, &self->left));
    self->at += self->left.size;
    if (transfer->pace != NULL)
        TRY(transfer->pace(transfer, self->left.size, diag));
    if (self->copying != NULL) {
        buf_init(&made, &self->arena, ARENA_BYTES / 2);
        TRY(delta_copy_lines(self->copying, self->left, allocator_heap(), diag, &made));
        self->left = buf_view(&made);
    }
    add_to_digest(self->left, &self->digest);
    return OK;
}

static status fill(struct object_source *base, char *out, size_t capacity, struct diag *diag,
                   size_t *out_size, bool *out_end)
{
    struct commit_source *self = CONTAINER_OF(base, struct commit_source, base);
    if (self->left.size == 0 && self->at < self->size)
        TRY(next_piece(self, diag));
    *out_size = u64_min(capacity, self->left.size);
    memcpy(out, self->left.data, *out_size);
    self->left = str_from_pos(self->left, *out_size);
    *out_end = self->left.size == 0 && self->at == self->size;
    return OK;
}

/* Reads the whole file, and writes it to `place` in the copy's store unless that is empty. */
static status pass(struct commit_source *self, struct str place, struct diag *diag)
{
    struct foreign_store *from = &self->side->files.base;
    struct object_store *to = self->run->copy->target.table.store;
    self->base.fill = fill;
    self->left = STR("");
    if (self->location.data == NULL)
        return NO_MEMORY(diag);
    TRY(from->size(from, self->location, diag, &self->size));
    arena_init(&self->arena, allocator_heap(), ARENA_BYTES);
    status result = self->size > 0 ? OK : FAIL(diag, INVALID, "it is empty");
    if (is_ok(result) && place.size > 0)
        result = to->ops->put(to, place, &self->base, diag);
    while (is_ok(result) && self->at < self->size)
        result = next_piece(self, diag);
    arena_deinit(&self->arena);
    return foreign_blame(result, self->location, diag);
}

static struct str commit_of(const struct delta_side *side, int64_t version, struct arena *arena)
{
    struct str table = side->files.base.location;
    for (size_t i = 0; i < side->pending.staged_count; i++)
        if (side->pending.staged[i].version == version)
            return delta_staged_file(table, side->pending.staged[i].name, arena);
    return delta_log_file(table, version, ".json", arena);
}

/* --- comparing --- */

struct quiet_copying {
    struct delta_copying base;
    const struct relocation *relocation; /* NULL: the files are in the copy already */
};

static status place_quietly(struct delta_copying *base, struct str location, struct arena *arena,
                            struct diag *diag, struct str *out)
{
    const struct quiet_copying *self = CONTAINER_OF(base, struct quiet_copying, base);
    *out = location;
    return self->relocation == NULL
               ? OK
               : relocate_path(self->relocation, RELOCATED_BYTES, location, arena, diag, out);
}

status copy__delta_digest(struct delta_run *run, struct delta_side *side, int64_t version,
                          struct diag *diag, struct delta_digest *out)
{
    struct quiet_copying copying = {run->copying, &run->copy->relocation};
    struct commit_source source = {.run = run,
                                   .side = side,
                                   .copying = &copying.base,
                                   .location = commit_of(side, version, &run->arena)};
    /* A former source that has become a copy still has its writers' spelling of each line. */
    if (side == &run->target)
        copying = (struct quiet_copying){
            {run->copying.to, run->copying.to, run->copying.to_uuid, run->copying.to_uuid}};
    copying.base.place = place_quietly;
    TRY(pass(&source, STR(""), diag));
    *out = source.digest;
    return OK;
}

/* --- staging --- */

struct str copy__delta_staged(const struct delta_run *run, int64_t version, const char *ending,
                              struct arena *arena)
{
    struct str name = arena_printf(arena, "%020" PRId64 ".%.*s%s", version, UUID_TEXT_SIZE,
                                   run->plan->tag, ending);
    return name.data == NULL ? name : delta_staged_file(run->copying.to, name, arena);
}

static status verify(struct delta_run *run, struct str place, const struct delta_digest *written,
                     struct diag *diag)
{
    struct foreign_store *store = &run->target.files.base;
    struct commit_source again = {.run = run, .side = &run->target, .location = place};
    bool reads_back = run->copy->options.reads_back;
    TRY(reads_back ? pass(&again, STR(""), diag) : store->size(store, place, diag, &again.size));
    if (again.size == written->bytes &&
        (!reads_back || memcmp(&again.digest.hash, &written->hash, sizeof(written->hash)) == 0))
        return OK;
    return FAIL(diag, CORRUPT, "the store has changed the bytes of %.*s",
                STR_ARG(str_cut(place, 400)));
}

static status stage_commit(struct delta_run *run, int64_t version, struct arena *arena,
                           struct diag *diag)
{
    struct copy_counts *counts = &run->copy->counts;
    struct commit_source source = {.run = run,
                                   .side = &run->source,
                                   .copying = &run->copying,
                                   .location = commit_of(&run->source, version, arena)};
    bool writes = !run->copy->options.is_dry_run;
    struct str place = writes ? copy__delta_staged(run, version, ".json", arena) : STR("");
    if (place.data == NULL)
        return NO_MEMORY(diag);
    TRY(pass(&source, place, diag));
    if (writes)
        TRY(verify(run, place, &source.digest, diag));
    pthread_mutex_lock(&run->lock);
    counts->files_rewritten++;
    counts->bytes_rewritten += source.digest.bytes;
    if (version == run->source.state.version) {
        run->plan->last_hash = source.digest.hash;
        run->plan->last_bytes = source.digest.bytes;
    }
    pthread_mutex_unlock(&run->lock);
    return OK;
}

struct staging {
    struct delta_run *run;
    int64_t first;
};

static status stage_one(void *context, size_t index, struct diag *diag)
{
    const struct staging *staging = context;
    struct arena arena;
    arena_init(&arena, allocator_heap(), PIECE_BYTES);
    status result = stage_commit(staging->run, staging->first + (int64_t)index, &arena, diag);
    arena_deinit(&arena);
    return result;
}

status copy__delta_stage(struct delta_run *run, int64_t first, int64_t last, struct diag *diag)
{
    struct staging staging = {run, first};
    ASSERT(first >= 0 && first <= last);
    return parallel_run((uint32_t)u64_min(run->copy->task->requests, THREADS_MAX),
                        (size_t)(last - first + 1), stage_one, &staging, diag);
}
