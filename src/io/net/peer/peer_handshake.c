/* SPDX-License-Identifier: Apache-2.0 */
/*
 * peer_handshake.c - identifies the other side, and decides whether to accept it.
 *
 *     dialer                    dialed
 *     HELLO  ------------------>  checks, on_hello
 *     checks, on_hello  <-------  WELCOME
 *     READY  ------------------>  open        (messages may follow READY at once)
 *
 * Either side may answer REFUSE with a reason and close. The checks, in this order: it is not this
 * node itself; it is the wanted node; both are in one cluster, or one of them is fresh; there is a
 * common version; the certificate names the node; no newer start of the node is connected. If
 * another node now has the address of a lost one, it has another id and is not accepted in its
 * place. But if it has the same name and no cluster yet, it is the lost node with an empty disk. It
 * is accepted with its new id, because the node that looks for the old one may be the only one that
 * can add it to the cluster.
 */
#include "io/net/peer/peer_internal.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

struct reason {
    char text[PEER_REASON_MAX + 1];
};

/* --- refusing --- */

static void refuse(struct peer_conn *conn, const struct reason *reason)
{
    struct str part = str_from(reason->text);
    peer__refused(conn, reason->text);
    (void)peer__conn_send(conn, PEER_FRAME_REFUSE, &part, 1);
    peer__conn_close(conn, PEER_END_OWN);
}

/* The other side's text is logged, so only printable characters stay. */
static void was_refused(struct peer_conn *conn, struct str said)
{
    struct reason reason;
    char words[PEER_REASON_MAX / 2];
    size_t size = u64_min(said.size, sizeof(words) - 1);
    for (size_t i = 0; i < size; i++)
        words[i] = said.data[i] < ' ' || said.data[i] > '~' ? '?' : said.data[i];
    words[size] = 0;
    (void)snprintf(reason.text, sizeof(reason.text), "the other side refuses: %s", words);
    peer__refused(conn, reason.text);
    peer__conn_close(conn, PEER_END_OWN);
}

/* --- this side's hello --- */

struct uuid peer__cluster(struct peer_transport *transport)
{
    (void)pthread_mutex_lock(&transport->lock);
    struct uuid cluster = transport->cluster;
    (void)pthread_mutex_unlock(&transport->lock);
    return cluster;
}

static void fill_hello(struct peer_conn *conn, struct peer_hello *out)
{
    struct peer_transport *transport = conn->transport;
    struct peer_info *info = &out->info;
    *out = (struct peer_hello){.channel = conn->channel};
    info->node_id = transport->config.node_id;
    info->start = transport->start;
    info->cluster = peer__cluster(transport);
    info->version_min = transport->config.version_min;
    info->version_max = transport->config.version_max;
    info->version = conn->info.version;
    memcpy(info->name, transport->name, sizeof(info->name));
    memcpy(info->peer_address, transport->peer_address, sizeof(info->peer_address));
    memcpy(info->api_address, transport->api_address, sizeof(info->api_address));
    if (conn->dial != NULL) {
        out->target_id = conn->dial->id;
        memcpy(out->target_name, conn->dial->name, sizeof(out->target_name));
    }
}

static void say_hello(struct peer_conn *conn, enum peer_frame_kind kind)
{
    struct peer_hello hello;
    char bytes[PEER_HELLO_MAX];
    fill_hello(conn, &hello);
    struct str part = {bytes, peer_hello_write(&hello, bytes)};
    conn->said = hello.info.cluster;
    conn->has_said = true;
    (void)peer__conn_send(conn, kind, &part, 1);
}

/* --- the checks --- */

static bool deny(struct reason *reason, const char *format, ...) TN_PRINTF(2, 3);
static bool deny(struct reason *reason, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reason->text, sizeof(reason->text), format, arguments);
    va_end(arguments);
    return false;
}

