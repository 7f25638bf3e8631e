/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ledgers.c - which entries a partition has, and what follows from that for a position: whether
 * messages are lost, and how many wait.
 */
#include "io/pulsar/pulsar_internal.h"

#include <inttypes.h>

enum {
    /* The catalog writes the time of an idle partition only every ten minutes. */
    UNWATCHED_MS = 30 * 60000,
    LAG_ENTRIES_MAX = 1 << 30
};

static uint64_t wall_ms(void)
{
    struct env *env = env_linux();
    return env->ops->wall_ns(env) / 1000000;
}

/* --- the view --- */

/* "LEDGER:ENTRY". No position if it is not. */
static struct source_position read_entry(const struct json *json)
{
    struct str text, ledger;
    int64_t numbers[2];
    if (!json_as_str(json, &text) || !str_split(&text, ':', &ledger) || text.data == NULL ||
        !str_to_i64(ledger, &numbers[0]) || !str_to_i64(text, &numbers[1]) || numbers[1] < -1 ||
        numbers[1] == INT64_MAX)
        return (struct source_position){0};
    return pulsar__at(numbers[0], numbers[1], 0);
}

/* The list does not count the entries of the open ledger. False: it is no list of ledgers. */
static bool read_ledgers(const struct json *list, struct pulsar_view *view)
{
    const struct json *item;
    for (struct json_iter iter = json_iter(list); json_next(&iter, NULL, &item); view->count++) {
        struct pulsar_ledger *ledger = &view->ledgers[view->count];
        if (!json_as_i64(json_get(item, "ledgerId"), &ledger->id) ||
            !json_as_i64(json_get(item, "entries"), &ledger->entries) || ledger->entries < 0 ||
            ledger->id <= (view->count > 0 ? ledger[-1].id : -1))
            return false;
        if (ledger->id == view->last.ledger)
            ledger->entries = i64_max(ledger->entries, view->last.entry + 1);
    }
    return view->count > 0 && source_is_position(&view->last);
}

status pulsar__look(struct pulsar *pulsar, struct pulsar_partition *partition, struct diag *diag)
{
    const struct json *stats;
    TRY(pulsar__get(pulsar, "persistent", pulsar__path(pulsar, partition, "/internalStats"), diag,
                    &stats));
    const struct json *list = json_get(stats, "ledgers");
    const struct json *cursor =
        json_get_str(json_get(stats, "cursors"), pulsar->options.subscription);
    uint64_t entries = json_u64_or(stats, "numberOfEntries", 0);
    struct pulsar_view view = {
        .ledgers = mem_alloc((json_size(list) + 1) * sizeof(*view.ledgers)),
        .last = read_entry(json_get(stats, "lastConfirmedEntry")),
        .acked = read_entry(json_get(cursor, "markDeletePosition")),
        .has_dropped = json_u64_or(stats, "entriesAddedCounter", 0) > entries,
        .is_compacted = json_u64_or(json_get(stats, "compactedLedger"), "entries", 0) > 0,
        .seen_ms = pulsar__now_ms()};
    if (view.ledgers == NULL)
        return NO_MEMORY(diag);
    if (stats != NULL && !read_ledgers(list, &view)) {
        mem_free(view.ledgers);
        return FAIL(diag, UNAVAILABLE, "Pulsar tells no ledgers for partition %d of %s",
                    partition->number, partition->topic->name.data);
    }
    mem_free(partition->view.ledgers);
    partition->view = view;
    return OK;
}

/* --- positions --- */

