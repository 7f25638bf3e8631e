/* SPDX-License-Identifier: Apache-2.0 */
/*
 * peer_node.c - which connections lead to which node, when it is up, when it is lost; and sending.
 *
 * I1  A node is up only while it has a CONTROL connection; on_lost and on_connected are called
 *     where `is_up` changes, except when a goodbye clears it.
 * I2  All connections of a node belong to one start of it. A newer start ends those of the older
 *     one.
 * I3  The end of a connection is no loss if a newer one of its channel and direction exists: after
 *     a reconnect, the end of the old connection may be noticed late.
 * I4  Lists change on the transport's thread, under the transport's lock; so that thread reads them
 *     without it, and senders with it.
 */
#include "io/net/peer/peer_internal.h"

const char *peer_loss_text(enum peer_loss loss)
{
    switch (loss) {
    case PEER_LOSS_CLOSED: return "closed by the other side";
    case PEER_LOSS_TIMED_OUT: return "no answer";
    case PEER_LOSS_BROKEN: return "damaged bytes";
    case PEER_LOSS_RESTARTED: return "restarted";
    }
    return "?";
}

static struct peer_node *find(struct peer_transport *transport, uint64_t id)
{
    struct peer_node *node = transport->nodes;
    while (node != NULL && node->id != id)
        node = node->next;
    return node;
}

bool peer__node_is_newer(struct peer_transport *transport, uint64_t id, uint64_t start)
{
    const struct peer_node *node = find(transport, id);
    return node != NULL && node->start > start;
}

static void lost(struct peer_transport *transport, const struct peer_info *info,
                 enum peer_loss loss)
{
    PEER_COUNT(transport, lost, 1);
    metric_add(transport->metrics, METRIC_PEER_LOST, metric_labels(0, 0, 0), 1);
    LOG(transport->log, INFO, "peer.lost", "the connection to a node is lost",
        CSTR("peer", info->name), CSTR("why", peer_loss_text(loss)));
    if (transport->handlers.on_lost != NULL)
        transport->handlers.on_lost(transport->context, info, loss);
}

static void unroute(struct peer_node *node, struct peer_conn *conn)
{
    struct peer_conn **at = &node->conns;
    while (*at != conn)
        at = &(*at)->route_next;
    (void)pthread_mutex_lock(&conn->transport->lock);
    *at = conn->route_next;
    (void)pthread_mutex_unlock(&conn->transport->lock);
    conn->route_next = NULL;
    conn->node = NULL;
}

static void forget(struct peer_transport *transport, struct peer_node *node)
{
    struct peer_node **at = &transport->nodes;
    while (*at != node)
        at = &(*at)->next;
    (void)pthread_mutex_lock(&transport->lock);
    *at = node->next;
    (void)pthread_mutex_unlock(&transport->lock);
    mem_free(node);
}

static bool has_control(const struct peer_node *node)
{
    for (const struct peer_conn *conn = node->conns; conn != NULL; conn = conn->route_next)
        if (conn->channel == PEER_CONTROL)
            return true;
    return false;
}

static bool is_superseded(const struct peer_node *node, const struct peer_conn *by)
{
    for (const struct peer_conn *conn = node->conns; conn != NULL; conn = conn->route_next)
        if (conn->channel == by->channel && conn->was_dialed == by->was_dialed &&
            conn->sequence > by->sequence)
            return true;
    return false;
}

static void set_up(struct peer_transport *transport, struct peer_node *node, bool is_up)
{
    if (node->is_up == is_up)
        return;
    node->is_up = is_up;
    metric_gauge_add(transport->metrics, METRIC_PEER_CONNECTED, metric_labels(0, 0, 0),
                     is_up ? 1 : -1);
}

void peer__node_remove(struct peer_conn *conn, enum peer_end end)
{
    struct peer_transport *transport = conn->transport;
    struct peer_node *node = conn->node;
    unroute(node, conn);
    bool is_loss = conn->channel == PEER_CONTROL && end < PEER_END_GOODBYE && node->is_up &&
                   !is_superseded(node, conn);
    if (is_loss || !has_control(node))
        set_up(transport, node, false);
    if (node->conns == NULL)
        forget(transport, node);
    if (is_loss)
        lost(transport, &conn->info, (enum peer_loss)end);
}

/* Closes the connections of the older start before any handler is called for the newer one. */
static void end_older_start(struct peer_transport *transport, struct peer_node *node,
                            uint64_t start)
{
    struct peer_info info = node->conns->info;
    bool was_up = node->is_up;
    LOG(transport->log, DEBUG, "peer.restarted", "a node was restarted", CSTR("peer", info.name),
        U64("start", start));
    while (node->conns->route_next != NULL)
        peer__conn_close(node->conns, PEER_END_OWN);
    peer__conn_close(node->conns, PEER_END_OWN); /* frees the node, too */
    if (was_up)
        lost(transport, &info, PEER_LOSS_RESTARTED);
}

