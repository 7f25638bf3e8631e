/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ingest_claims.c - a table belongs to one topic or route, and its change events have one key.
 *
 * The catalog keeps both. A task learns them when it starts, and each commit names them again, so
 * the catalog refuses a task that has missed the claim of another.
 */
#include "worker/ingest/ingest_internal.h"

enum { KEY_SHOWN = 100 };

static struct ingest_claim *claim_of(const struct ingest *ingest, struct str table)
{
    for (size_t i = 0; i < BUF_COUNT(ingest->claims, struct ingest_claim); i++)
        if (str_eq(BUF_ITEMS(ingest->claims, struct ingest_claim)[i].table, table))
            return &BUF_ITEMS(ingest->claims, struct ingest_claim)[i];
    return NULL;
}

static status copy_key(const struct json *key, struct arena *arena, struct diag *diag,
                       const struct json **out)
{
    const struct json_limits limits = json_limits_request();
    struct buf text;
    buf_init(&text, arena, SIZE_MAX);
    if (key == NULL)
        buf_str(&text, STR("[]"));
    else
        json_write(&text, key);
    TRY(buf_finish(&text, "a key", diag));
    return json_parse(arena, buf_view(&text), &limits, diag, out);
}

status ingest__claims_read(struct ingest *ingest, const struct json *tables, struct diag *diag)
{
    const struct json *item;
    for (struct json_iter iter = json_iter(tables); json_next(&iter, NULL, &item);) {
        struct ingest_claim claim = {.key = json_get(item, "key")};
        (void)json_as_str(json_get(item, "source"), &claim.source);
        (void)json_as_u64(json_get(item, "event-shape"), &claim.event_shape);
        (void)json_as_u64(json_get(item, "warned"), &claim.warned);
        (void)json_as_u64(json_get(item, "key-test"), &claim.key_test);
        TRY(json_need_str(item, "table", "a table", diag, &claim.table));
        buf_append(&ingest->claims, &claim, sizeof claim);
    }
    return buf_finish(&ingest->claims, "the tables of a pipeline", diag);
}

void ingest__claims_restore(const struct ingest *ingest, struct ingest_sink *sink)
{
    const struct ingest_claim *claim = claim_of(ingest, sink->name);
    if (claim == NULL)
        return;
    sink->warned |= claim->warned;
    sink->key_test = sink->key_test != 0 ? sink->key_test : claim->key_test;
}

uint64_t ingest__claimed_shape(const struct ingest *ingest, const struct ingest_sink *sink)
{
    const struct ingest_claim *claim = claim_of(ingest, sink->name);
    return claim != NULL ? claim->event_shape : 0;
}

void ingest__claims_write(const struct ingest *ingest, struct json_writer *w)
{
    jw_put_object(w, "tables");
    for (size_t i = 0; i < ingest->sink_count; i++) {
        const struct ingest_sink *sink = ingest->sinks[i];
        if (sink->changes == 0 || sink->is_rejected)
            continue;
        jw_key_str(w, sink->name);
        jw_object(w);
        jw_put_nonempty(w, "source", sink->source);
        if (sink->told_key != NULL)
            jw_put_value(w, "key", sink->told_key);
        if (sink->columns.shape != 0)
            jw_put_u64(w, "event-shape", sink->columns.shape);
        if (sink->empties)
            jw_put_bool(w, "emptied", true);
        if (sink->columns.unfilled.size > 0)
            jw_put_str(w, "unfilled", buf_view(&sink->columns.unfilled));
        if (sink->columns.why.size > 0)
            jw_put_str(w, "why", buf_view(&sink->columns.why));
        if (sink->warned != 0)
            jw_put_u64(w, "warned", sink->warned);
        if (sink->key_test != 0)
            jw_put_u64(w, "key-test", sink->key_test);
        jw_end(w);
    }
    jw_end(w);
}

status ingest__claims_keep(struct ingest *ingest, const struct ingest_sink *sink, struct diag *diag)
{
    struct ingest_claim fresh = {.key = NULL}, *claim = claim_of(ingest, sink->name);
    if (sink->source.size == 0 && sink->told_key == NULL && sink->columns.shape == 0 &&
        sink->warned == 0 && sink->key_test == 0)
        return OK;
    if (claim == NULL && (fresh.table = arena_copy(ingest->arena, sink->name)).data == NULL)
        return ingest__no_memory(diag);
    claim = claim == NULL ? &fresh : claim;
    if (claim->source.size == 0 && sink->source.size > 0 &&
        (claim->source = arena_copy(ingest->arena, sink->source)).data == NULL)
        return ingest__no_memory(diag);
    if (claim->key == NULL && sink->told_key != NULL)
        TRY(copy_key(sink->told_key, ingest->arena, diag, &claim->key));
    if (sink->columns.shape != 0)
        claim->event_shape = sink->columns.shape;
    claim->warned = sink->warned;
    claim->key_test = sink->key_test;
    if (claim == &fresh)
        buf_append(&ingest->claims, &fresh, sizeof fresh);
    return buf_finish(&ingest->claims, "the tables of a pipeline", diag);
}

