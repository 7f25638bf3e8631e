/* SPDX-License-Identifier: Apache-2.0 */
/*
 * jwt_claims.c - whether a token is meant for tarn, and whose it is.
 *
 * C1  A token's groups are complete, or the identity says why they may not be. A group that was
 *     dropped in silence would take its forbids with it.
 */
#include "server/auth/jwt.h"

#include <inttypes.h>

#define TIME_S_MAX ((double)INT64_C(253402300799)) /* the end of the year 9999 */

/* --- claims --- */

static bool is_text(const struct json *value, const char *wanted)
{
    struct str text;
    return json_as_str(value, &text) && str_is(text, wanted);
}

/* Cognito writes truth values as texts. */
static bool is_truth(const struct json *value, bool wanted)
{
    bool flag = false;
    return json_as_bool(value, &flag) ? flag == wanted : is_text(value, wanted ? "true" : "false");
}

/* A dot leads into an object or belongs to a name, as in "kubernetes.io.namespace". At each level
 * the longest name wins. *out_is_blocked: something that is no object lies on the way. */
static const struct json *follow(const struct json *object, struct str path, bool *out_is_blocked)
{
    struct str name = path;
    *out_is_blocked = false;
    while (true) {
        const struct json *value = json_get_str(object, name);
        if (name.size == path.size && value != NULL)
            return value;
        if (json_is(value, JSON_OBJECT)) {
            object = value;
            name = path = str_from_pos(path, name.size + 1);
            continue;
        }
        *out_is_blocked |= value != NULL;
        ptrdiff_t dot = str_rfind(name, '.');
        if (dot < 0)
            return NULL;
        name.size = (size_t)dot;
    }
}

static const struct json *find_claim(const struct jwt *jwt, struct str path)
{
    bool is_blocked = false;
    return follow(jwt->claims, path, &is_blocked);
}

static bool has_claim(const struct jwt *jwt, const char *name)
{
    return json_get(jwt->claims, name) != NULL;
}

/* --- the kind of a token --- */

/* RFC 7515, section 4.1.9 */
static bool has_type(const struct jwt *jwt, const char *wanted)
{
    const struct str prefix = STR("application/");
    struct str type = jwt->type;
    if (type.size > prefix.size && str_eq_nocase(str_slice(type, 0, prefix.size), prefix))
        type = str_from_pos(type, prefix.size);
    return str_eq_nocase(type, str_from(wanted));
}

/* Cognito says it in token_use, and Keycloak in a claim typ. Elsewhere the claims of a login show
 * it, unless there is a scope. */
static bool is_id_token(const struct jwt *jwt)
{
    const struct json *use = json_get(jwt->claims, "token_use");
    const struct json *type = json_get(jwt->claims, "typ");
    if (is_text(use, "id") || is_text(type, "ID") || has_type(jwt, "id_token+jwt"))
        return true;
    if (has_type(jwt, "at+jwt") || is_text(use, "access") || is_text(type, "Bearer") ||
        has_claim(jwt, "scope") || has_claim(jwt, "scp"))
        return false;
    return has_claim(jwt, "nonce") || has_claim(jwt, "at_hash") || has_claim(jwt, "c_hash");
}

static status check_kind(const struct jwt *jwt, const struct jwt_rules *rules, struct diag *diag)
{
    const struct json *type = json_get(jwt->claims, "typ");
    bool is_plain = jwt->type.size == 0 || has_type(jwt, "jwt") || has_type(jwt, "jose") ||
                    has_type(jwt, "id_token+jwt");
    if (rules->kinds == JWT_TYPED_ACCESS && !has_type(jwt, "at+jwt"))
        return FAIL(diag, UNAUTHENTICATED, "the token's type (typ) is not at+jwt");
    if ((!is_plain && !has_type(jwt, "at+jwt")) || is_text(type, "Refresh") ||
        is_text(type, "Offline") || is_text(type, "Logout"))
        return FAIL(diag, UNAUTHENTICATED,
                    "the token's type (typ) is not the type of an access token");
    if (rules->kinds != JWT_ID_TOO && is_id_token(jwt))
        return FAIL(diag, UNAUTHENTICATED,
                    "this is an ID token; send the access token, or give the issuer %s the option "
                    "token-type=id",
                    rules->name);
    return OK;
}

