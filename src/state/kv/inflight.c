/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inflight.c - a row map whose nodes also stand in a queue, ordered by the index of their last
 * write.
 *
 * F1  The queue holds exactly the nodes of the map, indexes ascending from oldest to newest:
 *     release pops from the old end and costs only what it removes.
 * F2  A node's key and value both belong to the newest entry that wrote the key, so nothing points
 *     into an entry whose index is released.
 * F3  Up to SPARE_MAX spare nodes are kept for the next batches. So memory shrinks again when fewer
 *     keys are in flight.
 */
#include "state/kv/inflight.h"

#include "state/kv/row_map.h"

enum { SPARE_MAX = 4096 };

struct entry {
    struct row_node row; /* first member, so a map node can be cast to its entry */
    uint64_t index;
    struct entry *older;
    struct entry *newer; /* in the spare list: the next spare */
};

struct kv_inflight {
    struct row_map map;
    struct row_reader reader;
    struct allocator *allocator;
    struct entry *oldest;
    struct entry *newest;
    struct entry *spare;
    size_t spare_count;
};

static struct entry *entry_of(struct row_node *node)
{
    return CONTAINER_OF(node, struct entry, row);
}

status kv_inflight_create(struct allocator *allocator, struct diag *diag, struct kv_inflight **out)
{
    struct kv_inflight *inflight = allocator->alloc(allocator, sizeof(*inflight));
    if (inflight == NULL)
        return NO_MEMORY(diag);
    *inflight = (struct kv_inflight){.allocator = allocator};
    kv__map_init(&inflight->map);
    kv__row_reader_init(&inflight->reader, &inflight->map, NULL);
    *out = inflight;
    return OK;
}

static void drop_spares(struct kv_inflight *inflight, size_t keep)
{
    while (inflight->spare_count > keep) {
        struct entry *entry = inflight->spare;
        inflight->spare = entry->newer;
        inflight->spare_count--;
        inflight->allocator->release(inflight->allocator, entry, sizeof(*entry));
    }
    ASSERT((inflight->spare == NULL) == (inflight->spare_count == 0));
}

void kv_inflight_destroy(struct kv_inflight *inflight)
{
    if (inflight == NULL)
        return;
    kv_inflight_clear(inflight);
    drop_spares(inflight, 0);
    inflight->allocator->release(inflight->allocator, inflight, sizeof(*inflight));
}

void kv_inflight_set_base(struct kv_inflight *inflight, struct kv_reader *base)
{
    ASSERT(base != &inflight->reader.reader);
    inflight->reader.base = base;
}

struct kv_reader *kv_inflight_reader(struct kv_inflight *inflight)
{
    return &inflight->reader.reader;
}

/* Allocates the nodes for a batch before it is added, so that adding it cannot fail half way. */
static bool reserve_spares(struct kv_inflight *inflight, size_t count)
{
    while (inflight->spare_count < count) {
        struct entry *entry = inflight->allocator->alloc(inflight->allocator, sizeof(*entry));
        if (entry == NULL)
            return false;
        entry->newer = inflight->spare;
        inflight->spare = entry;
        inflight->spare_count++;
    }
    return true;
}

static struct entry *take_spare(struct kv_inflight *inflight)
{
    struct entry *entry = inflight->spare;
    ASSERT(entry != NULL);
    inflight->spare = entry->newer;
    inflight->spare_count--;
    *entry = (struct entry){.index = 0};
    return entry;
}

static void queue_remove(struct kv_inflight *inflight, struct entry *entry)
{
    /* it stands in the queue: an entry that is removed twice would cut the queue */
    ASSERT((entry->older == NULL ? inflight->oldest : entry->older->newer) == entry);
    ASSERT((entry->newer == NULL ? inflight->newest : entry->newer->older) == entry);
    *(entry->older == NULL ? &inflight->oldest : &entry->older->newer) = entry->newer;
    *(entry->newer == NULL ? &inflight->newest : &entry->newer->older) = entry->older;
}

static void queue_append(struct kv_inflight *inflight, struct entry *entry, uint64_t index)
{
    /* The queue stays in index order, so that a release only looks at its old end (F1). */
    ASSERT(inflight->newest == NULL || inflight->newest->index <= index);
    entry->index = index;
    entry->older = inflight->newest;
    entry->newer = NULL;
    *(inflight->newest == NULL ? &inflight->oldest : &inflight->newest->newer) = entry;
    inflight->newest = entry;
}

static void add_write(struct kv_inflight *inflight, const struct kv_write *write, uint64_t index)
{
    struct row_path path;
    struct row_node *node = kv__map_find(&inflight->map, write->key, &path);
    struct entry *entry = node == NULL ? take_spare(inflight) : entry_of(node);
    if (node != NULL)
        queue_remove(inflight, entry);
    entry->row.key = write->key; /* the same bytes, but in the newer log entry (F2) */
    entry->row.value = write->value;
    entry->row.is_delete = write->is_delete;
    if (node == NULL)
        kv__map_link(&inflight->map, &path, &entry->row);
    queue_append(inflight, entry, index);
}

status kv_inflight_add(struct kv_inflight *inflight, struct str payload, uint64_t index,
                       struct diag *diag)
{
    struct kv_payload writes;
    struct kv_write write;
    bool found = true;
    ASSERT(inflight->newest == NULL || index >= inflight->newest->index);
    TRY(kv_payload_open(payload, diag, &writes));
    if (!reserve_spares(inflight, writes.left))
        return NO_MEMORY(diag);
    while (is_ok(kv_payload_next(&writes, diag, &write, &found)) && found)
        add_write(inflight, &write, index);
    ASSERT(!found); /* this process has written the payload, so it can be read */
    return OK;
}

void kv_inflight_release(struct kv_inflight *inflight, uint64_t up_to_index)
{
    while (inflight->oldest != NULL && inflight->oldest->index <= up_to_index) {
        struct entry *entry = inflight->oldest;
        queue_remove(inflight, entry);
        kv__map_unlink(&inflight->map, &entry->row);
        entry->newer = inflight->spare;
        inflight->spare = entry;
        inflight->spare_count++;
    }
    /* The queue and the map hold the same entries, so they become empty together (F1). */
    ASSERT((inflight->oldest == NULL) == (inflight->map.count == 0));
    drop_spares(inflight, SPARE_MAX);
}

void kv_inflight_clear(struct kv_inflight *inflight)
{
    kv_inflight_release(inflight, UINT64_MAX);
    ASSERT(inflight->map.count == 0);
}

size_t kv_inflight_count(const struct kv_inflight *inflight)
{
    return inflight->map.count;
}
