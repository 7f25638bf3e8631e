/* SPDX-License-Identifier: Apache-2.0 */
/*
 * seal.c - AES-256-GCM through OpenSSL.
 *
 * Sealed text: "tarn1:<id of the key>:<base64 of nonce (12 bytes), ciphertext, tag (16 bytes)>".
 *
 * S1  A nonce is random and used once: 96 bits are enough for the few secrets of a cluster.
 * S2  Format, key id and `about` are authenticated with the text.
 * S3  Messages contain the id of a key, but never a key or a secret.
 */
#include "io/net/seal.h"

#include "base/base64.h"
#include "base/hex.h"
#include "io/net/digest.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <stdio.h>

enum { NONCE_SIZE = 12, TAG_SIZE = 16, SEALED_MAX = 1 << 20, FILE_MAX = 4096, ABOUT_MAX = 1024 };
static const char magic[] = "tarn1:";
enum { MAGIC_SIZE = sizeof(magic) - 1, HEAD_SIZE = MAGIC_SIZE + SEAL_KEY_ID_SIZE + 1 };

/* --- keys --- */

static bool read_hex(struct str line, unsigned char out[SEAL_KEY_SIZE])
{
    if (line.size != (size_t)2 * SEAL_KEY_SIZE)
        return false;
    for (size_t i = 0; i < SEAL_KEY_SIZE; i++) {
        int high = hex_digit(line.data[2 * i]);
        int low = hex_digit(line.data[2 * i + 1]);
        if (high < 0 || low < 0)
            return false;
        out[i] = (unsigned char)(high * 16 + low);
    }
    return true;
}

static status read_key(struct arena *arena, struct str line, size_t number, struct diag *diag,
                       struct seal_keys *keys)
{
    unsigned char digest[DIGEST_SHA256_SIZE];
    struct str raw = {"", 0};
    if (keys->count == SEAL_KEYS_MAX)
        return FAIL(diag, INVALID, "the key file has more than %d keys", SEAL_KEYS_MAX);
    unsigned char *bytes = keys->keys[keys->count].bytes;
    if (!read_hex(line, bytes)) {
        if (!is_ok(base64_decode(arena, line, NULL, &raw)) || raw.size != SEAL_KEY_SIZE)
            return FAIL(diag, INVALID,
                        "line %zu of the key file is no key: 64 hexadecimal digits, or base64 of "
                        "32 bytes",
                        number);
        memcpy(bytes, raw.data, SEAL_KEY_SIZE);
    }
    TRY(digest_sha256((struct str){(const char *)bytes, SEAL_KEY_SIZE}, diag, digest));
    for (size_t i = 0; i < SEAL_KEY_ID_SIZE / 2; i++)
        (void)snprintf(keys->keys[keys->count].id + 2 * i, 3, "%02x", digest[i]);
    keys->count++;
    return OK;
}

static status read_keys(struct arena *arena, struct str text, struct diag *diag,
                        struct seal_keys *out)
{
    struct str line;
    for (size_t number = 1; str_split(&text, '\n', &line); number++) {
        if (str_ends(line, STR("\r")))
            line.size--;
        if (line.size > 0 && line.data[0] != '#')
            TRY(read_key(arena, line, number, diag, out));
    }
    return out->count > 0 ? OK : FAIL(diag, INVALID, "the key file has no key");
}

status seal_keys_read(struct env *env, const char *path, struct diag *diag, struct seal_keys *out)
{
    struct seal_keys keys = {.count = 0};
    struct env_file *file = NULL;
    struct arena arena;
    char text[FILE_MAX];
    size_t size = 0;
    TRY(env->ops->file_open(env, path, 0, diag, &file));
    status result = env->ops->file_read(env, file, 0, text, sizeof(text), diag, &size);
    env->ops->file_close(env, file);
    TRY(result);
    arena_init(&arena, allocator_heap(), 1 << 16);
    if (size == sizeof(text))
        result = FAIL(diag, INVALID, "the key file is larger than %d bytes", FILE_MAX);
    else
        result = read_keys(&arena, (struct str){text, size}, diag, &keys);
    arena_deinit(&arena);
    OPENSSL_cleanse(text, sizeof(text));
    if (is_ok(result))
        *out = keys;
    OPENSSL_cleanse(&keys, sizeof(keys));
    return result;
}

static status make_file(struct env *env, const char *path, struct diag *diag)
{
    unsigned char bytes[SEAL_KEY_SIZE];
    char text[2 * SEAL_KEY_SIZE + 2];
    struct env_file *file = NULL;
    TRY(env->ops->file_open(env, path, ENV_OPEN_CREATE | ENV_OPEN_EXCLUSIVE | ENV_OPEN_WRITE, diag,
                            &file));
    env->ops->random(env, bytes, sizeof(bytes));
    for (size_t i = 0; i < SEAL_KEY_SIZE; i++)
        (void)snprintf(text + 2 * i, 3, "%02x", bytes[i]);
    text[2 * SEAL_KEY_SIZE] = '\n';
    status result = env->ops->file_write(env, file, 0, text, sizeof(text) - 1, diag);
    if (is_ok(result))
        result = env->ops->file_sync(env, file, diag);
    env->ops->file_close(env, file);
    OPENSSL_cleanse(bytes, sizeof(bytes));
    OPENSSL_cleanse(text, sizeof(text));
    return result;
}

