/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * cli.h - what every command of the command line gets, and its exit codes.
 *
 * One process runs one command. All memory comes from one arena, which lives as long as the process
 * works. The return value of a command is the process's exit code. A command that fails has printed
 * the reason on `err` (print.h) before it returns.
 */
#include "base/arena.h"
#include "io/env/env.h"

#include <stdio.h>

/* The process's exit codes; scripts rely on them, so they are never renumbered. */
enum cli_exit {
    CLI_OK = 0,
    CLI_FAILURE = 1,
    CLI_USAGE = 2,
    CLI_NOT_FOUND = 3,
    CLI_CONFLICT = 4,
    CLI_DENIED = 5,
    CLI_UNAVAILABLE = 6, /* or a time limit was reached */
    CLI_PARTIAL = 7      /* only a part was done */
};

enum cli_format { CLI_TABLE, CLI_JSON };

struct args;
struct profile;
struct cli {
    FILE *out; /* answers */
    FILE *err; /* errors, questions, progress */
    FILE *in;
    struct env *env;
    struct arena *arena;
    char **argv; /* as the process got them */
    const struct args *args;
    const struct profile *profile; /* that of the command's server, or NULL */
    const char *token;             /* of --token or TARN_TOKEN, once it has been read */
    enum cli_format format;
    bool color_out;
    bool color_err;
    bool is_interactive; /* in and err are terminals: questions may be asked */
    bool dry_run;
    bool is_captured;    /* another command reads its output, and does not wait for a worker */
    bool is_interrupted; /* a signal has ended its wait for a task */
};

/* What a command has printed, when another command has run it. */
struct json;
struct cli_trial {
    int exit_code;
    const struct json *result; /* NULL: it has printed no JSON */
    struct str problem;        /* of a failure */
    bool is_interrupted;
};
#define CLI_NO_WORKER "no worker has taken the task"
/* Runs a function with these arguments, and with -o json. */
struct cli_trial cli_capture(const struct cli *cli, const struct args *args,
                             int (*run)(struct cli *cli));
/* Runs the dry run of the command with these words, such as ["table", "expire", "shop.orders"],
 * against the same server. */
struct cli_trial cli_try(const struct cli *cli, const struct json *words);

/* Runs the whole program. `argv` is borrowed for the life of the process. A program with a single
 * command gives its function as `run`; NULL: the arguments name the command. */
int cli_main(int argc, char **argv, int (*run)(struct cli *cli));

/* The words for `tarn etcd`, which has a syntax of its own; NULL: this is another command. A
 * program named etcd has only that command. */
char **cli_etcd_words(char **argv);

/* The function of each command; it is in its verb's file. */
#define COMMAND(verb, sub, group, run, ...) int run(struct cli *cli);
#include "cli/commands.def"
#undef COMMAND
