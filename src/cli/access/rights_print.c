/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rights_print.c - prints roles and grants as the file that rights_read.c reads.
 *
 * The facts become JSON first. The YAML has the same form, with a line for each role and each
 * statement, so that a version control system shows changes well.
 */
#include "cli/access/moment.h"
#include "cli/access/rights.h"
#include "cli/print.h"

/* --- JSON --- */

/* A user needs no "user:", unless its name would then mean something else. */
static void write_subject(struct json_writer *w, struct str subject)
{
    struct str name = str_from_pos(subject, strlen("user:"));
    bool is_plain =
        str_starts(subject, STR("user:")) && str_find(name, ':') < 0 && !str_is(name, "everyone");
    jw_str(w, is_plain ? name : subject);
}

static void write_roles(struct json_writer *w, const struct rights *rights)
{
    size_t member = 0;
    while (member < rights->count && rights->facts[member].action != CHANGE_ADD_MEMBER)
        member++;
    jw_put_object(w, "roles");
    for (size_t i = 0; i < rights->count; i++) {
        if (rights->facts[i].action != CHANGE_CREATE_ROLE)
            continue;
        jw_key_str(w, rights->facts[i].role);
        jw_array(w);
        while (member < rights->count && str_eq(rights->facts[member].role, rights->facts[i].role))
            write_subject(w, rights->facts[member++].statement.subject);
        jw_end(w);
    }
    jw_end(w);
}

static void write_entry(struct json_writer *w, struct arena *arena, const struct change *fact)
{
    const struct statement *statement = &fact->statement;
    const struct condition *condition = &statement->condition;
    jw_object(w);
    if (fact->action == CHANGE_MANAGE) {
        jw_put_nonempty(w, "namespace", scope_name(arena, statement->on));
    } else {
        jw_key(w, "to");
        write_subject(w, statement->subject);
        jw_key(w, "privileges");
        privileges_write(w, statement->privileges);
        jw_put_nonempty(w, "on", scope_words(arena, statement->on));
    }
    if (scope_is_in_warehouse(statement->on))
        jw_put_nonempty(w, "warehouse", statement->on->warehouse);
    if (statement->has_option)
        jw_put_bool(w, "grant-option", true);
    if (condition->from_ms != 0)
        jw_put_nonempty(w, "from", moment_text(arena, condition->from_ms));
    if (condition->until_ms != 0)
        jw_put_nonempty(w, "until", moment_text(arena, condition->until_ms));
    jw_put_nonempty(w, "network", condition->network);
    if (condition->property.size > 0)
        jw_put_nonempty(w, "if-property",
                        arena_printf(arena, "%.*s=%.*s", STR_ARG(condition->property),
                                     STR_ARG(condition->value)));
    jw_end(w);
}

static void write_entries(struct json_writer *w, struct arena *arena, const char *key,
                          const struct rights *rights, enum change_action action)
{
    jw_put_array(w, key);
    for (size_t i = 0; i < rights->count; i++)
        if (rights->facts[i].action == action)
            write_entry(w, arena, &rights->facts[i]);
    jw_end(w);
}

/* --- YAML --- */

