/* SPDX-License-Identifier: Apache-2.0 */
/*
 * jwt_fuzz.c - the input as a token, as a setting, and as four lines: a header, claims, a key set
 * and a signature. The lines are encoded here, so that a change of the input is a change of JSON.
 */
#include "base/base64.h"
#include "server/auth/jwks.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void assert_name(struct str name)
{
    ASSERT(str_starts(name, STR("corp~")) && name.size > 5 && name.size <= JWT_NAME_MAX);
    ASSERT(str_is_utf8(name) && str_find(name, '\0') < 0 && str_find(name, '\n') < 0);
}

static void read_token(struct str token, const struct jwks *keys, struct arena *arena)
{
    static const struct jwt_rules rules = {.name = "corp",
                                           .audiences = {{"tarn", "api://tarn"}, 2},
                                           .subject_claims = {{"email", "sub"}, 2},
                                           .groups_claim = "a.b.groups",
                                           .leeway_ms = 60000};
    struct jwt_rules strict = rules;
    const uint64_t now_ms = UINT64_C(1800000000000);
    uint64_t expires_ms = 0;
    struct oidc_identity identity = {.group_count = 0};
    struct diag diag = {.count = 0};
    struct jwt jwt;
    if (!is_ok(jwt_parse(token, arena, &diag, &jwt)))
        return;
    if (is_ok(jwt_check_claims(&jwt, &rules, now_ms, &diag, &expires_ms)))
        ASSERT(expires_ms > now_ms);
    strict.required = (struct jwt_texts){{"scope=a*", "a.b.c=1", "a.b.c=true", "email=x"}, 4};
    if (is_ok(jwt_check_claims(&jwt, &strict, now_ms, NULL, &expires_ms)))
        ASSERT(json_get(jwt.claims, "scope") != NULL && json_get(jwt.claims, "email") != NULL);
    if (keys != NULL && is_ok(jwks_check_signature(keys, &jwt, &diag)))
        ASSERT(jwks_has_key(keys, &jwt));
    if (!is_ok(jwt_read_names(&jwt, &rules, arena, &diag, &identity)))
        return;
    assert_name(identity.user);
    ASSERT(identity.group_count <= JWT_GROUPS_MAX);
    const struct json *listed = json_get(jwt.claims, rules.groups_claim);
    if (listed != NULL && identity.unknown_groups.size == 0)
        ASSERT(identity.group_count == (json_is(listed, JSON_ARRAY) ? json_size(listed) : 1));
    for (size_t i = 0; i < identity.group_count; i++)
        assert_name(identity.groups[i]);
}

static void read_lines(struct str input, struct arena *arena)
{
    struct str lines[4] = {STR(""), STR(""), STR(""), STR("")};
    struct json_limits limits = json_limits_request();
    const struct json *document = NULL;
    struct jwks *keys = NULL;
    for (size_t i = 0; i < COUNTOF(lines); i++)
        (void)str_split(&input, '\n', &lines[i]);
    if (is_ok(json_parse(arena, lines[2], &limits, NULL, &document)) &&
        is_ok(jwks_create(document, NULL, &keys)))
        ASSERT(jwks_count(keys) <= JWKS_KEYS_MAX);
    struct str header = base64url_encode(arena, lines[0].data, lines[0].size);
    struct str claims = base64url_encode(arena, lines[1].data, lines[1].size);
    read_token(
        arena_printf(arena, "%.*s.%.*s.%.*s", STR_ARG(header), STR_ARG(claims), STR_ARG(lines[3])),
        keys, arena);
    jwks_destroy(keys);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    if (size > 4 * JWT_SIZE_MAX)
        return 0;
    arena_init(&arena, allocator_heap(), 16 << 20);
    struct str input = arena_copy(&arena, (struct str){(const char *)data, size});
    read_token(input, NULL, &arena);
    read_lines(input, &arena);
    status checked = oidc_setting_check(input.data, NULL);
    ASSERT(is_ok(checked) || checked.code == STATUS_INVALID);
    arena_deinit(&arena);
    return 0;
}
