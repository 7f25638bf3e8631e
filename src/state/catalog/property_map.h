/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * property_map.h - the properties of a table or view while they are edited: text to text, in the
 * order in which they were written.
 *
 * A sorted index finds them. It is no hash table, since clients choose the names and could make
 * them collide. All other commits wait while one is evaluated.
 */
#include "base/json.h"

enum { PROPERTIES_MAX = 10000 }; /* of one object; an older row may have more */

struct property {
    struct str key;
    struct str value;
    bool is_removed; /* keeps its place in case it is set again */
    struct property *next;
};
struct property_map {
    struct property *first;
    struct property *last;
    struct property **sorted; /* by key */
    size_t count;             /* includes removed properties */
    size_t capacity;
};

/* Loads the row of an object into an empty map. Keys and values are borrowed. CORRUPT, NOMEM. */
status property_map__load(struct property_map *map, const struct json *row, struct arena *arena,
                          struct diag *diag);
/* The value, or NULL. */
const struct str *property_map__get(const struct property_map *map, struct str key);
/* ILLEGAL_ARGUMENT: there would be too many properties. NOMEM. */
status property_map__set(struct property_map *map, struct str key, struct str value,
                         struct arena *arena, struct diag *diag);
/* False: there was no such property. */
bool property_map__remove(struct property_map *map, struct str key);
/* Writes the map as a JSON object. */
void property_map__write(const struct property_map *map, struct buf *out);