/* --- audience and times --- */

static bool has_text(const struct json *claim, const char *wanted)
{
    const struct json *item = NULL;
    if (!json_is(claim, JSON_ARRAY))
        return is_text(claim, wanted);
    for (struct json_iter iter = json_iter(claim); json_next(&iter, NULL, &item);) {
        if (is_text(item, wanted))
            return true;
    }
    return false;
}

/* The access tokens of Cognito have no audience, and name their client instead. */
static status check_audience(const struct jwt *jwt, const struct jwt_rules *rules,
                             struct diag *diag)
{
    bool is_by_client =
        !has_claim(jwt, "aud") && is_text(json_get(jwt->claims, "token_use"), "access");
    const struct json *claim = json_get(jwt->claims, is_by_client ? "client_id" : "aud");
    for (size_t i = 0; i < rules->audiences.count; i++)
        if (has_text(claim, rules->audiences.items[i]))
            return OK;
    return FAIL(diag, UNAUTHENTICATED, "the token's audience (%s) does not include '%s'%s",
                is_by_client ? "client_id" : "aud", rules->audiences.items[0],
                rules->audiences.count > 1 ? " or another audience of its issuer" : "");
}

/* A time is a number of seconds, which may have a fraction. */
static bool read_time(const struct json *value, uint64_t *out_ms)
{
    double seconds = 0;
    if (!json_as_double(value, &seconds))
        return false;
    *out_ms = seconds <= 0 ? 0 : (uint64_t)((seconds < TIME_S_MAX ? seconds : TIME_S_MAX) * 1000);
    return true;
}

static status check_times(const struct jwt *jwt, const struct jwt_rules *rules, uint64_t now_ms,
                          struct diag *diag, uint64_t *out_expires_ms)
{
    uint64_t expires_ms = 0;
    uint64_t begins_ms = 0;
    const struct json *begins = json_get(jwt->claims, "nbf");
    if (!read_time(json_get(jwt->claims, "exp"), &expires_ms))
        return FAIL(diag, UNAUTHENTICATED, "the token has no time of expiry (exp)");
    if (now_ms >= expires_ms + rules->leeway_ms)
        return FAIL(diag, UNAUTHENTICATED, "the token expired %" PRIu64 " s ago",
                    (now_ms - expires_ms) / 1000);
    if (begins != NULL && !read_time(begins, &begins_ms))
        return FAIL(diag, UNAUTHENTICATED, "the token's start (nbf) is no number");
    if (now_ms + rules->leeway_ms < begins_ms)
        return FAIL(diag, UNAUTHENTICATED, "the token is not valid for another %" PRIu64 " s (nbf)",
                    (begins_ms - now_ms) / 1000);
    *out_expires_ms = expires_ms + rules->leeway_ms;
    return OK;
}

/* --- required claims --- */

struct str jwt_required_claim(const char *item)
{
    return str_trim((struct str){item, strcspn(item, "=")});
}

struct str jwt_required_value(const char *item)
{
    return str_trim(str_from_pos(str_from(item), strcspn(item, "=") + 1));
}

static bool text_fits(struct str text, struct str wanted)
{
    return str_ends(wanted, STR("*")) ? str_starts(text, str_slice(wanted, 0, wanted.size - 1))
                                      : str_eq(text, wanted);
}

static bool value_fits(const struct json *value, struct str wanted, bool has_words)
{
    struct str text;
    int64_t number = 0;
    int64_t wanted_number = 0;
    bool flag = false;
    if (json_as_bool(value, &flag))
        return str_is(wanted, flag ? "true" : "false");
    if (json_as_i64(value, &number))
        return str_to_i64(wanted, &wanted_number) && number == wanted_number;
    if (!json_as_str(value, &text))
        return false;
    for (struct str rest = text, word; has_words && rest.size > 0 && str_split(&rest, ' ', &word);)
        if (text_fits(word, wanted))
            return true;
    return text_fits(text, wanted);
}

