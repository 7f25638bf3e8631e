/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scans.c - the counts of scans.h. In a message, each reader follows the two numbers of its table.
 */
#include "server/background/meter/scans.h"

#include "replica/node/proposal.h"
#include "state/catalog/removal/holdings.h"

enum { READERS_MAX = 4096, AT_ONCE = 64, ARENA_BYTES = 256 << 20 };

struct hash_table scans_none(void)
{
    return (struct hash_table){.allocator = allocator_heap(),
                               .item_bytes = sizeof(struct reader_scans)};
}

struct reader_scans *scans_of(struct hash_table *all, struct usage_resource table, uint64_t reader)
{
    const uint64_t parts[] = {table.warehouse, table.id, reader};
    struct hash128 id = hash128((struct str){(const char *)parts, sizeof(parts)}, 0);
    struct reader_scans *item = hash_table_find(all, id);
    if (item != NULL || all->count >= READERS_MAX ||
        !is_ok(hash_table_add(all, id, NULL, (void *)&item, NULL)))
        return item;
    item->table = table;
    item->reader.id = reader;
    return item;
}

void scans_encode(const struct hash_table *all, struct buf *out)
{
    for (size_t i = 0; i < all->count; i++) {
        const struct reader_scans *item = hash_table_at(all, i);
        buf_varint(out, item->table.warehouse);
        buf_varint(out, item->table.id);
        workload_reader_encode(&item->reader, out);
    }
}

void scans_decode(struct hash_table *all, struct str bytes)
{
    for (struct cursor in = cursor_of(bytes); cursor_left(&in) > 0 && !in.failed;) {
        struct usage_resource table = {.warehouse = (uint32_t)cursor_varint(&in)};
        struct workload_reader reader;
        table.id = cursor_varint(&in);
        workload_reader_decode(&in, &reader);
        struct reader_scans *item = in.failed ? NULL : scans_of(all, table, reader.id);
        for (size_t i = 0; item != NULL && i < reader.count; i++)
            workload_count(&item->reader, &reader.shapes[i]);
    }
}

/* A part of the counts, for one log entry. */
struct part {
    const struct hash_table *all;
    size_t first, end;
};

static status apply_scans(struct command *command, struct command_context *context)
{
    const struct part *part = command->user;
    for (size_t i = part->first; i < part->end; i++) {
        const struct reader_scans *item = hash_table_at(part->all, i);
        const struct workload_news news = {item->reader.count > 0 ? &item->reader : NULL,
                                           .conflicts = item->conflicts};
        struct catalog_holding table;
        TRY(catalog_holding_get(&context->catalog, item->table.warehouse, item->table.id, &table));
        if (table.standing == CATALOG_NAMED && !table.is_hive)
            TRY(workload_add(&context->catalog, item->table.warehouse, item->table.id, &news));
    }
    return OK;
}

static const struct command_operation counted = {"SCANS_COUNTED", apply_scans};

status scans_store(const struct hash_table *all, struct node *node,
                   const struct catalog_options *options, struct diag *diag)
{
    struct arena arena;
    status result = OK;
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    for (size_t at = 0; at < all->count && is_ok(result); at += AT_ONCE) {
        struct part part = {all, at, u64_min(all->count, at + AT_ONCE)};
        const struct command command = {.operation = &counted, .user = &part, .options = options};
        arena_rewind(&arena, 1 << 20);
        result = proposal_run(node, &command, &arena, diag);
    }
    arena_deinit(&arena);
    return result;
}
