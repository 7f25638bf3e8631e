/* SPDX-License-Identifier: Apache-2.0 */
/*
 * help.c - `tarn help`, `--help` and docs/reference/cli.md, all from commands.def, flags.def,
 * settings.def.
 */
#include "cli/help.h"

#include "cli/args.h"
#include "cli/print.h"
#include "cli/settings.h"

static const char intro[] =
    "tarn - the control plane and data movement layer of an open data lakehouse\n"
    "\n"
    "usage: tarn COMMAND [ARGUMENTS] [FLAGS]\n";

static const char outro[] =
    "Names: NAMESPACE.TABLE. Dots separate the levels; quote a level with a dot: '\"a.b\".c'.\n"
    "Exit codes: 0 ok, 1 failure, 2 usage, 3 not found, 4 conflict, 5 denied,\n"
    "            6 unavailable or too slow, 7 done in part.\n";

static const char next_steps[] =
    "\n"
    "tarn help NOUN             the commands of a noun, as in `tarn help table`\n"
    "tarn help [NOUN] COMMAND   the flags of a command; also `--help` behind it\n"
    "tarn help --all            every command, the form of names, the exit codes\n";

static const char synonyms[] =
    "You may say `list` for `ls`, `show` for `get`, and `drop` or `delete` for `rm`.\n";

enum { SCREEN_COLUMNS = 80, TITLE_COLUMNS = 20 };

static void print_flag(FILE *out, const struct flag *flag)
{
    char left[64];
    char dash[6] = "    ";
    if (flag->short_name != 0)
        (void)snprintf(dash, sizeof dash, "-%c, ", flag->short_name);
    (void)snprintf(left, sizeof left, "%s--%s%s%s", dash, flag->name,
                   flag->value[0] == 0 ? "" : " ", flag->value);
    fprintf(out, "  %-38s %s\n", left, flag->help);
}

/* Prints nothing for a command that has none. */
static void print_synonyms(FILE *out, const struct cli_command *command, const char *before,
                           const char *after)
{
    struct command_names names = command_names(command);
    for (size_t i = 1; i < names.count; i++)
        fprintf(out, "%s`%s`", i == 1 ? before : ", ", names.items[i]);
    fputs(names.count > 1 ? after : "", out);
}

static void print_command_line(FILE *out, const struct cli_command *command)
{
    char left[96];
    (void)snprintf(left, sizeof left, "%s%s%s%s%s", command->verb, command->sub[0] == 0 ? "" : " ",
                   command->sub, command->arguments[0] == 0 ? "" : " ", command->arguments);
    fprintf(out, "  %-46s %s", left, command->summary);
    print_synonyms(out, command, " (also ", ")");
    fputc('\n', out);
}

/* The nouns of a group, or its commands without a noun, behind the group's title. */
static void print_group(FILE *out, enum command_group group, bool nouns)
{
    size_t count = 0;
    size_t column = 0;
    const struct cli_command *table = command_table(&count);
    for (size_t i = 0; i < count; i++) {
        const struct cli_command *command = &table[i];
        if (command->group != group || (command->sub[0] != 0) != nouns ||
            !command_is_first_of_verb(command))
            continue;
        size_t width = 2 + strlen(command->verb);
        if (column == 0 || column + width > SCREEN_COLUMNS) {
            fprintf(out, "%s  %-*s", column == 0 ? "" : "\n", TITLE_COLUMNS - 2,
                    column == 0 ? command_group_title(group) : "");
            column = TITLE_COLUMNS;
        }
        fprintf(out, "  %s", command->verb);
        column += width;
    }
    fputs(column == 0 ? "" : "\n", out);
}

void help_overview(FILE *out)
{
    fputs(intro, out);
    fputs("\nNouns, each with commands of its own (tarn table ls)\n", out);
    for (unsigned group = 0; group < COMMAND_GROUPS; group++)
        print_group(out, (enum command_group)group, true);
    fputs("\nOther commands (tarn serve)\n", out);
    for (unsigned group = 0; group < COMMAND_GROUPS; group++)
        print_group(out, (enum command_group)group, false);
    fputs(next_steps, out);
    fputs(synonyms, out);
}

static void print_all(FILE *out)
{
    size_t count = 0;
    const struct cli_command *table = command_table(&count);
    fputs(intro, out);
    for (unsigned group = 0; group < COMMAND_GROUPS; group++) {
        fprintf(out, "\n%s\n", command_group_title((enum command_group)group));
        for (size_t i = 0; i < count; i++) {
            if (table[i].group == group)
                print_command_line(out, &table[i]);
        }
    }
    fputs("\nFlags of every command\n", out);
    for (size_t i = 0; flag_at(i) != NULL && flag_is_global(flag_at(i)); i++)
        print_flag(out, flag_at(i));
    fprintf(out, "\n%s%s", synonyms, outro);
}

