/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inspect_metrics.c - tarn inspect metrics: the table of base/metrics.def.
 */
#include "base/metric.h"
#include "cli/print.h"

int cli_inspect_metrics(struct cli *cli)
{
    static const char *const titles[] = {"name", "kind", "labels", "help"};
    struct metric_description row;
    struct print_table table;
    print_table_init(&table, cli, titles, COUNTOF(titles));
    for (size_t i = 0; metric_describe(i, &row); i++) {
        struct buf labels;
        buf_init(&labels, cli->arena, 1024);
        for (size_t at = 0; at < COUNTOF(row.labels) && row.labels[at] != NULL; at++)
            buf_printf(&labels, "%s%s", at == 0 ? "" : ",", row.labels[at]);
        table.out_of_memory |= labels.failed != STATUS_OK;
        const struct str cells[] = {str_from(row.name), str_from(row.kind),
                                    labels.size == 0 ? STR("") : buf_view(&labels),
                                    str_from(row.help)};
        print_table_row(&table, cells);
    }
    return print_table_end(&table);
}
