/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bolt_read.c - walks the trees of a file.
 *
 * R1  In a sound file no byte belongs to two elements, and no page to two parents. A walk counts
 *     down the bytes that it meets, so cycles and shared pages end it.
 */
#include "server/bolt/bolt_internal.h"

enum { DEPTH_MAX = 32, PAGE_SIZE_MIN = 512, PAGE_SIZE_MAX = 1 << 16 };

struct meta {
    uint32_t page_size;
    uint64_t root;
    uint64_t pages;
    uint64_t transaction;
};

static bool meta_read(struct str bytes, size_t offset, struct meta *out)
{
    struct str body = str_from_pos(bytes, offset + PAGE_HEAD);
    struct cursor at = cursor_of(body);
    bool is_known = cursor_u32le(&at) == BOLT_MAGIC && cursor_u32le(&at) == FORMAT_VERSION;
    out->page_size = cursor_u32le(&at);
    (void)cursor_u32le(&at);
    out->root = cursor_u64le(&at);
    (void)cursor_bytes(&at, 16);
    out->pages = cursor_u64le(&at);
    out->transaction = cursor_u64le(&at);
    uint64_t sum = cursor_u64le(&at);
    return is_known && !at.failed && sum == bolt__checksum(str_slice(body, 0, META_SUMMED)) &&
           out->page_size >= PAGE_SIZE_MIN && out->page_size <= PAGE_SIZE_MAX &&
           (offset == 0 || offset == out->page_size);
}

status bolt_open(struct str bytes, struct diag *diag, struct bolt_file *out)
{
    struct meta best = {.page_size = 0};
    for (size_t offset = 0; offset <= PAGE_SIZE_MAX; offset = u64_max(offset * 2, PAGE_SIZE_MIN)) {
        struct meta meta;
        if (meta_read(bytes, offset, &meta) &&
            (best.page_size == 0 || meta.transaction > best.transaction))
            best = meta;
    }
    if (best.page_size == 0)
        return FAIL(diag, INVALID, "the file is no snapshot or database of etcd");
    if (best.pages > bytes.size / best.page_size)
        return FAIL(diag, INVALID, "the file is cut off after %zu bytes", bytes.size);
    *out = (struct bolt_file){{bytes.data, best.pages * best.page_size}, best.page_size, best.root};
    return OK;
}

struct walk {
    const struct bolt_file *file;
    bolt_visit *visit;
    void *context;
    struct diag *diag;
    uint32_t wanted; /* LEAF_IS_BUCKET, or 0 for plain keys */
    /* This budget ends the walk if a damaged file has cycles or shared pages (R1). */
    uint64_t bytes_left;
    struct str last_key;
};

static status damaged(const struct walk *walk, const char *why)
{
    return FAIL(walk->diag, INVALID, "the file is damaged: %s", why);
}

static status spend(struct walk *walk, uint64_t bytes)
{
    if (bytes > walk->bytes_left)
        return damaged(walk, "a part of it is used twice");
    walk->bytes_left -= bytes;
    return OK;
}

/* `element` reaches to the end of its page. */
static status visit_leaf(struct walk *walk, struct str element)
{
    struct cursor at = cursor_of(element);
    struct cursor data = cursor_of(element);
    uint32_t flags = cursor_u32le(&at);
    (void)cursor_bytes(&data, cursor_u32le(&at));
    struct str key = cursor_bytes(&data, cursor_u32le(&at));
    struct str value = cursor_bytes(&data, cursor_u32le(&at));
    if (at.failed || data.failed)
        return damaged(walk, "a key is outside of its page");
    if (str_cmp(key, walk->last_key) <= 0)
        return damaged(walk, "its keys are not in order");
    walk->last_key = key;
    TRY(spend(walk, key.size + value.size));
    return (flags & LEAF_IS_BUCKET) == walk->wanted ? walk->visit(walk->context, key, value) : OK;
}

static status page_get(const struct walk *walk, uint64_t id, struct str *out)
{
    const struct bolt_file *file = walk->file;
    if (id < 2 || id >= file->bytes.size / file->page_size)
        return damaged(walk, "a page is outside of it");
    struct cursor head = cursor_of(str_from_pos(file->bytes, id * file->page_size));
    struct cursor whole = head;
    bool is_named = cursor_u64le(&head) == id;
    (void)cursor_u32le(&head);
    *out = cursor_bytes(&whole, ((uint64_t)cursor_u32le(&head) + 1) * file->page_size);
    return is_named && !whole.failed ? OK : damaged(walk, "a page has a wrong header");
}

static status walk_page(struct walk *walk, struct str page, unsigned depth)
{
    struct cursor at = cursor_of(page);
    (void)cursor_u64le(&at);
    uint32_t kind_and_count = cursor_u32le(&at);
    uint32_t kind = kind_and_count & 0xffff;
    size_t count = kind_and_count >> 16;
    size_t size = PAGE_HEAD + count * ELEMENT_SIZE;
    if (size > page.size || (kind != PAGE_LEAF && kind != PAGE_BRANCH) || depth == DEPTH_MAX)
        return damaged(walk, "a page is no part of a tree");
    TRY(spend(walk, size));
    for (size_t offset = PAGE_HEAD; offset < size; offset += ELEMENT_SIZE) {
        struct cursor link = cursor_of(str_from_pos(page, offset + 8));
        struct str child = {NULL, 0};
        if (kind == PAGE_LEAF) {
            TRY(visit_leaf(walk, str_from_pos(page, offset)));
            continue;
        }
        TRY(page_get(walk, cursor_u64le(&link), &child));
        TRY(walk_page(walk, child, depth + 1));
    }
    return OK;
}

struct search {
    struct str name;
    struct str bucket; /* data == NULL: not found */
};

static status match(void *context, struct str key, struct str value)
{
    struct search *search = context;
    if (str_eq(key, search->name))
        search->bucket = value;
    return OK;
}

status bolt_each(const struct bolt_file *file, struct str bucket, bolt_visit *visit, void *context,
                 struct diag *diag)
{
    struct search search = {.name = bucket};
    struct walk walk = {file, match, &search, diag, LEAF_IS_BUCKET, file->bytes.size, STR("")};
    struct str page = {NULL, 0};
    TRY(page_get(&walk, file->root, &page));
    TRY(walk_page(&walk, page, 0));
    if (search.bucket.data == NULL)
        return OK;
    struct cursor at = cursor_of(search.bucket);
    uint64_t root = cursor_u64le(&at);
    walk = (struct walk){file, visit, context, diag, 0, file->bytes.size, STR("")};
    page = str_from_pos(search.bucket, BUCKET_SIZE);
    if (root != 0)
        TRY(page_get(&walk, root, &page));
    return walk_page(&walk, page, 0);
}
