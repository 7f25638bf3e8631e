/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * webhook_sender.h - sends the change feed (docs/guides/change-feed.md) to webhooks, message by
 * message, as HTTP requests in the form of https://www.standardwebhooks.com.
 *
 * Each message arrives at least once, in the order of the log. After a crash or a failover the last
 * ones may arrive again, with the same webhook-id.
 */
#include "base/metric.h"
#include "io/net/seal.h"
#include "replica/node/node.h"
#include "state/catalog/events/webhook.h"

struct webhook_sender;
/* Starts the threads. The arguments must stay valid until webhook_sender_close. */
status webhook_sender_open(struct env *env, struct node *node,
                           const struct catalog_options *options, const struct seal_keys *keys,
                           struct log *log, struct metrics *metrics, struct diag *diag,
                           struct webhook_sender **out);
/* Waits for the messages that are on their way, a few seconds at most. NULL is fine. */
void webhook_sender_close(struct webhook_sender *webhook_sender);

/* The text that the sealed secret of a webhook is bound to, in the arena. */
struct str webhook_sender_about(struct arena *arena, struct str warehouse, struct str name);
/* The same for its sealed URL. */
struct str webhook_sender_about_url(struct arena *arena, struct str warehouse, struct str name);
/* The bytes behind "whsec_", which are in base64. ILLEGAL_ARGUMENT, NOMEM. */
status webhook_sender_secret(struct str text, struct arena *arena, struct diag *diag,
                             struct str *out);
