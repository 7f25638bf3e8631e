/* SPDX-License-Identifier: Apache-2.0 */
/*
 * range.c - reads: the keys of a range as one revision sees them.
 *
 * R1  The newest revision needs the live rows only. For an older one, live and past rows are merged
 *     by key: of each key it sees the version that was made at or before it, and was not replaced
 *     by then.
 * R2  Values are read last, and only those of the answer.
 * R3  Long keys have rows of their own, which are in order only by their stems. They are scanned
 *     after the others, and sorted in. A row alone tells whether a revision sees it (C2). So a name
 *     is read only if it may be in the answer, or if it has the stem of a bound.
 */
#include "state/etcd/keyspace_internal.h"

#include <stdlib.h>

/* --- scanning versions --- */

struct version_scan {
    struct keyspace_context *context;
    int64_t revision; /* 0: the live rows only */
    struct kv_cursor *live;
    struct kv_cursor *past; /* NULL: the live rows only */
    bool live_found;
    bool past_found;
    struct keyspace_kv live_kv;
    struct keyspace_kv past_kv;
    int64_t past_replaced;
    size_t name_size;
    char past_name[KEY_ETCD_MAX];
    char name[KEY_ETCD_MAX]; /* of the version that scan_next returned */
};

static status advance_live(struct version_scan *scan)
{
    struct keyspace_context *context = scan->context;
    struct str key;
    struct str row;
    TRY(kv_next(scan->live, context->diag, &key, &row, &scan->live_found));
    if (!scan->live_found)
        return OK;
    scan->live_kv = (struct keyspace_kv){.key = str_from_pos(key, KEY_ETCD_HEAD)};
    return rows__live_decode(context, row, &scan->live_kv);
}

static status advance_past(struct version_scan *scan)
{
    struct keyspace_context *context = scan->context;
    struct str key;
    struct str row;
    uint64_t revision = 0;
    if (scan->past == NULL)
        return OK;
    TRY(kv_next(scan->past, context->diag, &key, &row, &scan->past_found));
    if (!scan->past_found)
        return OK;
    scan->past_kv =
        (struct keyspace_kv){.key = key_etcd_past_name(key, scan->past_name, &revision)};
    return rows__past_decode(context, row, &scan->past_kv, &scan->past_replaced);
}

static status scan_rows(struct keyspace_context *context, const struct key *from,
                        const struct key *to, struct kv_cursor **out)
{
    return kv_scan(context->view, context->arena, key_str(from), key_str(to), context->diag, out);
}

bool range__is_all_above(struct str range_end)
{
    return range_end.size == 1 && range_end.data[0] == 0;
}

static void scan_close(struct version_scan *scan)
{
    kv_close(scan->past);
    kv_close(scan->live);
}

static status scan_open(struct version_scan *scan, const struct range_ask *ask)
{
    bool open_end = range__is_all_above(ask->range_end);
    struct key from = key_etcd_live_from(ask->key);
    struct key to = open_end ? key_etcd_live_end() : key_etcd_live_from(ask->range_end);
    TRY(scan_rows(scan->context, &from, &to, &scan->live));
    TRY(advance_live(scan));
    if (scan->revision == 0)
        return OK;
    from = key_etcd_past_from(ask->key);
    to = open_end ? key_etcd_past_end() : key_etcd_past_from(ask->range_end);
    TRY(scan_rows(scan->context, &from, &to, &scan->past));
    return advance_past(scan);
}

static void take_name(struct version_scan *scan)
{
    int order = !scan->past_found   ? -1
                : !scan->live_found ? 1
                                    : str_cmp(scan->live_kv.key, scan->past_kv.key);
    struct str name = order <= 0 ? scan->live_kv.key : scan->past_kv.key;
    ASSERT(name.size <= sizeof(scan->name));
    memcpy(scan->name, name.data, name.size);
    scan->name_size = name.size;
}

/* The next key that the revision sees; its name is borrowed until the next call. */
static status scan_next(struct version_scan *scan, struct keyspace_kv *out, bool *out_found)
{
    bool seen = false;
    while (!seen && (scan->live_found || scan->past_found)) {
        take_name(scan);
        struct str name = {scan->name, scan->name_size};
        if (scan->live_found && str_eq(scan->live_kv.key, name)) {
            seen = scan->revision == 0 || scan->live_kv.mod_revision <= scan->revision;
            *out = scan->live_kv;
            TRY(advance_live(scan));
        }
        while (scan->past_found && str_eq(scan->past_kv.key, name)) {
            if (!seen && scan->past_kv.mod_revision <= scan->revision &&
                scan->past_replaced > scan->revision) {
                seen = true;
                *out = scan->past_kv;
            }
            TRY(advance_past(scan));
        }
        out->key = name;
    }
    *out_found = seen;
    return OK;
}

