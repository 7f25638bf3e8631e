/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_tombstones.c - rejects tombstones if Kafka's keys are not the keys of the rows.
 *
 * A tombstone has only Kafka's key. If rows come with `user-1` for the id 1, it would delete
 * nothing, or another row. The test is whether a row's own key would delete that row.
 *
 * After a row has failed the test, tombstones are rejected. Once a later batch has passed, they are
 * taken again, since the producer may have been corrected. But the table still has the earlier
 * rows, so the first such tombstone makes the pipeline doubt the table.
 *
 * The catalog keeps the result for the next task. It is a hash of the settings that it depends on,
 * whose lowest bits are flags.
 */
#include "worker/ingest/ingest_internal.h"

enum {
    IS_TESTED = 1,    /* a row has come with a key */
    DIFFERS = 2,      /* in the last batch that had such a row */
    HAS_DIFFERED = 4, /* and no doubt has told of it yet */
    HAS_WARNED = 8,   /* of tombstones that came before any test */
    FLAGS = 15
};

static const char untested[] =
    "a tombstone came, and no row has had a key in its message to compare it with; if the keys of "
    "tombstones are not the keys of the rows, deleted rows have stayed, and others may be gone";
static const char mixed[] =
    "some messages had another key than their row, so a tombstone may have left its row, or "
    "deleted another; send the row's key as the message's key";
static const char replayed[] =
    "a replayed tombstone found no row; if its key was not the key of its row, that row has stayed";

/* Forgets a result from other settings. */
static void begin_batch(const struct ingest *ingest, struct ingest_sink *sink)
{
    const struct pipeline_definition *definition = &ingest->definition;
    uint64_t hash = (uint64_t)definition->format << 8 | definition->key_format;
    const struct json *column;
    struct str name;
    for (struct json_iter iter = json_iter(definition->key); json_next(&iter, NULL, &column);)
        if (json_as_str(column, &name))
            hash = hash128(name, hash).low;
    uint64_t settings = (hash | (FLAGS + 1)) & (UINT32_MAX - FLAGS); /* never 0 */
    if ((sink->key_test & ~(uint64_t)FLAGS) != settings)
        sink->key_test = settings;
    sink->tombstones.has_begun = true;
}

/* The usual case needs no decoder: the message's key is the text of the row's only key column. */
static bool is_plainly_equal(const struct ingest *ingest, struct str sent, const struct json *row)
{
    struct str name, text;
    int64_t number, sent_number;
    if (ingest->definition.key_format > PIPELINE_KEY_STRING ||
        json_size(ingest->definition.key) != 1 ||
        !json_as_str(json_at(ingest->definition.key, 0), &name))
        return false;
    const struct json *value = field_names_value(row, name);
    if (json_as_str(value, &text))
        return str_eq(text, sent) && sent.data[0] != '{' && sent.data[0] != '"';
    return json_as_i64(value, &number) && str_to_i64(sent, &sent_number) && number == sent_number;
}

/* INVALID: the key cannot be decoded. That does no harm, because such a tombstone is rejected. */
static status compare_key(struct ingest *ingest, struct ingest_sink *sink,
                          struct ingest_message tombstone, struct str row_key, bool *out_differs)
{
    struct diag why = {.count = 0};
    struct ingest_decoded row;
    struct buf key;
    buf_init(&key, &ingest->scrap, SIZE_MAX);
    tombstone.value = (struct str){NULL, 0};
    TRY(ingest__decode(ingest, &tombstone, &ingest->scrap, &why, &row));
    TRY(rows_key(sink->batch, &row.input, &why, &key));
    *out_differs = !str_eq(buf_view(&key), row_key);
    return buf_finish(&key, "a key", &why);
}

static status test_row(struct ingest *ingest, struct ingest_sink *sink,
                       const struct ingest_message *message, const struct ingest_decoded *row,
                       struct str key, struct diag *diag)
{
    bool differs = false;
    status result = OK;
    if (sink->tombstones.is_settled || message->source == NULL || message->key.size == 0)
        return OK;
    if (!is_plainly_equal(ingest, message->key, row->input.row))
        result = compare_key(ingest, sink, *message, key, &differs);
    if (result.code == STATUS_NOMEM)
        return ingest__no_memory(diag);
    /* A registry that does not answer about keys must not stall a pipeline without tombstones. */
    bool is_unknown = !is_ok(result) && result.code != STATUS_INVALID;
    sink->tombstones.is_settled = differs || is_unknown;
    if (differs)
        sink->key_test |= IS_TESTED | DIFFERS | HAS_DIFFERED;
    else if (!is_unknown)
        sink->key_test = (sink->key_test | IS_TESTED) & ~(uint64_t)DIFFERS;
    return OK;
}

status ingest__check_tombstone(struct ingest *ingest, struct ingest_sink *sink,
                               const struct ingest_message *message,
                               const struct ingest_decoded *row, struct str key, struct diag *diag)
{
    if (!sink->tombstones.has_begun)
        begin_batch(ingest, sink);
    if (row->record.action != FORMAT_DELETE || row->record.is_marked)
        return test_row(ingest, sink, message, row, key, diag);
    if (sink->key_test & DIFFERS)
        return FAIL(diag, INVALID,
                    "the tombstone identifies no row, since an earlier message had another key "
                    "than its row; send the row's key as the message's, or set \"key-format\"");
    if (sink->table.metadata->current == NULL && rows_sizes(sink->batch).rows == 0)
        return OK; /* there is no row that it could miss */
    if (ingest->replay.is_running && !(sink->key_test & HAS_DIFFERED))
        return ingest__doubt_if_no_row(sink, key, replayed, diag);
    sink->tombstones.has_any = true;
    return OK;
}

void ingest__settle_tombstones(struct ingest_sink *sink)
{
    if (!sink->tombstones.has_any)
        return;
    if (sink->key_test & HAS_DIFFERED) {
        ingest__doubt(sink, mixed);
        sink->key_test &= sink->key_test & DIFFERS ? UINT64_MAX : ~(uint64_t)HAS_DIFFERED;
    } else if (!(sink->key_test & (IS_TESTED | HAS_WARNED))) {
        ingest__doubt(sink, untested);
        sink->key_test |= HAS_WARNED;
    }
}
