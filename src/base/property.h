/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * property.h - boolean properties of tables, views and namespaces, as Iceberg's Java library reads
 * them: "true" in any letter case is true, every other text is false. So "no" and "0" are false,
 * and so are "yes" and "1". A missing property has the default of that property.
 */
#include "base/json.h"

bool property_is_true(struct str text);
/* The property `name` of a JSON object of properties, which may be NULL. A JSON true or false
 * counts as its text; null counts as missing. */
bool property_flag(const struct json *properties, const char *name, bool when_missing);
/* A whole number from 0 on, as a JSON number or as text. False: it is neither, or is missing. */
bool property_as_u64(const struct json *value, uint64_t *out);

/* The table property that names the key of an encrypted table. */
#define PROPERTY_ENCRYPTION_KEY "encryption.key-id"
static inline bool property_is_encrypted(const struct json *properties)
{
    return !json_is_null(json_get(properties, PROPERTY_ENCRYPTION_KEY));
}
