/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grants.c - writes the rows of grants, and keeps them with their objects.
 *
 * G1  A row belongs to the id of its object, so a rename loses no grant, and a new object with an
 *     old name gets none. It does get the forbids (restrictions.h).
 * G2  While an object has a name and a subject has a grant on it, there is a row `A` for the
 *     warehouse and for each namespace above it. So one read tells whether the subject has a grant
 *     inside a namespace.
 * G3  The subject's row names each kind of object on which it has a row of grants.
 */
#include "state/access/rows.h"
#include "state/catalog/history/history.h"

enum { PREFIXES_MAX = 256 };

struct edit {
    struct statement statements[STATEMENTS_MAX];
    size_t count;
};

static status edit_read(struct access_context *access, struct str value, struct edit *out)
{
    struct grant_row row;
    struct statement statement;
    TRY(access__grant_open(value, access->catalog.diag, &row));
    for (out->count = 0; access__grant_next(&row, &statement); out->count++)
        out->statements[out->count] = statement;
    return OK;
}

static status edit_open(struct access_context *access, const struct access_object *object,
                        struct str subject, struct edit *out)
{
    struct key key = access__grant_key(object, subject);
    struct str value = {"", 0};
    bool found = false;
    out->count = 0;
    TRY(kv_get(access->catalog.view, key_str(&key), access->catalog.diag, &value, &found));
    return found ? edit_read(access, value, out) : OK;
}

/* With these rows, one read tells whether a subject has a grant inside a namespace (G2). */
static status link(struct access_context *access, const struct access_object *object,
                   struct str subject, bool is_wanted)
{
    for (size_t i = 0; object->exists && i + 1 < object->depth; i++) {
        struct key key = access__inside_key(object->warehouse->id, subject, object->path[i]);
        key_u64(&key, object->path[object->depth - 1]);
        TRY(is_wanted ? kv_put(access->catalog.batch, key_str(&key), STR(""), access->catalog.diag)
                      : access__delete(access, &key));
    }
    return OK;
}

static status edit_store(struct access_context *access, const struct access_object *object,
                         struct str subject, const struct edit *edit)
{
    struct key key = access__grant_key(object, subject);
    struct subject_row row;
    struct buf value;
    bool grants = false;
    for (size_t i = 0; i < edit->count; i++)
        grants |= !edit->statements[i].forbids;
    TRY(link(access, object, subject, grants));
    if (edit->count == 0)
        return access__delete(access, &key);
    TRY(access__subject_get(access, subject, &row));
    /* The subject's row must list each kind of object on which it has grants (G3). */
    if ((row.places & access__place(object->kind)) == 0) {
        row.places |= access__place(object->kind);
        TRY(access__subject_put(access, subject, &row));
    }
    buf_init(&value, access->catalog.arena, SIZE_MAX);
    access__grant_write(&value, object, edit->statements, edit->count);
    return access__put(access, &key, &value);
}

static status count_row(struct access_context *access, void *user, struct str rest,
                        struct str value)
{
    size_t *count = user;
    (void)rest, (void)value;
    if (++*count < PREFIXES_MAX)
        return OK;
    return FAIL(access->catalog.diag, ILLEGAL_ARGUMENT,
                "a subject can have grants on at most %d prefixes, keys and ranges", PREFIXES_MAX);
}

status access__grants_add(struct access_context *access, const struct access_object *object,
                          struct str subject, const struct statement *statement)
{
    struct edit edit;
    size_t at = 0;
    TRY(edit_open(access, object, subject, &edit));
    if (object->kind == ACCESS_KEYS && edit.count == 0) { /* each request reads all these rows */
        struct key prefix =
            access__grant_key(&(struct access_object){.kind = ACCESS_KEYS}, subject);
        size_t count = 0;
        TRY(access__each(access, &prefix, count_row, &count));
    }
    for (const struct statement *one = edit.statements; at < edit.count; at++, one++)
        if (one->forbids == statement->forbids && one->has_option == statement->has_option &&
            condition_equal(&one->condition, &statement->condition))
            break;
    if (at == STATEMENTS_MAX)
        return FAIL(access->catalog.diag, ILLEGAL_ARGUMENT,
                    "a subject can have at most %d statements with different conditions on one "
                    "object; revoke those that have ended",
                    STATEMENTS_MAX);
    if (at == edit.count)
        edit.statements[edit.count++] = *statement;
    else if ((statement->privileges & ~edit.statements[at].privileges) == 0 &&
             statement->is_inherited <= edit.statements[at].is_inherited)
        return OK;
    edit.statements[at].is_inherited |= statement->is_inherited;
    edit.statements[at].privileges |= statement->privileges;
    return edit_store(access, object, subject, &edit);
}