static bool is_letter(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

/* Whether every YAML reader takes the text, without quotes, for this very text. */
static bool is_bare(struct str text)
{
    static const char *const special[] = {"true", "false", "null", "yes", "no",
                                          "on",   "off",   "y",    "n"};
    if (text.size == 0 || !is_letter(text.data[0]))
        return false;
    for (size_t i = 0; i < COUNTOF(special); i++)
        if (str_eq_nocase(text, str_from(special[i])))
            return false;
    for (size_t i = 0; i < text.size; i++) {
        char c = text.data[i];
        bool is_inner = i + 1 < text.size && is_letter(text.data[i + 1]);
        if (!is_letter(c) && (c < '0' || c > '9') && (c == 0 || strchr("._-/~@=", c) == NULL) &&
            (c != ':' || !is_inner) && (c != ' ' || i + 1 == text.size))
            return false;
    }
    return true;
}

/* The code of a character at the start of `rest` that YAML does not allow in a file, or takes for
 * a line break; else -1. */
static int escaped_code(struct str rest, size_t *out_size)
{
    const unsigned char *at = (const unsigned char *)rest.data;
    *out_size = at[0] < 0xC2 || at[0] >= 0xF0 ? 1 : at[0] < 0xE0 ? 2 : 3;
    ASSERT(*out_size <= rest.size); /* it came through the JSON reader */
    if (*out_size == 1)
        return at[0] < 0x20 || at[0] == 0x7F ? at[0] : -1;
    if (*out_size == 2)
        return at[0] == 0xC2 && at[1] < 0xA0 ? at[1] : -1;
    int code = (at[0] & 0x0F) << 12 | (at[1] & 0x3F) << 6 | (at[2] & 0x3F);
    return code == 0x2028 || code == 0x2029 || code == 0xFEFF || code >= 0xFFFE ? code : -1;
}

static void print_scalar(FILE *out, struct str text)
{
    if (is_bare(text)) {
        (void)fwrite(text.data, 1, text.size, out);
        return;
    }
    fputc('"', out);
    for (size_t size = 0; text.size > 0; text = str_from_pos(text, size)) {
        int code = escaped_code(text, &size);
        if (text.data[0] == '"' || text.data[0] == '\\')
            fputc('\\', out);
        if (code >= 0)
            fprintf(out, "\\u%04X", (unsigned)code);
        else
            (void)fwrite(text.data, 1, size, out);
    }
    fputc('"', out);
}

static void print_flow(FILE *out, const struct json *value)
{
    const struct json *item;
    struct str text;
    bool is_object = json_is(value, JSON_OBJECT);
    if (json_as_str(value, &text)) {
        print_scalar(out, text);
        return;
    }
    if (json_is(value, JSON_BOOL)) {
        fputs("true", out); /* false is never written */
        return;
    }
    fputc(is_object ? '{' : '[', out);
    struct json_iter iter = json_iter(value);
    for (size_t i = 0; json_next(&iter, &text, &item); i++) {
        fprintf(out, "%s%.*s%s", i > 0 ? ", " : "", STR_ARG(text), is_object ? ": " : "");
        print_flow(out, item);
    }
    fputc(is_object ? '}' : ']', out);
}

static void print_section(FILE *out, struct str name, const struct json *section)
{
    const struct json *item;
    struct str key;
    bool is_object = json_is(section, JSON_OBJECT);
    fprintf(out, "%.*s:%s\n", STR_ARG(name),
            json_size(section) > 0 ? ""
            : is_object            ? " {}"
                                   : " []");
    for (struct json_iter iter = json_iter(section); json_next(&iter, &key, &item);) {
        fputs("  ", out);
        if (is_object)
            print_scalar(out, key);
        fputs(is_object ? ": " : "- ", out);
        print_flow(out, item);
        fputc('\n', out);
    }
}

int rights_print(struct cli *cli, const struct rights *rights)
{
    struct diag diag = {.count = 0};
    const struct json *root;
    const struct json *section;
    struct json_writer w;
    struct buf text;
    struct str name;
    buf_init(&text, cli->arena, SIZE_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    write_roles(&w, rights);
    write_entries(&w, cli->arena, "grants", rights, CHANGE_GRANT);
    write_entries(&w, cli->arena, "forbids", rights, CHANGE_FORBID);
    write_entries(&w, cli->arena, "managed", rights, CHANGE_MANAGE);
    jw_end(&w);
    status parsed = json_parse_document(cli->arena, buf_view(&text), &diag, &root);
    if (!is_ok(parsed))
        return print_status(cli, parsed, &diag, NULL);
    if (cli->format == CLI_JSON) {
        print_json(cli, buf_view(&text));
        return CLI_OK;
    }
    for (struct json_iter iter = json_iter(root); json_next(&iter, &name, &section);)
        print_section(cli->out, name, section);
    return CLI_OK;
}
