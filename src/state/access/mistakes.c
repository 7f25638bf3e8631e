/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mistakes.c - subjects that are well-formed, and probably not the ones that are meant. Users and
 * groups need not be created, so a forbid for a misspelt one would succeed and stop nobody.
 *
 * M1  A refusal tells that a subject exists or does not. So it is only made about a subject that
 *     the caller may name, and it proposes one of a provider only to who may list its grants.
 */
#include "state/access/manage.h"
#include "state/access/user_rows.h"

#include <stdlib.h>

#define REMEDY "; if you mean it, add --as-written"

struct parts {
    struct str kind;     /* "user" or "group" */
    struct str provider; /* empty: a user of tarn's own tokens */
    struct str name;
};

static bool has_provider(const struct mistakes *mistakes, struct str name)
{
    struct str rest = mistakes->providers;
    for (struct str one; rest.size > 0 && str_split(&rest, ' ', &one);)
        if (str_eq(one, name))
            return true;
    return false;
}

/* Whether it has or had a grant, a forbid or a role. */
static status is_in_use(struct access_context *access, struct str subject, bool *out)
{
    struct subject_row row = {.places = 0};
    if (subject.size <= SUBJECT_SIZE_MAX)
        TRY(access__subject_get(access, subject, &row));
    *out = row.places != 0 || row.roles.size > 0;
    return OK;
}

static int by_text(const void *left, const void *right)
{
    return str_cmp(*(const struct str *)left, *(const struct str *)right);
}

/* Whether it has a token, or is a user of etcd's API. */
static status can_log_in(struct access_context *access, struct mistakes *mistakes,
                         struct str subject, struct str name, bool *out)
{
    struct buf *users = &mistakes->users;
    struct user user;
    TRY(users__get(access, name, &user, out));
    if (!*out && users->arena == NULL) {
        buf_init(users, access->catalog.arena, SIZE_MAX);
        TRY(access__token_users(access, 0, users));
        if (users->size > 0)
            qsort(users->data, users->size / sizeof(subject), sizeof(subject), by_text);
    }
    *out = *out || (users->size > 0 && bsearch(&subject, users->data, users->size / sizeof(subject),
                                               sizeof(subject), by_text) != NULL);
    return OK;
}

/* Sets *out, unless it is set already, to a user or group of the provider that is in use and has
 * this name, with or without the slash of Keycloak's groups. */
static status find_similar(struct access_context *access, struct str provider, struct str name,
                           struct str *out)
{
    static const char *const forms[][2] = {{"group", ""}, {"group", "/"}, {"user", ""}};
    if (str_starts(name, STR("/")))
        name = str_from_pos(name, 1);
    for (size_t i = 0; i < COUNTOF(forms) && out->size == 0; i++) {
        struct str other = arena_printf(access->catalog.arena, "%s:%.*s~%s%.*s", forms[i][0],
                                        STR_ARG(provider), forms[i][1], STR_ARG(name));
        bool is_told = false;
        if (other.data == NULL)
            return NO_MEMORY(access->catalog.diag);
        TRY(is_in_use(access, other, &is_told));
        /* A suggestion reveals a subject, so it needs the right to list its grants (M1). */
        if (is_told)
            TRY(access__manages(access, other, PRIVILEGE_GRANT | PRIVILEGE_AUDIT, &is_told));
        if (is_told)
            *out = other;
    }
    return OK;
}

static status refuse_similar(struct access_context *access, struct str subject, struct str meant)
{
    return FAIL(access->catalog.diag, INVALID, "%.*s is not known, but %.*s is" REMEDY,
                STR_ARG(subject), STR_ARG(meant));
}

static status find_role_or_everyone(struct access_context *access, struct str name, struct str *out)
{
    static const char *const words[] = {"everyone", "everybody", "anyone", "all", "public"};
    struct key role = key_access(KEY_ACCESS_ROLE);
    bool exists = false;
    key_bytes(&role, name);
    TRY(access__exists(access, &role, &exists));
    if (exists)
        return users__subject(access, "role", name, out);
    for (size_t i = 0; i < COUNTOF(words); i++)
        if (str_eq_nocase(name, str_from(words[i])))
            *out = STR("everyone");
    return OK;
}

