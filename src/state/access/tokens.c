/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tokens.c - creates, checks, lists and revokes tarn's own access tokens.
 *
 * Row A t <id>: {format u8 = 1, hash, created varint, expires varint, user, description}; every
 * text is {size varint, bytes}. The id is the first 8 bytes of the hash. Row A c: "on" or "off".
 */
#include "state/access/tokens.h"

#include "base/hex.h"
#include "state/access/administrators.h"
#include "state/access/rows.h"
#include "state/access/user_rows.h"

#include <inttypes.h>

enum { FORMAT = 1, DESCRIPTION_MAX = 256, DAY_S = 86400, SWEPT_MAX = 16 };
enum { LIFETIME_S = 90 * DAY_S, LIFETIME_S_MAX = 3660 * DAY_S };
/* For so long after its end, a client hears that its token has expired. */
static const uint64_t remembered_ms = UINT64_C(1000) * 30 * DAY_S;
static const uint64_t never_ms = UINT64_C(253402214400000); /* 9999-12-31 */

struct token {
    struct str hash;
    uint64_t created_ms;
    uint64_t expires_ms;
    struct str user;
    struct str description;
};

static struct key key_of(uint64_t id)
{
    struct key key = key_access(KEY_ACCESS_TOKEN);
    key_u64(&key, id);
    return key;
}

static status token_read(struct str value, struct diag *diag, struct token *out)
{
    struct cursor in = cursor_of(value);
    uint8_t format = cursor_u8(&in);
    out->hash = cursor_text(&in);
    out->created_ms = cursor_varint(&in);
    out->expires_ms = cursor_varint(&in);
    out->user = cursor_text(&in);
    out->description = cursor_text(&in);
    if (in.failed || format != FORMAT || out->hash.size != ACCESS_HASH_SIZE)
        return FAIL(diag, CORRUPT, "the row of a token cannot be read");
    return OK;
}

static status token_get(struct access_context *access, uint64_t id, struct token *out,
                        bool *out_found)
{
    struct key key = key_of(id);
    struct str value = {"", 0};
    TRY(kv_get(access->catalog.view, key_str(&key), access->catalog.diag, &value, out_found));
    return *out_found ? token_read(value, access->catalog.diag, out) : OK;
}

static status token_put(struct access_context *access, const struct token *token)
{
    struct key key = key_of(key_read_u64(token->hash, 0));
    struct buf row;
    buf_init(&row, access->catalog.arena, SIZE_MAX);
    buf_byte(&row, FORMAT);
    buf_text(&row, token->hash);
    buf_varint(&row, token->created_ms);
    buf_varint(&row, token->expires_ms);
    buf_text(&row, token->user);
    buf_text(&row, token->description);
    return access__put(access, &key, &row);
}

status access_token_user(struct access_context *access)
{
    const struct access_caller *caller = access->caller;
    struct diag *diag = access->catalog.diag;
    struct token token;
    bool found = false;
    access->token_id = key_read_u64(caller->token_hash, 0);
    TRY(token_get(access, access->token_id, &token, &found));
    if (!found || !str_eq(token.hash, caller->token_hash))
        return FAIL(diag, UNAUTHENTICATED, "the token is unknown or was revoked");
    if (caller->user.size > 0 && !str_eq(caller->user, str_from_pos(token.user, strlen("user:"))) &&
        !str_eq(caller->user, token.user))
        return FAIL(diag, UNAUTHENTICATED, "the token belongs to another user than the one named");
    if (access->now_ms >= token.expires_ms)
        return FAIL(diag, UNAUTHENTICATED,
                    "the token has expired; an administrator can create a "
                    "new one with `tarn token create`");
    access->user = arena_copy(access->catalog.arena, token.user); /* it outlives the snapshot */
    access->expires_ms = token.expires_ms;
    return access->user.data != NULL ? OK : NO_MEMORY(diag);
}

/* Leaves the object open. */
static void token_write(struct json_writer *w, const struct token *token)
{
    jw_object(w);
    jw_key(w, "id");
    jw_str(w, arena_printf(w->buf->arena, "%016" PRIx64, key_read_u64(token->hash, 0)));
    jw_put_str(w, "user", token->user);
    condition_write_time(w, "created", token->created_ms);
    condition_write_time(w, "expires", token->expires_ms);
    jw_put_str(w, "description", token->description);
}

/* Each new token removes old ones among its neighbours, so their number is bounded without a
 * timer. */
static status sweep(struct access_context *access, uint64_t id)
{
    struct catalog_context *context = &access->catalog;
    struct key from = key_of(id);
    struct key to = key_of(UINT64_MAX);
    struct kv_cursor *cursor = NULL;
    status result = OK;
    bool found = true;
    TRY(kv_scan(context->view, context->arena, key_str(&from), key_str(&to), context->diag,
                &cursor));
    for (int i = 0; i < SWEPT_MAX && is_ok(result) && found; i++) {
        struct str key = {"", 0};
        struct str value = {"", 0};
        struct token token;
        result = kv_next(cursor, context->diag, &key, &value, &found);
        if (is_ok(result) && found)
            result = token_read(value, context->diag, &token);
        if (is_ok(result) && found && token.expires_ms + remembered_ms < access->now_ms)
            result = kv_delete(context->batch, key, context->diag);
    }
    kv_close(cursor);
    return result;
}

