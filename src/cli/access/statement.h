/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * statement.h - a grant or a forbid, as words and as JSON (docs/reference/access-api.md).
 *
 * Subjects and conditions have one form each, so two statements that mean the same are equal.
 */
#include "cli/access/scope.h"
#include "cli/cli.h"
#include "state/access/condition.h"
#include "state/access/privileges.h"

struct statement {
    bool is_forbid;
    bool has_option;
    uint32_t privileges; /* PRIVILEGE_READ and so on */
    struct str subject;
    const struct scope *on;
    struct condition condition;
};

/* The bit of a privilege; 0: there is none of that name. */
uint32_t statement_privilege(struct str name);
/* Adds the privileges of "read,append" to *out. USAGE. */
status statement_parse_privileges(struct str names, struct diag *diag, uint32_t *out);
/* What `all` means in a forbid on this object. */
uint32_t statement_all_privileges(const struct scope *on);
struct str statement_privileges_text(struct arena *arena, uint32_t privileges);
/* "bob" becomes "user:bob". */
struct str statement_subject(struct arena *arena, struct str text);
/* "10.0.0.0/8" or one address; "access.class=public". USAGE. */
status statement_parse_network(struct arena *arena, struct str text, struct diag *diag,
                               struct condition *out);
status statement_parse_property(struct str text, struct diag *diag, struct condition *out);
/* Reads `on KIND [NAME]` from the arguments [first, end) of the command. USAGE. */
status statement_parse_on(struct cli *cli, size_t first, size_t end, struct diag *diag,
                          struct scope *out);
/* Fails with USAGE, and shows the arguments of the command. */
status statement_misspelled(struct cli *cli, const char *what, struct diag *diag);

/* A statement in the server's answer. INVALID, NOMEM. */
status statement_read(struct arena *arena, const struct json *object, struct diag *diag,
                      struct statement *out);
/* The grant option and the condition as flags: "--until 2027-01-31T00:00:00Z". */
struct str statement_flags(struct arena *arena, const struct statement *statement);
int statement_compare_conditions(const struct condition *a, const struct condition *b);
/* Prints an array of statements as a table. Returns an exit code. */
int statement_print_all(struct cli *cli, const struct json *array);
