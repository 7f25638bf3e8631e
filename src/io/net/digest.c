/* SPDX-License-Identifier: Apache-2.0 */
/*
 * digest.c - OpenSSL's digests behind plain functions.
 */
#include "io/net/digest.h"

#include <limits.h>
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>

static status digest_with(const EVP_MD *kind, struct str data, struct diag *diag,
                          unsigned char *out)
{
    if (EVP_Digest(data.data, data.size, out, NULL, kind, NULL) != 1)
        return FAIL(diag, NOMEM, "could not hash %zu bytes", data.size);
    return OK;
}

status digest_sha256(struct str data, struct diag *diag, unsigned char out[DIGEST_SHA256_SIZE])
{
    return digest_with(EVP_sha256(), data, diag, out);
}

status digest_stream_open(struct diag *diag, struct digest_stream **out)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    if (context == NULL || EVP_DigestInit_ex(context, EVP_sha256(), NULL) != 1) {
        EVP_MD_CTX_free(context);
        return FAIL(diag, NOMEM, "could not begin a hash");
    }
    *out = (struct digest_stream *)context;
    return OK;
}

status digest_stream_add(struct digest_stream *stream, struct str data, struct diag *diag)
{
    if (EVP_DigestUpdate((EVP_MD_CTX *)stream, data.data, data.size) != 1)
        return FAIL(diag, NOMEM, "could not hash %zu bytes", data.size);
    return OK;
}

status digest_stream_end(struct digest_stream *stream, struct diag *diag,
                         unsigned char out[DIGEST_SHA256_SIZE])
{
    if (EVP_DigestFinal_ex((EVP_MD_CTX *)stream, out, NULL) != 1)
        return FAIL(diag, NOMEM, "could not end a hash");
    return OK;
}

void digest_stream_close(struct digest_stream *stream)
{
    EVP_MD_CTX_free((EVP_MD_CTX *)stream);
}

status digest_md5(struct str data, struct diag *diag, unsigned char out[DIGEST_MD5_SIZE])
{
    return digest_with(EVP_md5(), data, diag, out);
}

status digest_hmac_sha256(struct str key, struct str data, struct diag *diag,
                          unsigned char out[DIGEST_SHA256_SIZE])
{
    ASSERT(key.size <= INT_MAX);
    if (HMAC(EVP_sha256(), key.data, (int)key.size, (const unsigned char *)data.data, data.size,
             out, NULL) == NULL)
        return FAIL(diag, NOMEM, "could not authenticate %zu bytes", data.size);
    return OK;
}

status digest_scrypt(struct str password, struct str salt, unsigned cost, struct diag *diag,
                     unsigned char out[DIGEST_SHA256_SIZE])
{
    enum { COST_MAX = 18, BLOCKS = 8 };
    if (cost < 1 || cost > COST_MAX)
        return FAIL(diag, INVALID, "the cost of a password's hash must be 1 to %d", COST_MAX);
    if (EVP_PBE_scrypt(password.data, password.size, (const unsigned char *)salt.data, salt.size,
                       UINT64_C(1) << cost, BLOCKS, 1, UINT64_C(2048) << COST_MAX, out,
                       DIGEST_SHA256_SIZE) == 1)
        return OK;
    ERR_clear_error();
    return FAIL(diag, NOMEM, "could not hash a password");
}

/* For an encrypted key, OpenSSL would ask for a password on the terminal. */
static int no_password(char *out, int size, int writing, void *context)
{
    (void)out, (void)size, (void)writing, (void)context;
    return -1;
}

static EVP_PKEY *key_of(struct str pem)
{
    EVP_PKEY *key = NULL;
    BIO *bio = pem.size > INT_MAX ? NULL : BIO_new_mem_buf(pem.data, (int)pem.size);
    if (bio != NULL)
        key = PEM_read_bio_PrivateKey(bio, NULL, no_password, NULL);
    BIO_free(bio);
    ERR_clear_error();
    return key;
}

static bool sign_with(EVP_PKEY *key, struct str data, unsigned char *out, size_t *size)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool done =
        context != NULL && EVP_DigestSignInit(context, NULL, EVP_sha256(), NULL, key) == 1 &&
        EVP_DigestSign(context, out, size, (const unsigned char *)data.data, data.size) == 1;
    EVP_MD_CTX_free(context);
    ERR_clear_error();
    return done;
}

status digest_rsa_sha256(struct str pem, struct str data, struct arena *arena, struct diag *diag,
                         struct str *out)
{
    EVP_PKEY *key = key_of(pem);
    if (key == NULL || EVP_PKEY_base_id(key) != EVP_PKEY_RSA) {
        EVP_PKEY_free(key);
        return FAIL(diag, INVALID, "the private key is no RSA key in PEM form");
    }
    size_t size = (size_t)EVP_PKEY_size(key);
    unsigned char *signature = arena_alloc(arena, size);
    bool done = signature != NULL && sign_with(key, data, signature, &size);
    EVP_PKEY_free(key);
    if (!done)
        return FAIL(diag, NOMEM, "could not sign %zu bytes", data.size);
    *out = (struct str){(const char *)signature, size};
    return OK;
}

bool digest_secrets_equal(struct str a, struct str b)
{
    return a.size == b.size && CRYPTO_memcmp(a.data, b.data, a.size) == 0;
}