static struct peer_node *node_for(struct peer_transport *transport, const struct peer_info *info)
{
    struct peer_node *node = find(transport, info->node_id);
    if (node != NULL && node->start != info->start) {
        end_older_start(transport, node, info->start);
        node = NULL;
    }
    if (node != NULL)
        return node;
    node = mem_zalloc(sizeof(*node));
    if (node == NULL)
        return NULL;
    node->id = info->node_id;
    node->start = info->start;
    (void)pthread_mutex_lock(&transport->lock);
    node->next = transport->nodes;
    transport->nodes = node;
    (void)pthread_mutex_unlock(&transport->lock);
    return node;
}

void peer__node_add(struct peer_conn *conn)
{
    struct peer_transport *transport = conn->transport;
    struct peer_info info = conn->info;
    struct peer_node *node = node_for(transport, &info);
    if (node == NULL) {
        peer__conn_close(conn, PEER_END_OWN);
        return;
    }
    conn->node = node;
    (void)pthread_mutex_lock(&transport->lock);
    conn->route_next = node->conns;
    node->conns = conn;
    (void)pthread_mutex_unlock(&transport->lock);
    if (!conn->was_dialed)
        peer__dials_hurry(transport, &info);
    if (conn->channel != PEER_CONTROL || node->is_up)
        return;
    set_up(transport, node, true);
    LOG(transport->log, INFO, "peer.connected", "a node is connected", CSTR("peer", info.name),
        CSTR("address", conn->address), U64("wire_version", info.version),
        FLAG("tls", transport->tls != NULL));
    if (transport->handlers.on_connected != NULL)
        transport->handlers.on_connected(transport->context, &info);
}

/* --- sending: any thread --- */

/* Prefers a connection that this node dialed, so that one connection carries all messages. */
static struct peer_conn *route(struct peer_transport *transport, uint64_t id,
                               enum peer_channel channel)
{
    struct peer_conn *best = NULL;
    (void)pthread_mutex_lock(&transport->lock);
    const struct peer_node *node = find(transport, id);
    for (struct peer_conn *conn = node == NULL ? NULL : node->conns; conn != NULL;
         conn = conn->route_next)
        if (conn->channel == channel && (best == NULL || (conn->was_dialed && !best->was_dialed)))
            best = conn;
    if (best != NULL)
        peer__conn_ref(best);
    (void)pthread_mutex_unlock(&transport->lock);
    return best;
}

bool peer_transport_is_connected(struct peer_transport *transport, uint64_t node_id,
                                 enum peer_channel channel)
{
    struct peer_conn *conn = route(transport, node_id, channel);
    if (conn != NULL)
        peer__conn_unref(conn);
    return conn != NULL;
}

static bool drop(struct peer_transport *transport, enum peer_drop reason)
{
    switch (reason) {
    case PEER_DROP_UNCONNECTED: PEER_COUNT(transport, dropped_unconnected, 1); break;
    case PEER_DROP_FULL: PEER_COUNT(transport, dropped_full, 1); break;
    case PEER_DROP_TOO_LARGE: PEER_COUNT(transport, dropped_too_large, 1); break;
    }
    metric_add(transport->metrics, METRIC_PEER_DROPPED, metric_labels(reason, 0, 0), 1);
    return false;
}

static bool count_sent(struct peer_transport *transport, enum peer_sent sent, size_t size)
{
    if (sent != PEER_SENT)
        (void)uv_async_send(&transport->wakeup); /* the loop handles the rest, or the failure */
    if (sent == PEER_SENT_FULL)
        return drop(transport, PEER_DROP_FULL);
    if (sent == PEER_SENT_CLOSED)
        return drop(transport, PEER_DROP_UNCONNECTED);
    if (sent == PEER_SENT_QUEUED)
        PEER_COUNT(transport, queued_messages, 1);
    PEER_COUNT(transport, sent_messages, 1);
    PEER_COUNT(transport, sent_bytes, size);
    metric_add(transport->metrics, METRIC_PEER_MESSAGES, metric_labels(PEER_WRITE, 0, 0), 1);
    metric_add(transport->metrics, METRIC_PEER_BYTES, metric_labels(PEER_WRITE, 0, 0), size);
    return true;
}

bool peer_transport_send(struct peer_transport *transport, uint64_t node_id,
                         enum peer_channel channel, const struct str *parts, size_t count)
{
    size_t max = channel == PEER_BULK ? PEER_BULK_FRAME_MAX : PEER_CONTROL_FRAME_MAX;
    size_t size = 0;
    for (size_t i = 0; i < count; i++)
        size += parts[i].size;
    if (size > max)
        return drop(transport, PEER_DROP_TOO_LARGE);
    struct peer_conn *conn = route(transport, node_id, channel);
    if (conn == NULL)
        return drop(transport, PEER_DROP_UNCONNECTED);
    enum peer_sent sent = peer__conn_send(conn, PEER_FRAME_MESSAGE, parts, count);
    peer__conn_unref(conn);
    return count_sent(transport, sent, size);
}
