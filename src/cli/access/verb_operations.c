/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_operations.c - tarn access operations: the rules that this program's server checks.
 */
#include "cli/print.h"
#include "state/access/rules.h"

int cli_access_operations(struct cli *cli)
{
    static const char *const titles[] = {"operation", "object", "needs"};
    struct print_table table;
    size_t count = 0;
    const struct access_rule *rules = access_rules(&count);
    print_table_init(&table, cli, titles, COUNTOF(titles));
    for (size_t i = 0; i < count; i++) {
        const struct str cells[] = {str_from(rules[i].name), str_from(rules[i].object_text),
                                    str_from(rules[i].needs_text)};
        print_table_row(&table, cells);
    }
    return print_table_end(&table);
}
