/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_events.c - tarn debug events: the recorded events of some nodes, merged by their times.
 */
#include "base/timefmt.h"
#include "cli/access/moment.h"
#include "cli/args.h"
#include "cli/debug/collect.h"
#include "cli/print.h"
#include "server/recorder/record_json.h"

enum { LIMIT_DEFAULT = 50 };

struct entry {
    const struct bundle_node *node;
    const struct record *record;
};

static bool is_shown(const struct record *record)
{
    return record->kind == RECORD_EVENT || record->kind == RECORD_END ||
           (record->kind == RECORD_ABOUT && record->number == 0);
}

/* Takes the newest entry that is left. `left` counts the records of each node. The order of one
 * node's records stays, also where its clock has jumped. */
static bool take_newest(const struct bundle *bundle, size_t *left, struct entry *out)
{
    size_t from = SIZE_MAX;
    for (size_t i = 0; i < bundle->count; i++) {
        const struct record *records = bundle->nodes[i].records.items;
        while (left[i] > 0 && !is_shown(&records[left[i] - 1]))
            left[i]--;
        if (left[i] == 0 ||
            (from != SIZE_MAX && records[left[i] - 1].unix_ns < out->record->unix_ns))
            continue;
        from = i;
        *out = (struct entry){.node = &bundle->nodes[i], .record = &records[left[i] - 1]};
    }
    if (from != SIZE_MAX)
        left[from]--;
    return from != SIZE_MAX;
}

/* The start and the end of a process look like events. */
static void write_entry(struct cli *cli, const struct entry *entry, struct json_writer *w)
{
    static const char *const skipped[] = {"ts",        "node",       "name", "settings",
                                          "variables", "started-ms", NULL};
    static const char *const own[] = {"ts", "node", NULL};
    const struct record *record = entry->record;
    const struct json *fields = record_json(record, cli->arena);
    char time[TIMEFMT_SIZE];
    timefmt_rfc3339_ns(record->unix_ns, time);
    jw_object(w);
    jw_put_cstr(w, "ts", time);
    jw_put_str(w, "node", str_is_utf8(entry->node->name) ? entry->node->name : STR("?"));
    if (record->kind != RECORD_EVENT) {
        bool is_end = record->kind == RECORD_END;
        jw_put_cstr(w, "sev",
                    is_end && !str_starts(member_text(fields, "how"), STR("stop")) ? "ERROR"
                                                                                   : "INFO");
        jw_put_cstr(w, "event", is_end ? "process.end" : "process.start");
    }
    if (json_is(fields, JSON_OBJECT))
        (void)jw_members(w, fields, record->kind == RECORD_ABOUT ? skipped : own);
    jw_end(w);
}

static void print_entry(struct cli *cli, const struct entry *entry)
{
    static const char *const shown[] = {"ts", "node", "sev", "sevn", "event", "msg"};
    struct json_writer w;
    struct buf text;
    buf_init(&text, cli->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    write_entry(cli, entry, &w);
    const struct json *event =
        record_json(&(struct record){.payload = buf_view(&text)}, cli->arena);
    struct json_iter fields = json_iter(event);
    struct json_item field;
    buf_init(&text, cli->arena, SIZE_MAX);
    buf_printf(&text, "%.*sZ %.*s %-5.*s %-24.*s %.*s",
               STR_ARG(str_cut(member_text(event, "ts"), 23)), STR_ARG(member_text(event, "node")),
               STR_ARG(member_text(event, "sev")), STR_ARG(member_text(event, "event")),
               STR_ARG(member_text(event, "msg")));
    while (json_next_item(&fields, &field)) {
        bool is_new = field.kind != JSON_STRING || field.text.size > 0;
        for (size_t i = 0; i < COUNTOF(shown); i++)
            is_new &= !str_is(field.key, shown[i]);
        if (!is_new)
            continue;
        buf_printf(&text, "  %.*s=", STR_ARG(field.key));
        if (field.kind == JSON_STRING)
            buf_str(&text, field.text);
        else
            json_write(&text, field.value);
    }
    print_safe(cli->out, buf_view(&text));
    fputc('\n', cli->out);
}

static void print_entries(struct cli *cli, const struct entry *newest_first, size_t count)
{
    struct json_writer w;
    struct buf text;
    buf_init(&text, cli->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_array(&w);
    while (count-- > 0) {
        if (cli->format == CLI_JSON)
            write_entry(cli, &newest_first[count], &w);
        else
            print_entry(cli, &newest_first[count]);
    }
    jw_end(&w);
    if (cli->format == CLI_JSON)
        print_json(cli, buf_view(&text));
}

int cli_debug_events(struct cli *cli)
{
    struct diag diag = {.count = 0};
    struct bundle *bundle = NULL;
    size_t left[BUNDLE_NODES_MAX];
    uint64_t limit = args_has(cli->args, "since") ? UINT64_MAX : LIMIT_DEFAULT;
    uint64_t since_ms = 0;
    struct entry entry = {NULL, NULL};
    struct buf entries;
    status result = args_u64(cli->args, "limit", &diag, &limit);
    if (is_ok(result))
        result = moment_of_flag(cli, "since", true, &diag, &since_ms);
    if (!is_ok(result))
        return print_status(cli, result, &diag, NULL);
    int exit_code = collect(cli, false, &bundle);
    if (exit_code == CLI_OK)
        exit_code = collect_need_any(cli, bundle);
    if (exit_code != CLI_OK)
        return exit_code;
    for (size_t i = 0; i < bundle->count; i++) {
        const struct bundle_node *node = &bundle->nodes[i];
        left[i] = node->records.count;
        if (left[i] == 0)
            exit_code = print_problem(
                cli, CLI_PARTIAL,
                arena_printf(cli->arena, "%.*s has given no records", STR_ARG(node->name)).data,
                arena_copy(cli->arena, node->problem).data, NULL);
    }
    buf_init(&entries, cli->arena, SIZE_MAX);
    while (BUF_COUNT(entries, struct entry) < limit && take_newest(bundle, left, &entry))
        if (entry.record->unix_ns / 1000000 >= since_ms)
            buf_append(&entries, &entry, sizeof(entry));
    print_entries(cli, BUF_ITEMS(entries, struct entry), BUF_COUNT(entries, struct entry));
    return exit_code;
}
