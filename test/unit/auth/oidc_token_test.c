/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oidc_token_test.c - which tokens are accepted, and who their holders are.
 */
#include "stand_in.h"

#include <openssl/ec.h>
#include <openssl/rsa.h>

static EVP_PKEY *rsa, *weak_rsa, *p256, *other_p256, *p384, *ed25519;

/* Each key has the id "k". */
static void trust_key(struct stand_in *s, EVP_PKEY *key, const char *members, const char *options)
{
    stand_in_publish(s, stand_in_jwk(s, key, stand_in_text(s, "'kid':'k'%s", members)));
    stand_in_trust(s, options);
}

static struct str signed_by(struct stand_in *s, EVP_PKEY *key, const char *algorithm)
{
    return stand_in_sign(s, key, algorithm, stand_in_text(s, "{'alg':'%s','kid':'k'}", algorithm),
                         stand_in_claims(s));
}

static struct str with_header(struct stand_in *s, const char *header)
{
    return stand_in_sign(s, p256, "ES256", header, stand_in_claims(s));
}

static struct str with_claims(struct stand_in *s, const char *claims)
{
    return stand_in_sign(s, p256, "ES256", "{'alg':'ES256'}",
                         stand_in_text(s, "{'iss':'%s',%s}", s->url, claims));
}

static struct str with_names(struct stand_in *s, const char *claims)
{
    return with_claims(s, stand_in_text(s, "'aud':'tarn','exp':1800000100,%s", claims));
}

static struct str with_times(struct stand_in *s, const char *claims)
{
    return with_claims(s, stand_in_text(s, "'aud':'tarn','sub':'etl',%s", claims));
}

/* The user and the groups, with blanks between them. */
static const char *names_of(struct stand_in *s, struct str token)
{
    assert_accepted(s, token);
    const char *text = stand_in_text(s, "%.*s", STR_ARG(s->identity.user));
    for (size_t i = 0; i < s->identity.group_count; i++)
        text = stand_in_text(s, "%s %.*s", text, STR_ARG(s->identity.groups[i]));
    return text;
}

static struct str with_changed_signature(struct stand_in *s, struct str token)
{
    struct str copy = arena_copy(&s->arena, token);
    char *at = (char *)(uintptr_t)copy.data + copy.size - 10;
    *at = *at == 'A' ? 'B' : 'A';
    return copy;
}

static void each_algorithm_accepts_only_its_signature(void **state)
{
    struct stand_in *s = *state;
    const struct {
        const char *name;
        EVP_PKEY *key;
    } cases[] = {{"RS256", rsa},  {"RS384", rsa},  {"RS512", rsa},
                 {"PS256", rsa},  {"PS384", rsa},  {"PS512", rsa},
                 {"ES256", p256}, {"ES384", p384}, {"EdDSA", ed25519}};
    for (size_t i = 0; i < COUNTOF(cases); i++) {
        trust_key(s, cases[i].key, "", "");
        struct str token = signed_by(s, cases[i].key, cases[i].name);
        assert_string_equal(names_of(s, token), "corp~etl");
        assert_refused(s, with_changed_signature(s, token), "signature is wrong");
        assert_refused(s, with_changed_signature(s, token), "signature is wrong");
        assert_refused(s, str_slice(token, 0, token.size - 4), "signature is wrong");
        assert_refused(s, str_slice(token, 0, (size_t)str_rfind(token, '.') + 1), "is wrong");
    }
}

static void a_signature_covers_the_claims(void **state)
{
    struct stand_in *s = *state;
    trust_key(s, p256, "", "");
    struct str own = with_names(s, "'sub':'etl'");
    struct str other = with_names(s, "'sub':'admin'");
    assert_accepted(s, own);
    const char *mixed = stand_in_text(s, "%.*s%s", (int)str_rfind(other, '.'), other.data,
                                      own.data + str_rfind(own, '.'));
    assert_refused(s, str_from(mixed), "signature is wrong");
}

