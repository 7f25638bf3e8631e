/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oidc.c - keeps the keys of each issuer, decides when to fetch them, and verifies tokens.
 *
 * O1  At most one fetch runs for an issuer. No lock is held during a fetch or a signature check.
 * O2  A fetch replaces the whole set. So a key that the provider has removed stops working.
 * O3  The digests of verified tokens belong to the set that verified them, and end with it. They
 *     save only the check of the signature: the claims are checked for each request.
 * O4  The claims are checked before the keys are needed. So an expired token causes no fetch.
 * O5  Several issuers may have one URL, as clusters of Kubernetes do. A token is that of the first
 *     one whose claims and keys fit.
 */
#include "io/net/digest.h"
#include "io/net/http/transport.h"
#include "server/auth/oidc_internal.h"

#include <pthread.h>

enum {
    REFRESH_AFTER_MS = 10 * 60 * 1000,
    KEEP_MS = 24 * 3600 * 1000,
    UNKNOWN_KEY_PAUSE_MS = 10 * 1000,
    FAILURE_PAUSE_MS = 2000,
    /* The request that was chosen to refresh the keys may end before it does so. */
    CHOSEN_PAUSE_MS = 2000,
    VERIFIED_MAX = 1024,
    SETTING_BYTES_MAX = 1 << 20
};

struct kept_keys {
    struct jwks *set;
    uint64_t fetched_ms;
    uint32_t references;
    unsigned char verified[VERIFIED_MAX][DIGEST_SHA256_SIZE]; /* a digest chooses its own slot */
};

/* Times are of the monotonic clock. */
struct provider {
    const struct oidc_issuer *issuer;
    struct transport *transport;
    pthread_mutex_t lock; /* for the members below, and those of kept_keys that change */
    pthread_cond_t fetch_ended;
    struct kept_keys *keys; /* NULL: no fetch has succeeded */
    uint64_t fetch_count;   /* of fetches that have ended */
    bool is_fetching;
    bool has_failed; /* the last fetch */
    uint64_t next_fetch_ms;
    uint64_t next_unknown_key_ms;
    uint64_t next_choice_ms;
};

struct oidc {
    struct env *env;
    struct log *log;
    struct arena arena;
    struct oidc_setting setting;
    struct provider providers[OIDC_ISSUERS_MAX];
    size_t provider_count;
    struct buf names;
};

/* A token, and the issuers for which its claims are right. Its signature is not checked yet. */
struct candidates {
    struct jwt jwt;
    struct provider *providers[OIDC_ISSUERS_MAX];
    uint64_t expires_ms[OIDC_ISSUERS_MAX];
    size_t count;
};

static uint64_t monotonic_ms(const struct oidc *oidc)
{
    return oidc->env->ops->monotonic_ns(oidc->env) / 1000000;
}

/* The provider's lock is held. `keys` may be NULL. */
static void keys_unref(struct kept_keys *keys)
{
    if (keys == NULL || --keys->references > 0)
        return;
    jwks_destroy(keys->set);
    mem_free(keys);
}

static status open_providers(struct oidc *oidc, const char *setting, struct diag *diag)
{
    TRY(oidc__setting_parse(setting, &oidc->arena, diag, &oidc->setting));
    for (size_t i = 0; i < oidc->setting.count; i++) {
        struct provider *provider = &oidc->providers[i];
        provider->issuer = &oidc->setting.issuers[i];
        TRY(oidc__transport_open(provider->issuer, diag, &provider->transport));
        pthread_mutex_init(&provider->lock, NULL);
        pthread_cond_init(&provider->fetch_ended, NULL);
        oidc->provider_count++;
        buf_printf(&oidc->names, "%s%s", i > 0 ? " " : "", provider->issuer->rules.name);
    }
    return buf_finish(&oidc->names, "the names of the identity providers", diag);
}

status oidc_open(const char *setting, struct env *env, struct log *log, struct diag *diag,
                 struct oidc **out)
{
    struct oidc *oidc = mem_zalloc(sizeof *oidc);
    if (oidc == NULL)
        return NO_MEMORY(diag);
    oidc->env = env;
    oidc->log = log;
    arena_init(&oidc->arena, allocator_heap(), SETTING_BYTES_MAX);
    buf_init(&oidc->names, &oidc->arena, SIZE_MAX);
    status result = open_providers(oidc, setting, diag);
    if (is_ok(result))
        *out = oidc;
    else
        oidc_close(oidc);
    return result;
}

