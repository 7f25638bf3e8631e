/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_place.c - brings a message to its table: chooses the table, makes the table if there is
 * none, and adds the row. What does not fit goes to the rejected table.
 *
 * A message may wait: as a sample until its table is made, or for values from the table. Messages
 * of one row keep their order in any case.
 */
#include "worker/ingest/ingest_internal.h"

#include <inttypes.h>

enum {
    REASON_BYTES_MAX = 1000,
    KEY_BYTES_MAX = 1 << 20,
    TEXT_PAUSE_MAX = 64,
    SCRAP_KEEP_BYTES = 1 << 20
};

static status take(struct ingest *ingest, const struct ingest_message *message, struct diag *diag);

/* --- rejecting --- */

/* Leaves out what differs from message to message: numbers, and texts in quotes. */
static uint32_t kind_of(struct str reason)
{
    bool is_quoted = false;
    uint32_t hash = 0;
    for (size_t i = 0; i < reason.size; i++) {
        char c = reason.data[i];
        is_quoted ^= c == '"';
        if (is_quoted)
            i += c == '\\';
        else if ((c < '0' || c > '9') && c != '-' && c != '.')
            hash = hash * 31 + (unsigned char)c;
    }
    return hash;
}

static status count_reason(struct ingest *ingest, struct str text, struct diag *diag)
{
    struct pipelines_reasons *reasons = &ingest->counts.reasons;
    struct pipelines_reason reason = {.kind = kind_of(text), .count = 1};
    for (size_t i = 0; i < reasons->count; i++)
        if (reasons->items[i].kind == reason.kind)
            reason.text = reasons->items[i].text;
    if (reason.text.data == NULL &&
        (reason.text = arena_copy(&ingest->batch, str_cut(text, PIPELINES_TEXT_MAX))).data == NULL)
        return ingest__no_memory(diag);
    pipelines_reasons_add(reasons, reason);
    return OK;
}

static status ask(struct ingest *ingest, const struct ingest_message *message, struct str reason,
                  struct diag *diag)
{
    ingest->question = (struct ingest_question){.kind = "rejected",
                                                .topic = message->source->name,
                                                .partition = message->partition,
                                                .offset = message->offset};
    return FAIL(diag, FENCED,
                "the message at offset %" PRId64 " of partition %" PRId32
                " of %.*s would be rejected: %.*s",
                message->offset, message->partition, STR_ARG(message->topic),
                STR_ARG(str_cut(reason, PIPELINES_TEXT_MAX * 3 / 4)));
}

/* A reason may quote bytes of the message. */
struct str ingest__reason(struct diag *why, struct arena *arena)
{
    struct str text =
        arena_copy(arena, str_cut(str_from(diag_message(why, STATUS_INVALID)), REASON_BYTES_MAX));
    char *bytes = (char *)(uintptr_t)text.data;
    for (size_t i = str_is_utf8(text) ? text.size : 0; i < text.size; i++)
        bytes[i] = (unsigned char)bytes[i] < 0x80 ? bytes[i] : '?';
    return text;
}

/* Rejects the message if `why` has its fault; other failures are the task's. */
static status settle(struct ingest *ingest, const struct ingest_message *message, status result,
                     struct diag *why)
{
    struct ingest_id id = {.is_row = false};
    struct ingest_rejection stored;
    if (result.code != STATUS_INVALID)
        return result;
    struct str text = ingest__reason(why, &ingest->scrap);
    if (text.data == NULL)
        return ingest__no_memory(why);
    diag_reset(why);
    if (ingest__has_keys(ingest))
        TRY(ingest__identify(ingest, message, &ingest->scrap, why, &id));
    if (ingest__carry_holds(ingest, &id))
        return ingest__carry_hold(ingest, message, why);
    TRY(ingest__clean(ingest, message, text, why, &stored));
    /* The rejected table would not have the content of an unreadable message. */
    if ((ingest->definition.stops_on_reject || message->label.unreadable.size > 0) &&
        !ingest->replay.is_running &&
        message->offset >= ingest__partition_of(message)->rejects_before)
        return ask(ingest, message, stored.cause, why);
    TRY(count_reason(ingest, stored.reason, why));
    if (!ingest__has_keys(ingest))
        return ingest__reject(ingest, &stored.message, ingest->definition.name, stored.reason, why);
    if (ingest__carries(ingest))
        TRY(ingest__carry_note_rejected(ingest, message, &id, why));
    TRY(ingest__note_order_of_id(ingest, message, &id, why));
    if (ingest__is_cleaned(&stored.message)) /* the id that the next task will find */
        TRY(ingest__identify(ingest, &stored.message, &ingest->scrap, why, &id));
    return ingest__missing_add(ingest, &stored.message, &id, stored.reason, why);
}

