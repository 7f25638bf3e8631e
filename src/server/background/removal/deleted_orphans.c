/* SPDX-License-Identifier: Apache-2.0 */
/*
 * deleted_orphans.c - see deleted_orphans.h.
 *
 * The file _tarn/journal/orphans/<hash of the table's uuid> has the number of names and a hash of
 * the bits, each as 8 bytes in little-endian order, and then the bits.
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
    ARENA_BYTES = 64 << 20
};

static status no_memory(struct diag *diag)
{
    return FAIL(diag, NOMEM, "could not use the filter of deleted orphans: no memory");
}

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
        return no_memory(diag);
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

static struct str file_of(struct journal journal, struct str uuid, struct arena *arena)
{
    return arena_printf(arena, "%.*s" JOURNAL_FOLDER "/orphans/%016" PRIx64, STR_ARG(journal.root),
                        hash128(uuid, 0).low);
}

static uint64_t checksum_of(const struct deleted_orphans *self)
{
    return hash128((struct str){(const char *)self->bits, self->size}, self->count).low;
}

/* NOT_FOUND: there is no file. *out has no bits if the file is damaged. */
static status read_file(struct journal journal, struct str uuid, struct arena *arena,
                        struct diag *diag, struct deleted_orphans *out)
{
    struct str location = file_of(journal, uuid, arena), bytes = STR("");
    *out = (struct deleted_orphans){.size = 0};
    if (location.data == NULL)
        return no_memory(diag);
    TRY(journal.store->ops->read(journal.store, location, 2 * BYTES_MAX, arena, diag, &bytes));
    struct deleted_orphans read = {.size = bytes.size - u64_min(bytes.size, HEAD_BYTES)};
    if (read.size < BYTES_MIN || read.size > BYTES_MAX || (read.size & (read.size - 1)) != 0)
        return OK;
    struct cursor head = cursor_of(bytes);
    read.count = cursor_u64le(&head);
    read.bits = ARENA_ARRAY(arena, uint8_t, read.size);
    if (read.bits == NULL)
        return no_memory(diag);
    memcpy(read.bits, bytes.data + HEAD_BYTES, read.size);
    if (cursor_u64le(&head) == checksum_of(&read))
        *out = read;
    return OK;
}

status deleted_orphans_read(struct journal journal, struct str uuid, struct arena *arena,
                            struct diag *diag, struct deleted_orphans *out)
{
    status result = read_file(journal, uuid, arena, diag, out);
    if (result.code != STATUS_NOT_FOUND)
        return result;
    diag_reset(diag);
    return OK;
}

static void merge(struct deleted_orphans *into, const struct deleted_orphans *from)
{
    for (size_t i = 0; from->size > 0 && i < u64_max(into->size, from->size); i++)
        into->bits[i & (into->size - 1)] |= from->bits[i & (from->size - 1)];
}

static status save(const struct deleted_orphans *self, struct journal journal, struct str uuid,
                   struct arena *arena, struct diag *diag)
{
    struct deleted_orphans old, both = {.size = BYTES_MIN};
    struct buf text;
    status read = read_file(journal, uuid, arena, diag, &old);
    if (read.code != STATUS_NOT_FOUND)
        TRY(read);
    diag_reset(diag);
    if (is_ok(read) && old.size == 0) /* a damaged file stands for all names, and must stay so */
        return OK;
    both.count = old.count + self->count;
    while (both.size < BYTES_MAX && (both.size < old.size || both.size / BYTES_A_NAME < both.count))
        both.size *= 2;
    both.bits = ARENA_ARRAY(arena, uint8_t, both.size);
    struct str location = file_of(journal, uuid, arena);
    if (both.bits == NULL || location.data == NULL)
        return no_memory(diag);
    merge(&both, &old);
    merge(&both, self);
    buf_init(&text, arena, HEAD_BYTES + BYTES_MAX);
    buf_u64le(&text, both.count);
    buf_u64le(&text, checksum_of(&both));
    buf_append(&text, both.bits, both.size);
    TRY(buf_finish(&text, "the filter of deleted orphans", diag));
    struct object_text source = object_text(buf_view(&text));
    TRY(journal.store->ops->put(journal.store, location, &source.base, diag));
    return journal.store->ops->sync(journal.store, &location, 1, diag);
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
