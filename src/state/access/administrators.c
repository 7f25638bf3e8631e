/* SPDX-License-Identifier: Apache-2.0 */
/*
 * administrators.c - refuses a change that would lock everybody out.
 *
 * A1  An administrator has `grant` on the server, with which it can undo every other change. A
 *     grant that ends or has not begun does not count, and a forbid counts before it begins.
 * A2  One of tarn's own users counts only while it has a token. Of the users and groups of a
 *     provider, and of certificates, tarn cannot know whether they can log in. So they count.
 * A3  The result of a change is judged, and not its kind. So no way to it can be forgotten.
 * A4  Only a caller with `grant` on the server can affect an administrator. It mostly remains one
 *     itself, so the other subjects are rarely read.
 */
#include "state/access/administrators.h"

#include "state/access/rows.h"
#include "state/access/tokens.h"

static bool gives_grant(const struct statement *statement)
{
    return !statement->forbids &&
           (privileges_included(statement->privileges) & PRIVILEGE_GRANT) != 0;
}

static status look_for_grant(struct access_context *access, void *user, struct str subject,
                             struct str value)
{
    bool *is_found = user;
    struct grant_row row;
    struct statement statement;
    (void)subject;
    TRY(access__grant_open(value, access->catalog.diag, &row));
    while (access__grant_next(&row, &statement))
        *is_found |= gives_grant(&statement);
    return OK;
}

status access_is_administered(struct kv_reader *view, struct arena *arena, struct diag *diag,
                              bool *out)
{
    struct access_context access = {.catalog = {.view = view, .arena = arena, .diag = diag}};
    struct key grants = access__grant_key(ACCESS_THE_SERVER, STR(""));
    *out = false;
    TRY(access_switch_read(view, diag, &access.is_on, &access.is_initialized));
    return access.is_initialized ? access__each(&access, &grants, look_for_grant, out) : OK;
}

/* --- one client --- */

/* A1. A network is judged by the address of the caller, the only one that is known. */
static bool counts(const struct access_context *access, const struct statement *statement)
{
    struct condition condition = statement->condition;
    if (condition.property.size > 0 || (!statement->forbids && condition.until_ms != 0))
        return false;
    if (statement->forbids)
        condition.from_ms = 0;
    return condition_admits(&condition, access->now_ms, access->caller->address,
                            statement->forbids);
}

/* Whether a client with the subjects of `client` is an administrator. */
static status administers(struct access_context *client, bool *out)
{
    bool is_granted = false, is_forbidden = false;
    for (size_t i = 0; i < client->subject_count; i++) {
        struct key key = access__grant_key(ACCESS_THE_SERVER, client->subjects[i].name);
        struct str value = {"", 0};
        struct grant_row row;
        struct statement statement;
        bool found = false;
        TRY(kv_get(client->catalog.view, key_str(&key), client->catalog.diag, &value, &found));
        if (found)
            TRY(access__grant_open(value, client->catalog.diag, &row));
        while (found && access__grant_next(&row, &statement)) {
            if (!counts(client, &statement))
                continue;
            is_granted |= gives_grant(&statement);
            is_forbidden |= statement.forbids && (statement.privileges & PRIVILEGE_GRANT) != 0;
        }
    }
    *out = is_granted && !is_forbidden;
    return OK;
}

static status caller_administers(const struct access_context *access, bool *out)
{
    struct access_context client = *access;
    *out = false;
    client.catalog.diag = NULL;
    if (access_tenant_in(access->user).size > 0 ||
        (access->caller->proof == PROOF_TOKEN && !is_ok(access_token_user(&client))))
        return OK;
    client.catalog.diag = access->catalog.diag;
    client.subjects = NULL;
    TRY(access_find_subjects(&client));
    return administers(&client, out);
}

/* --- all clients --- */

static status try_subject(struct access_context *access, void *user, struct str subject,
                          struct str value)
{
    const struct str names[] = {subject, STR("everyone")};
    struct access_context client = *access;
    bool *is_found = user;
    (void)value;
    if (*is_found || access_tenant_in(subject).size > 0)
        return OK;
    client.subjects = NULL;
    TRY(access__subjects_collect(&client, names, COUNTOF(names)));
    return administers(&client, is_found);
}

/* A2 */
static status try_foreign(struct access_context *access, void *user, struct str subject,
                          struct str value)
{
    return str_find(subject, '~') >= 0 ? try_subject(access, user, subject, value) : OK;
}

static status anybody_administers(struct access_context *access, bool *out)
{
    struct key subjects = key_access(KEY_ACCESS_SUBJECT);
    struct buf users;
    TRY(caller_administers(access, out)); /* A4 */
    if (*out)
        return OK;
    buf_init(&users, access->catalog.arena, SIZE_MAX);
    TRY(access__token_users(access, access->now_ms, &users));
    for (size_t i = 0; i < BUF_COUNT(users, struct str); i++)
        TRY(try_subject(access, out, BUF_ITEMS(users, struct str)[i], STR("")));
    return *out ? OK : access__each(access, &subjects, try_foreign, out);
}

status access__administrators_before(struct access_context *access, struct administrators *out)
{
    struct access_held held;
    out->must_remain = false;
    if (!access->is_enforced || access->is_unclaimed)
        return OK;
    TRY(access_held(access, ACCESS_THE_SERVER, &held));
    return (held.privileges & PRIVILEGE_GRANT) != 0 ? anybody_administers(access, &out->must_remain)
                                                    : OK;
}

status access__administrators_after(struct access_context *access, struct administrators before)
{
    bool remains = true;
    if (before.must_remain)
        TRY(anybody_administers(access, &remains));
    if (remains)
        return OK;
    return FAIL(access->catalog.diag, INVALID,
                "this would lock out the last administrator, and nobody could undo it. First make "
                "sure that another user has a token and `own` on the server, without an end. To "
                "replace your own token, create the new one first");
}