static bool check_identity(struct peer_conn *conn, const struct peer_hello *hello,
                           struct reason *reason)
{
    struct peer_transport *transport = conn->transport;
    const struct peer_info *info = &hello->info;
    if (info->node_id == transport->config.node_id)
        return deny(reason, "node %s (%016" PRIx64 ") is connected to itself, or was copied",
                    info->name, info->node_id);
    if (conn->dial == NULL) {
        static const struct uuid none = {{0}};
        struct uuid own = peer__cluster(transport);
        bool is_fresh = memcmp(&own, &none, sizeof(own)) == 0;
        if (!peer__is_meant(hello->target_id, hello->target_name, transport->config.node_id,
                            transport->name, is_fresh))
            return deny(reason, "%s wants node %s (%016" PRIx64 "), this is %s (%016" PRIx64 ")",
                        info->name, hello->target_name, hello->target_id, transport->name,
                        transport->config.node_id);
        return true;
    }
    if (!peer__is_meant(conn->dial->id, conn->dial->name, info->node_id, info->name,
                        info->is_fresh))
        return deny(reason, "wanted node %s (%016" PRIx64 "), found %s (%016" PRIx64 ") there",
                    conn->dial->name, conn->dial->id, info->name, info->node_id);
    if (hello->channel != conn->channel)
        return deny(reason, "%s answered for another channel", info->name);
    return true;
}

static bool check_cluster(struct peer_conn *conn, const struct peer_info *info,
                          struct reason *reason)
{
    struct uuid own = peer__cluster(conn->transport);
    static const struct uuid none = {{0}};
    char own_text[UUID_TEXT_SIZE];
    char other_text[UUID_TEXT_SIZE];
    if (info->is_fresh || memcmp(&own, &none, sizeof(own)) == 0 ||
        memcmp(&own, &info->cluster, sizeof(own)) == 0)
        return true;
    uuid_format(own, own_text);
    uuid_format(info->cluster, other_text);
    return deny(reason, "node %s belongs to cluster %.36s, node %s to %.36s", info->name,
                other_text, conn->transport->name, own_text);
}

static bool check_version(struct peer_conn *conn, struct peer_info *info, struct reason *reason)
{
    const struct peer_config *own = &conn->transport->config;
    uint8_t low = (uint8_t)u64_max(own->version_min, info->version_min);
    uint8_t high = (uint8_t)u64_min(own->version_max, info->version_max);
    if (low > high)
        return deny(reason,
                    "node %s speaks wire versions %u to %u, node %s %u to %u: upgrade one release "
                    "at a time",
                    info->name, (unsigned)info->version_min, (unsigned)info->version_max,
                    conn->transport->name, (unsigned)own->version_min, (unsigned)own->version_max);
    info->version = high;
    return true;
}

static bool check_certificate(struct peer_conn *conn, const struct peer_info *info,
                              struct reason *reason)
{
    char other[TLS_NAME_SIZE];
    if (conn->tls == NULL)
        return true;
    (void)pthread_mutex_lock(&conn->lock);
    bool fits = tls_fits_node(conn->tls, info->name, other, sizeof(other));
    bool may_serve = tls_other_may_serve(conn->tls);
    (void)pthread_mutex_unlock(&conn->lock);
    /* The cluster's authority may also sign for clients, and their certificates name no node. */
    if (!may_serve)
        return deny(reason, "node %s has the certificate of a client; it needs a node's",
                    info->name);
    return fits || deny(reason, "node %s has the certificate of node %.63s; it needs its own",
                        info->name, other);
}

static bool check_start(struct peer_conn *conn, const struct peer_info *info, struct reason *reason)
{
    return !peer__node_is_newer(conn->transport, info->node_id, info->start) ||
           deny(reason, "node %s has been restarted, or two nodes have its id", info->name);
}

static bool ask_owner(struct peer_conn *conn, const struct peer_info *info, struct reason *reason)
{
    struct peer_transport *transport = conn->transport;
    if (transport->handlers.on_hello == NULL)
        return true;
    (void)snprintf(reason->text, sizeof(reason->text), "node %s is not accepted here", info->name);
    return transport->handlers.on_hello(transport->context, info, reason->text,
                                        sizeof(reason->text));
}

/* The cluster is checked again at the end, because on_hello may have made this fresh node join
 * one. */
