/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * rights.h - all roles, grants and managed namespaces: those of a server, or those of a file.
 *
 * They are one list of facts. A fact is the change that makes it: CHANGE_CREATE_ROLE,
 * CHANGE_ADD_MEMBER, CHANGE_GRANT, CHANGE_FORBID or CHANGE_MANAGE. Everything lives in cli->arena.
 */
#include "cli/access/change.h"

struct rights {
    struct change *facts;
    size_t count;
    size_t capacity;
};

/* NOMEM. */
status rights_add(struct rights *rights, struct arena *arena, const struct change *fact,
                  struct diag *diag);
/* Orders facts by what they are about: action, role, object and subject. */
int rights_compare(const struct change *a, const struct change *b);
/* Sorts the facts, and joins those that differ only in their privileges. */
void rights_sort(struct rights *rights);
/* The facts must be sorted. */
bool rights_has_role(const struct rights *rights, struct str role);
/* The role of a subject "role:NAME"; empty for other subjects. */
struct str rights_role_of(struct str subject);

/* These return an exit code, and sorted facts. */
int rights_fetch(struct cli *cli, struct rights *out);
/* rights_read.c. `path` may be "-". */
int rights_read_file(struct cli *cli, const char *path, struct rights *out);
/* rights_print.c: as YAML, or with -o json as JSON of the same form. */
int rights_print(struct cli *cli, const struct rights *rights);
/* rights_plan.c: the changes from `live` to `wanted`, in the order in which to make them.
 * `me` is the answer to GET access/whoami. NOMEM. */
status rights_plan(struct arena *arena, const struct rights *live, const struct rights *wanted,
                   const struct json *me, struct diag *diag, struct rights *out);
