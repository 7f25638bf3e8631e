/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ident.c - names as JSON, for requests, answers, events, rows and the inputs of tasks.
 */
#include "state/catalog/ident.h"

void catalog_levels_write(struct json_writer *w, const struct str *levels, size_t count)
{
    jw_array(w);
    for (size_t i = 0; i < count; i++)
        jw_str(w, levels[i]);
    jw_end(w);
}

void catalog_ident_write(struct json_writer *w, const struct catalog_ident *ident,
                         const char *name_key)
{
    jw_key(w, "namespace");
    catalog_levels_write(w, ident->levels, ident->level_count);
    jw_put_str(w, name_key, ident->name);
}

status catalog_levels_read(const struct json *array, const char *what, struct arena *arena,
                           struct diag *diag, struct catalog_ident *out)
{
    struct str *levels = ARENA_ARRAY(arena, struct str, json_size(array) + 1);
    struct json_iter iter = json_iter(array);
    const struct json *level;
    size_t count = 0;
    if (levels == NULL)
        return NO_MEMORY(diag);
    if (!json_is_null(array) && !json_is(array, JSON_ARRAY))
        return FAIL(diag, INVALID, "%s must be an array of strings", what);
    while (json_next(&iter, NULL, &level))
        if (!json_as_str(level, &levels[count++]))
            return FAIL(diag, INVALID, "%s must be an array of strings", what);
    out->levels = levels;
    out->level_count = count;
    return OK;
}

status catalog_ident_read(const struct json *object, const char *name_key, const char *what,
                          struct arena *arena, struct diag *diag, struct catalog_ident *out)
{
    TRY(catalog_levels_read(json_get(object, "namespace"), "a namespace", arena, diag, out));
    return json_need_str(object, name_key, what, diag, &out->name);
}
