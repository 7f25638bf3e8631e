/* SPDX-License-Identifier: Apache-2.0 */
/*
 * login.c - makes and stores the profile of a login.
 */
#include "cli/access/login.h"

#include "cli/access/destination.h"
#include "cli/client.h"

struct profile login_profile(struct cli *cli)
{
    const char *admin_uri = destination_explicit(cli, "admin-uri", "TARN_ADMIN_URI");
    struct profile profile = {.name = destination_given(cli, "profile", "TARN_PROFILE")};
    if (cli->profile != NULL)
        profile = *cli->profile;
    profile_log_out(&profile);
    profile.uri = client_uri(cli);
    profile.warehouse = client_warehouse_given(cli);
    profile.ca_cert = client_absolute(cli, client_tls(cli).ca);
    if (admin_uri != NULL)
        profile.admin_uri = admin_uri;
    return profile;
}

/* "default" for the first server, and its address for each further one. */
static const char *new_name(const struct profiles *profiles, const char *uri)
{
    struct str host = destination_authority(uri);
    host = str_from_pos(host, (size_t)(str_rfind(host, '@') + 1));
    const char *name = profiles->count == 0 ? "default" : arena_copy(profiles->arena, host).data;
    for (size_t i = 2; profiles_find(profiles, name) != NULL; i++)
        name = arena_printf(profiles->arena, "%.*s-%zu", STR_ARG(host), i).data;
    return name;
}

static status put(void *context, struct profiles *profiles, struct diag *diag)
{
    struct profile *profile = context;
    if (profile->name == NULL)
        profile->name = new_name(profiles, profile->uri);
    if (profile->name == NULL)
        return NO_MEMORY(diag);
    struct profile *place = profiles_find(profiles, profile->name);
    *(place != NULL ? place : &profiles->all[profiles->count++]) = *profile;
    profiles->current = profile->name;
    return OK;
}

status login_store(struct cli *cli, struct profile *profile, struct diag *diag)
{
    return profiles_change(cli->arena, put, profile, diag);
}
