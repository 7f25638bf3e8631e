/* SPDX-License-Identifier: Apache-2.0 */
/*
 * watch_hub.c - finds the watchers of each change.
 *
 * Watchers of the same range share one span. An advance first marks the spans that its changes hit,
 * and then visits the watchers of each such span once. So its cost does not grow with the number of
 * changes times the number of watchers.
 */
#include "base/hash.h"
#include "state/etcd/watch_internal.h"

enum { ADVANCE_ROWS = 4096 };

void hub__lock(struct watch_hub *hub, bool is_locked)
{
    if (hub->lock != NULL)
        hub->lock(hub, is_locked);
}

/* --- the tree --- */

static int end_order(struct str a, struct str b)
{
    if (a.size == 0 || b.size == 0)
        return (a.size == 0) - (b.size == 0);
    return str_cmp(a, b);
}

static int span_order(const struct watch_span *a, const struct watch_span *b)
{
    int order = str_cmp(a->key, b->key);
    return order != 0 ? order : end_order(a->end, b->end);
}

static struct watch_span *refreshed(struct watch_span *span)
{
    span->furthest = span;
    for (int side = 0; side < 2; side++) {
        const struct watch_span *child = span->children[side];
        if (child != NULL && end_order(child->furthest->end, span->furthest->end) > 0)
            span->furthest = child->furthest;
    }
    return span;
}

static struct watch_span *inserted(struct watch_span *root, struct watch_span *span)
{
    if (root == NULL)
        return refreshed(span);
    int side = span_order(span, root) > 0;
    struct watch_span *child = inserted(root->children[side], span);
    root->children[side] = child;
    if (child->priority <= root->priority)
        return refreshed(root);
    root->children[side] = child->children[!side];
    child->children[!side] = refreshed(root);
    return refreshed(child);
}

static struct watch_span *joined(struct watch_span *left, struct watch_span *right)
{
    if (left == NULL || right == NULL)
        return left == NULL ? right : left;
    if (left->priority > right->priority) {
        left->children[1] = joined(left->children[1], right);
        return refreshed(left);
    }
    right->children[0] = joined(left, right->children[0]);
    return refreshed(right);
}

static struct watch_span *without(struct watch_span *root, const struct watch_span *span)
{
    if (root == span)
        return joined(root->children[0], root->children[1]);
    int side = span_order(span, root) > 0;
    root->children[side] = without(root->children[side], span);
    return refreshed(root);
}

static struct watch_span *find(struct watch_span *root, const struct watch_span *like)
{
    for (int order; root != NULL && (order = span_order(like, root)) != 0;)
        root = root->children[order > 0];
    return root;
}

/* --- watchers --- */

static void *take(struct watch_hub *hub, size_t size)
{
    void *memory =
        size > hub->bytes_max - hub->bytes ? NULL : hub->allocator->alloc(hub->allocator, size);
    hub->bytes += memory == NULL ? 0 : size;
    return memory;
}

static void give_back(struct watch_hub *hub, void *memory, size_t size)
{
    hub->bytes -= size;
    hub->allocator->release(hub->allocator, memory, size);
}

/* The range of one key ends at the same bytes and a zero byte. */
static struct watch_span *span_for(struct watch_hub *hub, struct str key, struct str range_end)
{
    size_t size = sizeof(struct watch_span) + key.size + 1 + range_end.size;
    struct watch_span *span = take(hub, size);
    if (span == NULL)
        return NULL;
    char *text = (char *)(span + 1);
    memcpy(text, key.data, key.size);
    text[key.size] = 0;
    *span = (struct watch_span){.key = {text, key.size},
                                .end = {text, key.size + 1},
                                .is_one_key = range_end.size == 0,
                                .size = size};
    if (!span->is_one_key) {
        span->end.data = memcpy(text + key.size + 1, range_end.data, range_end.size);
        span->end.size = range__is_all_above(range_end) ? 0 : range_end.size;
    }
    struct watch_span *present = find(hub->root, span);
    if (present != NULL) {
        give_back(hub, span, size);
        return present;
    }
    span->priority = hash128(key, ++hub->span_serial).low;
    ring_init(&span->watchers);
    hub->root = inserted(hub->root, span);
    return span;
}

/* True: it is the first note of its stream. */
static bool note(struct watcher *watcher, struct watch_interval hit)
{
    struct ring *noted = &watcher->stream->noted;
    if (hit.last < watcher->start || hit.last < hit.first)
        return false;
    watcher->note.last = hit.last;
    if (ring_is_linked(&watcher->in_noted))
        return false;
    watcher->note.first = hit.first > watcher->start ? hit.first : watcher->start;
    ring_append(noted, &watcher->in_noted);
    return noted->next == &watcher->in_noted;
}