static void print_flags_of(FILE *out, const struct cli_command *command, bool settings)
{
    const struct flag *flag;
    for (size_t i = 0; (flag = flag_at(i)) != NULL; i++) {
        if (command_takes(command, flag) && !flag_is_global(flag) &&
            flag_is_setting(flag) == settings)
            print_flag(out, flag_as_shown(command, flag));
    }
}

int help_command(struct cli *cli, const struct cli_command *command)
{
    fprintf(cli->out, "usage: tarn %s%s%s%s%s [FLAGS]\n\n%s\n", command->verb,
            command->sub[0] == 0 ? "" : " ", command->sub, command->arguments[0] == 0 ? "" : " ",
            command->arguments, command->summary);
    print_synonyms(cli->out, command, "also: ", "\n");
    if (command->details[0] != 0)
        fprintf(cli->out, "\n%s\n", command->details);
    fputs("\nflags:\n", cli->out);
    print_flags_of(cli->out, command, false);
    print_flags_of(cli->out, command, true);
    for (size_t i = 0; flag_at(i) != NULL && flag_is_global(flag_at(i)); i++)
        print_flag(cli->out, flag_at(i));
    return CLI_OK;
}

static int help_noun(struct cli *cli, const char *noun)
{
    size_t count = 0;
    const struct cli_command *table = command_table(&count);
    fprintf(cli->out, "usage: tarn %s COMMAND\n\n", noun);
    for (size_t i = 0; i < count; i++) {
        if (strcmp(table[i].verb, noun) == 0)
            print_command_line(cli->out, &table[i]);
    }
    fprintf(cli->out, "\n`tarn help %s COMMAND` shows the flags of a command.\n", noun);
    const struct cli_command *usual = command_named(noun, "rows");
    if (usual == NULL)
        return CLI_OK;
    fputc('\n', cli->out);
    return help_command(cli, usual);
}

int help_words(struct cli *cli, const char *const *words, size_t count)
{
    struct diag diag = {.count = 0};
    if (count == 0) {
        help_overview(cli->out);
        return CLI_OK;
    }
    const struct cli_command *command = command_named(words[0], count > 1 ? words[1] : "");
    if (command != NULL)
        return help_command(cli, command);
    if (count == 1 && command_has_verb(words[0]))
        return help_noun(cli, words[0]);
    status unknown = args_unknown_command(words[0], count > 1 ? words[1] : NULL, &diag);
    return print_problem(cli, CLI_USAGE, diag_message(&diag, unknown.code), NULL,
                         diag.frames[1].text);
}

/* --- the reference as Markdown --- */

/* Escapes '|', which ends a cell, and '<', which would begin a tag. */
static void print_cell_text(FILE *out, const char *text)
{
    for (; *text != 0; text++) {
        if (*text == '|')
            fputc('\\', out);
        fputc(*text, out);
    }
}

static void markdown_flag(FILE *out, const struct flag *flag)
{
    fputs("| `", out);
    if (flag->short_name != 0)
        fprintf(out, "-%c`, `", flag->short_name);
    fprintf(out, "--%s%s", flag->name, flag->value[0] == 0 ? "" : " ");
    print_cell_text(out, flag->value);
    fputs("` | ", out);
    print_cell_text(out, flag->help);
    fputs(" |\n", out);
}

static void markdown_command(FILE *out, const struct cli_command *command)
{
    const struct flag *flag;
    bool any = false;
    fprintf(out, "\n### tarn %s%s%s\n\n", command->verb, command->sub[0] == 0 ? "" : " ",
            command->sub);
    fprintf(out, "    tarn %s%s%s%s%s\n\n%c%s.\n", command->verb, command->sub[0] == 0 ? "" : " ",
            command->sub, command->arguments[0] == 0 ? "" : " ", command->arguments,
            command->summary[0] - 32, command->summary + 1);
    print_synonyms(out, command, "\nAlso: ", ".\n");
    if (command->details[0] != 0)
        fprintf(out, "\n```\n%s\n```\n", command->details);
    for (size_t i = 0; (flag = flag_at(i)) != NULL; i++) {
        if (flag_is_global(flag) || flag_is_for_server(flag) || !command_takes(command, flag) ||
            (flag_is_setting(flag) && strstr(command->flags, "@settings") != NULL))
            continue;
        fputs(any ? "" : "\n| Flag | Meaning |\n|---|---|\n", out);
        any = true;
        markdown_flag(out, flag_as_shown(command, flag));
    }
    if (strstr(command->flags, "@settings") != NULL)
        fputs("\nTakes every setting below as a flag.\n", out);
}

