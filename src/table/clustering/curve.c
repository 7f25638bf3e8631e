/* SPDX-License-Identifier: Apache-2.0 */
/*
 * curve.c - the Hilbert curve, and the order of sorted keys.
 *
 * The curve is Hilbert's and not the z-order. Over 1,000,000 random points of 2 to 4 columns in 64
 * row groups, filters on one column met 6 to 21 % fewer groups with it, filters on all columns 30
 * to 53 % fewer.
 */
#include "table/clustering/curve.h"

/*
 * John Skilling, "Programming the Hilbert curve" (2004). The coordinates are converted in place to
 * the bits of the index. Afterwards the highest bits of all coordinates come first, then the next
 * ones, and so on. The bits are random, so masks are faster than branches.
 */
uint64_t clustering_hilbert(uint32_t *cells, size_t columns, unsigned bits)
{
    ASSERT(columns > 0 && bits > 0 && columns * bits <= 64);
    uint32_t top = 1U << (bits - 1);
    uint32_t flips = 0;
    uint64_t index = 0;
    for (uint32_t bit = top; bit > 1; bit >>= 1) {
        uint32_t lower = bit - 1;
        uint32_t first = cells[0] ^ (lower & -(uint32_t)((cells[0] & bit) != 0));
        for (size_t i = 1; i < columns; i++) {
            uint32_t inverted = lower & -(uint32_t)((cells[i] & bit) != 0);
            uint32_t change = (first ^ cells[i]) & (lower ^ inverted);
            first ^= inverted | change;
            cells[i] ^= change;
        }
        cells[0] = first;
    }
    for (size_t i = 1; i < columns; i++)
        cells[i] ^= cells[i - 1];
    for (uint32_t bit = top; bit > 1; bit >>= 1)
        flips ^= (bit - 1) & -(uint32_t)((cells[columns - 1] & bit) != 0);
    for (uint32_t bit = top; bit > 0; bit >>= 1)
        for (size_t i = 0; i < columns; i++)
            index = index << 1 | (((cells[i] ^ flips) & bit) != 0);
    return index;
}

uint64_t clustering_stretched(uint32_t *cells, size_t columns, unsigned bits,
                              const uint8_t *stretches)
{
    unsigned most = 0;
    for (size_t i = 0; i < columns && stretches != NULL; i++) {
        ASSERT(stretches[i] <= CLUSTERING_STRETCH_MAX);
        cells[i] <<= stretches[i];
        most = (unsigned)u64_max(most, stretches[i]);
    }
    return clustering_hilbert(cells, columns, bits + most);
}

uint64_t clustering_position(const struct clustering_keys *keys, const uint32_t *ranks,
                             const uint8_t *stretches)
{
    uint32_t cells[CLUSTERING_KEYS_MAX] = {0};
    uint64_t sorted = 0;
    for (size_t i = 0; i < keys->count; i++) {
        ASSERT(ranks[i] >> CLUSTERING_RANK_BITS == 0);
        cells[i] = ranks[i] >> (CLUSTERING_RANK_BITS - CLUSTERING_CELL_BITS);
        sorted = sorted << CLUSTERING_RANK_BITS | ranks[i];
    }
    return keys->is_curve
               ? clustering_stretched(cells, keys->count, CLUSTERING_CELL_BITS, stretches)
               : sorted;
}

/* A radix sort, because a search for keys sorts its sample some hundred times. */
void clustering_sort(struct clustering_placed *items, struct clustering_placed *spare, size_t count)
{
    uint64_t used = 0;
    for (size_t i = 0; i < count; i++)
        used |= items[i].position;
    for (unsigned shift = 0; shift < 64 && used >> shift != 0; shift += 8) {
        size_t starts[257] = {0};
        for (size_t i = 0; i < count; i++)
            starts[(items[i].position >> shift & 0xFF) + 1]++;
        for (size_t digit = 1; digit < COUNTOF(starts); digit++)
            starts[digit] += starts[digit - 1];
        for (size_t i = 0; i < count; i++)
            spare[starts[items[i].position >> shift & 0xFF]++] = items[i];
        memcpy(items, spare, count * sizeof(*items));
    }
}
