/* SPDX-License-Identifier: Apache-2.0 */
/*
 * query.c - the parameters of the routes for costs, and the routes of the price sheet.
 */
#include "base/timefmt.h"
#include "server/api/cost/cost.h"
#include "server/api/rest/route.h"

enum {
    DAYS_DEFAULT = 30,
    LIMIT_DEFAULT = 50,
    LIMIT_MAX = 10000,
    DATE_BYTES = 10,
    TAGS_BYTES_MAX = 1024
};

struct str cost_day_text(uint32_t day, struct arena *arena)
{
    char time[TIMEFMT_SIZE];
    timefmt_iso_ms(day * USAGE_DAY_MS, time);
    struct str text = arena_copy(arena, (struct str){time, DATE_BYTES});
    return text.data == NULL ? STR("") : text;
}

static status read_by(struct cost_query *query, struct str value)
{
    static const char *const names[] = {"table", "namespace", "warehouse", "tenant"};
    for (size_t i = 0; i < COUNTOF(names); i++) {
        if (str_is(value, names[i])) {
            query->by = (enum cost_by)i;
            return OK;
        }
    }
    query->by = BY_PROPERTY;
    query->property = str_from_pos(value, strlen("property:"));
    if (str_starts(value, STR("property:")) && query->property.size > 0)
        return OK;
    return FAIL(query->context.diag, INVALID,
                "costs are summed by table, namespace, warehouse, tenant or property:NAME");
}

static status read_scope(struct cost_query *query, struct str value, bool is_table)
{
    struct name *names = &query->names;
    if (query->scope.level_count > 0)
        return FAIL(query->context.diag, INVALID, "name one table or one namespace");
    if (!is_ok((is_table ? name_parse_object : name_parse)(query->context.arena, value,
                                                           query->context.diag, names)))
        return (status){STATUS_INVALID};
    query->scope = (struct catalog_ident){names->levels, names->count - (is_table ? 1 : 0),
                                          is_table ? names->levels[names->count - 1] : STR("")};
    return OK;
}

static status read_until(struct cost_query *query, struct str value)
{
    uint64_t ms = 0;
    struct str time = arena_printf(query->context.arena, "%.*sT00:00:00Z", STR_ARG(value));
    if (time.data == NULL || !timefmt_read(time, &ms) || ms / USAGE_DAY_MS > query->last_day ||
        ms / USAGE_DAY_MS + USAGE_DAYS_KEPT <= query->last_day)
        return FAIL(query->context.diag, INVALID,
                    "the last day must be a date such as 2027-01-31, among the last %d days",
                    USAGE_DAYS_KEPT);
    query->last_day = (uint32_t)(ms / USAGE_DAY_MS);
    return OK;
}

static status read_parameter(struct cost_query *query, struct str key, struct str value,
                             uint64_t *days)
{
    if (!str_is_utf8(value))
        return FAIL(query->context.diag, INVALID, "a parameter is not UTF-8");
    if (str_is(key, "warehouse")) {
        query->has_warehouse = true;
        query->warehouse = value;
    }
    if (str_is(key, "tags"))
        query->tags = value;
    if (query->tags.size > TAGS_BYTES_MAX)
        return FAIL(query->context.diag, INVALID, "the tags may have %d bytes", TAGS_BYTES_MAX);
    if (str_is(key, "table") || str_is(key, "in"))
        return read_scope(query, value, str_is(key, "table"));
    if (str_is(key, "days") && (!str_to_u64(value, days) || *days == 0 || *days > USAGE_DAYS_KEPT))
        return FAIL(query->context.diag, INVALID, "the meters keep 1 to %d days", USAGE_DAYS_KEPT);
    if (str_is(key, "unused-ms") && !str_to_u64(value, &query->unused_ms))
        return FAIL(query->context.diag, INVALID, "parameter unused-ms must be a number");
    if (str_is(key, "within-ms") && !str_to_u64(value, &query->within_ms))
        return FAIL(query->context.diag, INVALID, "parameter within-ms must be a number");
    return str_is(key, "by")      ? read_by(query, value)
           : str_is(key, "until") ? read_until(query, value)
                                  : OK;
}

static struct catalog_context context_of(struct manage_call *call)
{
    return (struct catalog_context){.view = &call->snapshot->reader,
                                    .arena = call->exchange->arena,
                                    .stamp = hlc_at_ms(node_log_time_ms(call->api->node)),
                                    .options = call->api->options,
                                    .diag = &call->diag};
}

status cost_query_read(struct manage_call *call, struct cost_query *out)
{
    struct str rest = call->exchange->query;
    uint64_t days = DAYS_DEFAULT;
    *out = (struct cost_query){.call = call,
                               .context = context_of(call),
                               .warehouse = STR(""),
                               .tags = STR("owner"),
                               .unused_ms = DAYS_DEFAULT * USAGE_DAY_MS,
                               .limit = call->page_size == 0 ? LIMIT_DEFAULT
                                                             : u64_min(call->page_size, LIMIT_MAX)};
    uint32_t today = out->last_day = usage_today(&out->context);
    for (struct str pair, key; rest.size > 0 && str_split(&rest, '&', &pair);) {
        struct str value;
        if (!str_split(&pair, '=', &key) || pair.data == NULL)
            continue;
        TRY(api_decode(call->exchange->arena, pair, &call->diag, &value));
        if (str_is(key, "until"))
            out->last_day = today;
        TRY(read_parameter(out, key, value, &days));
    }
    days = u64_min(u64_min(days, out->last_day + USAGE_DAYS_KEPT - today), out->last_day + 1);
    out->first_day = out->last_day + 1 - (uint32_t)days;
    out->has_warehouse |= out->scope.level_count > 0;
    return prices_get(&out->context, &out->prices);
}

/* --- the price sheet --- */

status manage__prices(struct manage_call *call)
{
    struct catalog_context context = context_of(call);
    const struct json *sheet;
    TRY(prices_sheet(&context, &sheet));
    json_write(&call->answer, sheet);
    return OK;
}

status manage__prices_set(struct manage_call *call, struct catalog_context *context)
{
    if (call->exchange->method == HTTP_METHOD_PUT && call->body == NULL)
        return FAIL(&call->diag, INVALID, "the request needs a price sheet as its body");
    return prices_put(context, call->body);
}
