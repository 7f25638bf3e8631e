/* SPDX-License-Identifier: Apache-2.0 */
/*
 * puffin_test.c - a file by Iceberg's Java library read, written again byte by byte, and damaged.
 */
#include "table/iceberg/puffin.h"

#include "lake_state.h"
#include "lake_support.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <zstd.h>

#include <cmocka.h>

static struct str vectors_of_java(void)
{
    const char *folder = getenv("TARN_FIXTURES");
    return lake_fixture(folder == NULL ? "test/fixtures/puffin" : folder,
                        "deletion-vectors.puffin");
}

static struct str property(const struct puffin_blob *blob, const char *key)
{
    struct str value = {NULL, 0};
    assert_true(puffin_property(blob, key, &value));
    return value;
}

static uint64_t sum_of(const struct positions *set)
{
    uint64_t sum = 0;
    uint64_t first = 0;
    uint64_t last = 0;
    struct positions_cursor cursor = positions_from(set, 0);
    while (positions_next(&cursor, &first, &last))
        sum += (first + last) * (last - first + 1) / 2;
    return sum;
}

/* Names, counts and sums as the Java library has them (`Make.java` prints them). */
static void test_deletion_vectors_of_java(void **state)
{
    static const struct {
        const char *name;
        uint64_t count, sum;
    } wanted[] = {{"one", 1, 0}, {"runs", 199901, 28589829642}, {"scattered", 6215, 204940435}};
    struct str file = vectors_of_java();
    struct puffin puffin;
    struct puffin_writer writer;
    struct str copy;
    (void)state;
    puffin_begin(&writer, &arena, 1 << 20);
    must(puffin_open(&arena, file, &diag, &puffin));
    assert_int_equal(puffin.blob_count, COUNTOF(wanted));
    for (size_t i = 0; i < puffin.blob_count; i++) {
        struct positions set;
        struct puffin_blob ours;
        struct str theirs;
        positions_init(&set, &arena);
        must(puffin_read(&puffin, &puffin.blobs[i], &arena, &diag, &theirs));
        must(positions_read_blob(&set, theirs, &diag));
        assert_true(str_is(property(&puffin.blobs[i], "referenced-data-file"), wanted[i].name));
        assert_int_equal(positions_count(&set), wanted[i].count);
        assert_int_equal(sum_of(&set), wanted[i].sum);
        must(puffin_add_positions(&writer, str_from(wanted[i].name), &set, &diag, &ours));
        /* The library writes empty bitmaps between others, too: 12 bytes for positions 2^32. */
        assert_int_equal(ours.size_bytes, theirs.size - (i == 1 ? 12 : 0));
        if (i != 1)
            assert_memory_equal(writer.file.data + ours.offset, theirs.data, theirs.size);
    }
    must(puffin_finish(&writer, &diag, &copy));
    must(puffin_open(&arena, copy, &diag, &puffin));
    assert_true(str_is(property(&puffin.blobs[1], "cardinality"), "199901"));
    assert_int_equal(puffin.blobs[1].fields[0], INT32_MAX - 2);
    free((void *)(uintptr_t)file.data);
}

static void test_cut_and_changed(void **state)
{
    struct str file = vectors_of_java();
    struct puffin puffin;
    (void)state;
    for (size_t size = 0; size < file.size; size++) {
        struct str cut = {file.data, size};
        assert_false(is_ok(puffin_open(&arena, cut, &diag, &puffin)));
    }
    char *changed = (char *)(uintptr_t)file.data;
    for (size_t i = file.size - 700; i < file.size; i++) {
        changed[i] ^= 1;
        status result = puffin_open(&arena, file, &diag, &puffin);
        assert_true(is_ok(result) || result.code == STATUS_INVALID ||
                    result.code == STATUS_UNSUPPORTED);
        for (size_t j = 0; is_ok(result) && j < puffin.blob_count; j++)
            assert_true(puffin.blobs[j].offset + puffin.blobs[j].size_bytes <= file.size);
        changed[i] ^= 1;
        arena_reset(&arena);
    }
    free(changed);
}

static struct str zstd_file(struct str plain, uint64_t length)
{
    struct buf file;
    char packed[256];
    size_t size = ZSTD_compress(packed, sizeof(packed), plain.data, plain.size, 1);
    assert_false(ZSTD_isError(size));
    buf_init(&file, &arena, 4096);
    buf_str(&file, STR("PFA1"));
    buf_append(&file, packed, size);
    buf_str(&file, STR("PFA1"));
    size_t start = file.size;
    buf_printf(&file,
               "{\"blobs\":[{\"type\":\"x\",\"fields\":[3,1],\"snapshot-id\":5,"
               "\"sequence-number\":2,\"offset\":4,\"length\":%llu,"
               "\"compression-codec\":\"zstd\"}]}",
               (unsigned long long)(length == 0 ? size : length));
    buf_u32le(&file, (uint32_t)(file.size - start));
    buf_u32le(&file, 0);
    buf_str(&file, STR("PFA1"));
    return buf_view(&file);
}

static void test_packed_blobs(void **state)
{
    struct str plain = STR("to be or not to be, to be or not to be, to be or not to be");
    struct puffin puffin;
    struct str out;
    (void)state;
    must(puffin_open(&arena, zstd_file(plain, 0), &diag, &puffin));
    must(puffin_read(&puffin, puffin.blobs, &arena, &diag, &out));
    assert_true(str_eq(out, plain));
    assert_int_equal(puffin.blobs[0].fields[1], 1);
    must(puffin_open(&arena, zstd_file(plain, 12), &diag, &puffin));
    assert_int_equal(puffin_read(&puffin, puffin.blobs, &arena, &diag, &out).code, STATUS_INVALID);
    must(puffin_open(&arena, zstd_file(plain, 2), &diag, &puffin));
    assert_int_equal(puffin_read(&puffin, puffin.blobs, &arena, &diag, &out).code, STATUS_INVALID);
    assert_int_equal(puffin_open(&arena, zstd_file(plain, 200), &diag, &puffin).code,
                     STATUS_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_deletion_vectors_of_java, setup, teardown),
        cmocka_unit_test_setup_teardown(test_cut_and_changed, setup, teardown),
        cmocka_unit_test_setup_teardown(test_packed_blobs, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