/* --- collecting --- */

static bool passes(const struct range_filter *filter, const struct keyspace_kv *kv)
{
    return filter == NULL ||
           ((filter->max_mod == 0 || kv->mod_revision <= filter->max_mod) &&
            (filter->min_mod == 0 || kv->mod_revision >= filter->min_mod) &&
            (filter->max_create == 0 || kv->create_revision <= filter->max_create) &&
            (filter->min_create == 0 || kv->create_revision >= filter->min_create));
}

struct collection {
    struct keyspace_kv *items;
    size_t count;
    size_t capacity;
};

static status append(struct keyspace_context *context, struct collection *all,
                     const struct keyspace_kv *kv)
{
    if (all->count == all->capacity) {
        size_t capacity = all->capacity == 0 ? 8 : 2 * all->capacity;
        struct keyspace_kv *items = arena_alloc(context->arena, capacity * sizeof(*items));
        if (items == NULL)
            return keyspace__no_memory(context);
        if (all->count > 0)
            memcpy(items, all->items, all->count * sizeof(*items));
        all->items = items;
        all->capacity = capacity;
    }
    all->items[all->count++] = *kv;
    return OK;
}

static status own_name(struct keyspace_context *context, struct keyspace_kv *kv)
{
    kv->key = arena_copy(context->arena, kv->key);
    return kv->key.data == NULL ? keyspace__no_memory(context) : OK;
}

/* --- long keys (R3) --- */

enum { STEM_END = KEY_ETCD_HEAD + KEY_ETCD_STEM };

struct long_scan {
    struct keyspace_context *context;
    const struct range_ask *ask;
    enum key_etcd_long kind;
    struct key from;
    struct key to;
    struct collection *all; /* the names that are added are borrowed from the view */
    int64_t count;
    size_t taken;
    char taken_stem[STEM_END]; /* of the last one taken */
};

static int by_name(const void *a, const void *b)
{
    return str_cmp(((const struct keyspace_kv *)a)->key, ((const struct keyspace_kv *)b)->key);
}

static void keep_first(struct collection *all, size_t keep)
{
    qsort(all->items, all->count, sizeof(*all->items), by_name);
    all->count = (size_t)u64_min(all->count, keep);
}

static bool has_stem(struct str key, const struct key *bound)
{
    return bound->size >= STEM_END && memcmp(key.data, bound->data, STEM_END) == 0;
}

static bool is_inside(const struct range_ask *ask, struct str name)
{
    return str_cmp(name, ask->key) >= 0 &&
           (range__is_all_above(ask->range_end) || str_cmp(name, ask->range_end) < 0);
}

static status take_long(struct long_scan *scan, struct str key, struct str row)
{
    const struct range_ask *ask = scan->ask;
    struct keyspace_kv kv = {.version = 0};
    int64_t replaced = INT64_MAX;
    if (key.size < STEM_END)
        return rows__corrupt(scan->context, "a long key");
    TRY(scan->kind == KEY_ETCD_LONG_LIVE ? rows__live_decode(scan->context, row, &kv)
                                         : rows__past_decode(scan->context, row, &kv, &replaced));
    if (ask->revision != 0 && (kv.mod_revision > ask->revision || replaced <= ask->revision))
        return OK;
    bool may_be_early = scan->taken < ask->keep ||
                        (scan->taken > 0 && memcmp(key.data, scan->taken_stem, STEM_END) == 0);
    bool is_wanted = may_be_early && passes(ask->filter, &kv);
    bool is_at_bound = has_stem(key, &scan->from) || has_stem(key, &scan->to);
    if (is_wanted || is_at_bound)
        TRY(rows__name_get(scan->context, &kv, &kv.key));
    if (is_at_bound && !is_inside(ask, kv.key))
        return OK;
    scan->count++;
    if (!is_wanted)
        return OK;
    scan->taken++;
    memcpy(scan->taken_stem, key.data, STEM_END);
    TRY(append(scan->context, scan->all, &kv));
    if (scan->all->count / 2 > ask->keep) /* any number of keys may have one stem */
        keep_first(scan->all, ask->keep);
    return OK;
}

