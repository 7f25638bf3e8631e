/* SPDX-License-Identifier: Apache-2.0 */
/*
 * args.c - two passes: first words and flags by their arity, then the command and the flags that it
 * takes.
 */
#include "cli/args.h"

#include "base/suggest.h"

#include <stdlib.h>

/* argv is read from here; `at` is the next word. */
struct line {
    int count;
    char **words;
    int at;
};

/* Only a slip of the finger leads to a word that can do harm: "delte" does, and "move" does not. */
static void offer(struct suggest *near, const char *word, bool can_harm)
{
    if (!can_harm || suggest_is_slip(near->wanted, str_from(word)))
        suggest_offer(near, str_from(word));
}

static status unknown_flag(struct str name, const struct cli_command *command, struct diag *diag)
{
    struct suggest near = suggest_for(name);
    const struct flag *flag;
    for (size_t i = 0; (flag = flag_at(i)) != NULL; i++) {
        bool can_harm = strcmp(flag->name, "purge") == 0 || strcmp(flag->name, "force") == 0 ||
                        strcmp(flag->name, "yes") == 0 || strcmp(flag->name, "remove") == 0 ||
                        strcmp(flag->name, "below-window") == 0;
        if (command == NULL || command_takes(command, flag))
            offer(&near, flag->name, can_harm);
    }
    status failed = command == NULL || flag_named(name) == NULL
                        ? FAIL(diag, USAGE, "unknown flag '--%.*s'", STR_ARG(name))
                        : FAIL(diag, USAGE, "`tarn %s%s%s` takes no flag '--%.*s'", command->verb,
                               command->sub[0] == 0 ? "" : " ", command->sub, STR_ARG(name));
    if (near.best.data != NULL)
        (void)FAIL(diag, USAGE, "did you mean '--%.*s'?", STR_ARG(near.best));
    return failed;
}

static status add_flag(struct args *args, const struct flag *flag, const char *value,
                       struct diag *diag)
{
    if (args->flag_count == ARGS_MAX)
        return FAIL(diag, USAGE, "more than %d flags", (int)ARGS_MAX);
    args->flags[args->flag_count++] = (struct args_flag){flag, value};
    return OK;
}

/* `value`: the text after '=' or after the short flag's letter; NULL: there is none. */
static status take_flag(struct line *line, const struct flag *flag, const char *value,
                        struct args *args, struct diag *diag)
{
    if (flag->value[0] == 0) {
        if (value != NULL)
            return FAIL(diag, USAGE, "--%s takes no value", flag->name);
        return add_flag(args, flag, "", diag);
    }
    if (value == NULL && flag->value[0] == '[' &&
        (line->at == line->count || line->words[line->at][0] == '-'))
        value = "";
    if (value == NULL) {
        if (line->at == line->count)
            return FAIL(diag, USAGE, "--%s needs a value: --%s %s", flag->name, flag->name,
                        flag->value);
        value = line->words[line->at++];
    }
    return add_flag(args, flag, value, diag);
}

static status take_long(struct line *line, const char *word, struct args *args, struct diag *diag)
{
    const char *equals = strchr(word, '=');
    struct str name = {word, equals == NULL ? strlen(word) : (size_t)(equals - word)};
    const struct flag *flag = flag_named(name);
    if (flag == NULL)
        return unknown_flag(name, NULL, diag);
    return take_flag(line, flag, equals == NULL ? NULL : equals + 1, args, diag);
}

/* -o json, -ojson, -yr */
static status take_short(struct line *line, const char *letters, struct args *args,
                         struct diag *diag)
{
    for (; *letters != 0; letters++) {
        const struct flag *flag = flag_short(*letters);
        if (flag == NULL)
            return FAIL(diag, USAGE, "unknown flag '-%c'", *letters);
        if (flag->value[0] != 0)
            return take_flag(line, flag, letters[1] == 0 ? NULL : letters + 1, args, diag);
        TRY(add_flag(args, flag, "", diag));
    }
    return OK;
}

