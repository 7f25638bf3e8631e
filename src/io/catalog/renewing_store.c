/* SPDX-License-Identifier: Apache-2.0 */
/*
 * renewing_store.c - reopens an object store with new credentials before the old ones expire.
 *
 * N1  An operation ends on the store that it began on. A replaced store is closed after its last
 *     operation.
 * N2  One thread renews the keys, and the others continue with the old ones, which are still valid.
 *     A failed renewal is repeated, and is a failure only once the old keys have expired.
 */
#include "io/catalog/renewing_store.h"

#include <pthread.h>

enum { EARLY_MS = 600000, AGAIN_MS = 5000 };

struct opened {
    struct object_store *store;
    uint64_t until_ms;
    size_t users; /* operations, and one more while this is the newest store */
};
struct renewing_store {
    struct object_store base;
    struct env *env;
    struct renewing_store_source *source;
    pthread_mutex_t lock;
    struct opened *newest;
    uint64_t renew_ms;
    bool renews;
};

static uint64_t now_ms(const struct renewing_store *renewing)
{
    return renewing->env->ops->wall_ns(renewing->env) / 1000000;
}

static status wrap(struct object_store *store, uint64_t until_ms, struct diag *diag,
                   struct opened **out)
{
    struct opened *opened = mem_zalloc(sizeof(*opened));
    if (opened == NULL) {
        object_store_close(store);
        return NO_MEMORY(diag);
    }
    *opened = (struct opened){store, until_ms, 1};
    *out = opened;
    return OK;
}

/* Renews ten minutes early, or, if the keys last less than 40 minutes, when a quarter is left. */
static uint64_t time_to_renew(const struct renewing_store *renewing, uint64_t until_ms)
{
    uint64_t left_ms = until_ms - u64_min(until_ms, now_ms(renewing));
    return until_ms - u64_min(EARLY_MS, left_ms / 4);
}

/* A replaced store stays open until its last operation has ended (N1). */
static void give(struct renewing_store *renewing, struct opened *opened)
{
    pthread_mutex_lock(&renewing->lock);
    bool is_last = --opened->users == 0;
    pthread_mutex_unlock(&renewing->lock);
    if (!is_last)
        return;
    object_store_close(opened->store);
    mem_free(opened);
}

/* A failed renewal is tried again later, and is an error only once the old keys expire (N2). */
static status renew(struct renewing_store *renewing, struct diag *diag)
{
    struct renewing_store_source *source = renewing->source;
    struct object_store *store = NULL;
    struct opened *fresh = NULL, *old = NULL;
    uint64_t until_ms = 0;
    status result = source->open(source, diag, &store, &until_ms);
    if (is_ok(result))
        result = wrap(store, until_ms, diag, &fresh);
    pthread_mutex_lock(&renewing->lock);
    renewing->renews = false;
    renewing->renew_ms = now_ms(renewing) + AGAIN_MS;
    if (is_ok(result)) {
        old = renewing->newest;
        renewing->newest = fresh;
        renewing->renew_ms = time_to_renew(renewing, until_ms);
    } else if (now_ms(renewing) < renewing->newest->until_ms) {
        result = OK;
        diag_reset(diag);
    }
    pthread_mutex_unlock(&renewing->lock);
    if (old != NULL)
        give(renewing, old);
    return result;
}

/* Takes the newest store for one operation; `give` returns it. */
static status take(struct object_store *self, struct diag *diag, struct opened **out)
{
    struct renewing_store *renewing = CONTAINER_OF(self, struct renewing_store, base);
    struct diag story = {.count = 0};
    pthread_mutex_lock(&renewing->lock);
    bool is_due = !renewing->renews && now_ms(renewing) >= renewing->renew_ms;
    renewing->renews |= is_due;
    pthread_mutex_unlock(&renewing->lock);
    status result = is_due ? renew(renewing, &story) : OK;
    if (!is_ok(result) && diag != NULL)
        *diag = story;
    TRY(result);
    pthread_mutex_lock(&renewing->lock);
    *out = renewing->newest;
    (*out)->users++;
    pthread_mutex_unlock(&renewing->lock);
    return OK;
}

static status done(struct object_store *self, struct opened *opened, status result)
{
    give(CONTAINER_OF(self, struct renewing_store, base), opened);
    return result;
}

/* --- the operations, each on the store of its time --- */

static status do_prepare(struct object_store *self, struct str folder, struct diag *diag)
{
    struct opened *at = NULL;
    TRY(take(self, diag, &at));
    return done(self, at, at->store->ops->prepare(at->store, folder, diag));
}

static status do_read(struct object_store *self, struct str location, size_t size_max,
                      struct arena *arena, struct diag *diag, struct str *out)
{
    struct opened *at = NULL;
    TRY(take(self, diag, &at));
    return done(self, at, at->store->ops->read(at->store, location, size_max, arena, diag, out));
}

static status do_read_range(struct object_store *self, struct str location, uint64_t offset,
                            size_t size, struct arena *arena, struct diag *diag, struct str *out)
{
    struct opened *at = NULL;
    TRY(take(self, diag, &at));
    return done(self, at,
                at->store->ops->read_range(at->store, location, offset, size, arena, diag, out));
}

