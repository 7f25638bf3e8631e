/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_ambiguous.c - notices change events of PostgreSQL whose key may not name their row.
 *
 * A1  With a DEFERRABLE primary key, two rows have one key within a transaction. The second one is
 *     created, and the delete of the first then removes it. ingest_shared_keys.c covers a commit
 *     between the two events. Plain rows, as ExtractNewRecordState sends them, do not tell a
 *     create from an update. But a header marks the rows whose key has changed.
 * A2  If the replica identity is not the key, a delete has zeros in the place of its key.
 *
 * Events that Debezium sends twice, or a real key of 0, can look the same. So the event is applied,
 * and the key's columns are named as unfilled, with the reason.
 */
#include "worker/ingest/ingest_internal.h"

#include <string.h>

#define MOVE_HEADER "__debezium.oldkey"
enum { MOVES_KEPT = 1 << 14 };

static const char shared_key[] =
    "two rows had one key in a transaction, as a DEFERRABLE primary key allows, so the table may "
    "lack rows; make the primary key NOT DEFERRABLE";
static const char zero_key[] =
    "a delete had 0 or \"\" as its key, as when the replica identity lacks the key's columns, so "
    "the wrong row may be gone; set REPLICA IDENTITY FULL on the source table";

/* An event is suspect if the committed table has its row, or if it has not. */
struct check {
    struct str key; /* from rows_key */
    enum ingest_presence suspect;
    const char *why;
};

static status tell_if(struct ingest_sink *sink, enum ingest_presence presence, struct check check,
                      struct diag *diag)
{
    if (presence == INGEST_UNKNOWN && sink->empties)
        presence = INGEST_HAS_NO_ROW;
    if (presence == check.suspect)
        ingest__doubt(sink, check.why);
    if (presence == INGEST_HAS_ROW || presence == INGEST_HAS_NO_ROW)
        return OK;
    if ((check.key = arena_copy(&sink->arena, check.key)).data == NULL)
        return ingest__no_memory(diag);
    buf_append(&sink->checks, &check, sizeof check);
    return buf_finish(&sink->checks, "the keys of events", diag);
}

status ingest__doubt_if_no_row(struct ingest_sink *sink, struct str key, const char *why,
                               struct diag *diag)
{
    return tell_if(sink, INGEST_UNKNOWN, (struct check){key, INGEST_HAS_NO_ROW, why}, diag);
}

/* --- A1 --- */

static bool moves_a_key(const struct ingest_message *message)
{
    return ingest__has_header(message, STR(MOVE_HEADER));
}

static bool was_sent_before(struct ingest *ingest, const struct ingest_id *id,
                            const struct json *source)
{
    uint64_t lsn = json_u64_or(source, "lsn", 0);
    uint64_t print = hash128(ingest__id_key(id), lsn).low;
    uint64_t *slot = &ingest->moves[print % MOVES_KEPT];
    bool is_known = *slot == print;
    *slot = print;
    return is_known;
}

static status watch_plain_row(struct ingest *ingest, struct ingest_sink *sink,
                              const struct ingest_message *message,
                              const struct ingest_decoded *row, struct str key, struct diag *diag)
{
    struct ingest_recent *recent;
    if (row->record.action != FORMAT_ROW || ingest->replay.is_running || !moves_a_key(message))
        return OK;
    if (!ingest__carries(ingest)) {
        ingest->follows_rows = true;
        return ingest__start_over(ingest, "Debezium has changed the key of a row", diag);
    }
    if (!row->id.is_row)
        return OK;
    TRY(ingest__carry_recent(ingest, message, &row->id, diag, &recent));
    return tell_if(sink, recent->state, (struct check){key, INGEST_HAS_ROW, shared_key}, diag);
}

/* --- A2 --- */

/* Whether Debezium may have put the value in the place of one that it did not get. */
static bool is_zero(const struct json *value)
{
    bool truth = false;
    double number = 0;
    struct str text;
    if (!json_as_str(value, &text)) {
        (void)json_as_bool(value, &truth);
        (void)json_as_double(value, &number);
        return !truth && !(number < 0 || number > 0) && json_size(value) == 0;
    }
    if (str_starts(text, STR("1970-01-01")))
        text = str_from_pos(text, strlen("1970-01-01"));
    while (text.size > 0 && text.data[0] != '\0' && strchr("0-:.+TZ{}", text.data[0]) != NULL)
        text = str_from_pos(text, 1);
    return text.size == 0 || str_is(text, "AA==");
}

