/* SPDX-License-Identifier: Apache-2.0 */
/*
 * route.c - path matching over operations.def, and percent decoding.
 *
 * I1  Decoding happens exactly once, per segment, after splitting.
 * I2  Decoded names are valid UTF-8 without NUL.
 */
#include "server/api/rest/route.h"

#include "base/percent.h"

enum { SEGMENTS_MAX = 12, VERBS_SIZE_MAX = 128, VIEWS_MAX = 10 };

struct segments {
    struct str at[SEGMENTS_MAX];
    size_t count;
};

status api_decode(struct arena *arena, struct str raw, struct diag *diag, struct str *out)
{
    if (!percent_is_whole(raw))
        return FAIL(diag, INVALID, "malformed percent-encoding in the URL");
    *out = percent_decode_form(arena, raw);
    if (out->data == NULL)
        return FAIL(diag, NOMEM, "the request's memory is exhausted");
    if (str_find(*out, '\0') >= 0 || !str_is_utf8(*out))
        return FAIL(diag, INVALID, "a name in the URL is not valid UTF-8");
    return OK;
}

status api_refuse_moment(struct str warehouse, struct diag *diag)
{
    if (str_find(warehouse, '@') < 0)
        return OK;
    return FAIL(diag, NO_SUCH_WAREHOUSE,
                "Warehouse does not exist: %.*s. A name with @ means an earlier state, which only "
                "the Iceberg REST API can read. Leave out the @ and what follows it",
                STR_ARG(str_cut(warehouse, 200)));
}

/* Position of "%1F" or "%1f", or -1. */
static ptrdiff_t find_separator(struct str raw)
{
    for (size_t i = 0; i + 3 <= raw.size; i++)
        if (raw.data[i] == '%' && raw.data[i + 1] == '1' &&
            (raw.data[i + 2] == 'F' || raw.data[i + 2] == 'f'))
            return (ptrdiff_t)i;
    return -1;
}

status api_decode_namespace(struct arena *arena, struct str raw, struct diag *diag,
                            struct catalog_ident *out)
{
    struct str *levels = ARENA_ARRAY(arena, struct str, CATALOG_NAMESPACE_LEVELS_MAX);
    size_t count = 0;
    if (levels == NULL)
        return FAIL(diag, NOMEM, "the request's memory is exhausted");
    for (bool more = true; more;) {
        ptrdiff_t at = find_separator(raw);
        struct str level = at < 0 ? raw : str_slice(raw, 0, (size_t)at);
        more = at >= 0;
        raw = more ? str_from_pos(raw, (size_t)at + 3) : raw;
        if (count == CATALOG_NAMESPACE_LEVELS_MAX)
            return FAIL(diag, INVALID, "a namespace has more than %d levels",
                        CATALOG_NAMESPACE_LEVELS_MAX);
        if (level.size == 0)
            return FAIL(diag, INVALID, "a namespace in the URL has an empty level");
        TRY(api_decode(arena, level, diag, &levels[count++]));
    }
    out->levels = levels;
    out->level_count = count;
    return OK;
}

/* "//v1/config": clients join a base that ends in a slash with a path that begins with one. */
static struct str skip_empty_segments(struct str path)
{
    while (str_starts(path, STR("//")))
        path = str_from_pos(path, 1);
    return path;
}

struct str api_below_root(struct str path)
{
    /* Apache Polaris, Lakekeeper, Nessie with its default branch, Nessie. */
    static const char *const roots[] = {"/api/catalog", "/catalog", "/iceberg/main", "/iceberg"};
    path = skip_empty_segments(path);
    for (size_t i = 0; i < COUNTOF(roots); i++) {
        struct str root = str_from(roots[i]);
        if (str_starts(path, root) && path.size > root.size && path.data[root.size] == '/')
            return skip_empty_segments(str_from_pos(path, root.size));
    }
    return path;
}

/* Segments behind the version; false when this is no catalog path. */
static bool split_path(struct str path, struct segments *out)
{
    path = api_below_root(path);
    if (!str_starts(path, STR("/v1/")))
        return false;
    struct str rest = str_from_pos(path, 4);
    out->count = 0;
    for (struct str part; str_split(&rest, '/', &part);) {
        if (out->count == SEGMENTS_MAX)
            return false;
        out->at[out->count++] = part;
    }
    /* One trailing slash is ignored: clients join base and path in different ways. */
    if (out->count > 1 && out->at[out->count - 1].size == 0)
        out->count--;
    return true;
}

