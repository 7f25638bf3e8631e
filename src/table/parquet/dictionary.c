/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dictionary.c - encodes a column chunk with a dictionary while it has few distinct values.
 *
 * I1  At most a quarter of the slots is used, so that nearly each search ends at its first slot.
 * I2  Equal keys mean equal values, except for byte arrays of eight bytes or more.
 * I3  A search is short even for values that were chosen to collide: it gives the dictionary up.
 */
#include "table/parquet/dictionary.h"

enum { SMALL_ENTRIES = 1 << 14, SMALL_BYTES = 1 << 19, SLOTS_MIN = 16, PROBES_MAX = 64 };
static const uint64_t ODD = UINT64_C(0x9e3779b97f4a7c15);

struct slot {
    uint64_t key;
    uint32_t offset; /* in `entries` */
    uint32_t number; /* the index + 1; 0: the slot is free */
};

static inline uint64_t load(const char *at)
{
    uint64_t word;
    memcpy(&word, at, sizeof(word));
    return word;
}

static inline uint64_t key_of_bytes(const char *at, size_t size)
{
    if (size < 8)
        return (load(at) & ((UINT64_C(1) << (8 * size)) - 1)) | (uint64_t)size << 56;
    uint64_t hash = size;
    for (size_t i = 0; i + 8 < size; i += 8) {
        hash = (hash ^ load(at + i)) * ODD;
        hash ^= hash >> 32;
    }
    hash = (hash ^ load(at + size - 8)) * ODD;
    return (hash ^ hash >> 32) | UINT64_C(1) << 63;
}

static inline size_t home_of(uint64_t key, size_t slot_count)
{
    return (key * ODD) >> (64 - __builtin_ctzll(slot_count));
}

static bool grow(struct parquet_writer *writer, struct dictionary *dictionary)
{
    const struct slot *old = (const void *)dictionary->slots.data;
    size_t old_count = dictionary->slots.capacity / sizeof(*old);
    size_t count = u64_max(old_count * 2, SLOTS_MIN);
    struct slot *slots = parquet_alloc(writer, count * sizeof(*slots));
    ASSERT((count & (count - 1)) == 0);
    if (slots == NULL)
        return false;
    for (size_t i = 0; i < old_count; i++) {
        if (old[i].number == 0)
            continue;
        size_t at = home_of(old[i].key, count);
        while (slots[at].number != 0)
            at = (at + 1) & (count - 1);
        slots[at] = old[i];
    }
    parquet_bytes_free(writer, &dictionary->slots);
    dictionary->slots = (struct parquet_bytes){(char *)slots, 0, count * sizeof(*slots)};
    return true;
}

static bool add(struct parquet_writer *writer, struct dictionary *dictionary, struct slot *slot,
                uint64_t key, struct str value)
{
    size_t bytes_max = dictionary->bytes_max > 0 ? dictionary->bytes_max : SMALL_BYTES;
    ASSERT(slot->number == 0 && dictionary->count < DICTIONARY_ENTRIES_MAX);
    if (dictionary->entries.size + value.size > bytes_max)
        return false;
    *slot = (struct slot){key, (uint32_t)dictionary->entries.size, ++dictionary->count};
    parquet_bytes_add(writer, &dictionary->entries, value.data, value.size);
    return !writer->failed &&
           (dictionary->count <= dictionary->slots.capacity / sizeof(*slot) / 4 ||
            grow(writer, dictionary));
}

static inline bool has_entry(const struct dictionary *dictionary, size_t offset, struct str value)
{
    return value.size <= dictionary->entries.size - offset &&
           memcmp(dictionary->entries.data + offset, value.data, value.size) == 0;
}

static bool encode(struct parquet_writer *writer, struct dictionary *dictionary, uint32_t width,
                   const char *at, size_t count, uint32_t *out)
{
    /* A page pays if at most half of its values are new. */
    size_t count_max = dictionary->count_max > 0
                           ? dictionary->count_max
                           : u64_min(SMALL_ENTRIES, dictionary->count + count / 2);
    for (size_t i = 0; i < count; i++) {
        struct slot *slots = (void *)dictionary->slots.data;
        size_t slot_count = dictionary->slots.capacity / sizeof(*slots);
        uint64_t key = width == 8 ? load(at) : (uint32_t)load(at);
        struct str value = {at, width > 0 ? width : 4 + key};
        if (width == 0)
            key = key_of_bytes(at + 4, value.size - 4);
        size_t place = home_of(key, slot_count);
        for (uint32_t probes = 0; slots[place].number != 0;
             place = (place + 1) & (slot_count - 1)) {
            if (slots[place].key == key &&
                (value.size < 4 + 8 || has_entry(dictionary, slots[place].offset, value)))
                break;
            if (++probes == PROBES_MAX)
                return false;
        }
        uint32_t number = slots[place].number;
        if (UNLIKELY(number == 0)) {
            if (dictionary->count == count_max ||
                !add(writer, dictionary, &slots[place], key, value))
                return false;
            number = dictionary->count;
        }
        out[i] = number - 1;
        at += value.size;
    }
    return true;
}

bool dictionary_encode(struct parquet_writer *writer, struct dictionary *dictionary, uint32_t width,
                       const char *values, size_t count, uint32_t *out)
{
    struct dictionary before = *dictionary;
    ASSERT(width == 0 || width == 4 || width == 8);
    /* Like Java's writer, this one begins no dictionary after a page of nulls. */
    size_t count_min = dictionary->count_max > 0 ? 1 : 2;
    if ((before.count > 0 || (count >= count_min && grow(writer, dictionary))) &&
        encode(writer, dictionary, width, values, count, out))
        return true;
    dictionary->count = before.count;
    dictionary->entries.size = before.entries.size;
    parquet_bytes_free(writer, &dictionary->slots);
    if (dictionary->count == 0)
        parquet_bytes_free(writer, &dictionary->entries);
    return false;
}
