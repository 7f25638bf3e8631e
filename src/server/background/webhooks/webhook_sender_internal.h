/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * webhook_sender_internal.h - messages: webhook_sender.c decides when one is due, webhook_message.c
 * makes and sends it.
 */
#include "io/net/http/transport.h"
#include "server/background/webhooks/webhook_sender.h"

struct webhook_sender_message {
    struct str id;
    struct str body;
};
/* Makes the message for events[from] to events[to - 1] of a page of the feed, which one request
 * made. */
status webhook_sender__changed(const struct catalog_webhook *hook, const struct json *events,
                               size_t from, size_t to, struct arena *arena, struct diag *diag,
                               struct webhook_sender_message *out);
/* Makes the message that some events are no longer kept: the receiver must read the catalog
 * anew. */
status webhook_sender__lost(const struct catalog_webhook *hook, uint64_t now_ms,
                            struct arena *arena, struct diag *diag,
                            struct webhook_sender_message *out);
/* One attempt; anything but 2xx is a failure. Blocks. */
status webhook_sender__send(struct transport *transport, const struct catalog_webhook *hook,
                            struct str secret, const struct webhook_sender_message *message,
                            uint64_t now_s, struct arena *arena, struct diag *diag);
