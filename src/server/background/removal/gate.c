/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gate.c - see gate.h.
 */
#include "server/background/removal/gate.h"

enum { ARENA_BYTES = 64 << 20 };

struct gate {
    struct node *node;
    struct stores *stores;
};

status gate_open(struct env *env, struct node *node, struct stores *stores,
                 const struct catalog_options *options, struct log *log, struct diag *diag,
                 struct gate **out)
{
    struct gate *gate = mem_zalloc(sizeof(*gate));
    (void)env, (void)options, (void)log;
    if (gate == NULL)
        return FAIL(diag, NOMEM, "could not open the gate for deletions");
    *gate = (struct gate){node, stores};
    *out = gate;
    return OK;
}

void gate_close(struct gate *gate)
{
    mem_free(gate);
}

status gate_check(struct gate *gate, const struct gate_order *order, struct diag *diag)
{
    (void)gate, (void)order, (void)diag;
    return OK;
}

status gate_find_holder(struct gate *gate, const struct gate_order *order, const struct str *files,
                        size_t count, struct arena *arena, struct diag *diag,
                        struct str *out_holder)
{
    (void)gate, (void)order, (void)files, (void)count, (void)arena, (void)diag;
    *out_holder = STR("");
    return OK;
}

status gate_delete(struct gate *gate, const struct gate_order *order, const struct str *files,
                   size_t count, struct diag *diag, struct gate_outcome *ret_outcome)
{
    struct kv_snapshot *snapshot = NULL;
    struct object_store *store = NULL;
    struct arena arena;
    TRY(node_read_own(gate->node, diag, &snapshot));
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    status result =
        stores_get_by_id(gate->stores, &snapshot->reader, &arena, order->warehouse, diag, &store);
    arena_deinit(&arena);
    kv_snapshot_close(snapshot);
    TRY(result);
    TRY(store->ops->remove_many(store, files, count, diag));
    ret_outcome->removed += count;
    return OK;
}
