/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tls_cert.c - certificates through OpenSSL's API: made, signed, read.
 *
 * An authority: CA:TRUE with path length 0 (it signs nodes and no other authorities), key usage
 * keyCertSign and cRLSign. A node: CA:FALSE, digitalSignature, serverAuth and clientAuth, since
 * every node dials and is dialed. A client: the same without serverAuth. Serial numbers are 159
 * random bits. Signed with SHA-256.
 */
#include "io/net/tls_cert.h"

#include "base/hex.h"
#include "io/env/env.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

enum { EARLIER_S = 3600, DAY_S = 86400, SERIAL_BYTES = 20, NAMES_MAX = 8192 };

/* The parts of a certificate while it is made; all are NULL at first. */
struct making {
    X509 *certificate;
    EVP_PKEY *key;
    X509 *ca;
    EVP_PKEY *ca_key;
};

static void making_free(struct making *making)
{
    X509_free(making->certificate);
    EVP_PKEY_free(making->key);
    X509_free(making->ca);
    EVP_PKEY_free(making->ca_key);
}

static const char *why(void)
{
    const char *text = ERR_reason_error_string(ERR_peek_last_error());
    return text == NULL ? "out of memory" : text;
}

/* --- PEM --- */

static status take_text(struct arena *arena, BIO *bio, struct diag *diag, struct str *out)
{
    char *data = NULL;
    long size = BIO_get_mem_data(bio, &data);
    struct str text = arena_copy(arena, (struct str){data, (size_t)size});
    if (text.data == NULL)
        return FAIL(diag, NOMEM, "could not keep a certificate");
    *out = text;
    return OK;
}

static status write_pem(struct arena *arena, const struct making *making, struct diag *diag,
                        struct tls_pair *out)
{
    BIO *cert = BIO_new(BIO_s_mem());
    BIO *key = BIO_new(BIO_s_secmem());
    struct tls_pair pair;
    status result = OK;
    if (cert == NULL || key == NULL || PEM_write_bio_X509(cert, making->certificate) != 1 ||
        PEM_write_bio_PrivateKey(key, making->key, NULL, NULL, 0, NULL, NULL) != 1) {
        result = FAIL(diag, INTERNAL, "could not write a certificate: %s", why());
        goto out;
    }
    TRY_OUT(result, take_text(arena, cert, diag, &pair.cert_pem));
    TRY_OUT(result, take_text(arena, key, diag, &pair.key_pem));
    *out = pair;
out:
    (void)BIO_free(cert);
    (void)BIO_free(key);
    return result;
}

static int no_passphrase(char *out, int size, int is_writing, void *context)
{
    (void)out;
    (void)size;
    (void)is_writing;
    (void)context;
    return -1;
}

static BIO *reader_of(struct str text)
{
    return text.size > INT32_MAX ? NULL : BIO_new_mem_buf(text.data, (int)text.size);
}

static status read_ca(const struct tls_pair *ca, struct making *making, struct diag *diag)
{
    BIO *cert = reader_of(ca->cert_pem);
    BIO *key = reader_of(ca->key_pem);
    if (cert != NULL && key != NULL) {
        making->ca = PEM_read_bio_X509(cert, NULL, no_passphrase, NULL);
        making->ca_key = PEM_read_bio_PrivateKey(key, NULL, no_passphrase, NULL);
    }
    (void)BIO_free(cert);
    (void)BIO_free(key);
    if (making->ca == NULL || making->ca_key == NULL)
        return FAIL(diag, INVALID, "cannot read the CA's %s: %s",
                    making->ca == NULL ? "certificate" : "key", why());
    if (X509_check_private_key(making->ca, making->ca_key) != 1)
        return FAIL(diag, INVALID, "cannot sign: the CA's key is another certificate's");
    if (X509_check_ca(making->ca) != 1)
        return FAIL(diag, INVALID, "cannot sign: this certificate is no CA's");
    return OK;
}

/* --- the parts of a certificate --- */

static bool set_serial(X509 *certificate)
{
    unsigned char bytes[SERIAL_BYTES];
    env_linux()->ops->random(env_linux(), bytes, sizeof(bytes));
    bytes[0] &= 0x7f; /* positive */
    bytes[0] |= 0x40; /* and always of the same length */
    BIGNUM *number = BN_bin2bn(bytes, sizeof(bytes), NULL);
    bool done =
        number != NULL && BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate)) != NULL;
    BN_free(number);
    return done;
}

