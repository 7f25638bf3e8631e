/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_coding_test.c - what clients ask for, and units that are packed by one coder and sent by
 * another.
 */
#include "io/net/http/http_coding.h"

#include "base/prng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <zlib.h>
#include <zstd.h>

#include <cmocka.h>

static void best_of_a_header(void **state)
{
    static const struct {
        const char *header;
        enum http_coding coding;
    } rows[] = {
        {NULL, CODING_IDENTITY},
        {"", CODING_IDENTITY},
        {"identity", CODING_IDENTITY},
        {"gzip", CODING_GZIP},
        {"GZip", CODING_GZIP},
        {"x-gzip", CODING_GZIP},
        {"zstd", CODING_ZSTD},
        {"gzip, deflate, br, zstd", CODING_GZIP},
        {"zstd,gzip", CODING_GZIP},
        {"gzip, deflate", CODING_GZIP},
        {"deflate, br", CODING_IDENTITY},
        {"gzip;q=0", CODING_IDENTITY},
        {"gzip;q=0.000, zstd ; q=0.0", CODING_IDENTITY},
        {"gzip;q=1.0, zstd;q=0.5", CODING_GZIP},
        {"gzip;q=0.2, zstd;q=0.25", CODING_ZSTD},
        {"gzip;q=0.5, identity;q=1", CODING_IDENTITY},
        {"gzip;q=0.5, identity;q=0.5", CODING_GZIP},
        {"*", CODING_GZIP},
        {"*;q=0", CODING_IDENTITY},
        {"gzip;q=0, *", CODING_IDENTITY},
        {"gzip;q=x", CODING_IDENTITY},
        {"gzip;q=", CODING_IDENTITY},
        {";;,,=q;q=9,gzip;q=999999999999", CODING_GZIP},
        {" ,, gzip ;level=1; q=0.1 ,", CODING_GZIP},
    };
    (void)state;
    for (size_t i = 0; i < COUNTOF(rows); i++) {
        struct str header = {rows[i].header, rows[i].header == NULL ? 0 : strlen(rows[i].header)};
        if (http_coding_choose(header) != rows[i].coding)
            fail_msg("\"%s\" chose %u", rows[i].header, http_coding_choose(header));
    }
}

static void fill(struct prng *prng, char *text, size_t size, bool is_noise)
{
    for (size_t i = 0; i < size; i++)
        text[i] = is_noise ? (char)prng_u64(prng) : (char)(97 + i % 7 + prng_below(prng, 2));
}

static size_t unpack(enum http_coding coding, struct str packed, char *out, size_t room)
{
    z_stream zlib = {.next_in = (unsigned char *)(uintptr_t)packed.data,
                     .avail_in = (uInt)packed.size,
                     .next_out = (unsigned char *)out,
                     .avail_out = (uInt)room};
    if (coding == CODING_ZSTD)
        return ZSTD_decompress(out, room, packed.data, packed.size);
    assert_int_equal(inflateInit2(&zlib, 15 + 16), Z_OK);
    assert_int_equal(inflate(&zlib, Z_FINISH), Z_STREAM_END); /* checks the sums */
    assert_int_equal(zlib.avail_in, 0);
    assert_int_equal(inflateEnd(&zlib), Z_OK);
    return zlib.total_out;
}

/* Two answers of the same units in another order, made by two coders. */
static void units_go_into_any_answer(void **state)
{
    enum { UNITS = 6, UNIT_MAX = 300 << 10, ALL_MAX = 2 << 20 };
    static const size_t sizes[UNITS] = {1, 100, 16384, 65536, 200001, UNIT_MAX};
    struct prng prng;
    struct arena arena;
    struct diag diag = {.count = 0};
    (void)state;
    prng_init(&prng, 7);
    arena_init(&arena, allocator_heap(), 64 << 20);
    for (int coding = CODING_GZIP; coding < CODING_COUNT; coding++) {
        struct str texts[UNITS];
        struct str units[UNITS];
        struct http_coder *first = NULL;
        struct http_coder *second = NULL;
        struct buf packed;
        struct buf expected;
        buf_init(&packed, &arena, ALL_MAX);
        buf_init(&expected, &arena, ALL_MAX);
        assert_true(is_ok(http_coder_open((enum http_coding)coding, &diag, &first)));
        assert_true(is_ok(http_coder_open((enum http_coding)coding, &diag, &second)));
        for (size_t i = 0; i < UNITS; i++) {
            char *text = arena_alloc(&arena, sizes[i]);
            fill(&prng, text, sizes[i], i % 2 == 0);
            texts[i] = (struct str){text, sizes[i]};
            assert_true(is_ok(http_coder_pack(first, texts[i], &diag, &units[i])));
            units[i] = arena_copy(&arena, units[i]);
        }
        buf_str(&packed, http_coder_begin(second));
        for (size_t i = UNITS; i > 0; i--) {
            buf_str(&packed, http_coder_add(second, units[i - 1]));
            buf_str(&expected, texts[i - 1]);
        }
        buf_str(&packed, http_coder_end(second));
        char *out = arena_alloc(&arena, ALL_MAX);
        assert_int_equal(unpack((enum http_coding)coding, buf_view(&packed), out, ALL_MAX),
                         expected.size);
        assert_memory_equal(out, expected.data, expected.size);
        http_coder_close(first);
        http_coder_close(second);
    }
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(best_of_a_header),
        cmocka_unit_test(units_go_into_any_answer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
