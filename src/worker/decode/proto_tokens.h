/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * proto_tokens.h - the tokens of a .proto file, without its comments.
 *
 * A token is a word (a name with its dots, or a number), a string with its quotes, or one other
 * character. It is empty at the end of the file.
 */
#include "base/status.h"
#include "base/str.h"

struct proto_tokens {
    struct str token; /* the next one */
    struct str rest;
    size_t line;
    struct diag *diag;
};

void tokens_init(struct proto_tokens *tokens, struct str text, struct diag *diag);
/* Returns the next token, and moves on. */
struct str tokens_next(struct proto_tokens *tokens);
/* Moves on if the next token is this one. */
bool tokens_take(struct proto_tokens *tokens, const char *token);

/* The others fail with INVALID, and a message with the line. */
TN_COLD status tokens_refuse(struct proto_tokens *tokens, const char *expected);
status tokens_expect(struct proto_tokens *tokens, const char *token);
status tokens_name(struct proto_tokens *tokens, struct str *out);
/* Decimal, octal or hexadecimal, with a sign. */
status tokens_number(struct proto_tokens *tokens, int32_t *out);
/* Moves past the next `end` that is outside of brackets. */
status tokens_skip_to(struct proto_tokens *tokens, char end);
