/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * users.h - users, roles and permissions as etcd's Auth service sees them. They are tarn's own
 * subjects, roles and grants; only passwords are new. docs/reference/etcd-users.md has the rules.
 */
#include "state/access/access.h"

enum { USERS_SALT_SIZE = 16 };

/* A password stands for one of tarn's own tokens (server/auth/credentials.h). */
struct users_password {
    uint8_t cost;
    struct str salt; /* USERS_SALT_SIZE bytes; then, if it came as a hash of bcrypt, its setting */
    struct str token_hash; /* empty: the user cannot log in */
};

/* The refusals that etcd's clients know by their texts. */
enum users_error {
    USERS_FINE,
    USERS_USER_EMPTY,
    USERS_USER_EXISTS,
    USERS_NO_USER,
    USERS_ROLE_EMPTY,
    USERS_ROLE_EXISTS,
    USERS_NO_ROLE,
    USERS_ROLE_NOT_GRANTED,
    USERS_PERMISSION_NOT_GIVEN,
    USERS_PERMISSION_NOT_GRANTED,
    USERS_NO_ROOT,
    USERS_NO_ROOT_ROLE,
    USERS_INVALID
};

enum users_permit { USERS_READ, USERS_WRITE, USERS_READ_WRITE }; /* as on the wire */
struct users_permission {
    int32_t type;
    struct str key;
    struct str range_end;
};

struct users_options {
    bool no_password; /* the holder of a certificate with the user's name is this user */
};

/* Each operation reads the members that it needs. Names are without "user:" and "role:". */
struct users_request {
    struct str user;
    struct str role;
    struct users_options options;
    struct users_password password;
    struct users_permission *permission;
    struct str key; /* of a permission that is revoked */
    struct str range_end;
};

/* Lists are in the arena of the context. */
struct users_answer {
    enum users_error error; /* why the operation has failed; USERS_FINE: its status says */
    struct {
        struct str *items;
        size_t count;
    } names;
    struct {
        struct users_permission *items;
        size_t count;
    } permissions;
    bool is_on;
    uint64_t revision;
};

/* After access_begin. Each one checks what its caller needs. */
typedef status users_operation(struct access_context *access, const struct users_request *request,
                               struct users_answer *answer);
users_operation users_status, users_enable, users_disable;
users_operation users_add, users_show, users_list, users_delete, users_set_password;
users_operation users_grant_role, users_revoke_role;
users_operation users_role_add, users_role_list, users_role_delete;
users_operation users_role_show, users_permit, users_unpermit; /* users_keys.c */

/* Carries out an operation that changes something, and counts it. */
status users_change(struct access_context *access, users_operation *operation,
                    const struct users_request *request, struct users_answer *answer);
/* OK if the caller has one of the privileges on the server, or is etcd's `root` in a cluster
 * without an administrator. */
status users_need(struct access_context *access, uint32_t set);
/* For a login; it needs no privilege. The result is in the arena, and has no hash for a name that
 * is not a user's. */
status users_password_of(struct access_context *access, struct str name,
                         struct users_password *out);

/* For the files of this folder. */

status users__refuse(struct access_context *access, struct users_answer *answer,
                     enum users_error error);
/* "role:NAME" of a role that exists. */
status users__find_role(struct access_context *access, struct str name, struct users_answer *answer,
                        struct str *out);
/* For the audit record: "add user etl". */
void users__describe(struct access_context *access, const char *what, struct str name);
