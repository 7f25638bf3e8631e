/* SPDX-License-Identifier: Apache-2.0 */
/*
 * roles.c - roles and their members.
 *
 * R1  A member's row names its roles, since requests ask in this direction. The members of a role
 *     are found by reading all subjects.
 * R2  Only a role that exists has members and grants. So a new role with an old name has none.
 * R3  No role is a member of itself, directly or through others.
 */
#include "state/access/manage.h"
#include "state/access/rows.h"

#include <stdlib.h>

/* A tenant can give roles to any user of an identity provider. That must not bring the user above
 * SUBJECTS_MAX. */
enum { TENANT_ROLES_MAX = 128 };

static struct str name_of(struct str role)
{
    return str_from_pos(role, strlen("role:"));
}

static struct key key_of(struct str role)
{
    struct key key = key_access(KEY_ACCESS_ROLE);
    key_bytes(&key, name_of(role));
    return key;
}

status access_may_name(struct access_context *access, struct str subject, bool *out)
{
    struct str own = access_tenant_in(access->user);
    struct access_object manager;
    *out = str_eq(own, access_tenant_in(subject));
    if (*out || own.size > 0)
        return OK;
    TRY(access__manager_of(access, subject, &manager));
    return access_sees(access, &manager, out);
}

status access_role_exists(struct access_context *access, struct str role, bool *out)
{
    struct key key = key_of(role);
    return access__exists(access, &key, out);
}

status access_role_must_exist(struct access_context *access, struct str subject)
{
    bool exists = true;
    if (str_starts(subject, STR("role:"))) {
        TRY(access_may_name(access, subject, &exists));
        if (exists)
            TRY(access_role_exists(access, subject, &exists));
    }
    return exists ? OK
                  : FAIL(access->catalog.diag, NOT_FOUND,
                         "there is no role %.*s; `tarn role create` creates one",
                         STR_ARG(name_of(subject)));
}

static status count_role(struct access_context *access, void *user, struct str rest,
                         struct str value)
{
    size_t *count = user;
    (void)rest, (void)value;
    if (++*count < TENANT_ROLES_MAX)
        return OK;
    return FAIL(access->catalog.diag, ILLEGAL_ARGUMENT, "a tenant can have at most %d roles",
                TENANT_ROLES_MAX);
}

status access_role_create(struct access_context *access, struct str role)
{
    struct key key = key_of(role);
    bool exists = false;
    TRY(access__exists(access, &key, &exists));
    struct str tenant = access_tenant_in(role);
    if (!exists && tenant.size > 0) {
        struct key prefix = key_of(str_slice(role, 0, strlen("role:") + tenant.size + 1));
        size_t count = 0;
        TRY(access__each(access, &prefix, count_role, &count));
    }
    return exists ? OK
                  : kv_put(access->catalog.batch, key_str(&key), STR("{}"), access->catalog.diag);
}

static status set_member(struct access_context *access, struct str role, struct str subject,
                         bool is_member)
{
    struct subject_row row;
    struct buf roles;
    size_t count = 0;
    bool was_member = false;
    TRY(access__subject_get(access, subject, &row));
    buf_init(&roles, access->catalog.arena, SIZE_MAX);
    for (struct cursor in = cursor_of(row.roles); cursor_left(&in) > 0; count++) {
        struct str one = cursor_text(&in);
        was_member |= str_eq(one, role);
        if (!str_eq(one, role))
            buf_text(&roles, one);
    }
    if (was_member == is_member)
        return OK;
    if (is_member && count >= SUBJECTS_MAX / 4)
        return FAIL(access->catalog.diag, ILLEGAL_ARGUMENT,
                    "a subject can be a member of at most %d roles", SUBJECTS_MAX / 4);
    if (is_member)
        buf_text(&roles, role);
    TRY(buf_finish(&roles, "the roles of a subject", access->catalog.diag));
    row.roles = buf_view(&roles);
    return access__subject_put(access, subject, &row);
}

status access_role_set_member(struct access_context *access, struct str role, struct str subject,
                              bool is_member)
{
    struct access_context probe = *access;
    TRY(access_role_must_exist(access, role));
    if (!is_member)
        return set_member(access, role, subject, false);
    TRY(access_role_must_exist(access, subject));
    TRY(access__subjects_collect(&probe, &role, 1));
    /* A role must not become a member of itself, even through other roles (R3). */
    if (access__subjects_have(&probe, subject))
        return FAIL(access->catalog.diag, ILLEGAL_ARGUMENT,
                    "%.*s cannot be a member of %.*s: it would be a member of itself",
                    STR_ARG(subject), STR_ARG(role));
    return set_member(access, role, subject, true);
}

