/* SPDX-License-Identifier: Apache-2.0 */
/*
 * walk.c - lists every table of a warehouse with its full name, some at a time.
 *
 * The position in the list is "<namespace id>/<name>". Ids never change and are never used twice.
 * So a list that is continued later misses no table that existed all the time.
 */
#include "state/catalog/names.h"
#include "state/catalog/removal/holdings.h"

#include <inttypes.h>

enum { ROW_ARENA_BYTES = 1 << 20 };

struct walk {
    struct catalog_context *context;
    uint32_t warehouse;
    enum key_kind names;
    uint64_t namespace_id; /* whose levels these are; 0: none yet */
    const struct str *levels;
    size_t level_count;
};

status catalog__levels(struct catalog_context *context, uint32_t warehouse, uint64_t namespace_id,
                       const struct str **out, size_t *out_count)
{
    struct str upwards[CATALOG_NAMESPACE_LEVELS_MAX];
    size_t count = 0;
    for (uint64_t id = namespace_id; id != 0; count++) {
        struct key key = key_object(warehouse, KEY_NAMESPACE_ID, id);
        const struct json *row = NULL;
        TRY(rows__get(context, &key, &row));
        if (row == NULL || count == CATALOG_NAMESPACE_LEVELS_MAX)
            return FAIL(context->diag, CORRUPT, "namespace %" PRIu64 " has no row", id);
        TRY(rows__str(context, row, "name", &upwards[count]));
        TRY(rows__u64(context, row, "parent", &id));
    }
    struct str *levels = ARENA_ARRAY(context->arena, struct str, count + 1);
    if (levels == NULL)
        return NO_MEMORY(context->diag);
    for (size_t i = 0; i < count; i++)
        levels[i] = upwards[count - 1 - i];
    *out = levels;
    *out_count = count;
    return OK;
}

static status read_levels(struct walk *walk, uint64_t namespace_id)
{
    TRY(catalog__levels(walk->context, walk->warehouse, namespace_id, &walk->levels,
                        &walk->level_count));
    walk->namespace_id = namespace_id;
    return OK;
}

static status take_row(struct walk *walk, struct str key, struct str value,
                       struct catalog_ident *out, uint64_t *out_id)
{
    const struct json *row = NULL;
    uint64_t namespace_id = key_read_u64(key, KEY_IN_SIZE);
    if (namespace_id != walk->namespace_id)
        TRY(read_levels(walk, namespace_id));
    TRY(rows__parse(walk->context, value, &row));
    TRY(rows__u64(walk->context, row, "id", out_id));
    out->levels = walk->levels;
    out->level_count = walk->level_count;
    return rows__str(walk->context, row, "name", &out->name);
}

static status first_key(struct walk *walk, struct str after, struct key *out)
{
    ptrdiff_t slash = str_find(after, '/');
    uint64_t namespace_id = 0;
    *out = key_in(walk->warehouse, walk->names);
    if (after.size == 0)
        return OK;
    if (slash < 0 || !str_to_u64(str_slice(after, 0, (size_t)slash), &namespace_id))
        return FAIL(walk->context->diag, INVALID, "\"%.*s\" is no place in a list of tables",
                    STR_ARG(after));
    *out = key_child(walk->warehouse, walk->names, namespace_id,
                     str_from_pos(after, (size_t)slash + 1));
    key_byte(out, 0); /* directly after it */
    return OK;
}

static status take_rows(struct walk *walk, struct kv_cursor *cursor, size_t max,
                        struct catalog_named *tables, size_t *out_count)
{
    struct str key;
    struct str value;
    bool found = true;
    for (*out_count = 0; *out_count < max; (*out_count)++) {
        struct catalog_named *table = &tables[*out_count];
        TRY(kv_next(cursor, walk->context->diag, &key, &value, &found));
        if (!found)
            break;
        TRY(take_row(walk, key, value, &table->ident, &table->id));
        TRY(TEXT_PRINTF(walk->context->arena, table->place, walk->context->diag, "%" PRIu64 "/%.*s",
                        walk->namespace_id, STR_ARG(table->ident.name)));
    }
    return OK;
}