static void markdown_settings(FILE *out)
{
    fputs(
        "\n## Settings of a node\n\n"
        "A flag wins over the environment, the environment over the YAML file (`--config FILE`\n"
        "or `TARN_CONFIG`), and the file over the default. In the file, a dot in a name opens a\n"
        "mapping, and an unknown key is an error. Sizes take KiB, MiB, GiB; times take ms, s, m,\n"
        "h, d.\n\n"
        "| Flag | Environment | Default | Meaning |\n|---|---|---|---|\n",
        out);
    for (size_t i = 0; flag_of_setting(i) != NULL; i++) {
        const struct flag *flag = flag_of_setting(i);
        char environment[SETTINGS_NAME_MAX];
        char value[SETTINGS_VALUE_MAX];
        settings_environment_name(i, environment);
        settings_default_text(i, value);
        fprintf(out, "| `--%s%s", flag->name, flag->value[0] == 0 ? "" : " ");
        print_cell_text(out, flag->value);
        fprintf(out, "` | `%s` | %s%s%s | ", environment, value[0] == 0 ? "" : "`", value,
                value[0] == 0 ? "" : "`");
        print_cell_text(out, flag->help);
        fputs(" |\n", out);
    }
}

static void markdown(FILE *out)
{
    size_t count = 0;
    const struct cli_command *table = command_table(&count);
    fputs("# The command line\n\n"
          "`tarn help --markdown` prints this page.\n\n"
          "Every command takes:\n\n| Flag | Meaning |\n|---|---|\n",
          out);
    for (size_t i = 0; flag_at(i) != NULL && flag_is_global(flag_at(i)); i++)
        markdown_flag(out, flag_at(i));
    fputs("\nEvery command with `--uri` or `--admin-uri` also takes:\n\n| Flag | Meaning "
          "|\n|---|---|\n",
          out);
    for (size_t i = 0; flag_at(i) != NULL; i++)
        if (flag_is_for_server(flag_at(i)))
            markdown_flag(out, flag_at(i));
    fputs("\n`tarn login` stores a profile in `$XDG_CONFIG_HOME/tarn/profiles.json` (default\n"
          "`~/.config`). Without `--profile`, a command uses the profile that has its address.\n"
          "Without an address it uses the current profile. A flag wins over the environment, and\n"
          "the environment over the profile. `--profile` wins over `TARN_URI` and `TARN_TOKEN`.\n\n"
          "A profile's token goes only to the profile's addresses. If the profile has no admin\n"
          "address, it also goes to admin ports with the same host and scheme. It never goes over\n"
          "plain http to another machine. `--token @FILE` reads the file before each request.\n",
          out);
    fprintf(out, "\n%s", synonyms);
    fputs("\nNames are `NAMESPACE.TABLE`. Dots separate the levels. A level that contains a dot\n"
          "stands in double quotes, and a double quote in it is doubled: `'\"a.b\".orders'`.\n\n"
          "| Exit code | Meaning |\n|---|---|\n| 0 | ok |\n| 1 | failure |\n| 2 | wrong usage |\n"
          "| 3 | not found |\n| 4 | conflict |\n| 5 | denied |\n| 6 | unavailable, or too slow |\n"
          "| 7 | done in part |\n",
          out);
    for (unsigned group = 0; group < COMMAND_GROUPS; group++) {
        fprintf(out, "\n## %s\n", command_group_title((enum command_group)group));
        for (size_t i = 0; i < count; i++) {
            if (table[i].group == group)
                markdown_command(out, &table[i]);
        }
    }
    markdown_settings(out);
}

int cli_help(struct cli *cli)
{
    if (args_has(cli->args, "markdown")) {
        markdown(cli->out);
        return CLI_OK;
    }
    if (args_has(cli->args, "all") && cli->args->word_count == 0) {
        print_all(cli->out);
        return CLI_OK;
    }
    return help_words(cli, cli->args->words, cli->args->word_count);
}

int cli_version(struct cli *cli)
{
    if (cli->format == CLI_JSON)
        fprintf(cli->out, "{\"version\":\"%s\",\"commit\":\"%s\"}\n", TARN_VERSION, help_commit);
    else
        fprintf(cli->out, "tarn %s (commit %s)\n", TARN_VERSION, help_commit);
    return CLI_OK;
}