static status scan_long(struct long_scan *scan, enum key_etcd_long kind)
{
    const struct range_ask *ask = scan->ask;
    struct kv_cursor *cursor = NULL;
    bool found = true;
    status result = OK;
    scan->kind = kind;
    scan->taken = 0;
    scan->from = key_etcd_long_from(kind, ask->key);
    scan->to = range__is_all_above(ask->range_end) ? key_etcd_long_end(kind)
                                                   : key_etcd_long_behind(kind, ask->range_end);
    TRY(scan_rows(scan->context, &scan->from, &scan->to, &cursor));
    while (is_ok(result) && found) {
        struct str key;
        struct str row;
        result = kv_next(cursor, scan->context->diag, &key, &row, &found);
        if (is_ok(result) && found)
            result = take_long(scan, key, row);
    }
    kv_close(cursor);
    return result;
}

static status collect_long(struct keyspace_context *context, const struct range_ask *ask,
                           struct collection *all, int64_t *count)
{
    struct long_scan scan = {.context = context, .ask = ask, .all = all};
    TRY(scan_long(&scan, KEY_ETCD_LONG_LIVE));
    if (ask->revision != 0)
        TRY(scan_long(&scan, KEY_ETCD_LONG_PAST));
    *count += scan.count;
    if (scan.count == 0 || all->count == 0)
        return OK;
    keep_first(all, ask->keep);
    for (size_t i = 0; i < all->count; i++)
        if (!key_etcd_fits(all->items[i].key))
            TRY(own_name(context, &all->items[i]));
    return OK;
}

/* --- ranges and single keys --- */

static status collect_all(struct version_scan *scan, const struct range_ask *ask,
                          struct collection *all, int64_t *count)
{
    for (;;) {
        struct keyspace_kv kv;
        bool found = false;
        TRY(scan_next(scan, &kv, &found));
        if (!found || (ask->uncounted && all->count >= ask->keep))
            return OK;
        ++*count;
        if (all->count >= ask->keep || !passes(ask->filter, &kv))
            continue;
        TRY(own_name(scan->context, &kv));
        TRY(append(scan->context, all, &kv));
    }
}

static status collect_range(struct keyspace_context *context, const struct range_ask *ask,
                            struct collection *all, int64_t *count)
{
    struct version_scan *scan = ARENA_NEW(context->arena, struct version_scan);
    if (scan == NULL)
        return keyspace__no_memory(context);
    scan->context = context;
    scan->revision = ask->revision;
    status result = scan_open(scan, ask);
    if (is_ok(result))
        result = collect_all(scan, ask, all, count);
    scan_close(scan);
    return is_ok(result) ? collect_long(context, ask, all, count) : result;
}

/* Finds the version of one key that a revision sees in the past rows: the first one that is not
 * newer. */
static status find_past(struct keyspace_context *context, struct str name, int64_t revision,
                        struct keyspace_kv *out, bool *out_found)
{
    struct key from = key_etcd_past(name, (uint64_t)revision);
    struct key to = key_etcd_past(name, 0);
    struct kv_cursor *cursor = NULL;
    struct str key;
    struct str row;
    int64_t replaced = 0;
    TRY(scan_rows(context, &from, &to, &cursor));
    status result = kv_next(cursor, context->diag, &key, &row, out_found);
    if (is_ok(result) && *out_found) {
        *out = (struct keyspace_kv){.key = name};
        result = rows__past_decode(context, row, out, &replaced);
        *out_found = replaced > revision;
    }
    kv_close(cursor);
    if (!is_ok(result) || !*out_found || key_etcd_fits(name))
        return result;
    struct str owner = name;
    TRY(rows__name_get(context, out, &owner));
    *out_found = str_eq(owner, name);
    return OK;
}

static status collect_one(struct keyspace_context *context, const struct range_ask *ask,
                          struct collection *all, int64_t *count)
{
    struct keyspace_kv kv;
    struct str row;
    bool found = false;
    TRY(rows__live_get(context, ask->key, &kv, &row, &found));
    if (ask->revision != 0 && (!found || kv.mod_revision > ask->revision))
        TRY(find_past(context, ask->key, ask->revision, &kv, &found));
    *count = found ? 1 : 0;
    if (!found || ask->keep == 0 || !passes(ask->filter, &kv))
        return OK;
    all->items = ARENA_NEW(context->arena, struct keyspace_kv);
    if (all->items == NULL)
        return keyspace__no_memory(context);
    all->items[0] = kv; /* its key is borrowed from the request */
    all->count = 1;
    return OK;
}