static status do_put(struct object_store *self, struct str location, struct object_source *source,
                     struct diag *diag)
{
    struct opened *at = NULL;
    TRY(take(self, diag, &at));
    return done(self, at, at->store->ops->put(at->store, location, source, diag));
}

static status do_put_new(struct object_store *self, struct str location,
                         struct object_source *source, struct diag *diag)
{
    struct opened *at = NULL;
    TRY(take(self, diag, &at));
    return done(self, at, at->store->ops->put_new(at->store, location, source, diag));
}

static status do_compose(struct object_store *self, struct str location,
                         const struct object_part *parts, size_t count, struct diag *diag)
{
    struct opened *at = NULL;
    TRY(take(self, diag, &at));
    return done(self, at, at->store->ops->compose(at->store, location, parts, count, diag));
}

static status do_take(struct object_store *self, struct str location, const char *path,
                      struct diag *diag)
{
    struct opened *at = NULL;
    TRY(take(self, diag, &at));
    return done(self, at, at->store->ops->take(at->store, location, path, diag));
}

static status do_fetch(struct object_store *self, struct str location, uint64_t size,
                       const char *path, struct diag *diag)
{
    struct opened *at = NULL;
    TRY(take(self, diag, &at));
    return done(self, at, at->store->ops->fetch(at->store, location, size, path, diag));
}

static status do_reclass(struct object_store *self, struct str location, struct str storage_class,
                         struct diag *diag)
{
    struct opened *at = NULL;
    TRY(take(self, diag, &at));
    return done(self, at, at->store->ops->reclass(at->store, location, storage_class, diag));
}

static status do_class_of(struct object_store *self, struct str location, struct arena *arena,
                          struct diag *diag, struct str *out)
{
    struct opened *at = NULL;
    TRY(take(self, diag, &at));
    return done(self, at, at->store->ops->class_of(at->store, location, arena, diag, out));
}

static status do_sync(struct object_store *self, const struct str *locations, size_t count,
                      struct diag *diag)
{
    struct opened *at = NULL;
    TRY(take(self, diag, &at));
    return done(self, at, at->store->ops->sync(at->store, locations, count, diag));
}

static status do_size(struct object_store *self, struct str location, struct diag *diag,
                      uint64_t *out)
{
    struct opened *at = NULL;
    TRY(take(self, diag, &at));
    return done(self, at, at->store->ops->size(at->store, location, diag, out));
}

static status do_remove(struct object_store *self, struct str location, struct diag *diag)
{
    struct opened *at = NULL;
    TRY(take(self, diag, &at));
    return done(self, at, at->store->ops->remove(at->store, location, diag));
}

static status do_remove_many(struct object_store *self, const struct str *locations, size_t count,
                             struct diag *diag)
{
    struct opened *at = NULL;
    TRY(take(self, diag, &at));
    return done(self, at, at->store->ops->remove_many(at->store, locations, count, diag));
}

static status do_list(struct object_store *self, struct str folder, struct str from,
                      struct arena *arena, struct diag *diag, struct object_page *out)
{
    struct opened *at = NULL;
    TRY(take(self, diag, &at));
    return done(self, at, at->store->ops->list(at->store, folder, from, arena, diag, out));
}

static void do_close(struct object_store *self)
{
    struct renewing_store *renewing = CONTAINER_OF(self, struct renewing_store, base);
    ASSERT(renewing->newest->users == 1);
    give(renewing, renewing->newest);
    renewing->source->close(renewing->source);
    pthread_mutex_destroy(&renewing->lock);
    mem_free(renewing);
}

static const struct object_store_ops renewing_store_ops = {.prepare = do_prepare,
                                                           .read = do_read,
                                                           .read_range = do_read_range,
                                                           .put = do_put,
                                                           .put_new = do_put_new,
                                                           .compose = do_compose,
                                                           .take = do_take,
                                                           .fetch = do_fetch,
                                                           .reclass = do_reclass,
                                                           .class_of = do_class_of,
                                                           .sync = do_sync,
                                                           .size = do_size,
                                                           .remove = do_remove,
                                                           .remove_many = do_remove_many,
                                                           .list = do_list,
                                                           .close = do_close};

status renewing_store_open(struct env *env, struct object_store *first, uint64_t until_ms,
                           struct renewing_store_source *source, struct diag *diag,
                           struct object_store **out)
{
    struct renewing_store *renewing = mem_zalloc(sizeof(*renewing));
    struct opened *opened = NULL;
    status result = wrap(first, until_ms, diag, &opened);
    if (is_ok(result) && renewing == NULL) {
        object_store_close(first);
        mem_free(opened);
        result = NO_MEMORY(diag);
    }
    if (!is_ok(result)) {
        source->close(source);
        mem_free(renewing);
        return result;
    }
    *renewing = (struct renewing_store){
        .base.ops = &renewing_store_ops, .env = env, .source = source, .newest = opened};
    pthread_mutex_init(&renewing->lock, NULL);
    renewing->renew_ms = time_to_renew(renewing, until_ms);
    *out = &renewing->base;
    return OK;
}