/* --- rows --- */

/* The table has the change, or needs none. */
static status note_change(struct ingest *ingest, const struct ingest_message *message,
                          const struct ingest_decoded *row, struct diag *diag)
{
    if (!row->id.is_row)
        return OK;
    if (ingest__carries(ingest))
        TRY(ingest__carry_note(ingest, message, &row->id,
                               row->record.action == FORMAT_ROW ? row->input.row : NULL, diag));
    return ingest__missing_clear(ingest, &row->id, diag);
}

static status add_row(struct ingest *ingest, struct ingest_sink *sink,
                      const struct ingest_message *message, struct ingest_decoded *row,
                      struct diag *diag)
{
    bool deletes = row->record.action == FORMAT_DELETE, is_held = false, is_outdone = false;
    uint32_t number = (uint32_t)rows_sizes(sink->batch).rows;
    struct buf key;
    buf_init(&key, &ingest->scrap, KEY_BYTES_MAX);
    if (sink->key == NULL && deletes)
        return FAIL(diag, INVALID, "the message deletes a row, but the table has no key");
    if (sink->key != NULL)
        TRY(rows_key(sink->batch, &row->input, diag, &key));
    if (key.failed != STATUS_OK)
        return FAIL(diag, INVALID, "the key has more than %d bytes", KEY_BYTES_MAX);
    if (sink->key != NULL && !ingest__reads_events(ingest))
        TRY(ingest__check_tombstone(ingest, sink, message, row, buf_view(&key), diag));
    if (sink->key != NULL)
        TRY(ingest__check_order(ingest, sink, message, row, buf_view(&key), diag, &is_outdone));
    if (is_outdone) {
        sink->changes++; /* only a commit to the table tells the catalog of the doubt */
        return OK;
    }
    if (!deletes && ingest__has_keys(ingest))
        TRY(ingest__carry(ingest, sink, message, row, buf_view(&key), diag, &is_held));
    if (is_held)
        return OK;
    if (!deletes)
        TRY(rows_add(sink->batch, &row->input, diag));
    if (sink->key != NULL)
        TRY(deletes ? upsert_delete(sink->upsert, buf_view(&key), diag)
                    : upsert_put(sink->upsert, buf_view(&key), number, diag));
    if (sink->key != NULL) {
        TRY(ingest__watch_key(ingest, sink, message, row, buf_view(&key), diag));
        ingest__warn_of_unchecked(ingest, sink, message, &row->record);
    }
    sink->changes++;
    ingest->counts.rows += deletes ? 0 : 1;
    return ingest__not_the_message(note_change(ingest, message, row, diag));
}

/* --- tables that are made from their rows --- */

status ingest__guess_table(struct ingest *ingest, struct ingest_sink *sink, struct diag *diag,
                           struct str *out_request)
{
    const struct pipeline_definition *d = &ingest->definition;
    const struct ingest_message *samples = BUF_ITEMS(sink->samples, struct ingest_message);
    size_t count = BUF_COUNT(sink->samples, struct ingest_message);
    struct ingest_decoded *rows = ARENA_ARRAY(&sink->arena, struct ingest_decoded, count);
    struct rows_input *inputs = ARENA_ARRAY(&sink->arena, struct rows_input, count);
    struct rows_table table = {sink->name, inputs,       0, sink->key, d->partition_by,
                               d->sort_by, d->properties};
    if (rows == NULL || inputs == NULL)
        return ingest__no_memory(diag);
    for (size_t i = 0; i < count; i++) {
        TRY(ingest__decode(ingest, &samples[i], &sink->arena, diag, &rows[i]));
        if (rows[i].record.action == FORMAT_ROW)
            inputs[table.sample_count++] = rows[i].input;
    }
    *out_request = STR("");
    return table.sample_count == 0 ? OK
                                   : rows_table_request(&table, &sink->arena, diag, out_request);
}

/* Without a table a delete has nothing to do, except to outdo rejected changes, and older messages
 * in other partitions. Only with routes can its key be noted without the table's schema. */
