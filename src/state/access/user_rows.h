/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * user_rows.h - the rows of users that were added through etcd's API. users.c has the invariants.
 *
 * Row A p <name>: {format u8 = 1, no_password u8, cost u8, salt, hash of the token}; every text is
 * {size varint, bytes}. Row A v: the number of changes, a varint.
 */
#include "state/access/rows.h"
#include "state/access/users.h"

enum { USER_FORMAT = 1 };

struct user {
    struct str subject; /* "user:etl" */
    bool no_password;
    struct users_password password;
};

/* "KIND:NAME", in the arena. */
status users__subject(struct access_context *access, const char *kind, struct str name,
                      struct str *out);
struct key users__key(struct str name);
status users__get(struct access_context *access, struct str name, struct user *out,
                  bool *out_found);
status users__count_changes(struct access_context *access, uint64_t *out);
