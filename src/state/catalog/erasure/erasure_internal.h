/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * erasure_internal.h - what the files of this folder share.
 */
#include "state/catalog/erasure/erasure.h"
#include "state/catalog/rows.h"

struct key erasure__key(enum key_erasure_kind kind);

/* Both texts are valid during the visit. */
struct erasure_row {
    struct str key, value;
};
typedef status erasure_visit(struct catalog_context *context, struct erasure_row row, void *user,
                             bool *ret_goes_on);
/* Visits the rows with the prefix, from the key `from` on. The visitor must not write. */
status erasure__each(struct catalog_context *context, const struct key *prefix,
                     const struct key *from, erasure_visit *visit, void *user);
/* Makes the `name` of an item. */
status erasure__write_name(struct catalog_context *context, const struct catalog_ident *ident,
                           struct str *out);
