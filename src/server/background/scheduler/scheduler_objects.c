/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scheduler_objects.c - the leader counts the warehouses, namespaces, tables and views.
 *
 * No row has these numbers, so the names are counted. The pause after a count grows with the
 * names: a million are counted every 100 seconds.
 */
#include "server/background/scheduler/scheduler_internal.h"
#include "state/catalog/warehouse/warehouse.h"
#include "state/kv/keys.h"

static const uint64_t pause_ns_min = UINT64_C(2000000000);
static const uint64_t pause_ns_max = UINT64_C(600000000000);
enum { PAUSE_NS_EACH = 100000 };

static status count_names(struct kv_reader *view, const struct key *prefix, struct diag *diag,
                          int64_t *count)
{
    struct arena arena;
    struct kv_cursor *cursor;
    arena_init(&arena, allocator_heap(), SCHEDULER_ARENA_BYTES);
    status result = kv_scan_prefix(view, &arena, key_str(prefix), diag, &cursor);
    if (is_ok(result)) {
        for (bool found = true; is_ok(result) && found; *count += found) {
            struct str key;
            struct str value;
            result = kv_next(cursor, diag, &key, &value, &found);
        }
        kv_close(cursor);
    }
    arena_deinit(&arena);
    return result;
}

status scheduler__count_objects(struct scheduler *scheduler, struct kv_snapshot *snapshot,
                                struct arena *arena, struct diag *diag)
{
    /* In the order of LABEL_OBJECT_KIND, behind the warehouses. */
    static const enum key_kind kinds[] = {KEY_NAMESPACE, KEY_TABLE_NAME, KEY_VIEW_NAME};
    uint64_t begun_ns = scheduler->env->ops->monotonic_ns(scheduler->env);
    int64_t counts[1 + COUNTOF(kinds)] = {0};
    struct catalog_warehouse *warehouses;
    size_t count;
    if (begun_ns < scheduler->objects_due_ns)
        return OK;
    scheduler->objects_due_ns = begun_ns + pause_ns_max; /* if it fails */
    TRY(catalog_warehouse_list(&snapshot->reader, arena, diag, &warehouses, &count));
    counts[0] = (int64_t)count;
    for (size_t i = 0; i < count; i++) {
        for (size_t kind = 0; kind < COUNTOF(kinds); kind++) {
            struct key prefix = key_in((uint32_t)warehouses[i].id, kinds[kind]);
            TRY(count_names(&snapshot->reader, &prefix, diag, &counts[1 + kind]));
        }
    }
    for (uint32_t kind = 0; kind < COUNTOF(counts); kind++)
        metric_set(scheduler->metrics, METRIC_CATALOG_OBJECTS, metric_labels(kind, 0, 0),
                   counts[kind]);
    uint64_t pause_ns = (uint64_t)(counts[1] + counts[2] + counts[3]) * PAUSE_NS_EACH;
    scheduler->objects_due_ns = begun_ns + u64_min(u64_max(pause_ns, pause_ns_min), pause_ns_max);
    return OK;
}

void scheduler__forget_objects(struct scheduler *scheduler)
{
    if (scheduler->objects_due_ns != 0)
        metric_forget(scheduler->metrics, METRIC_CATALOG_OBJECTS);
    scheduler->objects_due_ns = 0;
}
