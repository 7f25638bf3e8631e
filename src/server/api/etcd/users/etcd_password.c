/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_password.c - checks and sets the passwords of etcd users.
 *
 * The slow hash of a password is one of tarn's own tokens, and the state has the SHA-256 of that.
 * So a login writes nothing. A client may also give a token as its password, and gets it back. A
 * provider's token names its user, so the name that comes with it is ignored.
 *
 * A password that came as a hash of bcrypt is first hashed with that setting, and the digest takes
 * its place. The digest is not stored.
 *
 * P1  While access control is on, a login takes one hash, whether the user exists or not. Only
 *     bcrypt adds to that.
 * P2  A new password is hashed only for a client that may set it, on the leader.
 */
#include "server/api/etcd/users/etcd_password.h"

#include "base/base64.h"
#include "io/net/bcrypt.h"
#include "io/net/digest.h"
#include "server/api/authenticate.h"
#include "server/api/forward.h"
#include "server/api/pool_job.h"
#include "server/auth/credentials.h"

enum { COST = 15, PASSWORD_SIZE_MAX = 1024, JWT_SIZE_MIN = 64, WRONG_AT_ONCE = 10 };
enum { HASHED_SIZE = USERS_SALT_SIZE + ACCESS_HASH_SIZE, BCRYPT_IN_BASE64_SIZE = 80 };
_Static_assert(BCRYPT_IN_BASE64_SIZE > HASHED_SIZE + BCRYPT_SETTING_SIZE,
               "a client cannot send what only a node may make");
static const uint64_t wrong_interval_ns = UINT64_C(5000000000);

struct etcd_hashing {
    struct etcd_call *call;
    struct users_password stored;
    struct str digest; /* of bcrypt, if the client has sent that in place of a new password */
    struct str client; /* of a login: whose wrong passwords are counted; else empty */
    bool is_enforced;
    struct access_new_token token;
    void (*then)(struct http_exchange *exchange);
    struct pool_job job;
};

status etcd_passwords_open(struct etcd *etcd, struct diag *diag)
{
    uint64_t seed = 0;
    etcd->env->ops->random(etcd->env, &seed, sizeof(seed));
    return rate_limit_open_slow(wrong_interval_ns, WRONG_AT_ONCE, seed, diag,
                                &etcd->wrong_passwords);
}

void etcd_passwords_close(struct etcd *etcd)
{
    rate_limit_close(etcd->wrong_passwords);
    etcd->wrong_passwords = NULL;
}

/* A password may have two dots too. The head of a JWT is a JSON object in base64. */
static enum credentials_form form_of(struct str password)
{
    enum credentials_form form = credentials_form_of(password);
    bool has_head = str_starts(password, STR("ey")) || str_starts(password, STR("ew"));
    return form == FORM_JWT && (!has_head || password.size < JWT_SIZE_MIN) ? FORM_OTHER : form;
}

/* --- the pool --- */

static bool is_right(const struct etcd_hashing *hashing)
{
    return digest_secrets_equal(hashing->token.hash, hashing->stored.token_hash);
}

/* What goes into scrypt. For a password that bcrypt cannot take it is empty, which is no digest. */
static status find_secret(struct etcd_hashing *hashing, struct str password,
                          char digest[BCRYPT_DIGEST_SIZE], struct str *out)
{
    struct str salt = hashing->stored.salt;
    struct str setting = str_from_pos(salt, u64_min(salt.size, USERS_SALT_SIZE));
    *out = setting.size == 0 ? password : hashing->digest;
    if (setting.size == 0 ||
        (hashing->client.size > 0 && (password.size == 0 || str_find(password, '\0') >= 0)))
        return OK;
    /* For a new password this only proves that a login will find the library. */
    TRY(bcrypt_digest(password, setting, &hashing->call->diag, digest));
    if (hashing->client.size > 0)
        *out = (struct str){digest, BCRYPT_DIGEST_SIZE};
    return OK;
}

/* Attempts are counted here and not when they arrive, so that many clients with the right password
 * can come at once. */