status ingest__claim_source(struct ingest *ingest, struct ingest_sink *sink, struct str source,
                            struct diag *diag)
{
    const char *what = ingest->definition.route_by.size > 0 ? "route" : "topic";
    if (source.size == 0)
        return OK;
    if (sink->source.size == 0) {
        const struct ingest_claim *claim = claim_of(ingest, sink->name);
        sink->source = claim != NULL && claim->source.size > 0 ? claim->source
                                                               : arena_copy(&sink->names, source);
    }
    if (sink->source.data == NULL)
        return ingest__no_memory(diag);
    if (str_eq(sink->source, source))
        return OK;
    return FAIL(diag, INVALID,
                "the %s \"%.*s\" would share the table %.*s with the %s \"%.*s\", which was first",
                what, STR_ARG(source), STR_ARG(sink->name), what, STR_ARG(sink->source));
}

/* --- keys --- */

status ingest__identifiers(const struct table *table, struct arena *arena, struct diag *diag,
                           const struct json **out)
{
    struct json_iter ids = json_iter(json_get(table->schema_json, "identifier-field-ids"));
    const struct json *item;
    struct json_writer w;
    struct buf text;
    int32_t id;
    buf_init(&text, arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_array(&w);
    while (json_next(&ids, NULL, &item))
        if (json_as_i32(item, &id) && schema_field_by_id(table->schema, id) != NULL)
            jw_str(&w, schema_field_by_id(table->schema, id)->full_name);
    jw_end(&w);
    TRY(buf_finish(&text, "the identifier fields", diag));
    return json_parse_document(arena, buf_view(&text), diag, out);
}

status ingest__means_identifiers(const struct table *table, const struct json *key,
                                 struct arena *arena, struct diag *diag, bool *out)
{
    const struct json *ids = json_get(table->schema_json, "identifier-field-ids");
    struct field_names names;
    struct str name;
    size_t found = 0;
    TRY(table_field_names(table, table->schema, arena, diag, &names));
    for (size_t i = 0; i < json_size(ids); i++) {
        int32_t id = -1;
        bool is_named = false;
        (void)json_as_i32(json_at(ids, i), &id);
        for (size_t k = 0; json_as_str(json_at(key, k), &name) && !is_named; k++) {
            const struct schema_field *column = field_names_column(&names, name);
            is_named = column != NULL && column->id == id;
        }
        found += is_named;
    }
    *out = found == json_size(ids) && found == json_size(key);
    return OK;
}

/* The catalog's key of the table; else its identifier fields; else the first event's key. */
static status learn_key(struct ingest *ingest, struct ingest_sink *sink, const struct json *told,
                        struct diag *diag)
{
    const struct ingest_claim *claim = claim_of(ingest, sink->name);
    const struct json *key = claim != NULL ? claim->key : NULL;
    if (key == NULL && told != NULL) {
        struct remote_table table = {.store = NULL};
        bool is_same = false;
        status result = ingest__load(ingest, sink, &ingest->scrap, diag, &table);
        if (is_ok(result))
            result =
                ingest__means_identifiers(table.metadata, told, &ingest->scrap, diag, &is_same);
        if (is_ok(result))
            result = ingest__identifiers(table.metadata, &ingest->scrap, diag, &key);
        remote_table_close(&table);
        if (result.code != STATUS_NO_SUCH_TABLE)
            TRY(ingest__not_the_message(result));
        diag_reset(diag);
        key = json_size(key) == 0 || is_same ? told : key;
    }
    TRY(copy_key(key, &sink->names, diag, &sink->told_key));
    sink->key = json_size(sink->told_key) > 0 ? sink->told_key : NULL;
    return OK;
}

static struct str show_key(const struct json *key, struct arena *arena)
{
    struct buf text;
    if (json_size(key) == 0)
        return STR("none");
    buf_init(&text, arena, SIZE_MAX);
    json_write(&text, key);
    return str_cut(buf_view(&text), KEY_SHOWN);
}

status ingest__claim_key(struct ingest *ingest, struct ingest_sink *sink,
                         const struct ingest_message *message, const struct json *told,
                         struct diag *diag)
{
    if (sink->told_key == NULL)
        TRY(learn_key(ingest, sink, told, diag));
    if (pipeline_is_same_key(sink->told_key, told))
        return OK;
    struct str before = show_key(sink->told_key, &ingest->scrap);
    struct str now = show_key(told, &ingest->scrap);
    if (ingest->replay.is_running)
        return FAIL(diag, INVALID, "the event has the key %.*s, and its table now has %.*s",
                    STR_ARG(now), STR_ARG(before));
    ingest->question = (struct ingest_question){.kind = "key-changed",
                                                .topic = message->source->name,
                                                .partition = message->partition,
                                                .offset = message->offset,
                                                .table = arena_copy(ingest->arena, sink->name)};
    if (ingest->question.table.data == NULL)
        return ingest__no_memory(diag);
    TRY(copy_key(told, ingest->arena, diag, &ingest->question.key));
    return FAIL(
        diag, FENCED, "the key of the events for the table %.*s changes from %.*s to %.*s. %s",
        STR_ARG(sink->name), STR_ARG(before), STR_ARG(now),
        json_size(told) == 0
            ? "Without a key no row can be replaced or deleted"
            : "A row without a value in a column of the new key would never be replaced: fill "
              "such columns before you continue");
}
