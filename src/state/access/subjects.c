/* SPDX-License-Identifier: Apache-2.0 */
/*
 * subjects.c - the names of subjects, and the roles that they have.
 *
 * S1  A client's subjects are complete, or its request is refused. A subject that was left out
 *     could have a forbid.
 * S2  Names of tarn's own users have no '~', and all other users have one. So a token cannot be
 *     made for the user of an identity provider or of a certificate.
 * S3  A user whose groups are unknown may be in each group of its provider. It gets the forbids of
 *     all of them, and the grants of none.
 */
#include "state/access/rows.h"

#include <stdio.h>

enum { NAME_SIZE_MAX = 128, DOUBTFUL_MAX = 4096 };

status access__subject_check_name(struct str name, const char *what, struct diag *diag)
{
    ptrdiff_t slash = str_find(name, '/'); /* behind a tenant */
    bool is_valid = slash != 0 && (size_t)(slash + 1) < name.size && name.size <= NAME_SIZE_MAX;
    for (size_t i = 0; i < name.size; i++) {
        char c = name.data[i];
        is_valid &= (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                    c == '.' || c == '_' || c == '@' || c == '-' || (ptrdiff_t)i == slash;
    }
    if (is_valid)
        return OK;
    return FAIL(diag, INVALID,
                "the name of %s has 1 to %d letters, digits and characters of ._@-, and may begin "
                "with TENANT/",
                what, NAME_SIZE_MAX);
}

static bool is_text(struct str name)
{
    for (size_t i = 0; i < name.size; i++)
        if ((unsigned char)name.data[i] < 0x20 || name.data[i] == 0x7f)
            return false;
    return name.size <= SUBJECT_SIZE_MAX && str_is_utf8(name);
}

status access__subject_read(struct access_context *access, struct str text, struct str *out)
{
    struct diag *diag = access->catalog.diag;
    ptrdiff_t colon = str_find(text, ':');
    ptrdiff_t tilde = str_find(text, '~');
    bool has_kind = colon >= 0 && (tilde < 0 || colon < tilde);
    struct str kind = has_kind ? str_slice(text, 0, (size_t)colon) : STR("user");
    struct str name = has_kind ? str_from_pos(text, (size_t)colon + 1) : text;
    if (str_is(text, "everyone")) {
        *out = text;
        return OK;
    }
    if (str_is(kind, "role") || (str_is(kind, "user") && tilde < 0))
        TRY(access__subject_check_name(name, str_is(kind, "role") ? "a role" : "a user", diag));
    else if ((!str_is(kind, "user") && !str_is(kind, "group")) || str_find(name, '~') < 1 ||
             (size_t)tilde + 1 == text.size || !is_text(text))
        return FAIL(diag, INVALID,
                    "a subject is NAME, user:ISSUER~ID, group:ISSUER~NAME, role:NAME or everyone, "
                    "with at most %d bytes",
                    SUBJECT_SIZE_MAX);
    struct str subject =
        arena_printf(access->catalog.arena, "%.*s:%.*s", STR_ARG(kind), STR_ARG(name));
    if (subject.data == NULL)
        return NO_MEMORY(diag);
    if (subject.size > SUBJECT_SIZE_MAX)
        return FAIL(diag, INVALID, "a subject has at most %d bytes", SUBJECT_SIZE_MAX);
    *out = subject;
    return OK;
}

bool access__subjects_have(const struct access_context *access, struct str name)
{
    for (size_t i = 0; i < access->subject_count; i++)
        if (str_eq(access->subjects[i].name, name))
            return true;
    return false;
}

static status add(struct access_context *access, struct str name, size_t *capacity)
{
    /* The request is refused, since a subject that was left out could have a forbid (S1). */
    if (access->subject_count == SUBJECTS_MAX)
        return FAIL(access->catalog.diag, DENIED, "a user can have at most %d groups and roles",
                    SUBJECTS_MAX);
    if (!ARENA_GROW(access->catalog.arena, access->subjects, access->subject_count, *capacity))
        return NO_MEMORY(access->catalog.diag);
    access->subjects[access->subject_count++] = (struct access_subject){.name = name};
    return OK;
}

status access__subjects_collect(struct access_context *access, const struct str *names,
                                size_t count)
{
    size_t capacity = 0;
    access->subject_count = access->doubtful_count = 0;
    for (size_t i = 0; i < count; i++)
        if (is_text(names[i]))
            TRY(add(access, names[i], &capacity));
    for (size_t i = 0; i < access->subject_count; i++) {
        struct subject_row row;
        struct str user = {"", 0};
        TRY(access__subject_get(access, access->subjects[i].name, &row));
        access->subjects[i].places = row.places;
        TRY(access__user_of_certificate(access, access->subjects[i].name, &user));
        if (user.size > 0)
            TRY(add(access, user, &capacity));
        for (struct cursor roles = cursor_of(row.roles); cursor_left(&roles) > 0;) {
            struct str role = cursor_text(&roles);
            if (!access__subjects_have(access, role))
                TRY(add(access, role, &capacity));
        }
    }
    return OK;
}

/* --- groups that are unknown (S3) --- */

struct doubt {
    struct str prefix; /* "group:corp~" */
    struct buf all;    /* of struct access_subject */
    struct buf roles;  /* of struct str */
};

static status add_doubtful(struct access_context *access, struct doubt *doubt, struct str name,
                           const struct subject_row *row)
{
    const struct access_subject subject = {name, row->places};
    /* The request is refused, since skipping a group or role could miss a forbid (S1). */
    if (++access->doubtful_count > DOUBTFUL_MAX)
        return access__tell_doubt(access, FAIL(access->catalog.diag, DENIED,
                                               "cannot check the forbids of more than %d groups "
                                               "and roles",
                                               DOUBTFUL_MAX));
    buf_append(&doubt->all, &subject, sizeof(subject));
    for (struct cursor in = cursor_of(row->roles); cursor_left(&in) > 0;) {
        const struct str *known = (const void *)doubt->roles.data;
        size_t at = doubt->roles.size / sizeof(*known);
        struct str role = cursor_text(&in);
        while (at > 0 && !str_eq(known[at - 1], role))
            at--;
        if (at > 0 || access__subjects_have(access, role))
            continue;
        TRY(TEXT_COPY(access->catalog.arena, role, role, access->catalog.diag));
        buf_append(&doubt->roles, &role, sizeof(role));
    }
    return OK;
}

static status add_group(struct access_context *access, void *user, struct str rest,
                        struct str value)
{
    struct doubt *doubt = user;
    struct subject_row row;
    struct str name =
        arena_printf(access->catalog.arena, "%.*s%.*s", STR_ARG(doubt->prefix), STR_ARG(rest));
    if (name.data == NULL)
        return NO_MEMORY(access->catalog.diag);
    TRY(access__subject_decode(value, access->catalog.diag, &row));
    return access__subjects_have(access, name) ? OK : add_doubtful(access, doubt, name, &row);
}

status access__subjects_add_doubtful(struct access_context *access)
{
    struct arena *arena = access->catalog.arena;
    struct str user = str_from_pos(access->user, strlen("user:"));
    struct key groups = key_access(KEY_ACCESS_SUBJECT);
    ptrdiff_t tilde = str_find(user, '~');
    if (tilde < 0 || access->user.size > SUBJECT_SIZE_MAX)
        return OK;
    struct doubt doubt = {.prefix = arena_printf(arena, "group:%.*s~", (int)tilde, user.data)};
    if (doubt.prefix.data == NULL)
        return NO_MEMORY(access->catalog.diag);
    buf_init(&doubt.all, arena, SIZE_MAX);
    buf_init(&doubt.roles, arena, SIZE_MAX);
    buf_append(&doubt.all, access->subjects, access->subject_count * sizeof(*access->subjects));
    key_bytes(&groups, doubt.prefix);
    TRY(access__each(access, &groups, add_group, &doubt));
    for (size_t i = 0; i < doubt.roles.size / sizeof(struct str); i++) {
        struct str role = ((const struct str *)(const void *)doubt.roles.data)[i];
        struct subject_row row;
        TRY(access__subject_get(access, role, &row));
        TRY(add_doubtful(access, &doubt, role, &row));
    }
    TRY(buf_finish(&doubt.roles, "the roles of groups", access->catalog.diag));
    TRY(buf_finish(&doubt.all, "the groups of a provider", access->catalog.diag));
    access->subjects = (void *)doubt.all.data;
    return OK;
}

status access__tell_doubt(const struct access_context *access, status refusal)
{
    struct diag *diag = access->catalog.diag;
    char text[DIAG_TEXT];
    if (is_ok(refusal) || diag == NULL || !access->is_enforced ||
        access->caller->unknown_groups.size == 0)
        return refusal;
    (void)snprintf(text, sizeof(text), "%s", diag_message(diag, refusal.code));
    diag_reset(diag);
    return diag_fail(diag, refusal.code, __FILE__, __LINE__,
                     "%s (the forbids of all groups of the provider apply, because %.*s)", text,
                     STR_ARG(access->caller->unknown_groups));
}
