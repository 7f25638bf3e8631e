/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
#pragma once
/*
 * pulsar_schema.h - the schemas that Pulsar's brokers keep for a topic.
 */
#include "worker/decode/schemas.h"

/* Fetches the schema of `schema->id`, and sets its title, language and shape. NOT_FOUND, INVALID:
 * the schema's fault. UNAVAILABLE, DENIED, NOMEM. */
status pulsar_schema_load(struct schemas *schemas, struct known_schema *schema, struct diag *diag);
/* For a schema of pairs: turns a message's key and value into those of its pair. INVALID, NOMEM. */
status pulsar_schema_split(const struct known_schema *schema, struct arena *arena,
                           struct diag *diag, struct str *key, struct str *value);
