/* SPDX-License-Identifier: Apache-2.0 */
/*
 * keys.c - converts between the locations of files and their keys.
 */
#include "table/foreign/keys.h"

size_t foreign_scheme_size(struct str path)
{
    size_t size = 0;
    while (size < path.size && char_is_alphanumeric(path.data[size]))
        size++;
    return str_starts(str_from_pos(path, size), STR(":/")) ? size : 0;
}

bool foreign_key_is_inside(struct str key)
{
    return !str_starts(key, STR("/")) && foreign_scheme_size(key) == 0;
}

struct place {
    struct str scheme, rest;
};

static struct place place_of(struct str location)
{
    static const char *const aliases[][2] = {
        {"", "file"}, {"s3a", "s3"}, {"s3n", "s3"}, {"abfs", "abfss"}};
    size_t size = foreign_scheme_size(location);
    struct place place = {str_slice(location, 0, size), str_from_pos(location, size + (size > 0))};
    for (size_t i = 0; i < COUNTOF(aliases); i++)
        if (str_is(place.scheme, aliases[i][0]))
            place.scheme = str_from(aliases[i][1]);
    while (str_starts(place.rest, STR("/")))
        place.rest = str_from_pos(place.rest, 1);
    return place;
}

struct str foreign_key_of_location(struct str table, struct str location, struct arena *arena)
{
    struct place folder = place_of(table), file = place_of(location);
    struct str below = str_from_pos(file.rest, folder.rest.size);
    if (str_eq(folder.scheme, file.scheme) && str_starts(file.rest, folder.rest) &&
        str_starts(below, STR("/")) && foreign_key_is_inside(str_from_pos(below, 1)))
        return str_from_pos(below, 1);
    return arena_printf(arena, "%.*s://%s%.*s", STR_ARG(file.scheme),
                        str_is(file.scheme, "file") ? "/" : "", STR_ARG(file.rest));
}

struct str foreign_location_of_key(struct str table, struct str key, struct arena *arena)
{
    if (key.data == NULL || !foreign_key_is_inside(key))
        return key;
    return arena_printf(arena, "%.*s/%.*s", STR_ARG(table), STR_ARG(key));
}