static bool is_prefixless(const struct segments *segments)
{
    static const char *const words[] = {"config", "namespaces",   "tables",
                                        "views",  "transactions", "events"};
    for (size_t i = 0; i < COUNTOF(words); i++)
        if (str_is(segments->at[0], words[i]))
            return true;
    return false;
}

/* Whether the segments have the shape of an operation's path (behind "/v1/" and "{prefix}/"). */
static bool matches(const char *template, const struct segments *segments, size_t first)
{
    struct str rest = str_from_pos(str_from(template), 4);
    size_t at = first;
    if (str_starts(rest, STR("{prefix}/")))
        rest = str_from_pos(rest, STR("{prefix}/").size);
    else if (first != 0)
        return false; /* the configuration has no prefix */
    for (struct str part; str_split(&rest, '/', &part); at++) {
        if (at >= segments->count)
            return false;
        if (part.data[0] != '{' && !str_eq(part, segments->at[at]))
            return false;
    }
    return at == segments->count;
}

/* The verbs of a path, as the header Allow has them; empty: there is no such path. */
static struct str verbs_of(struct arena *arena, const struct segments *segments, size_t first)
{
    struct buf verbs;
    buf_init(&verbs, arena, VERBS_SIZE_MAX);
    for (int op = 0; op < CATALOG_OP_COUNT; op++)
        if (matches(catalog_op_path((enum catalog_op)op), segments, first))
            buf_printf(&verbs, "%s%s", verbs.size > 0 ? ", " : "",
                       catalog_op_verb((enum catalog_op)op));
    return buf_view(&verbs);
}

static status find_operation(struct http_exchange *exchange, const struct segments *segments,
                             size_t first, struct diag *diag, enum catalog_op *out)
{
    const char *verb = http_method_name(exchange->method);
    for (int op = 0; op < CATALOG_OP_COUNT; op++) {
        if (str_is(str_from(verb), catalog_op_verb((enum catalog_op)op)) &&
            matches(catalog_op_path((enum catalog_op)op), segments, first)) {
            *out = (enum catalog_op)op;
            return OK;
        }
    }
    exchange->allow = verbs_of(exchange->arena, segments, first);
    if (exchange->allow.size > 0)
        return FAIL(diag, METHOD_NOT_ALLOWED, "%s is not offered on %.*s", verb,
                    STR_ARG(exchange->path));
    return FAIL(diag, NOT_FOUND, "no such route: %s %.*s", verb, STR_ARG(exchange->path));
}

static status read_idents(struct arena *arena, const struct segments *segments, size_t first,
                          enum catalog_op op, struct diag *diag, struct catalog_request *request)
{
    struct str rest = str_from_pos(str_from(catalog_op_path(op)), 4);
    size_t at = first;
    if (str_starts(rest, STR("{prefix}/")))
        rest = str_from_pos(rest, STR("{prefix}/").size);
    for (struct str part; str_split(&rest, '/', &part); at++) {
        /* The server keeps no plans, so it ignores the id of a plan. */
        if (part.data[0] != '{' || str_is(part, "{plan-id}"))
            continue;
        if (str_is(part, "{namespace}"))
            TRY(api_decode_namespace(arena, segments->at[at], diag, &request->ident));
        else
            TRY(api_decode(arena, segments->at[at], diag, &request->ident.name));
        if (segments->at[at].size == 0)
            return FAIL(diag, INVALID, "a name in the URL is empty");
    }
    return OK;
}

status api_split_namespace(struct arena *arena, struct str value, struct diag *diag,
                           struct catalog_ident *out)
{
    struct str *levels = ARENA_ARRAY(arena, struct str, CATALOG_NAMESPACE_LEVELS_MAX);
    size_t count = 0;
    if (value.size == 0)
        return OK; /* the same as absent */
    if (levels == NULL)
        return FAIL(diag, NOMEM, "the request's memory is exhausted");
    for (struct str part; str_split(&value, 0x1f, &part);) {
        if (count == CATALOG_NAMESPACE_LEVELS_MAX || part.size == 0)
            return FAIL(diag, INVALID, "a parameter is not a namespace");
        levels[count++] = part;
    }
    out->levels = levels;
    out->level_count = count;
    return OK;
}

static status read_bool(struct str value, const char *name, struct diag *diag, bool *out)
{
    *out = str_eq_nocase(value, STR("true"));
    if (*out || str_eq_nocase(value, STR("false")))
        return OK;
    return FAIL(diag, INVALID, "parameter %s must be true or false, not \"%.*s\"", name,
                STR_ARG(value));
}