struct watcher *hub__add(struct watch_hub *hub, const struct watcher *model, struct str key,
                         struct str range_end, int64_t newest)
{
    hub__lock(hub, true);
    struct watcher *watcher = take(hub, sizeof(*watcher));
    struct watch_span *span = watcher == NULL ? NULL : span_for(hub, key, range_end);
    if (span != NULL) {
        if (hub->watcher_count++ == 0 && hub->position < newest)
            hub->position = newest; /* a hub without watchers does not follow the changes */
        *watcher = *model;
        watcher->span = span;
        ring_append(&span->watchers, &watcher->in_span);
        if (note(watcher, (struct watch_interval){watcher->start, hub->position}))
            watcher->stream->ops->wake(watcher->stream);
    } else if (watcher != NULL) {
        give_back(hub, watcher, sizeof(*watcher));
    }
    hub__lock(hub, false);
    return span == NULL ? NULL : watcher;
}

void hub__remove(struct watch_hub *hub, struct watcher *watcher)
{
    struct watch_span *span = watcher->span;
    hub__lock(hub, true);
    ring_remove(&watcher->in_span);
    ring_remove(&watcher->in_noted);
    give_back(hub, watcher, sizeof(*watcher));
    hub->watcher_count--;
    if (ring_is_empty(&span->watchers)) {
        hub->root = without(hub->root, span);
        give_back(hub, span, span->size);
    }
    hub__lock(hub, false);
}

/* --- changes --- */

struct hits {
    struct watch_span *first;
    struct watch_span **end;
};

static void hit(struct hits *hits, struct watch_span *span, struct watch_interval revisions)
{
    if (span->hit.first == 0) {
        span->hit.first = revisions.first;
        span->hit_next = NULL;
        *hits->end = span;
        hits->end = &span->hit_next;
    }
    span->hit.last = revisions.last;
}

static void hit_key(struct hits *hits, struct watch_span *span, const struct keyspace_kv *kv)
{
    for (; span != NULL; span = span->children[1]) {
        struct str furthest = span->furthest->end;
        if (furthest.size > 0 && str_cmp(furthest, kv->key) <= 0)
            return;
        hit_key(hits, span->children[0], kv);
        if (str_cmp(span->key, kv->key) > 0)
            return;
        if (span__has(span, kv->key))
            hit(hits, span, (struct watch_interval){kv->mod_revision, kv->mod_revision});
    }
}

static void hit_all(struct hits *hits, struct watch_span *span, struct watch_interval revisions)
{
    for (; span != NULL; span = span->children[1]) {
        hit_all(hits, span->children[0], revisions);
        hit(hits, span, revisions);
    }
}

/* After a failure the hits may reach into a revision that the next advance reads again. */
static void note_all(const struct hits *hits, int64_t position)
{
    for (struct watch_span *span = hits->first; span != NULL; span = span->hit_next) {
        span->hit.last = span->hit.last < position ? span->hit.last : position;
        for (struct ring *at = span->watchers.next; at != &span->watchers; at = at->next) {
            struct watcher *watcher = CONTAINER_OF(at, struct watcher, in_span);
            if (note(watcher, span->hit))
                watcher->stream->ops->wake(watcher->stream);
        }
        span->hit.first = 0;
    }
}

static status read_changes(struct watch_hub *hub, struct keyspace_context *context,
                           struct kv_cursor *cursor, int64_t newest, struct hits *hits)
{
    for (uint32_t rows = 0;; rows++) {
        struct keyspace_change change;
        bool found = false;
        TRY(rows__changes_next(context, cursor, &change, &found));
        hub->position = found ? change.kv.mod_revision - 1 : newest;
        if (!found || (rows >= ADVANCE_ROWS && change.kv.sub == 0))
            return OK;
        hit_key(hits, hub->root, &change.kv);
    }
}

static status advance(struct watch_hub *hub, struct keyspace_context *context,
                      const struct keyspace_revisions *state, struct hits *hits)
{
    struct kv_cursor *cursor = NULL;
    if (hub->position + 1 < state->kept) { /* any watcher may have missed a change */
        if (KEYSPACE_BUG != 305)
            hit_all(hits, hub->root, (struct watch_interval){hub->position + 1, state->kept - 1});
        hub->position = state->kept - 1;
    }
    if (hub->root == NULL || hub->position >= state->newest)
        return OK;
    TRY(rows__changes_open(context, hub->position + 1, state->newest, &cursor));
    status result = read_changes(hub, context, cursor, state->newest, hits);
    kv_close(cursor);
    return result;
}

status watch_hub_advance(struct watch_hub *hub, struct keyspace_context *context, bool *out_more)
{
    struct keyspace_revisions state;
    struct hits hits = {NULL, &hits.first};
    TRY(keyspace_revisions(context->view, context->diag, &state));
    hub__lock(hub, true);
    status result = advance(hub, context, &state, &hits);
    note_all(&hits, hub->position);
    *out_more = hub->root != NULL && hub->position < state.newest;
    hub__lock(hub, false);
    return result;
}
