/* SPDX-License-Identifier: Apache-2.0 */
/*
 * query.c - builds requests for cost reports, and formats their sizes and prices.
 */
#include "cli/cost/query.h"

#include "base/percent.h"
#include "cli/args.h"

#include <inttypes.h>
#include <stdarg.h>

void cost_parameter(struct buf *path, const char *key, const char *value)
{
    if (value == NULL)
        return;
    buf_printf(path, "%c%s=", str_find(buf_view(path), '?') < 0 ? '?' : '&', key);
    percent_encode(path, str_from(value), false);
}

struct buf cost_path(struct cli *cli, const char *route, const char *table, bool of_warehouse)
{
    struct buf path;
    buf_init(&path, cli->arena, SIZE_MAX);
    buf_str(&path, str_from(route));
    cost_parameter(&path, "warehouse", of_warehouse ? client_warehouse_given(cli) : NULL);
    cost_parameter(&path, "table", table);
    cost_parameter(&path, "in", args_get(cli->args, "in"));
    return path;
}

struct str cost_bytes(struct cli *cli, const struct json *object, const char *key)
{
    uint64_t bytes = u64_min(json_u64_or(object, key, 0), INT64_MAX);
    return arena_printf(cli->arena, "%s", words_of_bytes((int64_t)bytes).text);
}

struct str cost_money(struct cli *cli, const struct json *object, const char *key)
{
    double money = 0;
    (void)json_as_double(json_get(object, key), &money);
    return arena_printf(cli->arena, "%s", words_of_money(money).text);
}

void cost_say(struct cli *cli, const char *format, ...)
{
    char line[1024];
    va_list values;
    va_start(values, format);
    (void)vsnprintf(line, sizeof(line), format, values);
    va_end(values);
    print_safe(cli->out, str_from(line));
    fputc('\n', cli->out);
}

void cost_print_saved(struct cli *cli, const struct json *report)
{
    const struct json *total = json_get(report, "total");
    if (json_u64_or(total, "deleted-bytes", 0) + json_u64_or(total, "moved-bytes", 0) > 0)
        cost_say(
            cli,
            "Saved since %.*s: %s were deleted and %s moved to colder classes, which saves %s %.*s "
            "a month.",
            STR_ARG(json_text(report, "from")), cost_bytes(cli, total, "deleted-bytes").data,
            cost_bytes(cli, total, "moved-bytes").data,
            cost_money(cli, total, "saved-a-month").data, STR_ARG(json_text(report, "currency")));
    if (json_u64_or(total, "tables-not-measured", 0) > 0)
        cost_say(cli,
                 "Not measured yet: %" PRIu64 " of %" PRIu64
                 " tables. `tarn cost measure` does it now.",
                 json_u64_or(total, "tables-not-measured", 0), json_u64_or(total, "tables", 0));
}

void cost_print_freed(struct cli *cli, const struct json *result, const char *bytes_key)
{
    struct str unknown = json_text(result, "bytes-unknown");
    if (unknown.size > 0)
        print_safe(cli->out,
                   arena_printf(cli->arena, "the bytes are not known: %.*s", STR_ARG(unknown)));
    else if (json_get(result, "saved-a-month") != NULL)
        print_safe(cli->out, arena_printf(cli->arena, "that frees %s, which cost %s %.*s a month",
                                          cost_bytes(cli, result, bytes_key).data,
                                          cost_money(cli, result, "saved-a-month").data,
                                          STR_ARG(json_text(result, "currency"))));
    else
        return;
    fputc('\n', cli->out);
}

void cost_tell_table(struct cli *cli, const char *table, bool purges, struct json_writer *w)
{
    struct buf path = cost_path(cli, "/cost", table, true);
    struct reply reply = {.status_code = 0};
    struct client client;
    if (client_open_management(cli, &client) != CLI_OK)
        return;
    (void)client_call(&client, "GET", buf_view(&path), STR(""), &reply);
    client_close(&client);
    const struct json *total = json_get(reply.json, "total");
    if (reply.status_code != 200 || total == NULL)
        return;
    const struct json *sums = purges ? reply.json : total;
    const char *bytes = purges ? "purge-frees-bytes" : "bytes";
    const char *money = purges ? "purge-saves-a-month" : "storage-a-month";
    struct str basis = json_text(json_get(total, "basis"), "storage");
    const struct {
        const char *key;
        const struct json *value;
    } members[] = {{"bytes", json_get(sums, bytes)},
                   {"storage-a-month", json_get(sums, money)},
                   {"currency", json_get(reply.json, "currency")},
                   {"basis", json_get(json_get(total, "basis"), "storage")}};
    for (size_t i = 0; i < COUNTOF(members) && w != NULL && members[i].value != NULL; i++)
        jw_put_value(w, members[i].key, members[i].value);
    if (w != NULL)
        return;
    print_safe(cli->out,
               arena_printf(cli->arena, "%s %s%s, which cost %s %.*s a month\n",
                            purges ? "that frees" : "without --purge its files stay:",
                            str_is(basis, "measured")   ? ""
                            : str_is(basis, "estimate") ? "about "
                                                        : "at least ",
                            cost_bytes(cli, sums, bytes).data, cost_money(cli, sums, money).data,
                            STR_ARG(json_text(reply.json, "currency"))));
    if (json_u64_or(sums, bytes, 0) < json_u64_or(total, "bytes", 0))
        fputs(
            "other files stay: a purge leaves orphans, the files of a table with gc.enabled=false, "
            "and those that other writers own\n",
            cli->out);
}
