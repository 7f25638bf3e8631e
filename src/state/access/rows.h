/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * rows.h - grants and subjects as rows; for the files of this folder. rows.c has the formats.
 */
#include "base/fields.h"
#include "state/access/access.h"
#include "state/access/condition.h"
#include "state/kv/keys.h"

enum { SUBJECT_SIZE_MAX = 256, PREFIX_SIZE_MAX = 200, STATEMENTS_MAX = 64, SUBJECTS_MAX = 1024 };

/* Other grants on the server do not hold for etcd's keys, which have the secrets of other
 * services. */
enum { ACCESS_REACHES_KEYS = PRIVILEGE_OWN | PRIVILEGE_GRANT };

struct statement {
    bool forbids;
    bool has_option;
    uint32_t privileges;
    struct condition condition;
    bool is_inherited; /* a forbid that the object has from another one (restrictions.h) */
};

/* A statement as JSON, for other rows and other clusters. One without a subject says that a
 * namespace is managed. */
struct subject_statement {
    struct str subject;
    struct statement statement;
};
extern const struct fields access__statement_fields;
/* INVALID. */
status access__statement_read(struct access_context *access, const struct json *json,
                              struct subject_statement *out);

/* The statements of one subject on one object. The row borrows from its value. */
struct grant_row {
    enum access_kind kind;
    uint64_t namespace_id; /* the namespace itself, or the one of a table or view */
    struct str name;       /* of a table or view */
    struct cursor rest;    /* the statements that were not read yet */
};
/* CORRUPT. */
status access__grant_open(struct str value, struct diag *diag, struct grant_row *out);
bool access__grant_next(struct grant_row *row, struct statement *out);
void access__grant_write(struct buf *out, const struct access_object *object,
                         const struct statement *statements, size_t count);
/* An empty subject gives the prefix of the object's rows; not for keys. */
struct key access__grant_key(const struct access_object *object, struct str subject);
/* The prefix of the rows for the subject's grants inside a warehouse or namespace. */
struct key access__inside_key(uint32_t warehouse, struct str subject, uint64_t above);

static inline uint8_t access__place(enum access_kind kind)
{
    return (uint8_t)(1u << kind);
}

struct subject_row {
    uint8_t places;   /* access__place of each kind of object on which it has or had grants */
    struct str roles; /* texts (buf_text) */
};
/* A subject without a row has no places and no roles. */
status access__subject_get(struct access_context *access, struct str subject,
                           struct subject_row *out);
status access__subject_decode(struct str value, struct diag *diag, struct subject_row *out);
status access__subject_put(struct access_context *access, struct str subject,
                           const struct subject_row *row);

/* Calls `visit` for each row with a prefix. It gets the key behind the prefix. It may change the
 * row, and must not use `rest` or `value` after that. */
typedef status access__visit(struct access_context *access, void *user, struct str rest,
                             struct str value);
status access__each(struct access_context *access, const struct key *prefix, access__visit *visit,
                    void *user);
status access__put(struct access_context *access, const struct key *key, const struct buf *value);
status access__delete(struct access_context *access, const struct key *key);
status access__exists(struct access_context *access, const struct key *key, bool *out);

/* --- object.c --- */

/* The warehouse, namespace or object that has `depth` ids in its path; 0: the server. */
struct access_object access__above(const struct access_object *object, size_t depth);
/* The forms of docs/reference/access-api.md. */
status access__object_read(struct access_context *access, const struct json *json,
                           struct access_object *out);
void access__object_write(struct json_writer *w, const struct access_object *object);
/* "table shop.orders in warehouse lake" */
void access__object_text(struct buf *buf, const struct access_object *object);
status access__missing(struct access_context *access, const struct access_object *object);
void access__statement_write(struct json_writer *w, struct str subject,
                             const struct access_object *object, const struct statement *statement);

/* --- key_range.c --- */

/* The end of the key of a row of grants, and the way back. The object borrows from `name`.
 * CORRUPT. */
void access__keys_name(struct key *key, const struct access_object *keys);
status access__keys_of_name(struct access_context *access, struct str name,
                            struct access_object *out);
/* INVALID: the keys are too long for a grant. */
status access__keys_check_size(const struct access_object *keys, struct diag *diag);
/* Whether the range of keys `inner` lies in `outer`, and whether two ranges share a key. */
bool access__keys_contain(const struct access_object *outer, const struct access_object *inner);
bool access__keys_meet(const struct access_object *a, const struct access_object *b);
bool access__keys_is_type(struct str type);
status access__keys_read(struct access_context *access, struct str type, const struct json *json,
                         struct access_object *out);
void access__keys_write(struct json_writer *w, const struct access_object *keys);
void access__keys_text(struct buf *buf, const struct access_object *keys);

/* Privileges on a range of keys. */
struct key_piece {
    struct str first;
    struct str end; /* empty: none */
    uint32_t privileges;
};
void access__pieces_sort(struct key_piece *pieces, size_t count);
/* The privileges that the sorted pieces give together on each of the keys. */
uint32_t access__pieces_cover(const struct key_piece *pieces, size_t count,
                              const struct access_object *keys);

/* --- changes.c --- */

