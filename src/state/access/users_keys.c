/* SPDX-License-Identifier: Apache-2.0 */
/*
 * users_keys.c - the permissions of a role, which are its grants on keys (see users.h).
 *
 * etcd has no words for forbids and conditions. They hold, but are not shown.
 */
#include "state/access/rows.h"
#include "state/access/users.h"

enum { PERMITTING = PRIVILEGE_READ | PRIVILEGE_MODIFY | PRIVILEGE_WRITE | PRIVILEGE_OWN };

static const struct {
    uint32_t privilege;
    const char *grant_text;
} permits[] = {[USERS_READ] = {PRIVILEGE_READ, "grant read to role"},
               [USERS_WRITE] = {PRIVILEGE_MODIFY, "grant modify to role"},
               [USERS_READ_WRITE] = {PRIVILEGE_WRITE, "grant write to role"}};

/* What the role's row on exactly this object grants. */
static status granted_on(struct access_context *access, const struct access_object *object,
                         struct str role, bool with_conditions, uint32_t *out)
{
    struct key key = access__grant_key(object, role);
    struct str value = {"", 0};
    struct grant_row row;
    struct statement statement;
    bool found = false;
    *out = 0;
    TRY(kv_get(access->catalog.view, key_str(&key), access->catalog.diag, &value, &found));
    if (!found)
        return OK;
    TRY(access__grant_open(value, access->catalog.diag, &row));
    while (access__grant_next(&row, &statement))
        if (!statement.forbids && (with_conditions || condition_is_empty(&statement.condition)))
            *out |= statement.privileges & PERMITTING;
    return OK;
}

static status revoke(struct access_context *access, const struct access_object *keys,
                     struct str role, uint32_t privileges)
{
    const struct statement statement = {.privileges = privileges};
    TRY(access__need_to_change(access, keys, &statement));
    return access__grants_remove(access, keys, role, &statement);
}

/* As in etcd, a permission replaces the one on the same keys. */
status users_permit(struct access_context *access, const struct users_request *request,
                    struct users_answer *answer)
{
    const struct users_permission *wish = request->permission;
    struct access_object keys;
    struct str role = {"", 0};
    uint32_t had = 0;
    if (wish == NULL)
        return users__refuse(access, answer, USERS_PERMISSION_NOT_GIVEN);
    TRY(access_keys_of(access, wish->key, wish->range_end, &keys));
    if (wish->type < 0 || wish->type > USERS_READ_WRITE || wish->key.size == 0 ||
        (keys.end.size > 0 && str_cmp(keys.ident.name, keys.end) >= 0))
        return users__refuse(access, answer, USERS_INVALID);
    const struct statement statement = {.privileges = permits[wish->type].privilege};
    TRY(access__keys_check_size(&keys, access->catalog.diag));
    users__describe(access, permits[wish->type].grant_text, request->role);
    access_note(access, &keys);
    TRY(access__need_to_change(access, &keys, &statement));
    TRY(users__find_role(access, request->role, answer, &role));
    TRY(granted_on(access, &keys, role, true, &had));
    TRY(revoke(access, &keys, role, had & ~statement.privileges));
    return access__grants_add(access, &keys, role, &statement);
}

status users_unpermit(struct access_context *access, const struct users_request *request,
                      struct users_answer *answer)
{
    struct access_object keys;
    struct access_held held;
    struct str role = {"", 0};
    uint32_t had = 0;
    TRY(access_keys_of(access, request->key, request->range_end, &keys));
    users__describe(access, "revoke from role", request->role);
    access_note(access, &keys);
    TRY(access_held(access, &keys, &held));
    if ((held.passes & PERMITTING) == 0)
        TRY(access_need(access, &keys, PRIVILEGE_GRANT));
    TRY(users__find_role(access, request->role, answer, &role));
    if (is_ok(access__keys_check_size(&keys, NULL)))
        TRY(granted_on(access, &keys, role, true, &had));
    return had != 0 ? revoke(access, &keys, role, had)
                    : users__refuse(access, answer, USERS_PERMISSION_NOT_GRANTED);
}

/* --- the list --- */

struct listing {
    struct str role;
    struct buf pieces; /* of struct key_piece */
};

static status list_row(struct access_context *access, void *user, struct str name, struct str value)
{
    struct listing *listing = user;
    struct access_object keys;
    uint32_t privileges = 0;
    (void)value;
    TRY(TEXT_COPY(access->catalog.arena, name, name, access->catalog.diag));
    TRY(access__keys_of_name(access, name, &keys));
    TRY(granted_on(access, &keys, listing->role, false, &privileges));
    const struct key_piece piece = {keys.ident.name, keys.end, privileges_included(privileges)};
    if (privileges != 0)
        buf_append(&listing->pieces, &piece, sizeof(piece));
    return OK;
}

static status list_pieces(struct access_context *access, struct listing *listing)
{
    const struct key_piece all = {STR(""), STR(""), PRIVILEGES_ALL};
    struct key prefix =
        access__grant_key(&(const struct access_object){.kind = ACCESS_KEYS}, listing->role);
    uint32_t on_server = 0;
    buf_init(&listing->pieces, access->catalog.arena, SIZE_MAX);
    TRY(granted_on(access, ACCESS_THE_SERVER, listing->role, false, &on_server));
    if ((on_server & PRIVILEGE_OWN) != 0)
        buf_append(&listing->pieces, &all, sizeof(all));
    else
        TRY(access__each(access, &prefix, list_row, listing));
    return buf_finish(&listing->pieces, "the permissions of a role", access->catalog.diag);
}

status users_role_show(struct access_context *access, const struct users_request *request,
                       struct users_answer *answer)
{
    struct listing listing = {.role = {"", 0}};
    bool is_member = false;
    for (size_t i = 0; i < access->subject_count; i++)
        is_member |= str_starts(access->subjects[i].name, STR("role:")) &&
                     str_eq(str_from_pos(access->subjects[i].name, strlen("role:")), request->role);
    if (!is_member)
        TRY(users_need(access, PRIVILEGE_GRANT | PRIVILEGE_AUDIT));
    TRY(users__find_role(access, request->role, answer, &listing.role));
    TRY(list_pieces(access, &listing));
    struct key_piece *pieces = (void *)listing.pieces.data;
    size_t count = listing.pieces.size / sizeof(*pieces);
    struct users_permission *all =
        ARENA_ARRAY(access->catalog.arena, struct users_permission, count + 1);
    if (all == NULL)
        return NO_MEMORY(access->catalog.diag);
    access__pieces_sort(pieces, count);
    for (size_t i = 0; i < count; i++) {
        const struct access_object keys = {.ident.name = pieces[i].first, .end = pieces[i].end};
        access_keys_as_etcd(&keys, &all[i].key, &all[i].range_end);
        all[i].type = (pieces[i].privileges & PRIVILEGE_MODIFY) == 0 ? USERS_READ
                      : (pieces[i].privileges & PRIVILEGE_READ) == 0 ? USERS_WRITE
                                                                     : USERS_READ_WRITE;
    }
    answer->permissions.items = all;
    answer->permissions.count = count;
    return OK;
}
