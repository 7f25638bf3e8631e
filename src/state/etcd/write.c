/* SPDX-License-Identifier: Apache-2.0 */
/*
 * write.c - puts and deletions of keys.
 *
 * A put of a new key writes two small rows and the counters (E k, E r, E c). A put that replaces a
 * version writes a third small row (E h). No value is ever written again.
 */
#include "state/etcd/keyspace_internal.h"

/* Moves the live version to the past and begins the change that replaces it. */
static status retire(struct keyspace_space *space, const struct keyspace_kv *before,
                     struct str live_row, struct keyspace_change *change)
{
    change->before_revision = before->mod_revision;
    change->before_sub = before->sub;
    return rows__past_put(space->context, before, live_row, space->revision + 1);
}

static status previous(struct keyspace_space *space, const struct keyspace_kv *before,
                       struct keyspace_kv **out)
{
    struct keyspace_kv *kv = ARENA_NEW(space->context->arena, struct keyspace_kv);
    if (kv == NULL)
        return keyspace__no_memory(space->context);
    *kv = *before;
    TRY(rows__value_get(space->context, kv));
    *out = kv;
    return OK;
}

status write__check_put(struct keyspace_space *space, const struct keyspace_put *request)
{
    struct keyspace_kv before;
    struct str row;
    bool found = true;
    if (request->lease != 0)
        TRY(lease__check(space->context, request->lease));
    if (request->ignore_value || request->ignore_lease)
        TRY(rows__live_get(space->context, request->key, &before, &row, &found));
    return found ? OK : keyspace__refuse(space->context, KEYSPACE_ERROR_KEY_NOT_FOUND);
}

static status put_rows(struct keyspace_space *space, const struct keyspace_kv *before,
                       struct str row, bool existed, struct keyspace_kv *kv)
{
    struct keyspace_change change = {.kind = KEYSPACE_CHANGE_PUT};
    kv->mod_revision = space->revision + 1;
    kv->sub = space->changes;
    kv->create_revision = existed ? before->create_revision : kv->mod_revision;
    kv->version = existed ? before->version + 1 : 1;
    if (existed)
        TRY(retire(space, before, row, &change));
    change.kv = *kv;
    TRY(lease__attach(space->context, kv->key, existed ? before->lease : 0, kv->lease));
    TRY(rows__live_put(space->context, kv));
    TRY(rows__change_put(space->context, &change));
    space->changes++;
    return OK;
}

status write__put(struct keyspace_space *space, const struct keyspace_put *request,
                  struct keyspace_put_response *out)
{
    struct keyspace_context *context = space->context;
    struct keyspace_kv before;
    struct str row;
    bool existed = false;
    struct keyspace_put_response made = {.header = {.revision = space->revision + 1}};
    TRY(write__check_put(space, request));
    TRY(rows__live_get(context, request->key, &before, &row, &existed));
    struct keyspace_kv kv = {.key = request->key, .value = request->value, .lease = request->lease};
    if ((request->prev_kv || request->ignore_value) && existed) {
        struct keyspace_kv *prev = NULL;
        TRY(previous(space, &before, &prev));
        if (request->ignore_value)
            kv.value = prev->value;
        made.prev_kv = request->prev_kv ? prev : NULL;
    }
    if (request->ignore_lease && existed)
        kv.lease = before.lease;
    TRY(put_rows(space, &before, row, existed, &kv));
    *out = made;
    return OK;
}

status write__delete_key(struct keyspace_space *space, struct str name)
{
    struct keyspace_context *context = space->context;
    struct key key = key_etcd_live(name);
    struct keyspace_kv before;
    struct str row;
    bool found = false;
    TRY(rows__live_get(context, name, &before, &row, &found));
    if (!found)
        return rows__corrupt(context, "a key is missing");
    struct keyspace_change change = {
        .kind = KEYSPACE_CHANGE_DELETE,
        .kv = {.key = name, .mod_revision = space->revision + 1, .sub = space->changes}};
    TRY(retire(space, &before, row, &change));
    TRY(rows__change_put(context, &change));
    TRY(lease__attach(context, name, before.lease, 0));
    TRY(kv_delete(context->batch, key_str(&key), context->diag));
    space->changes++;
    return OK;
}

status write__delete(struct keyspace_space *space, const struct keyspace_delete *request,
                     struct keyspace_delete_response *out)
{
    const struct range_ask ask = {
        .key = request->key, .range_end = request->range_end, .keep = SIZE_MAX};
    struct keyspace_delete_response made = {0};
    struct keyspace_kvs found;
    TRY(range__collect(space->context, &ask, &found, &made.deleted));
    for (size_t i = 0; request->prev_kv && i < found.count; i++)
        TRY(rows__value_get(space->context, &found.items[i]));
    for (size_t i = 0; i < found.count; i++)
        TRY(write__delete_key(space, found.items[i].key));
    if (request->prev_kv)
        made.prev_kvs = found;
    made.header.revision = space__now(space);
    *out = made;
    return OK;
}
