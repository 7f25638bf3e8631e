/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manage_id.c - ids of warehouses and objects as the management API gives them out, and the
 * warehouse that a call names, by its name or its id.
 */
#include "base/hex.h"
#include "server/api/manage/manage_internal.h"
#include "state/catalog/public_id.h"

#include <stdio.h>

void manage__id(uint32_t warehouse, uint64_t object, char out[MANAGE_ID_SIZE])
{
    (void)snprintf(out, MANAGE_ID_SIZE, PUBLIC_ID_FORMAT, PUBLIC_ID_ARG(warehouse, object));
}

bool manage__id_parse(struct str text, uint32_t *out_warehouse, uint64_t *out_object)
{
    uint64_t warehouse = 0;
    uint64_t object = 0;
    if (text.size != MANAGE_ID_SIZE - 1 || !hex_id_read(str_slice(text, 0, 8), &warehouse) ||
        !str_eq(str_slice(text, 8, 24), STR("-0000-8000-8000-")) ||
        !hex_id_read(str_from_pos(text, 24), &object))
        return false;
    *out_warehouse = (uint32_t)warehouse;
    *out_object = object;
    return true;
}

status manage__warehouse(struct manage_call *call, struct kv_reader *view, struct arena *arena,
                         struct catalog_warehouse *out)
{
    struct catalog_warehouse *all = NULL;
    uint32_t id = 0;
    uint64_t object = 0;
    size_t count = 0;
    if (!manage__id_parse(call->warehouse, &id, &object) || object != 0)
        return catalog_warehouse_get(view, arena, call->warehouse, call->api->options, &call->diag,
                                     out);
    TRY(catalog_warehouse_list(view, arena, &call->diag, &all, &count));
    for (size_t i = 0; i < count; i++) {
        if (all[i].id == id) {
            *out = all[i];
            return OK;
        }
    }
    return FAIL(&call->diag, NO_SUCH_WAREHOUSE, "Warehouse does not exist: %.*s",
                STR_ARG(call->warehouse));
}
