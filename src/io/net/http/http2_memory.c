/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http2_memory.c - nghttp2's memory: blocks of few sizes, kept for the next requests of the loop.
 *
 * A request takes about eight small blocks, and a pass of the loop takes those of hundreds of
 * requests before it gives any back. The general allocator would join and split them each time.
 *
 * A block begins with its size class; one that is too large for any has class 0 and is not kept.
 */
#include "io/net/http/http2_internal.h"

enum { STEP = 64, HEAD_SIZE = 16, KEPT_BYTES_MAX = 128 << 10 };

struct block {
    union {
        size_t class_index; /* in use */
        struct block *next; /* kept */
    };
};
_Static_assert(sizeof(struct block) <= HEAD_SIZE, "what follows is aligned");

static void *content_of(struct block *block)
{
    return (char *)block + HEAD_SIZE;
}

static struct block *block_of(void *content)
{
    return (struct block *)(void *)((char *)content - HEAD_SIZE);
}

static void *take(size_t size, void *user_data)
{
    struct http2_memory *memory = user_data;
    size_t class_index = size / STEP + 1;
    if (size > SIZE_MAX - HEAD_SIZE - STEP)
        return NULL;
    if (class_index >= HTTP2_MEMORY_CLASSES)
        class_index = 0;
    struct block *block = memory->kept[class_index];
    if (block != NULL) {
        memory->kept[class_index] = block->next;
        memory->kept_bytes[class_index] -= class_index * STEP;
    } else {
        block = mem_alloc(HEAD_SIZE + (class_index == 0 ? size : class_index * STEP));
    }
    if (block == NULL)
        return NULL;
    block->class_index = class_index;
    return content_of(block);
}

static void give_back(void *content, void *user_data)
{
    struct http2_memory *memory = user_data;
    if (content == NULL)
        return;
    struct block *block = block_of(content);
    size_t class_index = block->class_index;
    if (class_index == 0 || memory->kept_bytes[class_index] >= KEPT_BYTES_MAX) {
        mem_free(block);
        return;
    }
    block->next = memory->kept[class_index];
    memory->kept[class_index] = block;
    memory->kept_bytes[class_index] += class_index * STEP;
}

static void *take_zeroed(size_t count, size_t size, void *user_data)
{
    if (size != 0 && count > SIZE_MAX / size)
        return NULL;
    void *content = take(count * size, user_data);
    if (content != NULL)
        memset(content, 0, count * size);
    return content;
}

static void *resize(void *content, size_t size, void *user_data)
{
    if (content == NULL)
        return take(size, user_data);
    struct block *block = block_of(content);
    size_t room = block->class_index * STEP;
    if (size <= room)
        return content;
    if (room == 0) {
        struct block *moved =
            size > SIZE_MAX - HEAD_SIZE ? NULL : mem_realloc(block, HEAD_SIZE + size);
        return moved == NULL ? NULL : content_of(moved);
    }
    void *larger = take(size, user_data);
    if (larger == NULL)
        return NULL;
    memcpy(larger, content, room);
    give_back(content, user_data);
    return larger;
}

nghttp2_mem http2__memory(struct http2_memory *memory)
{
    return (nghttp2_mem){memory, take, give_back, take_zeroed, resize};
}

void http2__memory_free(struct http2_memory *memory)
{
    for (size_t i = 0; i < HTTP2_MEMORY_CLASSES; i++) {
        while (memory->kept[i] != NULL) {
            struct block *block = memory->kept[i];
            memory->kept[i] = block->next;
            mem_free(block);
        }
    }
}
