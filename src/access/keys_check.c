/* SPDX-License-Identifier: Apache-2.0 */
/*
 * keys_check.c - checks the keys of a request of etcd's API. As in etcd, both branches of a
 * transaction are checked, whichever will run.
 */
#include "access/requests.h"

static status need(struct access_context *access, struct str key, struct str range_end,
                   uint32_t privilege)
{
    struct access_object keys = {
        .kind = ACCESS_KEYS, .ident.name = key, .end = range_end, .exists = true};
    if (range_end.size == 1 && range_end.data[0] == 0) {
        keys.end = STR("");
    } else if (range_end.size == 0) {
        keys.end = arena_copy(access->catalog.arena, key);
        keys.end.size++; /* the key and a zero byte */
        if (keys.end.data == NULL)
            return FAIL(access->catalog.diag, NOMEM, "could not check a request: no memory");
    }
    status result = access_need(access, &keys, privilege);
    if (!is_ok(result))
        access_note(access, &keys);
    return result;
}

static status check_all(struct access_context *access, const struct coord_requests *requests)
{
    for (size_t i = 0; i < requests->count; i++)
        TRY(access_check_keys(access, &requests->items[i]));
    return OK;
}

static status check_txn(struct access_context *access, const struct coord_txn *txn)
{
    for (size_t i = 0; i < txn->compare.count; i++)
        TRY(need(access, txn->compare.items[i].key, txn->compare.items[i].range_end,
                 PRIVILEGE_READ));
    TRY(check_all(access, &txn->success));
    return check_all(access, &txn->failure);
}

status access_check_keys(struct access_context *access, const struct coord_request *request)
{
    if (!access->is_enforced)
        return OK;
    switch ((enum coord_kind)request->kind) {
    case COORD_RANGE:
        return need(access, request->range.key, request->range.range_end, PRIVILEGE_READ);
    case COORD_PUT: return need(access, request->put.key, STR(""), PRIVILEGE_WRITE);
    case COORD_DELETE:
        return need(access, request->remove.key, request->remove.range_end, PRIVILEGE_WRITE);
    case COORD_TXN: return check_txn(access, &request->txn);
    case COORD_COMPACT: return need(access, STR(""), STR("\0"), PRIVILEGE_WRITE);
    case COORD_NOTHING: break;
    }
    return OK;
}
