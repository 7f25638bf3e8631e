/* SPDX-License-Identifier: Apache-2.0 */
/*
 * users.c - maps the users and roles of etcd's Auth service to tarn's access control.
 *
 * U1  A user with a password has exactly one token for it, unless somebody has revoked that.
 * U2  What was made before access control was first turned on counts only if users_enable does
 *     that. So nobody can prepare a way in for the time after `tarn auth init`.
 * U3  The role `root` has no power by its name. It gets `own` on the server if an administrator
 *     makes it here. Otherwise it gets the keys and the cluster, and nothing of the catalog.
 * U4  The owner of all keys manages users and roles only until there is an administrator. Later it
 *     could take over a user or a role that has privileges on tables.
 */
#include "state/access/users.h"

#include "state/access/administrators.h"
#include "state/access/manage.h"
#include "state/access/rows.h"
#include "state/access/tokens.h"
#include "state/access/user_rows.h"

#include <stdlib.h>

/* U2: one log entry must be able to remove them all. */
enum { UNCLAIMED_CHANGES_MAX = 4096 };
enum { MAY_LIST = PRIVILEGE_GRANT | PRIVILEGE_AUDIT };

status users__refuse(struct access_context *access, struct users_answer *answer,
                     enum users_error error)
{
    answer->error = error;
    return FAIL(access->catalog.diag, ILLEGAL_ARGUMENT, "etcd's API refuses this request");
}

void users__describe(struct access_context *access, const char *what, struct str name)
{
    bool is_name = is_ok(access__subject_check_name(name, "", NULL));
    access->detail = arena_printf(access->catalog.arena, "%.*s%s%s %.*s", STR_ARG(access->detail),
                                  access->detail.size > 0 ? " " : "", what,
                                  STR_ARG(is_name ? name : STR("(no valid name)")));
}

/* --- rows --- */

static status user_put(struct access_context *access, struct str name, const struct user *user)
{
    struct key key = users__key(name);
    struct buf row;
    buf_init(&row, access->catalog.arena, SIZE_MAX);
    buf_byte(&row, USER_FORMAT);
    buf_byte(&row, (char)user->no_password);
    buf_byte(&row, (char)user->password.cost);
    buf_text(&row, user->password.salt);
    buf_text(&row, user->password.token_hash);
    /* A password works through its token, so the two are stored together (U1). */
    if (user->password.token_hash.size > 0)
        TRY(access__token_of_password(access, user->subject, user->password.token_hash));
    return access__put(access, &key, &row);
}

static status find_user(struct access_context *access, struct str name, struct users_answer *answer,
                        struct user *out)
{
    bool found = false;
    TRY(users__get(access, name, out, &found));
    return found ? OK : users__refuse(access, answer, USERS_NO_USER);
}

static status role_get(struct access_context *access, struct str name, struct str *out,
                       bool *out_found)
{
    *out_found = false;
    if (!is_ok(access__subject_check_name(name, "", NULL)))
        return OK;
    TRY(users__subject(access, "role", name, out));
    status result = access_role_must_exist(access, *out);
    *out_found = is_ok(result);
    if (result.code != STATUS_NOT_FOUND)
        return result;
    if (access->catalog.diag != NULL)
        diag_reset(access->catalog.diag);
    return OK;
}

status users__find_role(struct access_context *access, struct str name, struct users_answer *answer,
                        struct str *out)
{
    bool found = false;
    TRY(role_get(access, name, out, &found));
    return found ? OK : users__refuse(access, answer, USERS_NO_ROLE);
}

/* --- root --- */

static const struct access_object all_keys = {
    .kind = ACCESS_KEYS, .ident.name = {"", 0}, .end = {"", 0}, .exists = true};

static status is_administered(struct access_context *access, bool *out)
{
    return access_is_administered(access->catalog.view, access->catalog.arena, access->catalog.diag,
                                  out);
}

/* U4 */
static status is_acting_root(struct access_context *access, bool *out)
{
    struct access_held held;
    bool has_administrator = false;
    TRY(access_held(access, &all_keys, &held));
    *out = (held.privileges & PRIVILEGE_OWN) != 0;
    if (*out)
        TRY(is_administered(access, &has_administrator));
    *out &= !has_administrator;
    return OK;
}

