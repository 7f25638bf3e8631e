/* SPDX-License-Identifier: Apache-2.0 */
/*
 * command.c - the tables behind command.h. Global flags are the first GLOBAL_FLAGS of flags.def.
 */
#include "cli/command.h"

static const struct cli_command commands[] = {
#define COMMAND(verb, sub, group, run, arguments, min, max, flags, summary, details)               \
    {verb, sub, COMMAND_##group, arguments, min, max, flags, summary, details},
#include "cli/commands.def"
#undef COMMAND
};

static const struct {
    const char *name;
    const char *lists;
    const char *removes;
    const char *shows;
} nouns[] = {
#define NOUN(name, lists, removes, shows) {name, lists, removes, shows},
#include "cli/nouns.def"
#undef NOUN
};

static const struct command_names list_words = {{"ls", "list"}, 2};
static const struct command_names remove_words = {{"rm", "drop", "delete", "remove"}, 4};
static const struct command_names show_words = {{"get", "show", "describe"}, 3};

enum { GLOBAL_FLAGS = 5, SERVER_FLAGS = 5 };

static const struct flag flags[] = {
#define CLI_FLAG(name, short_name, value, help) {name, short_name, value, help},
#include "cli/flags.def"
#undef CLI_FLAG
};

static const struct flag settings[] = {
#define SETTING(key, kind, field, value, help) {key, 0, value, help},
#include "cli/settings.def"
#undef SETTING
};

const struct cli_command *command_table(size_t *out_count)
{
    *out_count = COUNTOF(commands);
    return commands;
}

const char *command_group_title(enum command_group group)
{
    switch (group) {
    case COMMAND_NODE: return "Run a node";
    case COMMAND_CATALOG: return "Use a catalog";
    case COMMAND_ACCESS: return "Control access";
    case COMMAND_CHECK: return "Check and measure";
    case COMMAND_SHELL: return "The program itself";
    case COMMAND_GROUPS: break;
    }
    return "";
}

bool command_is_first_of_verb(const struct cli_command *command)
{
    return command == commands || strcmp(command[-1].verb, command->verb) != 0;
}

bool command_has_verb(const char *verb)
{
    for (size_t i = 0; i < COUNTOF(commands); i++)
        if (strcmp(commands[i].verb, verb) == 0)
            return true;
    return false;
}

/* --- synonyms --- */

static bool is_among(const struct command_names *names, const char *word)
{
    for (size_t i = 0; i < names->count; i++)
        if (strcmp(names->items[i], word) == 0)
            return true;
    return false;
}

bool command_word_lists(const char *word)
{
    return is_among(&list_words, word);
}

bool command_word_removes(const char *word)
{
    return is_among(&remove_words, word);
}

static bool is_own_name(const char *verb, const char *sub)
{
    for (size_t i = 0; i < COUNTOF(commands); i++)
        if (strcmp(commands[i].verb, verb) == 0 && strcmp(commands[i].sub, sub) == 0)
            return true;
    return false;
}

static void add_synonyms(struct command_names *names, const char *verb,
                         const struct command_names *words)
{
    for (size_t i = 0; i < words->count; i++) {
        if (is_own_name(verb, words->items[i]))
            continue;
        ASSERT(names->count < COMMAND_NAMES_MAX);
        names->items[names->count++] = words->items[i];
    }
}

struct command_names command_names(const struct cli_command *command)
{
    struct command_names names = {{command->sub}, 1};
    for (size_t i = 0; i < COUNTOF(nouns); i++) {
        if (strcmp(nouns[i].name, command->verb) != 0)
            continue;
        if (strcmp(nouns[i].lists, command->sub) == 0)
            add_synonyms(&names, command->verb, &list_words);
        if (strcmp(nouns[i].removes, command->sub) == 0)
            add_synonyms(&names, command->verb, &remove_words);
        if (strcmp(nouns[i].shows, command->sub) == 0)
            add_synonyms(&names, command->verb, &show_words);
    }
    return names;
}

bool command_can_harm(const struct cli_command *command)
{
    static const struct command_names others = {{"revoke", "forbid", "rollback", "off", "release"},
                                                5};
    struct command_names names = command_names(command);
    return is_among(&names, "rm") || command_word_removes(command->sub) ||
           is_among(&others, command->sub[0] != 0 ? command->sub : command->verb) ||
           command_takes(command, flag_named(STR("yes")));
}

const struct cli_command *command_named(const char *verb, const char *sub)
{
    for (size_t i = 0; i < COUNTOF(commands); i++) {
        if (strcmp(commands[i].verb, verb) != 0)
            continue;
        struct command_names names = command_names(&commands[i]);
        if (is_among(&names, sub))
            return &commands[i];
    }
    return NULL;
}

/* --- flags --- */

const struct flag *flag_at(size_t index)
{
    return index < COUNTOF(flags) ? &flags[index] : flag_of_setting(index - COUNTOF(flags));
}

const struct flag *flag_of_setting(size_t index)
{
    return index < COUNTOF(settings) ? &settings[index] : NULL;
}

bool flag_is_global(const struct flag *flag)
{
    return flag >= flags && flag < flags + GLOBAL_FLAGS;
}

bool flag_is_for_server(const struct flag *flag)
{
    return flag >= flags + GLOBAL_FLAGS && flag < flags + GLOBAL_FLAGS + SERVER_FLAGS;
}

bool flag_is_setting(const struct flag *flag)
{
    return flag >= settings && flag < settings + COUNTOF(settings);
}

const struct flag *flag_named(struct str name)
{
    const struct flag *flag;
    for (size_t i = 0; (flag = flag_at(i)) != NULL; i++) {
        if (str_is(name, flag->name))
            return flag;
    }
    return NULL;
}

const struct flag *flag_short(char short_name)
{
    for (size_t i = 0; i < COUNTOF(flags); i++) {
        if (flags[i].short_name == short_name)
            return &flags[i];
    }
    return NULL;
}

#define PARTITION_ZONE "of partition values that name none, for example UTC or Europe/Berlin"

/* Flags whose meaning in one noun or command needs other words. "" stands for each sub-command. */
static const struct {
    const char *verb, *sub;
    struct flag flag;
} own_words[] = {
    {"pipeline",
     "",
     {"table", 0, "NAMESPACE.NAME", "the table; its name may have {topic} or {route}"}},
    {"pipeline",
     "",
     {"file", 0, "FILE", "JSON file with the definition; flags win; - reads standard input"}},
    {"pipeline",
     "",
     {"from", 0, "ANSWER",
      "earliest, latest, same, reject, recreate or filled; `tarn pipeline get` explains them"}},
    {"pipeline", "", {"force", 0, "", "also roll back what other writers have committed since"}},
    {"pipeline", "", {"follow", 'f', "", "show it again every two seconds until stopped"}},
    {"debug",
     "",
     {"file", 0, "FILE", "the archive (default tarn-bundle-TIME.tar.gz); - is standard output"}},
    {"debug", "", {"force", 0, "", "replace the file if it exists"}},
    {"cost", "", {"days", 0, "N", "the last N days (default 30; into a table: all that are kept)"}},
    {"cost", "", {"until", 0, "DATE", "the last day, as 2027-01-31 (default: today, in UTC)"}},
    {"cost",
     "",
     {"warehouse", 0, "NAME",
      "only this warehouse, or the warehouse of TABLE (TARN_WAREHOUSE; default: all)"}},
    {"import",
     "",
     {"force", 0, "",
      "with --overwrite, from Hive or Glue: also discard changes that were made in tarn"}},
    {"point", "", {"keep", 0, "TIME", "let a point expire after this time (default 30d)"}},
    {"diff", "", {"table", 0, "NAMESPACE.NAME", "only this table or view"}},
    {"restore", "", {"table", 0, "NAMESPACE.NAME", "only this table or view"}},
    {"restore",
     "",
     {"to", 0, "MOMENT", "a point, a time such as 2027-01-31T09:00:00Z, or an age such as 2h"}},
    {"restore", "", {"limit", 'n', "N", "show at most N rows of each list (default 50)"}},
    {"table", "", {"columns", 0, "NAME[,...]", "only these columns"}},
    {"table",
     "preview",
     {"where", 0, "CONDITION", "only such rows, for example \"city = 'Oslo'\""}},
    {"table",
     "rollback",
     {"keep-for", 0, "TIME", "keep the undone snapshot for this time (default 7d; 0s: no tag)"}},
    {"table",
     "load",
     {"format", 0, "csv|json|parquet", "of the files (default: as their content shows)"}},
    {"table",
     "load",
     {"csv-columns", 0, "NAME[,...]", "the columns of CSV files without a header"}},
    {"table",
     "load",
     {"csv-delimiter", 0, "CHARACTER",
      "the character between the values of CSV lines (default: as the first lines show)"}},
    {"table",
     "load",
     {"time-zone", 0, "ZONE", "of times that name none, for example Europe/Berlin"}},
    {"table",
     "load",
     {"property", 'p', "KEY=VALUE", "a property of a new table; may be given several times"}},
    {"table", "load", {"yes", 'y', "", "append also to a table with identifier fields"}},
    {"import",
     "",
     {"yes", 'y', "", "also take tables that Lake Formation or row-level security guards in Glue"}},
    {"table", "adopt", {"time-zone", 0, "ZONE", PARTITION_ZONE}},
    {"table", "register", {"time-zone", 0, "ZONE", PARTITION_ZONE}},
    {"import", "", {"time-zone", 0, "ZONE", PARTITION_ZONE}},
    {"table",
     "register",
     {"property", 'p', "KEY=VALUE",
      "hudi-timeline.base-files-only=true shows a Hudi table without its log files"}},
    {"erase",
     "",
     {"where", 0, "FILTER|@FILE", "the rows to erase, such as \"customer_id = 4711\""}},
    {"erase", "", {"namespace", 0, "NAMESPACE", "all its tables that have the filter's columns"}},
    {"erase", "", {"now", 0, "", "give up the history that has the rows, and wait for the proof"}},
    {"erase", "", {"force", 0, "", "erase despite a warning about the filter"}}};

/* `tarn serve` takes the locations of its warehouses; all other commands only name one. */
const struct flag *flag_as_shown(const struct cli_command *command, const struct flag *flag)
{
    static const struct flag named = {"warehouse", 0, "NAME",
                                      "the warehouse (TARN_WAREHOUSE; default: the server's)"};
    for (size_t i = 0; i < COUNTOF(own_words); i++)
        if (strcmp(command->verb, own_words[i].verb) == 0 &&
            strcmp(flag->name, own_words[i].flag.name) == 0 &&
            (own_words[i].sub[0] == 0 || strcmp(command->sub, own_words[i].sub) == 0))
            return &own_words[i].flag;
    bool is_named =
        strcmp(flag->name, "warehouse") == 0 && strstr(command->flags, "@settings") == NULL;
    return is_named ? &named : flag;
}

bool command_takes(const struct cli_command *command, const struct flag *flag)
{
    struct str rest = str_from(command->flags);
    struct str word;
    if (flag_is_global(flag))
        return true;
    while (str_split(&rest, ' ', &word)) {
        if (str_is(word, flag->name))
            return true;
        if ((str_is(word, "uri") || str_is(word, "admin-uri")) && flag_is_for_server(flag))
            return true;
        if (str_is(word, "@settings") && flag_is_setting(flag))
            return true;
    }
    return false;
}
