/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * webhook.h - webhooks: URLs that get the changes of a warehouse by HTTP, and how far each has
 * come. Pure, as administration.h. server/background/webhooks/webhook_sender.c sends the messages.
 */
#include "state/catalog/catalog.h"

enum { WEBHOOKS_MAX = 16 /* of one warehouse */, WEBHOOK_ERROR_MAX = 200 };

/* How far a webhook has come. This is stored after some messages, so the messages after them may be
 * sent again. */
struct catalog_webhook_progress {
    struct str token;    /* of the change feed: the receiver has taken everything up to it */
    uint64_t delivered;  /* messages */
    uint64_t failures;   /* since the last success */
    uint64_t attempt_ms; /* when the last message failed */
    struct str error;    /* why it failed; empty: it did not */
};

struct catalog_webhook {
    uint32_t warehouse;
    struct str warehouse_name;
    uint64_t id; /* never used for another webhook */
    struct str name;
    struct str url;            /* with `sealed_url`: without its path and query */
    struct str sealed_url;     /* empty: `url` is whole, as older programs store it */
    struct str secret;         /* sealed */
    const struct json *filter; /* members of an events request; NULL: everything */
    bool allow_private;        /* allows loopback, private addresses and plain http */
    /* Whose privileges it has (state/access/owner.h); empty: it has no owner. */
    struct str owner, owner_facts;
    bool is_paused;
    bool has_news; /* the feed has events after the token */
    struct catalog_webhook_progress progress;
};

/* The webhooks of `warehouse`, or with 0 of all warehouses; in the arena. */
status catalog_webhook_list(struct kv_reader *view, struct arena *arena, uint32_t warehouse,
                            struct diag *diag, struct catalog_webhook **out, size_t *out_count);
/* NOT_FOUND. */
status catalog_webhook_get(struct kv_reader *view, struct arena *arena,
                           const struct catalog_warehouse *warehouse, struct str name,
                           struct diag *diag, struct catalog_webhook *out);
/*
 * Creates a webhook, which gets all changes from now on. ALREADY_EXISTS. EXHAUSTED: there are
 * WEBHOOKS_MAX. ILLEGAL_ARGUMENT: the name is not valid, or the feed is off. `wanted` gets its id
 * and progress.
 */
status catalog_webhook_create(struct catalog_context *context,
                              const struct catalog_warehouse *warehouse,
                              struct catalog_webhook *wanted);
status catalog_webhook_pause(struct catalog_context *context,
                             const struct catalog_warehouse *warehouse, struct str name,
                             bool is_paused);
status catalog_webhook_delete(struct catalog_context *context,
                              const struct catalog_warehouse *warehouse, struct str name);
/* Stores hook->progress. Does nothing when the webhook was removed or another one has its name. */
status catalog_webhook_advance(struct catalog_context *context, const struct catalog_webhook *hook);