static status hash(struct pool_job *job)
{
    struct etcd_hashing *hashing = CONTAINER_OF(job, struct etcd_hashing, job);
    struct etcd_call *call = hashing->call;
    struct etcd *etcd = call->etcd;
    const struct etcd_auth_request *request = call->change.request;
    bool is_login = hashing->client.size > 0;
    if (is_login && !rate_limit_admits(etcd->wrong_passwords, hashing->client,
                                       etcd->env->ops->monotonic_ns(etcd->env))) {
        checking_count(etcd->checking, REFUSAL_RATE);
        return FAIL(&call->diag, EXHAUSTED, "too many wrong passwords");
    }
    char digest[BCRYPT_DIGEST_SIZE];
    struct str secret = {"", 0};
    struct str salt = hashing->stored.salt;
    salt.size = u64_min(salt.size, USERS_SALT_SIZE);
    TRY(find_secret(hashing, request->password, digest, &secret));
    TRY(credentials_derive(secret, salt, hashing->stored.cost, call->exchange->arena, &call->diag,
                           &hashing->token));
    if (is_login && is_right(hashing))
        rate_limit_refund(etcd->wrong_passwords, hashing->client);
    return OK;
}

static void hashed(struct pool_job *job, status result)
{
    struct etcd_hashing *hashing = CONTAINER_OF(job, struct etcd_hashing, job);
    hashing->call->result = result.code == STATUS_UNAVAILABLE ? (status){STATUS_EXHAUSTED} : result;
    http_exchange_post(hashing->call->exchange, hashing->then);
}

/* All hashes together get only a share of the pool. */
static void start_hashing(struct etcd_call *call, const struct etcd_hashing *wish)
{
    const struct checking *checking = call->etcd->checking;
    struct etcd_hashing *hashing = call->hashing =
        ARENA_NEW(call->exchange->arena, struct etcd_hashing);
    status result = {STATUS_NOMEM};
    if (hashing != NULL) {
        *hashing = *wish;
        hashing->call = call;
        hashing->job = (struct pool_job){.work = hash, .done = hashed};
        result = pool_job_submit(checking->pool, checking->env, str_hash(STR("passwords")),
                                 &hashing->job);
    }
    if (is_ok(result))
        return;
    call->result = result;
    etcd__answer(call->exchange);
}

/* --- logins --- */

static void start_read(struct etcd_call *call, void (*then)(struct http_exchange *exchange))
{
    call->read = (struct api_read){.borrows = true};
    reading_start(call->etcd->node, call->exchange, &call->read, &call->diag, then);
}

/* A client that hears "not enabled" goes on without a token. */
static void refuse_login(struct etcd_call *call, bool is_enforced)
{
    if (is_enforced) {
        checking_count(call->etcd->checking, REFUSAL_UNAUTHENTICATED);
        grpc_respond_error(call->exchange, GRPC_INVALID_ARGUMENT,
                           STR("etcdserver: authentication failed, invalid user ID or password"));
    } else {
        grpc_respond_error(call->exchange, GRPC_FAILED_PRECONDITION,
                           STR("etcdserver: authentication is not enabled"));
    }
}

/* A client gets its token also while access control is off, so that it goes on when it is turned
 * on. */
static void check_token(struct http_exchange *exchange)
{
    struct etcd_call *call = exchange->user;
    struct etcd_auth_response *response = call->change.response;
    struct access_context access = {.is_enforced = true};
    struct keyspace_revisions revisions = {.newest = 0};
    call->result = call->read.result;
    if (is_ok(call->result))
        call->result = checking_begin(call->etcd->checking, exchange, call->read.snapshot,
                                      call->method->rule, &call->diag, &access);
    if (is_ok(call->result))
        call->result = keyspace_revisions(access.catalog.view, &call->diag, &revisions);
    response->header.revision = revisions.newest;
    if (call->result.code == STATUS_UNAUTHENTICATED ||
        (is_ok(call->result) && exchange->caller->proof == PROOF_NONE))
        refuse_login(call, access.is_enforced);
    else
        etcd__answer(exchange);
}

