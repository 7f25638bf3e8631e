/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_bulk.c - the bulk thread: work that needs file access.
 *
 * It sends and receives the pieces of snapshots, and reads the log on disk for followers. So this
 * work never delays a heartbeat.
 */
#include "io/env/thread.h"
#include "io/env/wake.h"
#include "replica/node/node_internal.h"

/* --- its queue --- */

/* False: the queue is full, and the item has been freed. */
static bool push(struct node *node, struct node_bulk_item *item)
{
    struct node_bulk *bulk = &node->bulk;
    pthread_mutex_lock(&bulk->lock);
    bool full = bulk->bytes + item->size > NODE_BULK_BYTES_MAX;
    if (!full) {
        bulk->bytes += item->size;
        if (bulk->tail == NULL)
            bulk->head = item;
        else
            bulk->tail->next = item;
        bulk->tail = item;
        pthread_cond_signal(&bulk->wake);
    }
    pthread_mutex_unlock(&bulk->lock);
    if (full)
        mem_free(item); /* the node that waits for it asks again */
    return !full;
}

static void fetch_done(void *context, const char *name, status result, const char *why)
{
    struct node *node = context;
    struct str bytes = {name, name == NULL ? 0 : strlen(name) + 1};
    /* lacks_space needs no lock: only the bulk thread calls with a name or NOSPACE. */
    bool is_known = result.code == STATUS_NOSPACE && node->bulk.lacks_space;
    if (name != NULL || result.code == STATUS_NOSPACE)
        node->bulk.lacks_space = name == NULL;
    if (name == NULL && !is_known)
        LOG(node->log, WARN, "snapshot.fetch.failed", "a snapshot could not be fetched",
            CSTR("why", why));
    struct node_event *event = node__event(NODE_EVENT_FETCHED, bytes);
    if (event != NULL)
        event->result = result;
    if (node__post(node, event))
        node__wake(node);
}

void node__bulk_offer(struct node *node, uint64_t from, uint64_t index, uint64_t term)
{
    struct node_bulk_item *item = mem_zalloc(sizeof(*item));
    if (item != NULL)
        *item = (struct node_bulk_item){
            .kind = NODE_BULK_OFFER, .from = from, .index = index, .term = term};
    if (item == NULL || !push(node, item))
        fetch_done(node, NULL, (status){STATUS_NOMEM},
                   "no memory, or too many pieces of others are waiting");
}

/* Without memory the answer is lost: the core asks again. */
static void tell_read(struct node *node, const struct replica_log_wish *wish,
                      struct replica_log_piece *piece)
{
    struct node_event *event = node__event(NODE_EVENT_LOG_READ, (struct str){NULL, 0});
    if (event == NULL) {
        replica_log_piece_free(piece);
        return;
    }
    event->wish = *wish;
    event->piece = piece;
    (void)node__post(node, event);
}

void node__bulk_read_log(struct node *node, const struct replica_log_wish *wish)
{
    struct node_bulk_item *item = mem_zalloc(sizeof(*item));
    if (item != NULL)
        *item = (struct node_bulk_item){.kind = NODE_BULK_READ_LOG, .wish = *wish};
    if (item == NULL || !push(node, item))
        tell_read(node, wish, NULL);
}

void node__bulk_message(struct node *node, uint64_t from, struct str bytes)
{
    struct node_bulk_item *item = mem_alloc(sizeof(*item) + bytes.size);
    if (item == NULL || bytes.size == 0) {
        mem_free(item);
        return;
    }
    *item = (struct node_bulk_item){.from = from, .size = bytes.size};
    memcpy(item->bytes, bytes.data, bytes.size);
    (void)push(node, item);
}

/* --- the thread --- */

static bool fetch_send(void *context, uint64_t to, const struct str *parts, size_t part_count)
{
    struct node *node = context;
    return peer_transport_send(node->transport, to, PEER_BULK, parts, part_count);
}

static const struct fetch_ops fetch_ops = {.send = fetch_send, .done = fetch_done};

static void serve(struct node *node, const struct node_bulk_item *item, struct str body)
{
    struct arena arena;
    struct str answer;
    arena_init(&arena, allocator_heap(), 256 << 20);
    if (is_ok(fetch_serve(node->env, replica_snapshots_path(node->replica), body, &arena, NULL,
                          &answer)))
        (void)peer_transport_send(node->transport, item->from, PEER_BULK, &answer, 1);
    arena_deinit(&arena);
}