static void headers_are_checked(void **state)
{
    struct stand_in *s = *state;
    trust_key(s, p256, "", "");
    assert_accepted(s, with_header(s, "{'alg':'ES256','typ':'at+jwt'}"));
    assert_refused(s, with_header(s, "{'alg':'none'}"), "algorithm is not one of");
    assert_refused(s, with_header(s, "{'alg':'HS256','kid':'k'}"), "algorithm is not one of");
    assert_refused(s, with_header(s, "{'alg':'es256'}"), "algorithm is not one of");
    assert_refused(s, with_header(s, "{}"), "algorithm is not one of");
    assert_refused(s, with_header(s, "{'alg':'ES256','crit':['b64']}"), "(crit)");
    assert_refused(s, with_header(s, "{'alg':'ES256','kid':1}"), "(kid) is no text");
    assert_refused(s, with_header(s, "{'alg':'ES256','kid':'other'}"), "no usable key");
    assert_refused(s, with_header(s, "{'alg':'none','alg':'ES256'}"), "header is malformed");
    assert_refused(s, with_header(s, "[]"), "header is malformed");
}

static void a_token_cannot_bring_its_key(void **state)
{
    struct stand_in *s = *state;
    const char *file = stand_in_write_file(
        s, "keys", stand_in_text(s, "{'keys':[%s]}", stand_in_jwk(s, p256, "'kid':'k'")));
    trust_key(s, other_p256, "", stand_in_text(s, ",jwks=%s", file));
    const char *header =
        stand_in_text(s, "{'alg':'ES256','jwk':%s,'jku':'%s/keys','x5u':'%s/keys'}",
                      stand_in_jwk(s, other_p256, "'kid':'k'"), s->url, s->url);
    assert_refused(s, stand_in_sign(s, other_p256, "ES256", header, stand_in_claims(s)),
                   "is wrong");
    assert_int_equal(s->keys_count, 0);
}

static void the_key_must_fit_the_algorithm(void **state)
{
    struct stand_in *s = *state;
    trust_key(s, p384, "", "");
    assert_refused(s, signed_by(s, p384, "ES256"), "not for the algorithm ES256");
    assert_refused(s, signed_by(s, rsa, "RS256"), "not for the algorithm RS256");
    trust_key(s, rsa, ",'alg':'RS256','use':'sig','key_ops':['verify']", "");
    assert_accepted(s, signed_by(s, rsa, "RS256"));
    assert_refused(s, signed_by(s, rsa, "PS256"), "not for the algorithm PS256");
    assert_refused(s, stand_in_sign(s, rsa, "PS256", "{'alg':'RS256'}", stand_in_claims(s)),
                   "signature is wrong");
}

static void unfit_keys_are_left_out(void **state)
{
    struct stand_in *s = *state;
    trust_key(s, rsa, ",'use':'enc'", "");
    assert_refused(s, signed_by(s, rsa, "RS256"), "no usable key");
    trust_key(s, rsa, ",'key_ops':['encrypt']", "");
    assert_refused(s, signed_by(s, rsa, "RS256"), "no usable key");
    trust_key(s, weak_rsa, "", "");
    assert_refused(s, signed_by(s, weak_rsa, "RS256"), "no usable key");
    const char *ones = stand_in_text(s, "%01368d", 0); /* 8208 bits */
    memset((char *)(uintptr_t)ones, '_', strlen(ones));
    stand_in_publish(s, stand_in_text(s,
                                      "{'kid':'k','kty':'RSA','n':'%s','e':'AQAB'},"
                                      "{'kid':'k','kty':'RSA','n':'%.344s','e':'AQ'},"
                                      "{'kid':'k','kty':'EC','crv':'P-256','x':'AQ','y':'AQ'},"
                                      "{'kid':'k','kty':'OKP','crv':'Ed25519','x':'AQ'},"
                                      "{'kid':'k','kty':'oct','k':'AQ'},7,%s",
                                      ones, ones, stand_in_jwk(s, p256, "'kid':'good'")));
    stand_in_trust(s, "");
    assert_refused(s, signed_by(s, rsa, "RS256"), "no usable key");
    assert_accepted(s, with_header(s, "{'alg':'ES256','kid':'good'}"));
}

