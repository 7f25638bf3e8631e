/* SPDX-License-Identifier: Apache-2.0 */
/*
 * txn.c - transactions: compares, then one of two lists of operations, at one revision.
 *
 * X1  All compares and checks, also those of nested transactions, see the state before the
 *     transaction. They choose the branches and build the tree of responses; nothing is written
 *     yet.
 * X2  Then the operations run in order, and each one sees the effects of those before it. The
 *     responses of sub-transactions have no revision, as in etcd.
 */
#include "state/etcd/keyspace_internal.h"

static int number_order(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

static int compare_order(const struct keyspace_compare *compare, const struct keyspace_kv *kv)
{
    bool fits = compare->given == compare->target + 1;
    if (compare->target == KEYSPACE_COMPARE_VALUE)
        return str_cmp(kv->value, fits ? compare->value : STR(""));
    int64_t number = fits ? compare->number : 0;
    switch (compare->target) {
    case KEYSPACE_COMPARE_VERSION: return number_order(kv->version, number);
    case KEYSPACE_COMPARE_CREATE: return number_order(kv->create_revision, number);
    case KEYSPACE_COMPARE_MOD: return number_order(kv->mod_revision, number);
    case KEYSPACE_COMPARE_LEASE: return number_order(kv->lease, number);
    default: return 0;
    }
}

static bool compare_holds(const struct keyspace_compare *compare, const struct keyspace_kv *kv)
{
    int order = compare_order(compare, kv);
    switch (compare->result) {
    case KEYSPACE_COMPARE_EQUAL: return order == 0;
    case KEYSPACE_COMPARE_GREATER: return order > 0;
    case KEYSPACE_COMPARE_LESS: return order < 0;
    case KEYSPACE_COMPARE_NOT_EQUAL: return order != 0;
    default: return true;
    }
}

/* A missing key is compared as if its numbers were 0. A comparison with its value never holds. */
static status compare_run(struct keyspace_space *space, const struct keyspace_compare *compare,
                          bool *out_holds)
{
    const struct range_ask ask = {
        .key = compare->key, .range_end = compare->range_end, .keep = SIZE_MAX};
    struct keyspace_kvs kvs;
    int64_t count = 0;
    bool by_value = compare->target == KEYSPACE_COMPARE_VALUE;
    TRY(range__collect(space->context, &ask, &kvs, &count));
    bool holds = true;
    if (kvs.count == 0)
        holds = !by_value && compare_holds(compare, &(struct keyspace_kv){.version = 0});
    for (size_t i = 0; holds && i < kvs.count; i++) {
        if (by_value)
            TRY(rows__value_get(space->context, &kvs.items[i]));
        holds = compare_holds(compare, &kvs.items[i]);
    }
    *out_holds = holds;
    return OK;
}

static const struct keyspace_requests *branch(const struct keyspace_txn *request, bool succeeded)
{
    return succeeded ? &request->success : &request->failure;
}

static status plan(struct keyspace_space *space, const struct keyspace_txn *request,
                   struct keyspace_txn_response *out);

static status plan_one(struct keyspace_space *space, const struct keyspace_request *request,
                       struct keyspace_response *out)
{
    out->kind = request->kind;
    switch (request->kind) {
    case KEYSPACE_RANGE: return range__check_revision(space, request->range.revision);
    case KEYSPACE_PUT: return write__check_put(space, &request->put);
    case KEYSPACE_TXN: return plan(space, &request->txn, &out->txn);
    default: return OK;
    }
}

static status plan(struct keyspace_space *space, const struct keyspace_txn *request,
                   struct keyspace_txn_response *out)
{
    out->succeeded = true;
    for (size_t i = 0; out->succeeded && i < request->compare.count; i++)
        TRY(compare_run(space, &request->compare.items[i], &out->succeeded));
    const struct keyspace_requests *ops = branch(request, out->succeeded);
    out->responses.count = ops->count;
    if (ops->count == 0)
        return OK;
    out->responses.items = ARENA_ARRAY(space->context->arena, struct keyspace_response, ops->count);
    if (out->responses.items == NULL)
        return keyspace__no_memory(space->context);
    for (size_t i = 0; i < ops->count; i++)
        TRY(plan_one(space, &ops->items[i], &out->responses.items[i]));
    return OK;
}

static status execute(struct keyspace_space *space, const struct keyspace_txn *request,
                      struct keyspace_txn_response *out)
{
    const struct keyspace_requests *ops = branch(request, out->succeeded);
    for (size_t i = 0; i < ops->count; i++) {
        const struct keyspace_request *op = &ops->items[i];
        struct keyspace_response *response = &out->responses.items[i];
        switch (op->kind) {
        case KEYSPACE_RANGE: TRY(range__run(space, &op->range, &response->range)); break;
        case KEYSPACE_PUT: TRY(write__put(space, &op->put, &response->put)); break;
        case KEYSPACE_DELETE: TRY(write__delete(space, &op->remove, &response->remove)); break;
        case KEYSPACE_TXN: TRY(execute(space, &op->txn, &response->txn)); break;
        default: break;
        }
    }
    return OK;
}

status txn__run(struct keyspace_space *space, const struct keyspace_txn *request,
                struct keyspace_txn_response *out)
{
    struct keyspace_txn_response made = {.succeeded = false};
    TRY(plan(space, request, &made));
    TRY(execute(space, request, &made));
    made.header.revision = space__now(space);
    *out = made;
    return OK;
}
