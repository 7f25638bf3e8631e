/* SPDX-License-Identifier: Apache-2.0 */
/*
 * property_map.c - holds the properties of a table or view while they are edited.
 */
#include "state/catalog/property_map.h"

#include <stdlib.h>

static int by_key(const void *left, const void *right)
{
    const struct property *const *a = left;
    const struct property *const *b = right;
    return str_cmp((*a)->key, (*b)->key);
}

/* The position of the key in the index, or the one that it would have. */
static size_t place_of(const struct property_map *map, struct str key)
{
    size_t from = 0;
    size_t to = map->count;
    while (from < to) {
        size_t middle = from + (to - from) / 2;
        if (str_cmp(map->sorted[middle]->key, key) < 0)
            from = middle + 1;
        else
            to = middle;
    }
    return from;
}

static struct property *at(const struct property_map *map, size_t place, struct str key)
{
    bool found = place < map->count && str_eq(map->sorted[place]->key, key);
    return found ? map->sorted[place] : NULL;
}

static status reserve(struct property_map *map, size_t count, struct arena *arena,
                      struct diag *diag)
{
    if (count <= map->capacity)
        return OK;
    size_t capacity = count > map->capacity * 2 ? count : map->capacity * 2;
    struct property **grown = ARENA_ARRAY(arena, struct property *, capacity);
    if (grown == NULL)
        return NO_MEMORY(diag);
    if (map->count > 0)
        memcpy(grown, map->sorted, map->count * sizeof(struct property *));
    map->sorted = grown;
    map->capacity = capacity;
    return OK;
}

static status insert(struct property_map *map, size_t place, const struct property *wanted,
                     struct arena *arena, struct diag *diag)
{
    TRY(reserve(map, map->count + 1, arena, diag));
    struct property *made = ARENA_NEW(arena, struct property);
    if (made == NULL)
        return NO_MEMORY(diag);
    *made = *wanted;
    *(map->last == NULL ? &map->first : &map->last->next) = made;
    map->last = made;
    memmove(map->sorted + place + 1, map->sorted + place,
            (map->count - place) * sizeof(struct property *));
    map->sorted[place] = made;
    map->count++;
    ASSERT(map->count <= map->capacity);
    return OK;
}

status property_map__load(struct property_map *map, const struct json *row, struct arena *arena,
                          struct diag *diag)
{
    struct json_iter iter = json_iter(row);
    struct property property = {.is_removed = false};
    const struct json *value;
    ASSERT(map->count == 0);
    TRY(reserve(map, json_size(row) + 8, arena, diag));
    while (json_next(&iter, &property.key, &value)) {
        if (!json_as_str(value, &property.value))
            return FAIL(diag, CORRUPT, "a stored property is no string");
        TRY(insert(map, map->count, &property, arena, diag));
    }
    if (map->count > 1)
        qsort(map->sorted, map->count, sizeof(struct property *), by_key);
    return OK;
}

const struct str *property_map__get(const struct property_map *map, struct str key)
{
    const struct property *property = at(map, place_of(map, key), key);
    return property == NULL || property->is_removed ? NULL : &property->value;
}

status property_map__set(struct property_map *map, struct str key, struct str value,
                         struct arena *arena, struct diag *diag)
{
    size_t place = place_of(map, key);
    struct property *property = at(map, place, key);
    if (property != NULL) {
        property->value = value;
        property->is_removed = false;
        return OK;
    }
    if (map->count >= PROPERTIES_MAX)
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "Cannot set property %.*s: there can be %d, with those that the same request "
                    "removes",
                    (int)u64_min(key.size, 200), key.data, PROPERTIES_MAX);
    TRY(insert(map, place, &(struct property){.key = key, .value = value}, arena, diag));
    ASSERT(at(map, place_of(map, key), key) == map->last); /* the index is still sorted */
    return OK;
}

bool property_map__remove(struct property_map *map, struct str key)
{
    struct property *property = at(map, place_of(map, key), key);
    if (property == NULL || property->is_removed)
        return false;
    property->is_removed = true;
    return true;
}

void property_map__write(const struct property_map *map, struct buf *out)
{
    bool is_first = true;
    buf_byte(out, '{');
    for (const struct property *p = map->first; p != NULL; p = p->next) {
        if (p->is_removed)
            continue;
        if (!is_first)
            buf_byte(out, ',');
        is_first = false;
        json_write_string(out, p->key);
        buf_byte(out, ':');
        json_write_string(out, p->value);
    }
    buf_byte(out, '}');
}
