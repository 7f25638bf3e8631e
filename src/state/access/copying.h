/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * copying.h - the target of a task that copies or moves a table, and what its owner needs there.
 */
#include "state/access/access.h"

/* What the input of such a task says about its target. */
struct access_copy_target {
    struct str warehouse; /* empty: the default one */
    struct catalog_ident ident;
    struct str location; /* empty: tarn chooses it */
};
/* Names that the input leaves out are those of the source. ILLEGAL_ARGUMENT, INVALID. */
status access_copy_target_read(const struct json *input, struct arena *arena, struct diag *diag,
                               struct access_copy_target *out);
/* Checks `create` on the target's namespace, or `write` and `alter` on a copy that exists. */
status access_check_copy_target(struct access_context *access, const struct json *input,
                                const struct access_object *source);
