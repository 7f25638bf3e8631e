/* SPDX-License-Identifier: Apache-2.0 */
/*
 * keys_check.c - checks the keys of a request of etcd's API. As in etcd, both branches of a
 * transaction are checked, whichever will run.
 */
#include "state/access/requests.h"
#include "state/etcd/lease.h"

static status need(struct access_context *access, struct str key, struct str range_end,
                   uint32_t privilege)
{
    struct access_object keys;
    TRY(access_keys_of(access, key, range_end, &keys));
    status result = access_need(access, &keys, privilege);
    if (!is_ok(result))
        access_note(access, &keys);
    return result;
}

static status need_to_modify(struct access_context *access, struct str key, struct str range_end,
                             bool shows_values)
{
    TRY(need(access, key, range_end, PRIVILEGE_MODIFY));
    return shows_values ? need(access, key, range_end, PRIVILEGE_READ) : OK;
}

/* Who uses a lease decides about the life of all its keys. */
static status need_lease(struct access_context *access, int64_t id, uint32_t privilege)
{
    const struct access_object all = {.kind = ACCESS_KEYS, .exists = true};
    struct keyspace_context context = {
        .view = access->catalog.view, .arena = access->catalog.arena, .diag = access->catalog.diag};
    struct access_held held;
    struct keyspace_names keys;
    if (id == 0)
        return OK;
    TRY(access_held(access, &all, &held));
    if ((held.privileges & privilege) != 0)
        return OK;
    TRY(keyspace_lease_keys(&context, id, &keys));
    for (size_t i = 0; i < keys.count; i++)
        TRY(need(access, keys.items[i], STR(""), privilege));
    return OK;
}

static status check_renewals(struct access_context *access, const struct keyspace_leases *leases)
{
    for (size_t i = 0; i < leases->count; i++)
        TRY(need_lease(access, leases->items[i].id, PRIVILEGE_MODIFY));
    return OK;
}

static status check_all(struct access_context *access, const struct keyspace_requests *requests)
{
    for (size_t i = 0; i < requests->count; i++)
        TRY(access_check_keys(access, &requests->items[i]));
    return OK;
}

static status check_txn(struct access_context *access, const struct keyspace_txn *txn)
{
    for (size_t i = 0; i < txn->compare.count; i++)
        TRY(need(access, txn->compare.items[i].key, txn->compare.items[i].range_end,
                 PRIVILEGE_READ));
    TRY(check_all(access, &txn->success));
    return check_all(access, &txn->failure);
}

status access_check_keys(struct access_context *access, const struct keyspace_request *request)
{
    if (!access->is_enforced)
        return OK;
    switch ((enum keyspace_kind)request->kind) {
    case KEYSPACE_RANGE:
        return need(access, request->range.key, request->range.range_end, PRIVILEGE_READ);
    case KEYSPACE_PUT:
        TRY(need_to_modify(access, request->put.key, STR(""), request->put.prev_kv));
        return need_lease(access, request->put.lease, PRIVILEGE_MODIFY);
    case KEYSPACE_DELETE:
        return need_to_modify(access, request->remove.key, request->remove.range_end,
                              request->remove.prev_kv);
    case KEYSPACE_TXN: return check_txn(access, &request->txn);
    case KEYSPACE_COMPACT: return need(access, STR(""), STR("\0"), PRIVILEGE_WRITE);
    case KEYSPACE_LEASE_REVOKE: return need_lease(access, request->lease.id, PRIVILEGE_MODIFY);
    case KEYSPACE_LEASE_RENEW: return check_renewals(access, &request->renew);
    case KEYSPACE_LEASE_TIME:
        return request->lease.keys ? need_lease(access, request->lease.id, PRIVILEGE_READ) : OK;
    case KEYSPACE_LEASE_GRANT:
    case KEYSPACE_LEASE_LIST:
    case KEYSPACE_NOTHING: break;
    }
    return OK;
}