static void begin_fetch(struct node *node, const struct node_bulk_item *item, uint64_t now_ns)
{
    struct fetch_options options = {.env = node->env,
                                    .dir = replica_snapshots_path(node->replica),
                                    .reserve_bytes = node->options.disk_reserve_bytes,
                                    .rate_bytes = node->options.snapshot_rate_bytes};
    struct uuid cluster = replica_cluster(node->replica);
    memcpy(options.cluster_id, cluster.bytes, sizeof(options.cluster_id));
    if (node->bulk.fetch == NULL &&
        !is_ok(fetch_create(&options, &fetch_ops, node, NULL, &node->bulk.fetch))) {
        fetch_done(node, NULL, (status){STATUS_NOMEM}, "no memory");
        return;
    }
    fetch_begin(node->bulk.fetch, item->from, item->index, item->term, now_ns);
}

/* Under load the log thread holds wal_lock nearly all the time. With wal_turn this thread gets
 * wal_lock next. */
static void read_log(struct node *node, const struct replica_log_wish *wish)
{
    pthread_mutex_lock(&node->wal_turn);
    pthread_mutex_lock(&node->wal_lock);
    pthread_mutex_unlock(&node->wal_turn);
    struct replica_log_piece *piece = replica_log_read(node->replica, wish);
    pthread_mutex_unlock(&node->wal_lock);
    tell_read(node, wish, piece);
    node__settle(node, true);
}

static void handle(struct node *node, const struct node_bulk_item *item)
{
    uint64_t now_ns = node->env->ops->monotonic_ns(node->env);
    if (item->kind == NODE_BULK_OFFER) {
        begin_fetch(node, item, now_ns);
        return;
    }
    if (item->kind == NODE_BULK_READ_LOG) {
        read_log(node, &item->wish);
        return;
    }
    struct str body = {item->bytes + 1, item->size - 1};
    if (item->bytes[0] == FETCH_REQUEST && atomic_load(&node->has_log))
        serve(node, item, body);
    else if (item->bytes[0] == FETCH_CHUNK && node->bulk.fetch != NULL)
        fetch_receive(node->bulk.fetch, item->from, body, now_ns);
}

static struct node_bulk_item *wait_for_item(struct node *node, uint64_t until_ns, bool *out_stop)
{
    struct node_bulk *bulk = &node->bulk;
    const uint64_t second = UINT64_C(1000000000);
    until_ns = u64_min(until_ns, node->env->ops->monotonic_ns(node->env) + second);
    pthread_mutex_lock(&bulk->lock);
    if (bulk->head == NULL && !bulk->stop)
        (void)wake_wait(&bulk->wake, &bulk->lock, until_ns);
    struct node_bulk_item *item = bulk->head;
    if (item != NULL) {
        bulk->head = item->next;
        bulk->tail = bulk->head == NULL ? NULL : bulk->tail;
        bulk->bytes -= item->size;
    }
    *out_stop = bulk->stop;
    pthread_mutex_unlock(&bulk->lock);
    return item;
}

static void *bulk_main(void *argument)
{
    struct node *node = argument;
    bool stop = false;
    while (!stop) {
        uint64_t until_ns =
            node->bulk.fetch == NULL
                ? UINT64_MAX
                : fetch_tick(node->bulk.fetch, node->env->ops->monotonic_ns(node->env));
        struct node_bulk_item *item = wait_for_item(node, until_ns, &stop);
        if (item != NULL && !stop)
            handle(node, item);
        mem_free(item);
    }
    return NULL;
}

status node__bulk_start(struct node *node, struct diag *diag)
{
    if (thread_start(&node->bulk.thread, "bulk", bulk_main, node) != 0)
        return FAIL(diag, NOMEM, "could not start the bulk thread");
    node->bulk.started = true;
    return OK;
}

void node__bulk_stop(struct node *node)
{
    struct node_bulk *bulk = &node->bulk;
    if (!bulk->started)
        return;
    pthread_mutex_lock(&bulk->lock);
    bulk->stop = true;
    pthread_cond_signal(&bulk->wake);
    pthread_mutex_unlock(&bulk->lock);
    pthread_join(bulk->thread, NULL);
    bulk->started = false;
}

void node__bulk_release(struct node *node)
{
    struct node_bulk *bulk = &node->bulk;
    while (bulk->head != NULL) {
        struct node_bulk_item *item = bulk->head;
        bulk->head = item->next;
        mem_free(item);
    }
    fetch_destroy(bulk->fetch);
    bulk->fetch = NULL;
}
