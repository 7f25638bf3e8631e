/* SPDX-License-Identifier: Apache-2.0 */
/*
 * check.c - refuses requests that are invalid in every state.
 *
 * Duplicates: no path through a transaction may put a key twice. Nor may it put a key that is
 * deleted at the same or an outer level. Sets of keys and of deleted intervals are kept sorted and
 * are merged upwards, so the check of a large request costs little more than sorting it.
 */
#include "state/etcd/keyspace_internal.h"

#include <stdlib.h>

static status check_key(struct keyspace_context *context, struct str key)
{
    return key.size == 0 ? keyspace__refuse(context, KEYSPACE_ERROR_EMPTY_KEY) : OK;
}

static status check_range(struct keyspace_context *context, const struct keyspace_range *range)
{
    TRY(check_key(context, range->key));
    bool valid =
        range->sort_order >= KEYSPACE_SORT_NONE && range->sort_order <= KEYSPACE_SORT_DESCEND &&
        range->sort_target >= KEYSPACE_SORT_KEY && range->sort_target <= KEYSPACE_SORT_VALUE;
    return valid ? OK : keyspace__refuse(context, KEYSPACE_ERROR_INVALID_SORT);
}

static status check_put(struct keyspace_context *context, const struct keyspace_put *put)
{
    TRY(check_key(context, put->key));
    if (put->ignore_value && put->value.size != 0)
        return keyspace__refuse(context, KEYSPACE_ERROR_VALUE_PROVIDED);
    if (put->ignore_lease && put->lease != 0)
        return keyspace__refuse(context, KEYSPACE_ERROR_LEASE_PROVIDED);
    return OK;
}

static status check_txn(struct keyspace_context *context, const struct keyspace_txn *txn,
                        size_t ops_max);

static status check_op(struct keyspace_context *context, const struct keyspace_request *op,
                       size_t ops_max)
{
    switch (op->kind) {
    case KEYSPACE_RANGE: return check_range(context, &op->range);
    case KEYSPACE_PUT: return check_put(context, &op->put);
    case KEYSPACE_DELETE: return check_key(context, op->remove.key);
    case KEYSPACE_TXN: return check_txn(context, &op->txn, ops_max);
    default: return keyspace__refuse(context, KEYSPACE_ERROR_KEY_NOT_FOUND);
    }
}

static size_t larger(size_t a, size_t b)
{
    return a > b ? a : b;
}

static status check_txn(struct keyspace_context *context, const struct keyspace_txn *txn,
                        size_t ops_max)
{
    size_t count = larger(txn->compare.count, larger(txn->success.count, txn->failure.count));
    if (count > ops_max)
        return keyspace__refuse(context, KEYSPACE_ERROR_TOO_MANY_OPS);
    for (size_t i = 0; i < txn->compare.count; i++)
        TRY(check_key(context, txn->compare.items[i].key));
    for (size_t i = 0; i < txn->success.count; i++)
        TRY(check_op(context, &txn->success.items[i], ops_max - count));
    for (size_t i = 0; i < txn->failure.count; i++)
        TRY(check_op(context, &txn->failure.items[i], ops_max - count));
    return OK;
}

/* --- duplicate keys --- */

struct span { /* [from, to) */
    struct str from;
    struct str to;
};
/* Sorted. A put is a span that holds one key; deletions are disjoint and not adjacent. */
struct spans {
    struct span *items;
    size_t count;
};
struct effects {
    struct spans puts;
    struct spans deletions;
};

static int span_order(const void *a, const void *b)
{
    return str_cmp(((const struct span *)a)->from, ((const struct span *)b)->from);
}

static status spans_alloc(struct keyspace_context *context, size_t count, struct spans *out)
{
    *out = (struct spans){NULL, 0};
    if (count == 0)
        return OK;
    out->items = arena_alloc(context->arena, count * sizeof(struct span));
    return out->items == NULL ? keyspace__no_memory(context) : OK;
}

/* The span of one key ends at the next possible key: the same bytes and a zero byte. */
static status span_of_key(struct keyspace_context *context, struct str key, struct span *out)
{
    char *end = arena_alloc(context->arena, key.size + 1);
    if (end == NULL)
        return keyspace__no_memory(context);
    memcpy(end, key.data, key.size);
    end[key.size] = 0;
    *out = (struct span){key, {end, key.size + 1}};
    return OK;
}

/* Whether a span of `a` overlaps a span of `b`. Both are sorted. */
static bool overlap(const struct spans *a, const struct spans *b)
{
    for (size_t i = 0, j = 0; i < a->count && j < b->count;) {
        if (str_cmp(a->items[i].to, b->items[j].from) <= 0)
            i++;
        else if (str_cmp(b->items[j].to, a->items[i].from) <= 0)
            j++;
        else
            return true;
    }
    return false;
}

static void append_merged(struct spans *all, struct span span)
{
    struct span *last = all->count == 0 ? NULL : &all->items[all->count - 1];
    if (last == NULL || str_cmp(last->to, span.from) < 0)
        all->items[all->count++] = span;
    else if (str_cmp(last->to, span.to) < 0)
        last->to = span.to;
}