status seal_keys_read_or_make(struct env *env, const char *path, struct diag *diag,
                              struct seal_keys *out)
{
    struct diag first = {.count = 0};
    status result = seal_keys_read(env, path, &first, out);
    if (result.code != STATUS_NOT_FOUND) {
        if (!is_ok(result) && diag != NULL)
            *diag = first;
        return result;
    }
    TRY(make_file(env, path, diag));
    return seal_keys_read(env, path, diag, out);
}

void seal_keys_forget(struct seal_keys *keys)
{
    OPENSSL_cleanse(keys, sizeof(*keys));
}

/* --- sealing --- */

/* One run of the cipher over `in`; it fails only without memory or, when opening, for a wrong
 * tag. */
static bool run_cipher(bool seals, const unsigned char *key, const unsigned char *nonce,
                       struct str head, struct str about, struct str in, unsigned char *out,
                       unsigned char *tag)
{
    EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    int enc = seals ? 1 : 0;
    int size = 0;
    bool done =
        context != NULL &&
        EVP_CipherInit_ex(context, EVP_aes_256_gcm(), NULL, key, nonce, enc) == 1 &&
        EVP_CipherUpdate(context, NULL, &size, (const unsigned char *)head.data, (int)head.size) ==
            1 &&
        EVP_CipherUpdate(context, NULL, &size, (const unsigned char *)about.data,
                         (int)about.size) == 1 &&
        EVP_CipherUpdate(context, out, &size, (const unsigned char *)in.data, (int)in.size) == 1;
    if (done && !seals)
        done = EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_SET_TAG, TAG_SIZE, tag) == 1;
    done = done && EVP_CipherFinal_ex(context, out + size, &size) == 1;
    if (done && seals)
        done = EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_GET_TAG, TAG_SIZE, tag) == 1;
    EVP_CIPHER_CTX_free(context);
    return done;
}

status seal_text(const struct seal_keys *keys, struct env *env, struct arena *arena,
                 struct str about, struct str plain, struct diag *diag, struct str *out)
{
    if (keys->count == 0)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "secrets cannot be kept: this node has no key for them. Give every node of the "
                    "cluster the same --secrets-key-file");
    if (plain.size > SEALED_MAX / 2 || about.size > ABOUT_MAX)
        return FAIL(diag, ILLEGAL_ARGUMENT, "a secret is too large to be kept");
    size_t size = NONCE_SIZE + plain.size + TAG_SIZE;
    unsigned char *data = arena_alloc(arena, size);
    struct str head = arena_printf(arena, "%s%s:", magic, keys->keys[0].id);
    if (data == NULL || head.data == NULL)
        return NO_MEMORY(diag);
    env->ops->random(env, data, NONCE_SIZE);
    if (!run_cipher(true, keys->keys[0].bytes, data, head, about, plain, data + NONCE_SIZE,
                    data + NONCE_SIZE + plain.size))
        return NO_MEMORY(diag);
    struct str text = base64_encode(arena, data, size);
    struct str sealed = arena_printf(arena, "%.*s%.*s", STR_ARG(head), STR_ARG(text));
    if (text.data == NULL || sealed.data == NULL)
        return NO_MEMORY(diag);
    *out = sealed;
    return OK;
}

static const unsigned char *find_key(const struct seal_keys *keys, struct str id)
{
    for (size_t i = 0; i < keys->count; i++)
        if (str_is(id, keys->keys[i].id))
            return keys->keys[i].bytes;
    return NULL;
}

status seal_open(const struct seal_keys *keys, struct arena *arena, struct str about,
                 struct str sealed, struct diag *diag, struct str *out)
{
    struct str data = {"", 0};
    if (sealed.size < HEAD_SIZE || sealed.size > SEALED_MAX || about.size > ABOUT_MAX ||
        !str_starts(sealed, str_from(magic)))
        return FAIL(diag, DENIED, "a secret cannot be opened: its format is unknown");
    struct str head = str_slice(sealed, 0, HEAD_SIZE);
    struct str id = str_slice(sealed, MAGIC_SIZE, MAGIC_SIZE + SEAL_KEY_ID_SIZE);
    const unsigned char *key = find_key(keys, id);
    if (key == NULL)
        return FAIL(diag, DENIED,
                    "a secret cannot be opened: it was sealed with the key %.*s, which is not in "
                    "this node's --secrets-key-file",
                    STR_ARG(id));
    TRY(base64_decode(arena, str_from_pos(sealed, HEAD_SIZE), diag, &data));
    if (data.size < NONCE_SIZE + TAG_SIZE)
        return FAIL(diag, DENIED, "a secret cannot be opened: it is cut off");
    size_t size = data.size - NONCE_SIZE - TAG_SIZE;
    unsigned char *plain = arena_alloc(arena, size + 1);
    unsigned char tag[TAG_SIZE];
    if (plain == NULL)
        return NO_MEMORY(diag);
    memcpy(tag, data.data + NONCE_SIZE + size, TAG_SIZE);
    if (!run_cipher(false, key, (const unsigned char *)data.data, head, about,
                    str_slice(data, NONCE_SIZE, NONCE_SIZE + size), plain, tag))
        return FAIL(diag, DENIED,
                    "a secret cannot be opened: it was changed, or belongs to something else");
    *out = (struct str){(const char *)plain, size};
    return OK;
}
