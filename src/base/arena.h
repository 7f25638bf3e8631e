/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * arena.h - memory that is freed as a whole: a request allocates, and the end of the request frees.
 *
 * Not thread-safe. Every arena has a budget. When it is used up, or the allocator fails, the result
 * is NULL. Memory is 16-byte aligned, and zeroed only by functions that say so.
 */
#include "base/alloc.h"
#include "base/status.h"
#include "base/str.h"

struct arena_chunk;
struct arena {
    struct allocator *allocator;
    struct arena_chunk *chunks; /* newest first */
    char *next;
    char *end;
    size_t used_bytes; /* taken from the allocator */
    size_t budget_bytes;
};

/* Takes no memory yet. `allocator` is kept, not owned. */
void arena_init(struct arena *arena, struct allocator *allocator, size_t budget_bytes);
/* Frees everything; the arena may be used again. */
void arena_reset(struct arena *arena);
/* As arena_reset, but keeps the newest chunk for later use, if it has at most keep_bytes. */
void arena_rewind(struct arena *arena, size_t keep_bytes);
void arena_deinit(struct arena *arena);

void *arena_alloc(struct arena *arena, size_t size);
void *arena_zalloc(struct arena *arena, size_t size);
/* Copies with a trailing NUL (not counted). data == NULL in the result means out of memory. */
struct str arena_copy(struct arena *arena, struct str s);
TN_PRINTF(2, 3) struct str arena_printf(struct arena *arena, const char *format, ...);

/*
 * Makes room for one more item in an array of `count` items. A full array moves to one of twice the
 * size, zeroed after its items; the old one stays in the arena. `items` is the address of the
 * array's pointer. False: out of memory, and nothing has changed.
 */
TN_MUST_USE bool arena_grow(struct arena *arena, void *items, size_t item_bytes, size_t count,
                            size_t *capacity);
#define ARENA_GROW(arena, items, count, capacity)                                                  \
    arena_grow((arena), (void *)&(items), sizeof(*(items)), (count), &(capacity))

/* Typed allocations. NULL: out of memory. */
#define ARENA_NEW(arena, type) ((type *)arena_zalloc((arena), sizeof(type)))
#define ARENA_ARRAY(arena, type, n) ((type *)arena_zalloc((arena), sizeof(type) * (size_t)(n)))

/* NULL also if the size in bytes would overflow. */
void *arena_zalloc_items(struct arena *arena, size_t item_bytes, size_t count);

/*
 * These macros assign to `target` and yield a status, so that TRY can check them:
 *
 *     TRY(ALLOCATE(arena, table->columns, count, diag));
 *     TRY(TEXT_PRINTF(arena, table->name, diag, "part-%d", number));
 *
 * ALLOCATE zeroes its items. After a failure, the pointer in `target` is NULL.
 */
#define ALLOCATE(arena, target, count, diag)                                                       \
    (((target) = (__typeof__(target))arena_zalloc_items((arena), sizeof(*(target)),                \
                                                        (size_t)(count))) != NULL                  \
         ? OK                                                                                      \
         : NO_MEMORY(diag))
#define TEXT_COPY(arena, target, text, diag)                                                       \
    (((target) = arena_copy((arena), (text))).data != NULL ? OK : NO_MEMORY(diag))
#define TEXT_PRINTF(arena, target, diag, ...)                                                      \
    (((target) = arena_printf((arena), __VA_ARGS__)).data != NULL ? OK : NO_MEMORY(diag))