/* Of the first ledger at or behind this one; `count` if there is none. */
static size_t index_of(const struct pulsar_view *view, int64_t ledger)
{
    size_t low = 0, high = view->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (view->ledgers[middle].id < ledger)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool pulsar__lists(const struct pulsar_view *view, int64_t ledger)
{
    size_t at = index_of(view, ledger);
    return at < view->count && view->ledgers[at].id == ledger;
}

/*
 * A broker that loads a topic deletes its last ledger if that is empty. With no older ledger left,
 * this looks the same as messages that have expired. So all else must speak for the former: the
 * ledger was empty a short while ago, the subscription has not moved, and the broker knows of no
 * entry that it has deleted.
 */
static bool was_empty(const struct pulsar_partition *partition, const struct source_position *at)
{
    const struct pulsar_view *view = &partition->view;
    const struct source_position *acked = &view->acked;
    bool has_stayed =
        source_compare(acked, at) < 0 || (acked->entry < 0 && acked->ledger <= view->ledgers[0].id);
    bool has_lost_last = view->last.entry >= 0 && view->last.ledger >= at->ledger &&
                         view->last.ledger < view->ledgers[0].id;
    return source_is_position(acked) && has_stayed && !has_lost_last && !view->has_dropped &&
           partition->caught_up_ms + UNWATCHED_MS > wall_ms();
}

bool pulsar__settle(const struct pulsar_partition *partition, struct source_position *position)
{
    const struct pulsar_view *view = &partition->view;
    size_t at = index_of(view, position->ledger);
    if (at == view->count)
        return false;
    if (view->ledgers[at].id != position->ledger) {
        if (position->entry > 0 || position->index > 0 ||
            (at == 0 && !was_empty(partition, position)))
            return false;
        position->ledger = view->ledgers[at].id;
    }
    for (; at + 1 < view->count && position->entry >= view->ledgers[at].entries; at++) {
        if (position->entry > view->ledgers[at].entries || position->index > 0)
            return false; /* the ledger has lost its end */
        *position = pulsar__at(view->ledgers[at + 1].id, 0, position->offset);
    }
    return true;
}

struct source_position pulsar__end(const struct pulsar_view *view)
{
    const struct pulsar_ledger *open = &view->ledgers[view->count - 1];
    return pulsar__at(open->id, open->entries, 0);
}

/* Gives `to` an offset, by the entries between the two and the sizes of the batches so far. */
static struct source_position count_on(const struct pulsar_partition *partition,
                                       const struct source_position *from,
                                       struct source_position to)
{
    const struct pulsar_view *view = &partition->view;
    uint64_t entries = 0;
    if (source_compare(&to, from) <= 0)
        return *from;
    for (size_t i = index_of(view, from->ledger); i < view->count; i++) {
        const struct pulsar_ledger *ledger = &view->ledgers[i];
        int64_t first = ledger->id == from->ledger ? from->entry : 0;
        int64_t end = ledger->id < to.ledger    ? ledger->entries
                      : ledger->id == to.ledger ? to.entry
                                                : 0;
        entries += u64_min((uint64_t)i64_max(end - first, 0), LAG_ENTRIES_MAX);
    }
    uint64_t messages =
        partition->entries == 0 ? entries : entries * partition->messages / partition->entries;
    to.offset = from->offset +
                (int64_t)u64_min(u64_max(messages, entries), (uint64_t)(INT64_MAX - from->offset));
    return to;
}

/* --- finding --- */

/* No ledger that held messages may pass for an empty one: see pulsar__settle. */
static struct source_position not_as_empty(const struct pulsar_view *view,
                                           struct source_position at)
{
    return pulsar__at(at.ledger, i64_max(at.entry, at.ledger < view->ledgers[0].id), 0);
}

/*
 * The compacted form has gaps that nothing explains, so it is not read. If it has messages of
 * deleted ledgers, a new partition begins there. That position is lost, and the pipeline asks.
 */
static status look_before_ledgers(struct pulsar *pulsar, struct pulsar_partition *partition,
                                  struct diag *diag)
{
    struct pulsar_view *view = &partition->view;
    struct source_position first;
    TRY(pulsar__first_compacted(pulsar, partition, diag, &first));
    if (!source_is_position(&first)) /* encrypted or damaged, so it may be of any ledger */
        first = pulsar__at(0, 0, 0);
    if (first.ledger < view->ledgers[0].id)
        view->compacted = not_as_empty(view, first);
    return OK;
}

/* From where the pipeline goes on, or would after a loss. */
static struct source_position start_of(const struct pulsar_partition *partition,
                                       const struct source_position *reached, bool *out_is_lost)
{
    struct source_position settled = *reached;
    *out_is_lost = source_is_position(reached) && !pulsar__settle(partition, &settled);
    if (source_is_position(reached) && !*out_is_lost)
        return *reached;
    if (source_is_position(&partition->view.compacted))
        return partition->view.compacted;
    return pulsar__at(partition->view.ledgers[0].id, 0,
                      *out_is_lost && reached->offset < INT64_MAX ? reached->offset + 1 : 0);
}

/* Of the view's entries, counted from 0 through all ledgers. Behind them is the end. */
static struct source_position nth_entry(const struct pulsar_view *view, int64_t n)
{
    size_t at = 0;
    for (; at + 1 < view->count && n >= view->ledgers[at].entries; at++)
        n -= view->ledgers[at].entries;
    return pulsar__at(view->ledgers[at].id, n, 0);
}

static status search_time(struct pulsar *pulsar, const struct pulsar_partition *partition,
                          int64_t time_ms, struct diag *diag, struct source_position *out)
{
    const struct pulsar_view *view = &partition->view;
    int64_t low = 0, high = 0;
    for (size_t i = 0; i < view->count; i++)
        high += i64_min(view->ledgers[i].entries, INT64_MAX - high);
    while (low < high) {
        int64_t middle = low + (high - low) / 2;
        bool is_older = false;
        TRY(pulsar__is_older(pulsar, partition, nth_entry(view, middle), time_ms, diag, &is_older));
        if (is_older)
            low = middle + 1;
        else
            high = middle;
    }
    *out = nth_entry(view, low);
    return OK;
}

static status find_time(struct pulsar *pulsar, const struct pulsar_partition *partition,
                        int64_t time_ms, struct diag *diag, struct source_position *out)
{
    const struct json *id;
    int64_t ledger, entry;
    TRY(pulsar__get(pulsar, "persistent",
                    pulsar__path(pulsar, partition, "/messageid/%" PRId64, time_ms), diag, &id));
    if (!json_as_i64(json_get(id, "ledgerId"), &ledger) ||
        !json_as_i64(json_get(id, "entryId"), &entry))
        return FAIL(diag, UNAVAILABLE, "Pulsar tells no message for a time in partition %d of %s",
                    partition->number, partition->topic->name.data);
    *out = not_as_empty(&partition->view, pulsar__at(ledger, entry, 0));
    /* The broker has looked in the compacted form, and passed over what only the ledgers have. */
    if (partition->view.is_compacted && ledger >= partition->view.ledgers[0].id)
        return search_time(pulsar, partition, time_ms, diag, out);
    return OK;
}

static status find_one(struct pulsar *pulsar, int64_t time_ms, struct source_place *place,
                       struct diag *diag)
{
    const struct source_progress *progress = &place->progress;
    struct pulsar_partition *p;
    bool is_lost;
    place->position = (struct source_position){0};
    TRY(pulsar__partition(pulsar, place->topic, place->partition, diag, &p));
    p->caught_up_ms = u64_max(p->caught_up_ms, progress->caught_up_ms);
    if (time_ms == SOURCE_FIRST)
        TRY(pulsar__look(pulsar, p, diag));
    if (p->view.count == 0)
        return OK;
    if (time_ms == SOURCE_FIRST && progress->is_new && p->view.is_compacted)
        TRY(look_before_ledgers(pulsar, p, diag));
    struct source_position start = start_of(p, &progress->reached, &is_lost);
    struct source_position found = pulsar__end(&p->view);
    if (time_ms == SOURCE_FIRST) {
        if (!is_lost && source_compare(&start, &found) >= 0)
            p->caught_up_ms = wall_ms();
        if (!is_lost)
            TRY(pulsar__hold(pulsar, p, &progress->committed, diag));
        found = pulsar__at(p->view.ledgers[0].id, 0, 0);
        start.offset = is_lost ? start.offset : 0;
        place->position = is_lost || source_compare(&start, &found) < 0 ? start : found;
        return OK;
    }
    if (time_ms != SOURCE_END)
        TRY(find_time(pulsar, p, time_ms, diag, &found));
    place->position = p->tag != NULL && p->is_held_back ? start : count_on(p, &start, found);
    return OK;
}

status pulsar__find(struct source *self, int64_t time_ms, struct source_place *places, size_t count,
                    struct diag *diag)
{
    for (size_t i = 0; i < count; i++)
        TRY(find_one(pulsar__of(self), time_ms, &places[i], diag));
    return OK;
}
