/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bolt_test.c - trees are written and read back, whole and damaged.
 */
#include "server/bolt/bolt_internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

/* Long keys make high trees of few pages. */
static struct str key_of(size_t number, char out[BOLT_KEY_MAX])
{
    memset(out, '-', BOLT_KEY_MAX);
    (void)snprintf(out, BOLT_KEY_MAX, "%08zu", number);
    return (struct str){out, BOLT_KEY_MAX};
}

static struct str value_of(size_t number)
{
    static const char zeros[3 * BOLT_PAGE_SIZE];
    return (struct str){zeros, number % 50 == 7 ? sizeof(zeros) : number % 3 * 900};
}

static struct bolt_shape write_file(struct arena *arena, size_t count, struct bolt_shape shape,
                                    struct buf *out)
{
    char key[BOLT_KEY_MAX];
    struct bolt_writer *writer = bolt_writer_create(arena, out);
    if (writer == NULL)
        return shape;
    bolt_write_head(shape, out);
    bolt_end_bucket(writer, STR("empty"));
    for (size_t i = 0; i < count; i++)
        bolt_put(writer, key_of(i, key), value_of(i));
    bolt_end_bucket(writer, STR("keys"));
    return bolt_end(writer);
}

static struct buf make_file(struct arena *arena, size_t count)
{
    struct buf file;
    buf_init(&file, arena, SIZE_MAX);
    struct bolt_shape shape = write_file(arena, count, (struct bolt_shape){0, 0}, &file);
    buf_clear(&file);
    (void)write_file(arena, count, shape, &file);
    assert_int_equal(file.size, shape.pages * BOLT_PAGE_SIZE);
    return file;
}

static status expect_next(void *context, struct str key, struct str value)
{
    char wanted[BOLT_KEY_MAX];
    size_t number = (*(size_t *)context)++;
    bool is_right = str_eq(key, key_of(number, wanted)) && str_eq(value, value_of(number));
    return is_right ? OK : FAIL(NULL, INVALID, "another key");
}

static status read_file(const struct buf *bytes, struct str bucket, size_t *out_count)
{
    struct bolt_file file;
    *out_count = 0;
    TRY(bolt_open(buf_view(bytes), NULL, &file));
    return bolt_each(&file, bucket, expect_next, out_count, NULL);
}

static void assert_branches_have_two_children(const struct buf *file)
{
    for (size_t page = 3; page < file->size / BOLT_PAGE_SIZE;) {
        struct cursor at = cursor_of(str_from_pos(buf_view(file), page * BOLT_PAGE_SIZE + 8));
        uint32_t kind_and_count = cursor_u32le(&at);
        assert_true((kind_and_count & 0xffff) == PAGE_LEAF || kind_and_count >> 16 >= 2);
        page += 1 + cursor_u32le(&at);
    }
}

static void trees_of_many_sizes_are_read_back(void **state)
{
    struct arena arena;
    (void)state;
    arena_init(&arena, allocator_heap(), 1 << 30);
    for (size_t count = 0; count < 1200; count += count < 140 ? 1 : 53) {
        struct buf file = make_file(&arena, count);
        size_t found = 0;
        assert_true(is_ok(read_file(&file, STR("keys"), &found)) && found == count);
        assert_true(is_ok(read_file(&file, STR("empty"), &found)) && found == 0);
        assert_true(is_ok(read_file(&file, STR("absent"), &found)) && found == 0);
        assert_branches_have_two_children(&file);
        arena_reset(&arena);
    }
    arena_deinit(&arena);
}

static void a_changed_header_or_element_is_survived(void **state)
{
    struct arena arena;
    size_t found = 0;
    size_t refusals = 0;
    (void)state;
    arena_init(&arena, allocator_heap(), 1 << 30);
    struct buf file = make_file(&arena, 12);
    for (size_t at = 0; at < file.size; at++) {
        unsigned char *byte = (unsigned char *)file.data + at;
        for (unsigned bit = 1; at % BOLT_PAGE_SIZE < 96 && bit < 256; bit *= 2) {
            *byte = (unsigned char)(*byte ^ bit);
            status result = read_file(&file, STR("keys"), &found);
            assert_true(is_ok(result) ||
                        (result.code == STATUS_INVALID && at >= 3 * BOLT_PAGE_SIZE));
            refusals += !is_ok(result);
            *byte = (unsigned char)(*byte ^ bit);
        }
    }
    assert_true(refusals > 1000);
    file.size -= BOLT_PAGE_SIZE;
    assert_int_equal(read_file(&file, STR("keys"), &found).code, STATUS_INVALID);
    arena_deinit(&arena);
}

/* Each of 20 branches names the next one 200 times. */
static void shared_pages_end_a_walk(void **state)
{
    enum { FIRST = 3, LEAF = FIRST + 20, CHILDREN = 200 };
    static const char zeros[BOLT_PAGE_SIZE];
    struct arena arena;
    struct buf file;
    size_t found = 0;
    (void)state;
    arena_init(&arena, allocator_heap(), 1 << 30);
    buf_init(&file, &arena, SIZE_MAX);
    bolt_write_head((struct bolt_shape){FIRST, LEAF + 1}, &file);
    for (uint64_t page = FIRST; page <= LEAF; page++) {
        buf_u64le(&file, page);
        buf_u64le(&file, page == LEAF ? PAGE_LEAF : PAGE_BRANCH | CHILDREN << 16);
        for (int i = 0; i < CHILDREN; i++) {
            buf_u64le(&file, 0);
            buf_u64le(&file, page + 1);
        }
        buf_append(&file, zeros, BOLT_PAGE_SIZE - file.size % BOLT_PAGE_SIZE);
    }
    assert_int_equal(read_file(&file, STR("keys"), &found).code, STATUS_INVALID);
    arena_deinit(&arena);
}

static void a_writer_without_memory_says_so(void **state)
{
    struct arena arena;
    (void)state;
    arena_init(&arena, allocator_heap(), 1 << 30);
    struct buf whole = make_file(&arena, 100);
    for (size_t budget = 0; budget < 2 << 20; budget += 8192) {
        struct arena small;
        struct buf file;
        arena_init(&small, allocator_heap(), budget);
        buf_init(&file, &small, SIZE_MAX);
        (void)write_file(&small, 100, (struct bolt_shape){0, 0}, &file);
        assert_true(file.failed != STATUS_OK || file.size == 0 || file.size == whole.size);
        arena_deinit(&small);
    }
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(trees_of_many_sizes_are_read_back),
        cmocka_unit_test(a_changed_header_or_element_is_survived),
        cmocka_unit_test(shared_pages_end_a_walk),
        cmocka_unit_test(a_writer_without_memory_says_so),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
