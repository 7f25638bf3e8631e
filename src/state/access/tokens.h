/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * tokens.h - tarn's own tokens, the first administrator, and the switch of access control.
 *
 * The state has only the SHA-256 of a token. The caller makes the token, and shows it once.
 */
#include "state/access/access.h"

struct access_new_token {
    struct str text;
    struct str hash; /* ACCESS_HASH_SIZE bytes */
};

/* Bodies and answers are those of docs/reference/access-api.md. */
status access_token_create(struct access_context *access, const struct json *body,
                           const struct access_new_token *token, struct buf *answer);
status access_token_list(struct access_context *access, struct buf *answer);
status access_token_revoke(struct access_context *access, struct str id);
/* Makes an administrator with a token. UNAUTHENTICATED: the caller has not shown the token of the
 * data folder, or that token was for the first administrator, who exists. */
status access_init(struct access_context *access, const struct json *body,
                   const struct access_new_token *token, struct buf *answer);
status access_switch(struct access_context *access, bool is_on);

/* For access_begin: sets the user of the caller's token. UNAUTHENTICATED. */
status access_token_user(struct access_context *access);