static void other_texts_are_no_tokens(void **state)
{
    static const char *const texts[] = {"", "secret", "a.b", "a.b.c.d.e", "a b.c.d", "e30=.e30.a"};
    struct stand_in *s = *state;
    trust_key(s, p256, "", "");
    for (size_t i = 0; i < COUNTOF(texts); i++)
        assert_refused(s, str_from(texts[i]), "nor a signed JWT");
    assert_refused(s, STR(".."), "header is malformed");
    assert_refused(s, with_claims(s, "'secret"), "payload is malformed");
    assert_null(strstr(diag_message(&s->diag, 0), "secret"));
    assert_refused(s, with_names(s, stand_in_text(s, "'sub':'a','b':'%012300d'", 0)),
                   "16384 bytes");
    assert_accepted(s, with_names(s, stand_in_text(s, "'sub':'a','b':'%012000d'", 0)));
}

static void issuer_and_audience_must_be_exact(void **state)
{
    struct stand_in *s = *state;
    trust_key(s, p256, "", "");
    assert_refused(s, with_claims(s, "'exp':1800000100,'sub':'a'"), "(aud)");
    assert_refused(s, with_claims(s, "'exp':1800000100,'sub':'a','aud':'tarn2'"), "(aud)");
    assert_refused(s, with_claims(s, "'exp':1800000100,'sub':'a','aud':['x',['tarn']]"), "(aud)");
    assert_refused(s, with_claims(s, "'exp':1800000100,'sub':'a','aud':{'a':'tarn'}"), "(aud)");
    assert_int_equal(s->discovery_count, 0);
    assert_accepted(s, with_claims(s, "'exp':1800000100,'sub':'a','aud':['x',1,'tarn']"));
    assert_refused(s, stand_in_sign(s, p256, "ES256", "{'alg':'ES256'}", "{}"), "no issuer");
    s->url = stand_in_text(s, "%s/", s->url);
    assert_refused(s, signed_by(s, p256, "ES256"), "is not in the setting oidc");
}

static void times_are_checked_with_a_leeway(void **state)
{
    struct stand_in *s = *state;
    trust_key(s, p256, "", "");
    assert_refused(s, with_times(s, "'iat':1800000000"), "(exp)");
    assert_refused(s, with_times(s, "'exp':'1800000100'"), "(exp)");
    assert_refused(s, with_times(s, "'exp':-1"), "expired");
    assert_refused(s, with_times(s, "'exp':1799999940"), "expired 60 s ago");
    assert_accepted(s, with_times(s, "'exp':1799999941"));
    assert_accepted(s, with_times(s, "'exp':1e300"));
    assert_accepted(s, with_times(s, "'exp':1800000100,'nbf':1800000060"));
    assert_int_equal(s->identity.expires_ms, UINT64_C(1800000160000));
    assert_refused(s, with_times(s, "'exp':1800000100,'nbf':1800000061"), "another 61 s");
    assert_refused(s, with_times(s, "'exp':1800000100,'nbf':'now'"), "(nbf) is no number");
}

static void a_verified_token_still_expires(void **state)
{
    struct stand_in *s = *state;
    trust_key(s, p256, "", ",leeway=0");
    struct str token = with_times(s, "'exp':1800000001.5");
    assert_accepted(s, token);
    s->elapsed_ms = 1499;
    assert_accepted(s, token);
    s->elapsed_ms = 1500;
    assert_refused(s, token, "expired");
}

static void a_bad_subject_refuses_the_token(void **state)
{
    static const char *const claims[] = {"'name':'a'",       "'sub':''",        "'sub':7",
                                         "'sub':'a\\n'",     "'sub':'\\u007f'", "'sub':'a\\u0085'",
                                         "'sub':'a\\u0000b'"};
    struct stand_in *s = *state;
    trust_key(s, p256, "", "");
    for (size_t i = 0; i < COUNTOF(claims); i++)
        assert_refused(s, with_names(s, claims[i]), "subject (sub)");
    assert_refused(s, with_names(s, stand_in_text(s, "'sub':'%0246d'", 0)), "1 to 245 bytes");
    assert_accepted(s, with_names(s, stand_in_text(s, "'sub':'%0245d'", 0)));
    assert_int_equal(s->identity.user.size, 250);
    assert_string_equal(names_of(s, with_names(s, "'sub':'\\u00a7 \\u00c4'")), "corp~§ Ä");
}