static bool is_meant(const struct statement *one, const struct statement *named, unsigned same)
{
    return one->forbids == named->forbids &&
           ((same & SAME_OPTION) == 0 || one->has_option == named->has_option) &&
           ((same & SAME_CONDITION) == 0 || condition_equal(&one->condition, &named->condition));
}

status access__grants_remove(struct access_context *access, const struct access_object *object,
                             struct str subject, const struct statement *statement)
{
    return access__grants_remove_same(access, object, subject, statement, 0);
}

status access__grants_remove_same(struct access_context *access, const struct access_object *object,
                                  struct str subject, const struct statement *statement,
                                  unsigned same)
{
    struct edit edit;
    size_t kept = 0;
    bool has_changed = false;
    TRY(edit_open(access, object, subject, &edit));
    for (size_t i = 0; i < edit.count; i++) {
        struct statement one = edit.statements[i];
        if (is_meant(&one, statement, same)) {
            has_changed |= (one.privileges & statement->privileges) != 0;
            one.privileges &= ~statement->privileges;
        }
        if (one.privileges != 0)
            edit.statements[kept++] = one;
    }
    edit.count = kept;
    return has_changed ? edit_store(access, object, subject, &edit) : OK;
}

status access__grants_inherited(struct access_context *access, const struct access_object *object,
                                struct str subject, uint32_t *out)
{
    struct edit edit;
    *out = 0;
    TRY(edit_open(access, object, subject, &edit));
    for (size_t i = 0; i < edit.count; i++)
        *out |= edit.statements[i].is_inherited ? edit.statements[i].privileges : 0;
    return OK;
}

/* --- grants follow their objects --- */

status access_created(struct access_context *access, const struct access_object *object)
{
    const struct statement own = {.privileges = PRIVILEGE_OWN};
    if (!access->is_enforced || access->user.size > SUBJECT_SIZE_MAX)
        return OK;
    ASSERT(object->exists);
    return access__grants_add(access, object, access->user, &own);
}

status access_made_from(struct access_context *access, const struct access_object *object)
{
    const struct statement use = {.privileges = privileges_of_kind(object->kind) &
                                                ~(uint32_t)(PRIVILEGE_OWN | PRIVILEGE_GRANT)};
    if (!access->is_enforced || access->user.size > SUBJECT_SIZE_MAX)
        return OK;
    return access__grants_add(access, object, access->user, &use);
}

struct move {
    const struct access_object *from;
    const struct access_object *to;
};

static status move_row(struct access_context *access, void *user, struct str rest, struct str value)
{
    const struct move *move = user;
    struct str subject = arena_copy(access->catalog.arena, rest);
    struct str copy = arena_copy(access->catalog.arena, value);
    struct edit edit;
    if (subject.data == NULL || copy.data == NULL)
        return NO_MEMORY(access->catalog.diag);
    if (move->from != NULL && subject.size > 0)
        TRY(link(access, move->from, subject, false));
    if (move->to != NULL) {
        TRY(edit_read(access, copy, &edit));
        /* The row without a subject says that a namespace is managed, and needs no links. */
        return subject.size > 0 ? edit_store(access, move->to, subject, &edit) : OK;
    }
    /* Without its forbids, the past of a dropped namespace would be open to more users. */
    if (move->from->kind != ACCESS_NAMESPACE || history_is_kept(move->from->warehouse))
        return OK;
    struct key key = access__grant_key(move->from, subject);
    return access__delete(access, &key);
}

status access_moved(struct access_context *access, const struct access_object *from,
                    const struct access_object *to)
{
    struct move move = {from, to};
    struct key prefix = access__grant_key(from != NULL ? from : to, STR(""));
    ASSERT((from == NULL || from->exists) && (to == NULL || to->exists));
    return access->is_initialized ? access__each(access, &prefix, move_row, &move) : OK;
}

status access_dropped(struct access_context *access, const struct access_object *object)
{
    return access_moved(access, object, NULL);
}
