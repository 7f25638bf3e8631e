/* SPDX-License-Identifier: Apache-2.0 */
/*
 * records.c - pages of GET audit.
 */
#include "cli/access/records.h"

#include <inttypes.h>

enum { PAGE_SIZE = 1000, TRIES_MAX = 10 };
static const size_t page_bytes_max = (size_t)2 << 30;

static int fetch(struct records *records, uint64_t size, const struct json **out_page)
{
    struct reply reply;
    struct str path =
        arena_printf(records->client.cli->arena, "/audit?after=%" PRIu64 "&pageSize=%" PRIu64,
                     records->after, size);
    int exit_code = client_need(&records->client, "GET", path, STR(""), &reply);
    if (exit_code != CLI_OK)
        return exit_code;
    *out_page = json_get(reply.json, "records");
    if (!json_is(*out_page, JSON_ARRAY))
        return print_problem(records->client.cli, CLI_FAILURE, "the answer has no audit records",
                             NULL, "check that --uri points to a tarn server");
    records->first = json_u64_or(reply.json, "first", 0);
    records->last = json_u64_or(reply.json, "last", 0);
    return CLI_OK;
}

int records_open(struct cli *cli, struct records *out)
{
    const struct json *page;
    *out = (struct records){.after = 0};
    int exit_code = client_open_management(cli, &out->client);
    if (exit_code == CLI_OK)
        exit_code = fetch(out, 1, &page);
    if (exit_code != CLI_OK)
        records_close(out);
    out->after = out->first > 0 ? out->first - 1 : 0;
    /* The server has answered once. From now on an election or a restart is waited for. */
    out->client.remote.tries_max = TRIES_MAX;
    return exit_code;
}

void records_close(struct records *records)
{
    client_close(&records->client);
}

static int read_page(struct records *records, records_visitor *visit, void *context)
{
    struct cli *cli = records->client.cli;
    const struct json *page = NULL;
    const struct json *record;
    int exit_code = fetch(records, PAGE_SIZE, &page);
    if (exit_code == CLI_OK && records->first > 0 && records->first - 1 > records->after) {
        fprintf(cli->err,
                "warning: the records %" PRIu64 " to %" PRIu64
                " are missing: the server no longer keeps them (--audit.keep)\n",
                records->after + 1, records->first - 1);
        records->has_missed = true;
        records->after = records->first - 1;
    }
    struct json_iter iter = json_iter(page);
    while (exit_code == CLI_OK && !records->is_done && json_next(&iter, NULL, &record)) {
        struct buf line;
        buf_init(&line, cli->arena, SIZE_MAX);
        json_write(&line, record);
        exit_code = visit(context, cli, record, buf_view(&line));
        records->after = u64_max(records->after, json_u64_or(record, "sequence", 0));
    }
    return exit_code;
}

int records_read(struct records *records, records_visitor *visit, void *context)
{
    struct cli *cli = records->client.cli;
    struct cli paged = *cli;
    struct arena arena;
    uint64_t before;
    int exit_code;
    arena_init(&arena, allocator_heap(), page_bytes_max);
    paged.arena = &arena;
    records->client.cli = &paged;
    do {
        before = records->after;
        exit_code = read_page(records, visit, context);
        arena_reset(&arena);
    } while (exit_code == CLI_OK && !records->is_done && records->after > before &&
             records->after < records->last);
    records->client.cli = cli;
    arena_deinit(&arena);
    return exit_code;
}
