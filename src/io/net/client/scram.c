/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scram.c - the two messages of a SCRAM client, and its check of the server.
 */
#include "io/net/client/scram.h"

#include "base/base64.h"
#include "io/net/digest.h"

#include <openssl/crypto.h>
#include <openssl/hmac.h>

enum { ITERATIONS_MIN = 4096, ITERATIONS_MAX = 1 << 20, TEXT_MAX = 8192, ARENA_BYTES = 1 << 20 };

struct keys {
    unsigned char salted[SCRAM_HASH_MAX], client[SCRAM_HASH_MAX], stored[SCRAM_HASH_MAX];
    unsigned char server[SCRAM_HASH_MAX], proof[SCRAM_HASH_MAX];
};

static size_t hash_size(const struct scram *scram)
{
    return scram->is_sha512 ? 64 : 32;
}

static void put_name_and_nonce(const struct scram *scram, struct buf *out)
{
    buf_str(out, STR("n="));
    for (size_t i = 0; i < scram->user.size; i++) {
        struct str one = {scram->user.data + i, 1};
        buf_str(out, str_is(one, ",") ? STR("=2C") : str_is(one, "=") ? STR("=3D") : one);
    }
    buf_printf(out, ",r=%s", scram->nonce);
}

void scram_begin(const struct scram *scram, struct buf *out)
{
    buf_str(out, STR("n,,"));
    put_name_and_nonce(scram, out);
}

static bool take_attribute(struct str *rest, struct str prefix, struct str *out)
{
    if (!str_split(rest, ',', out) || !str_starts(*out, prefix))
        return false;
    *out = str_from_pos(*out, prefix.size);
    return true;
}

static bool sign(const struct scram *scram, const unsigned char *key, struct str text,
                 unsigned char *out)
{
    return HMAC(scram->is_sha512 ? EVP_sha512() : EVP_sha256(), key, (int)hash_size(scram),
                (const unsigned char *)text.data, text.size, out, NULL) != NULL;
}

static bool derive(struct scram *scram, struct str salt, int iterations, struct str dialogue,
                   struct keys *k)
{
    const EVP_MD *hash = scram->is_sha512 ? EVP_sha512() : EVP_sha256();
    size_t size = hash_size(scram);
    if (PKCS5_PBKDF2_HMAC(scram->password.data, (int)scram->password.size,
                          (const unsigned char *)salt.data, (int)salt.size, iterations, hash,
                          (int)size, k->salted) != 1 ||
        !sign(scram, k->salted, STR("Client Key"), k->client) ||
        !sign(scram, k->salted, STR("Server Key"), k->server) ||
        EVP_Digest(k->client, size, k->stored, NULL, hash, NULL) != 1 ||
        !sign(scram, k->stored, dialogue, k->proof))
        return false;
    for (size_t i = 0; i < size; i++)
        k->proof[i] ^= k->client[i];
    return sign(scram, k->server, dialogue, scram->server_signature);
}

static status prove(struct scram *scram, struct str challenge, struct arena *arena,
                    struct keys *keys, struct buf *out, struct diag *diag)
{
    struct str rest = challenge, nonce, salt, count;
    struct buf dialogue;
    uint64_t iterations;
    if (challenge.size > TEXT_MAX || !take_attribute(&rest, STR("r="), &nonce) ||
        !str_starts(nonce, str_from(scram->nonce)) || !take_attribute(&rest, STR("s="), &salt) ||
        !is_ok(base64_decode(arena, salt, NULL, &salt)) ||
        !take_attribute(&rest, STR("i="), &count) || !str_to_u64(count, &iterations))
        return FAIL(diag, INVALID, "the server's SCRAM challenge is not valid");
    if (iterations < ITERATIONS_MIN || iterations > ITERATIONS_MAX)
        return FAIL(diag, INVALID, "SCRAM needs %d to %d iterations; the server asks for %.*s",
                    ITERATIONS_MIN, ITERATIONS_MAX, STR_ARG(count));
    buf_init(&dialogue, arena, ARENA_BYTES);
    put_name_and_nonce(scram, &dialogue);
    buf_printf(&dialogue, ",%.*s,c=biws,r=%.*s", STR_ARG(challenge), STR_ARG(nonce));
    TRY(buf_finish(&dialogue, "a SCRAM message", diag));
    struct str proof = {NULL, 0};
    if (derive(scram, salt, (int)iterations, buf_view(&dialogue), keys))
        proof = base64_encode(arena, keys->proof, hash_size(scram));
    if (proof.data == NULL)
        return FAIL(diag, NOMEM, "could not compute a SCRAM proof: no memory");
    buf_printf(out, "c=biws,r=%.*s,p=%.*s", STR_ARG(nonce), STR_ARG(proof));
    return OK;
}

status scram_prove(struct scram *scram, struct str challenge, struct buf *out, struct diag *diag)
{
    struct arena arena;
    struct keys keys;
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    status result = prove(scram, challenge, &arena, &keys, out, diag);
    OPENSSL_cleanse(&keys, sizeof(keys));
    arena_deinit(&arena);
    return result;
}

status scram_verify(const struct scram *scram, struct str outcome, struct diag *diag)
{
    const struct str wanted = {(const char *)scram->server_signature, hash_size(scram)};
    struct str signature;
    struct arena arena;
    arena_init(&arena, allocator_heap(), ARENA_BYTES);
    bool is_right = take_attribute(&outcome, STR("v="), &signature) &&
                    is_ok(base64_decode(&arena, signature, NULL, &signature)) &&
                    digest_secrets_equal(signature, wanted);
    arena_deinit(&arena);
    return is_right ? OK : FAIL(diag, DENIED, "the server does not know the password");
}
