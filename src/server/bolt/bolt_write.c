/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bolt_write.c - builds trees from the leaves up. Each level has one open page. A full one is
 * written, and its first key goes to the level above.
 *
 * W1  Every branch has at least two children: bbolt asserts that when it deletes keys. So a full
 *     branch leaves its last child to the next one.
 * W2  Pages are numbered in the order in which they are written.
 */
#include "server/bolt/bolt_internal.h"

/* A branch holds at least 13 keys, so these levels are enough for 2^64 bytes. */
enum { LEVELS = 16, ITEMS_MAX = BOLT_PAGE_SIZE / ELEMENT_SIZE, FREE_LIST_PAGE = 2, HEAD_PAGES = 3 };

struct item {
    uint32_t key_size;
    uint32_t value_size;
    uint64_t child;
};
struct level {
    struct item items[ITEMS_MAX];
    size_t count;
    struct buf data; /* keys and values */
};
struct bolt_writer {
    struct buf *out;
    uint64_t next_page;
    uint32_t leaf_flags;
    struct level levels[LEVELS]; /* leaves first */
    struct str names[BOLT_BUCKETS_MAX];
    uint64_t roots[BOLT_BUCKETS_MAX];
    size_t bucket_count;
};

static void put_head(struct buf *out, uint64_t id, uint32_t kind, size_t count, size_t pages)
{
    buf_u64le(out, id);
    buf_u32le(out, kind | (uint32_t)count << 16);
    buf_u32le(out, (uint32_t)(pages - 1));
}

static void put_zeros(struct buf *out, size_t size)
{
    char *room = size == 0 ? NULL : buf_reserve(out, size);
    if (room == NULL)
        return;
    memset(room, 0, size);
    out->size += size;
}

void bolt_write_head(struct bolt_shape shape, struct buf *out)
{
    for (uint64_t id = 0; id < FREE_LIST_PAGE; id++) {
        const uint64_t numbers[] = {shape.root, 0, FREE_LIST_PAGE, shape.pages, id};
        put_head(out, id, PAGE_META, 0, 1);
        size_t start = out->size;
        buf_u32le(out, BOLT_MAGIC);
        buf_u32le(out, FORMAT_VERSION);
        buf_u32le(out, BOLT_PAGE_SIZE);
        buf_u32le(out, 0);
        for (size_t i = 0; i < COUNTOF(numbers); i++)
            buf_u64le(out, numbers[i]);
        buf_u64le(out, bolt__checksum(str_from_pos(buf_view(out), start)));
        put_zeros(out, BOLT_PAGE_SIZE - PAGE_HEAD - META_SUMMED - 8);
    }
    put_head(out, FREE_LIST_PAGE, PAGE_FREE_LIST, 0, 1);
    put_zeros(out, BOLT_PAGE_SIZE - PAGE_HEAD);
}

struct bolt_writer *bolt_writer_create(struct arena *arena, struct buf *out)
{
    struct bolt_writer *writer = ARENA_NEW(arena, struct bolt_writer);
    if (writer == NULL)
        return NULL;
    writer->out = out;
    writer->next_page = HEAD_PAGES;
    for (size_t i = 0; i < LEVELS; i++)
        buf_init(&writer->levels[i].data, arena, INT32_MAX);
    return writer;
}

