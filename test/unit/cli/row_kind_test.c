/* SPDX-License-Identifier: Apache-2.0 */
/* row_kind_test.c - every key that src/state/kv/keys.h describes has words in `tarn inspect
 * state`. */
#include "cli/row_kind.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

/* " *   C <wh:u32> n <parent:u64> <name>": the letters are the words of one byte. */
static size_t key_of(const char *line, char key[16])
{
    static const char begin[] = " *   ";
    char first = 0;
    char second = 0;
    memset(key, 0, 16);
    if (strncmp(line, begin, sizeof(begin) - 1) != 0)
        return 0;
    if (sscanf(line + sizeof(begin) - 1, "C <wh:u32> %c ", &second) == 1) {
        key[0] = 'C';
        key[5] = second;
        return 14; /* short of the part of a table */
    }
    if (sscanf(line + sizeof(begin) - 1, "%c %c", &first, &second) != 2 ||
        strchr("MWEJ", first) == NULL || line[sizeof(begin)] != ' ')
        return 0;
    key[0] = first;
    key[1] = second;
    return 2;
}

static void every_kind_has_words(void **state)
{
    FILE *file = fopen(KEYS_H, "r");
    char line[512];
    char key[16];
    char letters[ROW_KIND_SIZE];
    unsigned seen = 0;
    (void)state;
    assert_non_null(file);
    while (fgets(line, sizeof(line), file) != NULL && strstr(line, "Parts of a table") == NULL) {
        size_t size = key_of(line, key);
        if (size == 0)
            continue;
        seen++;
        if (row_kind((struct str){key, size}, letters)[0] == '\0')
            fail_msg("no words for: %s", line);
    }
    (void)fclose(file);
    assert_in_range(seen, 45, 500);
}

static void a_tables_rows_are_told_apart(void **state)
{
    static const char key[] = "C\0\0\0\1T\0\0\0\0\0\0\0\1s\0\0\0\0";
    char letters[ROW_KIND_SIZE];
    (void)state;
    assert_string_equal(row_kind((struct str){key, sizeof(key) - 1}, letters), "schemas");
    assert_string_equal(letters, "CTs");
    assert_string_equal(row_kind(STR("?"), letters), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_kind_has_words),
                                       cmocka_unit_test(a_tables_rows_are_told_apart)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