static void append_distinct(struct spans *all, struct span span)
{
    if (all->count == 0 || !str_eq(all->items[all->count - 1].from, span.from))
        all->items[all->count++] = span;
}

/* `a` becomes the union of `a` and `b`. */
static status unite(struct keyspace_context *context, struct spans *a, const struct spans *b,
                    void (*append)(struct spans *, struct span))
{
    struct spans all;
    if (b->count == 0)
        return OK;
    TRY(spans_alloc(context, a->count + b->count, &all));
    for (size_t i = 0, j = 0; i < a->count || j < b->count;) {
        bool from_a =
            j == b->count || (i < a->count && str_cmp(a->items[i].from, b->items[j].from) <= 0);
        append(&all, from_a ? a->items[i++] : b->items[j++]);
    }
    *a = all;
    return OK;
}

/* An interval that ends before it begins, such as [key, "\0"), counts as empty, as in etcd. */
static status own_deletions(struct keyspace_context *context, const struct keyspace_requests *ops,
                            struct spans *out)
{
    struct spans found;
    size_t count = 0;
    TRY(spans_alloc(context, ops->count, &found));
    for (size_t i = 0; i < ops->count; i++) {
        const struct keyspace_delete *remove = &ops->items[i].remove;
        if (ops->items[i].kind != KEYSPACE_DELETE)
            continue;
        struct span span = {remove->key, remove->range_end};
        if (remove->range_end.size == 0)
            TRY(span_of_key(context, remove->key, &span));
        if (str_cmp(span.from, span.to) < 0)
            found.items[count++] = span;
    }
    if (count > 1)
        qsort(found.items, count, sizeof(*found.items), span_order);
    for (size_t i = 0; i < count; i++)
        append_merged(&found, found.items[i]);
    *out = found;
    return OK;
}

static status own_puts(struct keyspace_context *context, const struct keyspace_requests *ops,
                       struct spans *out)
{
    TRY(spans_alloc(context, ops->count, out));
    for (size_t i = 0; i < ops->count; i++)
        if (ops->items[i].kind == KEYSPACE_PUT)
            TRY(span_of_key(context, ops->items[i].put.key, &out->items[out->count++]));
    if (out->count > 1)
        qsort(out->items, out->count, sizeof(*out->items), span_order);
    for (size_t i = 1; i < out->count; i++)
        if (str_eq(out->items[i - 1].from, out->items[i].from))
            return keyspace__refuse(context, KEYSPACE_ERROR_DUPLICATE_KEY);
    return OK;
}

static status add_puts(struct keyspace_context *context, const struct effects *before,
                       const struct spans *puts, struct spans *all)
{
    if (overlap(puts, &before->puts) || overlap(puts, &before->deletions))
        return keyspace__refuse(context, KEYSPACE_ERROR_DUPLICATE_KEY);
    return unite(context, all, puts, append_distinct);
}

static status find_effects(struct keyspace_context *context, const struct keyspace_requests *ops,
                           struct effects *out);

/* Only one of the two branches will run, so both may put the same key. */
static status add_txn(struct keyspace_context *context, const struct keyspace_txn *txn,
                      struct effects *all)
{
    struct effects success;
    struct effects failure;
    const struct effects before = *all;
    TRY(find_effects(context, &txn->success, &success));
    TRY(find_effects(context, &txn->failure, &failure));
    TRY(add_puts(context, &before, &success.puts, &all->puts));
    TRY(add_puts(context, &before, &failure.puts, &all->puts));
    TRY(unite(context, &all->deletions, &success.deletions, append_merged));
    return unite(context, &all->deletions, &failure.deletions, append_merged);
}

static status find_effects(struct keyspace_context *context, const struct keyspace_requests *ops,
                           struct effects *out)
{
    struct effects all = {0};
    struct spans puts;
    TRY(own_deletions(context, ops, &all.deletions));
    for (size_t i = 0; i < ops->count; i++)
        if (ops->items[i].kind == KEYSPACE_TXN)
            TRY(add_txn(context, &ops->items[i].txn, &all));
    TRY(own_puts(context, ops, &puts));
    const struct effects before = all;
    TRY(add_puts(context, &before, &puts, &all.puts));
    *out = all;
    return OK;
}

static status check_duplicates(struct keyspace_context *context, const struct keyspace_txn *txn)
{
    struct effects effects;
    TRY(find_effects(context, &txn->success, &effects));
    return find_effects(context, &txn->failure, &effects);
}

status keyspace_check(struct keyspace_context *context, const struct keyspace_request *request)
{
    context->error = KEYSPACE_ERROR_NONE;
    if (request->kind == KEYSPACE_LEASE_RENEW && request->renew.count > KEYSPACE_RENEWALS_MAX)
        return keyspace__refuse(context, KEYSPACE_ERROR_REQUEST_TOO_LARGE);
    if (request->kind >= KEYSPACE_COMPACT)
        return OK;
    TRY(check_op(context, request, KEYSPACE_TXN_OPS_MAX));
    return request->kind == KEYSPACE_TXN ? check_duplicates(context, &request->txn) : OK;
}
