/* SPDX-License-Identifier: Apache-2.0 */
/*
 * delayed_delete.c - a list of limited length, checked once in a second. Files of one table are
 * deleted together.
 */
#include "server/background/removal/delayed_delete.h"

#include "io/env/background.h"

enum { ITEMS_MAX = 65536, TOGETHER_MAX = 500 };

struct item {
    struct item *next;
    uint32_t warehouse;
    uint64_t table;
    uint64_t due_ns;
    size_t size;
    char location[];
};

struct delayed_delete {
    struct env *env;
    struct gate *gate;
    struct log *log;
    struct background background;
    struct item *items;
    size_t count;
};

void delayed_delete_add(struct delayed_delete *delayed, uint32_t warehouse, uint64_t table,
                        struct str location, uint64_t delay_ns)
{
    struct item *item = mem_zalloc(sizeof(*item) + location.size + 1);
    if (item == NULL)
        return;
    item->warehouse = warehouse;
    item->table = table;
    item->due_ns = delayed->env->ops->monotonic_ns(delayed->env) + delay_ns;
    item->size = location.size;
    memcpy(item->location, location.data, location.size);
    pthread_mutex_lock(&delayed->background.lock);
    bool has_room = delayed->count < ITEMS_MAX;
    if (has_room) {
        item->next = delayed->items;
        delayed->items = item;
        delayed->count++;
    }
    pthread_mutex_unlock(&delayed->background.lock);
    if (!has_room)
        mem_free(item);
}

/* Takes files that are due and of the same table. */
static struct item *take_due(struct delayed_delete *delayed, uint64_t now_ns)
{
    struct item *taken = NULL;
    size_t count = 0;
    pthread_mutex_lock(&delayed->background.lock);
    for (struct item **at = &delayed->items; *at != NULL && count < TOGETHER_MAX;) {
        struct item *item = *at;
        if (item->due_ns > now_ns || (taken != NULL && (taken->warehouse != item->warehouse ||
                                                        taken->table != item->table))) {
            at = &item->next;
            continue;
        }
        *at = item->next;
        item->next = taken;
        taken = item;
        count++;
    }
    ASSERT(count <= delayed->count);
    delayed->count -= count;
    pthread_mutex_unlock(&delayed->background.lock);
    return taken;
}

static void free_items(struct item *items)
{
    while (items != NULL) {
        struct item *next = items->next;
        mem_free(items);
        items = next;
    }
}

static void delete_together(struct delayed_delete *delayed, const struct item *items)
{
    struct str locations[TOGETHER_MAX];
    struct diag diag = {0};
    size_t count = 0;
    for (const struct item *item = items; item != NULL; item = item->next)
        locations[count++] = (struct str){item->location, item->size};
    ASSERT(count > 0 && count <= TOGETHER_MAX);
    const struct gate_order order = {items->warehouse, items->table, GATE_UNUSED_LIST};
    status result =
        gate_delete(delayed->gate, &order, locations, count, &diag, &(struct gate_outcome){0, 0});
    if (!is_ok(result) && result.code != STATUS_NOT_OWNER &&
        result.code != STATUS_NO_SUCH_WAREHOUSE)
        LOG(delayed->log, WARN, "sweep.failed",
            "files that are not needed could not be deleted, and stay as orphans",
            U64("files", count), TEXT("first", locations[0]),
            CSTR("why", diag_message(&diag, result.code)));
}

static void *delayed_delete_main(void *argument)
{
    struct delayed_delete *delayed = argument;
    while (background_pause(&delayed->background, UINT64_C(1000000000))) {
        uint64_t now_ns = delayed->env->ops->monotonic_ns(delayed->env);
        for (struct item *due; (due = take_due(delayed, now_ns)) != NULL; free_items(due))
            delete_together(delayed, due);
    }
    return NULL;
}

status delayed_delete_open(struct env *env, struct gate *gate, struct log *log, struct diag *diag,
                           struct delayed_delete **out)
{
    struct delayed_delete *delayed = mem_zalloc(sizeof(*delayed));
    if (delayed == NULL)
        return FAIL(diag, NOMEM, "could not start the removal of files");
    delayed->env = env;
    delayed->gate = gate;
    delayed->log = log;
    status result = background_start(&delayed->background, env, delayed_delete_main, delayed,
                                     "delayed-delete", diag);
    if (!is_ok(result)) {
        mem_free(delayed);
        return result;
    }
    *out = delayed;
    return OK;
}

void delayed_delete_close(struct delayed_delete *delayed)
{
    if (delayed == NULL)
        return;
    background_close(&delayed->background);
    free_items(delayed->items);
    mem_free(delayed);
}