/* OK if the caller may make or revoke the statement. */
status access__need_to_change(struct access_context *access, const struct access_object *object,
                              const struct statement *statement);
/* Removes the subject's grants on the object and below it. */
status access__revoke_all(struct access_context *access, const struct access_object *object,
                          struct str subject);

/* --- tokens.c --- */

/* Stores the token that a password stands for. It never expires. */
status access__token_of_password(struct access_context *access, struct str user, struct str hash);
/* Revokes the token with this hash, or all tokens of a user. */
status access__token_remove(struct access_context *access, struct str hash);
status access__tokens_remove(struct access_context *access, struct str user);

/* Appends the user of each token that ends after `after_ms` to `users`, as a struct str in the
 * arena. */
status access__token_users(struct access_context *access, uint64_t after_ms, struct buf *users);

/* --- mistakes.c --- */

/* Of one request. `users` begins as zeros. */
struct mistakes {
    struct str providers; /* their names, with blanks between them */
    bool is_asked_for; /* the client has asked for the checks, so it knows how to get past them */
    struct buf users;  /* sorted, of struct str: those with tokens; read when first needed */
};
/* INVALID: the subject of a new grant, forbid or membership is probably a mistake. */
status access__mistakes_check(struct access_context *access, struct mistakes *mistakes,
                              struct str subject, bool forbids);

/* --- users.c --- */

/* The user that a certificate's subject also is; empty: none. */
status access__user_of_certificate(struct access_context *access, struct str subject,
                                   struct str *out);
/* Removes all that clients have made before there was an administrator. */
status access__users_discard(struct access_context *access);

/* --- subjects.c --- */

/* "etl" becomes "user:etl". INVALID. */
status access__subject_read(struct access_context *access, struct str text, struct str *out);
/* Of a role, or of a user of tarn's own tokens. INVALID. */
status access__subject_check_name(struct str name, const char *what, struct diag *diag);
/* Replaces the subjects of the context by these and all their roles. Those that cannot have a
 * grant or a role are left out. */
status access__subjects_collect(struct access_context *access, const struct str *names,
                                size_t count);
/* Adds all groups of the user's provider, and their roles, as doubtful subjects. */
status access__subjects_add_doubtful(struct access_context *access);
/* Doubtful subjects do not count. */
bool access__subjects_have(const struct access_context *access, struct str name);
/* Adds to the message of a refusal that the caller's groups are unknown, if they are. */
status access__tell_doubt(const struct access_context *access, status refusal);

/* --- tenants.c --- */

/* It need not exist. INVALID: the name cannot be that of a tenant. */
status access__tenant_find(struct access_context *access, struct str name,
                           struct access_object *out);
/* The tenant of a warehouse or of an object in one; `exists` is false if it has none. */
status access__tenant_of(struct access_context *access, const struct access_object *object,
                         struct access_object *out);
/* The object on which somebody needs `grant` to manage a role or the tokens of a user: its tenant,
 * or the server. */
status access__manager_of(struct access_context *access, struct str subject,
                          struct access_object *out);
/* Whether the caller has one of the privileges on that object. */
status access__manages(struct access_context *access, struct str subject, uint32_t set, bool *out);
/* Whether the caller has one of the privileges on some tenant. */
status access__manages_any(struct access_context *access, uint32_t set, bool *out);

/* --- decide.c --- */

/* Calls `visit` for each statement of the caller's subjects that holds for the object now. `on` is
 * the object of the statement. */
typedef void access__decide_visit(void *user, struct str subject, const struct access_object *on,
                                  const struct statement *statement);
status access__decide_each(struct access_context *access, const struct access_object *object,
                           access__decide_visit *visit, void *user);
/* Says which privilege the caller lacks. */
void access__reason(struct buf *buf, const struct access_context *access,
                    const struct access_object *object, uint32_t set,
                    const struct access_held *held);
/* Whether a managed namespace lies above the object. */
status access__is_managed(struct access_context *access, const struct access_object *object,
                          bool *out);

/* --- grants.c --- */

status access__grants_add(struct access_context *access, const struct access_object *object,
                          struct str subject, const struct statement *statement);
/* Removes the privileges of `statement` from those with the same effect, under all conditions. */
status access__grants_remove(struct access_context *access, const struct access_object *object,
                             struct str subject, const struct statement *statement);
/* The privileges of the subject's inherited forbids on the object. */
status access__grants_inherited(struct access_context *access, const struct access_object *object,
                                struct str subject, uint32_t *out);
/* The same, but only from those that also share these parts with `statement`. */
enum { SAME_CONDITION = 1, SAME_OPTION = 2 };
status access__grants_remove_same(struct access_context *access, const struct access_object *object,
                                  struct str subject, const struct statement *statement,
                                  unsigned same);
/* Calls `visit` for each row of grants on the object and below it; with a subject only for its
 * rows. A managed namespace has a row without subject and statements. `on->exists` is false for an
 * object that was dropped. The arguments are valid during the call. */
typedef status access__grants_visit(struct access_context *access, void *user, struct str subject,
                                    const struct access_object *on, struct grant_row *row);
status access__grants_each(struct access_context *access, const struct access_object *below,
                           struct str subject, access__grants_visit *visit, void *user);
