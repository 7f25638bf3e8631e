/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * schema_fetch.h - gets the texts of a schema and of its references from a registry.
 */
#include "worker/decode/schemas.h"

/* A schema's text comes after those of its references. */
struct fetched {
    struct str texts[SCHEMA_REFERENCES_MAX + 1];
    struct str names[SCHEMA_REFERENCES_MAX + 1]; /* by which other texts refer to them */
    size_t count;
};
/* Sets the title and the language of the schema, in whose arena the texts are. NOT_FOUND, INVALID:
 * the schema's fault. UNAVAILABLE, DENIED, NOMEM. */
status schema_fetch(struct schemas *schemas, struct known_schema *schema, struct diag *diag,
                    struct fetched *out);
