/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_tombstones.c - rejects tombstones if Kafka's keys are not the keys of the rows.
 *
 * A tombstone has only Kafka's key. If rows come with `user-1` for the id 1, it would delete
 * nothing, or another row. The test is whether an earlier row's own key would delete that row.
 */
#include "worker/ingest/ingest_internal.h"

#include <string.h>

static void take_sample(struct ingest_key_sample *sample, const struct ingest_message *message,
                        struct str key)
{
    struct str sent = message->key;
    if (sample->is_of_batch || message->source == NULL || sent.size == 0 ||
        sent.size > sizeof sample->sent || key.size > sizeof sample->key)
        return;
    *sample = (struct ingest_key_sample){.sent_size = sent.size,
                                         .key_size = key.size,
                                         .topic = message->source,
                                         .partition = message->partition,
                                         .is_of_batch = true,
                                         .is_untested = true};
    memcpy(sample->sent, sent.data, sent.size);
    memcpy(sample->key, key.data, key.size);
}

/* A sample that gives no key proves nothing, since this tombstone has given one. */
static status test_sample(struct ingest *ingest, struct ingest_sink *sink,
                          struct ingest_message tombstone, struct diag *diag)
{
    struct ingest_key_sample *sample = &sink->key_sample;
    struct ingest_decoded row;
    struct buf key;
    buf_init(&key, &ingest->scrap, SIZE_MAX);
    tombstone.key = (struct str){sample->sent, sample->sent_size};
    tombstone.topic = sample->topic->name;
    tombstone.partition = sample->partition;
    status result = ingest__decode(ingest, &tombstone, &ingest->scrap, diag, &row);
    if (is_ok(result))
        result = rows_key(sink->batch, &row.input, diag, &key);
    if (result.code != STATUS_INVALID)
        TRY(result);
    diag_reset(diag);
    sample->is_untested = false;
    sample->differs =
        is_ok(result) && !str_eq(buf_view(&key), (struct str){sample->key, sample->key_size});
    return buf_finish(&key, "a key", diag);
}

status ingest__check_tombstone(struct ingest *ingest, struct ingest_sink *sink,
                               const struct ingest_message *message, struct str key, bool deletes,
                               struct diag *diag)
{
    if (!deletes) {
        take_sample(&sink->key_sample, message, key);
        return OK;
    }
    if (sink->key_sample.is_untested)
        TRY(test_sample(ingest, sink, *message, diag));
    if (!sink->key_sample.differs)
        return OK;
    return FAIL(diag, INVALID,
                "the tombstone names no row, since an earlier message had another key "
                "than its row; send the row's key as the message's, or set \"key-format\"");
}
