/* SPDX-License-Identifier: Apache-2.0 */
/*
 * preview.c - makes the dry run of a pipeline. All messages wait as samples of their tables. Then
 * each table is loaded or guessed, and gets its rows in memory.
 */
#include "worker/ingest/preview/preview.h"

#include "worker/ingest/ingest_connect.h"
#include "worker/ingest/preview/preview_internal.h"

enum { MEMORY_BYTES = 1 << 30, REJECTIONS_SHOWN = 5 };

struct preview {
    const struct preview_options *options;
    struct ingest *ingest;
    struct diag *diag;
    struct json_writer *w;
    struct json_writer rejections; /* an array of the first ones */
    uint64_t rejected;
};

/* Notes a message that has the fault of `result`; other failures end the preview. */
static status settle(struct preview *p, const struct ingest_message *message, status result)
{
    struct json_writer *w = &p->rejections;
    if (result.code != STATUS_INVALID)
        return result;
    if (p->rejected++ < REJECTIONS_SHOWN) {
        jw_object(w);
        jw_put_str(w, "topic", message->topic);
        jw_put_i64(w, "partition", message->partition);
        jw_put_i64(w, "offset", message->offset);
        jw_put_str(w, "reason", ingest__reason(p->diag, &p->ingest->scrap));
        jw_end(w);
    }
    diag_reset(p->diag);
    return OK;
}

static status sort_message(struct preview *p, const struct ingest_message *message)
{
    struct ingest *ingest = p->ingest;
    struct ingest_decoded row;
    struct ingest_sink *sink;
    TRY(ingest__decode(ingest, message, &ingest->scrap, p->diag, &row));
    if (row.record.action == FORMAT_SKIP || row.record.action == FORMAT_TRUNCATE)
        return OK;
    TRY(ingest__find_sink(ingest, message, row.record.row, p->diag, &sink));
    if (ingest__reads_events(ingest) && ingest->definition.key == NULL)
        TRY(ingest__claim_key(ingest, sink, message, row.record.key, p->diag));
    buf_append(&sink->samples, message, sizeof(*message));
    return buf_finish(&sink->samples, "the first messages of a table", p->diag);
}

/* --- a table --- */