static bool is_met(const struct jwt *jwt, const char *required)
{
    struct str name = jwt_required_claim(required);
    struct str wanted = jwt_required_value(required);
    const struct json *claim = find_claim(jwt, name);
    const struct json *item = NULL;
    if (!json_is(claim, JSON_ARRAY))
        return value_fits(claim, wanted, str_is(name, "scope") || str_is(name, "scp"));
    for (struct json_iter iter = json_iter(claim); json_next(&iter, NULL, &item);)
        if (value_fits(item, wanted, false))
            return true;
    return false;
}

/* With many providers a user can enter any address. xms_edov is Entra ID's claim for it. */
static status check_address(const struct jwt *jwt, struct str claim, struct diag *diag)
{
    static const char *const proofs[] = {"email_verified", "xms_edov"};
    for (size_t i = 0; i < COUNTOF(proofs) && str_is(claim, "email"); i++)
        if (has_claim(jwt, proofs[i]) && !is_truth(json_get(jwt->claims, proofs[i]), true))
            return FAIL(diag, UNAUTHENTICATED,
                        "the provider has not verified the token's address (%s)", proofs[i]);
    return OK;
}

/* The message does not have the values, since anybody can get it. */
static status check_required(const struct jwt *jwt, const struct jwt_texts *required,
                             struct diag *diag)
{
    for (size_t i = 0; i < required->count; i++) {
        struct str claim = jwt_required_claim(required->items[i]);
        bool has_value = false;
        for (size_t k = 0; k < required->count && !has_value; k++)
            has_value = str_eq(claim, jwt_required_claim(required->items[k])) &&
                        is_met(jwt, required->items[k]);
        if (!has_value)
            return FAIL(diag, UNAUTHENTICATED,
                        "the token's claim %.*s does not have a value that this server requires",
                        STR_ARG(claim));
        TRY(check_address(jwt, claim, diag));
    }
    return OK;
}

status jwt_check_claims(const struct jwt *jwt, const struct jwt_rules *rules, uint64_t now_ms,
                        struct diag *diag, uint64_t *out_expires_ms)
{
    TRY(check_kind(jwt, rules, diag));
    TRY(check_audience(jwt, rules, diag));
    TRY(check_required(jwt, &rules->required, diag));
    return check_times(jwt, rules, now_ms, diag, out_expires_ms);
}

/* --- names --- */

static bool is_name(struct str text, const struct jwt_rules *rules)
{
    return strlen(rules->name) + 1 + text.size <= JWT_NAME_MAX && jwt_is_plain_text(text);
}

static bool as_name(const struct json *value, const struct jwt_rules *rules, struct str *out)
{
    return json_as_str(value, out) && is_name(*out, rules);
}

static status qualify(const struct jwt_rules *rules, struct str name, struct arena *arena,
                      struct diag *diag, struct str *out)
{
    return TEXT_PRINTF(arena, *out, diag, "%s~%.*s", rules->name, STR_ARG(name));
}

/* A claim that is there and cannot be a name does not give way to the next one: its user would
 * have two names, and the forbids of only one. */
static status read_user(const struct jwt *jwt, const struct jwt_rules *rules, struct arena *arena,
                        struct diag *diag, struct str *out)
{
    const struct jwt_texts *claims = &rules->subject_claims;
    struct str subject;
    size_t at = 0;
    while (at + 1 < claims->count && find_claim(jwt, str_from(claims->items[at])) == NULL)
        at++;
    struct str claim = str_from(claims->items[at]);
    if (!as_name(find_claim(jwt, claim), rules, &subject))
        return FAIL(diag, UNAUTHENTICATED,
                    "the token's subject (%.*s) must be a text of 1 to %zu bytes without control "
                    "characters",
                    STR_ARG(claim), JWT_NAME_MAX - 1 - strlen(rules->name));
    TRY(check_address(jwt, claim, diag));
    return qualify(rules, subject, arena, diag, out);
}

/* OpenID Connect Core, section 5.6.2: the claim is to be had elsewhere. */
static bool is_elsewhere(const struct jwt *jwt, struct str path)
{
    const struct json *names = json_get(jwt->claims, "_claim_names");
    bool is_blocked = false;
    return names != NULL &&
           (!json_is(names, JSON_OBJECT) || follow(names, path, &is_blocked) != NULL || is_blocked);
}

