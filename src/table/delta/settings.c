/* SPDX-License-Identifier: Apache-2.0 */
/*
 * settings.c - keeps a table's "delta.*" properties equal to the settings in its Delta log.
 */
#include "table/delta/settings.h"

static bool is_setting(struct str key, const struct json *value)
{
    return str_starts(key, STR("delta.")) && json_is(value, JSON_STRING);
}

void delta_update_settings(const struct json *configuration, const struct json *before,
                           const struct json *properties, struct buf *updates)
{
    const struct json *value;
    struct str key;
    size_t count = 0;
    for (struct json_iter iter = json_iter(configuration); json_next(&iter, &key, &value);) {
        const struct json *property = json_get_str(properties, key);
        if (!is_setting(key, value) || (property != NULL && json_equal(value, property)))
            continue;
        buf_str(updates,
                count++ == 0 ? STR(",{\"action\":\"set-properties\",\"updates\":{") : STR(","));
        json_write_string(updates, key);
        buf_byte(updates, ':');
        json_write(updates, value);
    }
    buf_str(updates, count > 0 ? STR("}}") : STR(""));
    count = 0;
    for (struct json_iter iter = json_iter(before); json_next(&iter, &key, &value);) {
        if (!is_setting(key, value) || !json_is_null(json_get_str(configuration, key)))
            continue;
        buf_str(updates,
                count++ == 0 ? STR(",{\"action\":\"remove-properties\",\"removals\":[") : STR(","));
        json_write_string(updates, key);
    }
    buf_str(updates, count > 0 ? STR("]}") : STR(""));
}