status catalog_named_after(struct catalog_context *context, uint32_t warehouse, bool of_hive,
                           struct str after, size_t max, struct catalog_named **out,
                           size_t *out_count)
{
    struct walk walk = {context, warehouse, of_hive ? KEY_HIVE_NAME : KEY_TABLE_NAME};
    struct key prefix = key_in(warehouse, walk.names);
    struct kv_cursor *cursor;
    struct key from;
    struct str end;
    ASSERT(max > 0);
    TRY(ALLOCATE(context->arena, *out, max, context->diag));
    TRY(first_key(&walk, after, &from));
    TRY(kv_prefix_end(context->arena, key_str(&prefix), context->diag, &end));
    TRY(kv_scan(context->view, context->arena, key_str(&from), end, context->diag, &cursor));
    status result = take_rows(&walk, cursor, max, *out, out_count);
    kv_close(cursor);
    return result;
}

status catalog_tables_walk(struct catalog_context *context, struct str warehouse, struct str after,
                           size_t max, struct catalog_ident **out, size_t *out_count,
                           struct str *out_after)
{
    struct catalog_warehouse found;
    struct catalog_named *named;
    TRY(catalog_warehouse_get(context->view, context->arena, warehouse, context->options,
                              context->diag, &found));
    TRY(catalog_named_after(context, found.id, false, after, max, &named, out_count));
    TRY(ALLOCATE(context->arena, *out, *out_count + 1, context->diag));
    for (size_t i = 0; i < *out_count; i++)
        (*out)[i] = named[i].ident;
    *out_after = *out_count == max ? named[max - 1].place : STR("");
    return OK;
}

/* --- the name of one table --- */

static status find_row(const struct walk *walk, struct kv_cursor *cursor, uint64_t table,
                       struct str *out_key, struct str *out_value, bool *out_found)
{
    struct catalog_context scratch = *walk->context;
    struct arena arena;
    status result = OK;
    arena_init(&arena, scratch.arena->allocator, ROW_ARENA_BYTES);
    scratch.arena = &arena;
    for (uint64_t id = 0; id != table; arena_rewind(&arena, ROW_ARENA_BYTES)) {
        const struct json *row = NULL;
        TRY_OUT(result, kv_next(cursor, scratch.diag, out_key, out_value, out_found));
        if (!*out_found)
            break;
        TRY_OUT(result, rows__parse(&scratch, *out_value, &row));
        TRY_OUT(result, rows__u64(&scratch, row, "id", &id));
    }
out:
    arena_deinit(&arena);
    return result;
}

status catalog_table_name(struct catalog_context *context,
                          const struct catalog_warehouse *warehouse, uint64_t table,
                          struct catalog_ident *ident, uint64_t *out_namespace, bool *out_found)
{
    struct walk walk = {.context = context, .warehouse = warehouse->id};
    struct key prefix = key_in(warehouse->id, KEY_TABLE_NAME);
    struct catalog__place place;
    struct kv_cursor *cursor = NULL;
    struct str key, value;
    uint64_t id = 0;
    ASSERT(table != 0);
    *out_found =
        ident->name.size > 0 &&
        is_ok(names__object_find(context, warehouse, ident, CATALOG_OBJECT_TABLE, &place, &id)) &&
        id == table;
    diag_reset(context->diag);
    if (*out_found) {
        *out_namespace = place.namespace_id;
        return OK;
    }
    TRY(kv_scan_prefix(context->view, context->arena, key_str(&prefix), context->diag, &cursor));
    status result = find_row(&walk, cursor, table, &key, &value, out_found);
    if (is_ok(result) && *out_found)
        result = take_row(&walk, key, value, ident, &id);
    kv_close(cursor);
    *out_namespace = walk.namespace_id;
    return result;
}
