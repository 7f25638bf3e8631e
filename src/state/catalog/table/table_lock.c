/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_lock.c - tables that only the holder of a lock may change.
 *
 * The catalog knows no locks. It compares the name that a table demands with the one in its
 * context; whether the writer holds that lock is checked in the same entry
 * (state/command/command.c).
 *
 * L1  The demand before a change counts. So the commit that sets it needs no fence, and the one
 *     that changes or removes it needs one.
 * L2  Every name that a table can demand can be written in a fence. Otherwise nobody could remove
 *     the demand.
 */
#include "state/catalog/table/table.h"

enum { SHOWN_MAX = 150 };

/* The name must be valid in a fence, or nobody could commit to remove the property (L2). */
status table__lock_accept(struct catalog_context *context, struct str name)
{
    bool is_valid = name.size <= CATALOG_LOCK_NAME_MAX;
    for (size_t i = 0; i < name.size && is_valid; i++)
        is_valid = name.data[i] > ' ' && name.data[i] <= '~';
    if (is_valid)
        return OK;
    return FAIL(context->diag, ILLEGAL_ARGUMENT,
                CATALOG_LOCK_PROPERTY " must be the name of a lock: at most %d ASCII characters, "
                                      "and no spaces",
                CATALOG_LOCK_NAME_MAX);
}

status table__lock_check(struct catalog_context *context, const struct catalog__place *place,
                         struct str demanded)
{
    if (demanded.size == 0 || context->is_maintenance || str_eq(demanded, context->lock))
        return OK;
    return FAIL(context->diag, LOCK_NOT_HELD,
                "Nothing was written: only the holder of the lock \"%.*s\" may change the table "
                "%.*s (" CATALOG_LOCK_PROPERTY "), and the request has %s. Take the lock, and send "
                "its fence in the header Tarn-Fence",
                STR_ARG(demanded), STR_ARG(str_cut(place->dotted, SHOWN_MAX)),
                context->lock.size == 0 ? "no fence" : "the fence of another lock");
}

status table__lock_check_name(struct catalog_context *context, const struct catalog__place *place,
                              uint64_t id)
{
    struct table_header header;
    struct catalog_context strict = *context;
    strict.is_maintenance = false; /* maintenance only commits */
    TRY(table__header_get(context->view, context->arena, place->warehouse.id, id, context->diag,
                          &header));
    return table__lock_check(&strict, place, header.lock);
}
