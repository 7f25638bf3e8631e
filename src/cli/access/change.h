/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * change.h - changes of roles and grants: as JSON for POST access/changes, and as text for people.
 */
#include "cli/access/statement.h"

enum change_action {
    CHANGE_GRANT,
    CHANGE_FORBID,
    CHANGE_REVOKE,
    CHANGE_UNFORBID,
    CHANGE_REVOKE_ALL,
    CHANGE_MANAGE,
    CHANGE_UNMANAGE,
    CHANGE_CREATE_ROLE,
    CHANGE_DROP_ROLE,
    CHANGE_ADD_MEMBER,
    CHANGE_REMOVE_MEMBER
};

struct change {
    enum change_action action;
    struct statement statement; /* the parts that the action has; the others are empty */
    struct str role;            /* without "role:" */
    bool is_unconditional;      /* a revocation leaves the statements that have a condition */
    size_t line;                /* of the file that asks for the change, or 0 */
};

/* {"changes":[...],"dry-run":...}, with the command's --dry-run. */
struct str change_request(struct cli *cli, const struct change *changes, size_t count);
/* "+ grant read on server to user:bob", for a change that is not made yet. */
struct str change_text(struct arena *arena, const struct change *change);
/* Sends the changes and prints what was done, or that nothing was to do. Returns an exit code. */
int change_make(struct cli *cli, const struct change *changes, size_t count);
