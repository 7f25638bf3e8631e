/* SPDX-License-Identifier: Apache-2.0 */
/*
 * passwords_test.c - which texts are taken for passwords.
 */
#include "state/access/passwords.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

static void check(const char *given, const char *wanted)
{
    char text[200];
    int size = snprintf(text, sizeof(text), "%s", given);
    bool has_one = passwords_hide_in_json(text, (size_t)size);
    assert_string_equal(text, wanted);
    assert_int_equal(has_one, strcmp(given, wanted) != 0);
}

static void passwords_are_hidden(void **state)
{
    static const char *const rows[][2] = {
        {"postgresql://etl:abc@db:5432/shop", "postgresql://etl:***@db:5432/shop"},
        {"{\"fs.azure.account.key.a.example\":\"abc\"}",
         "{\"fs.azure.account.key.a.example\":\"***\"}"},
        {"{\"aws_secret_access_key\":\"abc\"}", "{\"aws_secret_access_key\":\"***\"}"},
        {"[\"{\\\"pwd\\\": \\\"a\\\"}\",1]", "[\"{\\\"pwd\\\": \\\"****\",1]"},
        {"redis://:abc@db", "redis://:***@db"},
        {"a://etl:a@c@db/x", "a://etl:***@db/x"},
        {"a://etl:a/c@db/x", "a://etl:***@db/x"},
        {"a://etl:a;c@db", "a://etl:***@db"},
        {"a://etl:123@db", "a://etl:***@db"},
        {"a://me@corp:abc@db", "a://me@corp:***@db"},
        {"jdbc:oracle:thin:etl/abc@//db:1521/x", "jdbc:oracle:thin:etl/***@//db:1521/x"},
        {"jdbc:mysql://db?Password=abc&ssl=1", "jdbc:mysql://db?Password=***&ssl=1"},
        {"jdbc:sqlserver://db:1;pwd={a;c};x=1", "jdbc:sqlserver://db:1;pwd=****};x=1"},
        {"https://a.example/c?sv=1&sig=abc", "https://a.example/c?sv=1&sig=***"},
        {"{\"db.password\":\"a\\\"c\",\"k\":\"v\"}", "{\"db.password\":\"****\",\"k\":\"v\"}"},
        {"[\"a://u:a\\\\@h\",\"pwd=\\\\\"]", "[\"a://u:***@h\",\"pwd=**\"]"}};
    (void)state;
    for (size_t i = 0; i < COUNTOF(rows); i++)
        check(rows[i][0], rows[i][1]);
}

static void other_texts_stay(void **state)
{
    static const char *const rows[] = {"abfss://container@account.example/a:b",
                                       "http://host:8080/a@b",
                                       "http://[::1]:80/a@b",
                                       "ssh://git@host:22/a",
                                       "jdbc:oracle:thin:@//db:1521/x",
                                       "jdbc:sqlserver://db:1433;user=me@corp",
                                       "[\"a://host:port\",\"me@example.org\"]",
                                       "{\"name\":\"password\",\"next-page-token\":\"abc\"}",
                                       "password=",
                                       "a://",
                                       ""};
    (void)state;
    for (size_t i = 0; i < COUNTOF(rows); i++)
        check(rows[i], rows[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(passwords_are_hidden),
                                       cmocka_unit_test(other_texts_stay)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
