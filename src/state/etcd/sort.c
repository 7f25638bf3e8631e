/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sort.c - sorts a range's answer by another field than the key. Equal ones stay in order of keys.
 */
#include "state/etcd/keyspace_internal.h"

#include <stdlib.h>

struct sort_item {
    const struct keyspace_kv *kv;
    int32_t target;
    int32_t order;
};

static int number_order(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

static int target_order(const struct keyspace_kv *a, const struct keyspace_kv *b, int32_t target)
{
    switch (target) {
    case KEYSPACE_SORT_VERSION: return number_order(a->version, b->version);
    case KEYSPACE_SORT_CREATE: return number_order(a->create_revision, b->create_revision);
    case KEYSPACE_SORT_MOD: return number_order(a->mod_revision, b->mod_revision);
    case KEYSPACE_SORT_VALUE: return str_cmp(a->value, b->value);
    default: return str_cmp(a->key, b->key);
    }
}

static int item_order(const void *left, const void *right)
{
    const struct sort_item *a = left;
    const struct sort_item *b = right;
    int order = target_order(a->kv, b->kv, a->target);
    if (order == 0)
        return a->kv < b->kv ? -1 : a->kv > b->kv; /* both point into an array in key order */
    return a->order == KEYSPACE_SORT_DESCEND ? -order : order;
}

status sort__kvs(struct keyspace_context *context, struct keyspace_kvs *kvs, int32_t target,
                 int32_t order)
{
    if (kvs->count < 2 || order == KEYSPACE_SORT_NONE)
        return OK;
    struct sort_item *items = ARENA_ARRAY(context->arena, struct sort_item, kvs->count);
    struct keyspace_kv *sorted = ARENA_ARRAY(context->arena, struct keyspace_kv, kvs->count);
    if (items == NULL || sorted == NULL)
        return keyspace__no_memory(context);
    for (size_t i = 0; i < kvs->count; i++)
        items[i] = (struct sort_item){&kvs->items[i], target, order};
    qsort(items, kvs->count, sizeof(*items), item_order);
    for (size_t i = 0; i < kvs->count; i++)
        sorted[i] = *items[i].kv;
    kvs->items = sorted;
    return OK;
}