static status take_delete(struct ingest *ingest, const struct ingest_sink *sink,
                          const struct ingest_message *message, struct diag *diag)
{
    struct ingest_decoded row;
    TRY(ingest__decode(ingest, message, &ingest->scrap, diag, &row));
    TRY(ingest__row_id(ingest, message, &row, &ingest->scrap, diag, &row.id));
    if (ingest->definition.route_by.size > 0)
        TRY(ingest__note_order_of_id(ingest, message, &row.id, diag));
    else
        ingest__recall_later(ingest, sink, message);
    return note_change(ingest, message, &row, diag);
}

/* If the samples give no table they are rejected: they may be the only ones that lack a column. */
static status make_table(struct ingest *ingest, struct ingest_sink *sink, struct diag *diag)
{
    const struct ingest_message *samples = BUF_ITEMS(sink->samples, struct ingest_message);
    size_t count = BUF_COUNT(sink->samples, struct ingest_message);
    struct diag why = {.count = 0};
    struct str request;
    status guessed = ingest__guess_table(ingest, sink, &why, &request);
    if (is_ok(guessed) && request.size > 0)
        TRY(ingest__create_table(ingest, sink, request, diag));
    buf_init(&sink->samples, &sink->arena, SIZE_MAX);
    for (size_t i = 0; i < count; i++) {
        *diag = why;
        if (!is_ok(guessed))
            TRY(settle(ingest, &samples[i], guessed, diag));
        else if (request.size > 0)
            TRY(take(ingest, &samples[i], diag));
        else
            TRY(take_delete(ingest, sink, &samples[i], diag));
    }
    return OK;
}

static status make_tables(struct ingest *ingest, struct diag *diag)
{
    for (size_t i = 0; i < ingest->sink_count; i++)
        if (ingest->sinks[i]->samples.size > 0)
            TRY(make_table(ingest, ingest->sinks[i], diag));
    return OK;
}

static status take_held(struct ingest *ingest, struct diag *diag)
{
    struct buf held;
    TRY(ingest__carry_release(ingest, diag, &held));
    for (size_t i = 0; i < BUF_COUNT(held, struct ingest_message); i++) {
        arena_rewind(&ingest->scrap, SCRAP_KEEP_BYTES);
        TRY(take(ingest, &BUF_ITEMS(held, struct ingest_message)[i], diag));
    }
    return OK;
}

status ingest__take_waiting(struct ingest *ingest, struct diag *diag)
{
    TRY(make_tables(ingest, diag));
    return take_held(ingest, diag);
}

static status wait_for_table(struct ingest *ingest, struct ingest_sink *sink,
                             const struct ingest_message *message, struct diag *diag)
{
    struct ingest_message kept;
    if (!ingest->definition.creates)
        return diag_fail(
            diag, ingest->definition.route_by.size > 0 ? STATUS_INVALID : STATUS_UNAVAILABLE,
            __FILE__, __LINE__, "there is no table %.*s, and the pipeline does not create tables",
            STR_ARG(sink->name));
    TRY(ingest__keep(message, true, &sink->arena, diag, &kept));
    ingest->sampled = sink;
    buf_append(&sink->samples, &kept, sizeof(kept));
    return buf_finish(&sink->samples, "the first messages of a table", diag);
}

/* --- choosing the table --- */

status ingest__find_sink(struct ingest *ingest, const struct ingest_message *message,
                         const struct json *row, struct diag *diag, struct ingest_sink **out)
{
    struct str source;
    if (message->source != NULL && (*out = message->source->sink) != NULL)
        return OK;
    TRY(ingest__source_of(ingest, message, row, &ingest->scrap, diag, &source));
    struct str name = pipeline_table_name(&ingest->definition, source, source, &ingest->scrap);
    if (name.data == NULL)
        return ingest__no_memory(diag);
    if (str_eq(name, ingest->definition.rejected_table))
        return FAIL(diag, INVALID, "the message's table would be the table of rejected messages");
    TRY(ingest__sink(ingest, name, diag, out));
    TRY(ingest__claim_source(ingest, *out, source, diag));
    if (ingest->definition.route_by.size == 0 && message->source != NULL)
        message->source->sink = *out;
    return OK;
}

