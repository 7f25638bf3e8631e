/* SPDX-License-Identifier: Apache-2.0 */
/*
 * property.c - reads the values of properties as booleans and numbers.
 */
#include "base/property.h"

bool property_is_true(struct str text)
{
    return str_eq_nocase(text, STR("true"));
}

bool property_flag(const struct json *properties, const char *name, bool when_missing)
{
    const struct json *value = json_get(properties, name);
    struct str text = {NULL, 0};
    bool flag = false;
    if (json_is_null(value))
        return when_missing;
    return json_as_str(value, &text) ? property_is_true(text) : json_as_bool(value, &flag) && flag;
}

bool property_as_u64(const struct json *value, uint64_t *out)
{
    struct str text;
    return json_as_u64(value, out) || (json_as_str(value, &text) && str_to_u64(text, out));
}
