/* SPDX-License-Identifier: Apache-2.0 */
/*
 * events_read.c - POST /v1/{prefix}/events: the change feed from a token on, filtered.
 *
 * Token: "e1-<warehouse>-<position>-<stamp>" of the last row that was read. The stamp shows whether
 * that row is still the same. After a restore from an older backup the cluster uses positions
 * again. A reader that relied on the position alone would miss changes without an error.
 *
 * A page never splits the events of one request: it ends after the request that filled it. A call
 * reads a bounded number of rows, and fewer if its filters are long, since it runs on a thread that
 * other clients use, too. If no event passes the filter, the answer has no events, and a token that
 * is further on.
 */
#include "state/catalog/events/events.h"

#include <inttypes.h>
#include <stdio.h>

enum { PAGE_DEFAULT = 100, PAGE_MAX = 1000, ROWS_MAX = 5000, BYTES_MAX = 16 << 20 };
enum { COMPARISONS_MAX = 4 << 20 };

struct texts {
    struct str *items;
    size_t count;
    bool is_there;
};

struct query {
    uint64_t position; /* the last one that the reader has seen */
    uint64_t stamp;    /* the stamp of that row; 0: unknown */
    bool has_token;
    uint64_t page_size;
    int64_t after_ms;
    /* A filter that is absent lets all events pass. */
    struct texts types;
    struct texts ids;
    struct texts objects;     /* "namespace", "table", "view" */
    const struct json *names; /* arrays of levels; may be NULL */
    size_t comparisons;       /* the most comparisons for one operation */
};

/* --- the request --- */

static status bad_token(struct catalog_context *context)
{
    return FAIL(context->diag, INVALID,
                "continuation-token is not one that this warehouse's events gave out");
}

static status token_parse(struct catalog_context *context, struct str token, uint32_t warehouse,
                          struct query *query)
{
    uint64_t numbers[3];
    struct str rest = token;
    struct str part = {"", 0};
    if (!str_split(&rest, '-', &part) || !str_is(part, "e1"))
        return bad_token(context);
    for (size_t i = 0; i < COUNTOF(numbers); i++)
        if (!str_split(&rest, '-', &part) || !str_to_u64(part, &numbers[i]))
            return bad_token(context);
    if (rest.size > 0 || numbers[0] != warehouse)
        return bad_token(context);
    query->has_token = true;
    query->position = numbers[1];
    query->stamp = numbers[2];
    return OK;
}

static status list_parse(struct catalog_context *context, const struct json *body, const char *key,
                         const struct json **out)
{
    const struct json *list = json_get(body, key);
    if (json_is_null(list))
        return OK;
    if (!json_is(list, JSON_ARRAY))
        return FAIL(context->diag, INVALID, "cannot parse an events request: %s must be an array",
                    key);
    if (json_size(list) > CATALOG_EVENTS_FILTER_MAX)
        return FAIL(context->diag, INVALID,
                    "cannot filter events: %s has %zu items; the limit is %d", key, json_size(list),
                    CATALOG_EVENTS_FILTER_MAX);
    *out = list;
    return OK;
}

/* Reads a list of texts, or of objects with a "uuid". */
static status texts_parse(struct catalog_context *context, const struct json *body, const char *key,
                          struct texts *out)
{
    const struct json *list = NULL;
    const struct json *item = NULL;
    TRY(list_parse(context, body, key, &list));
    struct json_iter iter = json_iter(list);
    out->is_there = list != NULL;
    TRY(ALLOCATE(context->arena, out->items, json_size(list) + 1, context->diag));
    while (json_next(&iter, NULL, &item))
        if (json_as_str(item, &out->items[out->count]) ||
            json_as_str(json_get(item, "uuid"), &out->items[out->count]))
            out->count++;
    return OK;
}

static status query_parse(struct catalog_context *context, const struct json *body,
                          uint32_t warehouse, struct query *query)
{
    static const char what[] = "an events request";
    struct str token = {"", 0};
    int64_t page_size = PAGE_DEFAULT;
    bool found = false;
    TRY(json_opt_str(body, "continuation-token", what, context->diag, &token, &found));
    if (found)
        TRY(token_parse(context, token, warehouse, query));
    TRY(json_opt_i64(body, "page-size", what, context->diag, &page_size, &found));
    TRY(json_opt_i64(body, "after-timestamp-ms", what, context->diag, &query->after_ms, &found));
    if (page_size < 1)
        return FAIL(context->diag, INVALID, "page-size must be a positive number");
    query->page_size = u64_min((uint64_t)page_size, PAGE_MAX);
    TRY(texts_parse(context, body, "operation-types", &query->types));
    TRY(texts_parse(context, body, "catalog-objects-by-id", &query->ids));
    TRY(texts_parse(context, body, "object-types", &query->objects));
    TRY(list_parse(context, body, "catalog-objects-by-name", &query->names));
    query->comparisons =
        query->types.count + query->ids.count + query->objects.count + json_size(query->names);
    if (json_size(json_get(body, "custom-filters")) > 0)
        return FAIL(context->diag, INVALID, "custom-filters: this catalog has none");
    return OK;
}

