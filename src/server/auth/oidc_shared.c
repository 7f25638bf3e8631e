/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oidc_shared.c - issuers that all the world shares. Anybody can get a token from them, often with
 * an audience of its choice, and would have what is granted to `everyone`.
 */
#include "server/auth/oidc_internal.h"

#define GOOGLE "accounts.google.com"
#define ENTRA "login.microsoftonline.com/"

static const struct shared {
    const char *place;  /* the URL without its scheme and a final slash */
    const char *claims; /* with one of these a token shows whose it is */
    const char *remedy;
} shared[] = {
    {"token.actions.githubusercontent.com",
     "repository_owner_id repository_owner repository_id repository enterprise_id enterprise sub "
     "workflow_ref",
     "add require=repository_owner_id=ID (docs/reference/providers.md)"},
    {GOOGLE, "hd email sub", "add require=hd=DOMAIN (docs/reference/providers.md)"},
    {"gitlab.com", "namespace_id namespace_path project_id project_path groups_direct sub",
     "add require=namespace_id=ID"},
    {"app.terraform.io", "terraform_organization_id terraform_organization_name sub",
     "add require=terraform_organization_id=ID"},
    {"agent.buildkite.com", "organization_id organization_slug sub",
     "add require=organization_slug=NAME"},
    {"appleid.apple.com", "email sub", "add require=sub=ID"},
    /* The tenant of all personal accounts of Microsoft. */
    {ENTRA "9188040d-6c67-4c5b-b112-36a304b66dad/v2.0", "oid sub", "add require=oid=ID"},
    {ENTRA "consumers/v2.0", "oid sub", "add require=oid=ID"},
    {ENTRA "common", "tid", "use the URL of your tenant (docs/reference/providers.md)"},
    {ENTRA "{tenantid}/v2.0", "tid", "use the URL of your tenant (docs/reference/providers.md)"},
    {"sts.windows.net/common", "tid", "use the URL of your tenant (docs/reference/providers.md)"},
};
static const struct shared all_tenants = {
    "", "tid", "add require=tid=TENANT_ID for each tenant, or use the URL of your tenant"};

static struct str place_of(const char *url)
{
    const char *behind = strstr(url, "://");
    struct str place = str_from(behind != NULL ? behind + 3 : url);
    return str_ends(place, STR("/")) ? str_slice(place, 0, place.size - 1) : place;
}

/* Entra ID's address for all tenants. Each of its clouds has another host. */
static bool is_for_all_tenants(const char *url)
{
    struct str path = place_of(url);
    struct str host;
    (void)str_split(&path, '/', &host);
    return str_is(path, "common/v2.0") || str_is(path, "organizations/v2.0");
}

static const struct shared *shared_of(const char *url)
{
    for (size_t i = 0; i < COUNTOF(shared); i++)
        if (str_eq_nocase(place_of(url), str_from(shared[i].place)))
            return &shared[i];
    return is_for_all_tenants(url) ? &all_tenants : NULL;
}

/* "repo:acme/" before a '*' names an owner; "repo:acme" and "repo:" let others in. */
static bool is_narrow(struct str claim, struct str value)
{
    ptrdiff_t colon = str_find(value, ':');
    if (!str_ends(value, STR("*")))
        return true;
    if (str_is(claim, "sub") && colon >= 0)
        value = str_from_pos(value, (size_t)colon + 1);
    return str_find(value, '/') > 0 || str_find(value, ':') > 0;
}

/* A claim passes with any of its values, so all of them must be narrow. */
static bool binds(const struct jwt_texts *required, struct str claim)
{
    size_t count = 0;
    for (size_t i = 0; i < required->count; i++) {
        if (!str_eq(claim, jwt_required_claim(required->items[i])))
            continue;
        if (!is_narrow(claim, jwt_required_value(required->items[i])))
            return false;
        count++;
    }
    return count > 0;
}

static status check_bound(const struct oidc_issuer *issuer, const char *url, struct diag *diag)
{
    const struct shared *known = shared_of(url);
    if (known == NULL)
        return OK;
    for (struct str rest = str_from(known->claims), claim; str_split(&rest, ' ', &claim);)
        if (binds(&issuer->rules.required, claim))
            return OK;
    return oidc__with_remedy(FAIL(diag, INVALID,
                                  "oidc %s: anybody can get a token of %s, and no required claim "
                                  "says whose tokens count",
                                  issuer->rules.name, url),
                             known->remedy, diag);
}

static status url_of_tenant(const char *url, struct str tenant, struct arena *arena,
                            struct diag *diag, const char **out)
{
    struct str place = place_of(url);
    int size = (int)(place.data - url + str_find(place, '/'));
    *out = arena_printf(arena, "%.*s/%.*s/v2.0", size, url, STR_ARG(tenant)).data;
    return *out == NULL ? NO_MEMORY(diag) : OK;
}

/* A token has the URL of its own tenant, and discovery a pattern. */
static status add_tenants(struct oidc_issuer *issuer, struct arena *arena, struct diag *diag)
{
    const struct jwt_texts *required = &issuer->rules.required;
    for (size_t i = 0; i < required->count; i++) {
        const char *url = NULL;
        if (!str_is(jwt_required_claim(required->items[i]), "tid"))
            continue;
        TRY(url_of_tenant(issuer->url, jwt_required_value(required->items[i]), arena, diag, &url));
        TRY(oidc__texts_add(&issuer->token_urls, url, issuer->rules.name, "issuer", diag));
    }
    return url_of_tenant(issuer->url, STR("{tenantid}"), arena, diag, &issuer->discovered_url);
}

status oidc__shared_complete(struct oidc_issuer *issuer, struct arena *arena, struct diag *diag)
{
    const char *name = issuer->rules.name;
    TRY(check_bound(issuer, issuer->url, diag));
    for (size_t i = 0; i < issuer->token_urls.count; i++)
        TRY(check_bound(issuer, issuer->token_urls.items[i], diag));
    if (is_for_all_tenants(issuer->url))
        return add_tenants(issuer, arena, diag);
    issuer->discovered_url = issuer->url;
    TRY(oidc__texts_add(&issuer->token_urls, issuer->url, name, "issuer", diag));
    if (!str_is(place_of(issuer->url), GOOGLE))
        return OK;
    /* Only its ID tokens are JWTs, some have no scheme in iss, and it refuses offline_access. */
    issuer->rules.kinds = JWT_ID_TOO;
    if (issuer->scope == NULL)
        issuer->scope = "openid email";
    return oidc__texts_add(&issuer->token_urls, GOOGLE, name, "issuer", diag);
}
