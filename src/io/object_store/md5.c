/* SPDX-License-Identifier: Apache-2.0 */
/*
 * md5.c - MD5 as in https://www.rfc-editor.org/rfc/rfc1321.
 */
#include "io/object_store/md5.h"

#include <endian.h>
#include <string.h>

static const uint32_t sines[64] = {
    0xd76aa478, 0xe8c7b756, 0x242070db, 0xc1bdceee, 0xf57c0faf, 0x4787c62a, 0xa8304613, 0xfd469501,
    0x698098d8, 0x8b44f7af, 0xffff5bb1, 0x895cd7be, 0x6b901122, 0xfd987193, 0xa679438e, 0x49b40821,
    0xf61e2562, 0xc040b340, 0x265e5a51, 0xe9b6c7aa, 0xd62f105d, 0x02441453, 0xd8a1e681, 0xe7d3fbc8,
    0x21e1cde6, 0xc33707d6, 0xf4d50d87, 0x455a14ed, 0xa9e3e905, 0xfcefa3f8, 0x676f02d9, 0x8d2a4c8a,
    0xfffa3942, 0x8771f681, 0x6d9d6122, 0xfde5380c, 0xa4beea44, 0x4bdecfa9, 0xf6bb4b60, 0xbebfbc70,
    0x289b7ec6, 0xeaa127fa, 0xd4ef3085, 0x04881d05, 0xd9d4d039, 0xe6db99e5, 0x1fa27cf8, 0xc4ac5665,
    0xf4292244, 0x432aff97, 0xab9423a7, 0xfc93a039, 0x655b59c3, 0x8f0ccc92, 0xffeff47d, 0x85845dd1,
    0x6fa87e4f, 0xfe2ce6e0, 0xa3014314, 0x4e0811a1, 0xf7537e82, 0xbd3af235, 0x2ad7d2bb, 0xeb86d391};
static const unsigned char shifts[4][4] = {
    {7, 12, 17, 22}, {5, 9, 14, 20}, {4, 11, 16, 23}, {6, 10, 15, 21}};

static const unsigned char firsts[4] = {0, 1, 5, 0};
static const unsigned char strides[4] = {1, 5, 3, 7};

/* Step `i` of 64 on the four words of `s`, which are numbers or vectors of them. In an unrolled
 * loop every index is a constant, which makes it several times faster. */
#define STEP(s, words, i)                                                                          \
    do {                                                                                           \
        __typeof__((s)[0]) b = (s)[(65 - (i)) % 4], c = (s)[(66 - (i)) % 4],                       \
                           d = (s)[(67 - (i)) % 4];                                                \
        __typeof__(b) sum = (s)[(64 - (i)) % 4] + sines[i] +                                       \
                            (words)[(firsts[(i) / 16] + strides[(i) / 16] * (i)) % 16];            \
        unsigned shift = shifts[(i) / 16][(i) % 4];                                                \
        sum += (i) < 16   ? d ^ (b & (c ^ d))                                                      \
               : (i) < 32 ? (c & ~d) + (b & d)                                                     \
               : (i) < 48 ? b ^ (c ^ d)                                                            \
                          : c ^ (b | ~d);                                                          \
        (s)[(64 - (i)) % 4] = b + (sum << shift | sum >> (32 - shift));                            \
    } while (0)

static uint32_t word_at(const char *bytes)
{
    uint32_t word;
    memcpy(&word, bytes, sizeof(word));
    return le32toh(word);
}

static void add_block(uint32_t state[4], const char *block)
{
    uint32_t words[16];
    uint32_t s[4] = {state[0], state[1], state[2], state[3]};
#pragma GCC unroll 16
    for (size_t i = 0; i < 16; i++)
        words[i] = word_at(block + 4 * i);
#pragma GCC unroll 64
    for (unsigned i = 0; i < 64; i++)
        STEP(s, words, i);
#pragma GCC unroll 4
    for (size_t i = 0; i < 4; i++)
        state[i] += s[i];
}

/* Every supported processor has vectors of four words. Two of them keep it busy. */
typedef uint32_t quad __attribute__((vector_size(16)));

static void gather(const char *const data[4], size_t at, quad out[16])
{
#pragma GCC unroll 16
    for (size_t i = 0; i < 16; i++, at += 4)
        out[i] = (quad){word_at(data[0] + at), word_at(data[1] + at), word_at(data[2] + at),
                        word_at(data[3] + at)};
}

static void add_blocks(quad state[2][4], const char *const data[MD5_LANES], size_t at)
{
    quad low_words[16], high_words[16];
    quad low[4] = {state[0][0], state[0][1], state[0][2], state[0][3]};
    quad high[4] = {state[1][0], state[1][1], state[1][2], state[1][3]};
    gather(data, at, low_words);
    gather(data + 4, at, high_words);
#pragma GCC unroll 64
    for (unsigned i = 0; i < 64; i++) {
        STEP(low, low_words, i);
        STEP(high, high_words, i);
    }
#pragma GCC unroll 4
    for (size_t i = 0; i < 4; i++) {
        state[0][i] += low[i];
        state[1][i] += high[i];
    }
}

void md5_add_together(struct md5 *const *sums, const char *const *data, size_t count, size_t size)
{
    enum { WORTHWHILE = 3 };
    const char *lanes[MD5_LANES];
    quad state[2][4];
    ASSERT(count > 0 && count <= MD5_LANES && size % MD5_BLOCK_SIZE == 0);
    if (count < WORTHWHILE) {
        for (size_t k = 0; k < count; k++)
            md5_add(sums[k], (struct str){data[k], size});
        return;
    }
    for (size_t k = 0; k < MD5_LANES; k++) { /* Spare lanes repeat others. */
        ASSERT(sums[k % count]->size % MD5_BLOCK_SIZE == 0);
        lanes[k] = data[k % count];
        for (size_t i = 0; i < 4; i++)
            state[k / 4][i][k % 4] = sums[k % count]->state[i];
    }
    for (size_t at = 0; at < size; at += MD5_BLOCK_SIZE)
        add_blocks(state, lanes, at);
    for (size_t k = 0; k < count; k++) {
        for (size_t i = 0; i < 4; i++)
            sums[k]->state[i] = state[k / 4][i][k % 4];
        sums[k]->size += size;
    }
}

struct md5 md5_begin(void)
{
    return (struct md5){.state = {0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476}};
}

void md5_add(struct md5 *md5, struct str bytes)
{
    while (bytes.size > 0) {
        size_t have = md5->size % MD5_BLOCK_SIZE;
        size_t size = u64_min(bytes.size, MD5_BLOCK_SIZE - have);
        if (size < MD5_BLOCK_SIZE)
            memcpy(md5->block + have, bytes.data, size);
        if (have + size == MD5_BLOCK_SIZE)
            add_block(md5->state, have == 0 ? bytes.data : md5->block);
        md5->size += size;
        bytes = (struct str){bytes.data + size, bytes.size - size};
    }
}

void md5_end(struct md5 *md5, unsigned char out[MD5_SIZE])
{
    static const char padding[MD5_BLOCK_SIZE] = "\x80";
    uint64_t bits = htole64(md5->size * 8);
    size_t size = MD5_BLOCK_SIZE - (md5->size + sizeof(bits)) % MD5_BLOCK_SIZE;
    md5_add(md5, (struct str){padding, size});
    md5_add(md5, (struct str){(const char *)&bits, sizeof(bits)});
    for (size_t i = 0; i < MD5_SIZE; i++)
        out[i] = (unsigned char)(md5->state[i / 4] >> (i % 4 * 8));
}