void oidc_close(struct oidc *oidc)
{
    if (oidc == NULL)
        return;
    for (size_t i = 0; i < oidc->provider_count; i++) {
        struct provider *provider = &oidc->providers[i];
        ASSERT(!provider->is_fetching);
        keys_unref(provider->keys);
        pthread_cond_destroy(&provider->fetch_ended);
        pthread_mutex_destroy(&provider->lock);
        transport_close(provider->transport);
    }
    arena_deinit(&oidc->arena);
    mem_free(oidc);
}

static bool has_url(const struct oidc_issuer *issuer, struct str url)
{
    for (size_t i = 0; i < issuer->token_urls.count; i++)
        if (str_is(url, issuer->token_urls.items[i]))
            return true;
    return false;
}

/* Without a candidate, the last issuer of the token's URL says why. */
static status read_candidates(struct oidc *oidc, struct str token, struct arena *arena,
                              struct diag *diag, struct candidates *out)
{
    uint64_t now_ms = oidc->env->ops->wall_ns(oidc->env) / 1000000;
    const struct jwt_rules *last = NULL;
    out->count = 0;
    TRY(jwt_parse(token, arena, diag, &out->jwt));
    for (size_t i = 0; i < oidc->provider_count; i++) {
        if (!has_url(oidc->providers[i].issuer, out->jwt.issuer))
            continue;
        last = &oidc->providers[i].issuer->rules;
        if (is_ok(jwt_check_claims(&out->jwt, last, now_ms, NULL, &out->expires_ms[out->count])))
            out->providers[out->count++] = &oidc->providers[i];
    }
    if (last != NULL)
        return out->count > 0 ? OK
                              : jwt_check_claims(&out->jwt, last, now_ms, diag, out->expires_ms);
    struct str named = jwt_is_plain_text(out->jwt.issuer) ? out->jwt.issuer : STR("?");
    return FAIL(diag, UNAUTHENTICATED, "the token's issuer '%.*s' is not in the setting oidc",
                STR_ARG(str_cut(named, 200)));
}

/* --- when to fetch --- */

enum need {
    NEED_NOTHING,
    NEED_TO_WAIT,     /* the running fetch may bring the token's key */
    NEED_REFRESH,     /* the token's key is there, but the set is old */
    NEED_KEYS,        /* there is no set that may be used */
    NEED_UNKNOWN_KEY, /* the set does not have the token's key */
};

/* For these two the provider's lock is held. */
static struct kept_keys *usable_keys(const struct provider *provider, uint64_t now_ms)
{
    struct kept_keys *keys = provider->keys;
    return keys != NULL && now_ms < keys->fetched_ms + KEEP_MS ? keys : NULL;
}

static enum need need_of(const struct provider *provider, const struct jwt *jwt, uint64_t now_ms)
{
    const struct kept_keys *keys = usable_keys(provider, now_ms);
    bool has_key = keys != NULL && jwks_has_key(keys->set, jwt);
    if (provider->is_fetching)
        return has_key ? NEED_NOTHING : NEED_TO_WAIT;
    if (now_ms < provider->next_fetch_ms)
        return NEED_NOTHING;
    if (keys == NULL)
        return NEED_KEYS;
    if (has_key)
        return now_ms >= keys->fetched_ms + REFRESH_AFTER_MS ? NEED_REFRESH : NEED_NOTHING;
    return now_ms >= provider->next_unknown_key_ms ? NEED_UNKNOWN_KEY : NEED_NOTHING;
}

/* O5: once the token's key is found, the other issuers are not asked for it, and one that is down
 * delays nobody. Each is still asked once, since two may use the same key id. */
static void keep_holders(struct candidates *all, uint64_t now_ms)
{
    struct candidates kept = {.jwt = all->jwt};
    bool is_found = false;
    for (size_t i = 0; i < all->count && all->count > 1; i++) {
        struct provider *provider = all->providers[i];
        pthread_mutex_lock(&provider->lock);
        const struct kept_keys *keys = usable_keys(provider, now_ms);
        bool has_key = keys != NULL && jwks_has_key(keys->set, &all->jwt);
        if (has_key || provider->fetch_count == 0)
            kept.providers[kept.count++] = provider;
        pthread_mutex_unlock(&provider->lock);
        is_found |= has_key;
    }
    if (is_found)
        *all = kept;
}