static status leave(struct access_context *access, void *role, struct str subject, struct str value)
{
    const struct str *name = role;
    if (memmem(value.data, value.size, name->data, name->size) == NULL)
        return OK;
    return set_member(access, *name, subject, false);
}

static status remove_grants(struct access_context *access, void *role, struct str subject,
                            const struct access_object *on, struct grant_row *row)
{
    const struct statement grants = {.privileges = PRIVILEGES_ALL};
    const struct statement forbids = {.forbids = true, .privileges = PRIVILEGES_ALL};
    struct access_object object = *on;
    (void)subject, (void)row;
    object.ident.name = arena_copy(access->catalog.arena, on->ident.name);
    object.end = arena_copy(access->catalog.arena, on->end);
    if (object.ident.name.data == NULL || object.end.data == NULL)
        return NO_MEMORY(access->catalog.diag);
    TRY(access__grants_remove(access, &object, *(const struct str *)role, &grants));
    return access__grants_remove(access, &object, *(const struct str *)role, &forbids);
}

status access_role_drop(struct access_context *access, struct str role)
{
    struct key key = key_of(role);
    struct key subjects = key_access(KEY_ACCESS_SUBJECT);
    bool exists = false;
    TRY(access__exists(access, &key, &exists));
    if (!exists)
        return OK;
    /* Grants and members go too, so that a new role with this name inherits none (R2). */
    TRY(access__grants_each(access, ACCESS_THE_SERVER, role, remove_grants, &role));
    TRY(access__each(access, &subjects, leave, &role));
    TRY(access__subject_put(access, role, &(const struct subject_row){.places = 0}));
    return access__delete(access, &key);
}

/* --- the list --- */

enum { MAY_LIST = PRIVILEGE_GRANT | PRIVILEGE_AUDIT };

struct membership {
    struct str role; /* its name */
    struct str member;
};

struct listing {
    struct buf pairs; /* of struct membership */
    size_t next;
    struct json_writer w;
};

static int by_role(const void *left, const void *right)
{
    const struct membership *a = left;
    const struct membership *b = right;
    int order = str_cmp(a->role, b->role);
    return order != 0 ? order : str_cmp(a->member, b->member);
}

static status collect(struct access_context *access, void *user, struct str subject,
                      struct str value)
{
    struct listing *listing = user;
    struct subject_row row;
    TRY(access__subject_decode(value, access->catalog.diag, &row));
    for (struct cursor in = cursor_of(row.roles); cursor_left(&in) > 0;) {
        struct membership pair = {arena_copy(access->catalog.arena, name_of(cursor_text(&in))),
                                  arena_copy(access->catalog.arena, subject)};
        if (pair.role.data == NULL || pair.member.data == NULL)
            return NO_MEMORY(access->catalog.diag);
        buf_append(&listing->pairs, &pair, sizeof(pair));
    }
    return OK;
}

static status write_role(struct access_context *access, void *user, struct str name,
                         struct str value)
{
    struct listing *listing = user;
    const struct membership *pairs = (const void *)listing->pairs.data;
    size_t count = listing->pairs.size / sizeof(*pairs);
    bool is_shown = false;
    (void)value;
    TRY(access__manages(access, name, MAY_LIST, &is_shown));
    while (listing->next < count && str_cmp(pairs[listing->next].role, name) < 0)
        listing->next++;
    if (!is_shown)
        return OK;
    jw_object(&listing->w);
    jw_put_str(&listing->w, "name", name);
    jw_put_array(&listing->w, "members");
    for (; listing->next < count && str_eq(pairs[listing->next].role, name); listing->next++)
        jw_str(&listing->w, pairs[listing->next].member);
    jw_end(&listing->w);
    jw_end(&listing->w);
    return OK;
}

status access_role_list(struct access_context *access, struct buf *answer)
{
    struct key subjects = key_access(KEY_ACCESS_SUBJECT);
    struct key roles = key_access(KEY_ACCESS_ROLE);
    struct listing listing = {.next = 0};
    bool has_tenant = false;
    TRY(access__manages_any(access, MAY_LIST, &has_tenant));
    if (!has_tenant)
        TRY(access_need(access, ACCESS_THE_SERVER, MAY_LIST));
    buf_init(&listing.pairs, access->catalog.arena, SIZE_MAX);
    TRY(access__each(access, &subjects, collect, &listing));
    TRY(buf_finish(&listing.pairs, "the members of roles", access->catalog.diag));
    if (listing.pairs.size > 0)
        qsort(listing.pairs.data, listing.pairs.size / sizeof(struct membership),
              sizeof(struct membership), by_role);
    json_writer_init(&listing.w, answer);
    jw_object(&listing.w);
    jw_put_array(&listing.w, "roles");
    TRY(access__each(access, &roles, write_role, &listing));
    jw_end(&listing.w);
    jw_end(&listing.w);
    return OK;
}
