/* SPDX-License-Identifier: Apache-2.0 */
/*
 * subscription.c - the durable subscription that makes Pulsar keep what is not committed. Nothing
 * is read through it, so it is moved by the admin API, also back after a rewind.
 */
#include "io/pulsar/pulsar_internal.h"

#include <inttypes.h>

/* The entry before a position, or its own if a part of that was read. None: the view has
 * neither. */
static struct source_position entry_before(const struct pulsar_view *view,
                                           const struct source_position *position)
{
    for (size_t i = view->count; i-- > 0 && source_is_position(position);) {
        const struct pulsar_ledger *ledger = &view->ledgers[i];
        int64_t count = ledger->id < position->ledger    ? ledger->entries
                        : ledger->id == position->ledger ? position->entry + (position->index > 0)
                                                         : 0;
        if (count > 0)
            return pulsar__at(ledger->id, count - 1, 0);
    }
    return (struct source_position){0};
}

static bool is_just_before(const struct pulsar_view *view, const struct source_position *kept)
{
    const struct source_position behind = pulsar__at(view->acked.ledger, view->acked.entry + 1, 0);
    const struct source_position last_acked = entry_before(view, &behind);
    const struct source_position wanted = entry_before(view, kept);
    return source_compare(&last_acked, &wanted) == 0;
}

status pulsar__hold(struct pulsar *pulsar, struct pulsar_partition *partition,
                    const struct source_position *committed, struct diag *diag)
{
    const struct pulsar_view *view = &partition->view;
    const struct source_position kept = entry_before(view, committed);
    bool exists = source_is_position(&view->acked);
    struct http_client_answer answer;
    if (pulsar->options.subscription.size == 0 ||
        (exists && (!source_is_position(committed) || is_just_before(view, &kept))))
        return OK;
    struct str path = pulsar__path(pulsar, partition, "/subscription/%s%s",
                                   pulsar->options.subscription.data, exists ? "/resetcursor" : "");
    /* -1 stands for the oldest entry. */
    struct str body = arena_printf(
        &pulsar->scrap, "{\"ledgerId\":%" PRId64 ",\"entryId\":%" PRId64 "}",
        source_is_position(&kept) ? kept.ledger : -1, source_is_position(&kept) ? kept.entry : -1);
    TRY(pulsar__ask(pulsar, exists ? "POST" : "PUT", "persistent", path, body, diag, &answer));
    bool has_raced = !exists && answer.status_code == 409; /* with another task */
    return answer.status_code / 100 == 2 || has_raced ? OK
                                                      : pulsar__refuse(pulsar, path, &answer, diag);
}
