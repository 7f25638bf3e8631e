/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_tombstones.c - rejects tombstones if Kafka's keys are not the keys of the rows.
 *
 * A tombstone has only Kafka's key. If rows come with `user-1` for the id 1, it would delete
 * nothing, or another row. The test is whether a row's own key would delete that row. It is made
 * with the first row of each batch, and the catalog keeps the result for the next task.
 *
 * A result is a hash of the settings that it depends on, with KEYS_DIFFER as its lowest bit.
 */
#include "worker/ingest/ingest_internal.h"

enum { KEYS_DIFFER = 1 };

static const char untested[] =
    "a tombstone found no row, and the pipeline had no earlier row to compare its key with; if "
    "the keys of the messages are not the keys of the rows, deleted rows have stayed";

static uint64_t result_if_equal(const struct ingest *ingest)
{
    const struct pipeline_definition *definition = &ingest->definition;
    uint64_t hash = (uint64_t)definition->format << 8 | definition->key_format;
    const struct json *column;
    struct str name;
    for (struct json_iter iter = json_iter(definition->key); json_next(&iter, NULL, &column);)
        if (json_as_str(column, &name))
            hash = hash128(name, hash).low;
    return ((uint32_t)hash | 2) & ~(uint64_t)KEYS_DIFFER; /* never 0 */
}

/* A key that cannot be decoded does no harm, because such a tombstone is rejected anyway. And a
 * registry that does not answer about keys must not stall a pipeline that has no tombstones. */
static status test_key(struct ingest *ingest, struct ingest_sink *sink,
                       struct ingest_message tombstone, struct str row_key, struct diag *diag)
{
    struct diag why = {.count = 0};
    struct ingest_decoded row;
    struct buf key;
    buf_init(&key, &ingest->scrap, SIZE_MAX);
    tombstone.value = (struct str){NULL, 0};
    status result = ingest__decode(ingest, &tombstone, &ingest->scrap, &why, &row);
    if (is_ok(result))
        result = rows_key(sink->batch, &row.input, &why, &key);
    if (result.code == STATUS_NOMEM || key.failed != STATUS_OK)
        return ingest__no_memory(diag);
    if (is_ok(result) || result.code == STATUS_INVALID)
        sink->key_test = result_if_equal(ingest);
    if (is_ok(result) && !str_eq(buf_view(&key), row_key))
        sink->key_test |= KEYS_DIFFER;
    return OK;
}

static bool knows_keys(const struct ingest *ingest, const struct ingest_sink *sink)
{
    return (sink->key_test & ~(uint64_t)KEYS_DIFFER) == result_if_equal(ingest);
}

static status watch_row(struct ingest *ingest, struct ingest_sink *sink,
                        const struct ingest_message *message, struct str key, struct diag *diag)
{
    if (sink->has_tested_key || message->source == NULL)
        return OK;
    if (message->key.size == 0) { /* no tombstone can be meant for this message's key */
        sink->key_test = knows_keys(ingest, sink) ? sink->key_test : result_if_equal(ingest);
        return OK;
    }
    sink->has_tested_key = true;
    return test_key(ingest, sink, *message, key, diag);
}

status ingest__check_tombstone(struct ingest *ingest, struct ingest_sink *sink,
                               const struct ingest_message *message, struct str key, bool deletes,
                               struct diag *diag)
{
    if (!deletes)
        return watch_row(ingest, sink, message, key, diag);
    bool is_known = knows_keys(ingest, sink);
    if (is_known && sink->key_test & KEYS_DIFFER)
        return FAIL(diag, INVALID,
                    "the tombstone names no row, since an earlier message had another key "
                    "than its row; send the row's key as the message's, or set \"key-format\"");
    /* A replayed tombstone may be from before the producer has corrected its keys. */
    if ((is_known && !ingest->replay.is_running) || sink->table.metadata->current == NULL)
        return OK;
    return ingest__doubt_if_no_row(sink, key, untested, diag);
}