/* A truncate that may be applied is left to the caller, with its table in `out_truncated`. */
static status place(struct ingest *ingest, const struct ingest_message *message, struct diag *diag,
                    struct ingest_sink **out_truncated)
{
    struct ingest_decoded row;
    struct ingest_sink *sink;
    TRY(ingest__decode(ingest, message, &ingest->scrap, diag, &row));
    if (row.record.action == FORMAT_SKIP)
        return OK;
    TRY(ingest__find_sink(ingest, message, row.record.row, diag, &sink));
    if (row.record.action == FORMAT_TRUNCATE) {
        TRY(ingest__truncate_check(ingest, sink, message, diag));
        *out_truncated = sink;
        return OK;
    }
    if (ingest__reads_events(ingest) && ingest->definition.key == NULL)
        TRY(ingest__claim_key(ingest, sink, message, row.record.key, diag));
    row.id.is_row = false;
    if (ingest__carries(ingest) || ingest->missing.is_followed)
        TRY(ingest__row_id(ingest, message, &row, &ingest->scrap, diag, &row.id));
    if (sink->batch == NULL && !sink->is_missing) {
        ingest__claims_restore(ingest, sink);
        TRY(ingest__not_the_message(ingest__begin_batch(ingest, sink, diag)));
    }
    if (ingest__reads_events(ingest) && message->live != NULL) {
        TRY(ingest__watch_snapshots(ingest, sink, ingest__partition_of(message), row.record.event,
                                    diag));
        TRY(ingest__shared_note_event(ingest, ingest__partition_of(message), row.record.event,
                                      diag));
    }
    if (ingest__reads_events(ingest) && message->live != NULL && row.record.action == FORMAT_ROW)
        TRY(ingest__watch_columns(ingest, sink, &row.record, diag));
    if (ingest__carry_holds(ingest, &row.id))
        return ingest__carry_hold(ingest, message, diag);
    return sink->is_missing ? wait_for_table(ingest, sink, message, diag)
                            : add_row(ingest, sink, message, &row, diag);
}

/* For a message that has waited. */
static status take(struct ingest *ingest, const struct ingest_message *message, struct diag *diag)
{
    struct ingest_sink *truncated = NULL;
    return settle(ingest, message, place(ingest, message, diag, &truncated), diag);
}

/* The fast way, for JSON that is appended to a known table. Messages that cannot take it cost
 * twice, so it is tried less often after each of them. */
static bool add_text(struct ingest *ingest, const struct ingest_message *message)
{
    struct ingest_sink *sink = message->source == NULL ? NULL : message->source->sink;
    struct ingest_extras *extras = &ingest->extras;
    if (sink == NULL || sink->batch == NULL || sink->key != NULL || message->label.has_schema ||
        message->value.data == NULL || ingest->definition.format != PIPELINE_JSON ||
        ingest->definition.rule_count > 0 || ingest__needs_headers(ingest, message))
        return false;
    if (sink->text_pause > 0) {
        sink->text_pause--;
        return false;
    }
    ingest__extras(message, ingest->definition.parts, extras);
    const struct rows_input input = {.extras = extras->items, .extra_count = extras->count};
    if (!rows_add_text(sink->batch, message->value, &input)) {
        sink->text_pause = sink->text_misses;
        sink->text_misses = (uint32_t)u64_min(sink->text_misses + 1, TEXT_PAUSE_MAX);
        return false;
    }
    sink->text_misses = 0;
    sink->changes++;
    ingest->counts.rows++;
    return true;
}

static status take_new(struct ingest *ingest, const struct ingest_message *message,
                       struct diag *diag)
{
    struct ingest_sink *truncated = NULL;
    status placed = place(ingest, message, diag, &truncated);
    if (truncated != NULL) {
        TRY(ingest__take_waiting(ingest, diag));
        return ingest__truncate(ingest, truncated, message, diag);
    }
    if (placed.code == STATUS_INVALID && ingest__has_keys(ingest)) {
        const struct diag why = *diag; /* the samples may have an earlier change of its row */
        diag_reset(diag);
        TRY(make_tables(ingest, diag));
        *diag = why;
    }
    status result = settle(ingest, message, placed, diag);
    ingest->question.is_next |= ingest->question.kind != NULL;
    return result;
}

status ingest__take(struct ingest *ingest, const struct ingest_message *message, struct diag *diag)
{
    if (message->live != NULL && add_text(ingest, message))
        return OK;
    if (ingest__has_keys(ingest))
        TRY(ingest__missing_check(ingest, diag));
    TRY(take_new(ingest, message, diag));
    if (ingest->sampled != NULL) {
        struct ingest_sink *sink = ingest->sampled;
        ingest->sampled = NULL;
        if (BUF_COUNT(sink->samples, struct ingest_message) >= INGEST_SAMPLES_MAX ||
            sink->arena.used_bytes >= INGEST_SAMPLE_BYTES_MAX)
            TRY(make_table(ingest, sink, diag));
    }
    if (!ingest__carry_is_due(ingest))
        return OK;
    TRY(take_held(ingest, diag));
    ingest__weigh(ingest);
    return OK;
}