status users_need(struct access_context *access, uint32_t set)
{
    bool is_root = false;
    TRY(is_acting_root(access, &is_root));
    return is_root ? OK : access_need(access, ACCESS_THE_SERVER, set);
}

/* U3 */
static status empower_root(struct access_context *access)
{
    const struct statement own = {.privileges = PRIVILEGE_OWN};
    const struct statement operate = {.privileges = PRIVILEGE_OPERATE};
    const struct str role = STR("role:root");
    bool has_administrator = false;
    TRY(is_administered(access, &has_administrator));
    if (has_administrator) {
        users__describe(access, "and grant own on the server to role", STR("root"));
        return access__grants_add(access, ACCESS_THE_SERVER, role, &own);
    }
    /* Releases up to 0.5.0 gave it that, whoever had made it. */
    TRY(access__grants_remove(access, ACCESS_THE_SERVER, role, &own));
    TRY(access__grants_add(access, ACCESS_THE_SERVER, role, &operate));
    return access__grants_add(access, &all_keys, role, &own);
}

/* --- changes, and the switch --- */

status users_change(struct access_context *access, users_operation *operation,
                    const struct users_request *request, struct users_answer *answer)
{
    struct key key = key_access(KEY_ACCESS_REVISION);
    size_t mark = kv_batch_mark(access->catalog.batch);
    uint64_t count = 0;
    struct administrators administrators;
    struct buf row;
    TRY(access__administrators_before(access, &administrators));
    TRY(operation(access, request, answer));
    if (kv_batch_mark(access->catalog.batch) == mark)
        return OK;
    TRY(access__administrators_after(access, administrators));
    TRY(users__count_changes(access, &count));
    if (!access->is_initialized && count >= UNCLAIMED_CHANGES_MAX)
        return FAIL(access->catalog.diag, ILLEGAL_ARGUMENT,
                    "at most %d changes of users and roles can be made before authentication is "
                    "enabled",
                    UNCLAIMED_CHANGES_MAX);
    buf_init(&row, access->catalog.arena, SIZE_MAX);
    buf_varint(&row, count + 1);
    return access__put(access, &key, &row);
}

status users_status(struct access_context *access, const struct users_request *request,
                    struct users_answer *answer)
{
    (void)request;
    answer->is_on = access->is_on || access->caller->is_demanded;
    TRY(users__count_changes(access, &answer->revision));
    answer->revision++;
    return OK;
}

static status need_on_server(struct access_context *access, uint32_t set)
{
    access_note(access, ACCESS_THE_SERVER);
    return users_need(access, set);
}

static status has_role(struct access_context *access, struct str subject, struct str role,
                       bool *out)
{
    struct subject_row row;
    TRY(access__subject_get(access, subject, &row));
    *out = false;
    for (struct cursor in = cursor_of(row.roles); cursor_left(&in) > 0;)
        *out |= str_eq(cursor_text(&in), role);
    return OK;
}

status users_enable(struct access_context *access, const struct users_request *request,
                    struct users_answer *answer)
{
    struct user root;
    bool found = false;
    (void)request;
    access->detail = STR("auth enable");
    TRY(need_on_server(access, PRIVILEGE_OWN));
    if (access->is_on)
        return OK;
    TRY(users__get(access, STR("root"), &root, &found));
    if (!found)
        return users__refuse(access, answer, USERS_NO_ROOT);
    TRY(has_role(access, root.subject, STR("role:root"), &found));
    if (!found)
        return users__refuse(access, answer, USERS_NO_ROOT_ROLE);
    if (!access->is_initialized)
        TRY(empower_root(access));
    return access_switch(access, true);
}

/* A stored switch would end the time without an administrator. */
status users_disable(struct access_context *access, const struct users_request *request,
                     struct users_answer *answer)
{
    (void)request, (void)answer;
    access->detail = STR("auth disable");
    TRY(need_on_server(access, PRIVILEGE_OWN));
    return access->is_on ? access_switch(access, false) : OK;
}

/* --- users --- */

