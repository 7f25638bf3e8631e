/* SPDX-License-Identifier: Apache-2.0 */
/*
 * arena.c - chunks in a list, a bump pointer in the newest.
 *
 * I1  next <= end, both inside the newest chunk (or both NULL).
 * I2  used_bytes is the sum of the chunks' sizes and never exceeds budget_bytes.
 * Chunks double from 4 KiB to 1 MiB; a larger allocation gets a chunk of its own size.
 *
 * AddressSanitizer takes a chunk for one allocation. So what is not handed out is poisoned: the
 * padding, the rest of the chunk, and all of a chunk that is rewound.
 */
#include "base/arena.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* Not every compiler's installation has the header; without the sanitizer its macros do nothing. */
#if __has_include(<sanitizer/asan_interface.h>)
#include <sanitizer/asan_interface.h>
#else
#define ASAN_POISON_MEMORY_REGION(memory, size) ((void)0)
#define ASAN_UNPOISON_MEMORY_REGION(memory, size) ((void)0)
#endif

enum { ALIGNMENT = 16, CHUNK_MIN = 4096, CHUNK_MAX = 1 << 20 };

struct arena_chunk {
    struct arena_chunk *older;
    size_t size;
};
static const size_t header_size =
    (sizeof(struct arena_chunk) + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;

static void start_in(struct arena *arena, struct arena_chunk *chunk)
{
    arena->chunks = chunk;
    arena->next = (char *)chunk + header_size;
    arena->end = (char *)chunk + chunk->size;
    arena->used_bytes += chunk->size;
    ASAN_POISON_MEMORY_REGION(arena->next, chunk->size - header_size);
}

void arena_init(struct arena *arena, struct allocator *allocator, size_t budget_bytes)
{
    *arena = (struct arena){.allocator = allocator, .budget_bytes = budget_bytes};
}

void arena_reset(struct arena *arena)
{
    struct arena_chunk *chunk = arena->chunks;
    while (chunk != NULL) {
        struct arena_chunk *older = chunk->older;
        ASAN_UNPOISON_MEMORY_REGION(chunk, chunk->size);
        arena->allocator->release(arena->allocator, chunk, chunk->size);
        chunk = older;
    }
    arena->chunks = NULL;
    arena->next = NULL;
    arena->end = NULL;
    arena->used_bytes = 0;
}

void arena_rewind(struct arena *arena, size_t keep_bytes)
{
    struct arena_chunk *kept = arena->chunks;
    if (kept == NULL || kept->size > keep_bytes) {
        arena_reset(arena);
        return;
    }
    arena->chunks = kept->older;
    arena_reset(arena);
    kept->older = NULL;
    start_in(arena, kept);
}

void arena_deinit(struct arena *arena)
{
    arena_reset(arena);
}

static size_t chunk_size_for(const struct arena *arena, size_t need)
{
    size_t size = arena->chunks == NULL ? CHUNK_MIN : arena->chunks->size * 2;
    if (size > CHUNK_MAX)
        size = CHUNK_MAX;
    return size < need + header_size ? need + header_size : size;
}

static bool add_chunk(struct arena *arena, size_t need)
{
    size_t size = chunk_size_for(arena, need);
    if (arena->used_bytes + size > arena->budget_bytes)
        size = need + header_size;
    if (size > arena->budget_bytes || arena->used_bytes > arena->budget_bytes - size)
        return false;
    struct arena_chunk *chunk = arena->allocator->alloc(arena->allocator, size);
    if (chunk == NULL)
        return false;
    chunk->older = arena->chunks;
    chunk->size = size;
    start_in(arena, chunk);
    return true;
}

void *arena_alloc(struct arena *arena, size_t size)
{
    if (size > SIZE_MAX / 4)
        return NULL;
    size_t need = (size + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    if ((size_t)(arena->end - arena->next) < need && !add_chunk(arena, need))
        return NULL;
    ASSERT((size_t)(arena->end - arena->next) >= need);
    if (need == 0)
        return arena->next != NULL ? arena->next
                                   : (add_chunk(arena, ALIGNMENT) ? arena->next : NULL);
    void *memory = arena->next;
    arena->next += need;
    ASAN_UNPOISON_MEMORY_REGION(memory, size);
    return memory;
}

void *arena_zalloc(struct arena *arena, size_t size)
{
    void *memory = arena_alloc(arena, size);
    if (memory != NULL)
        memset(memory, 0, size);
    return memory;
}

void *arena_zalloc_items(struct arena *arena, size_t item_bytes, size_t count)
{
    size_t bytes = 0;
    return __builtin_mul_overflow(item_bytes, count, &bytes) ? NULL : arena_zalloc(arena, bytes);
}

struct str arena_copy(struct arena *arena, struct str s)
{
    char *data = arena_alloc(arena, s.size + 1);
    if (data == NULL)
        return (struct str){NULL, 0};
    if (s.size > 0)
        memcpy(data, s.data, s.size);
    data[s.size] = '\0';
    return (struct str){data, s.size};
}

struct str arena_printf(struct arena *arena, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    int size = vsnprintf(NULL, 0, format, args);
    va_end(args);
    ASSERT(size >= 0);
    char *data = arena_alloc(arena, (size_t)size + 1);
    if (data == NULL)
        return (struct str){NULL, 0};
    va_start(args, format);
    (void)vsnprintf(data, (size_t)size + 1, format, args);
    va_end(args);
    return (struct str){data, (size_t)size};
}

bool arena_grow(struct arena *arena, void *items, size_t item_bytes, size_t count, size_t *capacity)
{
    ASSERT(count <= *capacity);
    if (count < *capacity)
        return true;
    size_t wanted = u64_max(*capacity * 2, 8);
    char *grown = arena_alloc(arena, wanted * item_bytes);
    const void *old;
    if (grown == NULL)
        return false;
    memcpy((void *)&old, items, sizeof(old));
    if (count > 0)
        memcpy(grown, old, count * item_bytes);
    memset(grown + count * item_bytes, 0, (wanted - count) * item_bytes);
    memcpy(items, (void *)&grown, sizeof(grown));
    *capacity = wanted;
    return true;
}