static bool wants_keys(struct provider *provider, const struct jwt *jwt, uint64_t now_ms)
{
    pthread_mutex_lock(&provider->lock);
    enum need need = need_of(provider, jwt, now_ms);
    if (need == NEED_REFRESH && now_ms < provider->next_choice_ms)
        need = NEED_NOTHING;
    if (need == NEED_REFRESH)
        provider->next_choice_ms = now_ms + CHOSEN_PAUSE_MS;
    pthread_mutex_unlock(&provider->lock);
    return need != NEED_NOTHING;
}

const char *oidc_wants_keys(struct oidc *oidc, struct str token, struct arena *arena)
{
    struct candidates all;
    if (!is_ok(read_candidates(oidc, token, arena, NULL, &all)))
        return NULL;
    uint64_t now_ms = monotonic_ms(oidc);
    keep_holders(&all, now_ms);
    for (size_t i = 0; i < all.count; i++)
        if (wants_keys(all.providers[i], &all.jwt, now_ms))
            return all.providers[i]->issuer->rules.name;
    return NULL;
}

/* --- fetching --- */

/* NULL: the fetch has failed, and the log says why. */
static struct kept_keys *fetch(struct oidc *oidc, const struct provider *provider)
{
    const char *name = provider->issuer->rules.name;
    struct diag diag = {.count = 0};
    struct kept_keys *keys = mem_zalloc(sizeof *keys);
    status result = keys == NULL ? NO_MEMORY(&diag)
                                 : oidc__fetch(provider->issuer, oidc->env, provider->transport,
                                               &diag, &keys->set);
    if (!is_ok(result)) {
        LOG(oidc->log, WARN, "oidc.keys.failed", "could not fetch the keys of an identity provider",
            CSTR("issuer", name), CSTR("error", diag_message(&diag, result.code)));
        mem_free(keys);
        return NULL;
    }
    LOG(oidc->log, INFO, "oidc.keys.fetched", "fetched the keys of an identity provider",
        CSTR("issuer", name), U64("usable_keys", jwks_count(keys->set)));
    keys->fetched_ms = monotonic_ms(oidc);
    keys->references = 1;
    return keys;
}

/* The provider's lock is held. Takes `keys`, which is NULL after a failure. */
static void end_fetch(struct provider *provider, struct kept_keys *keys, uint64_t now_ms)
{
    ASSERT(provider->is_fetching);
    provider->is_fetching = false;
    provider->has_failed = keys == NULL;
    provider->fetch_count++;
    if (keys == NULL) {
        provider->next_fetch_ms = now_ms + FAILURE_PAUSE_MS;
    } else {
        keys_unref(provider->keys);
        provider->keys = keys;
    }
    pthread_cond_broadcast(&provider->fetch_ended);
}

static void fetch_if_needed(struct oidc *oidc, struct provider *provider, const struct jwt *jwt)
{
    uint64_t now_ms = monotonic_ms(oidc);
    pthread_mutex_lock(&provider->lock);
    enum need need = need_of(provider, jwt, now_ms);
    if (need == NEED_TO_WAIT) {
        uint64_t count = provider->fetch_count;
        while (provider->fetch_count == count)
            pthread_cond_wait(&provider->fetch_ended, &provider->lock);
    } else if (need != NEED_NOTHING) {
        if (need == NEED_UNKNOWN_KEY)
            provider->next_unknown_key_ms = now_ms + UNKNOWN_KEY_PAUSE_MS;
        provider->is_fetching = true;
        pthread_mutex_unlock(&provider->lock);
        struct kept_keys *keys = fetch(oidc, provider);
        pthread_mutex_lock(&provider->lock);
        end_fetch(provider, keys, monotonic_ms(oidc));
    }
    pthread_mutex_unlock(&provider->lock);
}

void oidc_fetch_keys(struct oidc *oidc, struct str token, struct arena *arena)
{
    struct candidates all;
    if (!is_ok(read_candidates(oidc, token, arena, NULL, &all)))
        return;
    keep_holders(&all, monotonic_ms(oidc));
    for (size_t i = 0; i < all.count; i++)
        fetch_if_needed(oidc, all.providers[i], &all.jwt);
}

/* --- verifying --- */

/* The provider's lock is held. After a failed fetch, an unknown key may well be a new one. */
static struct kept_keys *keys_to_judge(const struct provider *provider, const struct jwt *jwt,
                                       uint64_t now_ms)
{
    struct kept_keys *keys = usable_keys(provider, now_ms);
    return keys != NULL && provider->has_failed && !jwks_has_key(keys->set, jwt) ? NULL : keys;
}