status range__collect(struct keyspace_context *context, const struct range_ask *ask,
                      struct keyspace_kvs *out, int64_t *out_count)
{
    struct collection all = {0};
    int64_t count = 0;
    if (ask->range_end.size == 0)
        TRY(collect_one(context, ask, &all, &count));
    else if (range__is_all_above(ask->range_end) || str_cmp(ask->key, ask->range_end) < 0)
        TRY(collect_range(context, ask, &all, &count));
    *out = (struct keyspace_kvs){all.items, all.count};
    *out_count = count;
    return OK;
}

/* --- the operation --- */

status range__check_revision(struct keyspace_space *space, int64_t revision)
{
    if (revision > space__now(space))
        return keyspace__refuse(space->context, KEYSPACE_ERROR_FUTURE_REVISION);
    if (revision > 0 && revision < space->compacted)
        return keyspace__refuse(space->context, KEYSPACE_ERROR_COMPACTED);
    return OK;
}

/* How many keys to collect. Only an answer in order of keys may stop early. One key more than asked
 * for shows whether there are more. */
static size_t keys_wanted(const struct keyspace_range *request, bool filtered)
{
    if (request->count_only)
        return 0;
    bool in_order =
        request->sort_order == KEYSPACE_SORT_NONE ||
        (request->sort_order == KEYSPACE_SORT_ASCEND && request->sort_target == KEYSPACE_SORT_KEY);
    if (request->limit <= 0 || filtered || !in_order || request->limit == INT64_MAX)
        return SIZE_MAX;
    return (size_t)request->limit + 1;
}

static status fetch_values(struct keyspace_context *context, struct keyspace_kvs *kvs)
{
    for (size_t i = 0; i < kvs->count; i++)
        TRY(rows__value_get(context, &kvs->items[i]));
    return OK;
}

static status sort_and_cut(struct keyspace_context *context, const struct keyspace_range *request,
                           struct keyspace_kvs *kvs, bool *out_more)
{
    int32_t order = request->sort_order;
    bool by_value = request->sort_target == KEYSPACE_SORT_VALUE;
    if (request->sort_target != KEYSPACE_SORT_KEY && order == KEYSPACE_SORT_NONE)
        order = KEYSPACE_SORT_ASCEND;
    if (request->sort_target == KEYSPACE_SORT_KEY && order == KEYSPACE_SORT_ASCEND)
        order = KEYSPACE_SORT_NONE;
    if (by_value)
        TRY(fetch_values(context, kvs));
    TRY(sort__kvs(context, kvs, request->sort_target, order));
    *out_more = request->limit > 0 && kvs->count > (uint64_t)request->limit;
    if (*out_more)
        kvs->count = (size_t)request->limit;
    if (!by_value && !request->keys_only)
        TRY(fetch_values(context, kvs));
    for (size_t i = 0; request->keys_only && i < kvs->count; i++)
        kvs->items[i].value = STR("");
    return OK;
}

status range__run(struct keyspace_space *space, const struct keyspace_range *request,
                  struct keyspace_range_response *out)
{
    TRY(range__check_revision(space, request->revision));
    const struct range_filter filter = {request->min_mod_revision, request->max_mod_revision,
                                        request->min_create_revision, request->max_create_revision};
    bool filtered = filter.min_mod != 0 || filter.max_mod != 0 || filter.min_create != 0 ||
                    filter.max_create != 0;
    bool is_past = request->revision > 0 && request->revision < space__now(space);
    const struct range_ask ask = {.key = request->key,
                                  .range_end = request->range_end,
                                  .revision = is_past ? request->revision : 0,
                                  .keep = keys_wanted(request, filtered),
                                  .filter = filtered ? &filter : NULL,
                                  .uncounted = request->uncounted};
    struct keyspace_range_response made = {.header = {.revision = space__now(space)}};
    TRY(range__collect(space->context, &ask, &made.kvs, &made.count));
    TRY(sort_and_cut(space->context, request, &made.kvs, &made.more));
    *out = made;
    return OK;
}
