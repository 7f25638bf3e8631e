/* SPDX-License-Identifier: Apache-2.0 */
/* codecs_test.c - base64, hex, percent and the calendar, against their RFCs and libc. */
#define _DEFAULT_SOURCE /* gmtime_r */
#include "base/base64.h"
#include "base/calendar.h"
#include "base/hex.h"
#include "base/percent.h"
#include "base_test_support.h"

#include <time.h>

static struct arena arena;

static void test_base64_has_the_vectors_of_rfc_4648(void **state)
{
    static const char *const padded[] = {"",         "Zg==",     "Zm8=",    "Zm9v",
                                         "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy"};
    (void)state;
    for (size_t size = 0; size < COUNTOF(padded); size++) {
        struct str bare = base64url_encode(&arena, "foobar", size), bytes;
        assert_string_equal(base64_encode(&arena, "foobar", size).data, padded[size]);
        assert_int_equal(bare.size, strcspn(padded[size], "="));
        assert_true(is_ok(base64_decode(&arena, str_from(padded[size]), NULL, &bytes)));
        assert_true(str_eq(bytes, (struct str){"foobar", size}));
        assert_true(is_ok(base64_decode(&arena, bare, NULL, &bytes)));
        assert_true(str_eq(bytes, (struct str){"foobar", size}));
    }
    assert_string_equal(base64_encode(&arena, "\xfb\xff", 2).data, "+/8=");
    assert_string_equal(base64url_encode(&arena, "\xfb\xff", 2).data, "-_8");
}

static void test_base64_refuses_other_text(void **state)
{
    static const char *const wrong[] = {"Z", "Zm9v Zg", "Zm9v\n", "Z=g=", "Zm*v"};
    struct str bytes;
    (void)state;
    for (size_t i = 0; i < COUNTOF(wrong); i++)
        assert_int_equal(base64_decode(&arena, str_from(wrong[i]), NULL, &bytes).code,
                         STATUS_INVALID);
}

static void test_hex(void **state)
{
    (void)state;
    assert_string_equal(hex_encode(&arena, "\x00\x9f\xfa", 3).data, "009ffa");
}

static void test_percent_gives_every_byte_back(void **state)
{
    char all[256];
    struct buf text;
    (void)state;
    for (size_t i = 0; i < sizeof all; i++)
        all[i] = (char)i;
    buf_init(&text, &arena, 1024);
    percent_encode(&text, (struct str){all, sizeof all}, false);
    assert_int_equal(text.size, 66 + 3 * 190);
    assert_true(str_eq(percent_decode(&arena, buf_view(&text)), (struct str){all, sizeof all}));
    assert_string_equal(percent_decode(&arena, STR("a+b%2Fc%2")).data, "a+b/c%2");
    assert_string_equal(percent_decode_form(&arena, STR("a+b%2b")).data, "a b+");
    assert_false(percent_is_whole(STR("c%2")));
}

static void test_calendar_as_libc(void **state)
{
    (void)state;
    for (int64_t days = -1000000; days < 3000000; days += 13) {
        time_t time = days * 86400;
        struct calendar_date date = calendar_date_of(days);
        struct tm tm;
        assert_non_null(gmtime_r(&time, &tm));
        assert_true(date.year == tm.tm_year + 1900 && date.month == tm.tm_mon + 1 &&
                    date.day == tm.tm_mday);
        assert_true(calendar_days_of(date) == days);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_base64_has_the_vectors_of_rfc_4648),
                                       cmocka_unit_test(test_base64_refuses_other_text),
                                       cmocka_unit_test(test_hex),
                                       cmocka_unit_test(test_percent_gives_every_byte_back),
                                       cmocka_unit_test(test_calendar_as_libc)};
    arena_init(&arena, allocator_heap(), 1 << 20);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_deinit(&arena);
    return failed;
}