static status check_signature(struct provider *provider, struct str token, const struct jwt *jwt,
                              uint64_t now_ms, struct diag *diag)
{
    unsigned char digest[DIGEST_SHA256_SIZE];
    TRY(digest_sha256(token, diag, digest));
    size_t slot = (digest[0] * 256u + digest[1]) % VERIFIED_MAX;
    pthread_mutex_lock(&provider->lock);
    struct kept_keys *keys = keys_to_judge(provider, jwt, now_ms);
    bool is_verified = keys != NULL && memcmp(keys->verified[slot], digest, sizeof digest) == 0;
    if (keys != NULL && !is_verified)
        keys->references++;
    pthread_mutex_unlock(&provider->lock);
    if (keys == NULL)
        return FAIL(
            diag, UNAVAILABLE,
            "could not fetch the keys of the identity provider %s; the server's log says why",
            provider->issuer->rules.name);
    if (is_verified)
        return OK;
    status result = jwks_check_signature(keys->set, jwt, diag);
    pthread_mutex_lock(&provider->lock);
    if (is_ok(result))
        memcpy(keys->verified[slot], digest, sizeof digest);
    keys_unref(keys);
    pthread_mutex_unlock(&provider->lock);
    return result;
}

/* O5. An issuer whose keys are missing may be the token's, so that failure is the one to tell. */
static status find_signer(const struct candidates *all, struct str token, uint64_t now_ms,
                          struct diag *diag, size_t *out)
{
    size_t blamed = all->count - 1;
    for (size_t i = 0; i < all->count && all->count > 1; i++) {
        status result = check_signature(all->providers[i], token, &all->jwt, now_ms, NULL);
        if (is_ok(result)) {
            *out = i;
            return OK;
        }
        if (result.code != STATUS_UNAUTHENTICATED)
            blamed = i;
    }
    *out = blamed;
    return check_signature(all->providers[blamed], token, &all->jwt, now_ms, diag);
}

status oidc_verify(struct oidc *oidc, struct str token, struct arena *arena, struct diag *diag,
                   struct oidc_identity *out)
{
    struct candidates all;
    size_t at = 0;
    TRY(read_candidates(oidc, token, arena, diag, &all));
    TRY(find_signer(&all, token, monotonic_ms(oidc), diag, &at));
    struct oidc_identity identity = {.expires_ms = all.expires_ms[at]};
    TRY(jwt_read_names(&all.jwt, &all.providers[at]->issuer->rules, arena, diag, &identity));
    *out = identity;
    return OK;
}

struct str oidc_names(const struct oidc *oidc)
{
    return buf_view(&oidc->names);
}

const struct oidc_issuer *oidc__with_login(const struct oidc *oidc, struct str name,
                                           struct env **out_env, struct log **out_log)
{
    *out_log = oidc->log;
    *out_env = oidc->env;
    for (size_t i = 0; i < oidc->setting.count; i++)
        if (oidc->setting.issuers[i].client_id != NULL &&
            str_is(name, oidc->setting.issuers[i].rules.name))
            return &oidc->setting.issuers[i];
    return NULL;
}

void oidc_write_logins(const struct oidc *oidc, struct json_writer *w)
{
    jw_array(w);
    for (size_t i = 0; i < oidc->setting.count; i++) {
        const struct oidc_issuer *issuer = &oidc->setting.issuers[i];
        if (issuer->client_id == NULL)
            continue;
        jw_object(w);
        jw_put_cstr(w, "name", issuer->rules.name);
        jw_put_cstr(w, "issuer", issuer->url);
        if (issuer->discovered_url != issuer->url)
            jw_put_cstr(w, "discovered-issuer", issuer->discovered_url);
        jw_put_cstr(w, "client-id", issuer->client_id);
        jw_put_cstr(w, "scope", issuer->scope);
        bool wants_id = issuer->rules.kinds == JWT_ID_TOO;
        jw_put_cstr(w, wants_id ? "token-type" : "audience",
                    wants_id ? "id" : issuer->rules.audiences.items[0]);
        if (issuer->client_secret != NULL)
            jw_put_cstr(w, "client-secret", issuer->client_secret);
        jw_end(w);
    }
    jw_end(w);
}
