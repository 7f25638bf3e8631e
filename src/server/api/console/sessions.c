/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sessions.c - keeps the console's login sessions in this node's memory.
 */
#include "server/api/console/sessions.h"

#include "base/hex.h"
#include "io/net/digest.h"

#include <pthread.h>

enum { SECRET_BYTES = 32, SESSION_BYTES_MAX = 1 << 20 };

struct session {
    struct arena arena; /* has all texts */
    struct str secret;  /* empty: the place is free */
    struct str user;
    const struct access_caller *caller;
    uint64_t begin_ms;
    uint64_t end_ms;
};

struct sessions {
    struct env *env;
    char key[SECRET_BYTES]; /* of the proofs */
    pthread_mutex_t lock;
    struct session all[SESSIONS_MAX];
};

static uint64_t now_ms(const struct sessions *sessions)
{
    return sessions->env->ops->wall_ns(sessions->env) / 1000000;
}

static void clear(struct session *session)
{
    if (session->secret.size > 0)
        arena_deinit(&session->arena);
    *session = (struct session){.caller = NULL};
}

status sessions_create(struct env *env, struct diag *diag, struct sessions **out)
{
    struct sessions *sessions = mem_zalloc(sizeof(*sessions));
    if (sessions == NULL)
        return FAIL(diag, NOMEM, "could not allocate the sessions of the console");
    sessions->env = env;
    env->ops->random(env, sessions->key, sizeof(sessions->key));
    pthread_mutex_init(&sessions->lock, NULL);
    *out = sessions;
    return OK;
}

void sessions_destroy(struct sessions *sessions)
{
    if (sessions == NULL)
        return;
    for (size_t i = 0; i < SESSIONS_MAX; i++)
        clear(&sessions->all[i]);
    pthread_mutex_destroy(&sessions->lock);
    mem_free(sessions);
}

/* Under the lock. A free place counts as the oldest. */
static struct session *place_for(struct sessions *sessions, struct str user, uint64_t now)
{
    struct session *oldest = &sessions->all[0];
    struct session *oldest_own = NULL;
    size_t own = 0;
    for (struct session *one = sessions->all; one < sessions->all + SESSIONS_MAX; one++) {
        if (one->secret.size > 0 && one->end_ms <= now)
            clear(one);
        if (one->begin_ms < oldest->begin_ms)
            oldest = one;
        if (one->secret.size == 0 || !str_eq(one->user, user))
            continue;
        if (own++ == 0 || one->begin_ms < oldest_own->begin_ms)
            oldest_own = one;
    }
    return own >= SESSIONS_OF_USER_MAX ? oldest_own : oldest;
}

status sessions_begin(struct sessions *sessions, const struct access_caller *caller,
                      struct str user, struct arena *arena, struct diag *diag,
                      struct str *out_secret)
{
    unsigned char random[SECRET_BYTES];
    struct session made = {.begin_ms = now_ms(sessions)};
    made.end_ms = made.begin_ms + SESSION_HOURS * UINT64_C(3600000);
    if (caller->expires_ms != 0)
        made.end_ms = u64_min(made.end_ms, caller->expires_ms);
    sessions->env->ops->random(sessions->env, random, sizeof(random));
    arena_init(&made.arena, allocator_heap(), SESSION_BYTES_MAX);
    struct str secret = hex_encode(arena, random, sizeof(random));
    made.secret = hex_encode(&made.arena, random, sizeof(random));
    made.user = arena_copy(&made.arena, user);
    made.caller = access_caller_copy(caller, &made.arena);
    if (secret.data == NULL || made.secret.data == NULL || made.user.data == NULL ||
        made.caller == NULL) {
        arena_deinit(&made.arena);
        return NO_MEMORY(diag);
    }
    pthread_mutex_lock(&sessions->lock);
    struct session *place = place_for(sessions, user, made.begin_ms);
    clear(place);
    *place = made;
    pthread_mutex_unlock(&sessions->lock);
    *out_secret = secret;
    return OK;
}

/* Under the lock. */
static struct session *session_of(struct sessions *sessions, struct str secret)
{
    for (size_t i = 0; i < SESSIONS_MAX && secret.size == 2 * SECRET_BYTES; i++)
        if (sessions->all[i].secret.size > 0 &&
            digest_secrets_equal(sessions->all[i].secret, secret))
            return &sessions->all[i];
    return NULL;
}

struct access_caller *sessions_find(struct sessions *sessions, struct str secret,
                                    struct arena *arena)
{
    struct access_caller *caller = NULL;
    pthread_mutex_lock(&sessions->lock);
    const struct session *session = session_of(sessions, secret);
    if (session != NULL && now_ms(sessions) < session->end_ms)
        caller = access_caller_copy(session->caller, arena);
    pthread_mutex_unlock(&sessions->lock);
    return caller;
}

struct str sessions_proof(const struct sessions *sessions, struct str secret, struct str user,
                          struct arena *arena)
{
    unsigned char hash[DIGEST_SHA256_SIZE];
    struct str text =
        arena_printf(arena, "%zu %.*s %.*s", secret.size, STR_ARG(secret), STR_ARG(user));
    if (text.data == NULL ||
        !is_ok(digest_hmac_sha256((struct str){sessions->key, SECRET_BYTES}, text, NULL, hash)))
        return STR("");
    text = hex_encode(arena, hash, sizeof(hash));
    return text.data == NULL ? STR("") : text;
}

void sessions_end(struct sessions *sessions, struct str secret)
{
    pthread_mutex_lock(&sessions->lock);
    struct session *session = session_of(sessions, secret);
    if (session != NULL)
        clear(session);
    pthread_mutex_unlock(&sessions->lock);
}