static status need_to_manage(struct access_context *access, const char *what, struct str name)
{
    struct access_object manager;
    users__describe(access, what, name);
    TRY(need_on_server(access, PRIVILEGE_GRANT));
    TRY(access__manager_of(access, name, &manager));
    bool is_of_tenant = manager.exists && manager.kind == ACCESS_TENANT;
    return is_of_tenant ? access_need(access, &manager, PRIVILEGE_GRANT) : OK;
}

static status check_new_name(struct access_context *access, struct str name, const char *what)
{
    struct access_object manager;
    TRY(access__subject_check_name(name, what, access->catalog.diag));
    TRY(access__manager_of(access, name, &manager));
    return manager.exists ? OK : access__missing(access, &manager);
}

static status keep_root(struct access_context *access, struct str name, struct users_answer *answer)
{
    bool is_on = access->is_on || access->caller->is_demanded;
    return is_on && str_is(name, "root") ? users__refuse(access, answer, USERS_INVALID) : OK;
}

status users_add(struct access_context *access, const struct users_request *request,
                 struct users_answer *answer)
{
    struct user user;
    bool found = false;
    TRY(need_to_manage(access, request->options.no_password ? "add passwordless user" : "add user",
                       request->user));
    if (request->user.size == 0)
        return users__refuse(access, answer, USERS_USER_EMPTY);
    TRY(check_new_name(access, request->user, "a user"));
    if (str_is(request->user, "everyone"))
        return FAIL(access->catalog.diag, INVALID, "\"everyone\" cannot be the name of a user");
    TRY(users__get(access, request->user, &user, &found));
    if (found)
        return users__refuse(access, answer, USERS_USER_EXISTS);
    user = (struct user){.no_password = request->options.no_password};
    if (!user.no_password)
        user.password = request->password;
    TRY(users__subject(access, "user", request->user, &user.subject));
    return user_put(access, request->user, &user);
}

/* As in etcd, a user that was made without a password gets none. */
status users_set_password(struct access_context *access, const struct users_request *request,
                          struct users_answer *answer)
{
    struct user user;
    TRY(need_to_manage(access, "change the password of", request->user));
    TRY(find_user(access, request->user, answer, &user));
    if (user.no_password)
        return OK;
    /* The token of the old password must stop working (U1). */
    if (user.password.token_hash.size > 0)
        TRY(access__token_remove(access, user.password.token_hash));
    user.password = request->password;
    return user_put(access, request->user, &user);
}

/* A later user with this name inherits only the forbids. */
status users_delete(struct access_context *access, const struct users_request *request,
                    struct users_answer *answer)
{
    struct user user;
    struct subject_row row;
    TRY(need_to_manage(access, "delete user", request->user));
    TRY(keep_root(access, request->user, answer));
    TRY(find_user(access, request->user, answer, &user));
    TRY(access__tokens_remove(access, user.subject));
    TRY(access__revoke_all(access, ACCESS_THE_SERVER, user.subject));
    TRY(access__subject_get(access, user.subject, &row));
    row.roles = STR("");
    TRY(access__subject_put(access, user.subject, &row));
    struct key key = users__key(request->user);
    return access__delete(access, &key);
}

/* --- roles --- */

static status create_role(struct access_context *access, struct str role)
{
    TRY(access_role_create(access, role));
    return str_is(role, "role:root") ? empower_root(access) : OK;
}

status users_role_add(struct access_context *access, const struct users_request *request,
                      struct users_answer *answer)
{
    struct str role = {"", 0};
    bool found = false;
    TRY(need_to_manage(access, "add role", request->role));
    if (request->role.size == 0)
        return users__refuse(access, answer, USERS_ROLE_EMPTY);
    TRY(check_new_name(access, request->role, "a role"));
    TRY(role_get(access, request->role, &role, &found));
    return found ? users__refuse(access, answer, USERS_ROLE_EXISTS) : create_role(access, role);
}

status users_role_delete(struct access_context *access, const struct users_request *request,
                         struct users_answer *answer)
{
    struct str role = {"", 0};
    TRY(need_to_manage(access, "delete role", request->role));
    TRY(keep_root(access, request->role, answer));
    TRY(users__find_role(access, request->role, answer, &role));
    return access_role_drop(access, role);
}

