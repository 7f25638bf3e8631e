/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * provider.h - a public OAuth client of an identity provider: the device code flow (RFC 8628) and
 * the refresh of tokens (RFC 6749, section 6).
 *
 * The provider's certificate may come from the system's authorities or from the profile's ca-cert.
 * Endpoints must use https, unless they are on this machine.
 */
#include "base/json.h"
#include "cli/access/profile.h"
#include "cli/cli.h"

/* `issuer` is an element of the answer to GET access/login. Tells the user on cli->err where to log
 * in, and waits. Sets the tokens of `profile`. DENIED, UNAVAILABLE, INVALID. */
status provider_log_in(struct cli *cli, const struct json *issuer, struct profile *profile,
                       struct diag *diag);
/* Replaces the tokens of `profile`; the new ones live in the arena. DENIED, UNAVAILABLE. */
status provider_refresh(struct env *env, struct arena *arena, struct profile *profile,
                        struct diag *diag);