static bool accept_hello(struct peer_conn *conn, struct str payload)
{
    struct peer_hello hello;
    struct reason reason;
    if (!peer_hello_read(payload, &hello)) {
        (void)deny(&reason, "its handshake cannot be read");
        refuse(conn, &reason);
        return false;
    }
    conn->info = hello.info;
    if (conn->dial == NULL)
        conn->channel = hello.channel;
    if (check_identity(conn, &hello, &reason) && check_cluster(conn, &hello.info, &reason) &&
        check_version(conn, &conn->info, &reason) &&
        check_certificate(conn, &hello.info, &reason) && check_start(conn, &hello.info, &reason) &&
        ask_owner(conn, &conn->info, &reason) && check_cluster(conn, &hello.info, &reason)) {
        conn->version = conn->info.version;
        return true;
    }
    refuse(conn, &reason);
    return false;
}

/* --- the steps --- */

static void open_for_messages(struct peer_conn *conn)
{
    struct reason reason;
    if (!check_start(conn, &conn->info, &reason)) {
        refuse(conn, &reason);
        return;
    }
    if (conn->was_dialed)
        (void)peer__conn_send(conn, PEER_FRAME_READY, NULL, 0);
    conn->state = PEER_OPEN;
    conn->deadline_ms = 0;
    conn->since_ms = peer__now_ms(conn->transport);
    peer__node_add(conn);
}

void peer__handshake_secured(struct peer_conn *conn)
{
    conn->state = conn->was_dialed ? PEER_AWAIT_WELCOME : PEER_AWAIT_HELLO;
    if (conn->was_dialed)
        say_hello(conn, PEER_FRAME_HELLO);
    peer__conn_watch(conn);
}

static bool begin_tls(struct peer_conn *conn)
{
    struct diag diag = {.count = 0};
    struct tls *tls = NULL;
    status opened = tls_open(conn->transport->tls, !conn->was_dialed, &diag, &tls);
    if (!is_ok(opened)) {
        peer__refused(conn, diag_message(&diag, opened.code));
        peer__conn_close(conn, PEER_END_OWN);
        return false;
    }
    metric_set(conn->transport->metrics, METRIC_TLS_CERT_EXPIRY, metric_labels(TLS_PEER, 0, 0),
               tls_context_expiry_s(conn->transport->tls));
    (void)pthread_mutex_lock(&conn->lock);
    conn->tls = tls;
    if (conn->was_dialed) {
        (void)tls_handshake(tls); /* writes the first TLS message; a failure shows later */
        (void)peer__conn_push_tls(conn);
    }
    (void)pthread_mutex_unlock(&conn->lock);
    return true;
}

void peer__handshake_begin(struct peer_conn *conn)
{
    conn->state = PEER_SECURING;
    if (conn->transport->tls == NULL)
        peer__handshake_secured(conn);
    else if (begin_tls(conn))
        peer__conn_watch(conn);
}

void peer__handshake_frame(struct peer_conn *conn, const struct peer_frame *frame)
{
    bool is_known = frame->version == PEER_FRAME_VERSION_HANDSHAKE;
    if (is_known && frame->kind == PEER_FRAME_REFUSE) {
        was_refused(conn, frame->payload);
    } else if (is_known && frame->kind == PEER_FRAME_HELLO && conn->state == PEER_AWAIT_HELLO) {
        if (!accept_hello(conn, frame->payload))
            return;
        conn->state = PEER_AWAIT_READY;
        say_hello(conn, PEER_FRAME_WELCOME);
    } else if (is_known && frame->kind == PEER_FRAME_WELCOME && conn->state == PEER_AWAIT_WELCOME) {
        if (accept_hello(conn, frame->payload))
            open_for_messages(conn);
    } else if (is_known && frame->kind == PEER_FRAME_READY && conn->state == PEER_AWAIT_READY) {
        open_for_messages(conn);
    } else {
        struct reason reason;
        (void)deny(&reason, "it sent a handshake frame out of order");
        refuse(conn, &reason);
    }
}
