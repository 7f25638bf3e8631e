/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sharers.c - links tables to the other tables and folders in which they have files.
 */
#include "state/catalog/removal/sharers.h"

#include "base/hash.h"
#include "state/catalog/removal/holdings.h"
#include "state/kv/keys.h"

enum { LEVELS_MAX = 3 };
static const uint64_t folder_bit = UINT64_C(1) << 63;

uint64_t sharers_folder(struct str path)
{
    struct str rest = str_from_pos(path, 1), level;
    size_t size = 0;
    for (size_t i = 0; i < LEVELS_MAX && str_find(rest, '/') >= 0 &&
                       str_split(&rest, '/', &level) && str_find(level, '=') < 0;
         i++)
        size += 1 + level.size;
    return hash128(str_slice(path, 0, size), 0).low | folder_bit;
}

static struct key link_key(uint32_t warehouse, uint64_t one, uint64_t other)
{
    struct key key = key_object(warehouse, KEY_SHARERS, one);
    key_u64(&key, other);
    return key;
}

status sharers_link(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                    uint64_t other, bool *out_is_new)
{
    const struct key keys[] = {link_key(warehouse, table, other),
                               link_key(warehouse, other, table)};
    struct str value;
    bool found = false;
    TRY(kv_get(context->view, key_str(&keys[0]), context->diag, &value, &found));
    *out_is_new = !found;
    for (size_t i = 0; i < COUNTOF(keys) && !found; i++)
        TRY(kv_put(context->batch, key_str(&keys[i]), STR(""), context->diag));
    return OK;
}

static status links_of(struct catalog_context *context, uint32_t warehouse, uint64_t one,
                       struct buf *out)
{
    struct key prefix = key_object(warehouse, KEY_SHARERS, one);
    struct kv_cursor *cursor = NULL;
    struct str key, value;
    bool found = true;
    status result = OK;
    TRY(kv_scan_prefix(context->view, context->arena, key_str(&prefix), context->diag, &cursor));
    while (is_ok(result = kv_next(cursor, context->diag, &key, &value, &found)) && found)
        buf_append(out, &(uint64_t){key_read_u64(key, prefix.size)}, sizeof(uint64_t));
    kv_close(cursor);
    TRY(result);
    return buf_finish(out, "the tables that share files", context->diag);
}

status sharers_forget(struct catalog_context *context, uint32_t warehouse, uint64_t table)
{
    struct buf links;
    buf_init(&links, context->arena, SIZE_MAX);
    TRY(links_of(context, warehouse, table, &links));
    for (size_t i = 0; i < BUF_COUNT(links, uint64_t); i++) {
        uint64_t other = BUF_ITEMS(links, uint64_t)[i];
        const struct key keys[] = {link_key(warehouse, table, other),
                                   link_key(warehouse, other, table)};
        for (size_t k = 0; k < COUNTOF(keys); k++)
            TRY(kv_delete(context->batch, key_str(&keys[k]), context->diag));
    }
    return OK;
}

status sharers_of(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                  struct buf *out)
{
    struct buf links;
    buf_init(&links, context->arena, SIZE_MAX);
    TRY(links_of(context, warehouse, table, &links));
    for (size_t i = 0; i < BUF_COUNT(links, uint64_t); i++) {
        uint64_t other = BUF_ITEMS(links, uint64_t)[i];
        struct catalog_holding holding;
        if ((other & folder_bit) != 0) { /* a folder is linked only to tables */
            TRY(links_of(context, warehouse, other, &links));
            continue;
        }
        TRY(catalog_holding_get(context, warehouse, other, &holding));
        if (other != table && !holding.is_hive &&
            (holding.standing == CATALOG_NAMED || holding.standing == CATALOG_DROPPED))
            buf_append(out, &other, sizeof(other));
    }
    return buf_finish(out, "the tables that share files", context->diag);
}