static status take_words(struct line *line, struct args *args, struct diag *diag)
{
    bool only_words = false;
    while (line->at < line->count) {
        const char *word = line->words[line->at++];
        if (!only_words && strcmp(word, "--") == 0) {
            only_words = true;
        } else if (!only_words && word[0] == '-' && word[1] == '-') {
            TRY(take_long(line, word + 2, args, diag));
        } else if (!only_words && word[0] == '-' && word[1] != 0) {
            TRY(take_short(line, word + 1, args, diag));
        } else {
            if (args->word_count == ARGS_WORDS_MAX)
                return FAIL(diag, USAGE,
                            "too many arguments: no command takes more than 10,000 files or names");
            args->words[args->word_count++] = word;
        }
    }
    return OK;
}

status args_unknown_command(const char *verb, const char *sub, struct diag *diag)
{
    /* The noun, a word that people try, and tarn's word for it. */
    static const char *const wishes[][3] = {
        {"", "health", "status"},    {"", "namespace", "ns"},       {"table", "move", "rename"},
        {"table", "mv", "rename"},   {"table", "head", "preview"},  {"table", "cat", "preview"},
        {"table", "log", "history"}, {"table", "undo", "rollback"}, {"table", "import", "load"},
        {"table", "create", "load"}, {"view", "move", "rename"},    {"warehouse", "set", "update"}};
    bool of_noun = sub != NULL && command_has_verb(verb);
    struct suggest near = suggest_for(str_from(of_noun ? sub : verb));
    size_t count = 0;
    const struct cli_command *table = command_table(&count);
    for (size_t i = 0; i < count; i++) {
        if (!of_noun) {
            offer(&near, table[i].verb, table[i].sub[0] == 0 && command_can_harm(&table[i]));
        } else if (strcmp(table[i].verb, verb) == 0) {
            struct command_names names = command_names(&table[i]);
            for (size_t j = 0; j < names.count; j++)
                offer(&near, names.items[j], command_can_harm(&table[i]));
        }
    }
    for (size_t i = 0; i < COUNTOF(wishes); i++)
        if (strcmp(of_noun ? verb : "", wishes[i][0]) == 0 && str_is(near.wanted, wishes[i][1]))
            near.best = str_from(wishes[i][2]);
    status failed = of_noun ? FAIL(diag, USAGE, "`tarn %s` has no command '%s'", verb, sub)
                            : FAIL(diag, USAGE, "unknown command '%s'", verb);
    if (near.best.size > 0)
        (void)FAIL(diag, USAGE, "did you mean '%.*s'?", STR_ARG(near.best));
    else
        (void)FAIL(diag, USAGE, "see `tarn help%s%s`", of_noun ? " " : "", of_noun ? verb : "");
    return failed;
}

/* Finds the command and takes its own words away from the arguments. */
static status take_command(struct args *args, struct diag *diag)
{
    bool only_asks = args_has(args, "help") || args_has(args, "version");
    if (args->word_count == 0)
        return only_asks ? OK : FAIL(diag, USAGE, "no command");
    const char *verb = args->words[0];
    const char *sub = args->word_count > 1 ? args->words[1] : NULL;
    bool has_verb = command_has_verb(verb);
    const struct cli_command *command = command_named(verb, "");
    if (command == NULL && sub != NULL)
        command = command_named(verb, sub);
    if (command == NULL && has_verb && sub == NULL && only_asks)
        return OK;
    size_t own = command == NULL || command->sub[0] == 0 ? 1 : 2;
    if (command == NULL && (sub == NULL || strchr(sub, '.') != NULL)) /* a table's name has a dot */
        command = command_named(verb, "report");
    if (command == NULL && (sub != NULL || args->flag_count > 0))
        command = command_named(verb, "rows");
    if (command == NULL && has_verb && sub == NULL) {
        (void)FAIL(diag, USAGE, "`tarn %s` needs a command", verb);
        return FAIL(diag, USAGE, "see `tarn help %s`", verb);
    }
    if (command == NULL)
        return args_unknown_command(verb, sub, diag);
    args->word_count -= own;
    memmove(args->words, args->words + own, args->word_count * sizeof args->words[0]);
    args->command = command;
    return OK;
}

