/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * login.h - what `tarn login` and `tarn auth init` share: the profile that they store.
 */
#include "cli/access/profile.h"
#include "cli/cli.h"

/* A profile without tokens for the server of this command. It has the command's addresses, and
 * else those of the profile that it replaces. */
struct profile login_profile(struct cli *cli);
/* Stores the profile and makes it the current one. Gives it a name if it has none. */
status login_store(struct cli *cli, struct profile *profile, struct diag *diag);
