/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * bearer.h - the token that a command sends: that of --token or TARN_TOKEN, else the profile's.
 *
 * A profile's token never travels over plain http to another machine.
 */
#include "cli/cli.h"
#include "io/catalog/catalog_client.h"

/* The text itself, or for "@FILE" the text of that file. In the arena, without blanks at the end;
 * NULL stays NULL. */
status bearer_secret(struct arena *arena, const char *text, struct diag *diag, const char **out);
/* The same for a token, which must fit into a header. */
status bearer_read(struct arena *arena, const char *text, struct diag *diag, const char **out);
/* Sets `token` and `tokens` for requests to options->uri; both stay NULL without a token. Refreshes
 * a profile's token that has expired. What is set lives in cli->arena. */
status bearer_choose(struct cli *cli, struct remote_options *options, struct diag *diag);
/* What to do after status 401 from `uri`; `message` is the server's. */
const char *bearer_remedy(const struct cli *cli, const char *uri, struct str message);
