/* SPDX-License-Identifier: Apache-2.0 */
/*
 * name_filter.c - keeps a set of names in bounded memory, at the price of rare false positives.
 *
 * A name sets one bit in each word of one block, which is one line of the cache.
 */
#include "io/removal/name_filter.h"

#include "base/alloc.h"
#include "io/env/env.h"

enum { EXACT_MAX = 1 << 20, BLOCK_WORDS = 8, NAMES_IN_BLOCK = 16, WORD_BITS_LOG = 6 };
static const size_t layer_blocks[NAME_FILTER_LAYERS] = {1 << 18, 1 << 20, 1 << 21};

void name_filter_init(struct name_filter *filter, unsigned shrink)
{
    ASSERT(layer_blocks[0] >> shrink > 0);
    *filter = (struct name_filter){.shrink = shrink};
    name_set_init(&filter->exact, (size_t)EXACT_MAX >> shrink);
    env_linux()->ops->random(env_linux(), &filter->seed, sizeof filter->seed);
}

void name_filter_deinit(struct name_filter *filter)
{
    name_set_deinit(&filter->exact);
    while (filter->layer_count > 0)
        mem_free(filter->layers[--filter->layer_count]);
    filter->in_last = 0;
}

static size_t blocks_of(const struct name_filter *filter, size_t layer)
{
    return layer_blocks[layer] >> filter->shrink;
}

static uint64_t *block_of(const struct name_filter *filter, size_t layer, struct hash128 hash)
{
    ASSERT(layer < filter->layer_count && filter->layer_count <= NAME_FILTER_LAYERS);
    return filter->layers[layer] + hash.low % blocks_of(filter, layer) * BLOCK_WORDS;
}

static uint64_t bit_of(struct hash128 hash, unsigned word)
{
    return UINT64_C(1) << (hash.high >> word * WORD_BITS_LOG & 63);
}

static bool is_in_layers(const struct name_filter *filter, struct hash128 hash)
{
    for (size_t layer = 0; layer < filter->layer_count; layer++) {
        const uint64_t *block = block_of(filter, layer, hash);
        unsigned word = 0;
        while (word < BLOCK_WORDS && (block[word] & bit_of(hash, word)) != 0)
            word++;
        if (word == BLOCK_WORDS)
            return true;
    }
    return false;
}

bool name_filter_has(const struct name_filter *filter, struct str name)
{
    return name_set_has(&filter->exact, name) ||
           (filter->layer_count > 0 && is_in_layers(filter, hash128(name, filter->seed)));
}

static bool is_last_full(const struct name_filter *filter)
{
    return filter->layer_count == 0 ||
           filter->in_last >= blocks_of(filter, filter->layer_count - 1) * NAMES_IN_BLOCK;
}

bool name_filter_is_full(const struct name_filter *filter)
{
    return filter->layer_count == NAME_FILTER_LAYERS && is_last_full(filter);
}

status name_filter_add(struct name_filter *filter, struct str name, struct diag *diag)
{
    bool is_new;
    if (filter->exact.count < filter->exact.count_max)
        return name_set_add(&filter->exact, name, diag, &is_new);
    if (name_filter_has(filter, name))
        return OK;
    if (filter->layer_count < NAME_FILTER_LAYERS && is_last_full(filter)) {
        uint64_t *layer =
            mem_zalloc(blocks_of(filter, filter->layer_count) * BLOCK_WORDS * sizeof *layer);
        if (layer == NULL)
            return NO_MEMORY(diag);
        filter->layers[filter->layer_count++] = layer;
        filter->in_last = 0;
    }
    struct hash128 hash = hash128(name, filter->seed);
    uint64_t *block = block_of(filter, filter->layer_count - 1, hash);
    for (unsigned word = 0; word < BLOCK_WORDS; word++)
        block[word] |= bit_of(hash, word);
    filter->in_last++;
    ASSERT(is_in_layers(filter, hash)); /* a name that is forgotten would be deleted */
    return OK;
}
