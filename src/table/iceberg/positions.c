/* SPDX-License-Identifier: Apache-2.0 */
/*
 * positions.c - the set: finds containers by binary search, adds and removes runs.
 *
 * I1  containers ascend by key, without duplicates.
 * I2  a list ascends and has at most CONTAINER_LIST_MAX positions; a longer one becomes a bitmap. A
 *     bitmap stays one when it shrinks: files choose the kind by the count, not by the kind in
 *     memory.
 * I3  count is the number of positions in the container, so counting the set needs no look at its
 *     bits.
 */
#include "table/iceberg/positions_internal.h"

enum { LIST_CAPACITY_MIN = 8, CONTAINERS_MIN = 8 };

void positions_init(struct positions *set, struct arena *arena)
{
    *set = (struct positions){.arena = arena};
}

/* --- containers --- */

/* The first container whose key is not below `key`. */
static size_t find(const struct positions *set, uint64_t key)
{
    size_t low = 0;
    size_t high = set->container_count;
    if (high > 0 && set->containers[high - 1].key < key)
        return high; /* sets are mostly filled in order */
    if (key < high && set->containers[key].key == key)
        return key; /* no container before it is missing */
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (set->containers[middle].key < key)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct positions_container *container_at(const struct positions *set, uint64_t key)
{
    size_t index = find(set, key);
    bool found = index < set->container_count && set->containers[index].key == key;
    return found ? &set->containers[index] : NULL;
}

static bool make_room(struct positions *set)
{
    if (set->container_count < set->container_capacity)
        return true;
    size_t capacity = set->container_capacity == 0 ? CONTAINERS_MIN : set->container_capacity * 2;
    struct positions_container *more =
        ARENA_ARRAY(set->arena, struct positions_container, capacity);
    if (more == NULL)
        return false;
    if (set->container_count > 0)
        memcpy(more, set->containers, set->container_count * sizeof(*more));
    set->containers = more;
    set->container_capacity = capacity;
    return true;
}

static struct positions_container *container_need(struct positions *set, uint64_t key)
{
    size_t index = find(set, key);
    if (index < set->container_count && set->containers[index].key == key)
        return &set->containers[index];
    /* The new container must keep the keys ascending and distinct (I1). */
    ASSERT(index == 0 || set->containers[index - 1].key < key);
    ASSERT(index == set->container_count || set->containers[index].key > key);
    if (!make_room(set))
        return NULL;
    struct positions_container *container = &set->containers[index];
    memmove(container + 1, container, (set->container_count - index) * sizeof(*container));
    set->container_count++;
    *container = (struct positions_container){.key = key};
    return container;
}

/* --- bitmaps --- */

/* Finds the first bit from `at` on that equals `value`; CONTAINER_POSITIONS: there is none. */
static uint32_t find_bit(const uint64_t *words, uint32_t at, bool value)
{
    uint64_t flip = value ? 0 : UINT64_MAX;
    if (at >= CONTAINER_POSITIONS)
        return CONTAINER_POSITIONS;
    uint32_t word = at / 64;
    uint64_t bits = (words[word] ^ flip) & (UINT64_MAX << (at % 64));
    while (bits == 0 && ++word < CONTAINER_WORDS)
        bits = words[word] ^ flip;
    return bits == 0 ? CONTAINER_POSITIONS : word * 64 + (uint32_t)__builtin_ctzll(bits);
}

static void set_bits(struct positions_container *container, uint32_t first, uint32_t last)
{
    ASSERT(container->is_bitmap && first <= last && last < CONTAINER_POSITIONS);
    for (uint32_t word = first / 64; word <= last / 64; word++) {
        uint64_t mask = UINT64_MAX;
        if (word == first / 64)
            mask &= UINT64_MAX << (first % 64);
        if (word == last / 64)
            mask &= UINT64_MAX >> (63 - last % 64);
        container->count += (uint32_t)__builtin_popcountll(mask & ~container->words[word]);
        container->words[word] |= mask;
    }
}

static bool make_bitmap(struct positions *set, struct positions_container *container)
{
    ASSERT(!container->is_bitmap);
    const uint16_t *list = container->list;
    uint32_t count = container->count;
    uint64_t *words = ARENA_ARRAY(set->arena, uint64_t, CONTAINER_WORDS);
    if (words == NULL)
        return false;
    *container =
        (struct positions_container){.key = container->key, .is_bitmap = true, .words = words};
    for (uint32_t i = 0; i < count; i++)
        set_bits(container, list[i], list[i]);
    /* The bitmap must have as many positions as the list (I3). */
    ASSERT(container->count == count);
    return true;
}

bool positions__add_bitmap(struct positions *set, uint64_t key, struct cursor words)
{
    ASSERT(find(set, key) == set->container_count);
    struct positions_container *container = container_need(set, key);
    if (container == NULL || !make_bitmap(set, container))
        return false;
    for (uint32_t i = 0; i < CONTAINER_WORDS; i++) {
        container->words[i] = cursor_u64le(&words);
        container->count += (uint32_t)__builtin_popcountll(container->words[i]);
    }
    return true;
}

/* --- lists --- */

/* Returns the index of the first position that is not below `low`. The search widens from the place
 * that it would have among evenly spread positions, and so touches few lines of the cache. */
static uint32_t list_find(const struct positions_container *container, uint32_t low)
{
    enum { FIRST_STEP = 16 };
    uint32_t count = container->count;
    uint32_t from = (uint32_t)u64_min((uint64_t)low * count / CONTAINER_POSITIONS, count);
    uint32_t to = from;
    for (uint32_t step = FIRST_STEP; from > 0 && container->list[from - 1] >= low; step *= 2) {
        to = from - 1;
        from -= (uint32_t)u64_min(step, from);
    }
    for (uint32_t step = FIRST_STEP; to < count && container->list[to] < low; step *= 2) {
        from = to + 1;
        to = (uint32_t)u64_min(to + step, count);
    }
    while (from < to) {
        uint32_t middle = from + (to - from) / 2;
        if (container->list[middle] < low)
            from = middle + 1;
        else
            to = middle;
    }
    return from;
}

static bool list_grow(struct positions *set, struct positions_container *container, uint32_t count)
{
    /* A container with more positions must be a bitmap instead (I2). */
    ASSERT(!container->is_bitmap && count <= CONTAINER_LIST_MAX);
    uint32_t capacity = container->capacity == 0 ? LIST_CAPACITY_MIN : container->capacity;
    while (capacity < count)
        capacity *= 2;
    if (capacity == container->capacity)
        return true;
    uint16_t *list = arena_alloc(set->arena, capacity * sizeof(*list));
    if (list == NULL)
        return false;
    if (container->count > 0)
        memcpy(list, container->list, container->count * sizeof(*list));
    container->list = list;
    container->capacity = (uint16_t)capacity;
    return true;
}

static bool add_run(struct positions *set, struct positions_container *container, uint32_t first,
                    uint32_t last)
{
    if (!container->is_bitmap) {
        uint32_t end = container->count;
        bool appends = end == 0 || container->list[end - 1] < first; /* the most common case */
        uint32_t from = appends ? end : list_find(container, first);
        uint32_t to = appends ? end : list_find(container, last + 1);
        uint32_t size = last - first + 1;
        ASSERT(from <= to && to <= end && to - from <= size);
        uint32_t count = container->count - (to - from) + size;
        if (count <= CONTAINER_LIST_MAX) {
            if (!list_grow(set, container, count))
                return false;
            uint16_t *at = container->list + from;
            memmove(at + size, container->list + to, (container->count - to) * sizeof(*at));
            for (uint32_t i = 0; i < size; i++)
                at[i] = (uint16_t)(first + i);
            container->count = count;
            return true;
        }
        if (!make_bitmap(set, container))
            return false;
    }
    set_bits(container, first, last);
    return true;
}

/* --- the set --- */

status positions_add_range(struct positions *set, uint64_t first, uint64_t last, struct diag *diag)
{
    ASSERT(first <= last);
    if (last > POSITION_MAX)
        return FAIL(diag, INVALID, "%llu cannot be a row position: it is too large",
                    (unsigned long long)last);
    while (first <= last) {
        uint64_t end = u64_min(last, first | (CONTAINER_POSITIONS - 1));
        struct positions_container *container = container_need(set, first >> 16);
        if (container == NULL || !add_run(set, container, first & 0xFFFF, end & 0xFFFF))
            return NO_MEMORY(diag);
        first = end + 1;
    }
    return OK;
}

status positions_add(struct positions *set, uint64_t position, struct diag *diag)
{
    return positions_add_range(set, position, position, diag);
}

status positions_add_all(struct positions *set, const struct positions *other, uint64_t offset,
                         struct diag *diag)
{
    ASSERT(set != other);
    struct positions_cursor cursor = positions_from(other, 0);
    uint64_t first = 0;
    uint64_t last = 0;
    while (positions_next(&cursor, &first, &last)) {
        if (offset > POSITION_MAX - last)
            return FAIL(diag, INVALID, "row position %llu cannot be moved up by %llu",
                        (unsigned long long)last, (unsigned long long)offset);
        TRY(positions_add_range(set, first + offset, last + offset, diag));
    }
    return OK;
}

bool positions_has(const struct positions *set, uint64_t position)
{
    const struct positions_container *container = container_at(set, position >> 16);
    uint32_t low = position & 0xFFFF;
    if (container == NULL)
        return false;
    if (container->is_bitmap)
        return (container->words[low / 64] >> (low % 64) & 1) != 0;
    uint32_t index = list_find(container, low);
    return index < container->count && container->list[index] == low;
}

bool positions_remove(struct positions *set, uint64_t position)
{
    if (!positions_has(set, position))
        return false;
    struct positions_container *container = container_at(set, position >> 16);
    uint32_t low = position & 0xFFFF;
    if (container->is_bitmap) {
        container->words[low / 64] &= ~(UINT64_C(1) << (low % 64));
    } else {
        uint16_t *at = container->list + list_find(container, low);
        memmove(at, at + 1, (size_t)(container->list + container->count - at - 1) * sizeof(*at));
    }
    ASSERT(container->count > 0);
    container->count--;
    return true;
}

uint64_t positions_count(const struct positions *set)
{
    uint64_t count = 0;
    for (size_t i = 0; i < set->container_count; i++)
        count += set->containers[i].count;
    return count;
}

/* --- runs --- */

bool positions__run(const struct positions_container *container, uint32_t *at, uint32_t *out_first,
                    uint32_t *out_last)
{
    if (container->is_bitmap) {
        uint32_t first = find_bit(container->words, *at, true);
        if (first == CONTAINER_POSITIONS)
            return false;
        *at = find_bit(container->words, first, false);
        *out_first = first;
        *out_last = *at - 1;
        return true;
    }
    if (*at >= container->count)
        return false;
    *out_first = *out_last = container->list[(*at)++];
    while (*at < container->count && container->list[*at] == *out_last + 1)
        *out_last = container->list[(*at)++];
    return true;
}

struct positions_cursor positions_from(const struct positions *set, uint64_t first)
{
    struct positions_cursor cursor = {.set = set, .container = find(set, first >> 16)};
    const struct positions_container *container = container_at(set, first >> 16);
    if (container != NULL)
        cursor.at = container->is_bitmap ? first & 0xFFFF : list_find(container, first & 0xFFFF);
    return cursor;
}

bool positions_next(struct positions_cursor *cursor, uint64_t *out_first, uint64_t *out_last)
{
    uint32_t first = 0;
    uint32_t last = 0;
    while (cursor->container < cursor->set->container_count) {
        const struct positions_container *container = &cursor->set->containers[cursor->container];
        if (positions__run(container, &cursor->at, &first, &last)) {
            *out_first = container->key << 16 | first;
            *out_last = container->key << 16 | last;
            return true;
        }
        cursor->container++;
        cursor->at = 0;
    }
    return false;
}

bool positions_is_subset(const struct positions *inner, const struct positions *outer)
{
    struct positions_cursor cursor = positions_from(inner, 0);
    uint64_t first, last;
    while (positions_next(&cursor, &first, &last))
        for (uint64_t row = first; row <= last; row++)
            if (!positions_has(outer, row))
                return false;
    return true;
}
