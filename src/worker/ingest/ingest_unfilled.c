/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_unfilled.c - notices columns that the source has filled without sending events.
 *
 * A column that is added with a default, or renamed, has values in all rows of the source at once.
 * The table's earlier rows lack them, and the pipeline says so. Only a column that was never seen
 * counts, since events of before and after the change may come mixed.
 */
#include "worker/decode/debezium.h"
#include "worker/ingest/ingest_internal.h"

static bool is_known(const struct ingest_columns *columns, struct str name)
{
    uint64_t hash = hash128(name, 0).low;
    for (size_t i = 0; i < BUF_COUNT(columns->known, uint64_t); i++)
        if (BUF_ITEMS(columns->known, uint64_t)[i] == hash)
            return true;
    return false;
}

static void know(struct ingest_columns *columns, struct str name)
{
    uint64_t hash = hash128(name, 0).low;
    if (!is_known(columns, name))
        buf_append(&columns->known, &hash, sizeof hash);
}

/* Before the first event, the table stands for the one before it. It also has the columns that the
 * source has dropped, so the catalog's count is the better one. */
static void know_table(const struct ingest *ingest, struct ingest_sink *sink)
{
    if (sink->is_missing || sink->empties || sink->table.metadata->current == NULL)
        return;
    const struct schema *schema = sink->table.metadata->schema;
    for (size_t i = 0; i < schema_field_count(schema); i++) {
        const struct schema_field *field = schema_field_at(schema, i);
        if (field->parent_id != -1 || str_starts(field->name, STR("_kafka_")))
            continue;
        know(&sink->columns, field->name);
        sink->columns.last_count++;
    }
    if (ingest__claimed_columns(ingest, sink) > 0)
        sink->columns.last_count = ingest__claimed_columns(ingest, sink);
}

static void note_new(struct ingest *ingest, struct ingest_columns *columns, struct str event,
                     const struct json *row)
{
    const struct json *value, *parsed = NULL;
    size_t kept = 0;
    struct str name;
    for (struct json_iter iter = json_iter(row); json_next(&iter, &name, &value);)
        kept += is_known(columns, name);
    if (kept == json_size(row))
        return;
    (void)is_ok(row_parse(event, &ingest->scrap, NULL, &parsed));
    for (struct json_iter iter = json_iter(row); json_next(&iter, &name, &value);) {
        enum debezium_fill fill = debezium_fill_of(parsed, name);
        /* Without types, a field that was always null has no column in the table. */
        bool may_be_old =
            fill == DEBEZIUM_FILL_UNKNOWN && columns->last_print == 0 && json_is_null(value);
        if (is_known(columns, name) || may_be_old ||
            (fill == DEBEZIUM_FILLS_NULL && kept >= columns->last_count) ||
            columns->unfilled.size >= STREAMS_TEXT_MAX)
            continue;
        buf_printf(&columns->unfilled, "%s%.*s", columns->unfilled.size > 0 ? ", " : "",
                   STR_ARG(str_cut(name, STREAMS_TEXT_MAX)));
    }
}

status ingest__watch_columns(struct ingest *ingest, struct ingest_sink *sink,
                             const struct ingest_message *message, const struct json *row,
                             struct diag *diag)
{
    enum { KNOWN_BYTES_MAX = 64 << 10 };
    struct ingest_columns *columns = &sink->columns;
    const struct json *value;
    uint64_t print = 1;
    struct str name;
    for (struct json_iter iter = json_iter(row); json_next(&iter, &name, &value);)
        print = hash128(name, print).low | 1;
    if (print == columns->last_print ||
        columns->known.size + json_size(row) * sizeof print > KNOWN_BYTES_MAX)
        return OK;
    if (columns->last_print == 0)
        know_table(ingest, sink);
    if (columns->last_count > 0)
        note_new(ingest, columns, message->value, row);
    for (struct json_iter iter = json_iter(row); json_next(&iter, &name, &value);)
        know(columns, name);
    columns->last_print = print;
    columns->last_count = json_size(row);
    TRY(buf_finish(&columns->known, "the columns of events", diag));
    return buf_finish(&columns->unfilled, "the columns of events", diag);
}