static void bad_groups_are_skipped(void **state)
{
    struct stand_in *s = *state;
    trust_key(s, p256, "", "");
    const char *claims =
        stand_in_text(s, "'sub':'u','groups':['/a',7,'','\\t','%0246d',['x'],'b']", 0);
    assert_string_equal(names_of(s, with_names(s, claims)), "corp~u corp~/a corp~b");
    assert_string_equal(names_of(s, with_names(s, "'sub':'u','groups':'a'")), "corp~u corp~a");
    assert_string_equal(names_of(s, with_names(s, "'sub':'u','groups':{'a':'b'}")), "corp~u");
    const char *groups = "'g'";
    for (int i = 0; i < 9; i++)
        groups = stand_in_text(s, "%s,%s", groups, groups);
    assert_accepted(s, with_names(s, stand_in_text(s, "'sub':'u','groups':[%s]", groups)));
    assert_int_equal(s->identity.group_count, 512);
    assert_refused(s, with_names(s, stand_in_text(s, "'sub':'u','groups':[%s,'g']", groups)),
                   "513 groups");
}

static void claims_are_found_by_path_or_by_name(void **state)
{
    struct stand_in *s = *state;
    trust_key(s, p256, "", ",subject-claim=oid,groups-claim=realm_access.roles");
    assert_string_equal(
        names_of(s, with_names(s, "'sub':'x','oid':'u','realm_access':{'roles':['a']}")),
        "corp~u corp~a");
    assert_string_equal(names_of(s, with_names(s, "'oid':'u','realm_access.roles':['b']")),
                        "corp~u corp~b");
    assert_string_equal(names_of(s, with_names(s, "'oid':'u','realm_access':['c']")), "corp~u");
    trust_key(s, p256, "", ",groups-claim=kubernetes.io.namespace");
    assert_string_equal(names_of(s, with_names(s, "'sub':'system:serviceaccount:shop:etl',"
                                                  "'kubernetes.io':{'namespace':'shop'}")),
                        "corp~system:serviceaccount:shop:etl corp~shop");
}

static void a_small_arena_is_no_refusal(void **state)
{
    struct stand_in *s = *state;
    trust_key(s, p256, "", "");
    struct str token = with_names(s, stand_in_text(s, "'sub':'u','groups':['a'],'b':'%09000d'", 0));
    assert_accepted(s, token);
    int32_t code = STATUS_NOMEM;
    for (size_t budget = 64; code == STATUS_NOMEM; budget += 512) {
        struct arena arena;
        arena_init(&arena, allocator_heap(), budget);
        code = oidc_verify(s->oidc, token, &arena, NULL, &s->identity).code;
        arena_deinit(&arena);
    }
    assert_int_equal(code, STATUS_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STAND_IN_TEST(each_algorithm_accepts_only_its_signature),
        STAND_IN_TEST(a_signature_covers_the_claims),
        STAND_IN_TEST(headers_are_checked),
        STAND_IN_TEST(a_token_cannot_bring_its_key),
        STAND_IN_TEST(the_key_must_fit_the_algorithm),
        STAND_IN_TEST(unfit_keys_are_left_out),
        STAND_IN_TEST(other_texts_are_no_tokens),
        STAND_IN_TEST(issuer_and_audience_must_be_exact),
        STAND_IN_TEST(times_are_checked_with_a_leeway),
        STAND_IN_TEST(a_verified_token_still_expires),
        STAND_IN_TEST(a_bad_subject_refuses_the_token),
        STAND_IN_TEST(bad_groups_are_skipped),
        STAND_IN_TEST(claims_are_found_by_path_or_by_name),
        STAND_IN_TEST(a_small_arena_is_no_refusal),
    };
    EVP_PKEY *keys[] = {
        rsa = EVP_RSA_gen(2048),    weak_rsa = EVP_RSA_gen(1024),
        p256 = EVP_EC_gen("P-256"), other_p256 = EVP_EC_gen("P-256"),
        p384 = EVP_EC_gen("P-384"), ed25519 = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519")};
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    for (size_t i = 0; i < COUNTOF(keys); i++)
        EVP_PKEY_free(keys[i]);
    return failed;
}