static status expired(struct catalog_context *context, const struct query *query,
                      const struct events_range *range, const char *why)
{
    return FAIL(context->diag, EVENTS_EXPIRED,
                "Events after position %" PRIu64 " cannot be told completely: %s. Kept are %" PRIu64
                " to %" PRIu64 "; read the catalog again and begin without a token",
                query->position, why, range->first, range->last);
}

static status check_position(struct catalog_context *context, uint32_t warehouse,
                             const struct events_range *range, const struct query *query)
{
    struct key key = events__key(warehouse, query->position);
    struct str row = {"", 0};
    uint64_t stamp = 0;
    bool found = false;
    if (query->position + 1 < range->first)
        return expired(context, query, range, "older ones are kept no longer");
    if (query->position > range->last)
        return expired(context, query, range, "it was not reached yet; the catalog was restored");
    if (query->position < range->first || query->stamp == 0)
        return OK;
    TRY(kv_get(context->view, key_str(&key), context->diag, &row, &found));
    if (!found)
        return FAIL(context->diag, CORRUPT, "a row of the change feed is missing");
    TRY(events__stamp(context, row, &stamp));
    if (stamp != query->stamp)
        return expired(context, query, range,
                       "another event has this position; the catalog was "
                       "restored");
    return OK;
}

/* --- filters --- */

static bool has_text(const struct texts *list, struct str text)
{
    for (size_t i = 0; i < list->count; i++)
        if (str_eq(list->items[i], text))
            return true;
    return false;
}

static bool passes_type(const struct query *query, struct str type)
{
    static const char *const kinds[] = {"namespace", "table", "view"};
    if (query->types.is_there && !has_text(&query->types, type))
        return false;
    if (!query->objects.is_there)
        return true;
    for (size_t i = 0; i < COUNTOF(kinds); i++)
        if (memmem(type.data, type.size, kinds[i], strlen(kinds[i])) != NULL)
            return has_text(&query->objects, str_from(kinds[i]));
    return false;
}

/* Whether `wanted` is the object {namespace, name} or a namespace above it. */
static bool is_at_or_above(const struct json *wanted, const struct json *levels,
                           const struct json *name)
{
    size_t count = json_size(levels);
    size_t size = json_size(wanted);
    if (size == 0 || size > count + (name == NULL ? 0 : 1))
        return false;
    for (size_t i = 0; i < size; i++)
        if (!json_equal(json_at(wanted, i), i < count ? json_at(levels, i) : name))
            return false;
    return true;
}

static bool names_it(const struct json *wanted, const struct json *operation)
{
    static const char *const members[] = {"identifier", "source", "destination"};
    const struct json *namespace = json_get(operation, "namespace");
    if (namespace != NULL && is_at_or_above(wanted, namespace, NULL))
        return true;
    for (size_t i = 0; i < COUNTOF(members); i++) {
        const struct json *ident = json_get(operation, members[i]);
        if (ident != NULL &&
            is_at_or_above(wanted, json_get(ident, "namespace"), json_get(ident, "name")))
            return true;
    }
    return false;
}

static bool passes_name(const struct query *query, const struct json *operation)
{
    struct json_iter iter = json_iter(query->names);
    const struct json *wanted = NULL;
    while (json_next(&iter, NULL, &wanted))
        if (names_it(wanted, operation))
            return true;
    return query->names == NULL;
}

static bool passes_id(const struct query *query, const struct json *operation)
{
    struct str uuid = {"", 0};
    if (!query->ids.is_there)
        return true;
    bool has_uuid = json_as_str(json_get(operation, "table-uuid"), &uuid) ||
                    json_as_str(json_get(operation, "view-uuid"), &uuid);
    return has_uuid && has_text(&query->ids, uuid);
}

static bool passes(const struct query *query, const struct json *operation)
{
    struct str type = json_text(operation, "operation-type");
    return passes_type(query, type) && passes_name(query, operation) && passes_id(query, operation);
}

/* --- the answer --- */

struct page {
    struct catalog_context *context;
    const struct query *query;
    struct json_writer w;
    uint64_t events;
    uint64_t position; /* the last row that was looked at */
    uint64_t stamp;
    size_t rows;
    size_t bytes;
    size_t comparisons;
};