static status read_wish(struct access_context *access, const struct json *body, struct token *out)
{
    struct diag *diag = access->catalog.diag;
    int64_t lifetime_s = LIFETIME_S;
    bool found = false;
    TRY(json_opt_i64(body, "lifetime-seconds", "a token", diag, &lifetime_s, &found));
    TRY(json_opt_str(body, "description", "a token", diag, &out->description, &found));
    if (lifetime_s < 1 || lifetime_s > LIFETIME_S_MAX)
        return FAIL(diag, INVALID, "a token lives for one second at least, and ten years at most");
    if (out->description.size > DESCRIPTION_MAX)
        return FAIL(diag, INVALID, "the description of a token has at most %d bytes",
                    DESCRIPTION_MAX);
    out->created_ms = access->now_ms;
    out->expires_ms = access->now_ms + (uint64_t)lifetime_s * 1000;
    return OK;
}

static status create(struct access_context *access, struct str name, const struct json *body,
                     const struct access_new_token *made, struct buf *answer, struct str *out_user)
{
    struct token token = {.hash = made->hash, .description = {"", 0}};
    uint64_t id = key_read_u64(made->hash, 0);
    struct json_writer w;
    if (str_starts(name, STR("user:")))
        name = str_from_pos(name, strlen("user:"));
    TRY(access__subject_check_name(name, "a user", access->catalog.diag));
    if (str_is(name, "everyone"))
        return FAIL(access->catalog.diag, INVALID, "\"everyone\" cannot be the name of a user");
    TRY(access__subject_read(access, name, &token.user));
    TRY(read_wish(access, body, &token));
    TRY(sweep(access, id));
    TRY(token_put(access, &token));
    json_writer_init(&w, answer);
    token_write(&w, &token);
    jw_put_str(&w, "token", made->text);
    jw_end(&w);
    access->detail = arena_printf(access->catalog.arena, "%.*s: token %016" PRIx64 " of %.*s",
                                  STR_ARG(access->detail), id, STR_ARG(token.user));
    *out_user = token.user;
    return OK;
}

status access_token_create(struct access_context *access, const struct json *body,
                           const struct access_new_token *token, struct buf *answer)
{
    struct access_object manager;
    struct str name = json_text(body, "user");
    TRY(access__manager_of(access, name, &manager));
    access_note(access, &manager);
    TRY(access_need(access, &manager, PRIVILEGE_GRANT));
    TRY(json_need_str(body, "user", "a token", access->catalog.diag, &name));
    return create(access, name, body, token, answer, &name);
}

static status may_handle(struct access_context *access, const struct token *token, bool *out)
{
    *out = str_eq(token->user, access->user);
    return *out ? OK : access__manages(access, token->user, PRIVILEGE_GRANT, out);
}

static status list_one(struct access_context *access, void *w, struct str id, struct str value)
{
    struct token token;
    bool is_shown = false;
    (void)id;
    TRY(token_read(value, access->catalog.diag, &token));
    TRY(may_handle(access, &token, &is_shown));
    if (is_shown) {
        token_write(w, &token);
        jw_end(w);
    }
    return OK;
}

status access_token_list(struct access_context *access, struct buf *answer)
{
    struct key prefix = key_access(KEY_ACCESS_TOKEN);
    struct json_writer w;
    json_writer_init(&w, answer);
    jw_object(&w);
    jw_put_array(&w, "tokens");
    TRY(access__each(access, &prefix, list_one, &w));
    jw_end(&w);
    jw_end(&w);
    return OK;
}

status access_token_revoke(struct access_context *access, struct str id_text)
{
    struct token token;
    uint64_t id = 0;
    bool found = false;
    bool may = false;
    if (id_text.size == 16 && hex_id_read(id_text, &id))
        TRY(token_get(access, id, &token, &found));
    if (found)
        TRY(may_handle(access, &token, &may));
    access->was_refused = found && !may;
    if (!may)
        return FAIL(access->catalog.diag, NOT_FOUND,
                    "there is no token with this id; `tarn token ls` shows the ids");
    struct key key = key_of(id);
    struct administrators administrators;
    TRY(access__administrators_before(access, &administrators));
    TRY(access__delete(access, &key));
    return access__administrators_after(access, administrators);
}

status access__token_of_password(struct access_context *access, struct str user, struct str hash)
{
    return token_put(access,
                     &(const struct token){hash, access->now_ms, never_ms, user, STR("password")});
}