/* The metadata that the catalog would make of a request, as far as rows depend on it. */
static status imagine_table(struct str request, struct arena *arena, struct diag *diag,
                            const struct table **out)
{
    static const char *const lists[][2] = {{"schema", "schemas"},
                                           {"partition-spec", "partition-specs"},
                                           {"write-order", "sort-orders"}};
    const struct json *asked, *metadata;
    struct json_writer w;
    struct buf text;
    TRY(json_parse_document(arena, request, diag, &asked));
    buf_init(&text, arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    for (size_t i = 0; i < COUNTOF(lists); i++) {
        jw_put_array(&w, lists[i][1]);
        jw_value(&w, json_get(asked, lists[i][0]));
        jw_end(&w);
    }
    jw_put_i64(&w, "format-version", 2);
    jw_put_i64(&w, "default-spec-id", 0);
    (void)jw_members(&w, asked, NULL);
    jw_end(&w);
    TRY(buf_finish(&text, "a table", diag));
    TRY(json_parse_document(arena, buf_view(&text), diag, &metadata));
    return table_parse(metadata, arena, diag, out);
}

/* The sink gets no metadata if its messages have no row. INVALID: they give no table. */
static status find_table(struct preview *p, struct ingest_sink *sink)
{
    struct str request;
    status loaded = ingest__load(p->ingest, sink, &sink->arena, p->diag, &sink->table);
    sink->is_missing = loaded.code == STATUS_NO_SUCH_TABLE;
    if (!sink->is_missing)
        return ingest__not_the_message(loaded);
    diag_reset(p->diag);
    if (!p->ingest->definition.creates)
        return FAIL(p->diag, INVALID,
                    "there is no table %.*s, and the pipeline does not create tables",
                    STR_ARG(sink->name));
    TRY(ingest__guess_table(p->ingest, sink, p->diag, &request));
    return request.size == 0 ? OK
                             : imagine_table(request, &sink->arena, p->diag, &sink->table.metadata);
}

static status add_message(struct preview *p, struct ingest_sink *sink,
                          const struct ingest_message *message, uint64_t *deletes)
{
    struct ingest *ingest = p->ingest;
    struct ingest_decoded row;
    struct buf key;
    arena_reset(&ingest->scrap);
    buf_init(&key, &ingest->scrap, SIZE_MAX);
    TRY(ingest__decode(ingest, message, &ingest->scrap, p->diag, &row));
    if (sink->key == NULL && row.record.action == FORMAT_DELETE)
        return FAIL(p->diag, INVALID, "the message deletes a row, but the table has no key");
    if (sink->key != NULL)
        TRY(rows_key(sink->batch, &row.input, p->diag, &key));
    *deletes += row.record.action == FORMAT_DELETE;
    return row.record.action == FORMAT_DELETE ? OK : rows_add(sink->batch, &row.input, p->diag);
}

/* The table is worth seeing even where the data engine is missing. */
static void write_rows(struct preview *p, struct ingest_sink *sink)
{
    struct str rows[PREVIEW_ROWS] = {{NULL, 0}};
    struct diag why = {.count = 0};
    const struct json *parsed;
    status shown = preview__rows(&sink->made, p->options->scratch, &sink->arena, &why, rows);
    jw_put_array(p->w, "first-rows");
    /* The engine writes NaN, which is no JSON. Such a row stays a text. */
    for (size_t i = 0; i < PREVIEW_ROWS && rows[i].data != NULL; i++)
        if (is_ok(json_parse_document(&sink->arena, rows[i], NULL, &parsed)))
            jw_raw(p->w, rows[i]);
        else
            jw_str(p->w, rows[i]);
    jw_end(p->w);
    if (!is_ok(shown))
        jw_put_cstr(p->w, "problem", diag_message(&why, shown.code));
}

static void write_table(struct preview *p, struct ingest_sink *sink, uint64_t rows,
                        uint64_t deletes)
{
    struct json_writer *w = p->w;
    jw_object(w);
    jw_put_str(w, "name", sink->name);
    jw_put_cstr(w, "change",
                sink->is_missing             ? "created"
                : sink->made.schema.size > 0 ? "evolved"
                                             : "none");
    jw_key(w, "schema");
    if (sink->made.schema.size > 0)
        jw_raw(w, sink->made.schema);
    else
        jw_value(w, sink->table.metadata->schema_json);
    jw_put_u64(w, "rows", rows);
    jw_put_u64(w, "deletes", deletes);
    jw_put_array(w, "left-out");
    struct str name;
    for (size_t at = 0; rows_next_left_out(sink->batch, &at, &sink->arena, &name);)
        jw_str(w, name);
    jw_end(w);
    const struct json *identifiers;
    if (sink->key == NULL && !ingest__reads_events(p->ingest) &&
        is_ok(ingest__identifiers(sink->table.metadata, &sink->arena, NULL, &identifiers)) &&
        json_size(identifiers) > 0)
        jw_put_value(w, "offered-key", identifiers);
    write_rows(p, sink);
    jw_end(w);
}

static status fill_table(struct preview *p, struct ingest_sink *sink)
{
    const struct ingest_message *messages = BUF_ITEMS(sink->samples, struct ingest_message);
    size_t count = BUF_COUNT(sink->samples, struct ingest_message);
    uint64_t deletes = 0;
    status found = find_table(p, sink);
    const struct diag why = *p->diag;
    for (size_t i = 0; i < count && !is_ok(found); i++) {
        *p->diag = why;
        TRY(settle(p, &messages[i], found));
    }
    if (!is_ok(found) || sink->table.metadata == NULL)
        return OK;
    struct rows_options options = ingest__rows_options(p->ingest, sink);
    options.tells_places = true;
    TRY(rows_create(&options, p->diag, &sink->batch));
    for (size_t i = 0; i < count; i++)
        TRY(settle(p, &messages[i], add_message(p, sink, &messages[i], &deletes)));
    uint64_t rows = rows_sizes(sink->batch).rows;
    TRY(rows_finish(sink->batch, (struct uuid){{0}}, p->diag, &sink->made));
    write_table(p, sink, rows, deletes);
    return OK;
}

/* --- the whole --- */

static status run(struct preview *p)
{
    struct ingest *ingest = p->ingest;
    const struct pipeline_definition *d = &ingest->definition;
    struct buf messages, rejections;
    size_t count = 0;
    buf_init(&messages, ingest->arena, SIZE_MAX);
    buf_init(&rejections, ingest->arena, SIZE_MAX);
    json_writer_init(&p->rejections, &rejections);
    jw_array(&p->rejections);
    TRY(ingest_connect(d, ingest->warehouse, MEMORY_BYTES, true, p->diag, &ingest->source));
    TRY(ingest__open_decoder(ingest, p->diag));
    TRY(preview__read(ingest, p->diag, &messages));
    /* A task would commit before a message of a further table. */
    for (; count < BUF_COUNT(messages, struct ingest_message) && !ingest->is_full; count++) {
        const struct ingest_message *message = &BUF_ITEMS(messages, struct ingest_message)[count];
        arena_reset(&ingest->scrap);
        TRY(settle(p, message, sort_message(p, message)));
    }
    jw_object(p->w);
    jw_put_u64(p->w, "messages", count);
    jw_put_array(p->w, "tables");
    for (size_t i = 0; i < ingest->sink_count; i++)
        if (ingest->sinks[i]->samples.size > 0)
            TRY(fill_table(p, ingest->sinks[i]));
    jw_end(p->w);
    jw_end(&p->rejections);
    TRY(buf_finish(&rejections, "the rejected messages", p->diag));
    jw_put_u64(p->w, "rejected", p->rejected);
    jw_put_raw(p->w, "first-rejected", buf_view(&rejections));
    jw_end(p->w);
    return OK;
}

status preview_pipeline(const struct preview_options *options, struct diag *diag,
                        struct json_writer *w)
{
    struct worker_task task = {
        .env = env_linux(), .remote = options->remote, .memory_bytes = MEMORY_BYTES};
    struct ingest ingest;
    struct arena arena;
    ingest__init(&ingest, &task, &arena);
    ingest.definition = *options->definition;
    ingest.warehouse = options->warehouse;
    status result = run(&(struct preview){options, &ingest, diag, w});
    ingest__deinit(&ingest);
    return result;
}
