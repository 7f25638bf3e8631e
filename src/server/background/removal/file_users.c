/* SPDX-License-Identifier: Apache-2.0 */
/*
 * file_users.c - finds the tables that reference one file. It asks the same tables that the gate
 * would ask.
 */
#include "server/background/removal/file_users.h"

#include "server/background/removal/referenced_tables.h"
#include "server/background/stores.h"

enum { ARENA_BYTES = 256 << 20 };

struct inquiry {
    struct purge_host host;
    struct gate *gate;
    struct node *node;
    struct str file;
    struct arena arena;
    struct diag *diag;
    struct catalog_warehouse warehouse;
    struct object_store *store;
    struct buf tables; /* struct borrower, some of them twice */
};

static status inquiry_snapshot(struct purge_host *self, struct diag *diag, struct kv_snapshot **out)
{
    return node_read_own(CONTAINER_OF(self, struct inquiry, host)->node, diag, out);
}

static status list_suspects(struct inquiry *inquiry, struct catalog_context *context)
{
    struct str folder = str_slice(inquiry->file, 0, (size_t)str_rfind(inquiry->file, '/'));
    TRY(catalog_warehouse_by_id(context, inquiry->warehouse.id, &inquiry->warehouse));
    TRY(stores_get(inquiry->host.stores, &inquiry->warehouse, context->diag, &inquiry->store));
    buf_init(&inquiry->tables, context->arena, SIZE_MAX);
    TRY(borrowing_others_around(context, &inquiry->warehouse, folder, &inquiry->tables));
    return borrowing_of_folder(context, &inquiry->warehouse, folder, &inquiry->tables);
}

static status look_for_suspects(struct inquiry *inquiry)
{
    struct kv_snapshot *snapshot = NULL;
    TRY(inquiry_snapshot(&inquiry->host, inquiry->diag, &snapshot));
    struct catalog_context context = {
        .view = &snapshot->reader, .arena = &inquiry->arena, .diag = inquiry->diag};
    status result = list_suspects(inquiry, &context);
    kv_snapshot_close(snapshot);
    return result;
}

static status names_file(struct inquiry *inquiry, struct borrower table, bool *out)
{
    struct referenced_files referenced;
    struct name_filter only;
    name_filter_init(&only, 0);
    referenced_files_init(&referenced, 0, inquiry->store, &inquiry->warehouse, inquiry->diag);
    referenced.candidates = &only;
    status result = referenced_files_propose(&referenced, &only, inquiry->file);
    if (is_ok(result))
        result = referenced_tables_add(&referenced, &inquiry->host, table);
    /* The gate keeps a file for a table that it cannot read. */
    *out = is_ok(result) && (referenced.unsure || referenced_files_has(&referenced, inquiry->file));
    referenced_files_deinit(&referenced);
    name_filter_deinit(&only);
    return result;
}

static status inquire(struct inquiry *inquiry, struct buf *out)
{
    TRY(gate_find_borrowers(inquiry->gate, &(struct catalog_drop_job){inquiry->warehouse.id},
                            inquiry->diag));
    TRY(look_for_suspects(inquiry));
    struct borrower *tables = BUF_ITEMS(inquiry->tables, struct borrower);
    for (size_t i = 0; i < BUF_COUNT(inquiry->tables, struct borrower); i++) {
        bool is_new = true, names = false;
        for (size_t k = 0; k < i && is_new; k++)
            is_new =
                tables[k].warehouse != tables[i].warehouse || tables[k].table != tables[i].table;
        if (is_new)
            TRY(names_file(inquiry, tables[i], &names));
        if (names)
            buf_append(out, &tables[i], sizeof(tables[i]));
    }
    return buf_finish(out, "the tables that name a file", inquiry->diag);
}

status file_users_find(struct gate *gate, struct node *node, uint32_t warehouse, struct str file,
                       struct diag *diag, struct buf *out)
{
    struct inquiry inquiry = {.host.snapshot = inquiry_snapshot,
                              .gate = gate,
                              .node = node,
                              .file = file,
                              .diag = diag,
                              .warehouse.id = warehouse};
    gate_equip(gate, &inquiry.host);
    arena_init(&inquiry.arena, allocator_heap(), ARENA_BYTES);
    status result = inquire(&inquiry, out);
    arena_deinit(&inquiry.arena);
    return result;
}
