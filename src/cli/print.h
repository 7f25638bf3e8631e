/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * print.h - the output of commands: errors in one style, tables for people, JSON for programs.
 *
 *   error: what happened
 *     cause: why
 *     fix:   what to do
 */
#include "base/json.h"
#include "cli/cli.h"

/* Prints the error and returns `exit_code`. `cause` and `fix` may be NULL or "". */
int print_problem(struct cli *cli, enum cli_exit exit_code, const char *what, const char *cause,
                  const char *fix);
/* Reports that the first argument is none of the command's choices ("a|b|c"), with the nearest
 * one. */
int print_no_choice(struct cli *cli, const char *what);
/* Reports a failed call: the diag's first frame is the error, its second is what to do. */
int print_status(struct cli *cli, status failed, const struct diag *diag, const char *fix);
enum cli_exit exit_of_status(int32_t code);

/* Whether the other end of a pipe is closed, so that nothing reads the output. */
bool print_is_unread(FILE *out);
/* Prints text from elsewhere. Control bytes, which are commands to a terminal, are shown as '?'. */
void print_safe(FILE *file, struct str text);
/* The text without the secrets in its URLs. print_problem does this by itself. */
struct str print_redacted(struct cli *cli, struct str text);

/* Columns a text takes on a terminal: UTF-8, wide East Asian characters count as two. */
size_t print_width(struct str text);

enum { TABLE_COLUMNS_MAX = 13 };
struct print_table {
    struct cli *cli;
    const char *titles[TABLE_COLUMNS_MAX];
    bool is_number[TABLE_COLUMNS_MAX]; /* aligned right, and bare in JSON */
    size_t columns;
    struct str *cells; /* rows x columns; data == NULL is an empty cell */
    size_t rows;
    size_t capacity;
    bool out_of_memory;
};
/* Titles are "name" or "#name" for a column of numbers; JSON uses them as keys. */
void print_table_init(struct print_table *table, struct cli *cli, const char *const *titles,
                      size_t columns);
/* Cells are borrowed until print_table_end. */
void print_table_row(struct print_table *table, const struct str *cells);
/* In the format that was asked for: an aligned table, or an array of objects. */
int print_table_end(struct print_table *table);

/* Prints finished JSON, indented by two, and a newline. */
/* A member with unix milliseconds as "2027-01-31 09:00:00 UTC"; empty if there is none. */
struct str print_time(struct cli *cli, const struct json *object, const char *key);
void print_json(struct cli *cli, struct str json);
void print_json_value(struct cli *cli, const struct json *value);
/* True when the user confirms by typing `name`, or --yes is given. Otherwise prints how to
 * confirm. */
bool print_confirm(struct cli *cli, const char *action, const char *name, int *out_exit);
/* Prints one line about what was done, or with --dry-run would be done; with -o json, an object. */
int print_done(struct cli *cli, const char *action, const char *object);
/* The members of that object, for a command that tells more. */
void print_done_members(struct cli *cli, const char *action, const char *object,
                        struct json_writer *w);
/* Says what --below-window gives up. It is said with --yes too, so that a script's log has it. */
void print_loss(struct cli *cli, struct str what);
