/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fence.c - checks that a writer still holds its lock or leads its election.
 *
 * F1  Only the live rows of the contenders are read, and neither their names nor their values. A
 *     lock's name is so short that the keys of the rows have all of it.
 */
#include "state/etcd/fence.h"

#include "state/etcd/keyspace_internal.h"
#include "state/etcd/restore.h"

#include <inttypes.h>

enum { LEASE_DIGITS_MAX = 17, SHOWN_MAX = 100 }; /* a negative lease has a sign */

/* --- the text --- */

static bool is_printable(struct str text)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] <= ' ' || text.data[i] > '~')
            return false;
    return true;
}

static bool read_fence(struct str text, struct keyspace_fence *out)
{
    ptrdiff_t mark = i64_max(str_rfind(text, ':'), str_rfind(text, '@'));
    uint64_t revision = 0;
    if (mark < 0 || !str_to_u64(str_from_pos(text, (size_t)mark + 1), &revision) || revision == 0 ||
        revision > INT64_MAX)
        return false;
    *out = (struct keyspace_fence){str_slice(text, 0, (size_t)mark), STR(""), (int64_t)revision};
    if (text.data[mark] == '@') {
        ptrdiff_t slash = str_rfind(out->lock, '/');
        if (slash < 0 || mark - slash - 1 > LEASE_DIGITS_MAX)
            return false;
        out->key = out->lock;
        out->lock.size = (size_t)slash;
    }
    return out->lock.size > 0 && out->lock.size <= KEYSPACE_LOCK_NAME_MAX;
}

status keyspace_fence_parse(struct str text, struct diag *diag, struct keyspace_fence *out)
{
    struct keyspace_fence fence;
    if (!is_printable(text))
        return FAIL(diag, INVALID, "Tarn-Fence may have only ASCII characters, and no spaces");
    if (!read_fence(text, &fence))
        return FAIL(diag, INVALID,
                    "Tarn-Fence must be NAME:REVISION or NAME/LEASE@REVISION, with a name of at "
                    "most %d bytes, not \"%.*s\"",
                    KEYSPACE_LOCK_NAME_MAX, STR_ARG(str_cut(text, SHOWN_MAX)));
    *out = fence;
    return OK;
}

/* --- the holder --- */

status keyspace_fence_keys(struct keyspace_context *context, const struct keyspace_fence *fence,
                           struct keyspace_range *out)
{
    struct str from = arena_printf(context->arena, "%.*s/", STR_ARG(fence->lock));
    struct str to = arena_printf(context->arena, "%.*s%c", STR_ARG(fence->lock), '/' + 1);
    if (from.data == NULL || to.data == NULL)
        return keyspace__no_memory(context);
    *out = (struct keyspace_range){.key = from, .range_end = to};
    return OK;
}

struct contenders {
    size_t count;
    int64_t lowest; /* create revision; 0: there is none */
};

static status read_contenders(struct keyspace_context *context, const struct key *from,
                              const struct key *to, struct contenders *all)
{
    struct kv_cursor *cursor = NULL;
    status result = OK;
    TRY(kv_scan(context->view, context->arena, key_str(from), key_str(to), context->diag, &cursor));
    for (; is_ok(result) && all->count <= KEYSPACE_FENCE_CONTENDERS_MAX; all->count++) {
        struct str key;
        struct str row;
        struct keyspace_kv kv = {.create_revision = 0};
        bool found = false;
        result = kv_next(cursor, context->diag, &key, &row, &found);
        if (!is_ok(result) || !found)
            break;
        result = rows__live_decode(context, row, &kv);
        if (all->lowest == 0 || kv.create_revision < all->lowest)
            all->lowest = kv.create_revision;
    }
    kv_close(cursor);
    return result;
}

/* F1. The create revision of the holder; 0: there is none. */
static status find_holder(struct keyspace_context *context, const struct keyspace_fence *fence,
                          int64_t *out)
{
    _Static_assert((int)KEYSPACE_LOCK_NAME_MAX < (int)KEY_ETCD_STEM, "F1");
    struct keyspace_range keys = {.limit = 0};
    struct contenders all = {.count = 0};
    TRY(keyspace_fence_keys(context, fence, &keys));
    struct key from = key_etcd_live_from(keys.key);
    struct key to = key_etcd_live_from(keys.range_end);
    TRY(read_contenders(context, &from, &to, &all));
    from = key_etcd_long_from(KEY_ETCD_LONG_LIVE, keys.key);
    to = key_etcd_long_from(KEY_ETCD_LONG_LIVE, keys.range_end);
    TRY(read_contenders(context, &from, &to, &all));
    if (all.count > KEYSPACE_FENCE_CONTENDERS_MAX)
        return FAIL(context->diag, INVALID,
                    "cannot check the fence: more than %d keys begin with \"%.*s/\"; give the lock "
                    "a name that no other keys use",
                    KEYSPACE_FENCE_CONTENDERS_MAX, STR_ARG(fence->lock));
    *out = all.lowest;
    return OK;
}

static status check_key(struct keyspace_context *context, const struct keyspace_fence *fence,
                        int64_t holder)
{
    struct keyspace_kv kv = {.create_revision = 0};
    struct str row;
    bool found = false;
    TRY(rows__live_get(context, fence->key, &kv, &row, &found));
    if (found && kv.create_revision == holder && holder <= fence->revision)
        return OK;
    const char *why = !found ? "is gone"
                      : kv.create_revision > fence->revision
                          ? "was created after the fence's revision"
                          : "still waits for it";
    return FAIL(context->diag, LOCK_NOT_HELD,
                "Nothing was written: the writer does not hold the lock \"%.*s\", since its key "
                "%s. Take the lock again, and repeat the work with the new fence",
                STR_ARG(fence->lock), why);
}

status keyspace_fence_check(struct keyspace_context *context, const struct keyspace_fence *fence)
{
    int64_t holder = 0;
    ASSERT(fence->lock.size > 0 && fence->lock.size <= KEYSPACE_LOCK_NAME_MAX &&
           fence->revision > 0);
    TRY(keyspace_check_complete(context));
    TRY(find_holder(context, fence, &holder));
    if (fence->key.size > 0)
        return check_key(context, fence, holder);
    if (holder == fence->revision)
        return OK;
    if (holder == 0)
        return FAIL(context->diag, LOCK_NOT_HELD,
                    "Nothing was written: nobody holds the lock \"%.*s\". Take the lock again, and "
                    "repeat the work with the new fence",
                    STR_ARG(fence->lock));
    /* The holder's number is not told: a writer that copied it would pass for the holder. */
    return FAIL(context->diag, LOCK_NOT_HELD,
                "Nothing was written: the holder of the lock \"%.*s\" was not created at revision "
                "%" PRId64 ". Take the lock again, and repeat the work with the new fence. Under "
                "etcdctl lock the fence is $ETCD_LOCK_KEY@$ETCD_LOCK_REV",
                STR_ARG(fence->lock), fence->revision);
}
