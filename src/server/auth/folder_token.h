/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * folder_token.h - the file bootstrap.token in the data folder, which makes an administrator.
 *
 * The node writes a token for the first administrator. `tarn auth init` writes one for a later
 * administrator. So somebody who can write the data folder can always get in, and nobody else.
 */
#include "base/arena.h"
#include "io/env/env.h"

struct folder_token {
    struct env *env;
    const char *path;
};

/* Writes a token for the first administrator, unless the file has a token. */
status folder_token_offer(const struct folder_token *file, struct diag *diag);
/* Removes a token for the first administrator. */
void folder_token_withdraw(const struct folder_token *file);
/* Whether the file has this secret. A token for a later administrator is removed then. The state
 * decides whether the other kind was used. */
bool folder_token_accept(const struct folder_token *file, struct str secret);
