/* SPDX-License-Identifier: Apache-2.0 */
/*
 * read.c - gives the messages of the started partitions to the caller, each exactly behind the last
 * one. Where a reader has left something out, the broker is asked what that is (I1, I2).
 */
#include "io/pulsar/pulsar_internal.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    TURN_MESSAGES = 2000, /* of one partition in a row */
    READ_MS_MOST = 100,
    BUSY_MS = 200, /* after a message: so long another is likely, from any partition */
    BUSY_WAIT_MS = 2,
    ASK_AGAIN_MS = 1000,
    QUIET_MS = 1000,   /* without a message, until the broker is asked why */
    SILENT_MS = 20000, /* ... and until the reader is opened anew */
    VIEW_MS = 10000, /* an older view may be of a deleted topic, which a reader would make again */
    MISSES_MAX = 2,
    COUNTED_MAX = 1 << 20
};

struct visiting {
    struct pulsar *pulsar;
    source_visit *visit;
    void *context;
    size_t count;
    uint64_t now_ms;
};
enum step { STEP_NOTHING, STEP_MESSAGE, STEP_OTHER, STEP_STOP };

/* --- partitions --- */

status pulsar__start(struct source *self, const struct source_place *from, void *tag,
                     struct diag *diag)
{
    struct pulsar *pulsar = pulsar__of(self);
    struct pulsar_partition *p;
    TRY(pulsar__partition(pulsar, from->topic, from->partition, diag, &p));
    ASSERT(p->tag == NULL && tag != NULL && from->position.kind == SOURCE_BY_ENTRY);
    buf_append(&pulsar->started, &p, sizeof(p));
    TRY(buf_finish(&pulsar->started, "the partitions", diag));
    *p = (struct pulsar_partition){p->topic,
                                   p->number,
                                   p->view,
                                   u64_max(p->caught_up_ms, from->progress.caught_up_ms),
                                   tag,
                                   .told = from->position,
                                   .next = from->position};
    return OK;
}

void pulsar__stop(struct source *self, struct str topic, int32_t partition)
{
    struct pulsar *pulsar = pulsar__of(self);
    struct pulsar_partition **all = PULSAR_STARTED(pulsar);
    for (size_t i = 0; i < PULSAR_STARTED_COUNT(pulsar); i++) {
        if (all[i]->number != partition || !str_eq(all[i]->topic->name, topic))
            continue;
        pulsar__close_reader(pulsar, all[i]);
        all[i]->tag = NULL;
        pulsar->refusal[0] = '\0'; /* it may be about this partition */
        all[i] = all[PULSAR_STARTED_COUNT(pulsar) - 1];
        pulsar->started.size -= sizeof(*all);
        return;
    }
}

/* --- events --- */

/* The partition goes on at `message->next`. */
static enum step tell(struct visiting *v, struct pulsar_partition *p,
                      struct source_message *message, void *native)
{
    struct pulsar_lent lent;
    lent.message = native;
    lent.property = NULL;
    message->tag = p->tag;
    message->at = p->next;
    message->source = &v->pulsar->base;
    message->native = &lent;
    p->told = p->next = message->next;
    p->is_held_back = false;
    v->count++;
    bool wants_more = v->visit(v->context, message);
    return !wants_more ? STEP_STOP : native != NULL ? STEP_MESSAGE : STEP_OTHER;
}

static enum step tell_move(struct visiting *v, struct pulsar_partition *p,
                           struct source_position to)
{
    struct source_message message = {.event = SOURCE_AT_END, .next = to};
    char text[PULSAR_TEXT_MAX];
    if (p->view.count > 0 && p->next.ledger < p->view.ledgers[0].id) { /* see was_empty */
        (void)snprintf(text, sizeof(text),
                       "Pulsar has deleted the ledger %" PRId64
                       ", which was empty when it was last "
                       "seen. Messages that were written and expired since then would be lost",
                       p->next.ledger);
        message.value = str_from(text);
    }
    return tell(v, p, &message, NULL);
}

static enum step tell_end(struct visiting *v, struct pulsar_partition *p, enum source_event event,
                          struct str why)
{
    pulsar__close_reader(v->pulsar, p);
    p->due_ms = UINT64_MAX;
    return tell(v, p, &(struct source_message){.event = event, .next = p->told, .value = why},
                NULL);
}

static struct source_position behind_entry(const struct source_position *at)
{
    return pulsar__at(at->ledger, at->entry + 1, at->offset);
}

