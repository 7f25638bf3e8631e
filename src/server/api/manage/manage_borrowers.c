/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_borrowers.c - the tables for which the files of a table are kept
 * (docs/concepts/deletion.md).
 */
#include "server/api/manage/manage_internal.h"
#include "server/background/removal/gate.h"
#include "state/catalog/removal/borrowing.h"

static status find_lender(struct manage_call *call, struct catalog_context *context,
                          struct catalog_drop_job *out)
{
    struct catalog_warehouse warehouse;
    struct catalog_table_place place;
    TRY(manage__warehouse(call, context->view, context->arena, &warehouse));
    TRY(catalog_table_place(context, warehouse.name, &call->ident, &place));
    *out = place.table;
    return OK;
}

/* A borrower may be another tenant's table. Its id is enough to revoke it. */
status manage__may_name(struct manage_call *call, struct catalog_context *context, uint32_t id,
                        bool *out)
{
    struct catalog_warehouse warehouse;
    *out = !call->access->is_enforced;
    if (*out)
        return OK;
    TRY(catalog_warehouse_by_id(context, id, &warehouse));
    struct access_object object = access_warehouse_of(&warehouse);
    struct access_held held;
    TRY(access_held(call->access, &object, &held));
    *out = (held.privileges & PRIVILEGE_OWN) != 0;
    return OK;
}

static status write_borrower(struct manage_call *call, struct catalog_context *context,
                             const struct catalog_drop_job *lender, struct borrower borrower,
                             struct json_writer *w)
{
    struct catalog_ident ident;
    struct str name = STR("");
    char id[MANAGE_ID_SIZE];
    bool is_revoked = false, is_named = false;
    TRY(borrowing_is_revoked(context, lender, borrower, &is_revoked));
    TRY(manage__may_name(call, context, borrower.warehouse, &is_named));
    if (is_named)
        TRY(borrowing_name(context, borrower, &ident, &name));
    manage__id(borrower.warehouse, borrower.table, id);
    jw_object(w);
    jw_put_cstr(w, "id", id);
    if (is_named)
        jw_put_str(w, "table", name);
    jw_put_cstr(w, "format", borrower.is_hive ? "hive" : "iceberg");
    jw_put_bool(w, "revoked", is_revoked);
    jw_end(w);
    return OK;
}

static status write_borrowers(struct manage_call *call, struct catalog_context *context,
                              const struct catalog_drop_job *lender)
{
    struct json_writer w;
    struct buf all;
    buf_init(&all, context->arena, SIZE_MAX);
    TRY(borrowing_of_table(context, lender, true, &all));
    json_writer_init(&w, &call->answer);
    jw_object(&w);
    jw_put_array(&w, "borrowers");
    for (size_t i = 0; i < BUF_COUNT(all, struct borrower); i++)
        TRY(write_borrower(call, context, lender, BUF_ITEMS(all, struct borrower)[i], &w));
    jw_end(&w);
    jw_end(&w);
    return OK;
}

status manage__borrowers(struct manage_call *call)
{
    struct catalog_context context = {.view = &call->snapshot->reader,
                                      .arena = call->exchange->arena,
                                      .options = call->api->options,
                                      .diag = &call->diag};
    struct kv_snapshot *newer = NULL;
    struct catalog_drop_job lender;
    TRY(find_lender(call, &context, &lender));
    TRY(gate_find_borrowers(call->api->gate, &lender, &call->diag));
    TRY(node_read(call->api->node, &call->diag, &newer));
    context.view = &newer->reader;
    status result = write_borrowers(call, &context, &lender);
    kv_snapshot_close(newer);
    return result;
}

status manage__borrower_revoke(struct manage_call *call, struct catalog_context *context)
{
    struct catalog_drop_job lender;
    struct borrower wanted = {.is_hive = false};
    struct str id = STR("");
    struct buf all;
    bool is_revoked = false;
    if (!json_as_str(json_get(call->body, "id"), &id) ||
        !manage__id_parse(id, &wanted.warehouse, &wanted.table) ||
        !json_as_bool(json_get(call->body, "revoked"), &is_revoked))
        return FAIL(context->diag, INVALID,
                    "the body needs the \"id\" of a borrower, and \"revoked\": true or false");
    context->view = kv_batch_reader(context->batch);
    TRY(find_lender(call, context, &lender));
    buf_init(&all, context->arena, SIZE_MAX);
    TRY(borrowing_of_table(context, &lender, true, &all));
    for (size_t i = 0; i < BUF_COUNT(all, struct borrower); i++) {
        const struct borrower *each = &BUF_ITEMS(all, struct borrower)[i];
        if (each->warehouse == wanted.warehouse && each->table == wanted.table)
            return borrowing_revoke(context, &lender, wanted, is_revoked);
    }
    return FAIL(context->diag, NOT_FOUND, "No table with this id borrows files of the table");
}