/* Entra ID's marks for too many groups. It can also put groups into another claim than `groups`. */
static bool has_overage(const struct jwt *jwt)
{
    return is_elsewhere(jwt, STR("groups")) || has_claim(jwt, "groups:src1") ||
           (has_claim(jwt, "hasgroups") && !is_truth(json_get(jwt->claims, "hasgroups"), false));
}

static bool may_be_a_list(struct str text)
{
    return str_starts(text, STR("[")) || str_find(text, ',') >= 0 || str_find(text, ';') >= 0 ||
           str_find(text, ' ') >= 0;
}

/* Zitadel sends {"GROUP": {"ORGANIZATION": "DOMAIN"}}. The keys of other objects, such as
 * Keycloak's {"roles": [...]}, are no groups. */
static bool has_groups_as_keys(const struct json *claim)
{
    const struct json *value, *part;
    bool is_so = json_is(claim, JSON_OBJECT);
    for (struct json_iter iter = json_iter(claim); is_so && json_next(&iter, NULL, &value);) {
        is_so = json_is(value, JSON_OBJECT);
        for (struct json_iter inner = json_iter(value); is_so && json_next(&inner, NULL, &part);)
            is_so = json_is(part, JSON_STRING);
    }
    return is_so;
}

/* C1. Empty: there is no doubt about the claim as a whole. */
static struct str doubt_about(const struct jwt *jwt, const struct jwt_rules *rules)
{
    struct str path = str_from(rules->groups_claim);
    struct str text;
    bool is_blocked = false;
    const struct json *claim = follow(jwt->claims, path, &is_blocked);
    if (is_elsewhere(jwt, path) || ((claim == NULL || str_is(path, "groups")) && has_overage(jwt)))
        return STR("the provider has left the groups out of the token, as Entra ID does above 200");
    if (claim == NULL && !is_blocked)
        return rules->always_lists_groups ? STR("the token has no claim with groups") : STR("");
    if (json_as_str(claim, &text))
        return may_be_a_list(text) ? STR("the token has its groups in one text, not in a list")
                                   : STR("");
    return json_is(claim, JSON_ARRAY) || has_groups_as_keys(claim)
               ? STR("")
               : STR("the token's claim with groups is no list of texts");
}

/* Some providers write a single group as a text instead of a list. */
static status read_groups(const struct jwt *jwt, const struct jwt_rules *rules, struct arena *arena,
                          struct diag *diag, struct oidc_identity *identity)
{
    const struct json *claim = find_claim(jwt, str_from(rules->groups_claim));
    const struct json *item = NULL;
    struct str name;
    bool has_keys = has_groups_as_keys(claim), is_list = has_keys || json_is(claim, JSON_ARRAY);
    size_t listed = is_list ? json_size(claim) : claim != NULL ? 1 : 0;
    size_t count = 0;
    if (listed > JWT_GROUPS_MAX)
        return FAIL(diag, UNAUTHENTICATED, "the token lists %zu groups; the limit is %d", listed,
                    JWT_GROUPS_MAX);
    struct str *groups = ARENA_ARRAY(arena, struct str, listed + 1);
    if (groups == NULL)
        return NO_MEMORY(diag);
    if (as_name(claim, rules, &name))
        TRY(qualify(rules, name, arena, diag, &groups[count++]));
    for (struct json_iter iter = json_iter(is_list ? claim : NULL);
         json_next(&iter, &name, &item);) {
        if (has_keys ? is_name(name, rules) : as_name(item, rules, &name))
            TRY(qualify(rules, name, arena, diag, &groups[count++]));
    }
    identity->groups = groups;
    identity->group_count = count;
    identity->unknown_groups = doubt_about(jwt, rules);
    /* Report skipped groups, since a rule may forbid something to their members (C1). */
    if (identity->unknown_groups.size == 0 && count < listed)
        identity->unknown_groups =
            STR("a group in the token is empty, too long, no text, or has control characters");
    return OK;
}

status jwt_read_names(const struct jwt *jwt, const struct jwt_rules *rules, struct arena *arena,
                      struct diag *diag, struct oidc_identity *out)
{
    struct oidc_identity identity = *out;
    TRY(read_user(jwt, rules, arena, diag, &identity.user));
    TRY(read_groups(jwt, rules, arena, diag, &identity));
    *out = identity;
    return OK;
}