static void show_token(struct etcd_call *call, struct str token)
{
    const struct etcd_auth_request *request = call->change.request;
    struct etcd_auth_response *response = call->change.response;
    response->token = token;
    call->result =
        credentials_show_token(&(struct credentials){request->users.user, token},
                               call->exchange->arena, &call->diag, call->exchange->caller);
    if (is_ok(call->result))
        start_read(call, check_token);
    else
        etcd__answer(call->exchange);
}

static void show_jwt(struct http_exchange *exchange)
{
    struct etcd_call *call = exchange->user;
    const struct etcd_auth_request *request = call->change.request;
    struct etcd_auth_response *response = call->change.response;
    response->token = request->password;
    call->result =
        authenticate_show_jwt(call->etcd->checking, exchange, request->password, &call->diag);
    if (is_ok(call->result))
        start_read(call, check_token);
    else /* etcd__answer would say "no leader" for a provider that is down */
        grpc_respond_status(exchange, call->result.code, &call->diag);
}

static void judge_password(struct http_exchange *exchange)
{
    struct etcd_call *call = exchange->user;
    const struct etcd_hashing *hashing = call->hashing;
    if (is_ok(call->result) && is_right(hashing))
        show_token(call, hashing->token.text);
    else if (is_ok(call->result) || !hashing->is_enforced)
        refuse_login(call, hashing->is_enforced);
    else
        etcd__answer(exchange);
}

static status find_password(struct etcd_call *call, struct etcd_hashing *out, bool *out_is_tried)
{
    const struct etcd_auth_request *request = call->change.request;
    struct http_exchange *exchange = call->exchange;
    struct access_context access;
    TRY(call->read.result);
    TRY(checking_begin(call->etcd->checking, exchange, call->read.snapshot, RULE_ETCD_AUTH_STATUS,
                       &call->diag, &access));
    TRY(users_password_of(&access, request->users.user, &out->stored));
    bool has_password = out->stored.token_hash.size > 0;
    /* Before there is an administrator, a password proves nothing. */
    *out_is_tried = access.is_initialized && (has_password || access.is_enforced) &&
                    request->password.size <= PASSWORD_SIZE_MAX;
    /* Hash with dummy settings, so that timing does not reveal which users exist (P1). */
    if (!has_password)
        out->stored = (struct users_password){COST, STR("nobody"), STR("")};
    out->is_enforced = access.is_enforced;
    return TEXT_PRINTF(exchange->arena, out->client, &call->diag, "%.*s %.*s",
                       STR_ARG(exchange->caller->address), STR_ARG(request->users.user));
}

static void try_password(struct http_exchange *exchange)
{
    struct etcd_call *call = exchange->user;
    struct etcd_hashing hashing = {.then = judge_password};
    bool is_tried = false;
    call->result = find_password(call, &hashing, &is_tried);
    if (!is_ok(call->result))
        etcd__answer(exchange);
    else if (is_tried)
        start_hashing(call, &hashing);
    else
        refuse_login(call, hashing.is_enforced);
}

void etcd_password_login(struct etcd_call *call, struct str body)
{
    const struct etcd_auth_request *request = call->change.request;
    enum credentials_form form = form_of(request->password);
    (void)body;
    call->exchange->caller->proof = PROOF_NONE;
    if (form == FORM_TOKEN)
        show_token(call, request->password);
    else if (form != FORM_JWT)
        start_read(call, try_password);
    else if (!authenticate_waits_for_keys(call->etcd->checking, call->exchange, request->password,
                                          show_jwt))
        show_jwt(call->exchange);
}

/* --- new passwords --- */

/* A write with a deadline decodes its own copy of the request, so the hash goes into the body. */
static void write_hashed(struct http_exchange *exchange)
{
    struct etcd_call *call = exchange->user;
    struct etcd_auth_request *request = call->change.request;
    const struct etcd_hashing *hashing = call->hashing;
    const struct str salt = hashing->stored.salt;
    char *both =
        is_ok(call->result) ? arena_alloc(exchange->arena, salt.size + ACCESS_HASH_SIZE) : NULL;
    if (both != NULL) {
        memcpy(both, salt.data, salt.size);
        memcpy(both + salt.size, hashing->token.hash.data, ACCESS_HASH_SIZE);
        request->password = STR("");
        request->hashed = (struct str){both, salt.size + ACCESS_HASH_SIZE};
    }
    size_t size = wire_size(call->method->request, request);
    char *body = both == NULL ? NULL : arena_alloc(exchange->arena, size);
    if (body != NULL) {
        wire_encode(call->method->request, request, body + size);
        etcd__write(call, (struct str){body, size});
        return;
    }
    if (is_ok(call->result))
        call->result = NO_MEMORY(&call->diag);
    etcd__answer(exchange);
}