status access__token_remove(struct access_context *access, struct str hash)
{
    struct key key = key_of(key_read_u64(hash, 0));
    return access__delete(access, &key);
}

static status remove_if_of(struct access_context *access, void *user, struct str id,
                           struct str value)
{
    struct token token;
    (void)id;
    TRY(token_read(value, access->catalog.diag, &token));
    return str_eq(token.user, *(const struct str *)user) ? access__token_remove(access, token.hash)
                                                         : OK;
}

status access__tokens_remove(struct access_context *access, struct str user)
{
    struct key prefix = key_access(KEY_ACCESS_TOKEN);
    return access__each(access, &prefix, remove_if_of, &user);
}

struct collecting {
    uint64_t after_ms;
    struct buf *users;
};

static status collect_user(struct access_context *access, void *self, struct str id,
                           struct str value)
{
    const struct collecting *collecting = self;
    struct token token;
    (void)id;
    TRY(token_read(value, access->catalog.diag, &token));
    if (token.expires_ms <= collecting->after_ms)
        return OK;
    struct str user = arena_copy(access->catalog.arena, token.user);
    if (user.data == NULL)
        return NO_MEMORY(access->catalog.diag);
    buf_append(collecting->users, &user, sizeof(user));
    return OK;
}

status access__token_users(struct access_context *access, uint64_t after_ms, struct buf *users)
{
    struct key prefix = key_access(KEY_ACCESS_TOKEN);
    TRY(access__each(access, &prefix, collect_user, &(struct collecting){after_ms, users}));
    return buf_finish(users, "the users with tokens", access->catalog.diag);
}

status access_switch(struct access_context *access, bool is_on)
{
    struct key key = key_access(KEY_ACCESS_SWITCH);
    if (access->is_initialized && access->is_on == is_on)
        return OK;
    access->is_initialized = true;
    access->is_on = is_on;
    access->detail = arena_printf(access->catalog.arena, "%.*s: access control %s",
                                  STR_ARG(access->detail), is_on ? "on" : "off");
    return kv_put(access->catalog.batch, key_str(&key), is_on ? STR("on") : STR("off"),
                  access->catalog.diag);
}

/* A forbid or a role with a forbid could lock the administrator out for ever. */
static status make_administrator(struct access_context *access, struct str user)
{
    const struct statement own = {.privileges = PRIVILEGE_OWN};
    const struct statement forbids = {.forbids = true, .privileges = PRIVILEGES_ALL};
    const struct str names[] = {user, STR("everyone")};
    TRY(access__subjects_collect(access, names, COUNTOF(names)));
    for (size_t i = 0; i < access->subject_count; i++) {
        const struct statement of_role = {.forbids = true, .privileges = PRIVILEGE_GRANT};
        TRY(access__grants_remove(access, ACCESS_THE_SERVER, access->subjects[i].name,
                                  i == 0 ? &forbids : &of_role));
    }
    return access__grants_add(access, ACCESS_THE_SERVER, user, &own);
}

/* The client that set the password of such a user would become an administrator too. */
static status need_unused_name(struct access_context *access, struct str name)
{
    struct user user;
    bool found = false;
    if (str_starts(name, STR("user:")))
        name = str_from_pos(name, strlen("user:"));
    TRY(users__get(access, name, &user, &found));
    if (!found)
        return OK;
    return FAIL(access->catalog.diag, INVALID,
                "a client of etcd's API has already added a user %.*s, and could log in as the "
                "administrator. Choose another name with --name",
                STR_ARG(name));
}

status access_init(struct access_context *access, const struct json *body,
                   const struct access_new_token *token, struct buf *answer)
{
    struct diag *diag = access->catalog.diag;
    enum access_proof proof = access->caller->proof;
    struct str name = STR("admin");
    bool is_recovery = false;
    bool found = false;
    TRY(access_is_administered(access->catalog.view, access->catalog.arena, diag, &is_recovery));
    bool is_on = !is_recovery || access->is_on;
    if (proof != PROOF_RECOVERY && (proof != PROOF_BOOTSTRAP || is_recovery))
        return FAIL(
            diag, UNAUTHENTICATED,
            "this request needs the token in the file bootstrap.token of this node's data "
            "folder, which works once; run `tarn auth init --data DIR` on the node's machine");
    TRY(json_opt_str(body, "name", "the request", diag, &name, &found));
    if (!is_recovery && !access->is_on) /* This request never turns access control off. */
        TRY(json_opt_bool(body, "enabled", "the request", diag, &is_on, &found));
    if (str_find(name, '/') >= 0)
        return FAIL(diag, INVALID, "an administrator cannot be the user of a tenant");
    if (!access->is_initialized)
        TRY(access__users_discard(access));
    if (!is_recovery)
        TRY(need_unused_name(access, name));
    TRY(create(access, name, body, token, answer, &access->user));
    TRY(make_administrator(access, access->user));
    return access_switch(access, is_on);
}
