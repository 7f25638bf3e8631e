/* SPDX-License-Identifier: Apache-2.0 */
/*
 * theta_test.c - sketches that have the bytes of Iceberg's ComputeTableStats, in parts and in any
 * order.
 */
#include "table/iceberg/theta.h"

#include "base/crc32c.h"
#include "base/prng.h"
#include "lake_state.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

/* What test/fixtures/puffin/Sketch.java prints. */
static const struct {
    bool is_text;
    uint64_t count, estimate, size;
    uint32_t checksum;
} of_java[] = {
    {true, 0, 0, 8, 0xd0efc477},
    {true, 1, 1, 16, 0xea22fbfa},
    {true, 2, 2, 32, 0xb6c26d1d},
    {true, 300, 300, 2416, 0xbb04def6},
    {true, 4096, 4096, 32784, 0x2f3c1dca},
    {true, 4097, 4096, 32792, 0x4bc375ca},
    {true, 100000, 99097, 32792, 0x44f27931},
    {false, 1000000, 1003908, 32792, 0x7b2ef123},
};

static struct theta new_theta(void)
{
    struct theta theta;
    assert_true(is_ok(theta_init(&theta, &arena, &diag)));
    return theta;
}

static void add(struct theta *theta, bool is_text, uint64_t i)
{
    char text[64];
    struct buf value = {.data = text, .capacity = sizeof(text), .max = sizeof(text)};
    if (is_text)
        buf_printf(&value, "value %llu", (unsigned long long)i);
    else
        buf_u64le(&value, i);
    theta_add(theta, buf_view(&value));
}

static struct str bytes_of(struct theta *theta)
{
    struct buf out;
    buf_init(&out, &arena, 1 << 20);
    theta_write(theta, &out);
    assert_true(is_ok(buf_finish(&out, "a sketch", &diag)));
    return buf_view(&out);
}

static void test_bytes_of_java(void **state)
{
    (void)state;
    for (size_t i = 0; i < COUNTOF(of_java); i++) {
        struct theta theta = new_theta();
        for (uint64_t value = 0; value < of_java[i].count; value++)
            add(&theta, of_java[i].is_text, value);
        struct str bytes = bytes_of(&theta);
        assert_int_equal(theta_estimate(&theta), of_java[i].estimate);
        assert_int_equal(bytes.size, of_java[i].size);
        assert_int_equal(crc32c(0, bytes), of_java[i].checksum);
    }
}

static void test_in_parts(void **state)
{
    struct theta whole = new_theta();
    struct theta parts[] = {new_theta(), new_theta(), new_theta()};
    struct theta joined = new_theta();
    struct theta read = new_theta();
    struct prng prng;
    (void)state;
    prng_init(&prng, 1);
    for (uint64_t i = 0; i < 60000; i++) {
        uint64_t value = prng_below(&prng, 20000);
        add(&whole, true, value);
        add(&parts[prng_below(&prng, COUNTOF(parts))], true, value);
    }
    for (size_t i = 0; i < COUNTOF(parts); i++) {
        theta_add_all(&joined, &parts[i]);
        assert_true(is_ok(theta_read(&read, bytes_of(&parts[i]), &diag)));
    }
    assert_true(str_eq(bytes_of(&joined), bytes_of(&whole)));
    assert_true(str_eq(bytes_of(&read), bytes_of(&whole)));
    /* 20,000 (1 - e^-3) */
    assert_in_range(theta_estimate(&whole), 18400, 19600);
}

static void test_damaged(void **state)
{
    struct theta theta = new_theta();
    (void)state;
    for (uint64_t i = 0; i < 5000; i++)
        add(&theta, true, i);
    struct str bytes = bytes_of(&theta);
    for (size_t size = 0; size < bytes.size; size += size < 64 ? 1 : 999) {
        struct theta read = new_theta();
        assert_int_equal(theta_read(&read, (struct str){bytes.data, size}, &diag).code,
                         STATUS_INVALID);
    }
    struct str other_seed = arena_copy(&arena, bytes);
    ((char *)(uintptr_t)other_seed.data)[7] = 0;
    assert_int_equal(theta_read(&theta, other_seed, &diag).code, STATUS_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_bytes_of_java, setup, teardown),
        cmocka_unit_test_setup_teardown(test_in_parts, setup, teardown),
        cmocka_unit_test_setup_teardown(test_damaged, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