/* It stands for all up to the fetched message, or for one entry. */
static enum step tell_unreadable(struct visiting *v, struct pulsar_partition *p,
                                 enum pulsar_entry entry)
{
    struct source_message message = {.event = SOURCE_MESSAGE, .time_ms = -1};
    char text[PULSAR_TEXT_MAX];
    struct str why = pulsar__why_unreadable(v->pulsar, entry);
    message.next = p->fetched.message != NULL ? p->fetched.at : behind_entry(&p->next);
    message.next.offset = p->next.offset + 1;
    (void)snprintf(text, sizeof(text),
                   "the entries from %" PRId64 ":%" PRId64 " to before %" PRId64 ":%" PRId64
                   " cannot be read, and would be lost. Of the first: %.*s",
                   p->next.ledger, p->next.entry, message.next.ledger, message.next.entry,
                   STR_ARG(why));
    message.label.unreadable = str_from(text);
    return tell(v, p, &message, NULL);
}

static enum step tell_message(struct visiting *v, struct pulsar_partition *p)
{
    struct source_message message = {.event = SOURCE_MESSAGE, .next = p->next};
    if (!pulsar__open_message(v->pulsar, p->fetched.message, &message))
        return tell_end(v, p, SOURCE_BROKEN,
                        STR("tarn does not know this version of Pulsar's library; use the "
                            "library of pulsar-client 3.13"));
    if (++message.next.index == p->fetched.batch_size) {
        message.next = behind_entry(&p->next);
        p->messages += (uint64_t)p->fetched.batch_size;
        p->entries++;
    }
    if (p->messages > COUNTED_MAX) { /* the latest batches count most */
        p->messages /= 2;
        p->entries = (p->entries + 1) / 2;
    }
    message.next.offset++;
    enum step step = tell(v, p, &message, p->fetched.message);
    pulsar__release(v->pulsar, p);
    return step;
}

/* --- where no message is at `next` --- */

static enum step ask_later(struct pulsar_partition *p)
{
    p->due_ms = pulsar__now_ms() + ASK_AGAIN_MS;
    return STEP_NOTHING;
}

static bool look(struct pulsar *pulsar, struct pulsar_partition *p)
{
    struct diag why = {.count = 0};
    status result = pulsar__look(pulsar, p, &why);
    if (!is_ok(result))
        (void)snprintf(pulsar->trouble, sizeof(pulsar->trouble), "%s",
                       diag_message(&why, result.code));
    return is_ok(result) && p->view.count > 0;
}

/* A reader may also lose messages when it connects again. So another one is tried first. */
static enum step miss(struct visiting *v, struct pulsar_partition *p, enum pulsar_entry entry)
{
    p->misses = source_compare(&p->missed_at, &p->next) == 0 ? p->misses + 1 : 1;
    p->missed_at = p->next;
    if (p->misses >= MISSES_MAX)
        return tell_unreadable(v, p, entry);
    pulsar__close_reader(v->pulsar, p);
    return ask_later(p);
}

/* The fetched message lies behind `next`. */
static enum step cross_gap(struct visiting *v, struct pulsar_partition *p)
{
    struct source_position settled = p->next;
    if (p->fetched.at.ledger != p->next.ledger) {
        bool is_shown = p->view.count > 0 && pulsar__end(&p->view).ledger >= p->fetched.at.ledger;
        if (!is_shown && !look(v->pulsar, p))
            return ask_later(p);
        if (!pulsar__settle(p, &settled))
            return tell_end(v, p, SOURCE_OUT_OF_RANGE, STR(""));
        if (!pulsar__lists(&p->view, p->fetched.at.ledger))
            return tell_end(v, p, SOURCE_BROKEN,
                            STR("the admin API does not know a ledger that the brokers have sent; "
                                "\"brokers\" and \"pulsar-admin\" must be of one cluster"));
    }
    if (source_compare(&settled, &p->next) > 0 && source_compare(&p->told, &p->next) == 0)
        return tell_move(v, p, settled);
    if (source_compare(&settled, &p->next) > 0) {
        p->next = settled;
        return STEP_OTHER;
    }
    enum pulsar_entry entry = pulsar__describe_entry(v->pulsar, p);
    switch ((int)entry) {
    case PULSAR_NOT_ASKED: return ask_later(p);
    case PULSAR_NO_MESSAGE: return tell_move(v, p, behind_entry(&p->next));
    case PULSAR_EARLY_CHUNK: p->next = behind_entry(&p->next); return STEP_OTHER;
    case PULSAR_ENCRYPTED: return tell_unreadable(v, p, entry);
    default: return miss(v, p, entry);
    }
}

