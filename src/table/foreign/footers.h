/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * footers.h - checks by its footer that both formats read the same values from a data file.
 */
#include "table/foreign/columns.h"

/* Ends the refusal of a file that a compaction can mend. The command line looks for it. */
#define FOREIGN_REWRITE_HINT "tarn table register --rewrite-files"

/* So many footers are read side by side. */
enum { FOREIGN_BATCH = 64 };

struct foreign_footer {
    struct str location;
    uint64_t size_bytes; /* as the table has it; corrected unless `is_new` */
    bool is_new;         /* its writer is committing it, so all readers must get it right */
    const struct avro_datum *partition; /* its values, for a table that `is_hive_style` */
    struct parquet_file file; /* the result: its columns have their ids in the table, or -1 */
    struct parquet_node root;
    bool has_ids;
    bool has_other_names; /* Only its id shows which column a field is. */
    bool has_shredded_variants;
    size_t partition_columns; /* how many of them it stores */
};
/* ILLEGAL_ARGUMENT: it names the file and the column. NOT_FOUND, NOMEM. */
status foreign_footer_read(struct foreign_store *store, const struct foreign_columns *columns,
                           struct foreign_footer *footer, struct arena *arena, struct diag *diag);