static void write_event(struct page *page, const struct json *operation, size_t ordinal,
                        size_t count)
{
    char text[48];
    jw_object(&page->w);
    jw_key(&page->w, "event-id");
    snprintf(text, sizeof(text), "%" PRIu64 ".%zu", page->position, ordinal);
    jw_cstr(&page->w, text);
    jw_key(&page->w, "request-id");
    snprintf(text, sizeof(text), "%" PRIu64, page->position);
    jw_cstr(&page->w, text);
    jw_put_u64(&page->w, "request-event-count", count);
    jw_put_u64(&page->w, "timestamp-ms", hlc_ms((hlc_stamp){page->stamp}));
    jw_put_value(&page->w, "operation", operation);
    jw_end(&page->w);
}

static status take_row(struct page *page, struct str key, struct str row)
{
    const struct json *json = NULL;
    const struct json *operation = NULL;
    page->position = key_read_u64(key, KEY_IN_SIZE);
    page->rows++;
    page->bytes += row.size;
    TRY(events__stamp(page->context, row, &page->stamp));
    if ((int64_t)hlc_ms((hlc_stamp){page->stamp}) <= page->query->after_ms)
        return OK;
    TRY(rows__parse(page->context, row, &json));
    const struct json *operations = json_get(json, "operations");
    struct json_iter iter = json_iter(operations);
    page->comparisons += json_size(operations) * page->query->comparisons;
    for (size_t i = 0; json_next(&iter, NULL, &operation); i++) {
        if (!passes(page->query, operation))
            continue;
        write_event(page, operation, i, json_size(operations));
        page->events++;
    }
    return OK;
}

static bool is_full(const struct page *page)
{
    return page->events >= page->query->page_size || page->rows >= ROWS_MAX ||
           page->bytes >= BYTES_MAX || page->comparisons >= COMPARISONS_MAX;
}

static status take_rows(struct page *page, uint32_t warehouse, const struct events_range *range)
{
    struct catalog_context *context = page->context;
    struct key from = events__key(warehouse, page->position + 1);
    struct key to = events__key(warehouse, range->last + 1);
    struct kv_cursor *cursor = NULL;
    struct str key = {"", 0};
    struct str row = {"", 0};
    bool found = true;
    if (page->position >= range->last)
        return OK;
    TRY(kv_scan(context->view, context->arena, key_str(&from), key_str(&to), context->diag,
                &cursor));
    status result = OK;
    while (is_ok(result) && found && !is_full(page)) {
        result = kv_next(cursor, context->diag, &key, &row, &found);
        if (is_ok(result) && found)
            result = take_row(page, key, row);
    }
    kv_close(cursor);
    return result;
}

static void write_end(struct page *page, uint32_t warehouse, const struct events_range *range)
{
    char token[80];
    snprintf(token, sizeof(token), "e1-%" PRIu32 "-%" PRIu64 "-%" PRIu64, warehouse, page->position,
             page->stamp);
    jw_end(&page->w);
    jw_put_cstr(&page->w, "continuation-token", token);
    jw_put_u64(&page->w, "highest-processed-timestamp-ms", hlc_ms((hlc_stamp){page->stamp}));
    jw_put_bool(&page->w, "has-more", page->position < range->last);
    jw_end(&page->w);
}

status events__token(struct catalog_context *context, uint32_t warehouse, uint64_t position,
                     struct str *out)
{
    struct key key = events__key(warehouse, position);
    struct str row = {"", 0};
    uint64_t stamp = 0;
    bool found = false;
    TRY(kv_get(context->view, key_str(&key), context->diag, &row, &found));
    if (found)
        TRY(events__stamp(context, row, &stamp));
    return TEXT_PRINTF(context->arena, *out, context->diag, "e1-%" PRIu32 "-%" PRIu64 "-%" PRIu64,
                       warehouse, position, stamp);
}

OPERATION(operation__events)
{
    const struct json *body = NULL;
    struct query query = {.after_ms = -1};
    struct events_range range;
    TRY(operation__body(context, request, &body));
    TRY(query_parse(context, body, warehouse->id, &query));
    TRY(events__range(context, warehouse->id, &range));
    if (query.has_token)
        TRY(check_position(context, warehouse->id, &range, &query));
    struct buf buf = rows__buf(context);
    struct page page = {.context = context, .query = &query, .stamp = query.stamp};
    page.position = query.has_token ? query.position : range.first - 1;
    json_writer_init(&page.w, &buf);
    jw_object(&page.w);
    jw_put_array(&page.w, "events");
    TRY(take_rows(&page, warehouse->id, &range));
    write_end(&page, warehouse->id, &range);
    out->has_no_news = page.events == 0 && page.position >= range.last;
    return operation__json(context, &buf, out);
}