/* No later message shows a gap at the end of a partition. A loss there is for `find` to tell. */
static enum step wait_at_end(struct visiting *v, struct pulsar_partition *p)
{
    struct source_position settled = p->next;
    if (p->view.count == 0 || !pulsar__settle(p, &settled))
        return STEP_NOTHING;
    if (source_compare(&settled, &p->next) > 0)
        return tell_move(v, p, settled);
    const struct source_position end = pulsar__end(&p->view);
    if (source_compare(&p->next, &end) >= 0 || v->now_ms < p->heard_ms + QUIET_MS)
        return STEP_NOTHING;
    enum pulsar_entry entry = pulsar__describe_entry(v->pulsar, p);
    if (entry == PULSAR_NO_MESSAGE)
        return tell_move(v, p, behind_entry(&p->next));
    if (entry == PULSAR_ENCRYPTED)
        return tell_unreadable(v, p, entry);
    p->is_held_back = entry == PULSAR_UNCOMMITTED;
    if (entry == PULSAR_MESSAGE || entry == PULSAR_LAST_CHUNK)
        (void)snprintf(v->pulsar->trouble, sizeof(v->pulsar->trouble),
                       "no reader gets the entry %" PRId64 ":%" PRId64
                       "; the broker is slow or away, or the entry is damaged",
                       p->next.ledger, p->next.entry);
    if (entry == PULSAR_MESSAGE && v->now_ms >= p->heard_ms + SILENT_MS)
        pulsar__close_reader(v->pulsar, p);
    return ask_later(p);
}

static enum step reopen(struct visiting *v, struct pulsar_partition *p)
{
    if (v->now_ms < v->pulsar->opens_ms)
        return STEP_NOTHING;
    if (v->now_ms >= p->view.seen_ms + VIEW_MS && !look(v->pulsar, p))
        v->pulsar->opens_ms = pulsar__now_ms() + ASK_AGAIN_MS;
    else if (p->view.count > 0)
        pulsar__open_reader(v->pulsar, p);
    if (v->pulsar->refusal[0] != '\0') /* the next reader that opens clears that */
        memcpy(v->pulsar->trouble, v->pulsar->refusal, sizeof(v->pulsar->trouble));
    return p->reader != NULL ? STEP_OTHER : ask_later(p);
}

/* --- reading --- */

static enum step step(struct visiting *v, struct pulsar_partition *p)
{
    if (p->fetched.message == NULL && !pulsar__fetch(v->pulsar, p, 0))
        return tell_end(v, p, SOURCE_BROKEN, STR("Pulsar's library gives a message without an id"));
    int order = p->fetched.message == NULL ? 1 : source_compare(&p->fetched.at, &p->next);
    if (order <= 0)
        v->pulsar->heard_ms = p->heard_ms = v->now_ms;
    if (order == 0)
        return tell_message(v, p);
    if (order < 0) { /* a reader begins with a whole entry, and may repeat itself */
        v->pulsar->call.message_free(p->fetched.message);
        p->fetched.message = NULL;
        return STEP_MESSAGE;
    }
    if (v->now_ms < p->due_ms)
        return STEP_NOTHING;
    if (p->reader == NULL)
        return reopen(v, p);
    return p->fetched.message != NULL ? cross_gap(v, p) : wait_at_end(v, p);
}

/* STEP_NOTHING: the partition had nothing at all. */
static enum step take_turn(struct visiting *v, struct pulsar_partition *p, uint64_t end_ms)
{
    for (size_t i = 0; i < TURN_MESSAGES; i++) {
        enum step last = step(v, p);
        if (last != STEP_MESSAGE)
            v->now_ms = pulsar__now_ms();
        if (last == STEP_STOP || (last == STEP_NOTHING && i == 0))
            return last;
        if (last == STEP_NOTHING || v->now_ms >= end_ms)
            break;
    }
    v->now_ms = pulsar__now_ms();
    return STEP_OTHER;
}

size_t pulsar__read(struct source *self, uint32_t wait_ms, source_visit *visit, void *context)
{
    struct pulsar *pulsar = pulsar__of(self);
    struct visiting v = {pulsar, visit, context, .now_ms = pulsar__now_ms()};
    size_t count = PULSAR_STARTED_COUNT(pulsar);
    uint64_t end_ms = v.now_ms + READ_MS_MOST;
    bool was_idle = true;
    for (size_t i = 0; i < count && v.now_ms < end_ms; i++) {
        enum step last = take_turn(&v, PULSAR_STARTED(pulsar)[pulsar->turn++ % count], end_ms);
        if (last == STEP_STOP)
            return v.count;
        was_idle &= last == STEP_NOTHING;
    }
    /* The library cannot wait for several readers at once. */
    if (was_idle)
        http_client_pause(v.now_ms < pulsar->heard_ms + BUSY_MS ? BUSY_WAIT_MS : wait_ms);
    return v.count;
}
