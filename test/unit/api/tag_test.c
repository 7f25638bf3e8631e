/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tag_test.c - entity tags of compressed answers: each form has its own, and any of them asks about
 * the same table.
 */
#include "server/api/rest/tag.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static int arena_open(void **state)
{
    static struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 20);
    *state = &arena;
    return 0;
}

static int arena_close(void **state)
{
    arena_deinit(*state);
    return 0;
}

static void a_form_has_its_own_tag(void **state)
{
    const struct str tag = STR("\"0123\"");
    assert_true(str_is(tag_of_coding(*state, tag, CODING_IDENTITY), "\"0123\""));
    assert_true(str_is(tag_of_coding(*state, tag, CODING_GZIP), "\"0123-gzip\""));
    assert_true(str_is(tag_of_coding(*state, tag, CODING_ZSTD), "\"0123-zstd\""));
    assert_true(str_is(tag_of_coding(*state, STR(""), CODING_GZIP), ""));
}

static void any_form_asks_about_the_table(void **state)
{
    static const char *const rows[][2] = {
        {"\"0123-gzip\"", "\"0123\""},
        {"\"0123-zstd\"", "\"0123\""},
        {"\"0123\"", "\"0123\""},
        {"W/\"0123-gzip\" , 45-zstd, \"\", gzip", "W/\"0123\", 45, \"\", gzip"},
        {"\"0123-ab-gzip\"", "\"0123-ab\""}, /* with credentials (credentials.c) */
        {"*", "*"},
        {"", ""},
        {"-gzip\",\"", "-gzip\",\""},
    };
    for (size_t i = 0; i < COUNTOF(rows); i++) {
        struct str plain = tags_of_plain(*state, str_from(rows[i][0]));
        if (!str_is(plain, rows[i][1]))
            fail_msg("%s became %.*s", rows[i][0], STR_ARG(plain));
    }
}

static void a_304_names_what_the_client_has(void **state)
{
    struct http_header header = {STR("if-none-match"), {"", 0}};
    const struct http_exchange exchange = {.arena = *state, .headers = &header, .header_count = 1};
    static const char *const forms[] = {"\"0123\"", "\"0123-gzip\"", "\"0123-zstd\""};
    for (size_t i = 0; i < COUNTOF(forms); i++) {
        header.value = str_from(forms[i]);
        assert_true(str_is(tag_that_matched(&exchange, STR("\"0123\"")), forms[i]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_form_has_its_own_tag),
        cmocka_unit_test(any_form_asks_about_the_table),
        cmocka_unit_test(a_304_names_what_the_client_has),
    };
    return cmocka_run_group_tests(tests, arena_open, arena_close);
}