static bool set_subject(X509 *certificate, const char *common_name)
{
    X509_NAME *name = X509_get_subject_name(certificate);
    return X509_NAME_add_entry_by_txt(name, "O", MBSTRING_UTF8, (const unsigned char *)"tarn", -1,
                                      -1, 0) == 1 &&
           X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_UTF8, (const unsigned char *)common_name,
                                      -1, -1, 0) == 1;
}

static bool set_times(X509 *certificate, uint64_t unix_s, uint32_t days)
{
    time_t now = (time_t)unix_s;
    return X509_time_adj_ex(X509_getm_notBefore(certificate), 0, -EARLIER_S, &now) != NULL &&
           X509_time_adj_ex(X509_getm_notAfter(certificate), (int)days, 0, &now) != NULL;
}

static bool add_extension(const struct making *making, int nid, const char *value)
{
    X509V3_CTX context;
    X509V3_set_ctx_nodb(&context);
    X509V3_set_ctx(&context, making->ca == NULL ? making->certificate : making->ca,
                   making->certificate, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
    bool done = extension != NULL && X509_add_ext(making->certificate, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return done;
}

static status begin(struct making *making, const char *common_name, uint64_t unix_s, uint32_t days,
                    struct diag *diag)
{
    size_t size = strlen(common_name);
    if (size == 0 || size > 64)
        return FAIL(diag, INVALID, "cannot use \"%s\" as a name: 1 to 64 bytes", common_name);
    if (days == 0 || days > 36500)
        return FAIL(diag, INVALID, "cannot create a certificate for %u days: 1 to 36500",
                    (unsigned)days);
    ERR_clear_error();
    making->key = EVP_EC_gen("P-256");
    making->certificate = X509_new();
    if (making->key == NULL || making->certificate == NULL ||
        X509_set_version(making->certificate, X509_VERSION_3) != 1 ||
        !set_serial(making->certificate) || !set_subject(making->certificate, common_name) ||
        !set_times(making->certificate, unix_s, days) ||
        X509_set_pubkey(making->certificate, making->key) != 1)
        return FAIL(diag, INTERNAL, "could not create a certificate: %s", why());
    return OK;
}

static status sign_it(struct making *making, struct diag *diag)
{
    X509 *issuer = making->ca == NULL ? making->certificate : making->ca;
    EVP_PKEY *key = making->ca_key == NULL ? making->key : making->ca_key;
    if (X509_set_issuer_name(making->certificate, X509_get_subject_name(issuer)) != 1 ||
        !add_extension(making, NID_authority_key_identifier, "keyid:always") ||
        X509_sign(making->certificate, key, EVP_sha256()) == 0)
        return FAIL(diag, INTERNAL, "could not sign a certificate: %s", why());
    return OK;
}

status tls_cert_make_ca(struct arena *arena, const char *common_name, uint64_t unix_s,
                        uint32_t days, struct diag *diag, struct tls_pair *out)
{
    struct making making = {.certificate = NULL};
    status result;
    TRY_OUT(result, begin(&making, common_name, unix_s, days, diag));
    if (!add_extension(&making, NID_basic_constraints, "critical,CA:TRUE,pathlen:0") ||
        !add_extension(&making, NID_key_usage, "critical,keyCertSign,cRLSign") ||
        !add_extension(&making, NID_subject_key_identifier, "hash")) {
        result = FAIL(diag, INTERNAL, "could not create a certificate: %s", why());
        goto out;
    }
    TRY_OUT(result, sign_it(&making, diag));
    TRY_OUT(result, write_pem(arena, &making, diag, out));
out:
    making_free(&making);
    return result;
}

/* --- a node's names --- */

/* Adds the name without OpenSSL's parser for such lists, which splits at commas. */
static bool add_name(GENERAL_NAMES *names, int type, const void *data, size_t size)
{
    GENERAL_NAME *name = GENERAL_NAME_new();
    ASN1_STRING *value =
        ASN1_STRING_type_new(type == GEN_IPADD ? V_ASN1_OCTET_STRING : V_ASN1_IA5STRING);
    if (name == NULL || value == NULL || ASN1_STRING_set(value, data, (int)size) != 1) {
        GENERAL_NAME_free(name);
        ASN1_STRING_free(value);
        return false;
    }
    GENERAL_NAME_set0_value(name, type, value);
    if (sk_GENERAL_NAME_push(names, name) > 0)
        return true;
    GENERAL_NAME_free(name);
    return false;
}

static bool is_host_name(struct str host)
{
    for (size_t i = 0; i < host.size; i++) {
        char c = host.data[i];
        bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        if (!is_letter && !(c >= '0' && c <= '9') && c != '.' && c != '-' && c != '_' && c != '*')
            return false;
    }
    return host.size > 0 && host.size < 254;
}

static status add_host(GENERAL_NAMES *names, const char *host, struct diag *diag)
{
    unsigned char address[16];
    bool added;
    if (inet_pton(AF_INET, host, address) == 1)
        added = add_name(names, GEN_IPADD, address, 4);
    else if (inet_pton(AF_INET6, host, address) == 1)
        added = add_name(names, GEN_IPADD, address, 16);
    else if (is_host_name(str_from(host)))
        added = add_name(names, GEN_DNS, host, strlen(host));
    else
        return FAIL(diag, INVALID, "cannot use \"%s\" as a host: a name or an address", host);
    return added ? OK : FAIL(diag, NOMEM, "could not add a host to a certificate");
}

static status add_names(struct arena *arena, const struct making *making,
                        const struct tls_cert_node *node, struct diag *diag)
{
    bool has_cluster = node->cluster != NULL && node->cluster[0] != 0;
    struct str uri = arena_printf(arena, "tarn://cluster/%s/node/%s",
                                  has_cluster ? node->cluster : "any", node->name);
    if (has_cluster && !is_host_name(str_from(node->cluster)))
        return FAIL(diag, INVALID, "cannot use \"%s\" as a cluster's name", node->cluster);
    if (!is_host_name(str_from(node->name)) || strchr(node->name, '*') != NULL)
        return FAIL(diag, INVALID, "cannot use \"%s\" as a node's name", node->name);
    GENERAL_NAMES *names = GENERAL_NAMES_new();
    if (names == NULL || uri.data == NULL || !add_name(names, GEN_URI, uri.data, uri.size)) {
        GENERAL_NAMES_free(names);
        return FAIL(diag, NOMEM, "could not add a name to a certificate");
    }
    status result = OK;
    for (size_t i = 0; i < node->host_count && is_ok(result); i++)
        result = add_host(names, node->hosts[i], diag);
    if (is_ok(result) && X509_add1_ext_i2d(making->certificate, NID_subject_alt_name, names, 0,
                                           X509V3_ADD_DEFAULT) != 1)
        result = FAIL(diag, INTERNAL, "could not name a node in a certificate: %s", why());
    GENERAL_NAMES_free(names);
    return result;
}

/* Ends the certificate with its authority at the latest. Otherwise it would fail unexpectedly on
 * that day. */
static bool cut_to_ca(struct making *making)
{
    const ASN1_TIME *end = X509_get0_notAfter(making->ca);
    if (ASN1_TIME_compare(X509_get0_notAfter(making->certificate), end) <= 0)
        return true;
    return X509_set1_notAfter(making->certificate, end) == 1;
}

/* Makes it a certificate below the authority, for these extended key usages. */
static status make_leaf(struct making *making, const struct tls_pair *ca, const char *usages,
                        struct diag *diag)
{
    TRY(read_ca(ca, making, diag));
    if (!cut_to_ca(making) || !add_extension(making, NID_basic_constraints, "critical,CA:FALSE") ||
        !add_extension(making, NID_key_usage, "critical,digitalSignature") ||
        !add_extension(making, NID_ext_key_usage, usages) ||
        !add_extension(making, NID_subject_key_identifier, "hash"))
        return FAIL(diag, INTERNAL, "could not create a certificate: %s", why());
    return OK;
}

status tls_cert_make_node(struct arena *arena, const struct tls_pair *ca,
                          const struct tls_cert_node *node, uint64_t unix_s, struct diag *diag,
                          struct tls_pair *out)
{
    struct making making = {.certificate = NULL};
    status result;
    TRY_OUT(result, begin(&making, node->name, unix_s, node->days, diag));
    TRY_OUT(result, make_leaf(&making, ca, "serverAuth,clientAuth", diag));
    TRY_OUT(result, add_names(arena, &making, node, diag));
    TRY_OUT(result, sign_it(&making, diag));
    TRY_OUT(result, write_pem(arena, &making, diag, out));
out:
    making_free(&making);
    return result;
}

status tls_cert_make_client(struct arena *arena, const struct tls_pair *ca, const char *name,
                            uint32_t days, uint64_t unix_s, struct diag *diag, struct tls_pair *out)
{
    struct making making = {.certificate = NULL};
    status result;
    TRY_OUT(result, begin(&making, name, unix_s, days, diag));
    TRY_OUT(result, make_leaf(&making, ca, "clientAuth", diag));
    TRY_OUT(result, sign_it(&making, diag));
    TRY_OUT(result, write_pem(arena, &making, diag, out));
out:
    making_free(&making);
    return result;
}

/* --- reading --- */

static struct str printed_name(struct arena *arena, const X509_NAME *name)
{
    struct str text = STR("");
    BIO *bio = BIO_new(BIO_s_mem());
    if (bio != NULL && X509_NAME_print_ex(bio, name, 0, XN_FLAG_RFC2253) >= 0)
        (void)is_ok(take_text(arena, bio, NULL, &text));
    (void)BIO_free(bio);
    return text;
}

static int64_t unix_of(const ASN1_TIME *time)
{
    int days = 0;
    int seconds = 0;
    ASN1_TIME *epoch = ASN1_TIME_set(NULL, 0);
    (void)ASN1_TIME_diff(&days, &seconds, epoch, time);
    ASN1_TIME_free(epoch);
    return (int64_t)days * DAY_S + seconds;
}

static struct str printed_alternative(struct arena *arena, const GENERAL_NAME *name)
{
    char text[INET6_ADDRSTRLEN] = "?";
    if (name->type == GEN_IPADD) {
        int size = ASN1_STRING_length(name->d.iPAddress);
        (void)inet_ntop(size == 4 ? AF_INET : AF_INET6, ASN1_STRING_get0_data(name->d.iPAddress),
                        text, sizeof(text));
        return arena_copy(arena, str_from(text));
    }
    if (name->type != GEN_URI && name->type != GEN_DNS)
        return STR("?");
    return (struct str){(const char *)ASN1_STRING_get0_data(name->d.ia5),
                        (size_t)ASN1_STRING_length(name->d.ia5)};
}

static struct str printed_alternatives(struct arena *arena, const X509 *certificate)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    struct str text = STR("");
    for (int i = 0; i < sk_GENERAL_NAME_num(names) && text.size < NAMES_MAX; i++) {
        struct str one = printed_alternative(arena, sk_GENERAL_NAME_value(names, i));
        text = arena_printf(arena, "%.*s%s%.*s", STR_ARG(text), i == 0 ? "" : ", ", STR_ARG(one));
    }
    GENERAL_NAMES_free(names);
    return text;
}

static struct str printed_key(struct arena *arena, const X509 *certificate)
{
    EVP_PKEY *key = X509_get0_pubkey(certificate);
    char group[32] = "";
    if (key == NULL)
        return STR("unknown");
    (void)EVP_PKEY_get_group_name(key, group, sizeof(group), NULL);
    return arena_printf(arena, "%s %d%s%s", EVP_PKEY_get0_type_name(key), EVP_PKEY_get_bits(key),
                        group[0] == 0 ? "" : " ", group);
}

static void describe(struct arena *arena, X509 *certificate, struct tls_cert_facts *out)
{
    unsigned char digest[EVP_MAX_MD_SIZE];
    unsigned digest_size = 0;
    const ASN1_INTEGER *serial = X509_get0_serialNumber(certificate);
    (void)X509_digest(certificate, EVP_sha256(), digest, &digest_size);
    *out = (struct tls_cert_facts){
        .subject = printed_name(arena, X509_get_subject_name(certificate)),
        .issuer = printed_name(arena, X509_get_issuer_name(certificate)),
        .serial =
            hex_encode(arena, ASN1_STRING_get0_data(serial), (size_t)ASN1_STRING_length(serial)),
        .fingerprint = hex_encode(arena, digest, digest_size),
        .key = printed_key(arena, certificate),
        .names = printed_alternatives(arena, certificate),
        .not_before_s = unix_of(X509_get0_notBefore(certificate)),
        .not_after_s = unix_of(X509_get0_notAfter(certificate)),
        .is_ca = X509_check_ca(certificate) == 1,
        .may_serve = X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0) == 1};
}

status tls_cert_read(struct arena *arena, struct str pem, size_t index, struct diag *diag,
                     struct tls_cert_facts *out)
{
    BIO *bio = reader_of(pem);
    X509 *certificate = NULL;
    if (bio == NULL)
        return FAIL(diag, NOMEM, "could not read a certificate");
    ERR_clear_error();
    for (size_t i = 0; i <= index; i++) {
        X509_free(certificate);
        certificate = PEM_read_bio_X509(bio, NULL, no_passphrase, NULL);
        if (certificate == NULL)
            break;
    }
    (void)BIO_free(bio);
    bool at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
    if (certificate == NULL && at_end)
        return FAIL(diag, NOT_FOUND, "there is no certificate in it, or none with number %zu",
                    index + 1);
    if (certificate == NULL)
        return FAIL(diag, INVALID, "cannot read it as a certificate: %s", why());
    describe(arena, certificate, out);
    X509_free(certificate);
    return OK;
}
