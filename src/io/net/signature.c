/* SPDX-License-Identifier: Apache-2.0 */
/*
 * signature.c - OpenSSL's public keys behind plain functions. Each public function clears the
 * thread's queue of errors, because TLS on the same thread would read them as its own.
 */
#include "io/net/signature.h"

#include "base/alloc.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>

enum { COORDINATE_MAX = 48, ECDSA_DER_MAX = 2 * COORDINATE_MAX + 16, EXPONENT_BITS_MAX = 64 };

struct signature_key {
    enum signature_key_type type;
    EVP_PKEY *key;
};

static const unsigned char *bytes_of(struct str s)
{
    return (const unsigned char *)s.data;
}

static BIGNUM *number_of(struct str s)
{
    return s.size > SIGNATURE_RSA_BITS_MAX ? NULL : BN_bin2bn(bytes_of(s), (int)s.size, NULL);
}

static size_t coordinate_size(enum signature_key_type type)
{
    return type == SIGNATURE_P384 ? 48 : 32;
}

static EVP_PKEY *key_from(const char *algorithm, OSSL_PARAM_BLD *builder)
{
    EVP_PKEY *key = NULL;
    OSSL_PARAM *parameters = OSSL_PARAM_BLD_to_param(builder);
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, algorithm, NULL);
    if (parameters != NULL && context != NULL && EVP_PKEY_fromdata_init(context) == 1)
        (void)EVP_PKEY_fromdata(context, &key, EVP_PKEY_PUBLIC_KEY, parameters);
    EVP_PKEY_CTX_free(context);
    OSSL_PARAM_free(parameters);
    return key;
}

/* Takes `key`. */
static status wrap(enum signature_key_type type, EVP_PKEY *key, struct diag *diag,
                   struct signature_key **out)
{
    struct signature_key *wrapped = mem_alloc(sizeof *wrapped);
    if (wrapped == NULL) {
        EVP_PKEY_free(key);
        return NO_MEMORY(diag);
    }
    *wrapped = (struct signature_key){type, key};
    *out = wrapped;
    return OK;
}

/* With the exponent 1 everybody could sign. A long exponent makes each check slow. */
static bool is_allowed_rsa(const BIGNUM *modulus, const BIGNUM *exponent)
{
    return BN_num_bits(modulus) >= SIGNATURE_RSA_BITS_MIN &&
           BN_num_bits(modulus) <= SIGNATURE_RSA_BITS_MAX && BN_is_odd(modulus) &&
           BN_is_odd(exponent) && !BN_is_one(exponent) &&
           BN_num_bits(exponent) <= EXPONENT_BITS_MAX;
}

status signature_key_create_rsa(struct str modulus, struct str exponent, struct diag *diag,
                                struct signature_key **out)
{
    EVP_PKEY *key = NULL;
    BIGNUM *n = number_of(modulus);
    BIGNUM *e = number_of(exponent);
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    if (n != NULL && e != NULL && builder != NULL && is_allowed_rsa(n, e) &&
        OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, n) == 1 &&
        OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, e) == 1)
        key = key_from("RSA", builder);
    OSSL_PARAM_BLD_free(builder);
    BN_free(e);
    BN_free(n);
    ERR_clear_error();
    if (key == NULL)
        return FAIL(diag, INVALID, "the numbers are no RSA key of %d to %d bits",
                    SIGNATURE_RSA_BITS_MIN, SIGNATURE_RSA_BITS_MAX);
    return wrap(SIGNATURE_RSA, key, diag, out);
}

/* OpenSSL refuses a point that is not on the curve. */
static EVP_PKEY *ecdsa_key(enum signature_key_type type, struct str x, struct str y)
{
    size_t size = coordinate_size(type);
    unsigned char point[1 + 2 * COORDINATE_MAX] = {POINT_CONVERSION_UNCOMPRESSED};
    if (x.size == 0 || x.size > size || y.size == 0 || y.size > size)
        return NULL;
    /* Some providers leave out the leading zeros of a coordinate. */
    memcpy(point + 1 + size - x.size, x.data, x.size);
    memcpy(point + 1 + 2 * size - y.size, y.data, y.size);
    EVP_PKEY *key = NULL;
    const char *curve = type == SIGNATURE_P384 ? "P-384" : "P-256";
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    if (builder != NULL &&
        OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, curve, 0) == 1 &&
        OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point, 1 + 2 * size) ==
            1)
        key = key_from("EC", builder);
    OSSL_PARAM_BLD_free(builder);
    return key;
}

status signature_key_create_point(enum signature_key_type type, struct str x, struct str y,
                                  struct diag *diag, struct signature_key **out)
{
    ASSERT(type != SIGNATURE_RSA);
    EVP_PKEY *key = type == SIGNATURE_ED25519
                        ? EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, bytes_of(x), x.size)
                        : ecdsa_key(type, x, y);
    ERR_clear_error();
    if (key == NULL)
        return FAIL(diag, INVALID, "the coordinates are no point of the key's curve");
    return wrap(type, key, diag, out);
}

void signature_key_destroy(struct signature_key *key)
{
    if (key != NULL)
        EVP_PKEY_free(key->key);
    mem_free(key);
}

/* OpenSSL wants R and S in DER. The result is empty if the signature has the wrong size. */
static struct str ecdsa_der(struct str signature, size_t half, unsigned char out[ECDSA_DER_MAX])
{
    int size = 0;
    if (signature.size != 2 * half)
        return STR("");
    ECDSA_SIG *pair = ECDSA_SIG_new();
    BIGNUM *r = number_of(str_slice(signature, 0, half));
    BIGNUM *s = number_of(str_from_pos(signature, half));
    if (pair != NULL && r != NULL && s != NULL && ECDSA_SIG_set0(pair, r, s) == 1) {
        unsigned char *at = out;
        size = i2d_ECDSA_SIG(pair, &at);
    } else {
        BN_free(r);
        BN_free(s);
    }
    ECDSA_SIG_free(pair);
    ASSERT(size <= ECDSA_DER_MAX);
    return (struct str){(const char *)out, size < 0 ? 0 : (size_t)size};
}

static const EVP_MD *hash_of(uint16_t bits)
{
    switch (bits) {
    case 256: return EVP_sha256();
    case 384: return EVP_sha384();
    case 512: return EVP_sha512();
    default: return NULL;
    }
}

static bool use_pss(EVP_PKEY_CTX *context)
{
    return EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PSS_PADDING) > 0 &&
           EVP_PKEY_CTX_set_rsa_pss_saltlen(context, RSA_PSS_SALTLEN_DIGEST) > 0;
}

bool signature_is_valid(const struct signature_key *key, struct signature_scheme scheme,
                        struct str data, struct str signature)
{
    unsigned char der[ECDSA_DER_MAX];
    if (key->type != scheme.key_type)
        return false;
    if (key->type == SIGNATURE_P256 || key->type == SIGNATURE_P384)
        signature = ecdsa_der(signature, coordinate_size(key->type), der);
    EVP_PKEY_CTX *options = NULL;
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool is_valid =
        signature.size > 0 && context != NULL &&
        EVP_DigestVerifyInit(context, &options, hash_of(scheme.hash_bits), NULL, key->key) == 1 &&
        (!scheme.is_pss || use_pss(options)) &&
        EVP_DigestVerify(context, bytes_of(signature), signature.size, bytes_of(data), data.size) ==
            1;
    EVP_MD_CTX_free(context);
    ERR_clear_error();
    return is_valid;
}
