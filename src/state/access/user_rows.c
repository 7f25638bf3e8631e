/* SPDX-License-Identifier: Apache-2.0 */
/*
 * user_rows.c - reads and discards the rows of users that were added through etcd's API.
 */
#include "state/access/user_rows.h"

#include "state/access/manage.h"
#include "state/access/tokens.h"

status users__subject(struct access_context *access, const char *kind, struct str name,
                      struct str *out)
{
    return TEXT_PRINTF(access->catalog.arena, *out, access->catalog.diag, "%s:%.*s", kind,
                       STR_ARG(name));
}

struct key users__key(struct str name)
{
    struct key key = key_access(KEY_ACCESS_USER);
    key_bytes(&key, name);
    return key;
}

status users__get(struct access_context *access, struct str name, struct user *out, bool *out_found)
{
    struct str value = {"", 0};
    *out_found = false;
    if (!is_ok(access__subject_check_name(name, "", NULL)))
        return OK;
    struct key key = users__key(name);
    TRY(kv_get(access->catalog.view, key_str(&key), access->catalog.diag, &value, out_found));
    if (!*out_found)
        return OK;
    TRY(TEXT_COPY(access->catalog.arena, value, value, access->catalog.diag));
    struct cursor in = cursor_of(value);
    uint8_t format = cursor_u8(&in);
    out->no_password = cursor_u8(&in) != 0;
    out->password.cost = cursor_u8(&in);
    out->password.salt = cursor_text(&in);
    out->password.token_hash = cursor_text(&in);
    size_t size = out->password.token_hash.size;
    if (in.failed || format != USER_FORMAT || (size != 0 && size != ACCESS_HASH_SIZE))
        return FAIL(access->catalog.diag, CORRUPT, "the row of a user cannot be read");
    return users__subject(access, "user", name, &out->subject);
}

status users_password_of(struct access_context *access, struct str name, struct users_password *out)
{
    struct user user;
    bool found = false;
    TRY(users__get(access, name, &user, &found));
    *out = found ? user.password : (struct users_password){.cost = 0};
    return OK;
}

static bool is_named_caller(const struct access_caller *caller, struct str subject)
{
    return caller != NULL && caller->proof == PROOF_CERTIFICATE && caller->is_named_user &&
           str_eq(str_from_pos(subject, strlen("user:")), caller->user);
}

/* Not for the user of a tenant, since the tenant's walls go by the name that a client has
 * proved. */
status access__user_of_certificate(struct access_context *access, struct str subject,
                                   struct str *out)
{
    const struct str start = STR("user:cert~");
    struct user user;
    bool found = false;
    /* A certificate maps to a stored user only once there is an administrator (U2). */
    if (access->is_initialized && str_starts(subject, start) && str_find(subject, '/') < 0)
        TRY(users__get(access, str_from_pos(subject, start.size), &user, &found));
    *out = found && (user.no_password || is_named_caller(access->caller, subject)) ? user.subject
                                                                                   : STR("");
    return OK;
}

status users__count_changes(struct access_context *access, uint64_t *out)
{
    struct key key = key_access(KEY_ACCESS_REVISION);
    struct str value = {"", 0};
    bool found = false;
    TRY(kv_get(access->catalog.view, key_str(&key), access->catalog.diag, &value, &found));
    struct cursor in = cursor_of(value);
    *out = found ? cursor_varint(&in) : 0;
    return OK;
}

static status discard(struct access_context *access, void *prefix, struct str rest,
                      struct str value)
{
    struct key key = *(const struct key *)prefix;
    (void)value;
    key_bytes(&key, rest);
    return access__delete(access, &key);
}

/* Users and roles older than the first administrator must not remain as a way in (U2). */
status access__users_discard(struct access_context *access)
{
    static const enum key_access_kind kinds[] = {KEY_ACCESS_USER,   KEY_ACCESS_TOKEN,
                                                 KEY_ACCESS_ROLE,   KEY_ACCESS_SUBJECT,
                                                 KEY_ACCESS_SERVER, KEY_ACCESS_KEYS};
    uint64_t count = 0;
    TRY(users__count_changes(access, &count));
    if (count == 0)
        return OK;
    for (size_t i = 0; i < COUNTOF(kinds); i++) {
        struct key prefix = key_access(kinds[i]);
        TRY(access__each(access, &prefix, discard, &prefix));
    }
    access->detail = arena_printf(access->catalog.arena, "%.*s: earlier users and roles removed",
                                  STR_ARG(access->detail));
    return OK;
}