/* A grant may come before the first token. A forbid is for somebody who is there. */
static status check_own_user(struct access_context *access, struct mistakes *mistakes,
                             struct str subject, struct str name, bool forbids)
{
    struct str meant = {"", 0};
    struct str rest = mistakes->providers;
    bool is_used = false;
    bool is_real = false;
    TRY(is_in_use(access, subject, &is_used));
    TRY(find_role_or_everyone(access, name, &meant));
    for (struct str one; !is_used && rest.size > 0 && str_split(&rest, ' ', &one);)
        TRY(find_similar(access, one, name, &meant));
    if (meant.size == 0 && (is_used || !forbids))
        return OK;
    TRY(can_log_in(access, mistakes, subject, name, &is_real));
    if (is_real)
        return OK;
    if (meant.size > 0)
        return refuse_similar(access, subject, meant);
    return FAIL(access->catalog.diag, INVALID,
                "%.*s has no token and no grant, so the forbid would stop nobody; `tarn whoami` "
                "shows a user its name" REMEDY,
                STR_ARG(subject));
}

/* On a node without providers no such subject can log in, and its rights may be prepared. */
static status check_provider(struct access_context *access, const struct mistakes *mistakes,
                             struct str subject, const struct parts *parts, bool forbids)
{
    struct str meant = {"", 0};
    bool is_used = false;
    if (str_is(parts->provider, "cert") && !str_is(parts->kind, "user"))
        return FAIL(access->catalog.diag, INVALID, "a certificate has no groups" REMEDY);
    if (!str_is(parts->provider, "cert") && !has_provider(mistakes, parts->provider) &&
        (mistakes->providers.size > 0 || (forbids && mistakes->is_asked_for)))
        return FAIL(access->catalog.diag, INVALID,
                    "the server's --oidc has no identity provider %.*s" REMEDY,
                    STR_ARG(parts->provider));
    TRY(is_in_use(access, subject, &is_used));
    if (is_used)
        return OK;
    if (str_trim(parts->name).size != parts->name.size)
        return FAIL(access->catalog.diag, INVALID,
                    "the name in '%.*s' begins or ends with a blank" REMEDY, STR_ARG(subject));
    TRY(find_similar(access, parts->provider, parts->name, &meant));
    return meant.size > 0 ? refuse_similar(access, subject, meant) : OK;
}

static status check_tenant(struct access_context *access, struct str subject)
{
    struct access_object tenant = {.exists = false};
    struct str name = access_tenant_in(subject);
    bool is_told = false;
    if (name.size == 0)
        return OK;
    /* A refusal reveals that the tenant does not exist, which not everyone may learn (M1). */
    TRY(access__manages(access, STR(""), PRIVILEGE_GRANT | PRIVILEGE_AUDIT, &is_told));
    if (is_told)
        TRY(access__tenant_find(access, name, &tenant));
    if (!is_told || tenant.exists)
        return OK;
    return FAIL(access->catalog.diag, INVALID, "there is no tenant %.*s" REMEDY, STR_ARG(name));
}

/* The user of a tenant has left out the tenant's name. */
static status check_without_tenant(struct access_context *access, struct mistakes *mistakes,
                                   struct str subject, struct str name)
{
    struct str meant = {"", 0};
    bool is_known = false;
    TRY(TEXT_PRINTF(access->catalog.arena, name, access->catalog.diag, "%.*s/%.*s",
                    STR_ARG(access_tenant_in(access->user)), STR_ARG(name)));
    TRY(users__subject(access, "user", name, &meant));
    TRY(is_in_use(access, meant, &is_known));
    if (!is_known)
        TRY(can_log_in(access, mistakes, meant, name, &is_known));
    return is_known ? FAIL(access->catalog.diag, INVALID,
                           "%.*s is not a user of your tenant, but %.*s is" REMEDY,
                           STR_ARG(subject), STR_ARG(meant))
                    : OK;
}

status access__mistakes_check(struct access_context *access, struct mistakes *mistakes,
                              struct str subject, bool forbids)
{
    struct parts parts = {.name = subject};
    bool may_name = false;
    if (str_is(subject, "everyone") || str_starts(subject, STR("role:")))
        return OK;
    (void)str_split(&parts.name, ':', &parts.kind);
    if (str_find(parts.name, '~') >= 0)
        (void)str_split(&parts.name, '~', &parts.provider);
    TRY(check_tenant(access, subject));
    /* A refusal reveals whether a subject exists, so it depends on who is asking (M1). */
    TRY(access_may_name(access, subject, &may_name));
    if (parts.provider.size > 0 && (may_name || access_tenant_in(subject).size == 0))
        return check_provider(access, mistakes, subject, &parts, forbids);
    if (may_name)
        return check_own_user(access, mistakes, subject, parts.name, forbids);
    return access_tenant_in(subject).size == 0
               ? check_without_tenant(access, mistakes, subject, parts.name)
               : OK;
}