static status watch_delete(struct ingest_sink *sink, const struct json *before, struct str key,
                           enum ingest_presence presence, struct diag *diag)
{
    const struct json *value;
    size_t zeros = 0;
    bool tells_more = false;
    struct str name;
    for (struct json_iter iter = json_iter(before); json_next(&iter, &name, &value);) {
        bool is_key = false;
        struct str part;
        for (size_t i = 0; json_as_str(json_at(sink->key, i), &part); i++)
            is_key |= field_names_value(before, part) == value;
        zeros += is_key && is_zero(value);
        tells_more |= !is_key && !is_zero(value);
    }
    if (zeros == 0 || !tells_more)
        return OK;
    /* A part of a key is often 0. Then only a delete that finds no row is suspect. */
    return tell_if(sink, zeros == json_size(sink->key) ? INGEST_HAS_NO_ROW : presence,
                   (struct check){key, INGEST_HAS_NO_ROW, zero_key}, diag);
}

/* --- events --- */

status ingest__watch_key(struct ingest *ingest, struct ingest_sink *sink,
                         const struct ingest_message *message, const struct ingest_decoded *row,
                         struct str key, struct diag *diag)
{
    const struct json *source = json_get(row->record.event, "source");
    const struct check shared = {key, INGEST_HAS_ROW, shared_key};
    struct str connector = STR(""), op = STR("");
    struct ingest_recent *recent;
    if (!ingest__reads_events(ingest))
        return watch_plain_row(ingest, sink, message, row, key, diag);
    (void)json_as_str(json_get(source, "connector"), &connector);
    if (!str_is(connector, "postgresql") || !row->id.is_row || ingest->replay.is_running)
        return OK;
    (void)json_as_str(json_get(row->record.event, "op"), &op);
    uint64_t transaction = json_u64_or(source, "txId", 0);
    TRY(ingest__carry_recent(ingest, message, &row->id, diag, &recent));
    if (str_is(op, "d")) {
        bool was_shared = false;
        if (transaction != 0 && recent->created_in == transaction)
            TRY(tell_if(sink, recent->before_created, shared, diag));
        TRY(ingest__shared_has(ingest, sink, message, source, key, diag, &was_shared));
        if (was_shared)
            ingest__doubt(sink, shared_key);
        recent->created_in = 0;
        return watch_delete(sink, row->record.row, key, recent->state, diag);
    }
    if (!str_is(op, "c"))
        return OK;
    bool moves = moves_a_key(message);
    if (moves && ingest->moves == NULL &&
        (ingest->moves = ARENA_ARRAY(ingest->arena, uint64_t, MOVES_KEPT)) == NULL)
        return ingest__no_memory(diag);
    if (moves && was_sent_before(ingest, &row->id, source))
        return OK;
    recent->created_in = transaction;
    recent->before_created = recent->state;
    /* One statement can move more keys than a commit takes, so its deletes are not waited for. */
    return moves ? tell_if(sink, recent->state, shared, diag)
                 : ingest__shared_note_create(sink, message, source, key, recent, diag);
}

static status run_checks(struct ingest *ingest, struct ingest_sink *sink, struct arena *arena,
                         struct remote_table *table, struct diag *diag)
{
    const struct check *checks = BUF_ITEMS(sink->checks, struct check);
    size_t count = BUF_COUNT(sink->checks, struct check);
    struct upsert_wanted *wanted = ARENA_ARRAY(arena, struct upsert_wanted, count);
    struct table_list list;
    if (wanted == NULL)
        return ingest__no_memory(diag);
    for (size_t i = 0; i < count; i++)
        wanted[i].key = checks[i].key;
    TRY(ingest__find_rows(ingest, sink, wanted, count, arena, diag, table, &list));
    for (size_t i = 0; i < count; i++)
        if (checks[i].suspect == (wanted[i].file != NULL ? INGEST_HAS_ROW : INGEST_HAS_NO_ROW))
            ingest__doubt(sink, checks[i].why);
    return OK;
}

status ingest__check_keys(struct ingest *ingest, struct diag *diag)
{
    for (size_t i = 0; i < ingest->sink_count; i++) {
        struct ingest_sink *sink = ingest->sinks[i];
        struct remote_table table = {.store = NULL};
        struct arena arena;
        arena_init(&arena, allocator_heap(), ingest->task->memory_bytes);
        status result = ingest__shared_settle(ingest, sink, &arena, diag);
        if (is_ok(result) && sink->checks.size > 0)
            result = run_checks(ingest, sink, &arena, &table, diag);
        remote_table_close(&table);
        arena_deinit(&arena);
        TRY(result);
        TRY(buf_finish(&sink->columns.unfilled, "the columns of events", diag));
        TRY(buf_finish(&sink->columns.why, "the columns of events", diag));
    }
    return OK;
}