/* Writes the first `count` items of a level as a page, and returns the size of their data. */
static size_t write_page(struct bolt_writer *writer, size_t height, size_t count)
{
    const struct level *level = &writer->levels[height];
    struct buf *out = writer->out;
    size_t data_size = 0;
    for (size_t i = 0; i < count; i++)
        data_size += level->items[i].key_size + level->items[i].value_size;
    size_t size = PAGE_HEAD + count * ELEMENT_SIZE + data_size;
    size_t pages = (size + BOLT_PAGE_SIZE - 1) / BOLT_PAGE_SIZE;
    size_t position = count * ELEMENT_SIZE;
    put_head(out, writer->next_page, height == 0 ? PAGE_LEAF : PAGE_BRANCH, count, pages);
    for (size_t i = 0; i < count; i++) {
        const struct item *item = &level->items[i];
        if (height == 0)
            buf_u32le(out, writer->leaf_flags);
        buf_u32le(out, (uint32_t)position);
        buf_u32le(out, item->key_size);
        if (height == 0)
            buf_u32le(out, item->value_size);
        else
            buf_u64le(out, item->child);
        position = position + item->key_size + item->value_size - ELEMENT_SIZE;
    }
    buf_str(out, str_slice(buf_view(&level->data), 0, data_size));
    put_zeros(out, pages * BOLT_PAGE_SIZE - size);
    writer->next_page += pages;
    return data_size;
}

static void add(struct bolt_writer *writer, size_t height, struct str key, struct str value,
                uint64_t child);

static void pass_up(struct bolt_writer *writer, size_t height, size_t count)
{
    struct level *level = &writer->levels[height];
    uint64_t page = writer->next_page;
    size_t written = write_page(writer, height, count);
    add(writer, height + 1, (struct str){level->data.data, level->items[0].key_size}, STR(""),
        page);
    level->count -= count;
    level->data.size -= written;
    memmove(level->items, level->items + count, level->count * sizeof(struct item));
    memmove(level->data.data, level->data.data + written, level->data.size);
}

static void add(struct bolt_writer *writer, size_t height, struct str key, struct str value,
                uint64_t child)
{
    ASSERT(height < LEVELS && key.size > 0 && key.size <= BOLT_KEY_MAX);
    struct level *level = &writer->levels[height];
    size_t size = PAGE_HEAD + (level->count + 1) * ELEMENT_SIZE + level->data.size;
    if (writer->out->failed != STATUS_OK)
        return;
    /* A full branch leaves its last child to the next one, since bbolt needs two in each (W1). */
    if (level->count >= 2 && size + key.size + value.size > BOLT_PAGE_SIZE)
        pass_up(writer, height, height == 0 ? level->count : level->count - 1);
    buf_str(&level->data, key);
    buf_str(&level->data, value);
    if (level->data.failed != STATUS_OK)
        writer->out->failed = level->data.failed;
    else
        level->items[level->count++] =
            (struct item){(uint32_t)key.size, (uint32_t)value.size, child};
}

void bolt_put(struct bolt_writer *writer, struct str key, struct str value)
{
    add(writer, 0, key, value, 0);
}

/* Writes the open pages, and returns the root. */
static uint64_t end_tree(struct bolt_writer *writer)
{
    size_t height = 0;
    for (; writer->out->failed == STATUS_OK && writer->levels[height + 1].count > 0; height++)
        pass_up(writer, height, writer->levels[height].count);
    uint64_t root = writer->next_page;
    (void)write_page(writer, height, writer->levels[height].count);
    writer->levels[height].count = 0;
    writer->levels[height].data.size = 0;
    return root;
}

void bolt_end_bucket(struct bolt_writer *writer, struct str name)
{
    size_t at = writer->bucket_count++;
    ASSERT(at < BOLT_BUCKETS_MAX && (at == 0 || str_cmp(writer->names[at - 1], name) < 0));
    writer->names[at] = name;
    writer->roots[at] = end_tree(writer);
}

struct bolt_shape bolt_end(struct bolt_writer *writer)
{
    writer->leaf_flags = LEAF_IS_BUCKET;
    for (size_t i = 0; i < writer->bucket_count; i++) {
        unsigned char bucket[BUCKET_SIZE] = {0};
        for (size_t byte = 0; byte < 8; byte++)
            bucket[byte] = (unsigned char)(writer->roots[i] >> (8 * byte));
        bolt_put(writer, writer->names[i], (struct str){(const char *)bucket, sizeof(bucket)});
    }
    uint64_t root = end_tree(writer);
    return (struct bolt_shape){root, writer->next_page};
}
