/* SPDX-License-Identifier: Apache-2.0 */
/*
 * state_mem.c - the store in memory as a state driver; its snapshots are dumps of all rows.
 *
 * A dump, little-endian: blocks {size u32, CRC-32C u32, `size` bytes}. The first block is the meta:
 * "TMEM", format u32 = 1, index u64, term u64, stamp u64, digest low and high u64, row count u64.
 * Each other block is whole rows {key size u32, value size u32, key, value} in key order; an empty
 * block is the end. Rows are read in key order, so equal states make equal bytes.
 */
#include "base/crc32c.h"
#include "replica/storage/state_driver.h"

enum { BLOCK_TARGET = 256 << 10, BLOCK_MAX = 1 << 30, HEAD_SIZE = 8, DUMP_FORMAT = 1 };
static const uint32_t dump_magic = 0x4d454d54U; /* "TMEM" */

struct dump {
    struct env *env;
    struct env_file *file;
    const char *path;
    uint64_t offset;
};

static status no_memory(const char *path, struct diag *diag)
{
    return FAIL(diag, NOMEM, "could not copy the state: out of memory (%s)", path);
}

/* --- writing --- */

static status write_block(struct dump *dump, struct str block, struct diag *diag)
{
    struct arena arena;
    struct buf head;
    arena_init(&arena, allocator_heap(), 64 << 10);
    buf_init(&head, &arena, HEAD_SIZE);
    buf_u32le(&head, (uint32_t)block.size);
    buf_u32le(&head, crc32c(0, block));
    status result = buf_finish(&head, "a block of a state", diag);
    if (is_ok(result))
        result = dump->env->ops->file_write(dump->env, dump->file, dump->offset,
                                            buf_view(&head).data, HEAD_SIZE, diag);
    if (is_ok(result) && block.size > 0)
        result = dump->env->ops->file_write(dump->env, dump->file, dump->offset + HEAD_SIZE,
                                            block.data, block.size, diag);
    dump->offset += HEAD_SIZE + block.size;
    arena_deinit(&arena);
    return result;
}

static status write_meta(struct dump *dump, struct arena *arena, const struct kv_meta *meta,
                         struct diag *diag)
{
    struct buf buf;
    buf_init(&buf, arena, 256);
    buf_u32le(&buf, dump_magic);
    buf_u32le(&buf, DUMP_FORMAT);
    buf_u64le(&buf, meta->applied_index);
    buf_u64le(&buf, meta->applied_term);
    buf_u64le(&buf, meta->stamp.value);
    buf_u64le(&buf, meta->digest.low);
    buf_u64le(&buf, meta->digest.high);
    buf_u64le(&buf, meta->row_count);
    buf_u32le(&buf, meta->version);
    TRY(buf_finish(&buf, "the meta of a state", diag));
    return write_block(dump, buf_view(&buf), diag);
}

static status write_rows(struct dump *dump, struct arena *arena, struct kv_cursor *cursor,
                         struct diag *diag)
{
    struct buf buf;
    buf_init(&buf, arena, BLOCK_MAX);
    for (;;) {
        struct str key;
        struct str value;
        bool found = false;
        TRY(kv_next(cursor, diag, &key, &value, &found));
        if (!found)
            break;
        buf_u32le(&buf, (uint32_t)key.size);
        buf_u32le(&buf, (uint32_t)value.size);
        buf_str(&buf, key);
        buf_str(&buf, value);
        TRY(buf_finish(&buf, "the rows of a state", diag));
        if (buf.size < BLOCK_TARGET)
            continue;
        TRY(write_block(dump, buf_view(&buf), diag));
        buf_clear(&buf);
    }
    if (buf.size > 0)
        TRY(write_block(dump, buf_view(&buf), diag));
    return write_block(dump, STR(""), diag);
}

static status write_dump(struct dump *dump, struct arena *arena, struct kv_snapshot *snapshot,
                         struct diag *diag)
{
    struct kv_cursor *cursor = NULL;
    TRY(write_meta(dump, arena, &snapshot->meta, diag));
    TRY(kv_scan(&snapshot->reader, arena, STR(""), STR(""), diag, &cursor));
    status result = write_rows(dump, arena, cursor, diag);
    kv_close(cursor);
    TRY(result);
    return dump->env->ops->file_sync(dump->env, dump->file, diag);
}

static status copy_snapshot(struct dump *dump, struct kv_snapshot *snapshot, struct diag *diag)
{
    struct env *env = dump->env;
    struct arena arena;
    TRY(env->ops->file_open(env, dump->path, ENV_OPEN_CREATE | ENV_OPEN_EXCLUSIVE | ENV_OPEN_WRITE,
                            diag, &dump->file));
    arena_init(&arena, allocator_heap(), (size_t)2 * BLOCK_MAX);
    status result = write_dump(dump, &arena, snapshot, diag);
    arena_deinit(&arena);
    env->ops->file_close(env, dump->file);
    if (!is_ok(result)) {
        struct diag ignored = {0}; /* the failure above is reported */
        status removed = env->ops->unlink(env, dump->path, &ignored);
        (void)removed;
    }
    return result;
}

static status copy_store(struct env *env, struct kv_store *store, const char *file_path,
                         struct diag *diag, struct kv_meta *out_meta)
{
    struct dump dump = {.env = env, .path = file_path};
    struct kv_snapshot *snapshot = NULL;
    TRY(kv_store_snapshot(store, diag, &snapshot));
    status result = copy_snapshot(&dump, snapshot, diag);
    if (is_ok(result))
        *out_meta = snapshot->meta;
    kv_snapshot_close(snapshot);
    return result;
}

