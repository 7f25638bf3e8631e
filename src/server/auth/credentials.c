/* SPDX-License-Identifier: Apache-2.0 */
/*
 * credentials.c - reads credentials from request headers, and makes tarn's own tokens.
 *
 * A token is a prefix and 256 random bits as 64 hexadecimal digits. The prefix lets scanners for
 * secrets find it.
 */
#include "server/auth/credentials.h"

#include "base/base64.h"
#include "base/hex.h"
#include "io/net/digest.h"

enum { SECRET_BYTES = 32 };
static const char *const prefixes[] = {[FORM_TOKEN] = "tarn_",
                                       [FORM_BOOTSTRAP] = "tarn_bootstrap_",
                                       [FORM_RECOVERY] = "tarn_recovery_"};

static bool take_scheme(struct str *header, struct str scheme)
{
    if (header->size < scheme.size || !str_eq_nocase(str_slice(*header, 0, scheme.size), scheme))
        return false;
    *header = str_trim(str_from_pos(*header, scheme.size));
    return true;
}

static void read_basic(struct str encoded, struct arena *arena, struct credentials *out)
{
    struct str pair = {"", 0};
    if (!is_ok(base64_decode(arena, encoded, NULL, &pair)))
        return;
    ptrdiff_t colon = str_rfind(pair, ':');
    out->user = str_slice(pair, 0, colon < 0 ? 0 : (size_t)colon);
    out->secret = str_from_pos(pair, (size_t)(colon + 1));
}

/* "tarn-fence:FENCE" may be the token, or its last part after a '~'. Returns the rest. */
static struct str take_fence(struct str token, struct credentials *out)
{
    const struct str mark = STR("tarn-fence:");
    for (size_t at = 0; at < token.size; at++) {
        if ((at > 0 && token.data[at - 1] != '~') || !str_starts(str_from_pos(token, at), mark))
            continue;
        out->fence = str_from_pos(token, at + mark.size);
        return str_slice(token, 0, at > 0 ? at - 1 : 0);
    }
    return token;
}

/* Some engines send no header of their users but the token. So "tarn-task:ID:FENCE" may be the
 * token, or follow it after a '~'. */
static void read_bearer(struct str token, struct credentials *out)
{
    const struct str mark = STR("tarn-task:");
    ptrdiff_t tilde = str_starts(token, mark) ? -1 : str_find(token, '~');
    struct str rest = str_from_pos(token, (size_t)(tilde + 1));
    out->secret = str_is(token, "None") ? STR("") : token; /* PyIceberg without a token */
    if (!str_starts(rest, mark))
        return;
    out->secret.size = tilde < 0 ? 0 : (size_t)tilde;
    out->task = str_from_pos(rest, mark.size);
}

struct credentials credentials_of(const struct http_exchange *exchange)
{
    struct credentials found = {.user = {"", 0}, .secret = {"", 0}};
    struct str header = http_header_get(exchange, "authorization");
    if (header.data == NULL)
        header = http_header_get(exchange, "token");
    if (header.data == NULL)
        return found;
    if (take_scheme(&header, STR("Basic "))) {
        read_basic(header, exchange->arena, &found);
    } else {
        (void)take_scheme(&header, STR("Bearer "));
        read_bearer(take_fence(header, &found), &found);
    }
    return found;
}

enum credentials_form credentials_form_of(struct str secret)
{
    for (enum credentials_form form = FORM_TOKEN; form <= FORM_RECOVERY; form++) {
        struct str prefix = str_from(prefixes[form]);
        if (secret.size == prefix.size + 2 * SECRET_BYTES && str_starts(secret, prefix))
            return form;
    }
    bool has_three_parts = str_find(secret, '.') != str_rfind(secret, '.');
    return has_three_parts ? FORM_JWT : FORM_OTHER;
}

static status hash_of(struct str secret, struct arena *arena, struct diag *diag, struct str *out)
{
    unsigned char *hash = arena_alloc(arena, DIGEST_SHA256_SIZE);
    if (hash == NULL || secret.data == NULL)
        return NO_MEMORY(diag);
    TRY(digest_sha256(secret, diag, hash));
    *out = (struct str){(const char *)hash, DIGEST_SHA256_SIZE};
    return OK;
}

status credentials_show_token(const struct credentials *credentials, struct arena *arena,
                              struct diag *diag, struct access_caller *caller)
{
    TRY(hash_of(credentials->secret, arena, diag, &caller->token_hash));
    caller->proof = PROOF_TOKEN;
    caller->user = credentials->user;
    caller->group_count = 0;
    return OK;
}

static status token_of(enum credentials_form form, const unsigned char secret[SECRET_BYTES],
                       struct arena *arena, struct diag *diag, struct access_new_token *out)
{
    struct str digits = hex_encode(arena, secret, SECRET_BYTES);
    out->text = digits.data == NULL
                    ? digits
                    : arena_printf(arena, "%s%.*s", prefixes[form], STR_ARG(digits));
    return hash_of(out->text, arena, diag, &out->hash);
}

status credentials_derive(struct str password, struct str salt, unsigned cost, struct arena *arena,
                          struct diag *diag, struct access_new_token *out)
{
    unsigned char secret[SECRET_BYTES];
    TRY(digest_scrypt(password, salt, cost, diag, secret));
    return token_of(FORM_TOKEN, secret, arena, diag, out);
}

status credentials_make(enum credentials_form form, struct env *env, struct arena *arena,
                        struct diag *diag, struct access_new_token *out)
{
    unsigned char secret[SECRET_BYTES];
    ASSERT(form == FORM_TOKEN || form == FORM_BOOTSTRAP);
    env->ops->random(env, secret, sizeof(secret));
    return token_of(form, secret, arena, diag, out);
}
