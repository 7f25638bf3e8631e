/* SPDX-License-Identifier: Apache-2.0 */
/*
 * deleted_orphans.c - stores and reads the Bloom filter of a table's deleted orphan files.
 *
 * A file in _tarn/journal/filters/<hash of the table's uuid> has the number of names and a hash of
 * the bits, each as 8 bytes in little-endian order, and then the bits. That hash is also its name.
 *
 * The filter is the union of all files in the folder. A writer adds a file, and then removes those
 * that it has merged into it. So a frozen leader that wakes up cannot take names out of the filter.
 *
 * A name's bits are hashes modulo the filter's size, which is a power of two. So a filter keeps its
 * names when it is repeated to a larger size, or folded to a smaller one.
 */
#include "server/background/removal/deleted_orphans.h"

#include <inttypes.h>

enum {
    HEAD_BYTES = 16,
    BYTES_MIN = 1 << 10,
    BYTES_MAX = 4 << 20,
    BYTES_A_NAME = 8,
    BITS_A_NAME = 4,
    FILES_MAX = 16, /* more than one is left only by a crash */
    ARENA_BYTES = 256 << 20
};

static uint64_t bit_of(const struct deleted_orphans *self, struct hash128 hash, uint64_t n)
{
    return (hash.low + n * (hash.high | 1)) & (self->size * 8 - 1);
}

status deleted_orphans_add(struct deleted_orphans *self, struct str location, struct arena *arena,
                           struct diag *diag)
{
    struct hash128 hash = hash128(location, 0);
    if (self->bits == NULL)
        self->bits = ARENA_ARRAY(arena, uint8_t, BYTES_MAX);
    if (self->bits == NULL)
        return NO_MEMORY(diag);
    self->size = BYTES_MAX;
    self->count++;
    for (uint64_t n = 0; n < BITS_A_NAME; n++)
        self->bits[bit_of(self, hash, n) / 8] |= (uint8_t)(1u << bit_of(self, hash, n) % 8);
    return OK;
}

bool deleted_orphans_may_have(const struct deleted_orphans *self, struct str location)
{
    struct hash128 hash = hash128(location, 0);
    for (uint64_t n = 0; n < BITS_A_NAME && self->size > 0; n++)
        if ((self->bits[bit_of(self, hash, n) / 8] & 1u << bit_of(self, hash, n) % 8) == 0)
            return false;
    return true;
}

static struct str folder_of(struct journal journal, struct str uuid, struct arena *arena)
{
    return arena_printf(arena, "%.*s" JOURNAL_FOLDER "/filters/%016" PRIx64, STR_ARG(journal.root),
                        hash128(uuid, 0).low);
}

static uint64_t checksum_of(const struct deleted_orphans *self)
{
    return hash128((struct str){(const char *)self->bits, self->size}, self->count).low;
}

static void merge(struct deleted_orphans *into, const struct deleted_orphans *from)
{
    for (size_t i = 0; from->size > 0 && i < u64_max(into->size, from->size); i++)
        into->bits[i & (into->size - 1)] |= from->bits[i & (from->size - 1)];
}

/* Replaces *self by a filter of a fitting size that also has the names of `more`. */
static status unite(struct deleted_orphans *self, const struct deleted_orphans *more,
                    struct arena *arena, struct diag *diag)
{
    struct deleted_orphans both = {.size = BYTES_MIN, .count = self->count + more->count};
    while (both.size < BYTES_MAX &&
           (both.size < self->size || both.size / BYTES_A_NAME < both.count))
        both.size *= 2;
    TRY(ALLOCATE(arena, both.bits, both.size, diag));
    merge(&both, self);
    merge(&both, more);
    *self = both;
    return OK;
}

/* *out has no bits if the file is damaged. */
static status read_file(struct journal journal, struct str location, struct arena *arena,
                        struct diag *diag, struct deleted_orphans *out)
{
    struct str bytes = STR("");
    *out = (struct deleted_orphans){.size = 0};
    TRY(journal.store->ops->read(journal.store, location, 2 * BYTES_MAX, arena, diag, &bytes));
    struct deleted_orphans read = {.size = bytes.size - u64_min(bytes.size, HEAD_BYTES)};
    if (read.size < BYTES_MIN || read.size > BYTES_MAX || (read.size & (read.size - 1)) != 0)
        return OK;
    struct cursor head = cursor_of(bytes);
    read.count = cursor_u64le(&head);
    TRY(ALLOCATE(arena, read.bits, read.size, diag));
    memcpy(read.bits, bytes.data + HEAD_BYTES, read.size);
    if (cursor_u64le(&head) == checksum_of(&read))
        *out = read;
    return OK;
}

/* *out has no bits if there is no file, or if one is damaged. NOT_FOUND: a writer has just replaced
 * a file. */
static status read_folder(struct journal journal, struct str folder, struct arena *arena,
                          struct diag *diag, struct object_page *out_files,
                          struct deleted_orphans *out)
{
    *out = (struct deleted_orphans){.size = 0};
    if (folder.data == NULL)
        return NO_MEMORY(diag);
    TRY(journal.store->ops->list(journal.store, folder, STR(""), arena, diag, out_files));
    for (size_t i = 0; i < out_files->count && out_files->count <= FILES_MAX; i++) {
        struct deleted_orphans part;
        TRY(read_file(journal, out_files->entries[i].location, arena, diag, &part));
        if (i > 0 && part.size > 0)
            TRY(unite(&part, out, arena, diag));
        *out = part;
        if (part.size == 0)
            break;
    }
    return OK;
}

status deleted_orphans_read(struct journal journal, struct str uuid, struct arena *arena,
                            struct diag *diag, struct deleted_orphans *out)
{
    struct object_page files;
    status result = read_folder(journal, folder_of(journal, uuid, arena), arena, diag, &files, out);
    if (result.code != STATUS_NOT_FOUND)
        return result;
    *out = (struct deleted_orphans){.size = 0};
    diag_reset(diag);
    return OK;
}

static status save(const struct deleted_orphans *self, struct journal journal, struct str uuid,
                   struct arena *arena, struct diag *diag)
{
    struct object_store *store = journal.store;
    struct str folder = folder_of(journal, uuid, arena);
    struct deleted_orphans all;
    struct object_page old;
    struct buf text;
    TRY(read_folder(journal, folder, arena, diag, &old, &all));
    if (old.count > 0 && all.size == 0) /* a damaged file stands for all names, and must stay so */
        return OK;
    TRY(unite(&all, self, arena, diag));
    buf_init(&text, arena, HEAD_BYTES + BYTES_MAX);
    buf_u64le(&text, all.count);
    buf_u64le(&text, checksum_of(&all));
    buf_append(&text, all.bits, all.size);
    TRY(buf_finish(&text, "the filter of deleted orphans", diag));
    struct str location =
        arena_printf(arena, "%.*s/%016" PRIx64, STR_ARG(folder), checksum_of(&all));
    if (location.data == NULL)
        return NO_MEMORY(diag);
    struct object_text source = object_text(buf_view(&text));
    TRY(store->ops->put(store, location, &source.base, diag));
    TRY(store->ops->sync(store, &location, 1, diag));
    for (size_t i = 0; i < old.count; i++)
        if (!str_eq(old.entries[i].location, location))
            TRY(store->ops->remove(store, old.entries[i].location, diag));
    return OK;
}

status deleted_orphans_save(const struct deleted_orphans *self, struct journal journal,
                            struct str uuid, struct diag *diag)
{
    struct arena arena;
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    status result = save(self, journal, uuid, &arena, diag);
    arena_deinit(&arena);
    return result;
}