status etcd_password_read(const struct etcd_auth_request *request, struct diag *diag,
                          struct users_password *out)
{
    size_t size = request->hashed.size;
    bool is_made = size == HASHED_SIZE || size == HASHED_SIZE + BCRYPT_SETTING_SIZE;
    *out = (struct users_password){0, STR(""), STR("")};
    if (is_made)
        *out = (struct users_password){COST, str_slice(request->hashed, 0, size - ACCESS_HASH_SIZE),
                                       str_from_pos(request->hashed, size - ACCESS_HASH_SIZE)};
    if ((request->password.size > 0 || (size > 0 && !is_made)) &&
        !request->users.options.no_password)
        return FAIL(diag, UNAVAILABLE, "the privileges of the client have just changed");
    return OK;
}

static status take_bcrypt(struct etcd_call *call, char *salt, struct etcd_hashing *hashing)
{
    const struct etcd_auth_request *request = call->change.request;
    struct str decoded = {"", 0};
    struct str setting = {"", 0};
    if (request->password.size > 0 || request->hashed.size != BCRYPT_IN_BASE64_SIZE ||
        !is_ok(base64_decode(call->exchange->arena, request->hashed, NULL, &decoded)) ||
        !bcrypt_split(decoded, &setting, &hashing->digest))
        return FAIL(&call->diag, INVALID,
                    "a hashed password must come alone, and be bcrypt in base64 with a cost of at "
                    "most %d",
                    BCRYPT_COST_MAX);
    memcpy(salt + USERS_SALT_SIZE, setting.data, setting.size);
    hashing->stored.salt.size += setting.size;
    return OK;
}

static status check_new(const struct etcd_auth_request *request, struct diag *diag)
{
    if (request->password.size > PASSWORD_SIZE_MAX)
        return FAIL(diag, INVALID, "a password has at most %d bytes", PASSWORD_SIZE_MAX);
    if (form_of(request->password) != FORM_OTHER)
        return FAIL(diag, INVALID, "a password cannot have the form of a token");
    return OK;
}

/* P2. The write checks it again, and records a refusal. */
static bool may_set(struct etcd_call *call)
{
    struct kv_snapshot *snapshot = NULL;
    struct access_context access;
    if (!is_ok(node_read(call->etcd->node, NULL, &snapshot)))
        return false;
    bool may = is_ok(checking_begin(call->etcd->checking, call->exchange, snapshot,
                                    call->method->rule, NULL, &access)) &&
               is_ok(users_need(&access, PRIVILEGE_GRANT));
    kv_snapshot_close(snapshot);
    return may;
}

void etcd_password_set(struct etcd_call *call, struct str body)
{
    const struct etcd_auth_request *request = call->change.request;
    struct env *env = call->etcd->env;
    char *salt = arena_alloc(call->exchange->arena, USERS_SALT_SIZE + BCRYPT_SETTING_SIZE);
    struct etcd_hashing hashing = {.stored = {COST, {salt, USERS_SALT_SIZE}}, .then = write_hashed};
    bool has_secret = request->password.size > 0 || request->hashed.size > 0;
    bool is_passed_on = !node_is_leader(call->etcd->node) && forward_may(call->exchange);
    call->result = salt == NULL ? NO_MEMORY(&call->diag) : check_new(request, &call->diag);
    if (is_ok(call->result) && request->hashed.size > 0)
        call->result = take_bcrypt(call, salt, &hashing);
    if (!is_ok(call->result)) {
        etcd__answer(call->exchange);
    } else if (is_passed_on || !has_secret || request->users.options.no_password ||
               !may_set(call)) {
        etcd__write(call, body);
    } else {
        env->ops->random(env, salt, USERS_SALT_SIZE);
        start_hashing(call, &hashing);
    }
}
