/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_profile.c - tarn profile. No command prints a stored token.
 */
#include "cli/access/profile.h"
#include "cli/args.h"
#include "cli/print.h"

int cli_profile_ls(struct cli *cli)
{
    static const char *const titles[] = {"name",      "current",   "uri",
                                         "admin-uri", "warehouse", "user"};
    struct diag diag = {.count = 0};
    struct print_table table;
    struct profiles profiles;
    status result = profiles_read(cli->arena, &diag, &profiles);
    if (!is_ok(result))
        return print_status(cli, result, &diag, NULL);
    const struct profile *current = profiles_find(&profiles, profiles.current);
    print_table_init(&table, cli, titles, COUNTOF(titles));
    for (size_t i = 0; i < profiles.count; i++) {
        const struct profile *profile = &profiles.all[i];
        const struct str cells[] = {str_from(profile->name),
                                    profile == current ? STR("yes") : STR("no"),
                                    print_redacted(cli, str_from(profile->uri)),
                                    print_redacted(cli, str_from(profile->admin_uri)),
                                    str_from(profile->warehouse),
                                    str_from(profile->user)};
        print_table_row(&table, cells);
    }
    return print_table_end(&table);
}

static status use(void *context, struct profiles *profiles, struct diag *diag)
{
    const struct cli *cli = context;
    struct profile *profile;
    TRY(profiles_need(profiles, cli->args->words[0], diag, &profile));
    profiles->current = profile->name;
    return OK;
}

/* No other profile becomes the current one: the next command would go to another server. */
static status drop(void *context, struct profiles *profiles, struct diag *diag)
{
    const struct cli *cli = context;
    struct profile *profile;
    TRY(profiles_need(profiles, cli->args->words[0], diag, &profile));
    if (profile == profiles_find(profiles, profiles->current))
        profiles->current = NULL;
    profiles->count--;
    memmove(profile, profile + 1,
            (size_t)(profiles->all + profiles->count - profile) * sizeof *profile);
    return OK;
}

static int change(struct cli *cli, profiles_changer *changer, const char *action)
{
    struct diag diag = {.count = 0};
    struct profiles copy;
    status result = profiles_read(cli->arena, &diag, &copy);
    if (is_ok(result))
        result = changer(cli, &copy, &diag);
    if (is_ok(result) && !cli->dry_run)
        result = profiles_change(cli->arena, changer, cli, &diag);
    if (!is_ok(result))
        return print_status(cli, result, &diag, NULL);
    return print_done(cli, action, cli->args->words[0]);
}

int cli_profile_use(struct cli *cli)
{
    return change(cli, use, "switched to profile");
}

int cli_profile_rm(struct cli *cli)
{
    return change(cli, drop, "removed profile");
}