static status check_command(const struct args *args, struct diag *diag)
{
    const struct cli_command *command = args->command;
    for (size_t i = 0; i < args->flag_count; i++) {
        if (!command_takes(command, args->flags[i].flag))
            return unknown_flag(str_from(args->flags[i].flag->name), command, diag);
    }
    if (args->word_count >= command->arguments_min && args->word_count <= command->arguments_max)
        return OK;
    status failed =
        args->word_count < command->arguments_min ? FAIL(diag, USAGE, "an argument is missing")
        : command->arguments_max > ARGS_MAX / 8
            ? FAIL(diag, USAGE, "too many arguments: this command takes at most %zu",
                   command->arguments_max)
            : FAIL(diag, USAGE, "too many arguments: '%s'", args->words[command->arguments_max]);
    (void)FAIL(diag, USAGE, "usage: tarn %s%s%s %s", command->verb, command->sub[0] == 0 ? "" : " ",
               command->sub, command->arguments);
    return failed;
}

status args_parse(int argc, char **argv, struct args *out, struct diag *diag)
{
    struct line line = {argc, argv, argc > 0 ? 1 : 0};
    out->word_count = out->flag_count = 0;
    out->command = NULL;
    TRY(take_words(&line, out, diag));
    TRY(take_command(out, diag));
    if (out->command == NULL || args_has(out, "help") || args_has(out, "version"))
        return OK;
    return check_command(out, diag);
}

const char *args_get(const struct args *args, const char *name)
{
    for (size_t i = args->flag_count; i > 0; i--) {
        if (strcmp(args->flags[i - 1].flag->name, name) == 0)
            return args->flags[i - 1].value;
    }
    return NULL;
}

bool args_has(const struct args *args, const char *name)
{
    return args_get(args, name) != NULL;
}

const char *args_or_env(const struct args *args, const char *name, const char *variable)
{
    const char *value = args_get(args, name);
    return value != NULL ? value : getenv(variable);
}

size_t args_all(const struct args *args, const char *name, const char *out[ARGS_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i < args->flag_count; i++) {
        if (strcmp(args->flags[i].flag->name, name) == 0)
            out[count++] = args->flags[i].value;
    }
    return count;
}

status args_u64(const struct args *args, const char *name, struct diag *diag, uint64_t *out)
{
    const char *text = args_get(args, name);
    if (text == NULL || str_to_u64(str_from(text), out))
        return OK;
    return FAIL(diag, USAGE, "--%s: '%s' is not a number", name, text);
}

status args_write_pairs(const struct args *args, const char *name, bool are_numbers,
                        struct json_writer *w, struct diag *diag)
{
    const char *words[ARGS_MAX];
    size_t count = args_all(args, name, words);
    jw_object(w);
    for (size_t i = 0; i < count; i++) {
        struct str value = str_from(words[i]), key;
        uint64_t number = 0;
        if (str_find(value, '=') <= 0 || !str_split(&value, '=', &key) ||
            (are_numbers && !str_to_u64(value, &number)))
            return FAIL(diag, USAGE, "--%s takes %s, not '%s'", name,
                        flag_named(str_from(name))->value, words[i]);
        for (size_t k = 0; k < i; k++)
            if (strncmp(words[k], words[i], key.size + 1) == 0)
                return FAIL(diag, USAGE, "--%s names '%.*s' twice", name, STR_ARG(key));
        jw_key_str(w, key);
        if (are_numbers)
            jw_u64(w, number);
        else
            jw_str(w, value);
    }
    jw_end(w);
    return OK;
}