/* In etcd the role `root` can be granted without being added. */
status users_grant_role(struct access_context *access, const struct users_request *request,
                        struct users_answer *answer)
{
    struct user user;
    struct str role = {"", 0};
    bool found = false;
    users__describe(access, "give user", request->user);
    TRY(need_to_manage(access, "the role", request->role));
    TRY(find_user(access, request->user, answer, &user));
    TRY(role_get(access, request->role, &role, &found));
    if (!found && !str_is(request->role, "root"))
        return users__refuse(access, answer, USERS_NO_ROLE);
    if (!found)
        TRY(create_role(access, role));
    return access_role_set_member(access, role, user.subject, true);
}

status users_revoke_role(struct access_context *access, const struct users_request *request,
                         struct users_answer *answer)
{
    struct user user;
    struct str role = {"", 0};
    bool found = false;
    users__describe(access, "take from user", request->user);
    TRY(need_to_manage(access, "the role", request->role));
    if (str_is(request->user, "root"))
        TRY(keep_root(access, request->role, answer));
    TRY(find_user(access, request->user, answer, &user));
    TRY(role_get(access, request->role, &role, &found));
    if (found)
        TRY(has_role(access, user.subject, role, &found));
    return found ? access_role_set_member(access, role, user.subject, false)
                 : users__refuse(access, answer, USERS_ROLE_NOT_GRANTED);
}

/* --- lists --- */

static status keep_name(struct access_context *access, void *names, struct str name,
                        struct str value)
{
    struct str copy = arena_copy(access->catalog.arena, name);
    (void)value;
    buf_append(names, &copy, sizeof(copy));
    return copy.data != NULL ? OK : NO_MEMORY(access->catalog.diag);
}

static int by_name(const void *left, const void *right)
{
    return str_cmp(*(const struct str *)left, *(const struct str *)right);
}

static status give_names(struct access_context *access, const struct buf *names,
                         struct users_answer *answer)
{
    TRY(buf_finish(names, "a list of names", access->catalog.diag));
    answer->names.items = (void *)names->data;
    answer->names.count = names->size / sizeof(struct str);
    if (answer->names.count > 1)
        qsort(answer->names.items, answer->names.count, sizeof(struct str), by_name);
    return OK;
}

static status keep_if_shown(struct access_context *access, void *names, struct str name,
                            struct str value)
{
    bool is_shown = false;
    TRY(access__manages(access, name, MAY_LIST, &is_shown));
    return is_shown ? keep_name(access, names, name, value) : OK;
}

static status list(struct access_context *access, enum key_access_kind kind,
                   struct users_answer *answer)
{
    struct key prefix = key_access(kind);
    struct buf names;
    bool is_root = false;
    TRY(need_on_server(access, MAY_LIST));
    TRY(is_acting_root(access, &is_root));
    buf_init(&names, access->catalog.arena, SIZE_MAX);
    TRY(access__each(access, &prefix, is_root ? keep_name : keep_if_shown, &names));
    return give_names(access, &names, answer);
}

status users_list(struct access_context *access, const struct users_request *request,
                  struct users_answer *answer)
{
    (void)request;
    return list(access, KEY_ACCESS_USER, answer);
}

status users_role_list(struct access_context *access, const struct users_request *request,
                       struct users_answer *answer)
{
    (void)request;
    return list(access, KEY_ACCESS_ROLE, answer);
}

status users_show(struct access_context *access, const struct users_request *request,
                  struct users_answer *answer)
{
    struct user user;
    struct subject_row row;
    struct buf names;
    bool found = false;
    TRY(users__get(access, request->user, &user, &found));
    if (!found || !access__subjects_have(access, user.subject))
        TRY(need_on_server(access, MAY_LIST));
    if (!found)
        return users__refuse(access, answer, USERS_NO_USER);
    TRY(access__subject_get(access, user.subject, &row));
    buf_init(&names, access->catalog.arena, SIZE_MAX);
    for (struct cursor in = cursor_of(row.roles); cursor_left(&in) > 0;)
        TRY(keep_name(access, &names, str_from_pos(cursor_text(&in), strlen("role:")), STR("")));
    return give_names(access, &names, answer);
}