/* --- reading --- */

static status damaged(const struct dump *dump, struct diag *diag)
{
    return FAIL(diag, CORRUPT, "the copy of a state %s is damaged near byte %llu", dump->path,
                (unsigned long long)dump->offset);
}

static status read_bytes(struct dump *dump, char *out, size_t size, struct diag *diag)
{
    size_t got = 0;
    TRY(dump->env->ops->file_read(dump->env, dump->file, dump->offset, out, size, diag, &got));
    if (got != size)
        return damaged(dump, diag);
    dump->offset += size;
    return OK;
}

/* In the arena, which is emptied first. */
static status read_block(struct dump *dump, struct arena *arena, uint64_t file_size,
                         struct diag *diag, struct str *out)
{
    char head[HEAD_SIZE];
    arena_reset(arena);
    TRY(read_bytes(dump, head, sizeof head, diag));
    struct cursor cursor = cursor_of((struct str){head, sizeof head});
    size_t size = cursor_u32le(&cursor);
    uint32_t crc = cursor_u32le(&cursor);
    if (size > file_size - dump->offset)
        return damaged(dump, diag);
    char *data = arena_alloc(arena, size + 1);
    if (data == NULL)
        return no_memory(dump->path, diag);
    TRY(read_bytes(dump, data, size, diag));
    *out = (struct str){data, size};
    return crc32c(0, *out) == crc ? OK : damaged(dump, diag);
}

static status read_meta(const struct dump *dump, struct str block, struct diag *diag,
                        struct kv_meta *out)
{
    struct cursor c = cursor_of(block);
    if (cursor_u32le(&c) != dump_magic || cursor_u32le(&c) != DUMP_FORMAT)
        return damaged(dump, diag);
    out->applied_index = cursor_u64le(&c);
    out->applied_term = cursor_u64le(&c);
    out->stamp.value = cursor_u64le(&c);
    out->digest.low = cursor_u64le(&c);
    out->digest.high = cursor_u64le(&c);
    out->row_count = cursor_u64le(&c);
    out->version = cursor_u32le(&c);
    return c.failed || cursor_left(&c) > 0 ? damaged(dump, diag) : OK;
}

static status load_rows(const struct dump *dump, struct str block, struct kv_store *store,
                        struct diag *diag)
{
    struct cursor c = cursor_of(block);
    while (cursor_left(&c) > 0) {
        uint32_t key_size = cursor_u32le(&c);
        uint32_t value_size = cursor_u32le(&c);
        struct str key = cursor_bytes(&c, key_size);
        struct str value = cursor_bytes(&c, value_size);
        if (c.failed || key.size == 0 || key.size > KEY_SIZE_MAX)
            return damaged(dump, diag);
        TRY(mem_store_load(store, key, value, diag));
    }
    return OK;
}

static status load_dump(struct dump *dump, struct arena *arena, struct kv_store *store,
                        struct diag *diag)
{
    uint64_t size = 0;
    struct str block;
    struct kv_meta meta = {0};
    TRY(dump->env->ops->file_size(dump->env, dump->file, diag, &size));
    TRY(read_block(dump, arena, size, diag, &block));
    TRY(read_meta(dump, block, diag, &meta));
    for (;;) {
        TRY(read_block(dump, arena, size, diag, &block));
        if (block.size == 0)
            break;
        TRY(load_rows(dump, block, store, diag));
    }
    if (dump->offset != size)
        return damaged(dump, diag);
    return mem_store_loaded(store, &meta, diag);
}

static status restore_store(struct env *env, const char *file_path, const char *path,
                            const struct state_options *options, struct allocator *allocator,
                            struct diag *diag, struct kv_store **out)
{
    struct dump dump = {.env = env, .path = file_path};
    struct kv_store *store = NULL;
    struct arena arena;
    (void)path;
    (void)options;
    TRY(mem_store_open(allocator, diag, &store));
    status result = env->ops->file_open(env, file_path, 0, diag, &dump.file);
    if (is_ok(result)) {
        arena_init(&arena, allocator_heap(), (size_t)2 * BLOCK_MAX);
        result = load_dump(&dump, &arena, store, diag);
        arena_deinit(&arena);
        env->ops->file_close(env, dump.file);
    }
    if (!is_ok(result)) {
        kv_store_close(store);
        return result;
    }
    *out = store;
    return OK;
}

/* --- what lives in memory alone --- */

static status open_store(struct env *env, const char *path, const struct state_options *options,
                         struct allocator *allocator, struct diag *diag, struct kv_store **out)
{
    (void)env;
    if (!options->create)
        return FAIL(diag, NOT_FOUND, "there is no state in %s: it was in memory", path);
    return mem_store_open(allocator, diag, out);
}

static status remove_store(struct env *env, const char *path, struct diag *diag)
{
    (void)env;
    (void)path;
    (void)diag;
    return OK;
}

/* A state that fits into memory needs little disk space. */
static uint64_t copy_size(struct kv_store *store)
{
    (void)store;
    return 0;
}

static void no_sizes(struct kv_store *store, struct state_sizes *out)
{
    (void)store;
    *out = (struct state_sizes){0};
}

const struct state_driver state_driver_mem = {
    .name = "memory",
    .file_name = "state.rows",
    .open = open_store,
    .remove = remove_store,
    .copy_size = copy_size,
    .sizes = no_sizes,
    .copy = copy_store,
    .restore = restore_store,
};
