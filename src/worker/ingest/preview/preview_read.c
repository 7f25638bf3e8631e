/* SPDX-License-Identifier: Apache-2.0 */
/*
 * preview_read.c - reads as many first messages as a new table's schema is guessed from.
 */
#include "worker/ingest/preview/preview_internal.h"

enum { READ_WAIT_MS = 100, READ_MS_MOST = 15000 };

struct reading {
    struct ingest *ingest;
    struct diag *diag;
    struct buf *messages;
    status result;
    uint64_t bytes;
    size_t open_count; /* partitions that have more */
};

static bool wants_more(const struct reading *r)
{
    return is_ok(r->result) && r->open_count > 0 && r->bytes < INGEST_SAMPLE_BYTES_MAX &&
           BUF_COUNT(*r->messages, struct ingest_message) < INGEST_SAMPLES_MAX;
}

static status keep(struct reading *r, struct ingest_partition *partition,
                   const struct source_message *from)
{
    const struct ingest_message message = ingest__message_of(partition, from);
    struct ingest_message kept;
    TRY(ingest__keep(&message, true, r->ingest->arena, r->diag, &kept));
    r->bytes += from->key.size + from->value.size;
    buf_append(r->messages, &kept, sizeof(kept));
    return buf_finish(r->messages, "the first messages", r->diag);
}

static bool visit(void *context, const struct source_message *message)
{
    struct reading *r = context;
    struct ingest_partition *partition = message->tag;
    if (!wants_more(r) || !partition->is_started)
        return wants_more(r);
    if (message->event == SOURCE_MESSAGE)
        r->result = keep(r, partition, message);
    if (message->event == SOURCE_BROKEN) {
        r->result = FAIL(r->diag, UNAVAILABLE, "could not read the topic %s: %.*s",
                         partition->topic->name.data, STR_ARG(str_cut(message->value, 300)));
    } else if (message->event == SOURCE_OUT_OF_RANGE ||
               source_compare(&message->next, &partition->end) >= 0) {
        partition->is_started = false;
        r->open_count--;
    }
    return wants_more(r);
}

/* A pipeline from Pulsar may be meant to begin before the oldest message that can be read. */
static status check_start(struct reading *r, struct source_place *from)
{
    struct source *source = r->ingest->source;
    struct source_place first = {from->topic, from->partition, .progress.reached = from->position};
    TRY(source->ops->find(source, SOURCE_FIRST, &first, 1, r->diag));
    if (first.position.offset <= from->position.offset)
        return OK;
    from->position = first.position;
    if (r->ingest->definition.start != PIPELINE_LATEST)
        return FAIL(r->diag, UNAVAILABLE,
                    "the pipeline would ask `truncated`: partition %d of %s has messages that are "
                    "left only in its compacted form, which tarn does not read",
                    from->partition, from->topic.data);
    return OK;
}

/* With `latest` there would be nothing to show, so it counts as `earliest`. */
static status start_all(struct reading *r)
{
    struct ingest *ingest = r->ingest;
    struct ingest_iter iter = {0};
    struct ingest_partition *p;
    while ((p = ingest__next(ingest, &iter)) != NULL) {
        struct source_place from = {p->topic->name, p->number,
                                    ingest->definition.start == PIPELINE_AT_TIME ? p->at_time
                                                                                 : p->first};
        if (ingest->definition.is_pulsar && source_is_position(&from.position))
            TRY(check_start(r, &from));
        if (!source_is_position(&from.position) || source_compare(&from.position, &p->end) >= 0)
            continue;
        TRY(ingest->source->ops->start(ingest->source, &from, p, r->diag));
        p->is_started = true;
        r->open_count++;
    }
    return OK;
}

status preview__read(struct ingest *ingest, struct diag *diag, struct buf *out)
{
    struct reading r = {.ingest = ingest, .diag = diag, .messages = out};
    struct source *source = ingest->source;
    if (ingest__survey(ingest, diag).code != STATUS_OK) { /* a slow broker gets more time now */
        diag_reset(diag);
        TRY(ingest__survey(ingest, diag));
    }
    if (ingest->problem[0] != '\0')
        return FAIL(diag, UNAVAILABLE, "%s", ingest->problem);
    TRY(start_all(&r));
    uint64_t end_ms = ingest__now_ms(ingest) + READ_MS_MOST;
    while (wants_more(&r) && ingest__now_ms(ingest) < end_ms)
        (void)source->ops->read(source, READ_WAIT_MS, visit, &r);
    if (wants_more(&r) && out->size == 0)
        return FAIL(diag, UNAVAILABLE, "no message has come in %d s. %s", READ_MS_MOST / 1000,
                    source->ops->trouble(source));
    return r.result;
}