static status read_parameter(struct arena *arena, struct str name, struct str value,
                             struct diag *diag, struct catalog_request *request)
{
    if (str_is(name, "parent"))
        return api_split_namespace(arena, value, diag, &request->parent);
    if (str_is(name, "purgeRequested"))
        return read_bool(value, "purgeRequested", diag, &request->purge);
    if (str_is(name, "x-hive"))
        return read_bool(value, "x-hive", diag, &request->with_hive);
    if (str_is(name, "x-delta-log"))
        return read_bool(value, "x-delta-log", diag, &request->with_delta_log);
    if (str_is(name, "x-preview"))
        return read_bool(value, "x-preview", diag, &request->is_preview);
    if (str_is(name, "x-facts"))
        return read_bool(value, "x-facts", diag, &request->with_facts);
    if (str_is(name, "below-window"))
        return read_bool(value, "below-window", diag, &request->below_window);
    if (str_is(name, "force"))
        return read_bool(value, "force", diag, &request->force);
    if (str_is(name, "pageToken")) {
        request->has_page_token = true;
        request->page_token = value;
    } else if (str_is(name, "pageSize")) {
        request->has_page_size = true;
        if (!str_to_u64(value, &request->page_size) || request->page_size == 0)
            return FAIL(diag, INVALID, "parameter pageSize must be a positive number, not \"%.*s\"",
                        STR_ARG(value));
    } else if (str_is(name, "snapshots")) {
        request->refs_only = str_is(value, "refs");
        if (!request->refs_only && !str_is(value, "all"))
            return FAIL(diag, INVALID, "parameter snapshots must be all or refs, not \"%.*s\"",
                        STR_ARG(value));
    } else if (str_is(name, "warehouse")) {
        request->warehouse = value;
    } else if (str_is(name, "staged-location")) {
        request->staged_location = value;
    }
    return OK; /* unknown parameters are ignored */
}

/* Commas are split before decoding, since a name may have an encoded one. A list that cannot be
 * read is ignored like an unknown parameter: it could only give the client more. */
static void read_views(struct arena *arena, struct str raw, struct catalog_request *request)
{
    struct catalog_ident *views = ARENA_ARRAY(arena, struct catalog_ident, VIEWS_MAX);
    size_t count = 0;
    for (struct str one; raw.size > 0 && str_split(&raw, ',', &one); count++) {
        if (views == NULL || count == VIEWS_MAX ||
            !is_ok(api_decode_namespace(arena, one, NULL, &views[count])) ||
            views[count].level_count < 2)
            return;
        views[count].name = views[count].levels[--views[count].level_count];
    }
    request->views = views;
    request->view_count = count;
}

static status read_query(const struct http_exchange *exchange, struct diag *diag,
                         struct catalog_request *request)
{
    struct str rest = exchange->query;
    if (rest.size == 0)
        return OK;
    for (struct str pair; str_split(&rest, '&', &pair);) {
        struct str name = {"", 0};
        struct str value = {"", 0};
        ptrdiff_t equals = str_find(pair, '=');
        struct str raw_name = equals < 0 ? pair : str_slice(pair, 0, (size_t)equals);
        TRY(api_decode(exchange->arena, raw_name, diag, &name));
        if (equals >= 0 && str_is(name, "referenced-by"))
            read_views(exchange->arena, str_from_pos(pair, (size_t)equals + 1), request);
        else if (equals >= 0)
            TRY(api_decode(exchange->arena, str_from_pos(pair, (size_t)equals + 1), diag, &value));
        TRY(read_parameter(exchange->arena, name, value, diag, request));
    }
    return OK;
}

status api_route_match(struct http_exchange *exchange, struct diag *diag,
                       struct catalog_request *request)
{
    struct segments segments;
    struct str prefix = {"", 0};
    if (!split_path(exchange->path, &segments))
        return FAIL(diag, NOT_FOUND, "no such route: %s %.*s", http_method_name(exchange->method),
                    STR_ARG(exchange->path));
    size_t first = is_prefixless(&segments) ? 0 : 1;
    TRY(find_operation(exchange, &segments, first, diag, &request->op));
    TRY(read_idents(exchange->arena, &segments, first, request->op, diag, request));
    TRY(read_query(exchange, diag, request));
    if (first == 1) {
        TRY(api_decode(exchange->arena, segments.at[0], diag, &prefix));
        request->warehouse = prefix;
    } else if (request->op != CATALOG_CONFIG) {
        request->warehouse = prefix; /* only the configuration uses ?warehouse= */
    }
    return OK;
}
